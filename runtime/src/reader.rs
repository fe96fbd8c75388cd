//! What consumers and processors have in common: the group, its topics, and the life of the service around them.

use std::fmt;
use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use crate::aside::{Aside, FailureTopics};
use crate::context::ServiceInfo;
use crate::format::Format;
#[cfg(feature = "streams")]
use crate::format::{Bytes, Nullable};
use crate::group::{self, Route};
#[cfg(feature = "streams")]
use crate::http::place::Place;
use crate::intake::{Intake, Wishes};
use crate::kafka;
use crate::metrics::Metrics;
use crate::output::Output;
use crate::policy::{OnError, Start};
use crate::producer::{Producer, Transactions};
use crate::schemas::TopicSchemas;
use crate::service::{self, Service, ServiceError, ShutdownDeadline};
use crate::stages::StageCounts;
#[cfg(feature = "streams")]
use crate::stream::caller::{Caller, Commands};
#[cfg(feature = "streams")]
use crate::stream::calls::Calls;
#[cfg(feature = "streams")]
use crate::stream::changelog::{Changelogs, Memory};
#[cfg(feature = "streams")]
use crate::stream::checkpoint::{Guard, Layout, Recovery, Repair};
#[cfg(feature = "streams")]
use crate::stream::global::{GlobalTable, Globals};
#[cfg(feature = "streams")]
use crate::stream::history::History;
#[cfg(feature = "streams")]
use crate::stream::past::Past;
#[cfg(feature = "streams")]
use crate::stream::queries::{Kept, Queries};
#[cfg(feature = "streams")]
use crate::stream::restore::{Cluster, reading_whole};
#[cfg(feature = "streams")]
use crate::stream::snapshot::Snapshots;
#[cfg(feature = "streams")]
use crate::stream::watermark::{ends::Ends, plan::Declared, poller};
#[cfg(feature = "streams")]
use crate::time::Horizon;
use crate::topic::Topic;

/// What a route is made with.
#[derive(Clone)]
pub(crate) struct Fittings {
    /// Writes to the sinks, if there are any.
    pub(crate) producer: Option<Producer>,
    /// How long one try of a record may take.
    pub(crate) deadline: Option<Duration>,
    pub(crate) metrics: Arc<Metrics>,
    /// The names of the stages that a flow counts.
    pub(crate) stages: &'static [&'static str],
    /// What a flow needs of a record besides its key and its value.
    pub(crate) wishes: Arc<Wishes>,
    /// Where state comes back from.
    #[cfg(feature = "streams")]
    pub(crate) changelogs: Changelogs,
    /// What tasks share about event time.
    #[cfg(feature = "streams")]
    pub(crate) ends: Arc<Ends>,
    /// Limits event time on a cluster. A test has the times that it likes.
    #[cfg(feature = "streams")]
    pub(crate) horizon: Horizon,
    /// The tables that all tasks share.
    #[cfg(feature = "streams")]
    pub(crate) globals: Arc<Globals>,
    #[cfg(feature = "streams")]
    pub(crate) queries: Arc<Queries>,
    /// Those who wait for commands, if there are any.
    #[cfg(feature = "streams")]
    pub(crate) calls: Option<Arc<Calls>>,
}

impl Fittings {
    /// Where a handler or a flow writes.
    pub(crate) fn output(&self) -> Output {
        let mut output = Output::new(self.producer.clone()).counting(StageCounts::new(self.stages, &self.metrics));
        output.intake = Intake::new(&self.wishes);
        #[cfg(feature = "streams")]
        let output = output.with_globals(&self.globals);
        output
    }
}

/// The settings that consumers and processors have in common, as methods of both.
macro_rules! common_settings {
    () => {
        /// Where the group begins when it has no committed offset. Default: [`Start::Earliest`].
        #[must_use]
        pub fn start(mut self, start: Start) -> Self {
            self.reader.start = start;
            self
        }

        /// What happens to records that fail. Default: [`OnError::default`].
        #[must_use]
        pub fn on_error(mut self, on_error: OnError) -> Self {
            self.reader.on_error = on_error;
            self
        }

        /// The topics for records that could not be handled. Default: none.
        #[must_use]
        pub fn failure_topics(mut self, topics: FailureTopics) -> Self {
            self.reader.failure_topics = topics;
            self
        }

        /// Commits a record and what is written for it in one transaction. What is done elsewhere can still happen twice.
        /// The records of a partition are then handled one after the other in any case.
        #[must_use]
        pub fn exactly_once(mut self) -> Self {
            self.reader.exactly_once = true;
            self
        }
    };
}

