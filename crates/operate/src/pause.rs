//! Stops a consumer group for the duration of a change: Kafka accepts new offsets only while a group has no members.
//!
//! Instances that `topology up` runs on this machine can be stopped and started again, and so can a sink connector. The
//! user must stop any others.

use std::net::IpAddr;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use launch::state::{Phase, ProcessRecord, State};
use launch::supervisor::Action;
use provision::GroupMember;

use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::connectors::OwnedConnector;
use crate::operations::context::{ClusterContext, Group};
use crate::operations::processes;

/// How long the group coordinator may take to notice that the members have left.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(50);

/// How long the user may take to stop external instances.
const MANUAL_STOP_TIMEOUT: Duration = Duration::from_mins(15);

/// How to carry out a change that needs an inactive consumer group.
#[derive(Clone, Copy, Debug)]
pub struct ChangeOptions<'a> {
    /// Report the change without making it.
    pub dry_run: bool,
    /// Stop a sink connector, or the instances that `topology up` runs, and start them again afterwards.
    pub restart: bool,
    /// The receiver of progress events.
    pub observer: &'a dyn Observer,
}

/// Runs `work` while the group has no members.
///
/// With `restart`, the supervised instances, including crashed ones, are stopped first and started again even if the
/// work fails. Without it, or if the group has external members, an active group is an error.
pub fn while_inactive<T: Send>(
    context: &ClusterContext,
    group: &Group,
    options: ChangeOptions<'_>,
    work: impl FnOnce() -> Result<T, Failure> + Send,
) -> Result<T, Failure> {
    while_stopped((context, group), options, work, |_| true)
}

/// Like [`while_inactive`], for `work` that prepares the state for `executable`, and returns whether it has. If it has
/// not, instances of an earlier build stay stopped, because the supervisor would start the new build on the old state.
pub(crate) fn while_replacing_state(
    context: &ClusterContext,
    (group, executable): (&Group, &Path),
    options: ChangeOptions<'_>,
    work: impl FnOnce() -> Result<bool, Failure> + Send,
) -> Result<(), Failure> {
    let built = executable.metadata().and_then(|metadata| metadata.modified()).ok();
    let started = supervised(context, group)?.iter().filter_map(|process| process.started_at).min();
    let is_new_build = started.is_some_and(|started| Some(UNIX_EPOCH + Duration::from_millis(started)) < built);
    let may_start = |is_replaced: Option<&bool>| !is_new_build || is_replaced == Some(&true);
    while_stopped((context, group), options, work, may_start).map(drop)
}

/// `may_start` decides from the result of `work`, if there is one, whether the instances are started again.
fn while_stopped<T: Send>(
    (context, group): (&ClusterContext, &Group),
    ChangeOptions { restart, observer, .. }: ChangeOptions<'_>,
    work: impl FnOnce() -> Result<T, Failure> + Send,
    may_start: impl FnOnce(Option<&T>) -> bool + Send,
) -> Result<T, Failure> {
    let sink = context.sink_of(&group.owner).map(|sink| OwnedConnector::find(context, sink.name.as_str()));
    match sink.transpose()?.flatten() {
        Some(sink) if restart => {
            return sink.while_stopped(observer, || wait_until_empty(context, group).and_then(|()| work()));
        }
        Some(_) if !group.status.consumers.is_empty() => return Err(active(group, &[])),
        _ => {}
    }
    let supervised = supervised(context, group)?;
    if group.status.consumers.is_empty() && (!restart || supervised.is_empty()) {
        return work();
    }
    let external = external(group, &supervised);
    let Some(folder) = context.folder.as_ref().filter(|_| restart && external.is_empty()) else {
        return Err(active(group, &external));
    };
    let names: Vec<String> = supervised.into_iter().map(|process| process.name).collect();
    // An interrupt must not leave the service stopped.
    let (result, _) = interrupt::orderly(observer, |_| {
        processes::control(folder, Action::Stop, &names, observer)?;
        let result = wait_until_empty(context, group).and_then(|()| work());
        if !may_start(result.as_ref().ok()) {
            observer.notify(Event::Warning(&format!(
                "`{}` stays stopped, because its new build must not start on the old state; run `topology up` once this \
                 command has succeeded, or after you have reverted the edit",
                group.name()
            )));
            return result;
        }
        let started = processes::control(folder, Action::Start, &names, observer);
        result.and_then(|value| started.map(|_| value))
    })?;
    result
}

/// Fails if supervised instances are in the group. Without `restart`, a long operation calls this to fail early.
pub(crate) fn require_no_supervised_members(context: &ClusterContext, group: &Group) -> Result<(), Failure> {
    let external = external(group, &supervised(context, group)?);
    if external.len() < group.status.consumers.len() { Err(active(group, &[])) } else { Ok(()) }
}

