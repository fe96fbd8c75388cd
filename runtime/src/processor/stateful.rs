//! The declarations of a processor with the feature `streams`: sub-topologies, global tables, event time and commands.
//!
//! [`start`] runs such a processor on a cluster, and [`offline`] without one.

pub(crate) mod offline;
mod packs;
pub(crate) mod rollout;
mod start;

use std::sync::Arc;
use std::time::Duration;

use super::Processor;
use crate::engine::failure::Attempt;
use crate::engine::flow_check::AddIdentities;
use crate::engine::stateless::{RecordFn, StatelessTask};
use crate::engine::{RawRecord, Route};
use crate::eventsourcing::event_log::EventLog;
use crate::eventsourcing::gateway::CommandTopic;
use crate::record::time::milliseconds;
use crate::schema::format::{Bytes, Format, Nullable};
use crate::schema::prefix;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::streams::checkpoint::placement::StateTopics;
use crate::streams::checkpoint::{Layout, Repair};
use crate::streams::derivable::{DerivableBranch, ForwardRow};
use crate::streams::erased::StateType;
use crate::streams::operator::global_table::GlobalTable;
use crate::streams::query::dispatch::StoreCatalog;
use crate::streams::resources::StreamResources;
use crate::streams::state::evolution::StoreSchema;
use crate::streams::state::identity::StoreIdentity;
use crate::streams::state::key::Key;
use crate::streams::sub_topology::{Stages, State, SubTopology};
use crate::streams::task_factory::TaskFactory;
use crate::streams::watermark::forwarding::Forwarding;
use crate::streams::watermark::plan::Declared;
use crate::streams::watermark::{EventTime, Shuffle};

pub(super) type Resources = StreamResources;

