//! Measures the CPU and memory usage of process groups.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::all_pids;

/// The resource usage of a process group.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Usage {
    /// CPU usage between two samples, as a percentage of one core. It exceeds 100 if several threads are busy.
    pub cpu_percent: f64,
    /// Resident memory in bytes. Shared memory counts once for each member of the group.
    pub resident_bytes: u64,
}

/// The sampling interval of [`Usage::cpu_percent`].
pub const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);

/// Totals per process group at one moment.
#[derive(Debug)]
pub(crate) struct Sample {
    at: Instant,
    groups: BTreeMap<u32, (Duration, u64)>,
}

impl Sample {
    pub(crate) fn take() -> Self {
        let mut groups: BTreeMap<u32, (Duration, u64)> = BTreeMap::new();
        for process in all_pids().unwrap_or_default().into_iter().filter_map(|pid| host::current().process(pid)) {
            let (cpu_time, resident_bytes) = groups.entry(process.group).or_default();
            *cpu_time += process.cpu_time;
            *resident_bytes += process.resident_bytes;
        }
        Self { at: Instant::now(), groups }
    }

    /// The usage of the group of `leader` between `earlier` and this sample.
    pub(crate) fn usage_since(&self, earlier: &Self, leader: u32) -> Option<Usage> {
        let (cpu_time, resident_bytes) = *self.groups.get(&leader)?;
        let before = earlier.groups.get(&leader).map_or(cpu_time, |(cpu_time, _)| *cpu_time);
        let elapsed = self.at.duration_since(earlier.at).as_secs_f64().max(0.001);
        Some(Usage { cpu_percent: 100.0 * cpu_time.saturating_sub(before).as_secs_f64() / elapsed, resident_bytes })
    }
}
