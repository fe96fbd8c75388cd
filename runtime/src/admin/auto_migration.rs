//! Lets a rollout migrate a processor, with `TOPOLOGY_AUTO_MIGRATE=on`.
//!
//! A starting instance runs `admin migrate` if its state needs that, and its flow is the wanted one. A rollout may stop
//! all old instances first, so the last one drains its internal topics before it stops. The instance does both itself,
//! because a separate container could have another image or other settings.

use std::env::current_exe;
use std::future::pending;
use std::io::{self, BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use tokio::task::block_in_place;
use topology_codec::internal::migration::MigrateRequest;

use super::arguments::ROLLOUT_FLAG;
use super::driver::Driver;
use super::migrate::{FlowRecords, Startup, startup};
use super::savepoint::GroupClient;
use super::writer::StateWriter;
use crate::client::config::transactional_config;
use crate::client::producer::TransactionWriter;
use crate::engine::savepoint::SavepointExchange;
use crate::processor::Processor;
use crate::processor::stateful::rollout::RolloutSteps;
use crate::record::error::Chain;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError};
use crate::streams::checkpoint::Layout;

/// How often a waiting instance checks whether it may migrate, or an operator has.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The bounds of the pause between attempts, each of which can pause the old instances.
const MIN_BACKOFF: Duration = Duration::from_secs(15);
const MAX_BACKOFF: Duration = Duration::from_mins(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) struct AutoMigration;

impl RolloutSteps for AutoMigration {
    /// Waits until the state needs no migration. If that cannot be determined, the usual startup checks decide.
    async fn before_start(processor: &Processor, service: &Service) -> usize {
        let Some(layout) = processor.layout().filter(|layout| is_enabled(service) && !layout.repair.is_aggregate)
        else {
            return 0;
        };
        service.set_waiting_quietly(Need::Topics, "checking whether the state needs a migration");
        let outcome = Box::pin(migrate(processor, layout, service)).await;
        service.readiness().mark_met(Need::Topics);
        outcome.inspect_err(|error| tracing::warn!("starting without a migration: {}", Chain(error))).unwrap_or(0)
    }

    /// Delays the shutdown after a signal until the internal topics are drained, unless other instances remain.
    /// It keeps the lease until it is dropped, so that instances that stop together take turns.
    async fn before_stop<T>(exchange: Option<&SavepointExchange>, group: &'static str, service: &Service) -> T {
        let Some(exchange) = exchange.filter(|it| is_enabled(service) && !it.internal.is_empty()) else {
            return pending().await;
        };
        service.shutdown().intercept_signal().await;
        let drain = || GroupClient::connect(&connect(group, service)?)?.pause_last_instance();
        let lease = exchange.is_processing().then(drain).transpose();
        if let Err(error) = &lease {
            tracing::warn!("stopping without a savepoint: {}", error.to_string().lines().next().unwrap_or_default());
        }
        service.shutdown().stop();
        pending().await
    }
}

fn is_enabled(service: &Service) -> bool {
    service.settings().auto_migrates() && !service.shutdown().is_set()
}

fn connect(group: &'static str, service: &Service) -> Result<Driver<MigrateRequest>, ServiceError> {
    Driver::connect(service.duplicate()?, group, false)
}

/// Returns the number of instances that the last migration has just stopped.
async fn migrate(processor: &Processor, layout: Layout, service: &Service) -> Result<usize, ServiceError> {
    let driver = connect(processor.application.group, service)?;
    abort_open_transaction(processor, &driver.service)?;
    let records = FlowRecords::open(processor, layout, &driver)?;
    let mut next_attempt = Instant::now();
    let mut backoff = MIN_BACKOFF;
    while !service.shutdown().is_set() {
        match startup(processor, &records, &driver).await? {
            Startup::Start { stopped_instances } => return Ok(stopped_instances),
            Startup::Wait(reason) => {
                service.set_waiting(Need::Topics, &format!("waiting, because {reason}"));
                (next_attempt, backoff) = (Instant::now(), MIN_BACKOFF);
            }
            Startup::Migrate if Instant::now() < next_attempt => {}
            Startup::Migrate => {
                service.set_waiting_quietly(Need::Topics, "migrating the state");
                let failure = run_command(service).await.map_err(ServiceError::Threads)?;
                next_attempt = Instant::now() + backoff;
                backoff = MAX_BACKOFF.min(backoff * 2);
                let Some(cause) = failure.filter(|_| !service.shutdown().is_set()) else { continue };
                let reason = format!("waiting, because the migration has failed, and is retried: {cause}");
                tracing::error!("{reason}");
                service.set_waiting_quietly(Need::Topics, &reason);
            }
        }
        service.pause(CHECK_INTERVAL).await;
    }
    Ok(0)
}

/// After a crash of this instance, a read of the changelogs would otherwise wait until its transaction has timed out.
fn abort_open_transaction(processor: &Processor, service: &Service) -> Result<(), ServiceError> {
    let outputs = processor.application.outputs();
    let config = transactional_config(service, &outputs, processor.application.group);
    let writer = StateWriter::connect(&config, &outputs, service)?;
    block_in_place(|| TransactionWriter::begin(writer.producer.clone())).map(drop).map_err(ServiceError::client)
}

/// Runs `admin migrate` in another process, because a migration consumes the flow. Returns its error if it has failed.
async fn run_command(service: &Service) -> io::Result<Option<String>> {
    let (output, pipe) = io::pipe()?;
    let log = move || {
        let mut lines = BufReader::new(output).lines().map_while(Result::ok).peekable();
        while let Some(line) = lines.next_if(|line| !line.starts_with("error: ")) {
            tracing::info!("{line}");
        }
        lines.map(|line| line.trim().trim_start_matches("error: ").to_owned()).collect::<Vec<_>>().join("; ")
    };
    let log = thread::Builder::new().name("migration".to_owned()).spawn(log)?;
    let mut child = Command::new(current_exe()?)
        .args(["admin", "migrate", ROLLOUT_FLAG])
        .stdin(Stdio::null())
        .stdout(pipe.try_clone()?)
        .stderr(pipe)
        .spawn()?;
    while child.try_wait()?.is_none() && !service.shutdown().is_set() {
        service.pause(POLL_INTERVAL).await;
    }
    child.kill()?;
    let status = child.wait()?;
    let error = Some(block_in_place(|| log.join()).unwrap_or_default()).filter(|error| !error.is_empty());
    Ok((!status.success()).then(|| error.unwrap_or_else(|| status.to_string())))
}
