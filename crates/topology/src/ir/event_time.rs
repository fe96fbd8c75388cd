//! Derives how event time moves through a flow: which stages follow a watermark, and which internal topics carry
//! watermarks.
//!
//! Records are ordered only where a result depends on their order. An internal topic carries watermarks only if it is
//! upstream of a stage whose result depends on event time or on record order, so a flow such as a word count has no
//! overhead.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{
    Aggregate, ChangelogMode, FlowRole, Function, Input, Join, Operation, Outcome, Part, Processor, Results, StageId,
    TopicId,
};

/// A topic that a sub-topology reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputTopic {
    /// A declared topic.
    Declared(TopicId),
    /// An internal topic.
    Internal(FlowRole),
}

/// The inputs and stages that a watermark depends on within its sub-topology.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dependencies {
    /// The inputs whose records reach the stage, excluding tables that are only looked up.
    pub inputs: Vec<InputTopic>,
    /// The upstream stages that delay records.
    pub after: Vec<StageId>,
}

/// A stage that follows a watermark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Watermark {
    /// The stage.
    pub stage: StageId,
    /// The dependencies of the watermark.
    pub dependencies: Dependencies,
    /// The longest time by which upstream stages delay a record, or accept an out-of-order record beyond this stage's
    /// grace period.
    pub delay: Duration,
}

/// An internal topic that carries watermarks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shuffle {
    /// The topic.
    pub role: FlowRole,
    /// The dependencies of each kind of task that writes the topic.
    pub writers: Vec<Dependencies>,
    /// Whether a downstream stage has a clock; see [`Operation::has_clock`].
    pub is_timed: bool,
}

/// Event time in a flow.
#[derive(Clone, Debug, Default)]
pub struct EventTime {
    /// The stages that follow a watermark.
    pub watermarks: Vec<Watermark>,
    /// The internal topics that carry watermarks.
    pub shuffles: Vec<Shuffle>,
    /// The stream-table joins.
    pub lookups: Vec<StageId>,
    /// The inputs that update looked-up tables. Records with equal event times are processed in the order of this list.
    pub tables: Vec<InputTopic>,
    /// The lookups that miss a row whose event time equals that of their record. This happens if another lookup needs
    /// the same inputs in the opposite order.
    pub mutual_lookups: Vec<StageId>,
    /// Each input that waits for only some inputs of its sub-topology when records are merged by event time, with the
    /// inputs that it waits for. An input that is not listed waits for all of them.
    pub waits: Vec<(InputTopic, Vec<InputTopic>)>,
    /// The lookups whose records and rows cannot be merged by event time, because one side is computed from the other's input.
    pub unordered_lookups: Vec<StageId>,
}

impl Operation {
    /// Whether its state store has a clock that the watermark advances.
    pub fn has_clock(&self) -> bool {
        matches!(
            self,
            Self::Aggregate(Aggregate { window: Some(_), .. })
                | Self::Join(Join { within: Some(_), .. } | Join { grace: Some(_), .. })
                | Self::Dedupe { .. }
                | Self::Suppress { .. }
                | Self::Reorder { .. }
                | Self::Process { .. }
        )
    }
}

impl Processor {
    /// How event time moves through the flow.
    pub fn event_time(&self) -> EventTime {
        let graph = Graph::of(self);
        let (shuffles, delays) = (graph.shuffles(), self.delays(Duration::ZERO));
        let is_shuffle =
            |input: &InputTopic| shuffles.iter().any(|shuffle| *input == InputTopic::Internal(shuffle.role));
        let waits = graph.waits(&shuffles);
        let watermark = |stage: StageId| {
            let mut dependencies = graph.dependencies(stage);
            // A feedback shuffle cannot advance until the stage has emitted its deletions.
            let own = || waits.iter().filter(|(input, _)| dependencies.inputs.contains(input));
            let mut partners = graph.partners(stage);
            partners.retain(|partner| own().all(|(_, awaited)| awaited.contains(partner)));
            dependencies.inputs.extend(partners);
            let is_shown = graph.is_ordered(stage) && graph.merged_at(stage).iter().any(is_shuffle);
            let watermark = Watermark { stage, dependencies, delay: delays[stage.0] };
            (self.stage(stage).has_clock() || is_shown).then_some(watermark)
        };
        let is_merged = |stage: &StageId| {
            let inputs = graph.merged_at(*stage);
            let mut waits = waits.iter().filter(|(input, _)| inputs.contains(input));
            waits.all(|(_, awaited)| inputs.iter().all(|input| awaited.contains(input)))
        };
        let lookups = || graph.stages().filter(|stage| graph.is_lookup(*stage));
        let tables = graph.tables();
        let rank = |input: InputTopic| tables.iter().position(|table| *table == input).unwrap_or(usize::MAX);
        let is_mutual =
            |stage: &StageId| graph.precedences(*stage).iter().any(|(first, then)| rank(*first) > rank(*then));
        EventTime {
            watermarks: graph.parts.iter().flat_map(|part| &part.stages).copied().filter_map(watermark).collect(),
            mutual_lookups: lookups().filter(is_mutual).collect(),
            tables,
            lookups: lookups().collect(),
            unordered_lookups: lookups().filter(|stage| !is_merged(stage)).collect(),
            shuffles,
            waits,
        }
    }
}

