//! Checks that no two sources share a replication slot or a filtered publication, within an environment or across
//! environments.
//!
//! `plan` compares a source with all connectors of its workers, but does not see the workers of other environments.

use std::collections::BTreeMap;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{ConnectProvider, Connector, Topology, publication, replication_slot};
use crate::rule::Rule;
use crate::source::Location;

pub(super) const SHARED_SLOT: Rule = Rule {
    code: "connector::shared-slot",
    severity: Severity::Error,
    summary: "Two sources that use one replication slot of a PostgreSQL server.",
    why: "A slot serves one client at a time, and sends each change once. Each source would miss the changes that the \
          other has confirmed. Debezium's default slot is `debezium`.",
    example: "\
topics: { orders: { value: bytes, external: true }, users: { value: bytes, external: true } }
connectors:
  orders: { class: PostgresConnector, writes: [orders], config: { database.hostname: db } }
  users: { class: PostgresConnector, writes: [users], config: { database.hostname: db } }
",
    fix: "\
topics: { orders: { value: bytes, external: true }, users: { value: bytes, external: true } }
connectors:
  orders: { class: PostgresConnector, writes: [orders], config: { database.hostname: db, slot.name: orders } }
  users: { class: PostgresConnector, writes: [users], config: { database.hostname: db, slot.name: users } }
",
};

pub(super) const SHARED_PUBLICATION: Rule = Rule {
    code: "connector::shared-publication",
    severity: Severity::Error,
    summary: "Two sources with one publication, of which one has `publication.autocreate.mode: filtered`.",
    why: "That source limits the publication to its own tables, so the other gets no changes. Debezium's default \
          publication is `dbz_publication`.",
    example: "\
topics: { orders: { value: bytes, external: true }, users: { value: bytes, external: true } }
connectors:
  orders: { class: PostgresConnector, writes: [orders], config: { slot.name: orders, publication.autocreate.mode: filtered } }
  users: { class: PostgresConnector, writes: [users], config: { slot.name: users } }
",
    fix: "\
topics: { orders: { value: bytes, external: true }, users: { value: bytes, external: true } }
connectors:
  orders: { class: PostgresConnector, writes: [orders], config: { slot.name: orders, publication.autocreate.mode: filtered } }
  users: { class: PostgresConnector, writes: [users], config: { slot.name: users, publication.name: users } }
",
};

/// Checks the sources of the current environments against each other.
pub(super) fn check<'t>(topology: &'t Topology, findings: &mut Vec<Diagnostic>) {
    let mut users: BTreeMap<[&str; 3], &Connector> = BTreeMap::new();
    for (source, slot) in sources(topology) {
        let first = *users.entry(slot).or_insert(source);
        if first.declared != source.declared {
            let finding = finding(&format!("connectors `{}` and `{}`", first.name, source.name), slot[0]);
            let finding = finding.label(place(source), "this uses the same slot").label(place(first), "as this");
            findings.push(finding.help("give each its own `slot.name` and `publication.name`"));
        }
    }
    let of =
        |(source, _): (&'t Connector, _)| Some((source, publication(&source.class.value, |key| source.setting(key))?));
    let all: Vec<_> = sources(topology).filter_map(of).collect();
    for (index, (source, (own, is_filtered))) in all.iter().enumerate() {
        let earlier = all[..index].iter().find(|(_, (other, filters))| other == own && (*is_filtered || *filters));
        findings.extend(earlier.map(|(first, _)| {
            SHARED_PUBLICATION
                .finding(format!("connectors `{}` and `{}` use the publication `{}`", first.name, source.name, own[0]))
                .label(source.declared, "this uses the same publication")
                .label(first.declared, "as this")
                .help("give each its own `publication.name`")
        }));
    }
}

/// Checks the environments whose workers run elsewhere against each other. A variable, a reference or a loopback address
/// may name another server in each of them.
pub(in crate::lint) fn check_environments(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    if topology.connectors.iter().all(|source| replication_slot(&source.class.value, |_| None).is_none()) {
        return;
    }
    let mut users: BTreeMap<[String; 3], &str> = BTreeMap::new();
    let deployed =
        topology.environments.iter().filter(|it| matches!(it.connect.provider, ConnectProvider::External { .. }));
    for environment in deployed.map(|environment| environment.name.as_str()) {
        let view = topology.with_environment(Some(environment));
        for (source, slot) in sources(&view) {
            if slot.iter().any(|part| part.contains("${")) || ["", "localhost"].contains(&slot[1]) {
                continue;
            }
            let first = *users.entry(slot.map(str::to_owned)).or_insert(environment);
            if first != environment {
                let finding = finding(&format!("environments `{first}` and `{environment}`"), slot[0]);
                findings.push(finding.label(place(source), "both have this slot on one server").help(
                    "override `slot.name` and `publication.name` under `connectors` in one environment; if the host name \
                     means another server in each, take it from a variable",
                ));
            }
        }
    }
}

fn sources(topology: &Topology) -> impl Iterator<Item = (&Connector, [&str; 3])> {
    let intact = topology.existing_connectors().filter(|source| !topology.damage.covers(source.declared));
    intact.filter_map(|source| Some((source, replication_slot(&source.class.value, |key| source.setting(key))?)))
}

fn place(source: &Connector) -> Location {
    source.config.get("slot.name").map_or(source.declared, |entry| entry.value.location)
}

fn finding(users: &str, slot: &str) -> Diagnostic {
    SHARED_SLOT
        .finding(format!("{users} use the replication slot `{slot}`"))
        .note("Each would miss the changes that the other has confirmed.")
}
