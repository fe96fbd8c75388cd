//! Starts a stream processor on a cluster: the engine, plus checkpoints, queries, commands and global tables.

use std::process::ExitCode;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use auth::kafka::ClientConfig;
use topology_codec::internal::offset_metadata::OffsetMetadata;

use crate::client::config;
use crate::client::producer::Producer;
use crate::client::standalone::for_bulk_reads;
use crate::engine::application::{self, TaskResources};
use crate::engine::group::{self, GroupHooks};
use crate::engine::reply::PendingReplies;
use crate::engine::savepoint::{SavepointExchange, follower};
use crate::eventsourcing::gateway::{CommandGateway, CommandTopic};
use crate::eventsourcing::routes as command_routes;
use crate::eventsourcing::routes::CommandServer;
use crate::processor::Processor;
use crate::processor::stateful::rollout::{Embedded, RolloutSteps, await_instances};
use crate::record::time::EventTimeLimit;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::{self, HttpPort, Routes, Service, ServiceError, ShutdownDeadline, embed, memory_limit};
use crate::streams::checkpoint::{CheckpointGuard, Recovery};
use crate::streams::operator::global_table::{GlobalTable, Globals};
use crate::streams::query::address::InstanceAddress;
use crate::streams::query::dispatch::{Queries, StoreCatalog};
use crate::streams::query::routes as query_routes;
use crate::streams::query::routes::QueryServer;
use crate::streams::resources::StreamResources;
use crate::streams::state::changelog::Changelogs;
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::local::{service_error, warn_of_missing_directory};
use crate::streams::state::restore::ClusterChangelogs;
use crate::streams::state::snapshot::Snapshots;
use crate::streams::watermark::ends::Ends;
use crate::streams::watermark::poller;

/// The backends of `/state` and `/commands`. The HTTP port opens before they are ready.
#[derive(Clone, Default)]
struct Endpoints {
    queries: Arc<Queries>,
    gateway: Arc<OnceLock<CommandGateway>>,
}

impl Processor {
    /// Runs the processor as a member of its group.
    pub(crate) fn run_on_cluster<R: RolloutSteps>(self) -> ExitCode {
        let (info, endpoints) = (self.application.info, Endpoints::default());
        let routes = endpoints.clone().routes(info.name);
        service::run_with_routes(info, routes, async |service| self.join_group::<R>(endpoints, &service).await)
    }

    /// Starts the processor as a member of its group, inside an application.
    pub(crate) fn spawn_on_cluster(self, config: embed::Config) -> Result<embed::ServiceHandle, embed::Error> {
        let (info, endpoints) = (self.application.info, Endpoints::default());
        let routes = endpoints.clone().routes(info.name);
        embed::spawn(info, config, routes, async move |service| self.join_group::<Embedded>(endpoints, &service).await)
    }

    /// Identifies the flow in the messages of a savepoint.
    pub(crate) fn flow_digest(&self) -> u32 {
        let settings = &self.application.enrich_config.settings;
        self.application.flow_digest(self.streams.identities.iter().map(|it| it.resolve(settings).to_bytes()).collect())
    }

    fn follow_savepoints(&self, service: &Service) -> Result<Option<Arc<SavepointExchange>>, ServiceError> {
        let Some(layout) = self.layout() else { return self.application.follow_savepoints_without_state(service) };
        if layout.repair.is_aggregate {
            return Ok(None);
        }
        // Each shuffle can wait for an idle input twice: in the task that writes it, and in the task that reads it.
        let declared = &self.streams.event_time;
        let waits = u32::try_from(2 * declared.shuffles.len()).unwrap_or(u32::MAX);
        let delay = Duration::from_millis(declared.limits.producer_delay.unsigned_abs()).saturating_mul(waits);
        let exchange = SavepointExchange::new(layout.inputs, layout.internal, delay);
        follower::spawn(exchange, (layout.changelogs[0], self.flow_digest()), self.application.group, service).map(Some)
    }

