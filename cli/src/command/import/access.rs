//! What a cluster says of rights, users and quotas, for a manifest.

use std::collections::{BTreeMap, BTreeSet};

use provision::observed::{ObservedAccess, ObservedClients, ObservedRight, Reply};
use topology::import::FoundAccess;

use crate::terminal::Terminal;

/// Everything that the cluster tells. What it keeps to itself is no part of the manifest.
pub(super) fn found(access: Option<ObservedAccess>, clients: ObservedClients, terminal: Terminal) -> FoundAccess {
    let rights = match access {
        Some(ObservedAccess::Told(rights)) => self::rights(rights, terminal),
        Some(ObservedAccess::Withheld(why)) => withheld("rights", &why, terminal),
        None => BTreeMap::new(),
    };
    FoundAccess {
        rights,
        users: told(clients.users, "users", terminal),
        quotas: told(clients.quotas, "quotas", terminal),
    }
}

fn told<T: Default>(reply: Reply<T>, things: &str, terminal: Terminal) -> T {
    match reply {
        Reply::Told(told) => told,
        Reply::Withheld(why) => withheld(things, &why, terminal),
        Reply::Unasked => T::default(),
    }
}

fn withheld<T: Default>(things: &str, why: &str, terminal: Terminal) -> T {
    terminal.say(&format!("left out: all {things}, because {why}"));
    T::default()
}

/// The rights by principal. Whoever has one that a manifest cannot tell from others is left as it is.
fn rights(rows: Vec<ObservedRight>, terminal: Terminal) -> BTreeMap<String, Vec<topology::access::Right>> {
    let is_plain = |row: &ObservedRight| *row == ObservedRight::granted(&row.principal, row.right.clone());
    let mut others = BTreeSet::new();
    for row in rows.iter().filter(|row| !is_plain(row)) {
        if others.insert(row.principal.clone()) {
            terminal.say(&format!("left out: {}, because no grant says that {row}", row.principal));
        }
    }
    let mut rights: BTreeMap<String, Vec<topology::access::Right>> = BTreeMap::new();
    for row in rows.into_iter().filter(|row| !others.contains(&row.principal)) {
        rights.entry(row.principal).or_default().push(row.right);
    }
    rights
}
