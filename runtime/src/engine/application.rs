//! The declaration of a consumer or a processor, and its startup steps.
//!
//! [`Application::run`] runs the steps in order. A stream processor runs the same steps, with additional ones in
//! between.

use std::any::Any;
use std::fmt;
use std::future::ready;
use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::block_in_place;
use topology_codec::flow_record::FlowRecord;
use topology_codec::internal::offset_metadata::OffsetMetadata;
use topology_codec::internal::savepoint::flow_digest;
use topology_codec::offset_metadata::PendingResults;

use super::Route;
use super::enrich::{EnrichConfig, Enrichment};
use super::failure_router::{FailureRouter, FailureTopics};
use super::flow_check::{AddIdentities, FlowCheck};
use super::flow_settings::FlowSettings;
use super::group::{self, GroupHooks, Membership};
use super::offset_metadata::MemberMetadata;
use super::output::{HeaderInheritance, Output};
use super::policy::{Assignor, OnError, Start};
use super::savepoint::{SavepointExchange, follower};
use super::transactions::{Sizing, Transactions};
use crate::client::config;
use crate::client::producer::Producer;
use crate::schema::format::{Bytes, Format};
use crate::schema::prefix;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::ServiceInfo;
use crate::service::metrics::Metrics;
use crate::service::stage_counts::StageCounts;
use crate::service::{self, Service, ServiceError, ShutdownDeadline, embed};

/// The resources from which the tasks of a service are built.
#[derive(Clone, Default)]
pub(crate) struct TaskResources {
    /// Writes to the sinks, if there are any.
    pub(crate) producer: Option<Producer>,
    /// How long one attempt at a record may take.
    pub(crate) deadline: Option<Duration>,
    /// How long a batch may wait for records. Zero without a cluster, where no more records would arrive.
    pub(crate) batch_wait: Duration,
    pub(crate) inheritance: HeaderInheritance,
    pub(crate) metrics: Arc<Metrics>,
    /// The names of the stages whose records are counted.
    pub(crate) stages: &'static [&'static str],
    /// The `enrich` calls, header access and settings of a flow.
    pub(crate) enrich_config: Arc<EnrichConfig>,
    pub(crate) global_tables: Option<Arc<dyn Any + Send + Sync>>,
}

impl TaskResources {
    #[inline]
    pub(crate) fn settings(&self) -> &FlowSettings {
        &self.enrich_config.settings
    }

    pub(crate) fn output(&self) -> Output {
        let mut output = Output::new(self.producer.clone()).counting(StageCounts::new(self.stages, &self.metrics));
        output.inheritance = self.inheritance;
        output.enrichment = Enrichment::new(&self.enrich_config);
        output.stage_context.global_tables.clone_from(&self.global_tables);
        output
    }
}

/// Defines the builder methods that consumers and processors share.
macro_rules! common_settings {
    () => {
        /// Sets where the group starts if it has no committed offset. Default: [`Start::Earliest`].
        #[must_use]
        pub fn start(mut self, start: Start) -> Self {
            self.application.start = start;
            self
        }

        /// Sets the retry and error policy for failed records. Default: [`OnError::default`].
        #[must_use]
        pub fn on_error(mut self, on_error: OnError) -> Self {
            self.application.on_error = on_error;
            self
        }

        /// Sets the retry topics and the dead-letter topic. Default: none.
        #[must_use]
        pub fn failure_topics(mut self, topics: FailureTopics) -> Self {
            self.application.failure_topics = topics.on_cluster();
            self
        }

        /// Commits each record's offset and its output in one transaction. Side effects outside Kafka can still happen
        /// twice. The records of a partition are then always processed sequentially.
        #[must_use]
        pub fn exactly_once(mut self) -> Self {
            self.application.exactly_once = true;
            self
        }
    };
}

pub(crate) use common_settings;

/// Builds the route of a topic once its resources exist.
type RouteFactory<R> = Box<dyn FnOnce(R) -> Arc<dyn Route> + Send>;

