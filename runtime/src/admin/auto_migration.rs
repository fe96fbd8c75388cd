//! Lets a rollout migrate a processor, with `TOPOLOGY_AUTO_MIGRATE=on`.
//!
//! A starting instance runs `admin migrate` if its state needs that. A rollout may stop all old instances first, so the
//! last one drains its internal topics before it stops. The instance does both itself, because a separate container could
//! have another image or other settings.

use std::env::current_exe;
use std::future::pending;
use std::io::{self, BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use tokio::task::block_in_place;
use topology_codec::internal::migration::MigrateRequest;

use super::driver::Driver;
use super::migrate::rollout::{is_due, is_replaced};
use super::savepoint::Savepoint;
use super::writer::StateWriter;
use crate::client::config::transactional_config;
use crate::client::producer::TransactionWriter;
use crate::engine::savepoint::SavepointExchange;
use crate::processor::Processor;
use crate::processor::stateful::rollout::RolloutSteps;
use crate::record::error::Chain;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError};

/// After a failure, how often the instance checks whether an operator has migrated the state.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The bounds of the pause between attempts, each of which can pause the old instances.
const MIN_BACKOFF: Duration = Duration::from_secs(15);
const MAX_BACKOFF: Duration = Duration::from_mins(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) struct AutoMigration;

impl RolloutSteps for AutoMigration {
    /// Waits until the state needs no migration. If that cannot be determined, the usual startup checks decide.
    async fn before_start(processor: &Processor, service: &Service) {
        if !is_enabled(service) || processor.layout().is_none_or(|layout| layout.repair.is_aggregate) {
            return;
        }
        service.set_waiting_quietly(Need::Topics, "checking whether the state needs a migration");
        if let Err(error) = Box::pin(migrate(processor, service)).await {
            tracing::warn!("starting without a migration: {}", Chain(&error));
        }
        service.readiness().mark_met(Need::Topics);
    }

    /// Delays the shutdown after a signal until the internal topics are drained, unless other instances remain.
    /// It keeps the lease until it is dropped, so that instances that stop together take turns.
    async fn before_stop<T>(exchange: Option<&SavepointExchange>, group: &'static str, service: &Service) -> T {
        let Some(exchange) = exchange.filter(|it| is_enabled(service) && !it.internal.is_empty()) else {
            return pending().await;
        };
        service.shutdown().intercept_signal().await;
        let drain = || Savepoint::claim(&connect(group, service)?)?.pause_last_instance();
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

async fn migrate(processor: &Processor, service: &Service) -> Result<(), ServiceError> {
    let driver = connect(processor.application.group, service)?;
    abort_open_transaction(processor, &driver.service)?;
    let mut next_attempt = Instant::now();
    let mut is_rollback = false;
    let mut backoff = MIN_BACKOFF;
    while !service.shutdown().is_set() && is_due(processor, &driver).await? {
        // An old instance that restarts during a rollout must not retire the new ones.
        is_rollback = is_rollback || is_replaced(processor, &driver)?;
        if is_rollback {
            let reason = "waiting, because a migration has replaced this flow; to roll back, run `topology migrate` \
                          or `admin migrate` with this version";
            service.set_waiting(Need::Topics, reason);
        } else if Instant::now() >= next_attempt {
            service.set_waiting_quietly(Need::Topics, "migrating the state");
            if run_command(service).await.map_err(ServiceError::Threads)? {
                break;
            }
            let reason = "waiting for a migration, because `admin migrate` has failed; see the log, and run \
                          `topology migrate` or roll back";
            service.set_waiting(Need::Topics, reason);
            next_attempt = Instant::now() + backoff;
            backoff = MAX_BACKOFF.min(backoff * 2);
        }
        service.pause(CHECK_INTERVAL).await;
    }
    Ok(())
}

/// After a crash of this instance, a read of the changelogs would otherwise wait until its transaction has timed out.
fn abort_open_transaction(processor: &Processor, service: &Service) -> Result<(), ServiceError> {
    let outputs = processor.application.outputs();
    let config = transactional_config(service, &outputs, processor.application.group);
    let writer = StateWriter::connect(&config, &outputs, service)?;
    block_in_place(|| TransactionWriter::begin(writer.producer.clone())).map(drop).map_err(ServiceError::client)
}

/// Runs `admin migrate` in another process, because a migration consumes the flow. Returns whether it has succeeded.
async fn run_command(service: &Service) -> io::Result<bool> {
    let (output, pipe) = io::pipe()?;
    let log = move || BufReader::new(output).lines().map_while(Result::ok).for_each(|line| tracing::info!("{line}"));
    thread::Builder::new().name("migration".to_owned()).spawn(log)?;
    let mut child = Command::new(current_exe()?)
        .args(["admin", "migrate"])
        .stdin(Stdio::null())
        .stdout(pipe.try_clone()?)
        .stderr(pipe)
        .spawn()?;
    while child.try_wait()?.is_none() && !service.shutdown().is_set() {
        service.pause(POLL_INTERVAL).await;
    }
    child.kill()?;
    Ok(child.wait()?.success())
}