    async fn join_group<R: RolloutSteps>(
        mut self,
        endpoints: Endpoints,
        service: &Service,
    ) -> Result<(), ServiceError> {
        if let Some(delay) = service.settings().max_producer_delay() {
            self = self.max_producer_delay(delay);
        }
        let config = for_bulk_reads(config::consumer_config(service, self.application.group));
        let recovery = self.layout().map(|layout| Recovery::new(layout, &config, service.shutdown()).map(Arc::new));
        let recovery = recovery.transpose().map_err(ServiceError::client)?;
        let savepoint = self.follow_savepoints(service)?;
        let formats = self.repartition_formats(service.settings().write_format());
        let Self { application, streams, .. } = &self;
        let has_state = !streams.catalogs.is_empty() || !streams.globals.is_empty();
        if has_state || recovery.is_some() {
            service.settings().require_read_committed()?;
        }
        let outputs = with_commands(application.outputs(), streams.commands.as_ref());
        let connecting = application.connect(&outputs, service);
        let producer = CheckpointGuard::unless_changelog_deleted(recovery.as_ref(), service, connecting).await?;
        let stopped_instances = R::before_start(&self, service).await;
        let Self { mut application, streams, .. } = self;
        if let Some((producer, recovery)) = producer.as_ref().zip(recovery.as_ref()) {
            formats.start(producer, recovery);
        }
        let guard = CheckpointGuard::start(recovery.as_ref(), service).await?;
        let settings = &application.enrich_config.settings;
        let stores: Vec<_> =
            streams.identities.iter().map(|store| (store.changelog, store.resolve(settings))).collect();
        let check_state = || async {
            let Some(recovery) = &recovery else { return Ok(()) };
            recovery.refuse_unmigrated(stores.clone(), service).await
        };
        check_state().await?;
        service.look_up_optional(&application.inputs).await?;
        let calls = match streams.commands {
            Some(commands) => Some(endpoints.accept_commands(commands, &streams.catalogs, service).await?),
            None => None,
        };
        // An aggregate omits the changelog ids, because clients of earlier releases read its whole offset metadata as
        // the address. It detects lost state from its events instead.
        let metadata =
            endpoints.accept_queries(streams.catalogs, guard.as_deref().filter(|_| calls.is_none()), service);
        let mut membership = application.membership(producer.as_ref(), metadata, service)?;
        // The checkpoints use the outcome of the check, so both must share it.
        membership.flow_check = recovery.as_ref().and_then(|recovery| recovery.flow_check()).or(membership.flow_check);
        membership.hooks = GroupHooks {
            checkpointer: guard.clone().map(|guard| guard as _),
            handle: Arc::clone(&endpoints.queries.group),
            has_callers: calls.is_some(),
            savepoint: savepoint.clone(),
        };
        let (directory, mut globals) = (state_directory(service), streams.globals);
        if streams.has_globals_on_disk {
            move_to_disk(&mut globals, directory.as_ref())?;
        }
        let globals = load_globals(globals, &config, service).await?;
        let snapshots = service.settings().state_dir().map(|path| Arc::new(Snapshots::of(path.to_owned())));
        let mut changelogs = ClusterChangelogs::new(config.clone(), snapshots.clone(), Arc::clone(service.readiness()));
        changelogs.directory = directory;
        changelogs.held_until = await_instances(stopped_instances, application.group, service)?;
        let changelogs =
            if streams.has_standby { changelogs.with_standby(service.shutdown().clone()) } else { changelogs };
        let engine = application.take_resources(producer.clone(), Arc::clone(service.metrics()));
        let resources = StreamResources {
            engine: TaskResources { global_tables: Some(globals), ..engine },
            changelogs: Changelogs::Cluster(Arc::new(changelogs.with(guard))),
            ends: Arc::new(Ends::new(streams.event_time, Ends::BUFFER)),
            horizon: EventTimeLimit::ONE_DAY,
            queries: endpoints.queries,
            calls,
        };
        // Build the routes first, because that determines whether any task needs the poller.
        let routes = application.take_routes(&resources);
        let inputs = application.inputs.iter().map(|schemas| schemas.topic).collect();
        poller::spawn(&resources.ends, inputs, &config, service)?;
        let outcome = tokio::select! {
            outcome = group::run(service, membership, routes, check_state) => outcome,
            never = R::before_stop(savepoint.as_deref(), application.group, service) => never,
            never = memory_limit::watch(service), if has_state => match never {},
        };
        if let Some(snapshots) = snapshots {
            snapshots.finish(ShutdownDeadline::FLUSH).await;
        }
        outcome.and(application::flush(producer))
    }
}