struct Graph<'a> {
    processor: &'a Processor,
    modes: Vec<ChangelogMode>,
    repartitions: BTreeMap<StageId, Vec<StageId>>,
    parts: Vec<Part>,
    /// The dependencies of each stage's input.
    dependencies: Vec<Dependencies>,
    /// For each stage, the inputs whose relative order affects its result.
    merged: Vec<Vec<InputTopic>>,
}

impl<'a> Graph<'a> {
    fn of(processor: &'a Processor) -> Self {
        let (modes, repartitions, parts) = (processor.changelog_modes(), processor.repartitions(), processor.parts());
        let mut graph = Self { processor, modes, repartitions, parts, dependencies: Vec::new(), merged: Vec::new() };
        for stage in (0..processor.flow.len()).map(StageId) {
            graph.dependencies.push(graph.find_dependencies(stage));
            graph.merged.push(graph.find_merged(stage));
        }
        graph
    }

    fn dependencies(&self, stage: StageId) -> Dependencies {
        self.dependencies[stage.0].clone()
    }

    fn merged_at(&self, stage: StageId) -> Vec<InputTopic> {
        self.merged[stage.0].clone()
    }

    /// The stages, in an order that is independent of the manifest's order.
    fn stages(&self) -> impl Iterator<Item = StageId> {
        self.parts.iter().flat_map(|part| &part.stages).copied()
    }

    /// Whether a stage joins a stream with a partitioned table.
    fn is_lookup(&self, stage: StageId) -> bool {
        let operation = &self.processor.stage(stage).operation;
        matches!(operation, Operation::Join(Join { within: None, on: None, is_global: false, .. }))
            && !self.modes[stage.0].is_queryable()
    }

    /// The ordering constraints of a lookup, as (table input, stream input) pairs. At equal event times the table input
    /// must be processed first, so that the record finds the row.
    fn precedences(&self, lookup: StageId) -> Vec<(InputTopic, InputTopic)> {
        let (stream, table) = (self.through(lookup, 0), self.through(lookup, 1));
        // A table that is fed by a final window needs no constraint: the watermark emits the window's result before any
        // record of that time is processed.
        let is_window = |stage: &StageId| self.processor.stage(*stage).window().is_some();
        let firsts = table.inputs.iter().filter(|_| !table.after.iter().any(is_window));
        let pairs = firsts.flat_map(|first| stream.inputs.iter().map(|then| (*first, *then)));
        pairs.filter(|(first, then)| first != then).collect()
    }

    /// The inputs of tables that are looked up, sorted topologically by their precedences.
    fn tables(&self) -> Vec<InputTopic> {
        let lookups = || self.stages().filter(|stage| self.is_lookup(*stage));
        let precedences: Vec<_> = lookups().flat_map(|stage| self.precedences(stage)).collect();
        let (mut open, mut sorted) = (unique(lookups().flat_map(|stage| self.through(stage, 1).inputs)), Vec::new());
        while !open.is_empty() {
            let is_next =
                |input: &InputTopic| !precedences.iter().any(|(first, then)| then == input && open.contains(first));
            let next = open.iter().position(is_next).unwrap_or_default();
            sorted.push(open.remove(next));
        }
        sorted
    }

