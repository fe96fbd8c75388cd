//! Runs `SERVICE admin COMMAND`, for an operator who has the service's image but no checkout.
//!
//! This module does what the CLI does before an operation: it checks the kind of service, names the target cluster, and
//! warns about records that cannot be replayed. Generated code provides the facts from the manifest.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::process::ExitCode;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use rdkafka::consumer::Consumer as _;
use topology_codec::admin::{HistoryRequest, Operation, ReplayRequest, TimelineRequest};
use topology_codec::source_ids;

use super::arguments::{self, AdminCommand, ReplayArguments, ReplayMode, USAGE};
use super::driver::{Driver, blocking, error, send_line};
use super::reader::REQUEST_TIMEOUT;
use super::terminal::{OutputFormat, Terminal, note};
use super::{adopt, history, migrate, repartition, replay};
use crate::client::standalone::QuietContext;
use crate::processor::Processor;
use crate::processor::stateful::ReplayScope;
use crate::record::error::Chain;
use crate::service::settings::{Settings, SettingsError};
use crate::service::{self, ServiceError};
use crate::streams::checkpoint::Recovery;

/// The same exit codes as the CLI's.
const USAGE_ERROR: u8 = 2;
const ENVIRONMENT_ERROR: u8 = 3;

pub(super) fn run(processor: Processor, arguments: &[String]) -> ExitCode {
    arguments::parse(arguments).and_then(|(command, format)| dispatch(processor, command, format)).unwrap_or_else(
        |message| {
            note(&format!("error: {message}\n\n{USAGE}"));
            ExitCode::from(USAGE_ERROR)
        },
    )
}

/// Runs a parsed command. Returns a usage error if the service does not support the command.
fn dispatch(processor: Processor, command: AdminCommand, format: OutputFormat) -> Result<ExitCode, String> {
    let name = processor.application.info.name;
    Ok(match command {
        AdminCommand::Help => {
            send_line(Ok(USAGE.to_owned())).map_or_else(|error| failed(&error), |()| ExitCode::SUCCESS)
        }
        AdminCommand::Adopt(request) => execute(processor, format, async |processor, driver| {
            note_target(&driver)?;
            adopt::run(processor, request, driver).await
        }),
        AdminCommand::Replay(flags) => {
            let scope = replay_scope(&processor).map_err(|reason| format!("`{name}` {reason}"))?;
            execute(processor, format, async |processor, driver| checked_replay(processor, driver, scope, flags).await)
        }
        AdminCommand::Migrate(request, caller) => execute(processor, format, async |processor, driver| {
            note_target(&driver)?;
            migrate::migrate(processor, request, caller, driver).await
        }),
        AdminCommand::Repartition(request) => execute(processor, format, async |processor, driver| {
            note_target(&driver)?;
            repartition::run(processor, request, driver).await
        }),
        _ if processor.streams.past.is_none() => return Err(format!("`{name}` is not an aggregate")),
        AdminCommand::History(request) => {
            execute(processor, format, async |processor, driver| timeline(processor, driver, request).await)
        }
        AdminCommand::Verify => execute(processor, format, async |processor, driver| {
            history::run(processor, HistoryRequest::Verify { verify: true }, driver).await
        }),
        AdminCommand::Rebuild => execute(processor, format, async |processor, driver| {
            note_target(&driver)?;
            history::run(processor, HistoryRequest::Rebuild { rebuild: true }, driver).await
        }),
    })
}

fn replay_scope(processor: &Processor) -> Result<ReplayScope, &'static str> {
    if processor.streams.past.is_some() {
        return Err("is an aggregate: replaying would execute every command again; use `verify` or `rebuild`");
    }
    processor.layout().ok_or("is stateless, so it has no state to rebuild")?;
    processor
        .streams
        .replay_scope
        .ok_or("does not declare its output tables; run `topology generate` and build it again")
}

fn execute<O: Operation>(
    processor: Processor,
    format: OutputFormat,
    operation: impl AsyncFnOnce(Processor, Driver<O>) -> Result<(), ServiceError>,
) -> ExitCode {
    let terminal = Arc::new(Terminal::new(format));
    let code = service::run_reporting(processor.application.info, settings, failed, async |service| {
        let mut driver = Driver::connect(service, processor.application.group, true)?;
        driver.terminal = Some(Arc::clone(&terminal));
        operation(processor, driver).await
    });
    if code == ExitCode::SUCCESS && terminal.has_findings() { ExitCode::FAILURE } else { code }
}