pub(crate) use common_settings;

/// Makes the route of a topic once everything exists that it needs.
type Plumb = Box<dyn FnOnce(Fittings) -> Arc<dyn Route> + Send>;

/// What differs between a test, a replay and a simulation.
#[cfg(feature = "streams")]
pub(crate) struct Setting {
    /// None for changelogs in memory.
    pub(crate) changelogs: Option<Changelogs>,
    pub(crate) horizon: Horizon,
    /// How many bytes a task buffers for each partition of a shuffle.
    pub(crate) buffer: usize,
}

#[cfg(feature = "streams")]
impl Setting {
    pub(crate) const OFFLINE: Self = Self { changelogs: None, horizon: Horizon::ENDLESS, buffer: usize::MAX };
}

/// What a service is made of, apart from the cluster.
pub(crate) struct Parts {
    /// What is left of state between records.
    #[cfg(feature = "streams")]
    pub(crate) kept: crate::stream::changelog::Memory,
    #[cfg(feature = "streams")]
    pub(crate) changelogs: Vec<&'static str>,
    #[cfg(feature = "streams")]
    pub(crate) globals: Arc<Globals>,
    #[cfg(feature = "streams")]
    pub(crate) past: Option<Past>,
    #[cfg(feature = "streams")]
    pub(crate) calls: Arc<Calls>,
    #[cfg(feature = "streams")]
    pub(crate) ends: Arc<Ends>,
    pub(crate) info: ServiceInfo,
    pub(crate) on_error: OnError,
    pub(crate) failure_topics: FailureTopics,
    pub(crate) schemas: Vec<TopicSchemas>,
    /// Those of them that it writes.
    #[cfg(feature = "streams")]
    pub(crate) written: Vec<TopicSchemas>,
    pub(crate) routes: Vec<Arc<dyn Route>>,
    /// The topics that it writes for itself alone.
    #[cfg(feature = "streams")]
    pub(crate) own_topics: Vec<&'static str>,
    pub(crate) producer: Producer,
}

/// A service that reads topics as a member of a group.
pub(crate) struct Reader {
    pub(crate) info: ServiceInfo,
    pub(crate) group: &'static str,
    pub(crate) start: Start,
    pub(crate) on_error: OnError,
    pub(crate) failure_topics: FailureTopics,
    pub(crate) deadline: Option<Duration>,
    pub(crate) concurrency: Option<NonZeroUsize>,
    pub(crate) exactly_once: bool,
    pub(crate) stages: &'static [&'static str],
    pub(crate) wishes: Wishes,
    /// The topics that hold what state has changed.
    #[cfg(feature = "streams")]
    changelogs: Vec<&'static str>,
    /// What its parts keep.
    #[cfg(feature = "streams")]
    pub(crate) kept: Vec<Kept>,
    /// What it declares about event time.
    #[cfg(feature = "streams")]
    pub(crate) event_time: Declared,
    /// Whether it follows what other instances keep.
    #[cfg(feature = "streams")]
    pub(crate) stands_by: bool,
    #[cfg(feature = "streams")]
    pub(crate) globals: Vec<GlobalTable>,
    /// The topic of the commands that it decides about.
    #[cfg(feature = "streams")]
    pub(crate) commands: Option<Commands>,
    /// Their history, if it can be gone through again.
    #[cfg(feature = "streams")]
    pub(crate) past: Option<Past>,
    /// The topics that it writes for itself alone.
    pub(crate) own_topics: Vec<&'static str>,
    sources: Vec<(TopicSchemas, Plumb)>,
    sinks: Vec<TopicSchemas>,
}

impl Reader {
    pub(crate) fn new(info: ServiceInfo, group: &'static str) -> Self {
        Self {
            info,
            group,
            start: Start::default(),
            on_error: OnError::default(),
            failure_topics: FailureTopics::default(),
            deadline: None,
            concurrency: None,
            exactly_once: false,
            stages: &[],
            wishes: Wishes::default(),
            #[cfg(feature = "streams")]
            changelogs: Vec::new(),
            #[cfg(feature = "streams")]
            kept: Vec::new(),
            #[cfg(feature = "streams")]
            event_time: Declared::default(),
            #[cfg(feature = "streams")]
            stands_by: false,
            #[cfg(feature = "streams")]
            globals: Vec::new(),
            #[cfg(feature = "streams")]
            commands: None,
            #[cfg(feature = "streams")]
            past: None,
            own_topics: Vec::new(),
            sources: Vec::new(),
            sinks: Vec::new(),
        }
    }

