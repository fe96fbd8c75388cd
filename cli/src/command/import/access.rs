//! What a cluster says of rights, users and quotas, for a manifest.

use std::collections::{BTreeMap, BTreeSet};

use provision::desired::DesiredAccess;
use provision::observed::{ObservedAccess, ObservedRight, Reply};
use provision::{Connection, Desired};
use topology::import::FoundAccess;

use crate::connect;
use crate::failure::Failure;
use crate::interrupt;
use crate::terminal::Terminal;

/// Everything that the cluster tells. What it keeps to itself is no part of the manifest.
pub(super) fn observe(connection: &Connection, terminal: Terminal) -> Result<FoundAccess, Failure> {
    let connection = Connection { registry: None, ..connection.clone() };
    let wanted = Desired { access: Some(DesiredAccess::default()), ..Desired::default() };
    let (observed, clients) = interrupt::block_on(async {
        let observed = provision::observe(&connection, &wanted).await.map_err(|error| connect::failed(&error))?;
        Ok((observed, provision::clients(&connection).await.map_err(|error| connect::failed(&error))?))
    })?;
    let rights = match observed.access {
        Some(ObservedAccess::Told(rights)) => self::rights(rights, terminal),
        Some(ObservedAccess::Withheld(why)) => withheld("rights", &why, terminal),
        None => BTreeMap::new(),
    };
    Ok(FoundAccess {
        rights,
        users: told(clients.users, "users", terminal),
        quotas: told(clients.quotas, "quotas", terminal),
    })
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
