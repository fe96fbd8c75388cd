//! Replays dead letters by copying them to the service's retry topic, where no other consumer sees them.
//!
//! Progress is recorded after each batch, so an interrupt duplicates at most one batch. A dead letter is not sent if
//! its replay cannot be recorded, or if it comes from a stateful task, which requires records in partition order.

use std::collections::BTreeSet;

use records::copy::Copier;
use records::dlq_headers::{DeadLetterHeaders, retry_record};
use records::{Place, Record, Writer};
use serde::Serialize;

use super::{DeadLetterQueue, DlqFilter, needs_state, own_headers};
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::{interrupt, log};

/// Which dead letters to replay, and how.
#[derive(Clone, Copy, Debug, Default)]
pub struct DlqReplayOptions<'a> {
    /// The dead letters to replay.
    pub filter: DlqFilter<'a>,
    /// Include dead letters that were already replayed.
    pub again: bool,
    /// Count the dead letters without sending them.
    pub dry_run: bool,
}

/// The report of `topology dlq replay`.
#[derive(Debug, Serialize)]
pub struct DlqReplay {
    /// The service, or else the group id.
    pub name: String,
    /// Whether the dead letters were only counted.
    pub dry_run: bool,
    /// The number of dead letters that were, or would be, sent to the retry topic.
    pub replayed: usize,
    /// The number of matching dead letters that were skipped because they had been replayed before.
    pub skipped: usize,
}

impl DeadLetterQueue<'_> {
    /// Sends dead letters to the retry topic.
    pub fn replay(mut self, options: DlqReplayOptions<'_>, observer: &dyn Observer) -> Result<DlqReplay, Failure> {
        self.check_replayable()?;
        let (name, mut replayed, mut skipped) = (self.owner.name().to_owned(), 0, 0);
        let mut stateful = BTreeSet::new();
        interrupt::block_on(self.read(options.filter, |record, headers| {
            if headers.lacks_value() {
                let text = format!("not replayed: the value of {} was too large to be dead-lettered", headers.origin);
                observer.notify(Event::Warning(&text));
            } else if self.is_replayed(&record) && !options.again {
                skipped += 1;
            } else if self.needs_state(&headers) {
                stateful.insert(format!("`{}`", headers.origin.topic));
            } else {
                replayed += 1;
            }
            Ok(())
        }))?;
        if !stateful.is_empty() {
            let refusal = format!(
                "cannot replay the dead letters of `{name}` from {}: they belong to stateful stages, which process \
                 records only in the order of their partition",
                Vec::from_iter(stateful).join(", ")
            );
            let remedy = format!(
                "fix the cause, and run `topology replay {name} --restart`, which rebuilds the state from the source \
                 topics, including these records. Or inspect them with `topology dlq show {name}`, and produce them \
                 again as new source records"
            );
            if replayed == 0 || !options.filter.records.is_empty() {
                return Err(Failure::usage(refusal).help(format!("{remedy}. Nothing was sent")));
            }
            observer.notify(Event::Warning(&format!("{refusal}. Only the others are replayed. For these, {remedy}")));
        }
        if replayed > 0 && !options.dry_run {
            let sent = interrupt::block_on(self.send(options))?;
            if sent < replayed {
                return Err(Failure::environment(format!(
                    "replayed only {sent} of {replayed} dead letters of `{name}`: the offset metadata that tracks \
                     individually replayed records is full, so the others could be replayed twice"
                ))
                .help(format!(
                    "run `topology dlq replay {name}` without a filter, which needs no such tracking, or delete the \
                     dead letters with `topology dlq purge {name}`"
                )));
            }
        }
        Ok(DlqReplay { name, dry_run: options.dry_run, replayed, skipped })
    }

    fn check_replayable(&self) -> Result<(), Failure> {
        let name = self.owner.name();
        let refusal = |why: &str| Failure::usage(format!("cannot replay the dead letters of `{name}`: {why}"));
        if self.sink.is_some() {
            return Err(refusal("a sink connector has no retry topic").help(format!(
                "produce the corrected records to its topic, or read the topic again with `topology offsets reset {name} --to \
                 POINT --restart`"
            )));
        }
        self.context.require_retry_support(name)?;
        if !self.queue.has_retry_topic {
            let why = format!("retry topic `{}` does not exist", self.owner.retry_topic());
            return Err(refusal(&why).help("run `topology apply` to create it"));
        }
        let mut services = self.context.manifest().into_iter().flat_map(|topology| &topology.services);
        if services.any(|service| service.is_aggregate() && service.name.as_str() == name) {
            return Err(refusal("an aggregate processes its commands in order").help(format!(
                "inspect them with `topology dlq show {name}`, and resend those that still apply with `topology \
                 aggregates send {name} ID COMMAND`"
            )));
        }
        Ok(())
    }

    /// Copies the matching dead letters, and returns how many were sent.
    async fn send(&mut self, options: DlqReplayOptions<'_>) -> Result<usize, Failure> {
        let Self { context, owner, queue, stateless_inputs, sharer, .. } = self;
        let mut copier = Copier::new(log::read(&context.cluster, queue.ranges())?);
        let writer = Writer::connect(&context.cluster)?;
        let (retry_topic, before) = (owner.retry_topic(), queue.replayed.clone());
        let is_replayed = |place: &Place| {
            before.get(&(place.topic.clone(), place.partition)).is_some_and(|replayed| replayed.contains(place.offset))
        };
        let copy = |record: Record| {
            let headers = DeadLetterHeaders::of(&record)
                .filter(|headers| options.filter.matches(headers) && !headers.lacks_value());
            headers.filter(|headers| !needs_state(stateless_inputs.as_ref(), headers))?;
            (options.again || !is_replayed(&record.place)).then(|| retry_record(record, owner.name(), &retry_topic))
        };
        // The records of others would otherwise fill the offset metadata with gaps.
        let is_own = |record: &Record| sharer.is_none() || own_headers(*sharer, record).is_some();
        let mut sent = 0;
        while let Some(batch) = copier.next_among(is_own, copy).await? {
            let trackable = queue.room(&batch.originals)?;
            writer.write(&batch.copies[..trackable], |_| {}).await?;
            queue.remember(&batch.originals[..trackable])?;
            sent += trackable;
            if trackable < batch.copies.len() {
                break;
            }
        }
        Ok(sent)
    }
}
