//! Collects the ACLs, users and quotas of a cluster for a manifest.

use provision::observed::{ObservedAccess, ObservedClients, Reply};
use topology::access::Acl;
use topology::import::FoundAccess;

use crate::terminal::Terminal;

/// Everything that could be described; the rest is reported as skipped.
pub(super) fn found(
    access: Option<ObservedAccess>,
    clients: ObservedClients,
    terminal: Terminal,
) -> (FoundAccess, Vec<Acl>) {
    let acls = match access {
        Some(ObservedAccess::Told(acls)) => acls,
        Some(ObservedAccess::Withheld(why)) => withheld("ACLs", &why, terminal),
        None => Vec::new(),
    };
    let (users, quotas) = (told(clients.users, "users", terminal), told(clients.quotas, "quotas", terminal));
    (FoundAccess { users, quotas, ..FoundAccess::default() }, acls)
}

fn told<T: Default>(reply: Reply<T>, things: &str, terminal: Terminal) -> T {
    match reply {
        Reply::Told(told) => told,
        Reply::Withheld(why) => withheld(things, &why, terminal),
        Reply::Unasked => T::default(),
    }
}

fn withheld<T: Default>(things: &str, why: &str, terminal: Terminal) -> T {
    terminal.say(&format!("skipped: all {things}, because {why}"));
    T::default()
}
