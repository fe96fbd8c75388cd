//! Finds cycles of processors and topics.

use std::collections::{BTreeMap, VecDeque};

use super::topic_users::TopicUsers;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Processor, ServiceId, TopicId, Topology};
use crate::rule::Rule;
use crate::source::Location;

const CYCLE: Rule = Rule {
    code: "topic::cycle",
    severity: Severity::Warning,
    summary: "Processors that form a cycle through their topics.",
    why: "A record that passes every filter in the cycle is written again on each pass, so the topics grow without \
          bound. A cycle is safe only if its filters eventually drop every record.",
    example: "\
topics: { a: { value: string }, b: { value: string } }
producers: { web: { topics: [a] } }
processors:
  there: { flow: { in: { source: a }, out: { from: in, sink: b } } }
  back: { flow: { in: { source: b }, out: { from: in, sink: a } } }
",
    fix: "\
topics: { a: { value: string }, b: { value: string } }
producers: { web: { topics: [a] } }
processors:
  there: { flow: { in: { source: a }, out: { from: in, sink: b } } }
consumers: { log: { topics: [b] } }
",
};

pub(super) const RULES: &[Rule] = &[CYCLE];

/// An edge from one processor to another through a topic.
#[derive(Clone, Copy)]
struct Step {
    from: ServiceId,
    to: ServiceId,
    topic: TopicId,
    written: Location,
    read: Location,
}

pub(super) fn check(topology: &Topology, users: &TopicUsers, findings: &mut Vec<Diagnostic>) {
    let steps = steps(topology, users);
    let mut is_on_cycle = candidates(&steps);
    for (start, _) in topology.services() {
        if !is_on_cycle[start.index()] {
            continue;
        }
        if let Some(cycle) = shortest_cycle(start, &steps, &is_on_cycle) {
            for step in &cycle {
                is_on_cycle[step.from.index()] = false;
            }
            findings.push(finding(topology, &cycle));
        }
    }
}

/// The outgoing edges of each service. Only processors have any.
fn steps(topology: &Topology, users: &TopicUsers) -> Vec<Vec<Step>> {
    // An aggregate's decider chooses whether to emit events, so it breaks a cycle.
    let passes_on = |processor: &Processor| processor.aggregate().is_none();
    let is_processor = |id: &ServiceId| topology[*id].processor().is_some_and(passes_on);
    let mut steps = vec![Vec::new(); topology.services.len()];
    for (topic, _) in topology.topics() {
        for (from, written) in users.writers[topic.index()].iter().filter(|(id, _)| is_processor(id)) {
            for (to, read) in users.readers[topic.index()].iter().filter(|(id, _)| is_processor(id)) {
                steps[from.index()].push(Step { from: *from, to: *to, topic, written: *written, read: *read });
            }
        }
    }
    steps
}

/// Marks the services that may be on a cycle, by repeatedly removing the services without a predecessor. Usually no
/// service remains.
fn candidates(steps: &[Vec<Step>]) -> Vec<bool> {
    let mut before = vec![0_usize; steps.len()];
    for step in steps.iter().flatten() {
        before[step.to.index()] += 1;
    }
    let mut work: Vec<usize> = (0..steps.len()).filter(|service| before[*service] == 0).collect();
    let mut is_left = vec![true; steps.len()];
    while let Some(service) = work.pop() {
        is_left[service] = false;
        for step in &steps[service] {
            let to = step.to.index();
            before[to] -= 1;
            if before[to] == 0 {
                work.push(to);
            }
        }
    }
    is_left
}

fn shortest_cycle(start: ServiceId, steps: &[Vec<Step>], is_allowed: &[bool]) -> Option<Vec<Step>> {
    let mut arrived: BTreeMap<ServiceId, Step> = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(service) = queue.pop_front() {
        for step in steps[service.index()].iter().filter(|step| is_allowed[step.to.index()]) {
            if arrived.contains_key(&step.to) {
                continue;
            }
            arrived.insert(step.to, *step);
            if step.to == start {
                return Some(walk_back(start, &arrived));
            }
            queue.push_back(step.to);
        }
    }
    None
}

fn walk_back(start: ServiceId, arrived: &BTreeMap<ServiceId, Step>) -> Vec<Step> {
    let mut cycle = Vec::new();
    let mut at = start;
    while let Some(step) = arrived.get(&at) {
        cycle.push(*step);
        at = step.from;
        if at == start {
            break;
        }
    }
    cycle.reverse();
    cycle
}

fn finding(topology: &Topology, cycle: &[Step]) -> Diagnostic {
    const SHOWN: usize = 6;
    let name = |service: ServiceId| &topology[service].name;
    let topic = |step: &Step| &topology[step.topic].name;
    let message = if let [only] = cycle {
        format!("processor `{}` reads its own output topic `{}`", name(only.from), topic(only))
    } else {
        let names: Vec<_> = cycle.iter().take(SHOWN).map(|step| format!("`{}`", name(step.from))).collect();
        format!("processors {} form a cycle", names.join(", "))
    };
    let labelled = cycle.iter().take(SHOWN).fold(CYCLE.finding(message), |finding, step| {
        finding
            .label(step.written, format!("`{}` writes `{}`", name(step.from), topic(step)))
            .label(step.read, format!("`{}` reads `{}`", name(step.to), topic(step)))
    });
    labelled
        .note("A record that passes every filter in the cycle loops forever.")
        .help("write to another topic, unless a filter eventually drops every record")
}
