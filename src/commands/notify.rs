//! `hawiz notify --test`: sends a test message to each receiver, and says what became of it.

use crate::console::{CommandResult, print_wrapped};
use crate::load::LoadedSite;
use crate::runner::notify::{Delivery, message};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::actor::{Actor, user_of};
use hawiz_playbook::site::NotifyEvent;

pub(super) fn test(site: &LoadedSite) -> CommandResult {
    let files = site.outermost().files()?;
    let receivers = Delivery::of_site(&files.site);
    if receivers.is_empty() {
        return Err(Fatal::new(Exit::Usage, "the site file has no receiver of messages")
            .hint("add `[notify]` with a `url` or a `command`"));
    }
    let who = Actor::current().to_string();
    let text = format!("a test message from {}; nothing has happened", user_of(&who));
    let mut message = message(NotifyEvent::Test, &files.playbook.title, &text, &who);
    // Receivers tell incidents apart by the run.
    message["run"] = format!("test-{}", chrono::Utc::now().format("%Y%m%d-%H%M%S")).into();
    let mut exit = Exit::Ok;
    for receiver in receivers {
        match receiver.send(&message) {
            Ok(()) => print_wrapped(&format!("delivered: {}", receiver.name)),
            Err(why) => {
                print_wrapped(&format!("NOT delivered: {why}"));
                exit = Exit::NotReady;
            }
        }
    }
    Ok(exit)
}