/// The fields of [`PendingResults`] that cannot be derived from a processor's topics.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DeclaredPending {
    pub(crate) has_state: bool,
    /// Pairs of an output topic and a stage that holds back results for it. `None` in code from earlier releases.
    pub(crate) holders: Option<&'static [(&'static str, &'static str)]>,
    /// The earlier names of renamed sinks.
    pub(crate) former_sinks: &'static [&'static str],
}

/// A service that reads topics as a member of a group. Its tasks are built with resources of type `R`.
pub(crate) struct Application<R = TaskResources> {
    pub(crate) info: ServiceInfo,
    pub(crate) group: &'static str,
    pub(crate) is_broadcast: bool,
    pub(crate) start: Start,
    pub(crate) assignor: Assignor,
    pub(crate) inheritance: HeaderInheritance,
    pub(crate) on_error: OnError,
    pub(crate) failure_topics: FailureTopics,
    /// The dead-letter topic, if it is a declared topic.
    pub(crate) dead_letter_topic: Option<Topic<Bytes, Bytes>>,
    pub(crate) deadline: Option<Duration>,
    pub(crate) batch_wait: Duration,
    pub(crate) concurrency: Option<NonZeroUsize>,
    pub(crate) exactly_once: bool,
    /// The declaration of the results that a processor holds back. `None` for a consumer.
    pub(crate) pending: Option<DeclaredPending>,
    /// The description of a processor's flow. `None` in code from earlier releases.
    pub(crate) flow: Option<FlowRecord>,
    pub(crate) stages: &'static [&'static str],
    pub(crate) enrich_config: EnrichConfig,
    /// The service's repartition topics, which no other service reads.
    pub(crate) own_topics: Vec<&'static str>,
    pub(crate) inputs: Vec<TopicSchemas>,
    /// One for each input.
    factories: Vec<RouteFactory<R>>,
    sinks: Vec<TopicSchemas>,
}

/// An application whose tasks run without a group: in a test, a replay or a simulation.
pub(crate) struct OfflineApplication {
    pub(crate) info: ServiceInfo,
    pub(crate) on_error: OnError,
    pub(crate) failure_topics: FailureTopics,
    /// The schemas of all input and output topics.
    pub(crate) schemas: Vec<TopicSchemas>,
    /// The schemas of the output topics.
    pub(crate) written: Vec<TopicSchemas>,
    pub(crate) routes: Vec<Arc<dyn Route>>,
    pub(crate) own_topics: Vec<&'static str>,
    pub(crate) producer: Producer,
}

impl<R: Clone> Application<R> {
    pub(crate) fn new(info: ServiceInfo, group: &'static str) -> Self {
        Self {
            info,
            group: prefix::name(group),
            is_broadcast: false,
            start: Start::default(),
            assignor: Assignor::default(),
            inheritance: HeaderInheritance::default(),
            on_error: OnError::default(),
            failure_topics: FailureTopics::default(),
            dead_letter_topic: None,
            deadline: None,
            batch_wait: Duration::ZERO,
            concurrency: None,
            exactly_once: false,
            pending: None,
            flow: None,
            stages: &[],
            enrich_config: EnrichConfig::default(),
            own_topics: Vec::new(),
            inputs: Vec::new(),
            factories: Vec::new(),
            sinks: Vec::new(),
        }
    }

    /// Reads `schemas.topic` through the route that `factory` builds.
    pub(crate) fn source(&mut self, schemas: TopicSchemas, factory: impl FnOnce(R) -> Arc<dyn Route> + Send + 'static) {
        self.inputs.push(schemas);
        self.factories.push(Box::new(factory));
    }

    pub(crate) fn sink<K: Format, V: Format>(&mut self, topic: Topic<K, V>) {
        self.sinks.push(TopicSchemas::of(topic));
    }

    /// The output topics: the sinks, then the retry and dead-letter topics.
    pub(crate) fn outputs(&self) -> Vec<TopicSchemas> {
        self.sinks.iter().cloned().chain(self.failure_topics.schemas(&self.inputs, self.dead_letter_topic)).collect()
    }

