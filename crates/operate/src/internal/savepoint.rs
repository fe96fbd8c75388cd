//! Stops busy processors of `topology up` at a savepoint, so that an edited flow can be migrated before their next start.
//!
//! This is an effort with a time limit. A stop never fails because of it, and an unchanged flow does not need it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use codec::internal::savepoint::{
    self, Claimed, GroupTopics, Lease, ProcessorGroup as _, SavepointError, SavepointNotice,
};
use launch::state::{Phase, State};
use launch::supervisor::Action;
use schema::internal::CollectMap as _;
use topology::internal::ir::{Processor, Service};

use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::internal::connect::{self, Overrides};
use crate::internal::local::running;
use crate::internal::project::Project;
use crate::interrupt;
use crate::operations::context::{ClusterContext, Group};
use crate::operations::processes;
use crate::savepoint::clients::{GroupClient, failed};

/// Covers two waits for an idle partition with the default `max_producer_delay`.
const TIMEOUT: Duration = Duration::from_secs(25);
/// With a much longer delay, only a drain without such a wait can end in time.
const SHORT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the cluster may take to respond at first. It may be the reason for the stop.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// A processor whose input has a record this recent is likely to get another before it stops.
const RECENT: Duration = Duration::from_secs(1);

/// A processor that is about to stop, with the names of its processes.
type Stopping<'a> = (&'a Service, Vec<String>);

/// Stops each busy processor whose running instances are all `selected`, and returns those processes. A signal ends
/// the wait.
pub fn stop_at_savepoints(project: &Project, selected: impl Fn(&str) -> bool, observer: &dyn Observer) -> Vec<String> {
    let Ok(Some(state)) = running::state(project) else { return Vec::new() };
    let mut processors = stateful_processors(project, &state);
    processors.retain(|(_, processes)| processes.iter().all(|name| selected(name)));
    if processors.is_empty() {
        return Vec::new();
    }
    let outcome = interrupt::orderly(observer, |signal| {
        let context = &open(project, &state)?;
        thread::scope(|threads| {
            let spawn = |processor| threads.spawn(move || stop(context, processor, signal, observer));
            let running: Vec<_> = processors.into_iter().map(spawn).collect();
            Some(running.into_iter().filter_map(|thread| thread.join().ok()?).flatten().collect::<Vec<_>>())
        })
    });
    outcome.ok().and_then(|(stopped, _)| stopped).unwrap_or_default()
}

/// Those that have a ready instance.
fn stateful_processors<'a>(project: &'a Project, state: &State) -> Vec<Stopping<'a>> {
    let services = project.topology.iter().flat_map(|topology| &topology.services);
    let stateful = services.filter(|it| it.processor().is_some_and(Processor::has_state) && !it.is_aggregate());
    let with_processes = |service: &'a Service| {
        let processes = state.processes.values().filter(|it| it.service.as_deref() == Some(service.name.as_str()));
        let names = processes.clone().filter(|it| it.phase != Phase::Stopped).map(|it| it.name.clone()).collect();
        processes.clone().any(|process| process.phase == Phase::Ready).then_some((service, names))
    };
    stateful.filter_map(with_processes).collect()
}

fn open(project: &Project, state: &State) -> Option<ClusterContext> {
    let environment = project.topology.as_ref()?.environment(Some(state.environment.as_str()))?;
    let bootstrap_servers = Some(state.endpoints.get("bootstrap_servers")?.as_str());
    let connection =
        connect::connection(project, environment, Overrides { bootstrap_servers, registry_url: None }).ok()?;
    let probe = async { tokio::time::timeout(CONNECT_TIMEOUT, provision::cluster_id(&connection)).await };
    let cluster_id = interrupt::runtime().ok()?.block_on(probe).ok()?.ok()?;
    let mut context = ClusterContext::open(connection, cluster_id).ok()?;
    project.attach(&mut context, Some(state.environment.clone()));
    Some(context)
}

/// Returns the processes if it has stopped them.
fn stop(
    context: &ClusterContext,
    (service, processes): Stopping<'_>,
    signal: &AtomicBool,
    observer: &dyn Observer,
) -> Option<Vec<String>> {
    let name = service.name.as_str();
    let group = context.group(name).ok()?;
    if !crate::pause::has_only_supervised_members(context, &group).ok()? {
        return None;
    }
    let delay = service.processor()?.max_producer_delay.unwrap_or_default();
    let limit = if delay * 2 < TIMEOUT { TIMEOUT } else { SHORT_TIMEOUT };
    let start = Instant::now();
    let is_interrupted = || signal.load(Ordering::Relaxed) || start.elapsed() > limit;
    let _savepoint = drain_if_busy(context, &group, &is_interrupted, observer).unwrap_or_else(|error| {
        observer.notify(Event::Warning(&format!(
            "`{name}` stops without a savepoint: {error}. Run this flow again before an edit that needs a migration"
        )));
        None
    })?;
    processes::control(context.folder.as_ref()?, Action::Stop, &processes, observer).ok().map(|_| processes)
}

fn drain_if_busy(
    context: &ClusterContext,
    group: &Group,
    is_interrupted: &dyn Fn() -> bool,
    observer: &dyn Observer,
) -> Result<Option<Lease>, SavepointError> {
    if !is_busy(context, group).map_err(failed)? {
        return Ok(None);
    }
    let notice = SavepointNotice::Pausing.text(group.name(), group.id());
    observer.notify(Event::Notice(&format!("{notice}; Ctrl-C skips this")));
    let client = GroupClient::connect(context, group, observer, is_interrupted)?;
    let lease = Claimed::new(&client, Duration::ZERO)?.into_lease().ok_or(SavepointError::Unanswered)?;
    match savepoint::drain(&lease, &client) {
        Ok(true) => Ok(Some(lease)),
        Ok(false) => Err(SavepointError::Unanswered),
        Err(_) if client.is_interrupted() => Err(SavepointError::Cluster("its drain has not ended in time".to_owned())),
        Err(error) => Err(error),
    }
}

/// Whether the internal topics have records, or are about to get some.
fn is_busy(context: &ClusterContext, group: &Group) -> Result<bool, Failure> {
    let internal = GroupTopics::new(group.id(), [], group.positions.keys().cloned().collect()).internal;
    if internal.is_empty() {
        return Ok(false);
    }
    let ids = std::slice::from_ref(&group.owner.group);
    let measured = interrupt::block_on(async { Ok(provision::group_lag(&context.connection, ids).await?) })?;
    if measured.iter().any(|status| status.lag > Some(0)) {
        return Ok(true);
    }
    let sources = group.positions.iter().filter(|(partition, _)| !internal.contains(partition));
    let bounds = sources.map(|(partition, position)| (partition.clone(), position.bounds)).collect_map();
    let recent = context.client.at_time(&bounds, records::timestamp::ago(RECENT))?;
    Ok(recent.iter().any(|(partition, offset)| *offset < group.positions[partition].bounds.end))
}