/// The declarations of a stream processor, besides its inputs and outputs.
#[derive(Default)]
pub(crate) struct Definition {
    changelogs: Vec<&'static str>,
    /// The changelogs whose values include the entry's age at write time.
    dated: Vec<&'static str>,
    /// The changelogs of tumbling and hopping windows, each with the fingerprint of its values.
    pub(crate) windowed: Vec<(&'static str, u32)>,
    /// The schemas of the stores that hold whole rows.
    pub(crate) schemas: Vec<StoreSchema>,
    /// The identity of each store: the definitions that its content depends on.
    pub(crate) identities: Vec<StoreIdentity>,
    /// Each changelog with the state that has its store.
    pub(crate) state_types: Vec<(&'static str, StateType)>,
    pub(crate) topics: Vec<StateTopics>,
    pub(crate) derivable: Vec<DerivableBranch>,
    /// The repartition topics that can hold packs.
    packable: Vec<&'static str>,
    /// Each internal topic, with a function that decodes a record other than a partial aggregate.
    pub(crate) internal: Vec<(TopicSchemas, DecodeRecord)>,
    /// The state stores of each sub-topology.
    catalogs: Vec<StoreCatalog>,
    pub(crate) event_time: Declared,
    pub(crate) has_standby: bool,
    has_globals_on_disk: bool,
    globals: Vec<GlobalTable>,
    /// The command topic, if the processor is an aggregate.
    commands: Option<CommandTopic>,
    /// The aggregate's event log, if it can be replayed.
    pub(crate) past: Option<EventLog>,
    pub(crate) replay_scope: Option<ReplayScope>,
    pub(crate) table_lookups: &'static [TableLookup],
}

pub(crate) type DecodeRecord = Box<dyn Fn(&RawRecord<'_>, &TopicSchemas) -> Attempt + Send + Sync>;

/// The topic of a table; its changelog, if a join looks it up by key; and a topic that depends on its earlier rows.
pub(crate) type TableLookup = (&'static str, Option<&'static str>, &'static str);

/// The arguments of [`Processor::replay_scope`].
#[derive(Clone, Copy)]
pub(crate) struct ReplayScope {
    pub(crate) tables: &'static [&'static str],
    pub(crate) warnings: &'static [&'static str],
}

pub(super) fn route(schemas: TopicSchemas, pass: Box<dyn RecordFn>, resources: Resources) -> Arc<dyn Route> {
    Forwarding::route(StatelessTask { schemas, pass, resources: resources.engine.clone() }, resources)
}

impl Processor {
    /// Adds a stateful sub-topology, and subscribes to its topics. State changes are committed with the records that
    /// caused them, so this also enables [`exactly_once`](Self::exactly_once).
    #[must_use]
    pub fn part<S: State>(self, part: SubTopology<S>) -> Self {
        self.stateful_part(part.stages)
    }

    fn stateful_part(mut self, mut part: Stages) -> Self {
        let state_type = part.state_type;
        let event_log = part.past.take().and_then(|log| log.downcast::<EventLog>().ok());
        let settings = self.application.enrich_config.settings.clone();
        self.streams.past = event_log.map(|log| log.with_settings(settings)).or(self.streams.past);
        self.application.exactly_once = true;
        self.application.pending.get_or_insert_default().has_state = true;
        self.streams.schemas.extend(state_type.schemas());
        self.streams.identities.extend(state_type.identities());
        state_type.create().each(&mut |changelog, store| {
            self.streams.changelogs.push(changelog);
            self.streams.state_types.push((changelog, state_type));
            self.streams.dated.extend(store.has_dated_values().then_some(changelog));
            self.streams.windowed.extend(store.window_fingerprint().map(|fingerprint| (changelog, fingerprint)));
            self.application.sink(Topic::<Bytes, Nullable<Bytes>>::on_cluster(changelog));
        });
        let factory = TaskFactory::new(self.streams.catalogs.len(), part);
        let topics: Vec<TopicSchemas> = factory.schemas().cloned().collect();
        let names: Vec<&'static str> = topics.iter().map(|schemas| schemas.topic).collect();
        self.streams.topics.push(StateTopics::of(state_type, names.clone()));
        self.streams.catalogs.push(StoreCatalog::of(state_type, names));
        for (input, schemas) in topics.into_iter().enumerate() {
            let factory = Arc::clone(&factory);
            self.application.source(schemas, move |resources| factory.route(input, resources));
        }
        self
    }

    /// Declares that a migration can recompute `results`, which are pairs of a stage and its changelog or sink, from the
    /// rows in the changelog `base`.
    #[doc(hidden)]
    #[must_use]
    pub fn derivable<S: State>(
        mut self,
        base: &'static str,
        results: &[(&'static str, &'static str)],
        forward: ForwardRow<S>,
    ) -> Self {
        self.streams.derivable.push(DerivableBranch::new(base, results, forward));
        self
    }

    /// Maintains standby replicas of the partitions of other instances, so that a failover needs almost no restore.
    /// Each instance then needs memory for the state of all partitions.
    #[must_use]
    pub fn standby(mut self) -> Self {
        self.streams.has_standby = true;
        self
    }

    /// Enables the command `admin replay`. It also rebuilds `tables`, the compacted topics that only this processor
    /// writes. `warnings` are reasons why the rebuilt state may differ, which the operator has to accept.
    #[must_use]
    pub fn replay_scope(mut self, tables: &'static [&'static str], warnings: &'static [&'static str]) -> Self {
        self.streams.replay_scope = Some(ReplayScope { tables: prefix::topics(tables), warnings });
        self
    }

