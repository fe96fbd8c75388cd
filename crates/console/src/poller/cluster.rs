//! The state of brokers and replicas, which every page and `/metrics` take from here.
//!
//! The liveness poll notices a failure first, but knows only the brokers that it has seen. The layout names every broker
//! that has a replica.

use std::collections::BTreeSet;
use std::sync::Arc;

use provision::observed::{BrokerLiveness, Partition};
use provision::{ClusterLiveness, Layout};

use super::PolledState;
use crate::clock::now;
use crate::events::{Event, EventKind};
use crate::freshness::Source;

/// A shared layout, or why it is unavailable.
pub(crate) type SharedLayout = Arc<Result<Layout, String>>;

/// The numbers of degraded partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Replication {
    pub(crate) offline: usize,
    pub(crate) under_replicated: usize,
}

impl Replication {
    pub(crate) fn of<'a>(partitions: impl IntoIterator<Item = &'a Partition>) -> Self {
        partitions.into_iter().fold(Self::default(), |sum, partition| Self {
            offline: sum.offline + usize::from(partition.leader.is_none()),
            under_replicated: sum.under_replicated + usize::from(partition.is_under_replicated()),
        })
    }
}

/// The two observations that are combined into [`PolledState::liveness`].
#[derive(Debug, Default)]
pub(super) struct BrokerObservations {
    responses: ClusterLiveness,
    /// The brokers that had replicas but were not live, in the last layout that could be read.
    missing: BTreeSet<i32>,
}

impl PolledState {
    /// The layout, unless its last poll failed.
    pub(crate) fn layout(&self) -> Option<&Layout> {
        self.layout.as_ref().as_ref().ok()
    }

    pub(crate) fn replication(&self) -> Option<Replication> {
        Some(Replication::of(self.layout()?.partitions()))
    }

    /// The number of brokers that are up, and the number that should be; `None` if no broker is known.
    pub(crate) fn broker_counts(&self) -> Option<(usize, usize)> {
        let brokers = &self.liveness.brokers;
        (!brokers.is_empty()).then(|| (brokers.iter().filter(|broker| broker.problem.is_none()).count(), brokers.len()))
    }

    pub(crate) fn broker(&self, id: i32) -> Option<&BrokerLiveness> {
        self.liveness.brokers.iter().find(|broker| broker.id == id)
    }

    /// Whether every known broker is down.
    pub(crate) fn is_cluster_down(&self) -> bool {
        self.broker_counts().is_some_and(|(up, _)| up == 0)
    }

    pub(super) fn record_liveness(&mut self, responses: ClusterLiveness) {
        let responding = |liveness: &ClusterLiveness| -> Vec<i32> {
            liveness.brokers.iter().filter(|broker| broker.problem.is_none()).map(|broker| broker.id).collect()
        };
        let is_first = self.freshness.of(Source::Liveness).age_ms.is_none();
        if !is_first && responding(&self.brokers.responses) != responding(&responses) {
            self.freshness.note_broker_change();
        }
        self.brokers.responses = responses;
        self.update_brokers();
    }

    pub(super) fn record_layout(&mut self, layout: Result<Layout, String>) {
        if let Ok(layout) = &layout {
            self.throughput.record_layout(&mut self.series, now(), layout);
            self.brokers.missing = layout.missing_brokers();
        } else {
            // Without a layout, only a response can show that a broker has returned.
            let BrokerObservations { responses, missing } = &mut self.brokers;
            missing.retain(|id| !responses.brokers.iter().any(|broker| broker.id == *id && broker.problem.is_none()));
        }
        self.layout = Arc::new(layout);
        self.update_brokers();
    }

    /// Combines the observations, and marks every broker that has failed or returned.
    fn update_brokers(&mut self) {
        let mut liveness = self.brokers.responses.clone();
        if liveness.brokers.is_empty() {
            // A system need not check its brokers.
            let listed = self.layout().into_iter().flat_map(|layout| &layout.brokers);
            liveness.brokers.extend(listed.map(|broker| {
                let address = format!("{}:{}", broker.host, broker.port);
                BrokerLiveness { id: broker.id, address, problem: None, silent_ms: 0 }
            }));
            liveness.brokers.sort_by_key(|broker| broker.id);
        }
        liveness.add_missing(self.brokers.missing.iter().copied());
        for broker in &liveness.brokers {
            let is_up = broker.problem.is_none();
            if self.broker(broker.id).is_none_or(|before| before.problem.is_none() == is_up) {
                continue;
            }
            let (kind, verb) =
                if is_up { (EventKind::BrokerUp, "returned") } else { (EventKind::BrokerDown, "failed") };
            let text = format!("broker {} {verb}", broker.id);
            self.events.add(Event { at_ms: now(), kind, subject: String::new(), text });
            self.freshness.note_broker_change();
        }
        self.liveness = liveness;
    }
}
