//! Checks a plan that adds partitions to the changelogs of a processor, and names the command that moves the state.
//!
//! Partitions cannot be removed again, so the plan is blocked if the state could not be moved afterwards.

use std::collections::BTreeSet;

use provision::internal::Observed;
use provision::plan::{Notice, Problem};
use provision::{Connection, Plan};
use topology::internal::ir::{FlowTopic, Input, Part, Processor, Service, Topology};

use super::{read, sample};
use crate::log::{self, backlog};

/// A sub-topology whose changelogs get more partitions.
struct Growth<'t> {
    service: &'t Service,
    processor: &'t Processor,
    part: Part,
    inputs: Vec<String>,
    changelogs: Vec<FlowTopic>,
    before: u32,
    after: u32,
}

pub(super) async fn check(topology: &Topology, observed: &Observed, connection: &Connection, plan: &mut Plan) {
    for growth in all(topology, observed) {
        let changelogs = growth.changelogs.iter().map(|topic| topic.name.as_str());
        // Empty changelogs mean that the stores never ran: even an empty store records its partition count.
        let bounds = log::bounds(&read::partitions(changelogs, observed, usize::MAX), connection).ok();
        let written: Option<BTreeSet<i32>> = bounds.map(|all| {
            all.into_iter().filter(|(_, bounds)| bounds.first < bounds.end).map(|((_, number), _)| number).collect()
        });
        if written.as_ref().is_some_and(BTreeSet::is_empty) {
            continue;
        }
        let (before, after) = (growth.before, growth.after);
        if let Some(problem) = growth.obstacle(written.as_ref(), observed, connection).await {
            let is_new = plan.problems.iter().all(|other| other.what != problem.what);
            plan.problems.extend(is_new.then_some(problem));
        } else {
            let notice = Notice::StateMustMove { processor: growth.service.name.to_string(), before, after };
            plan.notices.extend((!plan.notices.contains(&notice)).then_some(notice));
        }
    }
}

fn all<'t>(topology: &'t Topology, observed: &Observed) -> Vec<Growth<'t>> {
    let mut all = Vec::new();
    for (service, processor) in topology.processors().filter(|(service, _)| !service.is_aggregate()) {
        let topics = topology.flow_topics(service);
        for part in processor.parts() {
            let own = topics.iter().filter(|topic| {
                topic.role.is_changelog() && !topic.keeps_partitions && part.has(topic.role, processor)
            });
            let changelogs: Vec<FlowTopic> = own.cloned().collect();
            let counts = |topic: &FlowTopic| {
                Some((observed.topics.get(topic.name.as_str())?.partitions, topic.partitions.get()))
            };
            if let Some((before, after)) =
                changelogs.iter().filter_map(counts).find(|(before, after)| (1..*after).contains(before))
            {
                let name = |input: &Input| match input {
                    Input::Topic(topic, _) => Some(topology[*topic].name.to_string()),
                    Input::Own(role) => Some(topics.iter().find(|topic| topic.role == *role)?.name.to_string()),
                };
                let inputs = part.inputs.iter().filter_map(name).collect();
                all.push(Growth { service, processor, part, inputs, changelogs, before, after });
            }
        }
    }
    all
}

impl Growth<'_> {
    /// The problem that would prevent moving the state, if any. `written` lists the changelog partitions with records.
    async fn obstacle(
        &self,
        written: Option<&BTreeSet<i32>>,
        observed: &Observed,
        connection: &Connection,
    ) -> Option<Problem> {
        let is_ordered = self.part.depends_on_order(self.processor);
        if !self.after.is_multiple_of(self.before) {
            return Some(self.not_a_multiple());
        }
        if is_ordered && self.is_running(connection).await {
            return Some(self.running());
        }
        // If another tool has grown the inputs, do not block: the processor cannot run until the changelogs match.
        let mut inputs = self.inputs.iter().filter_map(|input| observed.topics.get(input.as_str()));
        if inputs.any(|input| input.partitions > self.before) {
            return None;
        }
        let changelogs = self.changelogs.iter().map(|topic| topic.name.as_str());
        if sample::lack_checkpoints(changelogs, observed, connection).await {
            return Some(self.count_not_recorded());
        }
        // Find the partitions that will stall until the state has moved: all of them if order matters, or else those
        // with an empty changelog, which may have been added earlier.
        let mut waiting = read::partitions(self.inputs.iter().map(String::as_str), observed, self.before as usize);
        waiting.retain(|(_, number)| is_ordered || written.is_some_and(|written| !written.contains(number)));
        if waiting.is_empty() {
            return None;
        }
        // Ignore errors, because planning must work without the Read ACL. `processors repartition` repeats this check.
        let lag = backlog::unread(&self.processor.reading.group, &waiting, connection).await.ok()??;
        Some(self.unread(lag))
    }

    async fn is_running(&self, connection: &Connection) -> bool {
        let groups = provision::groups(connection, std::slice::from_ref(&self.processor.reading.group)).await;
        groups.is_ok_and(|groups| groups.iter().any(|group| group.members > 0))
    }

    fn not_a_multiple(&self) -> Problem {
        let Self { before, after, service, .. } = self;
        self.problem(
            format!("the state of `{}` cannot move from {before} to {after} partitions", service.name),
            "State moves by splitting each partition, so the new count must be a multiple of the old one. Keys without their state \
             would restart with empty state.",
            format!(
                "declare `partitions: {}`; or first deploy a stage `key_by: key` between the source and the stateful stages, which \
                 keeps their partition count",
                after.next_multiple_of(*before)
            ),
        )
    }

    fn running(&self) -> Problem {
        let name = &self.service.name;
        self.problem(
            format!("`{name}` is running, and its state would go from {} to {} partitions", self.before, self.after),
            "Its results depend on event time or on several inputs, so it must not process records while its keys move.",
            format!(
                "pause the producers, wait until `topology offsets show {name}` has no lag in its source topics, and stop `{name}`; then \
                 apply, and run `topology processors repartition {name}`"
            ),
        )
    }

    fn count_not_recorded(&self) -> Problem {
        let name = &self.service.name;
        self.problem(
            format!("the state of `{name}` is from release 0.1.0, which did not record its partition count"),
            "The processor would adopt the new count without moving its state, and keys that move would restart with empty state.",
            format!("run this release of `{name}` with `partitions: {}` until it has processed a record, and then add partitions", self.before),
        )
    }

    fn unread(&self, lag: i64) -> Problem {
        let Self { before, after, service, .. } = self;
        let name = &service.name;
        self.problem(
            format!("`{name}` has unread records (lag {lag}), and its state would go from {before} to {after} partitions"),
            "They need the state in its current partitions, but would not be processed until the state has moved.",
            format!(
                "let `{name}` catch up first. If it waits for the state of partitions that were added earlier, run `topology \
                 processors repartition {name}`"
            ),
        )
    }

    fn problem(&self, what: String, why: &str, help: String) -> Problem {
        Problem {
            about: format!("topic/{}", self.changelogs[0].name),
            what,
            why: why.into(),
            help,
            details: Vec::new(),
        }
    }
}