    /// Reads `schemas.topic` by the route that `plumb` makes.
    pub(crate) fn source(
        &mut self,
        schemas: TopicSchemas,
        plumb: impl FnOnce(Fittings) -> Arc<dyn Route> + Send + 'static,
    ) {
        self.sources.push((schemas, Box::new(plumb)));
    }

    /// Keeps the changes of state in `topic`.
    #[cfg(feature = "streams")]
    pub(crate) fn changelog(&mut self, topic: Topic<Bytes, Nullable<Bytes>>) {
        self.changelogs.push(topic.name());
        self.sink(topic);
    }

    /// Writes to `topic`.
    pub(crate) fn sink<K: Format, V: Format>(&mut self, topic: Topic<K, V>) {
        self.sinks.push(TopicSchemas::of(topic));
    }

    /// What tells the history of aggregates, if the service has any.
    #[cfg(feature = "streams")]
    pub(crate) fn into_history(self) -> (ServiceInfo, Option<History>) {
        let (group, layout) = (self.group, self.layout());
        let history = |(past, layout): (Past, Layout)| History { past, group, changelog: layout.changelogs[0], layout };
        (self.info, self.past.zip(layout).map(history))
    }

    /// The topics that its checkpoints are about; none if it is stateless.
    #[cfg(feature = "streams")]
    pub(crate) fn layout(&self) -> Option<Layout> {
        let is_aggregate = self.commands.is_some() || self.past.is_some();
        (!self.changelogs.is_empty()).then(|| Layout {
            changelogs: self.changelogs.clone(),
            inputs: self.sources.iter().map(|(schemas, _)| schemas.topic).collect(),
            internal: self.own_topics.clone(),
            repair: Repair { service: self.info.name, is_aggregate },
        })
    }

    /// Runs the service until the process is asked to end (exit code 0) or a record stops it (exit code 1).
    pub(crate) fn run(self) -> ExitCode {
        service::run(self.info, async |service| self.read(&service).await)
    }

    /// The same service for a test: its routes, with a producer that keeps what is written.
    pub(crate) fn without_a_cluster(self) -> Parts {
        #[cfg(feature = "streams")]
        {
            self.into_parts(Producer::in_memory, Setting::OFFLINE)
        }
        #[cfg(not(feature = "streams"))]
        {
            self.into_parts(Producer::in_memory)
        }
    }

    /// The same with a producer that `connect` makes for the topics that the service writes.
    pub(crate) fn into_parts(
        self,
        connect: impl FnOnce(&[TopicSchemas]) -> Producer,
        #[cfg(feature = "streams")] setting: Setting,
    ) -> Parts {
        let (sources, plumbs): (Vec<TopicSchemas>, Vec<Plumb>) = self.sources.into_iter().unzip();
        let written: Vec<TopicSchemas> = self.sinks.into_iter().chain(self.failure_topics.schemas(&sources)).collect();
        let producer = connect(&written);
        #[cfg(feature = "streams")]
        let (kept, globals, calls) = (Memory::default(), Arc::new(Globals(self.globals)), Arc::new(Calls::of_test()));
        #[cfg(feature = "streams")]
        let ends = Arc::new(Ends::new(self.event_time, setting.buffer));
        let fittings = Fittings {
            producer: Some(producer.clone()),
            deadline: self.deadline,
            metrics: Arc::default(),
            stages: self.stages,
            wishes: Arc::new(self.wishes),
            #[cfg(feature = "streams")]
            changelogs: setting.changelogs.unwrap_or_else(|| Changelogs::Memory(kept.clone())),
            #[cfg(feature = "streams")]
            ends: Arc::clone(&ends),
            #[cfg(feature = "streams")]
            horizon: setting.horizon,
            #[cfg(feature = "streams")]
            globals: Arc::clone(&globals),
            #[cfg(feature = "streams")]
            queries: Arc::default(),
            #[cfg(feature = "streams")]
            calls: self.commands.is_some().then(|| Arc::clone(&calls)),
        };
        let schemas = sources.into_iter().chain(written.iter().cloned());
        #[cfg(feature = "streams")]
        let schemas = schemas.chain(globals.0.iter().map(|table| table.schemas.clone()));
        #[cfg(feature = "streams")]
        let schemas = schemas.chain(self.past.iter().map(|past| past.schemas.clone()));
        let schemas = schemas.collect();
        Parts {
            #[cfg(feature = "streams")]
            kept,
            #[cfg(feature = "streams")]
            changelogs: self.changelogs,
            #[cfg(feature = "streams")]
            globals,
            #[cfg(feature = "streams")]
            past: self.past,
            #[cfg(feature = "streams")]
            calls,
            #[cfg(feature = "streams")]
            ends,
            info: self.info,
            on_error: self.on_error,
            failure_topics: self.failure_topics,
            schemas,
            #[cfg(feature = "streams")]
            written,
            routes: plumbs.into_iter().map(|plumb| plumb(fittings.clone())).collect(),
            #[cfg(feature = "streams")]
            own_topics: self.own_topics,
            producer,
        }
    }

