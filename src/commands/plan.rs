//! `hawiz plan`: prints the plan of a procedure; contacts no node.

use crate::cli::{FailoverArgs, InputArgs, PlanFormat};
use crate::console::{CommandResult, color_mode, print_bytes, verbosity};
use crate::load::LoadedSite;
use crate::runner::dry_run::{plan_format, require_printable, shown};
use crate::runner::plans::Planning;
use crate::runner::roles::Contact;
use crate::runner::series::print_heading;
use crate::ui::Style;
use crate::ui::plan::render;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::Exit;

pub(super) fn run(
    site: &mut LoadedSite,
    procedure: &Procedure,
    roles: &FailoverArgs,
    inputs: &InputArgs,
    format: PlanFormat,
) -> CommandResult {
    let is_text = format == PlanFormat::Text;
    site.files_mut().for_each(|files| files.is_only_shown = is_text);
    let common = &site.common;
    let run = Planning::new(site, Contact::read_only(common, None)).plan(procedure, roles, inputs)?;
    run.print_preface(common, Some(format))?;
    let (format, style) = (plan_format(format), Style::stdout(color_mode(common), verbosity(common)));
    for loaded in run.plans() {
        require_printable(&loaded.plan, format)?;
        if is_text && !loaded.plan.is_joint() {
            print_heading(site.system(loaded.plan.part_name()));
        }
        print_bytes(&render(&shown(loaded, format), None, format, &style));
    }
    // The process ends here, and freeing a large plan takes time.
    std::mem::forget(run);
    Ok(Exit::Ok)
}
