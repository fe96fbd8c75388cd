//! Counts the records that each stage of a flow receives.
//!
//! Each task counts in plain integers and adds them to the service's metrics after each batch, so a stage costs no
//! atomic operation per record.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use super::metrics::Metrics;

/// The counts of one task that are not yet published.
#[derive(Debug, Default)]
pub(crate) struct StageCounts(Vec<Count>);

#[derive(Debug)]
struct Count {
    records: u64,
    published: Arc<AtomicU64>,
}

impl StageCounts {
    pub(crate) fn new(stages: &[&'static str], metrics: &Metrics) -> Self {
        Self(stages.iter().map(|stage| Count { records: 0, published: metrics.stage(stage) }).collect())
    }

    /// Counts a record for the stage with this index.
    #[inline]
    pub(crate) fn count(&mut self, stage: usize) {
        if let Some(count) = self.0.get_mut(stage) {
            count.records += 1;
        }
    }

    pub(crate) fn publish(&mut self) {
        for count in self.0.iter_mut().filter(|count| count.records > 0) {
            count.published.fetch_add(std::mem::take(&mut count.records), Relaxed);
        }
    }
}

impl Drop for StageCounts {
    fn drop(&mut self) {
        self.publish();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_tasks_together_count_every_record() {
        let metrics = Metrics::new();
        let mut tasks = [(); 2].map(|()| StageCounts::new(&["orders", "large"], &metrics));
        for task in &mut tasks {
            [0, 0, 1, 7].into_iter().for_each(|stage| task.count(stage));
        }
        tasks[0].publish();
        drop(tasks);
        let text = metrics.text();
        for line in
            ["topology_stage_records_total{stage=\"large\"} 2", "topology_stage_records_total{stage=\"orders\"} 4"]
        {
            assert!(text.lines().any(|found| found == line), "{line} is missing in\n{text}");
        }
    }
}
