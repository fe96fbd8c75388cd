//! Stops the groups of a path one after another, each once it has read what the earlier ones have written.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use codec::flow_record::GroupInput;
use launch::supervisor::Action;

use super::PathMigration;
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::operations::context::Group;
use crate::operations::processes;
use crate::savepoint::{self, Drain, Drained, Paused};
use crate::{interrupt, pause};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long a group may drain its input without progress.
const STALL_TIMEOUT: Duration = Duration::from_mins(1);

/// A group without members. Its instances continue when this is dropped, if they wait at the savepoint.
pub(super) struct StoppedGroup {
    name: String,
    paused: Paused,
    /// Its processes under `topology up`.
    instances: Vec<String>,
}

impl PathMigration<'_> {
    /// Whether `topology up` runs a processor that has to stop.
    pub fn is_supervised(&self) -> Result<bool, Failure> {
        let mut groups = self.change.groups.iter();
        groups.try_fold(false, |found, name| Ok(found || !self.instances(name)?.is_empty()))
    }

    pub(super) fn stop(&self, observer: &dyn Observer) -> Result<Vec<StoppedGroup>, Failure> {
        let mut drained = BTreeSet::new();
        if !self.is_decided()? {
            drained.extend(self.drained_inputs()?.into_iter().cloned());
            drained.extend(self.aligned_inputs()?.into_iter().flatten());
        }
        let mut stopped = Vec::new();
        for name in &self.change.groups {
            for input in drained.iter().filter(|input| input.group == *name) {
                self.drain(input, observer)?;
            }
            stopped.extend(self.group(name)?.map(|group| self.stop_group(name, &group, observer)).transpose()?);
        }
        Ok(stopped)
    }

    /// Whether no mark keeps a changed group from continuing its old path, because its new flow reads the same topic.
    pub(super) fn is_unmarked(&self, StoppedGroup { name, .. }: &StoppedGroup) -> bool {
        let mut inputs = self.change.old.iter().filter(|(input, _)| input.group == *name);
        self.change.changed.contains(name) && inputs.any(|(_, old)| old.successor.is_none())
    }

    /// Ends the old flow of a changed group, and lets any other group continue.
    pub(super) fn release(&self, group: StoppedGroup, observer: &dyn Observer) -> Result<(), Failure> {
        if !self.change.changed.contains(&group.name) {
            return Ok(());
        }
        let stopped = self.stop_instances(&group.instances, observer);
        let environment = self.topology.environment(self.context.environment.as_deref());
        let service = self.context.service_of(&self.context.owner(&self.group_id(&group.name))?);
        group.paused.resume(service.and_then(|service| savepoint::flow_digest(self.topology, service, environment)));
        stopped
    }

    pub(super) fn runs(&self, name: &str) -> Result<bool, Failure> {
        Ok(!self.context.group_status(&self.context.owner(&self.group_id(name))?.group)?.consumers.is_empty())
    }

    /// Waits until a group has read its input to the present end, or no longer runs.
    fn drain(&self, input: &GroupInput, observer: &dyn Observer) -> Result<(), Failure> {
        let GroupInput { group, topic } = input;
        observer.notify(Event::Notice(&format!("waiting until group `{group}` has read `{topic}` to the end")));
        let ends = self.offsets(input)?.ends(self.context)?;
        let mut lowest = i64::MAX;
        let mut since = Instant::now();
        while since.elapsed() < STALL_TIMEOUT {
            let lag = self.lag(&self.offsets(input)?, &ends)?;
            if lag == 0 || !self.runs(group)? {
                return Ok(());
            }
            if lag < lowest {
                lowest = lag;
                since = Instant::now();
            }
            pause_for(POLL_INTERVAL)?;
        }
        if self.is_forced {
            return Ok(());
        }
        Err(self.refuse(
            &format!(
                "group `{group}` has made no progress in `{topic}` for {} s (lag {lowest})",
                STALL_TIMEOUT.as_secs()
            ),
            "check its log for a failed record, and run the command again",
        ))
    }

    fn stop_group(&self, name: &str, group: &Group, observer: &dyn Observer) -> Result<StoppedGroup, Failure> {
        let mut instances = self.instances(name)?;
        let drained = match savepoint::reach(self.context, group.id(), Drain::Required, observer) {
            Err(failure) if self.is_forced && !failure.is_interrupt() => Drained::default(),
            reached => reached?,
        };
        let paused = drained.stop_remaining(|| {
            self.stop_instances(&std::mem::take(&mut instances), observer)?;
            let (waited, signal) = interrupt::orderly(observer, |stop| {
                pause::wait_for_external_members(self.context, group.id(), observer, || stop.load(Ordering::Relaxed))
            })?;
            waited?;
            if let Some(signal) = signal {
                return Err(Failure::interrupt(signal).help("no offset was moved"));
            }
            pause::wait_until_empty(self.context, group)
        })?;
        Ok(StoppedGroup { name: name.to_owned(), paused, instances })
    }

    fn stop_instances(&self, instances: &[String], observer: &dyn Observer) -> Result<(), Failure> {
        let Some(folder) = self.context.folder.as_ref().filter(|_| !instances.is_empty()) else { return Ok(()) };
        processes::control(folder, Action::Stop, instances, observer).map(drop)
    }

    /// `None` if the group does not exist.
    fn group(&self, name: &str) -> Result<Option<Group>, Failure> {
        let id = self.group_id(name);
        let status = self.context.group_status(&self.context.owner(&id)?.group)?;
        let exists = !status.consumers.is_empty() || !status.partitions.is_empty();
        exists.then(|| self.context.group(&id)).transpose()
    }

    /// The processes of a group under `topology up`. Only client ids name a service that the manifest no longer has.
    fn instances(&self, name: &str) -> Result<Vec<String>, Failure> {
        let Some(mut group) = self.group(name)? else { return Ok(Vec::new()) };
        let members = group.status.consumers.iter().filter_map(|member| member.client_id.rsplit_once('-'));
        let services = members.map(|(service, _)| service.to_owned()).chain(group.owner.service.clone());
        let mut instances = Vec::new();
        for service in services.collect::<BTreeSet<_>>() {
            group.owner.service = Some(service);
            instances.extend(pause::supervised(self.context, &group)?.into_iter().map(|process| process.name));
        }
        Ok(instances)
    }
}

/// Sleeps, unless the user interrupts the command.
pub(super) fn pause_for(duration: Duration) -> Result<(), Failure> {
    interrupt::block_on(async {
        tokio::time::sleep(duration).await;
        Ok(())
    })
}