    /// Whether the final result of a stage depends on the order of its records.
    fn is_ordered(&self, id: StageId) -> bool {
        let stage = self.processor.stage(id);
        let is_ordered = |outcome: &Outcome| {
            matches!(outcome, Outcome::Function { function: Function::Fold | Function::Collect, .. })
        };
        match &stage.operation {
            _ if stage.has_clock() => true,
            Operation::Aggregate(Aggregate { results: Results::Value(outcome), .. }) => is_ordered(outcome),
            Operation::Aggregate(Aggregate { results: Results::Fields(fields), .. }) => {
                fields.iter().any(|(_, outcome)| is_ordered(outcome))
            }
            // A table that stores an aggregate's results is not order-dependent, because the last result is the same
            // for any record order.
            Operation::Table { topic: None, .. } => {
                let from = self.processor.mapped_from(stage).map(|(_, from)| &from.operation);
                !matches!(from, Some(Operation::Aggregate(_)))
            }
            _ => self.is_lookup(id),
        }
    }

    /// The dependencies of a stage's input at `position`.
    fn through(&self, stage: StageId, position: usize) -> Dependencies {
        let Some(from) = self.processor.stage(stage).inputs.get(position).map(|input| input.value) else {
            return Dependencies::default();
        };
        if self.repartitions.get(&from).is_some_and(|readers| readers.contains(&stage)) {
            return Dependencies { inputs: vec![InputTopic::Internal(FlowRole::Repartition(from))], after: Vec::new() };
        }
        self.output_of(from)
    }

    /// The dependencies of a stage's output.
    fn output_of(&self, stage: StageId) -> Dependencies {
        let mut dependencies = self.dependencies(stage);
        dependencies.after.extend(self.processor.stage(stage).fires().then_some(stage));
        dependencies
    }

    fn find_dependencies(&self, id: StageId) -> Dependencies {
        let stage = self.processor.stage(id);
        let own = match &stage.operation {
            Operation::Global { .. } => None,
            operation if operation.refers() => Some(InputTopic::Internal(FlowRole::Answers(id))),
            operation => operation.source().map(|topic| InputTopic::Declared(topic.value)),
        };
        let count = if self.is_lookup(id) || stage.operation.refers() { 1 } else { stage.inputs.len() };
        let all: Vec<Dependencies> = (0..count).map(|position| self.through(id, position)).collect();
        Dependencies {
            inputs: unique(own.into_iter().chain(all.iter().flat_map(|one| one.inputs.iter().copied()))),
            after: unique(all.iter().flat_map(|one| one.after.iter().copied())),
        }
    }

    /// The inputs whose relative order affects a stage's result. For a foreign-key join this is only its response
    /// topic, because the join converges in any order.
    fn find_merged(&self, id: StageId) -> Vec<InputTopic> {
        let stage = self.processor.stage(id);
        if stage.operation.refers() || stage.inputs.is_empty() {
            return self.dependencies(id).inputs.into_iter().take(1).collect();
        }
        let side = |(position, from): (usize, StageId)| {
            let is_repartitioned = self.repartitions.get(&from).is_some_and(|readers| readers.contains(&id));
            if is_repartitioned { self.through(id, position).inputs } else { self.merged_at(from) }
        };
        unique(stage.inputs.iter().map(|input| input.value).enumerate().flat_map(side))
    }

    /// The dependencies of each kind of task that writes an internal topic.
    fn writers(&self, role: FlowRole) -> Vec<Dependencies> {
        let stage = role.stage();
        let dependencies = match role {
            FlowRole::Questions(_) => self.through(stage, 0),
            FlowRole::Answers(_) => {
                let mut dependencies = self.through(stage, 1);
                dependencies.inputs.push(InputTopic::Internal(FlowRole::Questions(stage)));
                dependencies
            }
            _ => self.output_of(stage),
        };
        if self.parts.iter().any(|part| part.stages.contains(&stage) && part.has_state(self.processor)) {
            return vec![dependencies];
        }
        // In a stateless sub-topology, each source topic has its own tasks.
        dependencies.inputs.into_iter().map(|input| Dependencies { inputs: vec![input], after: Vec::new() }).collect()
    }

    fn shuffles(&self) -> Vec<Shuffle> {
        let mut shuffles: Vec<Shuffle> = Vec::new();
        for stage in self.stages().filter(|stage| self.is_ordered(*stage)) {
            let is_timed = self.processor.stage(stage).has_clock();
            let mut open = self.dependencies(stage).inputs;
            open.extend(self.is_lookup(stage).then(|| self.through(stage, 1).inputs).into_iter().flatten());
            open.extend(self.partners(stage));
            while let Some(input) = open.pop() {
                let InputTopic::Internal(role) = input else { continue };
                let writers = self.writers(role);
                match shuffles.iter_mut().find(|shuffle| shuffle.role == role) {
                    Some(known) if known.is_timed || !is_timed => continue,
                    Some(known) => known.is_timed = true,
                    None => shuffles.push(Shuffle { role, writers: writers.clone(), is_timed }),
                }
                open.extend(writers.into_iter().flat_map(|writer| writer.inputs));
            }
        }
        shuffles
    }