impl Endpoints {
    fn routes(self, service: &'static str) -> Routes {
        Box::new(move |HttpPort { bound, access, tokens, readiness }| {
            let server = Arc::new(QueryServer { service, access, tokens, bound, queries: self.queries, readiness });
            let commands = CommandServer { server: Arc::clone(&server), gateway: self.gateway };
            query_routes::router(server).merge(command_routes::router(commands))
        })
    }

    /// Enables interactive queries. Returns this instance's offset metadata: its address, and the changelog ids of
    /// `guard`.
    fn accept_queries(
        &self,
        stores: Vec<StoreCatalog>,
        guard: Option<&CheckpointGuard>,
        service: &Service,
    ) -> OffsetMetadata {
        let address = tokio::task::block_in_place(|| InstanceAddress::of(service.settings(), service.http()));
        let mut metadata = guard.map(CheckpointGuard::metadata).unwrap_or_default();
        if !stores.is_empty() {
            metadata.address = address.to_string();
        }
        self.queries.begin(stores, address);
        metadata
    }

    /// Lets callers send commands through this instance.
    async fn accept_commands(
        &self,
        commands: CommandTopic,
        stores: &[StoreCatalog],
        service: &Service,
    ) -> Result<Arc<PendingReplies>, ServiceError> {
        let topics = std::slice::from_ref(&commands.schemas);
        service.look_up(topics).await?;
        let producer = Producer::connect(&config::caller_config(service, topics), topics, service)?;
        let replies: Arc<PendingReplies> = Arc::default();
        let described: Vec<_> = stores.iter().flat_map(|stores| &stores.described).copied().collect();
        self.gateway.set(CommandGateway::new(commands, &described, producer, Arc::clone(&replies))).ok();
        Ok(replies)
    }
}

/// Opens the directory of the stores on disk, and deletes the expired stores.
fn state_directory(service: &Service) -> Option<StateDirectory> {
    let settings = service.settings();
    let directory = StateDirectory::new(settings.state_dir()?.to_owned(), Budget::new(settings.state_memory()));
    tokio::task::block_in_place(|| directory.delete_expired());
    Some(directory)
}

/// Adds the command topic to the outputs: an aggregate forwards commands that are not in their key's partition.
fn with_commands(mut outputs: Vec<TopicSchemas>, commands: Option<&CommandTopic>) -> Vec<TopicSchemas> {
    let schemas = commands.map(|commands| &commands.schemas);
    outputs.extend(schemas.filter(|schemas| outputs.iter().all(|known| known.topic != schemas.topic)).cloned());
    outputs
}

/// Reads the global tables to their end offsets, and then keeps them updated.
async fn load_globals(
    tables: Vec<GlobalTable>,
    config: &ClientConfig,
    service: &Service,
) -> Result<Arc<Globals>, ServiceError> {
    let globals = Arc::new(Globals(tables));
    if !globals.0.is_empty() {
        let schemas: Vec<TopicSchemas> = globals.0.iter().map(|table| table.schemas.clone()).collect();
        service.look_up_optional(&schemas).await?;
        globals.follow(config, service).await;
    }
    globals.check().map_err(service_error)?;
    Ok(globals)
}

fn move_to_disk(tables: &mut [GlobalTable], directory: Option<&StateDirectory>) -> Result<(), ServiceError> {
    let Some(directory) = directory else {
        warn_of_missing_directory();
        return Ok(());
    };
    tables.iter_mut().try_for_each(|table| table.attach(directory)).map_err(service_error)
}