    /// Declares the changelogs and output tables that depend on earlier rows of a table. A replay warns if compaction
    /// may have changed them.
    #[doc(hidden)]
    #[must_use]
    pub fn table_lookups(mut self, lookups: &'static [(&'static str, Option<&'static str>, &'static str)]) -> Self {
        self.streams.table_lookups = prefix::each(lookups, |(table, store, dependent)| {
            (prefix::topic(table), store.map(prefix::topic), prefix::topic(dependent))
        });
        self
    }

    /// Declares `(topic, stage description)` pairs: the stage holds back results for that sink or changelog, or writes
    /// its rows there. Committed offsets record the pairs, so that a later version refuses to start if it still writes
    /// the topic but no longer has the stage.
    #[must_use]
    pub fn holds_back(mut self, holders: &'static [(&'static str, &'static str)]) -> Self {
        let holders = prefix::each(holders, |(topic, holder)| (prefix::topic(topic), holder));
        self.application.pending.get_or_insert_default().holders = Some(holders);
        self
    }

    /// Accepts commands for an aggregate over HTTP, and writes them to `topic`, which one of its sub-topologies reads.
    #[must_use]
    pub fn commands<K: Key, V: Key>(mut self, topic: Topic<K, V>) -> Self {
        self.streams.commands = Some(CommandTopic::of(topic));
        self
    }

    /// Reads `topic` as a global table: every instance holds all its rows, and the flow functions [look them
    /// up](crate::Output::look_up). Processing starts only after the topic has been read to its end.
    #[must_use]
    pub fn global<K: Key, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.streams.globals.push(GlobalTable::of(topic));
        self
    }

    /// Stores the global tables in `TOPOLOGY_STATE_DIR`, within the memory budget of the stores on disk. The flow must read them with
    /// [`try_look_up`](crate::Output::try_look_up).
    #[must_use]
    pub fn globals_on_disk(mut self) -> Self {
        self.streams.has_globals_on_disk = true;
        self
    }

    /// Lets an internal topic carry watermarks, so that its readers process it in event-time order.
    #[must_use]
    pub fn shuffle(mut self, shuffle: Shuffle) -> Self {
        self.streams.event_time.shuffles.push(shuffle.on_cluster());
        self
    }

    /// Takes the event time of a topic's records from their content. Default: their Kafka timestamps.
    #[must_use]
    pub fn event_time<K: Format, V: Format>(mut self, topic: Topic<K, V>, time: EventTime<K, V>) -> Self {
        self.streams.event_time.extract(topic, time, self.application.enrich_config.settings.clone());
        self
    }

    /// Sets how much later than the records of other partitions a record may reach Kafka without being late. An idle
    /// partition holds back the others for this long. `TOPOLOGY_MAX_PRODUCER_DELAY` overrides it. Default: 10 s.
    #[must_use]
    pub fn max_producer_delay(mut self, delay: Duration) -> Self {
        self.streams.event_time.limits.producer_delay = milliseconds(delay);
        self
    }

    /// Sets how far ahead of the wall clock the event time of a record may be, and still advance a watermark. Default: 2 s.
    #[must_use]
    pub fn max_clock_skew(mut self, skew: Duration) -> Self {
        self.streams.event_time.limits.clock_skew = milliseconds(skew);
        self
    }

    /// Declares an input that updates a table. Among records with the same event time, those of table inputs are
    /// processed first, in the order in which the inputs are declared.
    #[must_use]
    pub fn table_input(mut self, topic: &'static str) -> Self {
        self.streams.event_time.tables.push(prefix::topic(topic));
        self
    }

    /// Declares the inputs that must reach the event time of a record of `topic` before that record is processed.
    /// Default: all inputs of the sub-topology, which deadlocks if one of them is computed from `topic`.
    #[must_use]
    pub fn waits_for(mut self, topic: &'static str, inputs: &'static [&'static str]) -> Self {
        self.streams.event_time.waits.push((prefix::topic(topic), prefix::topics(inputs)));
        self
    }

    /// The topics that the processor's checkpoints cover; `None` if the processor is stateless.
    pub(crate) fn layout(&self) -> Option<Layout> {
        let Self { application, streams, .. } = self;
        let is_aggregate = streams.commands.is_some() || streams.past.is_some();
        let inputs = || application.inputs.iter().map(|schemas| schemas.topic);
        let is_stateless = |input: &&'static str| !streams.topics.iter().any(|topics| topics.inputs.contains(input));
        (!streams.changelogs.is_empty()).then(|| Layout {
            changelogs: streams.changelogs.clone(),
            inputs: inputs().collect(),
            internal: application.own_topics.clone(),
            stateless: inputs().filter(is_stateless).collect(),
            repair: Repair { service: application.info.name, is_aggregate },
            pending: application.pending_results(),
            flow_check: application.flow_check(self.identities_for_record()),
        })
    }

    fn identities_for_record(&self) -> AddIdentities {
        let Self { application, streams, .. } = self;
        let (stores, settings, group) =
            (streams.identities.clone(), application.enrich_config.settings.clone(), application.group);
        Box::new(move |record| {
            stores.iter().for_each(|store| record.add_identity((store.changelog, group), store.resolve(&settings)));
        })
    }
}
