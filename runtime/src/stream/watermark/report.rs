//! The watermark of each stage, and the input that holds it back, for `/metrics` and `/ready`.

use std::fmt::{self, Write as _};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use serde_json::{Value, json};

use super::UNKNOWN;
use super::plan::Plan;

/// A partition that limits a watermark: an input of the task, or the input of an upstream task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Holder {
    pub(super) watermark: i64,
    pub(super) topic: &'static str,
    pub(super) partition: i32,
}

/// What one task reports.
pub(crate) struct Report {
    plan: Arc<Plan>,
    partition: i32,
    /// By stage.
    watermarks: Vec<AtomicI64>,
    /// By input.
    holders: Mutex<Vec<Option<Holder>>>,
}

impl Report {
    pub(super) fn new(plan: &Arc<Plan>, partition: i32) -> Self {
        let holders =
            plan.inputs.iter().map(|input| Some(Holder { watermark: UNKNOWN, topic: input.schemas.topic, partition }));
        let watermarks = plan.stages.iter().map(|_| AtomicI64::new(UNKNOWN)).collect();
        Self { plan: Arc::clone(plan), partition, watermarks, holders: Mutex::new(holders.collect()) }
    }

    pub(super) fn set_watermark(&self, stage: usize, watermark: i64) {
        self.watermarks[stage].fetch_max(watermark, Ordering::Relaxed);
    }

    pub(super) fn set_holders(&self, holders: impl Iterator<Item = Option<Holder>>) {
        let mut all = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter_mut().zip(holders).for_each(|(known, holder)| *known = holder);
    }

    fn rows(&self) -> Vec<Row> {
        let holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        let row = |(stage, watermark): (&super::plan::StagePlan, &AtomicI64)| Row {
            stage: stage.name,
            partition: self.partition,
            watermark: Some(watermark.load(Ordering::Relaxed)).filter(|watermark| *watermark > UNKNOWN),
            holder: stage.upstream.inputs.iter().filter_map(|input| holders[*input]).min(),
        };
        self.plan.stages.iter().zip(&self.watermarks).map(row).collect()
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    stage: &'static str,
    partition: i32,
    watermark: Option<i64>,
    holder: Option<Holder>,
}

/// The reports of the tasks that an instance runs.
#[derive(Debug, Default)]
pub(crate) struct Reports(Mutex<Vec<Weak<Report>>>);

impl Reports {
    /// Shows a report for as long as its task runs.
    pub(crate) fn add(&self, report: &Arc<Report>) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|report| report.strong_count() > 0);
        all.push(Arc::downgrade(report));
    }

    fn rows(&self) -> Vec<Row> {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut rows: Vec<Row> = all.iter().filter_map(Weak::upgrade).flat_map(|report| report.rows()).collect();
        rows.sort_unstable();
        rows
    }

    /// The field `watermarks` of `/ready`.
    pub(crate) fn to_json(&self) -> Value {
        let document = |Row { stage, partition, watermark, holder }: Row| {
            let holder = holder.map(|holder| json!({ "topic": holder.topic, "partition": holder.partition }));
            json!({ "stage": stage, "partition": partition, "watermark": watermark, "held_by": holder })
        };
        self.rows().into_iter().map(document).collect()
    }

    /// The gauges of `/metrics`.
    pub(crate) fn write(&self, out: &mut String) -> fmt::Result {
        const SECONDS: &str = "topology_watermark_seconds";
        const HELD_BY: &str = "topology_watermark_held_by";
        let rows = self.rows();
        crate::metrics::header(out, SECONDS, "gauge", "The watermark of a stage in a partition, as Unix time.")?;
        for Row { stage, partition, watermark, .. } in &rows {
            let Some(watermark) = watermark else { continue };
            writeln!(out, "{SECONDS}{{stage=\"{stage}\",partition=\"{partition}\"}} {}", *watermark as f64 / 1000.0)?;
        }
        crate::metrics::header(
            out,
            HELD_BY,
            "gauge",
            "1 for the input partition that holds back the watermark of a stage.",
        )?;
        for Row { stage, partition, holder, .. } in &rows {
            let Some(Holder { topic, partition: number, .. }) = holder else { continue };
            let labels =
                format!("stage=\"{stage}\",partition=\"{partition}\",topic=\"{topic}\",topic_partition=\"{number}\"");
            writeln!(out, "{HELD_BY}{{{labels}}} 1")?;
        }
        Ok(())
    }
}