    /// What reads its checkpoints; none if it is stateless.
    #[cfg(feature = "streams")]
    fn recovery(
        &self,
        config: &rdkafka::ClientConfig,
        service: &Service,
    ) -> Result<Option<Arc<Recovery>>, ServiceError> {
        let recovery = self.layout().map(|layout| Recovery::new(layout, config, service.ending()).map(Arc::new));
        recovery.transpose().map_err(ServiceError::client)
    }

    async fn read(self, service: &Service) -> Result<(), ServiceError> {
        #[cfg(feature = "streams")]
        let config = reading_whole(kafka::consumer_config(service, self.group));
        #[cfg(feature = "streams")]
        let recovery = self.recovery(&config, service)?;
        let (sources, plumbs): (Vec<TopicSchemas>, Vec<Plumb>) = self.sources.into_iter().unzip();
        let written: Vec<TopicSchemas> = self.sinks.into_iter().chain(self.failure_topics.schemas(&sources)).collect();
        #[cfg(feature = "streams")]
        let written = with_commands(written, self.commands.as_ref());
        let group = self.exactly_once.then_some(self.group);
        let connecting = connect(&written, group, service);
        #[cfg(feature = "streams")]
        let connecting = Guard::unless_changelog_deleted(recovery.as_ref(), connecting);
        let producer = if written.is_empty() { None } else { Some(connecting.await?) };
        #[cfg(feature = "streams")]
        let guard = Guard::start(recovery.as_ref(), service).await?;
        service.look_up_optional(&sources).await?;
        #[cfg(feature = "streams")]
        let calls = match self.commands {
            Some(commands) => Some(take_calls(commands, &self.kept, service).await?),
            None => None,
        };
        #[cfg(feature = "streams")]
        // Callers of earlier releases take all of an aggregate's metadata for its address. Its events reveal lost state instead.
        let note = take_queries(self.kept, guard.as_deref().filter(|_| calls.is_none()), service);
        #[cfg(not(feature = "streams"))]
        let note = String::new();
        let transactions = match &producer {
            Some(producer) if self.exactly_once => {
                let begun = tokio::task::block_in_place(|| Transactions::begin(producer, service.ending(), &note));
                Some(Arc::new(begun?))
            }
            _ => None,
        };
        #[cfg(feature = "streams")]
        let globals = Arc::new(Globals(self.globals));
        #[cfg(feature = "streams")]
        if !globals.0.is_empty() {
            let schemas: Vec<TopicSchemas> = globals.0.iter().map(|table| table.schemas.clone()).collect();
            service.look_up_optional(&schemas).await?;
            globals.follow(&config, service).await;
        }
        #[cfg(feature = "streams")]
        let snapshots = service.settings().state_folder().map(|folder| Arc::new(Snapshots::of(folder.to_owned())));
        #[cfg(feature = "streams")]
        let ends = Arc::new(Ends::new(self.event_time, Ends::BUFFER));
        #[cfg(feature = "streams")]
        let cluster = Cluster::new(config.clone(), snapshots.clone(), Arc::clone(service.readiness()));
        #[cfg(feature = "streams")]
        let cluster = if self.stands_by { cluster.standing_by(service.ending().clone()) } else { cluster };
        let fittings = Fittings {
            producer: producer.clone(),
            deadline: self.deadline,
            metrics: Arc::clone(service.metrics()),
            stages: self.stages,
            wishes: Arc::new(self.wishes),
            #[cfg(feature = "streams")]
            changelogs: Changelogs::Cluster(Arc::new(cluster.with(guard.clone()))),
            #[cfg(feature = "streams")]
            ends,
            #[cfg(feature = "streams")]
            horizon: Horizon::TOMORROW,
            #[cfg(feature = "streams")]
            globals,
            #[cfg(feature = "streams")]
            queries: Arc::clone(service.queries()),
            #[cfg(feature = "streams")]
            calls,
        };
        let routes = plumbs.into_iter().map(|plumb| plumb(fittings.clone())).collect();
        #[cfg(feature = "streams")]
        poller::spawn(
            &fittings.ends,
            sources.iter().map(|schemas| schemas.topic).collect(),
            &config,
            service.ending(),
        )?;
        let name = self.info.name;
        let aside = producer.clone().and_then(|producer| Aside::new(self.failure_topics, producer, name));
        let membership = group::Membership {
            group: self.group,
            start: self.start,
            on_error: self.on_error,
            // A transaction commits one offset of a partition, so nothing before it may be in work.
            concurrency: self.concurrency.filter(|_| !self.exactly_once),
            transactions,
            aside,
            own_topics: self.own_topics,
            #[cfg(feature = "streams")]
            checkpointer: guard.map(|guard| guard as _),
            #[cfg(not(feature = "streams"))]
            checkpointer: None,
        };
        let outcome = group::run(service, membership, routes).await;
        #[cfg(feature = "streams")]
        if let Some(snapshots) = snapshots {
            snapshots.finish(ShutdownDeadline::FLUSH).await;
        }
        let Some(producer) = producer else { return outcome };
        outcome.and(tokio::task::block_in_place(|| producer.finish(ShutdownDeadline::FLUSH)))
    }
}