/// Whether the group has members, and `topology up` runs all of them.
pub(crate) fn has_only_supervised_members(context: &ClusterContext, group: &Group) -> Result<bool, Failure> {
    Ok(!group.status.consumers.is_empty() && external(group, &supervised(context, group)?).is_empty())
}

/// Asks the user to stop the external members of a group, and waits until they have left. `None` if cancelled.
pub(crate) fn wait_for_external_members(
    context: &ClusterContext,
    name: &str,
    observer: &dyn Observer,
    is_cancelled: impl Fn() -> bool,
) -> Result<Option<Group>, Failure> {
    let (start, mut reported) = (Instant::now(), Vec::new());
    while !is_cancelled() {
        let group = context.group(name)?;
        let external = external(&group, &supervised(context, &group)?);
        if external.is_empty() {
            return Ok(Some(group));
        }
        if start.elapsed() > MANUAL_STOP_TIMEOUT {
            return Err(active(&group, &external));
        }
        if external != reported {
            let members = describe_members(&external);
            observer
                .notify(Event::Notice(&format!("stop these now, and start them again when this is done: {members}")));
            reported = external;
        }
        thread::sleep(Duration::from_secs(1));
    }
    Ok(None)
}

/// Lists group members as `billing-0 on 127.0.0.1`.
pub fn describe_members(members: &[GroupMember]) -> String {
    let members = members.iter().map(|member| format!("{} on {}", member.client_id, member.host));
    members.collect::<Vec<_>>().join(", ")
}

/// The processes of the service under this project's `up`, except those that the user has stopped.
pub(crate) fn supervised(context: &ClusterContext, group: &Group) -> Result<Vec<ProcessRecord>, Failure> {
    let state = context.folder.as_ref().map(processes::state).transpose()?.flatten();
    let state = state.filter(|state| has_same_groups(context, state));
    let processes = state.into_iter().flat_map(|state| state.processes.into_values());
    let owner = group.owner.service.as_deref();
    let host = context.manifest().and_then(|topology| topology.host_by_name(owner?)).map(|host| host.name.as_str());
    let is_instance =
        |process: &ProcessRecord| process.service.is_some() && process.service.as_deref() == host.or(owner);
    Ok(processes.filter(|process| is_instance(process) && process.phase != Phase::Stopped).collect())
}

/// Whether `up` runs the selected environment, or another environment with the same cluster and prefix.
fn has_same_groups(context: &ClusterContext, state: &State) -> bool {
    let (Some(selected), Some(topology)) = (&context.environment, context.manifest()) else { return true };
    let mut servers = state.endpoints.get("bootstrap_servers").into_iter().flat_map(|list| list.split(','));
    let is_same_cluster = servers.any(|server| context.connection.bootstrap_servers.iter().any(|own| own == server));
    let running = topology.environment(Some(state.environment.as_str()));
    let is_same_prefix = running.is_some_and(|running| running.overrides.namespace.prefix() == topology.prefix());
    *selected == state.environment || (is_same_cluster && is_same_prefix)
}

/// The members of a group that are not among the supervised processes.
fn external(group: &Group, supervised: &[ProcessRecord]) -> Vec<GroupMember> {
    let client_ids: Vec<String> = supervised.iter().filter_map(|process| client_id(group, process)).collect();
    let is_supervised = |member: &GroupMember| {
        let is_local = member.host.parse::<IpAddr>().is_ok_and(|host| host.to_canonical().is_loopback());
        is_local && client_ids.contains(&member.client_id)
    };
    group.status.consumers.iter().filter(|member| !is_supervised(member)).cloned().collect()
}

/// The client id of an instance: the service name and the instance number, starting at 0.
fn client_id(group: &Group, process: &ProcessRecord) -> Option<String> {
    let service = process.service.as_ref()?;
    Some(format!("{}-{}", group.name(), processes::number_of(&process.name, service)? - 1))
}

pub(crate) fn wait_until_empty(context: &ClusterContext, group: &Group) -> Result<(), Failure> {
    let deadline = Instant::now() + LEAVE_TIMEOUT;
    loop {
        let members = context.group_status(&group.owner.group)?.consumers;
        if members.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            let message = format!("group `{}` still has members: {}", group.id(), describe_members(&members));
            return Err(Failure::environment(message).help("stop them first; nothing was changed"));
        }
        thread::sleep(Duration::from_millis(100));
    }
}

fn active(group: &Group, external: &[GroupMember]) -> Failure {
    let (name, id, members) = (group.name(), group.id(), describe_members(&group.status.consumers));
    let failure =
        Failure::environment(format!("cannot change `{name}` while group `{id}` has active members: {members}"));
    if external.is_empty() {
        return failure.help("pass `--restart` to stop the service and start it again afterwards; nothing was changed");
    }
    let external = describe_members(external);
    failure.help(format!("stop these members first, which `topology up` does not run: {external}; nothing was changed"))
}
