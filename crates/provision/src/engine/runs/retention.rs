//! Decides which runs a cluster retains.
//!
//! Every plan downloads the whole history, so it must stay small. Each manifest has an allowance in each environment,
//! which no other can use up. The newest runs of the cluster are retained as well.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::model::run::Purpose;

const OF_CLUSTER: Allowance = Allowance { runs: 50, steps: 20_000, is_used: false };
const OF_ENVIRONMENT: Allowance = Allowance { runs: 10, steps: 1000, is_used: false };
/// The number of allowances. They go to the environments that ran most recently.
const MAX_ENVIRONMENTS: usize = 1000;
/// How long a destroyed environment has its allowance, so that those of short-lived environments do not accumulate.
const AFTER_DESTROY_MS: i64 = 30 * 24 * 3_600_000;

/// The fields of a run's first record that decide about its retention.
#[derive(Debug, Default, Deserialize)]
pub(super) struct RunSummary {
    manifest: String,
    environment: Option<String>,
    purpose: Option<Purpose>,
    at: i64,
    steps: usize,
}

/// Admits runs, the newest first.
#[derive(Debug)]
pub(super) struct Retention {
    now: i64,
    of_cluster: Allowance,
    of_environments: BTreeMap<(String, Option<String>), Allowance>,
}

/// How many more runs and steps are retained. The first run is retained whatever its size.
#[derive(Clone, Copy, Debug)]
struct Allowance {
    runs: usize,
    steps: usize,
    is_used: bool,
}

impl Retention {
    /// The retention at the time `now`, in epoch milliseconds.
    pub(super) fn at(now: i64) -> Self {
        Self { now, of_cluster: OF_CLUSTER, of_environments: BTreeMap::new() }
    }

    /// Whether the next older run is retained.
    pub(super) fn admits(&mut self, run: RunSummary) -> bool {
        let is_gone = run.purpose == Some(Purpose::Destroy) && self.now.saturating_sub(run.at) > AFTER_DESTROY_MS;
        let has_allowance = !is_gone && self.of_environments.len() < MAX_ENVIRONMENTS;
        let new = if has_allowance { OF_ENVIRONMENT } else { Allowance { runs: 0, ..OF_ENVIRONMENT } };
        let is_reserved = self.of_environments.entry((run.manifest, run.environment)).or_insert(new).take(run.steps);
        self.of_cluster.take(run.steps) || is_reserved
    }
}

impl Allowance {
    /// Deducts a run. After one that does not fit, none does, so that the history has no gap.
    fn take(&mut self, steps: usize) -> bool {
        let fits = self.runs > 0 && (!self.is_used || steps <= self.steps);
        *self =
            Self { runs: if fits { self.runs - 1 } else { 0 }, steps: self.steps.saturating_sub(steps), is_used: true };
        fits
    }
}
