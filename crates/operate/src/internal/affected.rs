//! Finds the services and principals of a manifest that a plan affects.

use std::collections::{BTreeMap, BTreeSet};

use provision::Plan;
use provision::claims::Claimed;
use topology::internal::ir::{Granted, Side, Topology};

/// How many topics a line names for each verb.
const TOPICS_SHOWN: usize = 4;

/// The topics of a service or a principal, by what it does with them.
type Uses = BTreeMap<&'static str, BTreeSet<String>>;

/// One line of text for each affected service and principal.
#[derive(Debug)]
pub struct Affected {
    /// The services that use a changed topic or schema.
    pub services: Vec<String>,
    /// The principals whose topics or ACLs change.
    pub principals: Vec<String>,
}

pub fn list(topology: &Topology, plan: &Plan) -> Affected {
    let changed = plan.changed_resources();
    let topics = changed_topics(topology, &changed);
    let mut affected: BTreeMap<String, Uses> = BTreeMap::new();
    for service in &topology.services {
        let reads = service.reads().map(|topic| ("reads", topology[topic.value].name.to_string()));
        let writes = service.writes_with_dead_letters().map(|topic| ("writes", topology[topic.value].name.to_string()));
        let internal = topology.flow_topics(service).into_iter().map(|topic| topic.name);
        let internal = internal.chain(topology.failure_topics(service).into_iter().map(|topic| topic.name));
        let uses = reads.chain(writes).chain(internal.map(|name| ("uses", name.to_string())));
        for (verb, topic) in uses.filter(|(_, topic)| topics.contains(topic.as_str())) {
            affected.entry(format!("Service `{}`", service.name)).or_default().entry(verb).or_default().insert(topic);
        }
    }
    for connector in topology.existing_connectors() {
        let uses =
            connector.reads().map(|topic| ("reads", topic)).chain(connector.writes().map(|topic| ("writes", topic)));
        for (verb, topic) in uses.map(|(verb, topic)| (verb, topology[topic.value].name.as_str())) {
            if topics.contains(topic) {
                affected
                    .entry(format!("Connector `{}`", connector.name))
                    .or_default()
                    .entry(verb)
                    .or_default()
                    .insert(topic.to_owned());
            }
        }
    }
    let services = phrases(std::mem::take(&mut affected));
    for (principal, topic) in granted(topology, &topics) {
        affected
            .entry(format!("Principal `{principal}`"))
            .or_default()
            .entry("has access to")
            .or_default()
            .insert(topic.to_owned());
    }
    for claimed in &changed {
        if let Claimed::Right(acl) = claimed {
            affected.entry(format!("Principal `{}`", acl.principal)).or_default().entry("its ACLs change").or_default();
        }
    }
    Affected { services, principals: phrases(affected) }
}

fn phrases(affected: BTreeMap<String, Uses>) -> Vec<String> {
    let phrase = |(verb, topics): (&str, BTreeSet<String>)| {
        let names: Vec<String> = topics.iter().take(TOPICS_SHOWN).map(|topic| format!(" `{topic}`")).collect();
        let more = if topics.len() > names.len() {
            format!(" and {} more", topics.len() - names.len())
        } else {
            String::new()
        };
        format!("{verb}{}{more}", names.join(","))
    };
    affected
        .into_iter()
        .map(|(who, how)| format!("{who}: {}", how.into_iter().map(phrase).collect::<Vec<_>>().join(", ")))
        .collect()
}

/// The topics that the plan changes, directly or through one of their subjects.
fn changed_topics<'a>(topology: &'a Topology, changed: &'a BTreeSet<Claimed>) -> BTreeSet<&'a str> {
    let has_changed_schema = |topic, side| {
        let schemas = topology.named(topic, side).into_iter();
        let mut subjects = schemas.filter_map(|(schema, _)| topology.subject_name(topic, side, schema));
        subjects.any(|subject| changed.contains(&Claimed::Subject(subject)))
    };
    let by_schema =
        topology.topics.iter().filter(|it| has_changed_schema(it, Side::Key) || has_changed_schema(it, Side::Value));
    let direct = changed.iter().filter_map(|it| if let Claimed::Topic(name) = it { Some(name.as_str()) } else { None });
    direct.chain(by_schema.map(|topic| topic.name.as_str())).collect()
}

/// The `(principal, topic)` pairs in which a grant gives the principal access to one of `topics`.
fn granted<'a>(topology: &Topology, topics: &BTreeSet<&'a str>) -> Vec<(String, &'a str)> {
    let mut granted = Vec::new();
    for grant in topology.access.iter().flat_map(|access| &access.grants) {
        for target in grant.read.iter().chain(&grant.write) {
            let covered = topics.iter().filter(|topic| match &target.value {
                Granted::One(id) => topology[*id].name.as_str() == **topic,
                Granted::Beginning(prefix) => topic.starts_with(prefix),
            });
            granted.extend(covered.map(|topic| (grant.principal.value.to_string(), *topic)));
        }
    }
    granted
}
