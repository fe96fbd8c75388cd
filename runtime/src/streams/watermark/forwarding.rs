//! A stateless task that writes a shuffle: it has no watermark of its own, but reports its progress downstream.

use std::sync::Arc;

use super::plan::{Plan, Watermark};
use super::sequencer::Sequencer;
use super::tracker::Tracker;
use crate::client::producer::AckTracker;
use crate::engine::output::Output;
use crate::engine::queue::{RecordQueue, Records};
use crate::engine::stateless::{RecordFn, StatelessTask};
use crate::engine::task::{Lifecycle, Punctuation, Requests};
use crate::engine::{Failure, RawRecord, Task};
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::service::context::Context;
use crate::streams::resources::StreamResources;
use crate::streams::state::store::Store;
use crate::streams::sub_topology::State;

pub(crate) struct Forwarding<P> {
    source: StatelessTask<P>,
    plan: Arc<Plan>,
    resources: StreamResources,
}

/// The state of its task.
pub(crate) struct ForwardingState {
    output: Output,
    /// `None` for a record that is replayed from the DLQ, outside the order of its partition.
    tracker: Option<Tracker>,
}

struct Stateless;

impl State for Stateless {
    fn new() -> Self {
        Self
    }

    fn each(&mut self, _: &mut dyn FnMut(&'static str, &mut dyn Store)) {}
}

impl<P> Forwarding<P> {
    /// Returns the source if it writes no shuffle.
    pub(crate) fn of(source: StatelessTask<P>, resources: StreamResources) -> Result<Self, StatelessTask<P>> {
        let (inputs, stages): (_, &[Watermark<Stateless>]) = (std::slice::from_ref(&source.schemas), &[]);
        let plan = Plan::new(&resources.ends.declared, inputs, &[], stages);
        if plan.has_shuffles() { Ok(Self { source, plan: Arc::new(plan), resources }) } else { Err(source) }
    }
}

impl<P: RecordFn> Task for Forwarding<P> {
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
            return tracker.probe(raw);
        }
        self.source.apply(raw, output).await?;
        output.inherit_timestamp(raw);
        tracker.aim(raw, super::UNKNOWN);
        tracker.stamp(0, output).map_err(Failure::Handler)?;
        output.write(Some(raw), acks).await?;
        tracker.commit(&mut Stateless);
        Ok(())
    }
}

impl<P: RecordFn> Lifecycle for Forwarding<P> {
    fn needs_ends(&self) -> bool {
        true
    }

    fn open(&self, task_state: &mut ForwardingState, partition: i32, inputs: Vec<RecordQueue>) -> RecordQueue {
        let resources = &self.resources;
        let tracker =
            task_state.tracker.insert(Tracker::new(&self.plan, &resources.ends, partition, resources.horizon));
        RecordQueue::Sequenced(Box::new(Sequencer::new(inputs, tracker, false)))
    }

    fn consume(&self, raw: &RawRecord<'_>, task_state: &mut ForwardingState) {
        task_state.tracker.iter_mut().for_each(|tracker| tracker.consume(raw));
    }

    fn owes_commit(&self, task_state: &mut ForwardingState) -> bool {
        task_state.tracker.as_mut().is_some_and(Tracker::owes_markers)
    }

    async fn flush(&self, task_state: &mut ForwardingState, _: i32, acks: &mut AckTracker) -> Result<(), ServiceError> {
        let (Some(tracker), Some(producer)) = (&mut task_state.tracker, &self.source.resources.producer) else {
            return Ok(());
        };
        producer.broadcast(tracker.markers(&mut Stateless), acks).await.map_err(ServiceError::Lost)
    }
}

impl<P: RecordFn> Punctuation for Forwarding<P> {}
impl<P: RecordFn> Requests for Forwarding<P> {}
