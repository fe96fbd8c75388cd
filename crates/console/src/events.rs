//! Broker failures, restarts, rebalances and applies of the last day. Charts mark them, so that a rise in lag can be
//! traced to its cause.

use std::collections::{BTreeMap, VecDeque};

use monitoring::Sample;
use provision::GroupStatus;
use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};

use crate::history::DAY_MS;

/// The limit over all subjects. The limit per subject keeps a crash loop from evicting the events of other subjects.
const CAPACITY: usize = 5_000;
const CAPACITY_PER_SUBJECT: usize = 100;

/// Events of the same kind and subject that are less than this far apart are merged.
const MERGE_MS: u64 = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum EventKind {
    Restart,
    Rebalance,
    Apply,
    BrokerDown,
    BrokerUp,
}

impl EventKind {
    pub(crate) fn is_of_broker(self) -> bool {
        matches!(self, Self::BrokerDown | Self::BrokerUp)
    }
}

/// Something that can explain a change in a chart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Event {
    /// Milliseconds since 1970.
    pub(crate) at_ms: u64,
    pub(crate) kind: EventKind,
    /// The service or the group; empty if the event concerns the whole system.
    pub(crate) subject: String,
    /// A phrase, such as `billing restarted`.
    pub(crate) text: String,
}

/// The events, oldest first.
#[derive(Debug, Default)]
pub(crate) struct Events(VecDeque<Event>);

impl Events {
    /// Adds an event, unless it is already known.
    pub(crate) fn add(&mut self, event: Event) {
        let is_alike = |known: &Event| known.kind == event.kind && known.subject == event.subject;
        // The text of an apply changes while it runs.
        let is_same = |known: &Event| match event.kind {
            EventKind::Apply => known.at_ms == event.at_ms,
            EventKind::BrokerDown | EventKind::BrokerUp => known.at_ms == event.at_ms && known.text == event.text,
            EventKind::Rebalance => known.at_ms.abs_diff(event.at_ms) < MERGE_MS,
            EventKind::Restart => known.at_ms.abs_diff(event.at_ms) < MERGE_MS && known.text == event.text,
        };
        if let Some(known) = self.0.iter_mut().find(|known| is_alike(known) && is_same(known)) {
            if event.kind == EventKind::Apply {
                known.text = event.text;
            }
            return;
        }
        if self.0.iter().filter(|known| is_alike(known)).count() >= CAPACITY_PER_SUBJECT {
            self.0.iter().position(is_alike).and_then(|oldest| self.0.remove(oldest));
        }
        self.0.insert(self.0.partition_point(|known| known.at_ms <= event.at_ms), event);
        let newest = self.0.back().map_or(0, |last| last.at_ms);
        while self.0.len() > CAPACITY || self.0.front().is_some_and(|first| first.at_ms + DAY_MS < newest) {
            self.0.pop_front();
        }
    }

    /// The events since a time, oldest first.
    pub(crate) fn since(&self, at_ms: u64) -> impl DoubleEndedIterator<Item = &Event> {
        self.0.range(self.0.partition_point(|event| event.at_ms < at_ms)..)
    }
}

/// The restarts and rebalances that happened between two polls.
pub(crate) fn changes<'a>(at_ms: u64, before: &'a Sample, after: &'a Sample) -> impl Iterator<Item = Event> + 'a {
    let processes = |sample: &'a Sample| {
        sample.processes.iter().flat_map(|status| &status.processes).map(|process| &process.record)
    };
    let started: BTreeMap<&String, u64> =
        processes(before).filter_map(|old| Some((&old.name, old.started_at?))).collect_map();
    let restarts = processes(after).filter_map(move |record| {
        let at_ms = record.started_at.filter(|at| started.get(&record.name).is_some_and(|earlier| earlier != at))?;
        // The restart of a broker or the registry concerns every service.
        let subject = record.service.clone().unwrap_or_default();
        Some(Event { at_ms, kind: EventKind::Restart, subject, text: format!("{} restarted", record.name) })
    });
    let groups = |sample: &'a Sample| sample.groups.iter().flatten().filter(|status| status.problem.is_none());
    let earlier: BTreeMap<&String, &GroupStatus> = groups(before).map(|status| (&status.group, status)).collect_map();
    let rebalances = groups(after).filter_map(move |new| {
        let old = earlier.get(&new.group)?;
        let is_rebalancing = |status: &GroupStatus| status.state.contains("Rebalanc") || status.state == "Reconciling";
        let text = if old.members != new.members {
            format!("{} went from {} to {} members", new.group, old.members, new.members)
        } else if old.consumers != new.consumers || (is_rebalancing(new) && !is_rebalancing(old)) {
            format!("{} rebalanced", new.group)
        } else {
            return None;
        };
        Some(Event { at_ms, kind: EventKind::Rebalance, subject: new.group.clone(), text })
    });
    restarts.chain(rebalances)
}
