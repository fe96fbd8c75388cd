//! The watermarks that one task publishes for `/metrics` and `/ready`, and what it waits for.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use super::plan::Plan;
use super::{UNBOUNDED, UNKNOWN};
use crate::service::metrics::watermarks::{StageWatermark, Wait, WatermarkSource};

pub(super) use crate::service::metrics::watermarks::{Cause, Holder, WaitReason};

pub(crate) struct Report {
    plan: Arc<Plan>,
    partition: i32,
    /// The watermark of each stage.
    watermarks: Vec<AtomicI64>,
    /// For each input, the upstream task that holds back its watermark.
    holders: Mutex<Vec<Option<Holder>>>,
    waits: Mutex<Vec<Wait>>,
    /// The next event time at which a stage has a result to emit.
    pub(super) due: AtomicI64,
    /// For each output, the complete position for its next marker, or `UNKNOWN`.
    pub(super) complete: Vec<AtomicI64>,
}

impl Report {
    pub(super) fn new(plan: &Arc<Plan>, partition: i32) -> Self {
        let holders =
            plan.inputs.iter().map(|input| Some(Holder { watermark: UNKNOWN, topic: input.schemas.topic, partition }));
        let watermarks = plan.stages.iter().map(|_| AtomicI64::new(UNKNOWN)).collect();
        let (holders, due) = (Mutex::new(holders.collect()), AtomicI64::new(UNBOUNDED));
        let complete = plan.outputs.iter().map(|_| AtomicI64::new(UNKNOWN)).collect();
        Self { plan: Arc::clone(plan), partition, watermarks, holders, waits: Mutex::default(), due, complete }
    }

    pub(super) fn set_waits(&self, waits: Vec<Wait>) {
        *self.waits.lock().unwrap_or_else(PoisonError::into_inner) = waits;
    }

    pub(super) fn set_watermark(&self, stage: usize, watermark: i64) {
        self.watermarks[stage].fetch_max(watermark, Ordering::Relaxed);
    }

    pub(super) fn set_holders(&self, holders: impl Iterator<Item = Option<Holder>>) {
        let mut all = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter_mut().zip(holders).for_each(|(known, holder)| *known = holder);
    }
}

impl WatermarkSource for Report {
    fn waits(&self) -> Vec<Wait> {
        self.waits.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn rows(&self) -> Vec<StageWatermark> {
        let holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        let row = |(stage, watermark): (&super::plan::StagePlan, &AtomicI64)| StageWatermark {
            stage: stage.name,
            partition: self.partition,
            watermark: Some(watermark.load(Ordering::Relaxed)).filter(|watermark| *watermark > UNKNOWN),
            holder: stage.upstream.inputs.iter().filter_map(|input| holders[*input]).min(),
        };
        self.plan.stages.iter().zip(&self.watermarks).map(row).collect()
    }
}