    /// Describes the results that the processor holds back, for comparison with the metadata of its committed offsets.
    pub(crate) fn pending_results(&self) -> PendingResults {
        let Some(DeclaredPending { has_state, holders, former_sinks }) = self.pending else {
            return PendingResults::default();
        };
        let names = |all: &[TopicSchemas]| all.iter().map(|schemas| schemas.topic).collect::<Vec<_>>();
        let owned = |&(topic, holder): &(&str, &str)| (topic.to_owned(), holder.to_owned());
        PendingResults {
            service: self.info.name.to_owned(),
            has_state,
            inputs: names(&self.inputs).into_iter().map(str::to_owned).collect(),
            outputs: names(&self.sinks).iter().chain(former_sinks).map(ToString::to_string).collect(),
            holders: holders.unwrap_or_default().iter().map(owned).collect(),
            is_unknown: has_state && holders.is_none(),
        }
    }

    /// The startup check of a processor's flow.
    pub(crate) fn flow_check(&self, add_identities: AddIdentities) -> Option<Arc<FlowCheck>> {
        let inputs = self.inputs.iter().map(|schemas| schemas.topic).collect();
        Some(Arc::new(FlowCheck::new(self.flow.clone()?, inputs, add_identities)))
    }

    /// Identifies the flow in the messages of a savepoint, given the encoded identities of its stores.
    pub(crate) fn flow_digest(&self, identities: Vec<Vec<u8>>) -> u32 {
        flow_digest(&self.flow.clone().unwrap_or_default(), identities, self.own_topics.clone())
    }

    /// Lets a migration stop a stateless processor whose output reaches a state store.
    pub(crate) fn follow_savepoints_without_state(
        &self,
        service: &Service,
    ) -> Result<Option<Arc<SavepointExchange>>, ServiceError> {
        let feeds_store = self.flow.as_ref().is_some_and(|flow| !flow.downstream_stores.is_empty());
        let Some(input) = self.inputs.first().filter(|_| feeds_store) else { return Ok(None) };
        let exchange = SavepointExchange::new(Vec::new(), Vec::new(), Duration::ZERO);
        follower::spawn(exchange, (input.topic, self.flow_digest(Vec::new())), self.group, service).map(Some)
    }

    /// Connects a producer for `topics` once they and their schemas exist; none if there are no topics.
    pub(crate) async fn connect(
        &self,
        topics: &[TopicSchemas],
        service: &Service,
    ) -> Result<Option<Producer>, ServiceError> {
        if self.exactly_once {
            service.settings().require_read_committed()?;
        }
        if topics.is_empty() {
            return Ok(None);
        }
        service.look_up(topics).await?;
        let config = if self.exactly_once {
            Sizing::of(service).configure(config::transactional_config(service, topics, self.group))
        } else {
            config::processor_config(service, topics)
        };
        let producer = Producer::connect(&config, topics, service)?;
        producer.await_topics(service).await?;
        Ok(Some(producer))
    }

    /// Initialises transactions if the service is exactly-once, and describes its group membership. `metadata` is
    /// committed with every offset.
    pub(crate) fn membership(
        &self,
        producer: Option<&Producer>,
        metadata: OffsetMetadata,
        service: &Service,
    ) -> Result<Membership, ServiceError> {
        if self.is_broadcast && self.exactly_once {
            let record = "a broadcast consumer commits no offsets, so it cannot be exactly-once".to_owned();
            return Err(ServiceError::Record { record, help: "remove `broadcast` or `exactly_once`".to_owned() });
        }
        let inputs = self.inputs.iter().map(|schemas| schemas.topic);
        let offset_metadata = MemberMetadata::new(metadata).with_inputs(inputs.clone());
        let offset_metadata = Arc::new(offset_metadata.with_sinks(self.flow.as_ref(), inputs));
        let begin = |producer| {
            block_in_place(|| {
                Transactions::begin(producer, service.shutdown(), Arc::clone(&offset_metadata), Sizing::of(service))
            })
        };
        let failure_router = |producer| FailureRouter::new(self.failure_topics, producer, self.info.name);
        Ok(Membership {
            group: self.group,
            is_broadcast: self.is_broadcast,
            start: self.start,
            assignor: self.assignor,
            on_error: self.on_error,
            // A transaction commits one offset of a partition, so no earlier record may still be in flight.
            concurrency: self.concurrency.filter(|_| !self.exactly_once),
            transactions: producer.filter(|_| self.exactly_once).map(begin).transpose()?.map(Arc::new),
            failure_router: producer.cloned().and_then(failure_router),
            own_topics: self.own_topics.clone(),
            pending: self.pending_results(),
            flow_check: self.flow_check(Box::new(|_| {})),
            offset_metadata,
            hooks: GroupHooks::default(),
        })
    }

