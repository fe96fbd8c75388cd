//! Follows one service instance from scrape to scrape, and turns its counters into rates.
//!
//! Rates are computed per instance and only between two consecutive scrapes. An instance that appears or returns
//! therefore contributes nothing until its second scrape, instead of its whole lifetime at once.

use std::collections::VecDeque;

use monitoring::{InstanceReport, InstanceScrape};

use super::exposition::{Counts, Exposition};
use crate::units::float;

/// The window over which rates are averaged.
const WINDOW_MS: u64 = 60_000;

#[derive(Debug)]
pub(crate) struct Instance {
    /// The name of the process under `topology up`, or else the address.
    pub(crate) name: String,
    pub(crate) address: String,
    /// When `topology up` started the instance; `None` for an instance at a configured address.
    pub(crate) started_at: Option<u64>,
    /// The last response, or why the last scrape failed.
    pub(crate) report: Result<InstanceReport, String>,
    /// The time and the metrics of the last successful scrape.
    pub(super) last: Option<(u64, Exposition)>,
    intervals: VecDeque<Interval>,
}

/// The increase of the counters between two scrapes.
#[derive(Debug)]
struct Interval {
    start_ms: u64,
    end_ms: u64,
    increase: Counts,
}

/// The period over which a rate is averaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Period {
    LastScrape,
    LastMinute,
}

impl Instance {
    pub(super) fn new(name: String) -> Self {
        let report = Err(String::new());
        Self { name, address: String::new(), started_at: None, report, last: None, intervals: VecDeque::new() }
    }

    /// Adds a scrape, and returns whether the instance has restarted since it last responded.
    pub(super) fn update(&mut self, scrape: InstanceScrape) -> bool {
        let InstanceScrape { address, started_at, at_ms, report, .. } = scrape;
        let is_consecutive = self.report.is_ok() && report.is_ok();
        let is_same_process = self.started_at == started_at;
        (self.address, self.started_at, self.report) = (address, started_at, report);
        self.intervals.retain(|interval| is_consecutive && interval.end_ms + WINDOW_MS > at_ms);
        let Ok(report) = &self.report else { return false };
        let metrics = Exposition::parse(&report.metrics);
        let mut has_restarted = false;
        if let Some((start_ms, earlier)) = self.last.take() {
            let increase = metrics.counts.since(&earlier.counts).filter(|_| is_same_process);
            has_restarted = increase.is_none();
            if is_consecutive && start_ms < at_ms {
                // After a restart, everything that the new process has counted happened in this interval.
                let increase = increase.unwrap_or_else(|| metrics.counts.clone());
                self.intervals.push_back(Interval { start_ms, end_ms: at_ms, increase });
            }
        }
        self.last = Some((at_ms, metrics));
        has_restarted
    }

    /// The current metrics; `None` while the instance is unreachable.
    pub(crate) fn metrics(&self) -> Option<&Exposition> {
        self.last.as_ref().filter(|_| self.report.is_ok()).map(|(_, metrics)| metrics)
    }

    /// The time of the last successful scrape, in milliseconds since 1970.
    pub(crate) fn responded_at(&self) -> Option<u64> {
        self.last.as_ref().map(|(at_ms, _)| *at_ms)
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.metrics().is_some_and(|metrics| metrics.is_ready)
    }

    /// The increase of each counter per second; `None` until two consecutive scrapes have succeeded.
    pub(crate) fn rates(&self, period: Period) -> Option<Counts> {
        let count = if period == Period::LastScrape { 1 } else { self.intervals.len() };
        let intervals = self.intervals.iter().rev().take(count);
        let elapsed_ms: u64 = intervals.clone().map(|interval| interval.end_ms - interval.start_ms).sum();
        let mut rates = (elapsed_ms > 0).then(Counts::default)?;
        intervals.for_each(|interval| rates.add(&interval.increase, 1000.0 / float(elapsed_ms)));
        Some(rates)
    }
}
