//! Advances the time of a task that receives no records.

use std::time::Duration;

use super::{StreamTask, StreamTaskState};
use crate::client::producer::AckTracker;
use crate::engine::Failure;
use crate::engine::offline::StoreWatermarks;
use crate::engine::task::Punctuation;
use crate::record::time;

impl Punctuation for StreamTask {
    fn punctuates(&self) -> bool {
        self.idle.is_some()
    }

    async fn punctuate(
        &self,
        idle_time: Duration,
        task_state: &mut StreamTaskState,
        acks: &mut AckTracker,
    ) -> Result<bool, Failure> {
        let Some((idle, tick)) = &self.idle else { return Ok(false) };
        if task_state.tracker.expire(&mut task_state.stores.state) {
            return Ok(true);
        }
        let elapsed = time::milliseconds(idle_time).saturating_sub(time::milliseconds(*idle));
        let Some(tick) = tick else {
            task_state.tracker.set_idle_targets(elapsed);
            return self.emit_due(task_state, acks, |task_state| self.advance(task_state)).await;
        };
        if task_state.latest == i64::MIN {
            return Ok(false);
        }
        let time = task_state.latest.saturating_add(elapsed);
        let tick = |task_state: &mut StreamTaskState| {
            tick(time, &mut task_state.stores.state, &mut task_state.output).map_err(Failure::Handler)
        };
        self.emit_due(task_state, acks, tick).await
    }

    fn limit_watermarks(&self, reached: StoreWatermarks<'_>, task_state: &mut StreamTaskState) {
        task_state.tracker.set_ceilings(&self.state_type.changelogs(), reached);
    }

    fn missed_lookups(&self, changelog: &str, task_state: &mut StreamTaskState) -> u64 {
        let mut count = 0;
        task_state.stores.state.each(&mut |name, store| {
            if name == changelog {
                count = store.missed_lookups();
            }
        });
        count
    }

    async fn catch_up(
        &self,
        reached: StoreWatermarks<'_>,
        task_state: &mut StreamTaskState,
        acks: &mut AckTracker,
    ) -> Result<bool, Failure> {
        let mut of_store = Vec::new();
        task_state.stores.state.each(&mut |changelog, _| of_store.push(reached(changelog)));
        task_state.tracker.set_store_targets(&of_store);
        self.emit_due(task_state, acks, |task_state| self.advance(task_state)).await
    }
}
