//! A stateless task that writes a shuffle: it has no watermark of its own, but reports its progress downstream.

use std::sync::Arc;

use super::plan::Plan;
use super::sequencer::Sequencer;
use super::tracker::Tracker;
use crate::client::producer::AckTracker;
use crate::engine::failure::Attempt;
use crate::engine::output::Output;
use crate::engine::queue::merged::{Kind, Sequenced};
use crate::engine::queue::{RecordQueue, Records};
use crate::engine::stateless::StatelessTask;
use crate::engine::task::{Lifecycle, Punctuation, Requests};
use crate::engine::{Failure, RawRecord, Route, Task};
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::service::context::Context;
use crate::streams::erased::AnyState;
use crate::streams::resources::StreamResources;

pub(crate) struct Forwarding {
    source: StatelessTask,
    plan: Arc<Plan>,
    resources: StreamResources,
}

pub(crate) struct ForwardingState {
    output: Output,
    /// `None` for a record that is replayed from the DLQ, outside the order of its partition.
    tracker: Option<Tracker>,
}

impl Forwarding {
    /// The route of a stateless task, which forwards watermarks if it writes a shuffle.
    pub(crate) fn route(source: StatelessTask, resources: StreamResources) -> Arc<dyn Route> {
        let plan = Plan::new(&resources.ends.declared, std::slice::from_ref(&source.schemas), &[], &[]);
        if plan.has_shuffles() { Arc::new(Self { source, plan: Arc::new(plan), resources }) } else { Arc::new(source) }
    }

    /// Passes a record through the stages, and stamps their output.
    #[inline]
    fn apply(&self, raw: &RawRecord<'_>, output: &mut Output, tracker: &mut Tracker) -> Attempt {
        self.source.apply(raw, output)?;
        output.inherit_timestamp(raw);
        tracker.set_item_targets(raw, super::UNKNOWN);
        tracker.stamp(0, output).map_err(Failure::of_handler)
    }
}

impl Task for Forwarding {
    type State = ForwardingState;

    fn new_state(&self) -> ForwardingState {
        ForwardingState { output: self.source.new_state(), tracker: None }
    }

    fn schemas(&self) -> &TopicSchemas {
        &self.source.schemas
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn publish(&self, task_state: &mut ForwardingState) {
        self.source.publish(&mut task_state.output);
    }

    fn look_ahead(&self, records: &Records, task_state: &mut ForwardingState) {
        self.source.look_ahead(records, &mut task_state.output);
    }

    #[inline]
    fn try_process(&self, raw: &RawRecord<'_>, state: &mut ForwardingState, acks: &mut AckTracker) -> Option<Attempt> {
        let (output, tracker) = (&mut state.output, state.tracker.as_mut()?);
        if !raw.is_record() || output.enrichment.is_used() {
            return None;
        }
        if let Err(failure) = self.apply(raw, output, tracker) {
            return Some(Err(failure));
        }
        output.try_write(raw, acks)?;
        output.count_drops(&self.source.resources.metrics);
        tracker.commit_progress();
        Some(Ok(()))
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        task_state: &mut ForwardingState,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        let ForwardingState { output, tracker: Some(tracker) } = task_state else {
            return self.source.process(raw, context, &mut task_state.output, acks).await;
        };
        if !raw.is_record() {
            // The cut of a savepoint is the only end with an event time.
            if raw
                .sequence
                .map(Sequenced::item)
                .is_some_and(|item| item.kind == Kind::End && item.time != super::UNKNOWN)
            {
                tracker.set_item_targets(raw, super::UNKNOWN);
                tracker.stamp(output.staged(), output).map_err(Failure::Handler)?;
                tracker.commit_progress();
            }
            return tracker.probe(raw);
        }
        if !output.take_unwritten() {
            if output.enrichment.needs_calls() {
                Box::pin(output.enrichment.wait(raw, &self.source.schemas)).await?;
            }
            self.apply(raw, output, tracker)?;
        }
        if output.needs_write() {
            output.write(Some(raw), acks).await?;
        }
        output.count_drops(&self.source.resources.metrics);
        tracker.commit_progress();
        Ok(())
    }
}

impl Lifecycle for Forwarding {
    fn needs_ends(&self) -> bool {
        true
    }

    fn open(&self, task_state: &mut ForwardingState, partition: i32, inputs: Vec<RecordQueue>) -> RecordQueue {
        task_state.output.enable_holding();
        let tracker = task_state.tracker.insert(Tracker::new(&self.plan, &self.resources, partition));
        RecordQueue::Sequenced(Box::new(Sequencer::new(inputs, tracker, false)))
    }

    fn consume(&self, raw: &RawRecord<'_>, task_state: &mut ForwardingState) {
        task_state.tracker.iter_mut().for_each(|tracker| tracker.consume(raw));
    }

    fn needs_commit(&self, task_state: &mut ForwardingState) -> bool {
        task_state.tracker.as_mut().is_some_and(Tracker::needs_markers)
    }

    async fn flush(&self, task_state: &mut ForwardingState, _: i32, acks: &mut AckTracker) -> Result<(), ServiceError> {
        task_state.output.release(acks).await.map_err(ServiceError::Lost)?;
        let (Some(tracker), Some(producer)) = (&mut task_state.tracker, &self.source.resources.producer) else {
            return Ok(());
        };
        producer.broadcast(tracker.markers(&mut AnyState::stateless()), acks).await.map_err(ServiceError::Lost)
    }
}

impl Punctuation for Forwarding {}
impl Requests for Forwarding {}
