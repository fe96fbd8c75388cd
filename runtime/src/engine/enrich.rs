//! Prepares a record for the stages of a flow: runs its `enrich` calls to external systems, and exposes its headers.
//!
//! Stages are synchronous, so `enrich` calls start ahead of them, for all available records up to the concurrency
//! limit. The stages then process the records in order, each once its results have arrived. Ordering and transactions
//! therefore work as in any other flow.

mod stubs;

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
use super::flow_settings::FlowSettings;
use super::queue::Records;
use super::{Failure, RawRecord, header};
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
pub(crate) use stubs::Stub;
use stubs::Stubs;

/// The limits on the external calls of an `enrich` stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The maximum number of calls in flight per instance.
    pub concurrency: NonZeroUsize,
    /// The timeout of one call, or `None` for no timeout.
    pub deadline: Option<Duration>,
}

type EnrichResult = Box<dyn Any + Send + Sync>;
type EnrichFuture = Pin<Box<dyn Future<Output = Result<EnrichResult, HandlerError>> + Send>>;

/// Creates the call for a record. Returns `None` if the record does not reach the stage.
type EnrichFn = Box<dyn Fn(&RawRecord<'_>, &TopicSchemas) -> Option<EnrichFuture> + Send + Sync>;

/// The configuration that all partitions of a flow share.
#[derive(Default)]
pub(crate) struct EnrichConfig {
    enrichers: Vec<Enricher>,
    pub(crate) has_headers: bool,
    pub(crate) settings: FlowSettings,
}

struct Enricher {
    topic: &'static str,
    make_call: EnrichFn,
    permits: Arc<Semaphore>,
    deadline: Option<Duration>,
    /// `None` unless the stage has a name by which a test can stub it.
    stubs: Option<Stubs>,
}

/// The calls of one partition.
#[derive(Default)]
pub(crate) struct Enrichment {
    enrich_config: Arc<EnrichConfig>,
    prefetched: HashMap<RecordPosition, EnrichCall>,
    /// The result of each `enrich` for the current record.
    results: Vec<Option<EnrichResult>>,
    /// Whether the next attempt reuses `results`, because it is for the same record and no result has been taken.
    pub(crate) is_retained: bool,
}

/// The index of an `enrich`, the offset of a record in its topic, and its index in the pack at that offset.
type RecordPosition = (usize, i64, usize);

fn position(number: usize, raw: &RawRecord<'_>) -> RecordPosition {
    (number, raw.offset, raw.in_pack().map_or(0, |(_, index)| index))
}

/// A call in flight. Dropping it cancels the call.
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
        let make_call = move |raw: &RawRecord<'_>, schemas: &TopicSchemas| -> Option<EnrichFuture> {
            // Ignore a decoding error or a panicking filter here: the stages hit the same failure, and report it.
            let message = raw.decode(&topic, schemas).ok()?;
            let future = catch_unwind(AssertUnwindSafe(|| call(message.key, message.value))).ok()??;
            Some(Box::pin(async move { future.await.map(|result| Box::new(result) as EnrichResult) }))
        };
        let permits = Arc::new(Semaphore::new(concurrency.get()));
        self.enrichers.push(Enricher {
            topic: topic.cluster_name(),
            make_call: Box::new(make_call),
            permits,
            deadline,
            stubs: None,
        });
    }

    /// Names the last `enrich`, whose results have the format `R`.
    pub(crate) fn name_last<R: Format>(&mut self, stage: &'static str) {
        if let Some(last) = self.enrichers.last_mut() {
            last.stubs = Some(Stubs::new::<R>(stage));
        }
    }

    /// Makes a stub answer in place of the calls of a stage. Returns `None` if no `enrich` has that name.
    pub(crate) fn add_stub(&mut self, stage: &str, stub: Stub) -> Option<()> {
        let mut named = self.enrichers.iter_mut().filter_map(|enricher| enricher.stubs.as_mut());
        named.find(|stubs| stubs.stage == stage).map(|stubs| stubs.entries.push(stub))
    }

    /// The enrichers of a topic, each with its index.
    fn of(&self, topic: &'static str) -> impl Iterator<Item = (usize, &Enricher)> {
        self.enrichers.iter().enumerate().filter(move |(_, enricher)| enricher.topic == topic)
    }

    fn call(&self, enricher: &Enricher, raw: &RawRecord<'_>, schemas: &TopicSchemas) -> Option<EnrichCall> {
        self.expose_headers(raw);
        let (future, permits, deadline) = (
            self.settings.scope(|| (enricher.make_call)(raw, schemas))?,
            Arc::clone(&enricher.permits),
            enricher.deadline,
        );
        let future = enricher.stubs.as_ref().and_then(|stubs| stubs.answer(raw.key)).unwrap_or(future);
        // The record's own span does not exist yet, so the call uses the trace context from the record's headers.
        #[cfg(feature = "opentelemetry")]
        let future = opentelemetry::trace::FutureExt::with_context(future, raw.trace_context());
        Some(EnrichCall(tokio::spawn(async move {
            // The semaphore is never closed.
            let _permit = permits.acquire().await.ok();
            bounded(pin!(future), deadline).await
        })))
    }

    #[inline]
    fn expose_headers(&self, raw: &RawRecord<'_>) {
        if self.has_headers {
            header::set_current(raw);
        }
    }
}

