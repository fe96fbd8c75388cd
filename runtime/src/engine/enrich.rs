//! What happens to a record before the stages of a flow see it: other systems are asked about it, and its headers are laid out.
//!
//! Stages do not wait, so an `enrich` is called ahead of them: for the records that are there, as many at a time as it may. The stages
//! then take the records in their order, each once its answers have come. So order and transactions are those of any flow.

use std::any::Any;
use std::collections::HashMap;
use std::fmt;
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

use super::failure::bounded;
use super::queue::Records;
use super::{Failure, RawRecord, header};
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;

/// How much an `enrich` may ask of another system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// How many calls of an instance are under way at most.
    pub concurrency: NonZeroUsize,
    /// How long one may take; none if as long as it needs.
    pub deadline: Option<Duration>,
}

type EnrichResult = Box<dyn Any + Send + Sync>;
type EnrichFuture = Pin<Box<dyn Future<Output = Result<EnrichResult, HandlerError>> + Send>>;

/// Makes the call for a record; none where the record does not come to the stage.
type EnrichFn = Box<dyn Fn(&RawRecord<'_>, &TopicSchemas) -> Option<EnrichFuture> + Send + Sync>;

/// What all partitions of a flow have in common.
#[derive(Default)]
pub(crate) struct EnrichConfig {
    enrichers: Vec<Enricher>,
    pub(crate) has_headers: bool,
}

struct Enricher {
    topic: &'static str,
    ask: EnrichFn,
    permits: Arc<Semaphore>,
    deadline: Option<Duration>,
}

/// The calls of one partition.
#[derive(Default)]
pub(crate) struct Enrichment {
    enrich_config: Arc<EnrichConfig>,
    ahead: HashMap<RecordPosition, EnrichCall>,
    /// What each `enrich` has said about the record in work.
    answers: Vec<Option<EnrichResult>>,
}

/// The number of an `enrich`, and the offset of a record in its topic.
type RecordPosition = (usize, i64);

/// A call that is under way. Dropping it ends it.
struct EnrichCall(JoinHandle<Result<EnrichResult, Failure>>);

impl EnrichConfig {
    pub(crate) fn enrich<K: Format, V: Format, T, F>(
        &mut self,
        topic: Topic<K, V>,
        Bounds { concurrency, deadline }: Bounds,
        call: impl Fn(K::Value, V::Value) -> Option<F> + Send + Sync + 'static,
    ) where
        T: Send + Sync + 'static,
        F: Future<Output = Result<T, HandlerError>> + Send + 'static,
    {
        let ask = move |raw: &RawRecord<'_>, schemas: &TopicSchemas| -> Option<EnrichFuture> {
            // What cannot be read, or makes a filter panic, fails in the stages in the same way.
            let message = raw.decode(&topic, schemas).ok()?;
            let answering = catch_unwind(AssertUnwindSafe(|| call(message.key, message.value))).ok()??;
            Some(Box::pin(async move { answering.await.map(|answer| Box::new(answer) as EnrichResult) }))
        };
        let permits = Arc::new(Semaphore::new(concurrency.get()));
        self.enrichers.push(Enricher { topic: topic.name(), ask: Box::new(ask), permits, deadline });
    }

    /// Those that are asked about the records of a topic, each with its number.
    fn of(&self, topic: &'static str) -> impl Iterator<Item = (usize, &Enricher)> {
        self.enrichers.iter().enumerate().filter(move |(_, enricher)| enricher.topic == topic)
    }

    fn call(&self, enricher: &Enricher, raw: &RawRecord<'_>, schemas: &TopicSchemas) -> Option<EnrichCall> {
        self.show_headers(raw);
        let (answering, permits, deadline) =
            ((enricher.ask)(raw, schemas)?, Arc::clone(&enricher.permits), enricher.deadline);
        Some(EnrichCall(tokio::spawn(async move {
            // It is never closed.
            let _permit = permits.acquire().await.ok();
            bounded(pin!(answering), deadline).await
        })))
    }

    fn show_headers(&self, raw: &RawRecord<'_>) {
        if self.has_headers {
            header::show(raw);
        }
    }
}

impl Enrichment {
    pub(crate) fn new(enrich_config: &Arc<EnrichConfig>) -> Self {
        Self { enrich_config: Arc::clone(enrich_config), ..Self::default() }
    }

    /// Begins the calls for the records that are handled next. `schemas` are those of each input.
    pub(crate) fn look_ahead<'s>(&mut self, records: &Records, schemas: impl Fn(usize) -> &'s TopicSchemas) {
        if self.enrich_config.enrichers.is_empty() {
            return;
        }
        self.ahead.clear();
        for raw in (0..records.len()).filter_map(|index| records.get(index)?.ok()).filter(RawRecord::is_record) {
            let schemas = schemas(raw.input);
            for (number, enricher) in self.enrich_config.of(schemas.topic) {
                self.ahead
                    .extend(self.enrich_config.call(enricher, &raw, schemas).map(|call| ((number, raw.offset), call)));
            }
        }
    }

    /// Has everything ready for a record. Its stages have to follow without a pause.
    #[inline]
    pub(crate) async fn take(&mut self, raw: &RawRecord<'_>, schemas: &TopicSchemas) -> Result<(), Failure> {
        if !self.enrich_config.enrichers.is_empty() {
            Box::pin(self.wait(raw, schemas)).await?;
        }
        self.enrich_config.show_headers(raw);
        Ok(())
    }

    /// Waits for the answers about a record. One that is tried again is asked about again.
    async fn wait(&mut self, raw: &RawRecord<'_>, schemas: &TopicSchemas) -> Result<(), Failure> {
        self.answers.clear();
        self.answers.resize_with(self.enrich_config.enrichers.len(), || None);
        for (number, enricher) in self.enrich_config.of(schemas.topic) {
            let call =
                self.ahead.remove(&(number, raw.offset)).or_else(|| self.enrich_config.call(enricher, raw, schemas));
            let Some(mut call) = call else { continue };
            let answer = (&mut call.0).await.map_err(|ended| Failure::Panicked(ended.to_string()))?;
            self.answers[number] = Some(answer?);
        }
        Ok(())
    }

    /// What an `enrich` has said about the record in work.
    pub(crate) fn answer<T: 'static>(&mut self, number: usize) -> Option<T> {
        self.answers.get_mut(number)?.take()?.downcast().ok().map(|answer| *answer)
    }
}

impl Drop for EnrichCall {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl fmt::Debug for EnrichConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wishes").field("enrichers", &self.enrichers.len()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
