//! Hands the collected records to the producer, all of them or none.

use super::{Output, Staged};
use crate::client::producer::{AckTracker, Producer};
use crate::engine::failure::Attempt;
use crate::engine::{Failure, RawRecord};
use crate::librdkafka::{Header, Outgoing};
use crate::record::headers::{COMMAND, STAMP};

/// The headers of a record that has others than the inherited ones. A stamp alone needs no allocation.
#[derive(Default)]
struct OwnHeaders<'a> {
    stamp: Option<Header<'a>>,
    all: Vec<Header<'a>>,
}

impl Output {
    /// Whether [`write`](Self::write) has anything to do. Most records of a flow have no output, and so need no future.
    #[inline]
    pub(crate) fn needs_write(&self) -> bool {
        !self.records.is_empty() || self.checks.has_entries()
    }

    /// Adds the collected records to the next transaction, unless one of them may have to wait or may be refused. After
    /// `None`, nothing has been written, and the caller must [take them over](Self::take_unwritten).
    #[inline]
    pub(crate) fn try_write(&mut self, raw: &RawRecord<'_>, acks: &mut AckTracker) -> Option<()> {
        self.is_unwritten = self.needs_write() && !self.buffer_all(raw, acks);
        (!self.is_unwritten).then_some(())
    }

    /// Whether the stages have processed the current record, and only [`write`](Self::write) remains. Resets the flag.
    #[inline]
    pub(crate) fn take_unwritten(&mut self) -> bool {
        std::mem::take(&mut self.is_unwritten)
    }

    fn buffer_all(&mut self, raw: &RawRecord<'_>, acks: &mut AckTracker) -> bool {
        // Without transactions, every topic is watched.
        if self.checks.has_entries() || self.watches_any() || self.producer.as_ref().is_some_and(Producer::is_traced) {
            return false;
        }
        let inherited = self.inherited(raw);
        if self.has_combiners() && self.choose_held(&inherited) {
            return false;
        }
        let (Some(producer), before) = (&self.producer, acks.buffered()) else { return true };
        for staged in self.records.iter().filter(|staged| staged.held.is_none()) {
            let mut headers = OwnHeaders::default();
            let record = self.outgoing(staged, Some(raw), &inherited, &mut headers);
            if !producer.buffer_if_small(&record, acks) {
                acks.roll_back_to(before);
                return false;
            }
        }
        if self.has_combiners() {
            self.absorb(Some(raw), &inherited, acks);
        }
        true
    }

    /// Hands the collected records to the producer.
    ///
    /// The output of a batch inherits no timestamp and no headers, unless
    /// [`Staged::follows`](super::Staged::follows) names its input record.
    #[inline]
    pub(crate) async fn write(&mut self, raw: Option<&RawRecord<'_>>, acks: &mut AckTracker) -> Attempt {
        let inherited = raw.map(|raw| self.inherited(raw)).unwrap_or_default();
        if self.has_combiners() && self.choose_held(&inherited) {
            Box::pin(self.release(acks)).await.map_err(Failure::Undelivered)?;
        }
        let Some(producer) = &self.producer else { return Ok(()) };
        if self.checks.has_entries() {
            Box::pin(self.admit_state(producer, raw)).await?;
        }
        if self.records.is_empty() {
            return Ok(());
        }
        let (mut reports, before) = (Vec::new(), acks.buffered());
        for (number, staged) in self.records.iter().enumerate().filter(|(_, staged)| staged.held.is_none()) {
            let mut headers = OwnHeaders::default();
            let record = self.outgoing(staged, raw, &inherited, &mut headers);
            #[cfg(feature = "opentelemetry")]
            let (span, mut headers) = (producer.create_span(&record), Vec::new());
            #[cfg(feature = "opentelemetry")]
            let record = span.inject(&record, &mut headers);
            let mut written = Ok(());
            if producer.needs_probe(&record) {
                written = Box::pin(producer.admit(&record)).await;
            }
            if written.is_ok() {
                match producer.try_write_for(&record, acks) {
                    Ok(true) => continue,
                    Ok(false) => written = Box::pin(producer.write_for(&record, acks)).await,
                    Err(error) => written = Err(error),
                }
            }
            #[cfg(feature = "opentelemetry")]
            span.record(&written);
            let failure = match (written, number) {
                (Ok(()), _) => continue,
                (Err(error), number) if self.checks.is_due(number) => {
                    match Box::pin(self.discard_result((&record, error), raw, acks)).await {
                        Ok(report) => {
                            reports.push(report);
                            continue;
                        }
                        Err(failure) => failure,
                    }
                }
                (Err(error), _) => error.into(),
            };
            // Discard the record's earlier output, so that it is all or nothing. Only buffered output can be discarded.
            acks.roll_back_to(before);
            return Err(Box::new(failure));
        }
        if !reports.is_empty() {
            self.report_results(reports);
        }
        if self.has_combiners() {
            self.absorb(raw, &inherited, acks);
        }
        Ok(())
    }

    /// A staged record as the producer takes it.
    #[expect(clippy::inline_always, reason = "returning a record through memory costs more than building it")]
    #[inline(always)]
    fn outgoing<'a: 'h, 'h>(
        &'a self,
        staged: &'a Staged,
        raw: Option<&RawRecord<'_>>,
        inherited: &'h [Header<'a>],
        own: &'h mut OwnHeaders<'a>,
    ) -> Outgoing<'h> {
        own.stamp = staged.stamp.clone().map(|range| (STAMP.as_bytes(), self.bytes.get(range)));
        let headers = match (staged.headers.is_empty() && staged.removed_headers.is_empty(), own.stamp) {
            (true, None) => inherited,
            (true, Some(_)) if inherited.is_empty() => own.stamp.as_slice(),
            (_, stamp) => {
                let retained = inherited.iter().copied().filter(|(name, _)| !staged.has_removed(name));
                let added = staged.headers.iter().map(|(name, value)| (name.as_bytes(), value.as_deref()));
                own.all = retained.chain(added).chain(stamp).collect();
                &own.all
            }
        };
        Outgoing {
            topic: staged.topic,
            partition: staged.partition,
            key: staged.key.of(&self.bytes),
            value: staged.value.of(&self.bytes),
            timestamp: staged.timestamp.or_else(|| raw?.timestamp),
            headers,
            earlier: staged.earlier,
        }
    }

    /// The headers that the output of a record inherits.
    #[inline]
    fn inherited<'r>(&self, raw: &RawRecord<'r>) -> Vec<Header<'r>> {
        let mut headers = raw.headers();
        if headers.is_empty() {
            return headers;
        }
        // The events of an aggregate carry the id of their command.
        let has_command = self.command.headers.is_some();
        headers.retain(|(name, _)| self.inheritance.includes(name) || (has_command && *name == COMMAND.as_bytes()));
        headers
    }
}
