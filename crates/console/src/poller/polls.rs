//! Reads each source from the system, and stores the result. A failure replaces the previous result.

use std::mem;
use std::sync::Arc;
use std::time::Instant;

use provision::claims::CLAIMS_TOPIC;
use provision::lag::GroupBacklog;
use topology::internal::ir::{FailureRole, Reading, Service, Then, Topology};

use super::{PolledState, Poller, lock};
use crate::clock::now;
use crate::events::{Event, EventKind};
use crate::freshness::{Outcome, Source};
use crate::history::DAY_MS;

impl Poller {
    pub(super) fn poll(&self, source: Source) -> Outcome {
        let started = Instant::now();
        let has_succeeded = match source {
            Source::Groups => return self.sample(),
            Source::Liveness => self.check_brokers(),
            Source::Comparison => self.compare(),
            Source::Layout => self.read_layout(),
            Source::DeadLetters => self.count_dead_letters(),
            Source::Services => self.scrape(),
            Source::Applies => self.mark_applies(),
            Source::Connectors => self.read_connectors(),
        };
        if has_succeeded { Outcome::Read(started.elapsed()) } else { Outcome::Failed }
    }

    /// Reads the saved list of muted groups, which another console may have changed, and saves this console's changes.
    /// If that fails, they apply until the console stops.
    pub(crate) fn sync_muted_groups(&self) {
        let _saving = lock(&self.saving);
        let Some(cluster_id) = self.polled().muted.cluster_id.clone() else { return };
        let has_changes = !self.polled().muted.unsaved.is_empty();
        let locked = has_changes.then(|| self.system.lock_muted_groups(&cluster_id));
        let saved = self.system.load_muted_groups(&cluster_id);
        let mut polled = self.polled();
        // A first change that has arrived meanwhile is saved by the call that follows it.
        let (Some(text), Some(locked)) = (polled.muted.merge(saved.as_deref()), locked) else { return };
        let changes = mem::take(&mut polled.muted.unsaved);
        drop(polled);
        let problem = locked.and_then(|_lock| self.system.save_muted_groups(&cluster_id, &text)).err();
        let muted = &mut self.polled().muted;
        if problem.is_some() {
            muted.unsaved.extend(changes);
        }
        muted.problem = problem;
    }

    fn sample(&self) -> Outcome {
        // A sample that is older than a mute could end it.
        self.sync_muted_groups();
        let (sample, report) = self.system.sample();
        let (took, has_failed) = (sample.took, sample.groups.is_err() || report.listing_problem.is_some());
        let mut polled = self.polled();
        let line = polled.record_groups(sample, report);
        let PolledState { muted, sample, report, .. } = &mut *polled;
        let verdicts = report.groups.iter().map(GroupBacklog::verdict);
        let has_unmuted = muted.unmute_active(sample.groups.iter().flatten().zip(verdicts));
        drop(polled);
        if let Some(line) = line {
            self.system.remember(&line);
        }
        if has_unmuted {
            self.sync_muted_groups();
        }
        if has_failed { Outcome::Failed } else { Outcome::Read(took) }
    }

    fn check_brokers(&self) -> bool {
        let responses = self.system.pulse();
        self.polled().record_liveness(responses);
        true
    }

    fn compare(&self) -> bool {
        let (comparison, topology) = (self.system.compare().map(Arc::new), self.system.topology());
        let mut polled = self.polled();
        (polled.comparison, polled.topology) = (comparison, topology);
        polled.comparison.is_ok()
    }

    fn read_layout(&self) -> bool {
        let layout = self.system.layout();
        if layout.as_ref().is_ok_and(|layout| self.polled().muted.select(&layout.cluster_id)) {
            self.sync_muted_groups();
        }
        let has_succeeded = layout.is_ok();
        self.polled().record_layout(layout);
        has_succeeded
    }

    fn count_dead_letters(&self) -> bool {
        let Some(topology) = self.system.topology() else { return true };
        // Counting creates a client, and looks up the dead-letter topic of each service with requests of its own.
        if self.polled().has_no_dead_letter_queue(&topology) {
            return true;
        }
        let queues = self.system.dead_letters();
        let mut polled = self.polled();
        polled.has_more_dead_letters = queues.iter().flatten().any(|queue| !queue.is_whole);
        polled.dead_letters = queues.map(|queues| queues.iter().map(|queue| queue.waiting).sum());
        polled.dead_letters.is_ok()
    }

    fn scrape(&self) -> bool {
        let (topology, scrapes) = (self.system.topology(), self.system.scrape());
        let PolledState { instances, events, series, .. } = &mut *self.polled();
        instances.update(scrapes, events);
        if let Some(topology) = topology {
            instances.record(&topology, series, now());
        }
        true
    }

    fn read_connectors(&self) -> bool {
        let connectors = self.system.connectors().map(Arc::from);
        let mut polled = self.polled();
        polled.connectors = connectors;
        polled.connectors.is_ok()
    }

    fn mark_applies(&self) -> bool {
        // Reading the runs opens a second connection, with its own copy of the metadata of every topic.
        if !self.polled().layout().is_some_and(|layout| layout.topics.contains_key(CLAIMS_TOPIC)) {
            return true;
        }
        let Ok(applies) = self.system.applies() else { return false };
        let events = &mut self.polled().events;
        for apply in applies.into_iter().filter(|apply| apply.at_ms + DAY_MS > now()) {
            events.add(Event {
                at_ms: apply.at_ms,
                kind: EventKind::Apply,
                subject: String::new(),
                text: apply.summary,
            });
        }
        true
    }
}

impl PolledState {
    /// Whether the last count found nothing, and no service has a dead-letter topic in the manifest or on the cluster.
    /// The count is needed because the layout omits the topics that the principal may not describe.
    fn has_no_dead_letter_queue(&self, topology: &Topology) -> bool {
        let Some(layout) = self.layout() else { return false };
        let has_queue = |reading: &Reading| {
            let topic = format!("{}{}", reading.group, FailureRole::DeadLetters.suffix());
            reading.on_error.then == Then::DeadLetter || layout.topics.contains_key(&topic)
        };
        self.dead_letters == Ok(0)
            && !self.has_more_dead_letters
            && self.freshness.of(Source::Layout).is_current()
            && !topology.services.iter().filter_map(Service::reading).any(has_queue)
    }
}
