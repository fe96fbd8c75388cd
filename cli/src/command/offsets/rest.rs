//! Bringing a group to rest: positions only move while nobody reads.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::thread;
use std::time::{Duration, Instant};

use launch::control;
use launch::state::{Phase, ProcessRecord};
use launch::supervisor::Action;
use provision::GroupMember;
use topology::name::GroupId;

use crate::command::service;
use crate::failure::Failure;
use crate::interrupt;
use crate::local::services::number_of;
use crate::local::{failed, running};
use crate::site::{Group, Site};
use crate::terminal::Terminal;

/// How long a group may take to notice that its members have left.
const LEAVING: Duration = Duration::from_secs(50);

/// How long somebody may take to stop instances by hand.
const BY_HAND: Duration = Duration::from_mins(15);

/// How long restarted services may take until they are ready.
const STARTING: Duration = Duration::from_mins(1);

/// Does something while nobody is in a group. With `restart`, the service that `up` runs here is stopped and started again,
/// whatever becomes of the work, also one that has ended because of a record. Without it, or with members elsewhere, nothing
/// is done.
pub(crate) fn at_rest<T: Send>(
    site: &Site,
    group: &Group,
    restart: bool,
    terminal: Terminal,
    work: impl FnOnce() -> Result<T, Failure> + Send,
) -> Result<T, Failure> {
    let ours = processes(site, group)?;
    if group.status.consumers.is_empty() && (!restart || ours.is_empty()) {
        return work();
    }
    let foreign: Vec<GroupMember> =
        group.status.consumers.iter().filter(|member| !is_one_of(member, &ours)).cloned().collect();
    if !restart || !foreign.is_empty() {
        return Err(occupied(group, &foreign));
    }
    let names: Vec<String> = ours.into_iter().map(|process| process.name).collect();
    // An interrupt does not cut this off: whoever sends it wants the service to run again.
    let (done, _) = interrupt::orderly(&terminal, |_| {
        act(site, Action::Stop, &names, terminal)?;
        let done = wait_for_rest(site, group).and_then(|()| work());
        let started = act(site, Action::Start, &names, terminal);
        done.and_then(|done| started.map(|()| done))
    })?;
    done
}

/// Refuses what takes long and would have to stop instances of `up` in the end, unless it may.
pub(crate) fn check(site: &Site, group: &Group, restart: bool) -> Result<(), Failure> {
    let ours = processes(site, group)?;
    let runs = group.status.consumers.iter().any(|member| is_one_of(member, &ours));
    if runs && !restart { Err(occupied(group, &[])) } else { Ok(()) }
}

/// The group once only instances that `up` runs here are in it. Others are named and waited for: somebody has to stop them by hand. None
/// if `is_over` says that nobody wants that any more.
pub(crate) fn once_ours(
    site: &Site,
    name: &str,
    terminal: Terminal,
    is_over: impl Fn() -> bool,
) -> Result<Option<Group>, Failure> {
    let (began, mut told) = (Instant::now(), String::new());
    while !is_over() {
        let group = site.group(name)?;
        let ours = processes(site, &group)?;
        let foreign: Vec<GroupMember> =
            group.status.consumers.iter().filter(|member| !is_one_of(member, &ours)).cloned().collect();
        if foreign.is_empty() {
            return Ok(Some(group));
        }
        if began.elapsed() > BY_HAND {
            return Err(occupied(&group, &foreign));
        }
        let others = listed(&foreign);
        if others != told {
            terminal.say(&format!("stop these now, and start them again when this is done: {others}"));
            told = others;
        }
        thread::sleep(Duration::from_secs(1));
    }
    Ok(None)
}

/// The processes of the service under this project's `up`, but for those that a person has stopped.
fn processes(site: &Site, group: &Group) -> Result<Vec<ProcessRecord>, Failure> {
    let state = site.project().map(running::state).transpose()?.flatten();
    let processes = state.into_iter().flat_map(|state| state.processes.into_values());
    let is_ours = |process: &ProcessRecord| process.service.is_some() && process.service == group.owner.service;
    Ok(processes.filter(|process| is_ours(process) && process.phase != Phase::Stopped).collect())
}

fn act(site: &Site, action: Action, names: &[String], terminal: Terminal) -> Result<(), Failure> {
    let gone = || Failure::world("`up` has ended meanwhile").help("`topology up` starts everything again");
    let folder = running::folder(site.project().ok_or_else(gone)?);
    let cannot = |error: launch::Error| failed("the service could not be restarted", &error);
    let changes = interrupt::runtime()?.block_on(async {
        let client = control::connect(&folder).await.map_err(cannot)?.ok_or_else(gone)?;
        client.act(action, names.to_vec(), STARTING, service::notices(terminal)).await.map_err(cannot)
    })?;
    service::report_changes(&changes, terminal);
    Ok(())
}

fn wait_for_rest(site: &Site, group: &Group) -> Result<(), Failure> {
    let id: GroupId = group.id().parse().map_err(|_| Failure::usage("the group has no name that Kafka takes"))?;
    let deadline = Instant::now() + LEAVING;
    loop {
        let members = site.group_status(&id)?.consumers;
        if members.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(Failure::world(format!("somebody else is in the group `{id}`: {}", listed(&members)))
                .help("stop them first; nothing was changed"));
        }
        thread::sleep(Duration::from_millis(100));
    }
}

/// Whether a member is one of these processes: services call themselves after their name and their number, from 0.
fn is_one_of(member: &GroupMember, processes: &[ProcessRecord]) -> bool {
    let is_local = member.host.parse::<IpAddr>().is_ok_and(|host| host.to_canonical().is_loopback());
    let names: BTreeSet<String> = processes.iter().filter_map(client_id).collect();
    is_local && names.contains(&member.client_id)
}

fn client_id(process: &ProcessRecord) -> Option<String> {
    let service = process.service.as_ref()?;
    Some(format!("{service}-{}", number_of(&process.name, service)? - 1))
}

fn occupied(group: &Group, foreign: &[GroupMember]) -> Failure {
    let failure = Failure::world(format!(
        "somebody reads for `{}`: positions only move while the group `{}` has no members",
        group.name(),
        group.id()
    ));
    let failure = failure.because(&Members(listed(&group.status.consumers)));
    if foreign.is_empty() {
        return failure.help("`--restart` stops the service, moves it and starts it again; nothing was changed");
    }
    failure.help(format!("stop these first, `up` does not run them here: {}; nothing was changed", listed(foreign)))
}

fn listed(members: &[GroupMember]) -> String {
    let members = members.iter().map(|member| format!("{} on {}", member.client_id, member.host));
    members.collect::<Vec<_>>().join(", ")
}

/// Who is in a group, as the cause of a refusal.
#[derive(Debug, thiserror::Error)]
#[error("its members: {0}")]
struct Members(String);
