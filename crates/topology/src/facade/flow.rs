//! The views of processors, their stages and their sub-topologies.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::aggregate::Outcome;
use super::operation::Operation;
use super::view::{Named, Node, View};
use crate::expression::Expression;
use crate::internal::ir::{
    self, ChangelogMode, Enrich, EventTime, ExpressionRole, FieldMapping, FlowRole, Functions, Gives, Input, Medium,
    Payload, Reading, RecordContext, Schedule, StageId, Test, TopicId, Upcast, Updates, Window,
};
use crate::name::StageName;
use crate::source::{Location, Spanned};

view! {
    /// The properties of a processor.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Processor {
        /// Its consumer settings.
        pub reading: Reading,
        /// A Rust file with functions that its expressions can call.
        pub functions: Option<Functions>,
        /// The state store type (`store`), if declared.
        pub state: Option<Spanned<Medium>>,
        /// The location of `standby`, if standby replicas are enabled.
        pub standby: Option<Location>,
        /// The idle timeout, after which stream time advances without records.
        pub idle: Option<Spanned<Duration>>,
        /// How much later a record may reach Kafka than records with the same event time in other partitions, if
        /// declared.
        pub max_producer_delay: Option<Duration>,
        /// How far ahead of the wall clock a record may be and still advance a watermark, if declared.
        pub max_clock_skew: Option<Duration>,
        /// Its manifest tests.
        pub tests: Vec<Test>,
    }
    converted {
        /// The stages; every stage comes after those that it reads.
        pub flow: Vec<Stage>,
    }
    retained { dependencies, queries, stubs, unknown_fields }
}

view! {
    /// One step of a flow.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Stage {
        /// Its name.
        pub name: StageName,
        /// The location of its name.
        pub declared: Location,
        /// Its previous name, whose state and internal topics it continues to use.
        pub was: Option<Spanned<StageName>>,
        /// The stages that it reads: none for a source, at least one for every other operation.
        pub inputs: Vec<Spanned<StageId>>,
        /// For a source or a table, the expression for the event time.
        pub time: Option<Expression>,
        /// For a sink, the headers that it adds, each with the expression for its value.
        pub headers: Vec<FieldMapping>,
        /// The key type of its output.
        pub key: Payload,
        /// The value type of its output.
        pub value: Payload,
    }
    converted {
        /// Its operation.
        pub operation: Operation,
    }
    retained { ttl }
}

named!(Stage);

view! {
    /// A sub-topology: stages with no topic between them.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Part {
        /// Its input topics.
        pub inputs: Vec<Input>,
        /// Its stages, each after its inputs.
        pub stages: Vec<StageId>,
    }
    converted {}
    retained {}
}

impl Node for Processor {
    fn original<'t>(&self, topology: &'t ir::Topology) -> Option<&'t ir::Processor> {
        let first = self.flow.first()?;
        let mut processors = topology.as_declared().processors().map(|(_, processor)| processor);
        processors.find(|processor| processor.flow.iter().any(|stage| first.has_location_of(stage)))
    }
}

impl Node for Stage {
    fn original<'t>(&self, topology: &'t ir::Topology) -> Option<&'t ir::Stage> {
        let mut stages = topology.as_declared().processors().flat_map(|(_, processor)| &processor.flow);
        stages.find(|stage| self.has_location_of(stage))
    }
}

impl Processor {
    forward! {
        |processor| processor.to_model(None);

        /// Whether a stage is an aggregate that retracts the previous version of a row when the row changes.
        fn adds_up_rows(stage: StageId) -> bool;

        /// Whether a stage is an aggregate that retracts the previous version of a row before it adds the new one.
        fn applies_retractions(stage: StageId, modes: &[ChangelogMode]) -> bool;

        /// The changelog mode of the output of each stage.
        fn changelog_modes() -> Vec<ChangelogMode>;

        /// For each stage, how far its watermark trails the sources.
        fn delays(idle: Duration) -> Vec<Duration>;

        /// The index of a non-nullable result that has no value once all rows of its group are retracted.
        fn deletes_empty_groups(stage: StageId, modes: &[ChangelogMode]) -> Option<usize>;

        /// How event time moves through the flow.
        fn event_time() -> EventTime;

        /// Whether a stage reads the previous versions of a declared table's rows.
        fn follows_rows(stage: StageId, gives: &[Gives]) -> bool;

        /// For each stage, whether its output is a declared table.
        fn gives() -> Vec<Gives>;

        /// The topics that it reads as global tables.
        fn globals() -> BTreeSet<TopicId>;

        /// Whether a stage is an aggregation that can retract the last row of a group.
        fn groups_can_become_empty(stage: StageId, modes: &[ChangelogMode]) -> bool;

        /// Whether it has global tables, and stores them on disk.
        fn has_globals_on_disk() -> bool;

        /// Whether any stage is stateful.
        fn has_state() -> bool;

        /// A stage and all stages upstream of it.
        fn leading_to(stage: StageId) -> BTreeSet<StageId>;

        /// Whether the rows come from session windows, in which a new record can merge two rows into one.
        fn merges_sessions(updates: Updates) -> bool;

        /// The context of each stage.
        fn record_contexts() -> Vec<RecordContext>;

        /// The stages whose output is repartitioned, each with the downstream stages that need it partitioned by key.
        fn repartitions() -> BTreeMap<StageId, Vec<StageId>>;

        /// For each stage, whether its expressions can see the headers of the consumed record.
        fn sees_headers() -> Vec<bool>;

        /// The topics whose records reach a stage.
        fn sources(stage: StageId) -> BTreeSet<TopicId>;

        /// The name by which `step`, the expression of a `process`, refers to its state: `state`, or the alias `kept`.
        fn state_variable(step: &Expression) -> &'static str;

        /// Whether an aggregate function stores all its input values, so that it can find the next result when the
        /// current one is retracted.
        fn stores_all_values(stage: StageId, outcome: &Outcome as view) -> bool;

        /// The stages that store the rows of `stage`.
        fn stores_of(stage: StageId) -> BTreeSet<StageId>;

        /// Whether a record that a sink writes replaces the previous record with the same key.
        fn writes_updates(sink: StageId) -> bool;
    }