/// Lets the state be queried. Returns the metadata of this instance's offsets: its address, and the changelogs of `guard`.
#[cfg(feature = "streams")]
fn take_queries(kept: Vec<Kept>, guard: Option<&Guard>, service: &Service) -> String {
    let place = tokio::task::block_in_place(|| Place::of(service.settings(), service.http()));
    let mut note = if kept.is_empty() { String::new() } else { place.to_string() };
    note.extend(guard.map(Guard::metadata));
    service.queries().begin(kept, place);
    note
}

/// Adds the topic to which an aggregate forwards misplaced commands.
#[cfg(feature = "streams")]
fn with_commands(mut written: Vec<TopicSchemas>, commands: Option<&Commands>) -> Vec<TopicSchemas> {
    let schemas = commands.map(|commands| &commands.schemas);
    written.extend(schemas.filter(|schemas| written.iter().all(|known| known.topic != schemas.topic)).cloned());
    written
}

/// Lets callers send commands through this instance.
#[cfg(feature = "streams")]
async fn take_calls(commands: Commands, kept: &[Kept], service: &Service) -> Result<Arc<Calls>, ServiceError> {
    let topics = std::slice::from_ref(&commands.schemas);
    service.look_up(topics).await?;
    let producer = Producer::connect(&kafka::caller_config(service, topics), topics, service)?;
    let calls: Arc<Calls> = Arc::default();
    let described: Vec<_> = kept.iter().flat_map(|kept| &kept.described).copied().collect();
    service.queries().call_with(Caller::new(commands, &described, producer, Arc::clone(&calls)));
    Ok(calls)
}

/// A producer for the topics that a service writes, once they and their schemas exist. With a group its records are written
/// in transactions.
async fn connect(topics: &[TopicSchemas], group: Option<&str>, service: &Service) -> Result<Producer, ServiceError> {
    service.look_up(topics).await?;
    let config = match group {
        Some(group) => kafka::transactional_config(service, topics, group),
        None => kafka::processor_config(service, topics),
    };
    let producer = Producer::connect(&config, topics, service)?;
    producer.await_topics(service).await?;
    Ok(producer)
}

impl fmt::Debug for Reader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reader").field("info", &self.info).field("group", &self.group).finish_non_exhaustive()
    }
}