    /// The further inputs that advance the clock of a stage with a `ttl`: those that are merged with its own. So a join
    /// finds no expired row, even in a table without traffic.
    fn partners(&self, id: StageId) -> Vec<InputTopic> {
        if self.processor.stage(id).ttl.is_none() {
            return Vec::new();
        }
        let own = self.dependencies(id).inputs;
        let groups = self.groups().into_iter().filter(|group| group.iter().any(|input| own.contains(input)));
        groups.flatten().filter(|input| !own.contains(input)).collect()
    }

    /// Partitions the inputs into groups. Two inputs are in one group if a stage merges them, directly or transitively.
    fn groups(&self) -> Vec<Vec<InputTopic>> {
        let responses = self.stages().filter(|stage| self.processor.stage(*stage).operation.refers()).map(|stage| {
            let table = self.processor.stage(stage).inputs.get(1).map(|table| self.merged_at(table.value));
            table.into_iter().flatten().chain([InputTopic::Internal(FlowRole::Questions(stage))]).collect()
        });
        let mut groups: Vec<Vec<InputTopic>> = Vec::new();
        for mut group in self.stages().map(|stage| self.merged_at(stage)).chain(responses) {
            let met: Vec<_> = groups.extract_if(.., |other| other.iter().any(|input| group.contains(input))).collect();
            group.extend(met.into_iter().flatten());
            groups.push(unique(group));
        }
        groups
    }

    /// Computes [`EventTime::waits`]. An input waits for the other inputs of its group, except for feedback shuffles.
    /// Such a shuffle cannot advance until the waiting input does, so waiting would deadlock.
    fn waits(&self, shuffles: &[Shuffle]) -> Vec<(InputTopic, Vec<InputTopic>)> {
        let has_ttl = |part: &Part| part.stages.iter().any(|id| self.processor.stage(*id).ttl.is_some());
        if shuffles.is_empty() && !self.parts.iter().any(has_ttl) {
            return Vec::new();
        }
        let groups = self.groups();
        let group_of =
            |input: InputTopic| groups.iter().find(|group| group.contains(&input)).cloned().unwrap_or(vec![input]);
        let shuffle = |input: InputTopic| shuffles.iter().find(|shuffle| input == InputTopic::Internal(shuffle.role));
        let sources = |input: InputTopic| {
            let writers = shuffle(input).into_iter().flat_map(|shuffle| &shuffle.writers);
            writers.flat_map(|writer| &writer.inputs).flat_map(|input| group_of(*input)).collect::<Vec<_>>()
        };
        let is_feedback = |input: InputTopic| {
            let (mut seen, mut open) = (Vec::new(), sources(input));
            while let Some(next) = open.pop() {
                if !seen.contains(&next) {
                    seen.push(next);
                    open.extend(sources(next));
                }
            }
            seen.contains(&input)
        };
        let mut waits = Vec::new();
        for part in &self.parts {
            let inputs: Vec<InputTopic> = part.inputs.iter().map(InputTopic::from).collect();
            let is_grouped = has_ttl(part) || inputs.iter().any(|input| shuffle(*input).is_some());
            for input in inputs.iter().copied().filter(|_| is_grouped) {
                let group = group_of(input);
                let is_awaited =
                    |other: &InputTopic| group.contains(other) && (*other == input || !is_feedback(*other));
                let awaited: Vec<InputTopic> = inputs.iter().copied().filter(is_awaited).collect();
                waits.extend((awaited.len() < inputs.len()).then_some((input, awaited)));
            }
        }
        waits
    }
}

impl From<&Input> for InputTopic {
    fn from(input: &Input) -> Self {
        match input {
            Input::Topic(topic, _) => Self::Declared(*topic),
            Input::Own(role) => Self::Internal(*role),
        }
    }
}

/// Removes duplicates, keeping the first occurrence.
fn unique<T: PartialEq>(values: impl IntoIterator<Item = T>) -> Vec<T> {
    values.into_iter().fold(Vec::new(), |mut unique, value| {
        if !unique.contains(&value) {
            unique.push(value);
        }
        unique
    })
}
