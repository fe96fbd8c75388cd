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

use crate::consumer::bounded;
use crate::error::HandlerError;
use crate::format::Format;
use crate::group::supply::Records;
use crate::group::{Failure, Raw};
use crate::header;
use crate::schemas::TopicSchemas;
use crate::topic::Topic;

/// How much an `enrich` may ask of another system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// How many calls of an instance are under way at most.
    pub concurrency: NonZeroUsize,
    /// How long one may take; none if as long as it needs.
    pub deadline: Option<Duration>,
}

type Answer = Box<dyn Any + Send + Sync>;
type Answering = Pin<Box<dyn Future<Output = Result<Answer, HandlerError>> + Send>>;

/// Makes the call for a record; none where the record does not come to the stage.
type Ask = Box<dyn Fn(&Raw<'_>, &TopicSchemas) -> Option<Answering> + Send + Sync>;

/// What all partitions of a flow have in common.
#[derive(Default)]
pub(crate) struct Wishes {
    enrichers: Vec<Enricher>,
    pub(crate) has_headers: bool,
}

struct Enricher {
    topic: &'static str,
    ask: Ask,
    permits: Arc<Semaphore>,
    deadline: Option<Duration>,
}

/// The calls of one partition.
#[derive(Default)]
pub(crate) struct Intake {
    wishes: Arc<Wishes>,
    ahead: HashMap<Place, Call>,
    /// What each `enrich` has said about the record in work.
    answers: Vec<Option<Answer>>,
}

/// The number of an `enrich`, and the offset of a record in its topic.
type Place = (usize, i64);

/// A call that is under way. Dropping it ends it.
struct Call(JoinHandle<Result<Answer, Failure>>);

impl Wishes {
    pub(crate) fn enrich<K: Format, V: Format, T, F>(
        &mut self,
        topic: Topic<K, V>,
        Bounds { concurrency, deadline }: Bounds,
        call: impl Fn(K::Value, V::Value) -> Option<F> + Send + Sync + 'static,
    ) where
        T: Send + Sync + 'static,
        F: Future<Output = Result<T, HandlerError>> + Send + 'static,
    {
        let ask = move |raw: &Raw<'_>, schemas: &TopicSchemas| -> Option<Answering> {
            // What cannot be read, or makes a filter panic, fails in the stages in the same way.
            let message = raw.decode(&topic, schemas).ok()?;
            let answering = catch_unwind(AssertUnwindSafe(|| call(message.key, message.value))).ok()??;
            Some(Box::pin(async move { answering.await.map(|answer| Box::new(answer) as Answer) }))
        };
        let permits = Arc::new(Semaphore::new(concurrency.get()));
        self.enrichers.push(Enricher { topic: topic.name(), ask: Box::new(ask), permits, deadline });
    }

    /// Those that are asked about the records of a topic, each with its number.
    fn of(&self, topic: &'static str) -> impl Iterator<Item = (usize, &Enricher)> {
        self.enrichers.iter().enumerate().filter(move |(_, enricher)| enricher.topic == topic)
    }

    fn call(&self, enricher: &Enricher, raw: &Raw<'_>, schemas: &TopicSchemas) -> Option<Call> {
        self.show_headers(raw);
        let (answering, permits, deadline) =
            ((enricher.ask)(raw, schemas)?, Arc::clone(&enricher.permits), enricher.deadline);
        Some(Call(tokio::spawn(async move {
            // It is never closed.
            let _permit = permits.acquire().await.ok();
            bounded(pin!(answering), deadline).await
        })))
    }

    fn show_headers(&self, raw: &Raw<'_>) {
        if self.has_headers {
            header::show(raw);
        }
    }
}

impl Intake {
    pub(crate) fn new(wishes: &Arc<Wishes>) -> Self {
        Self { wishes: Arc::clone(wishes), ..Self::default() }
    }

    /// Begins the calls for the records that are handled next. `schemas` are those of each input.
    pub(crate) fn look_ahead<'s>(&mut self, records: &Records, schemas: impl Fn(usize) -> &'s TopicSchemas) {
        if self.wishes.enrichers.is_empty() {
            return;
        }
        self.ahead.clear();
        for raw in (0..records.len()).filter_map(|index| records.get(index)?.ok()).filter(Raw::is_record) {
            let schemas = schemas(raw.input);
            for (number, enricher) in self.wishes.of(schemas.topic) {
                self.ahead.extend(self.wishes.call(enricher, &raw, schemas).map(|call| ((number, raw.offset), call)));
            }
        }
    }

    /// Has everything ready for a record. Its stages have to follow without a pause.
    #[inline]
    pub(crate) async fn take(&mut self, raw: &Raw<'_>, schemas: &TopicSchemas) -> Result<(), Failure> {
        if !self.wishes.enrichers.is_empty() {
            Box::pin(self.wait(raw, schemas)).await?;
        }
        self.wishes.show_headers(raw);
        Ok(())
    }

    /// Waits for the answers about a record. One that is tried again is asked about again.
    async fn wait(&mut self, raw: &Raw<'_>, schemas: &TopicSchemas) -> Result<(), Failure> {
        self.answers.clear();
        self.answers.resize_with(self.wishes.enrichers.len(), || None);
        for (number, enricher) in self.wishes.of(schemas.topic) {
            let call = self.ahead.remove(&(number, raw.offset)).or_else(|| self.wishes.call(enricher, raw, schemas));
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

impl Drop for Call {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl fmt::Debug for Wishes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wishes").field("enrichers", &self.enrichers.len()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