    /// Builds the engine's task resources, and moves the `enrich` configuration into them.
    pub(crate) fn take_resources(&mut self, producer: Option<Producer>, metrics: Arc<Metrics>) -> TaskResources {
        let enrich_config = Arc::new(std::mem::take(&mut self.enrich_config));
        TaskResources {
            producer,
            deadline: self.deadline,
            batch_wait: Duration::ZERO,
            inheritance: self.inheritance,
            metrics,
            stages: self.stages,
            enrich_config,
            global_tables: None,
        }
    }

    pub(crate) fn take_routes(&mut self, resources: &R) -> Vec<Arc<dyn Route>> {
        self.factories.drain(..).map(|factory| factory(resources.clone())).collect()
    }

    /// Builds the routes without a cluster. `connect` creates the producer for the output topics.
    pub(crate) fn into_offline(
        mut self,
        connect: impl FnOnce(&[TopicSchemas]) -> Producer,
        resources: impl FnOnce(TaskResources) -> R,
    ) -> OfflineApplication {
        let written = self.outputs();
        let producer = connect(&written);
        let resources = resources(self.take_resources(Some(producer.clone()), Arc::default()));
        OfflineApplication {
            routes: self.take_routes(&resources),
            info: self.info,
            on_error: self.on_error,
            failure_topics: self.failure_topics,
            schemas: self.inputs.into_iter().chain(written.iter().cloned()).collect(),
            written,
            own_topics: self.own_topics,
            producer,
        }
    }
}

impl Application {
    /// Runs the service until the process is asked to stop (exit code 0) or a record stops it (exit code 1).
    pub(crate) fn run(self) -> ExitCode {
        service::run(self.info, async move |service| self.join_group(&service).await)
    }

    /// Starts the service inside an application.
    pub(crate) fn spawn(self, config: embed::Config) -> Result<embed::ServiceHandle, embed::Error> {
        embed::spawn(self.info, config, service::no_routes(), async move |service| self.join_group(&service).await)
    }

    async fn join_group(mut self, service: &Service) -> Result<(), ServiceError> {
        let savepoint = self.follow_savepoints_without_state(service)?;
        let producer = self.connect(&self.outputs(), service).await?;
        service.look_up_optional(&self.inputs).await?;
        let mut membership = self.membership(producer.as_ref(), OffsetMetadata::default(), service)?;
        membership.hooks.savepoint = savepoint;
        let resources = self.take_resources(producer.clone(), Arc::clone(service.metrics()));
        let resources = TaskResources { batch_wait: self.batch_wait, ..resources };
        let outcome = group::run(service, membership, self.take_routes(&resources), || ready(Ok(()))).await;
        outcome.and(flush(producer))
    }
}

/// Waits for the records that are still unacknowledged when the member has left its group.
pub(crate) fn flush(producer: Option<Producer>) -> Result<(), ServiceError> {
    producer.map_or(Ok(()), |producer| block_in_place(|| producer.finish(ShutdownDeadline::FLUSH)))
}

impl<R> fmt::Debug for Application<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Application").field("info", &self.info).field("group", &self.group).finish_non_exhaustive()
    }
}
