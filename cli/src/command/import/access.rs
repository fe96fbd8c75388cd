//! Collects the ACLs, users and quotas of a cluster for a manifest.

use provision::observed::{ObservedAccess, ObservedClients, Reply};
use topology::import::{Details, FoundAccess};
use topology::internal::access::Acl;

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
    let (users, quotas) =
        (or_skipped(clients.users, "users", terminal), or_skipped(clients.quotas, "quotas", terminal));
    (FoundAccess { users, quotas, ..FoundAccess::default() }, acls)
}

/// Warns of the resources that are imported regardless of `--include` and `--exclude`.
pub(super) fn report_unfiltered(access: &FoundAccess, details: &Details, terminal: Terminal) {
    let counts = [
        ("ACLs", details.acls.len()),
        ("users", access.users.len()),
        ("quotas", access.quotas.len()),
        ("connectors", details.connectors.len()),
    ];
    let kinds: Vec<&str> = counts.into_iter().filter(|(_, count)| *count > 0).map(|(kind, _)| kind).collect();
    if !kinds.is_empty() {
        terminal.report(&format!(
            "warning: `--include` and `--exclude` select only topics and subjects, so these are imported for the whole \
             cluster: {}\n    help: remove those of other teams from the manifest before `topology adopt` claims them",
            kinds.join(", ")
        ));
    }
}

fn or_skipped<T: Default>(reply: Reply<T>, kind: &str, terminal: Terminal) -> T {
    match reply {
        Reply::Told(value) => value,
        Reply::Withheld(why) => withheld(kind, &why, terminal),
        Reply::Unasked => T::default(),
    }
}

fn withheld<T: Default>(kind: &str, why: &str, terminal: Terminal) -> T {
    terminal.info(&format!("skipped: all {kind}, because {why}"));
    T::default()
}
