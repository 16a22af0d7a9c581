//! Plans the procedures of a playbook without a site, for a sample site.
//!
//! Names, locations and scripts are only checked when a procedure is planned, and that needs a site. The
//! author of a playbook may have none yet.

use super::trial_plans::plan_every_procedure;
use hawiz_core::problem::{Problem, ProblemCause, Problems};
use hawiz_playbook::planner::FileIndexes;
use hawiz_playbook::playbook::{Input, InputKind, Playbook};
use hawiz_playbook::site::Site;
use std::path::Path;

/// Plans every procedure and returns how many can be planned, with the site. Problems of the sample site itself
/// are left out.
pub fn plan_with_sample_site(playbook: &Playbook, index: usize, problems: &mut Problems) -> (usize, Option<Site>) {
    let mut node_names: Vec<String> = Vec::new();
    loop {
        let text = sample_site(playbook, &node_names);
        let parsed = Site::parse("a sample site", &text, Path::new(""), &mut Problems::default());
        let Some((site, _)) = parsed else { return (0, None) };
        let files = FileIndexes { playbook: index, site: problems.files.len() };
        let mut found = Problems::default();
        let (count, _) = plan_every_procedure(&site, playbook, files, &mut found);
        // A step may name a node, so the site gets a node with that name. If there is a hint, the name is
        // similar to a known word, and probably mistyped.
        let node = |problem: &Problem| match &problem.cause {
            Some(ProblemCause::UnknownNode(name)) if problem.hint.is_none() => Some(name.clone()),
            _ => None,
        };
        let unknown: Vec<String> = found.list.iter().filter_map(node).collect();
        if unknown.iter().any(|name| !node_names.contains(name)) {
            node_names.extend(unknown);
            node_names.sort();
            node_names.dedup();
            continue;
        }
        problems.list.extend(found.list.into_iter().filter(|p| p.file == index));
        return (count, Some(site));
    }
}

/// The wanted inputs without a value, and whether a site file must have one. To find that out, all procedures are planned without it.
pub fn open_inputs(playbook: &Playbook, is_wanted: impl Fn(&str, &Input) -> bool) -> Vec<(&str, &Input, bool)> {
    let is_required = |name: &str| {
        let text = sample_site_without(playbook, &[], Some(name));
        let parsed = Site::parse("a sample site", &text, Path::new(""), &mut Problems::default());
        let Some((site, _)) = parsed else { return false };
        let mut found = Problems::default();
        plan_every_procedure(&site, playbook, FileIndexes { playbook: 0, site: 1 }, &mut found);
        !found.list.is_empty()
    };
    let is_open = |i: &Input| i.default.is_none() && i.kind != InputKind::Secret;
    let open = playbook.inputs.iter().filter(|(name, input)| is_open(input) && is_wanted(name, input));
    let open = open.map(|(name, input)| (name.as_str(), input, is_required(name)));
    // `default-for` may have no value for the default of the other input.
    open.filter(|(_, input, is_required)| *is_required || input.default_for.is_empty()).collect()
}

/// A site file with three nodes for each group, the nodes with these names, and a value for every input.
fn sample_site(playbook: &Playbook, node_names: &[String]) -> String {
    sample_site_without(playbook, node_names, None)
}

/// The same without a value for one of the inputs.
fn sample_site_without(playbook: &Playbook, node_names: &[String], without: Option<&str>) -> String {
    let mut text = String::from("playbook = \"playbook\"\n[inputs]\n");
    let open = playbook.inputs.iter().filter(|(_, i)| i.default.is_none() && i.kind != InputKind::Secret);
    // Different values, so that two inputs do not seem to name the same unit, path or address.
    for (n, (name, input)) in open.filter(|(name, _)| Some(name.as_str()) != without).enumerate() {
        let value = match input.kind {
            InputKind::Int => "1".to_string(),
            InputKind::Bool => "true".to_string(),
            InputKind::Host => format!("\"sample{n}.example.org\""),
            InputKind::Ip => format!("\"198.51.100.{}\"", n % 254 + 1),
            InputKind::Path => format!("\"/srv/sample{n}\""),
            InputKind::List if name.ends_with("folders") => "[\"/srv/sample\"]".to_string(),
            InputKind::List => format!("[\"sample{n}\"]"),
            InputKind::Choice => format!("{:?}", input.of.first().map_or("", |choice| choice.as_str())),
            _ => format!("\"sample{n}\""),
        };
        text += &format!("{} = {value}\n", name.value);
    }
    let groups: Vec<Option<&str>> = if playbook.groups.is_empty() {
        vec![None]
    } else {
        playbook.groups.iter().map(|g| Some(g.as_str())).collect()
    };
    let in_groups = groups.iter().flat_map(|g| (1..=3).map(move |n| (format!("{}-{n}", g.unwrap_or("node")), *g)));
    let nodes = in_groups.chain(node_names.iter().map(|name| (name.clone(), groups[0])));
    for (index, (node, group)) in nodes.enumerate() {
        // A node variable has no kind, so only its name and prompt tell that an operation needs an address there.
        let is_address =
            |text: &str| text.split(['_', ' ']).any(|word| ["ip", "vip", "addr", "address"].contains(&word));
        let var = |name: &str, prompt: &str| match is_address(name) || is_address(&prompt.to_lowercase()) {
            true => format!("{name} = \"203.0.113.{}\"", index + 11),
            false => format!("{name} = \"sample\""),
        };
        let vars = playbook.node_vars.iter().filter(|(_, v)| v.default.is_none());
        let vars = vars.map(|(name, v)| var(name, &v.prompt)).collect::<Vec<_>>().join(", ");
        text += &format!("[nodes.{node:?}]\naddress = \"192.0.2.{}\"\nvars = {{ {vars} }}\n", index + 11);
        text += &group.map(|g| format!("group = {g:?}\n")).unwrap_or_default();
        text += &format!("[nodes.{node:?}.fence]\nagent = \"fence_sample\"\n");
    }
    text
}