impl Enrichment {
    pub(crate) fn new(enrich_config: &Arc<EnrichConfig>) -> Self {
        Self { enrich_config: Arc::clone(enrich_config), ..Self::default() }
    }

    /// Starts the calls for the records that are processed next. `schemas` returns the schemas of an input.
    pub(crate) fn look_ahead<'s>(&mut self, records: &Records, schemas: impl Fn(usize) -> &'s TopicSchemas) {
        if self.enrich_config.enrichers.is_empty() {
            return;
        }
        self.prefetched.clear();
        for raw in (0..records.len()).filter_map(|index| records.get(index)?.ok()).filter(RawRecord::is_record) {
            let schemas = schemas(raw.input);
            for (number, enricher) in self.enrich_config.of(schemas.topic) {
                self.prefetched.extend(
                    self.enrich_config.call(enricher, &raw, schemas).map(|call| (position(number, &raw), call)),
                );
            }
        }
    }

    /// Whether this attempt must [`wait`](Self::wait) before its stages run. Call it once for each attempt.
    #[inline]
    pub(crate) fn needs_calls(&mut self) -> bool {
        self.is_used() && !std::mem::take(&mut self.is_retained)
    }

    #[inline]
    pub(crate) fn is_used(&self) -> bool {
        !self.enrich_config.enrichers.is_empty()
    }

    /// Lets the stages read a record's headers. They must run next, without an intervening `.await`.
    #[inline]
    pub(crate) fn expose_headers(&self, raw: &RawRecord<'_>) {
        self.enrich_config.expose_headers(raw);
    }

    /// Waits for the results of a record. A retried record makes its calls again.
    pub(crate) async fn wait(&mut self, raw: &RawRecord<'_>, schemas: &TopicSchemas) -> Result<(), Failure> {
        self.results.clear();
        self.results.resize_with(self.enrich_config.enrichers.len(), || None);
        for (number, enricher) in self.enrich_config.of(schemas.topic) {
            let call = self
                .prefetched
                .remove(&position(number, raw))
                .or_else(|| self.enrich_config.call(enricher, raw, schemas));
            let Some(mut call) = call else { continue };
            let result = match (&mut call.0).await {
                // Tokio is shutting down and cancels this task next. Wait, because an error could make `on_error` skip
                // the record.
                Err(ended) if ended.is_cancelled() => std::future::pending().await,
                result => result.map_err(|ended| Failure::Panicked(ended.to_string()))?,
            };
            self.results[number] = Some(result?);
        }
        Ok(())
    }

    /// Takes the result of an `enrich` for the current record.
    pub(crate) fn result<T: 'static>(&mut self, number: usize) -> Option<T> {
        self.results.get_mut(number)?.take()?.downcast().ok().map(|result| *result)
    }
}

impl Drop for EnrichCall {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl fmt::Debug for EnrichConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EnrichConfig").field("enrichers", &self.enrichers.len()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
