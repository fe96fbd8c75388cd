//! A stateless task that writes a shuffle: it has no watermark of its own, but reports its progress downstream.

use std::sync::Arc;

use super::plan::{Plan, Watermark};
use super::sequencer::Sequencer;
use super::tracker::Tracker;
use crate::context::Context;
use crate::group::supply::{Records, Supply};
use crate::group::{Failure, Handle, Raw};
use crate::output::Output;
use crate::processor::{Pass, Source};
use crate::producer::Tally;
use crate::schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::stream::part::State;
use crate::stream::store::Store;

pub(crate) struct Forwarding<P> {
    source: Source<P>,
    plan: Arc<Plan>,
}

/// What its task has.
pub(crate) struct Scratch {
    output: Output,
    /// None for a record that is replayed from the dead letters, outside the order of its partition.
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
    #[expect(clippy::result_large_err, reason = "it is called once for each topic")]
    pub(crate) fn of(source: Source<P>) -> Result<Self, Source<P>> {
        let (inputs, stages): (_, &[Watermark<Stateless>]) = (std::slice::from_ref(&source.schemas), &[]);
        let plan = Plan::new(&source.fittings.ends.declared, inputs, &[], stages);
        if plan.has_shuffles() { Ok(Self { source, plan: Arc::new(plan) }) } else { Err(source) }
    }
}

impl<P: Pass> Handle for Forwarding<P> {
    type Scratch = Scratch;

    fn scratch(&self) -> Scratch {
        Scratch { output: self.source.scratch(), tracker: None }
    }

    fn schemas(&self) -> &TopicSchemas {
        &self.source.schemas
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn needs_ends(&self) -> bool {
        true
    }

    fn open(&self, scratch: &mut Scratch, partition: i32, inputs: Vec<Supply>) -> Supply {
        let fittings = &self.source.fittings;
        let tracker = scratch.tracker.insert(Tracker::new(&self.plan, &fittings.ends, partition, fittings.horizon));
        Supply::Sequenced(Box::new(Sequencer::new(inputs, tracker)))
    }

    fn publish(&self, scratch: &mut Scratch) {
        self.source.publish(&mut scratch.output);
    }

    fn look_ahead(&self, records: &Records, scratch: &mut Scratch) {
        self.source.look_ahead(records, &mut scratch.output);
    }

    fn consume(&self, raw: &Raw<'_>, scratch: &mut Scratch) {
        scratch.tracker.iter_mut().for_each(|tracker| tracker.consume(raw));
    }

    fn owes_commit(&self, scratch: &mut Scratch) -> bool {
        scratch.tracker.as_mut().is_some_and(Tracker::owes_markers)
    }

    async fn finish(&self, scratch: &mut Scratch, _: i32, tally: &mut Tally) -> Result<(), ServiceError> {
        let (Some(tracker), Some(producer)) = (&mut scratch.tracker, &self.source.fittings.producer) else {
            return Ok(());
        };
        producer.broadcast(tracker.markers(&mut Stateless), tally).await.map_err(ServiceError::Lost)
    }

    async fn handle(
        &self,
        raw: &Raw<'_>,
        context: &Context,
        scratch: &mut Scratch,
        tally: &mut Tally,
    ) -> Result<(), Failure> {
        let Scratch { output, tracker: Some(tracker) } = scratch else {
            return self.source.handle(raw, context, &mut scratch.output, tally).await;
        };
        if !raw.is_record() {
            return tracker.probe(raw);
        }
        self.source.process(raw, output).await?;
        output.inherit_timestamp(raw);
        tracker.aim(raw, super::UNKNOWN);
        tracker.stamp(0, output).map_err(Failure::Handler)?;
        output.write(Some(raw), tally).await?;
        tracker.commit(&mut Stateless);
        Ok(())
    }
}
