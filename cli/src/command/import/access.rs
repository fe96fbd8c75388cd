//! Collects the ACLs, users and quotas of a cluster for a manifest.

use std::collections::BTreeSet;

use provision::observed::{ObservedAccess, ObservedClients, Reply};
use topology::import::internal::Patterns;
use topology::import::{Details, FoundAccess};
use topology::internal::access::Acl;

use crate::args::ImportProjectArgs;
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

/// Removes the access that `--include` and `--exclude` do not select. `topics` are those of the cluster.
/// Returns what it has skipped of the principals that keep some ACLs, each with the reason.
pub(super) fn select(
    args: &ImportProjectArgs,
    topics: &BTreeSet<String>,
    (access, details): (&mut FoundAccess, &mut Details),
    terminal: Terminal,
) -> Vec<(String, String)> {
    if args.include.is_empty() && args.exclude.is_empty() {
        return Vec::new();
    }
    let patterns = Patterns { include: args.include.clone(), exclude: args.exclude.clone() };
    let all = details.acls.clone();
    let omitted = patterns.select_access(topics, access, &mut details.acls);
    if omitted > 0 {
        terminal.info(&format!("skipped the ACLs, users and quotas that the patterns do not select: {omitted}"));
    }
    if !details.connectors.is_empty() {
        terminal.report(
            "warning: `--include` and `--exclude` do not select connectors, so all are imported\n    \
             help: remove those of other teams from the manifest before `topology adopt` claims them",
        );
    }
    let kept: BTreeSet<&Acl> = details.acls.iter().collect();
    let principals: BTreeSet<&String> = kept.iter().map(|acl| &acl.principal).collect();
    let partial =
        all.iter().filter(|acl| !kept.contains(acl)).map(|acl| &acl.principal).filter(|it| principals.contains(it));
    let why = "the patterns do not select all of its topics";
    partial.collect::<BTreeSet<_>>().iter().map(|who| (format!("some ACLs of {who}"), why.to_owned())).collect()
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
