//! The task of a stateless flow: a function that maps each record to any number of records.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::application::TaskResources;
use super::failure::Attempt;
use super::output::Output;
use super::queue::{RecordQueue, Records};
use super::task::{Lifecycle, Punctuation, Requests};
use super::{Failure, RawRecord, Task};
use crate::client::producer::AckTracker;
use crate::record::error::HandlerError;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::service::context::Context;
use crate::service::panics;

/// Decodes a record and passes it to the flow.
pub(crate) trait RecordFn:
    Fn(&RawRecord<'_>, &TopicSchemas, &mut Output) -> Attempt + Send + Sync + 'static
{
}

impl<F> RecordFn for F where F: Fn(&RawRecord<'_>, &TopicSchemas, &mut Output) -> Attempt + Send + Sync + 'static {}

/// A stateless sub-topology. It is not generic, so that its worker is compiled once, in this crate.
pub(crate) struct StatelessTask {
    pub(crate) schemas: TopicSchemas,
    pub(crate) pass: Box<dyn RecordFn>,
    pub(crate) resources: TaskResources,
}

impl StatelessTask {
    /// Passes a record through the stages, once its `enrich` calls have ended. The caller writes their output.
    #[expect(clippy::inline_always, reason = "it runs for each record, and a call costs a third of it")]
    #[inline(always)]
    pub(crate) fn apply(&self, raw: &RawRecord<'_>, output: &mut Output) -> Attempt {
        output.enrichment.expose_headers(raw);
        output.begin(raw);
        let pass = || self.resources.settings().scope(|| (self.pass)(raw, &self.schemas, output));
        catch_unwind(AssertUnwindSafe(pass))
            .unwrap_or_else(|payload| Err(Failure::of_handler(HandlerError::reject(panics::message(&*payload)))))
    }
}

impl Lifecycle for StatelessTask {
    fn open(&self, output: &mut Output, _: i32, mut inputs: Vec<RecordQueue>) -> RecordQueue {
        output.enable_holding();
        inputs.pop().unwrap_or_else(RecordQueue::closed)
    }

    async fn flush(&self, output: &mut Output, _: i32, acks: &mut AckTracker) -> Result<(), ServiceError> {
        output.release(acks).await.map_err(ServiceError::Lost)
    }
}

impl Punctuation for StatelessTask {}
impl Requests for StatelessTask {}

impl Task for StatelessTask {
    type State = Output;

    fn new_state(&self) -> Output {
        self.resources.output()
    }

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn publish(&self, output: &mut Output) {
        output.publish_counts();
    }

    fn look_ahead(&self, records: &Records, output: &mut Output) {
        output.enrichment.look_ahead(records, |_| &self.schemas);
    }

    #[inline]
    fn try_process(&self, raw: &RawRecord<'_>, output: &mut Output, acks: &mut AckTracker) -> Option<Attempt> {
        if output.enrichment.is_used() {
            return None;
        }
        if let Err(failure) = self.apply(raw, output) {
            return Some(Err(failure));
        }
        output.try_write(raw, acks)?;
        output.count_drops(&self.resources.metrics);
        Some(Ok(()))
    }

    #[inline]
    async fn process(
        &self,
        raw: &RawRecord<'_>,
        _: &Context,
        output: &mut Output,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        if !output.take_unwritten() {
            if output.enrichment.needs_calls() {
                Box::pin(output.enrichment.wait(raw, &self.schemas)).await?;
            }
            self.apply(raw, output)?;
        }
        if output.needs_write() {
            output.write(Some(raw), acks).await?;
        }
        output.count_drops(&self.resources.metrics);
        Ok(())
    }
}