/// The service's settings, with a separate port and transactional id: an instance may run in the same container.
fn settings() -> Result<Settings, SettingsError> {
    let mut variables: BTreeMap<OsString, OsString> = std::env::vars_os().collect();
    let own =
        [("TOPOLOGY_HTTP_LISTEN", "127.0.0.1:0"), ("TOPOLOGY_INSTANCE", "beside"), ("TOPOLOGY_REJOIN_WITHIN", "")];
    variables.extend(own.map(|(name, value)| (name.into(), value.into())));
    variables.entry("TOPOLOGY_LOG".into()).or_insert_with(|| "warn".into());
    Settings::of(variables, Vec::new())
}

fn failed(error: &ServiceError) -> ExitCode {
    note(&format!("error: {}", Chain(error)));
    ExitCode::from(ENVIRONMENT_ERROR)
}

async fn timeline(
    processor: Processor,
    driver: Driver<HistoryRequest>,
    mut request: TimelineRequest,
) -> Result<(), ServiceError> {
    let event_log = processor.streams.past.as_ref().expect("the caller has checked that it is an aggregate");
    if !event_log.begin().keys_determine_partition() {
        // The record key starts with a schema id, which must be looked up first.
        driver.service.look_up(std::slice::from_ref(&event_log.schemas)).await?;
    }
    let key = event_log.record_key(&request.key).map_err(|reason| {
        error(format!("cannot parse the id `{}`: {reason}", request.key), "pass the key of the aggregate's events")
    })?;
    request.key = BASE64.encode(key);
    history::run(processor, HistoryRequest::Timeline(request), driver).await
}

async fn checked_replay(
    processor: Processor,
    driver: Driver<ReplayRequest>,
    scope: ReplayScope,
    ReplayArguments { mode, skip_failed }: ReplayArguments,
) -> Result<(), ServiceError> {
    let truncated = truncated_sources(&processor, &driver)?.into_iter().map(|topic| {
        format!("the earliest records of `{topic}` were deleted: the rebuilt state will not include them")
    });
    let recreated = recreated_sources(&processor, &driver)?.into_iter().map(source_ids::replay_warning);
    let declared = scope.warnings.iter().map(ToString::to_string);
    let warnings: Vec<String> = declared.chain(truncated).chain(recreated).collect();
    for warning in &warnings {
        note(&format!("warning: {warning}"));
    }
    note_target(&driver)?;
    // A refused replay still compares, so that the operator sees how many rows would change.
    let is_refused = mode == ReplayMode::UnlessWarned && !warnings.is_empty();
    let tables = scope.tables.iter().map(ToString::to_string).collect();
    let request = ReplayRequest { tables, swap: mode != ReplayMode::DryRun && !is_refused };
    let consent = if mode == ReplayMode::DespiteWarnings { replay::Consent::Given } else { replay::Consent::Withheld };
    replay::run(processor, request, driver, replay::ReplayOptions { consent, skip_failed }).await?;
    if is_refused {
        let help = "pass `--yes` to rebuild it anyway; nothing was changed";
        return Err(error("the rebuilt state may differ from the current state", help));
    }
    Ok(())
}

/// The source topics whose earliest records have been deleted.
fn truncated_sources(
    processor: &Processor,
    driver: &Driver<ReplayRequest>,
) -> Result<BTreeSet<&'static str>, ServiceError> {
    let inputs = processor.application.inputs.iter().map(|schemas| schemas.topic);
    let sources: Vec<_> = inputs.filter(|topic| !processor.application.own_topics.contains(topic)).collect();
    let partitions = driver.partitions(&sources)?;
    blocking(|| {
        let (client, mut truncated) = (QuietContext::consumer(&driver.config)?, BTreeSet::new());
        for (topic, partition) in partitions {
            let (log_start, _) = client.fetch_watermarks(topic, partition, REQUEST_TIMEOUT)?;
            truncated.extend((log_start > 0).then_some(topic));
        }
        Ok(truncated)
    })
}

/// The source topics that were recreated after the state had read them.
fn recreated_sources(
    processor: &Processor,
    driver: &Driver<ReplayRequest>,
) -> Result<BTreeSet<&'static str>, ServiceError> {
    let Some(layout) = processor.layout() else { return Ok(BTreeSet::new()) };
    // This names an input that does not exist.
    driver.partitions(&layout.inputs)?;
    let recreated = blocking(|| Recovery::new(layout, &driver.config, driver.service.shutdown())?.recreated_sources())?;
    Ok(recreated.into_iter().map(|source| source.topic).collect())
}

fn note_target<O>(driver: &Driver<O>) -> Result<(), ServiceError> {
    let id = blocking(|| Ok(QuietContext::consumer(&driver.config)?.client().fetch_cluster_id(REQUEST_TIMEOUT)))?;
    let (servers, id) = (driver.service.settings().bootstrap_servers(), id.as_deref().unwrap_or("unknown"));
    note(&format!("Target: group `{}` at {servers} (cluster id {id})", driver.group));
    Ok(())
}