    /// Its sub-topologies.
    pub fn parts(&self) -> Vec<Part> {
        self.to_model(None).parts().iter().map(Part::of).collect()
    }

    /// The order in which its stages receive a record.
    pub fn schedule(&self) -> Schedule<'_> {
        self.to_model(None).schedule().into_owned()
    }

    /// A copy of the processor in which each stage whose key is unused has the key type [`Payload::Nothing`].
    #[must_use]
    pub fn without_unused_keys(&self) -> Self {
        Self::of(&self.to_model(None).without_unused_keys())
    }

    /// The decider stage and its state type, if the processor is an aggregate.
    pub fn aggregate(&self) -> Option<(&Stage, Payload)> {
        self.flow.iter().find_map(|stage| match &stage.operation {
            Operation::Decide { state, .. } => Some((stage, state.value)),
            _ => None,
        })
    }

    /// A stage of this flow.
    pub fn stage(&self, id: StageId) -> &Stage {
        &self.flow[id.0]
    }

    /// The conversions of an aggregate's legacy events.
    pub fn upcasts(&self) -> &[Upcast] {
        let upcasts = self.flow.iter().find_map(|stage| match &stage.operation {
            Operation::Decide { upcasts, .. } => Some(upcasts.as_slice()),
            _ => None,
        });
        upcasts.unwrap_or_default()
    }

    /// The stages that a stage reads, in the order in which it names them; none for a source.
    pub fn inputs(&self, stage: &Stage) -> impl Iterator<Item = &Stage> {
        stage.inputs.iter().map(|input| self.stage(input.value))
    }

    /// Its `enrich` stages.
    pub fn enrichers(&self) -> impl Iterator<Item = (StageId, &Enrich)> {
        self.flow.iter().enumerate().filter_map(|(index, stage)| match &stage.operation {
            Operation::Enrich(enrich) => Some((StageId(index), enrich)),
            _ => None,
        })
    }

    /// The stages upstream of a stage along `from`, nearest first.
    pub fn upstream<'p>(&'p self, stage: &'p Stage) -> impl Iterator<Item = (StageId, &'p Stage)> {
        let from = |stage: &Stage| stage.inputs.first().map(|input| (input.value, self.stage(input.value)));
        std::iter::successors(from(stage), move |(_, stage)| from(stage))
    }

    /// The nearest upstream stage that does more than filter or peek.
    pub fn chosen_from<'p>(&'p self, stage: &'p Stage) -> Option<&'p Stage> {
        self.upstream(stage).map(|(_, stage)| stage).find(|stage| !stage.operation.chooses())
    }

    /// The nearest upstream stage that does more than filter or map.
    pub fn mapped_from<'p>(&'p self, stage: &'p Stage) -> Option<(StageId, &'p Stage)> {
        let id = self.to_model(None).mapped_from(&stage.to_model(None))?.0;
        Some((id, self.stage(id)))
    }

    /// The windowed aggregate upstream of a stage, if only filters and maps are between them.
    pub fn windows_before<'p>(&'p self, stage: &'p Stage) -> Option<(StageId, &'p Window)> {
        let (id, first) = self.mapped_from(stage)?;
        let Operation::Aggregate(aggregate) = &first.operation else { return None };
        Some((id, aggregate.window.as_ref()?))
    }
}

impl Stage {
    forward! {
        |stage| stage.to_model(None);

        /// Whether it is an aggregate over several stages.
        fn is_cogroup() -> bool;

        /// Whether the stage is a view of updating inputs: its rows for a key can be computed from its inputs' rows for
        /// that key.
        fn is_view() -> bool;
    }

    /// The base name of its state store and internal topics: `was` if the stage was renamed, and otherwise its name.
    pub fn origin(&self) -> &StageName {
        self.was.as_ref().map_or(&self.name, |was| &was.value)
    }

    /// Every expression of the stage: `time`, `headers`, then those of its operation.
    pub fn expressions(&self) -> Vec<(&Expression, ExpressionRole<'_>)> {
        let time = self.time.iter().map(|time| (time, ExpressionRole::Time));
        let headers = self.headers.iter().enumerate();
        let headers = headers
            .map(|(position, header)| (&header.expression, ExpressionRole::Header { position, name: &header.field }));
        time.chain(headers).chain(self.operation.expressions()).collect()
    }
}

impl Part {
    forward! {
        |part| part.to_model(None);

        /// Whether its results depend on event time, or on the order of several inputs.
        fn depends_on_order(processor: &Processor as view) -> bool;

        /// Whether this sub-topology reads the internal topic, or stores its state there.
        fn has(role: FlowRole, processor: &Processor as view) -> bool;

        /// Whether any of its stages is stateful.
        fn has_state(processor: &Processor as view) -> bool;
    }
}
