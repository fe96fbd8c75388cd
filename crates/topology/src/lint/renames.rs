//! Checks renamed services and topics (`was`).

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Service, Topology};
use crate::name::ServiceName;
use crate::rule::Rule;
use crate::source::Spanned;

const STILL_THERE: Rule = Rule {
    code: "service::was-still-there",
    severity: Severity::Error,
    summary: "A service whose `was` names a service that is still declared.",
    why: "With `was`, a service takes over the consumer group and the code of its previous name. Two services cannot \
          share them.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] }, archive: { topics: [clicks], was: log } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { archive: { topics: [clicks], was: log } }
",
};

const TWICE: Rule = Rule {
    code: "service::was-twice",
    severity: Severity::Error,
    summary: "Two services with the same `was`.",
    why: "With `was`, a service takes over the consumer group and the code of its previous name. Only one service can \
          take them over.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { count: { topics: [clicks], was: log }, archive: { topics: [clicks], was: log } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { count: { topics: [clicks] }, archive: { topics: [clicks], was: log } }
",
};

const TOPIC_STILL_THERE: Rule = Rule {
    code: "topic::was-still-there",
    severity: Severity::Error,
    summary: "A topic whose `was` names a topic that is still declared.",
    why: "With `was`, the records of the old topic are copied once, while it has no producers or consumers. A topic \
          that is still declared stays in use, so the copy would fall behind.",
    example: "\
topics: { clicks: { value: string }, visits: { value: string, was: clicks } }
producers: { web: { topics: [clicks, visits] } }
consumers: { log: { topics: [clicks, visits] } }
",
    fix: "\
topics: { visits: { value: string, was: clicks } }
producers: { web: { topics: [visits] } }
consumers: { log: { topics: [visits] } }
",
};

pub(super) const RULES: &[Rule] = &[STILL_THERE, TWICE, TOPIC_STILL_THERE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    services(topology, findings);
    topics(topology, findings);
}

fn topics(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for topic in &topology.topics {
        let Some(was) = &topic.was else { continue };
        let Some(other) = topology.topics.iter().find(|other| other.name == was.value) else { continue };
        findings.push(
            TOPIC_STILL_THERE
                .finding(format!("topic `{}` is renamed from `{was}`, which is still declared", topic.name))
                .label(was.location, "the previous name")
                .label(other.declared, format!("`{was}` is declared here"))
                .help(format!("remove `was`, or remove `{was}`")),
        );
    }
}

fn services(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let renamed: Vec<(&Service, &Spanned<ServiceName>)> =
        topology.services.iter().filter_map(|service| Some((service, service.was.as_ref()?))).collect();
    if renamed.is_empty() {
        return;
    }
    let services: BTreeMap<&ServiceName, &Service> =
        topology.services.iter().map(|service| (&service.name, service)).collect_map();
    let mut successors: BTreeMap<&ServiceName, &Service> = BTreeMap::new();
    for (service, was) in renamed {
        if let Some(first) = successors.insert(&was.value, service) {
            findings.push(twice(first, service, was));
            continue;
        }
        let cycle = cycle(service, &services);
        match services.get(&was.value) {
            // A cycle is reported once, at the service whose name sorts first.
            Some(_) if cycle.iter().any(|other| other.name < service.name) => {}
            Some(_) if !cycle.is_empty() => findings.push(swapped(was, &cycle)),
            Some(other) => findings.push(still_there(service, was, other)),
            None => {}
        }
    }
}

/// Whether two services have the same `was`, or the `was` of one names the other.
pub(super) fn are_linked(left: &Service, right: &Service) -> bool {
    let earlier = |service: &Service| service.was.as_ref().map(|was| was.value.clone());
    let (was_left, was_right) = (earlier(left), earlier(right));
    (was_left.is_some() && was_left == was_right)
        || was_left.as_ref() == Some(&right.name)
        || was_right.as_ref() == Some(&left.name)
}

/// The cycle of `was` references that begins at `start`; empty if there is none.
fn cycle<'t>(start: &'t Service, services: &BTreeMap<&ServiceName, &'t Service>) -> Vec<&'t Service> {
    let mut cycle = vec![start];
    let mut at = start;
    while let Some(next) = at.was.as_ref().and_then(|was| services.get(&was.value)) {
        if next.name == start.name {
            return cycle;
        }
        if cycle.len() > services.len() {
            break;
        }
        cycle.push(next);
        at = next;
    }
    Vec::new()
}

fn twice(first: &Service, second: &Service, was: &Spanned<ServiceName>) -> Diagnostic {
    let finding = TWICE
        .finding(format!("services `{}` and `{}` are both renamed from `{was}`", first.name, second.name))
        .label(was.location, "again here");
    let finding = match &first.was {
        Some(first) => finding.label(first.location, "first here"),
        None => finding,
    };
    finding
        .note("Only one service can take over the consumer group and the code.")
        .help("remove `was` from the service that should start with a new consumer group")
}

fn still_there(service: &Service, was: &Spanned<ServiceName>, other: &Service) -> Diagnostic {
    STILL_THERE
        .finding(format!("service `{}` is renamed from `{was}`, which is still declared", service.name))
        .label(was.location, "the previous name")
        .label(other.declared, format!("`{was}` is declared here"))
        .note(
            "With `was`, a service takes over the consumer group and the code of the other service, which still needs \
             them.",
        )
        .help(format!("remove `was`, or remove `{was}`"))
}

fn swapped(was: &Spanned<ServiceName>, cycle: &[&Service]) -> Diagnostic {
    let names: Vec<String> = cycle.iter().map(|service| format!("`{}`", service.name)).collect();
    let message = match cycle {
        [_] => format!("service {} is renamed from itself", names[0]),
        _ => format!("services {} swap their names", names.join(" and ")),
    };
    let finding = STILL_THERE.finding(message).label(was.location, "the previous name");
    match cycle {
        [_] => finding.help("remove `was`"),
        _ => finding.note("Each service would need a consumer group and code that are still in use.").help(
            "replace each `was` with the `group` that the service had, and swap their directories under `services/` \
             manually",
        ),
    }
}
