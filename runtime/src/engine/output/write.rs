//! Hands the collected records to the producer, all of them or none.

use super::Output;
use crate::client::producer::AckTracker;
use crate::engine::{Failure, RawRecord};
use crate::librdkafka::{Compaction, Header, Outgoing};
use crate::record::headers::{CALL, COMMAND, EXPECTS, STAMP, VERSION};

/// How many milliseconds ahead of the clock a record can be and still become part of a subtotal.
const MAX_JOINED_LEAD: i64 = 60_000;

/// What is said of one record, and is not true of those that follow from it.
const OWN_HEADERS: [&str; 5] = [CALL, EXPECTS, COMMAND, VERSION, STAMP];

impl Output {
    /// Hands what was collected to the producer.
    ///
    /// What follows from several records has no time and no headers of theirs, unless it says of which: [`Staged::follows`].
    pub(crate) async fn write(&self, raw: Option<&RawRecord<'_>>, acks: &mut AckTracker) -> Result<(), Failure> {
        let Some(producer) = &self.producer else { return Ok(()) };
        if self.checks.has_entries() {
            Box::pin(self.admit_state(producer, raw)).await?;
        }
        if self.records.is_empty() {
            return Ok(());
        }
        let (mut given_up, mut latest_joined) = (Vec::new(), None);
        let (inherited, before) = (raw.map(|raw| self.inherited(raw)).unwrap_or_default(), acks.mark());
        for (number, staged) in self.records.iter().enumerate() {
            let own = staged.headers.iter().map(|(name, value)| (name.as_bytes(), value.as_deref()));
            let stamp = staged.stamp.clone().map(|range| (STAMP.as_bytes(), self.bytes.get(range)));
            let all: Vec<Header<'_>>;
            let headers = match (staged.headers.is_empty(), &stamp) {
                (true, None) => &inherited,
                (true, Some(_)) if inherited.is_empty() => stamp.as_slice(),
                _ => {
                    all = inherited.iter().copied().chain(own).chain(stamp).collect();
                    &all
                }
            };
            let mut record = Outgoing {
                topic: staged.topic,
                partition: staged.partition,
                key: staged.key.of(&self.bytes),
                value: staged.value.of(&self.bytes),
                timestamp: staged.timestamp.or_else(|| raw?.timestamp),
                headers,
                earlier: staged.earlier,
            };
            // A subtotal has the latest time of its records, so a sink would refuse them all because of this one.
            if let Compaction::IsJoined(_) = record.earlier
                && record.timestamp
                    > Some(*latest_joined.get_or_insert_with(|| crate::record::time::now() + MAX_JOINED_LEAD))
            {
                record.earlier = Compaction::Stays;
            }
            let mut written = Ok(());
            if producer.doubts(&record) {
                // A subtotal that is joined later would not be the record that was admitted.
                if let Compaction::IsJoined(_) = record.earlier {
                    record.earlier = Compaction::Stays;
                }
                written = Box::pin(producer.admit(&record)).await;
            }
            if written.is_ok() {
                written = producer.write_for(&record, acks).await;
            }
            let failure = match (written, number) {
                (Ok(()), _) => continue,
                (Err(error), number) if self.checks.is_due(number) => {
                    match Box::pin(self.give_up_result((&record, error), raw, acks)).await {
                        Ok(report) => {
                            given_up.push(report);
                            continue;
                        }
                        Err(failure) => failure,
                    }
                }
                (Err(error), _) => error.into(),
            };
            // What a record has led to is written whole or not at all, where that can be.
            acks.keep_only(before);
            return Err(failure);
        }
        self.report_results(given_up);
        Ok(())
    }

    /// The headers that what follows from a record has too.
    fn inherited<'r>(&self, raw: &RawRecord<'r>) -> Vec<Header<'r>> {
        let mut headers = raw.headers();
        // The events of an aggregate say which command they follow from.
        let has_command = self.command.headers.is_some();
        let is_passed_on = |name: &[u8]| !OWN_HEADERS.iter().any(|own| own.as_bytes() == name);
        headers.retain(|(name, _)| is_passed_on(name) || (has_command && *name == COMMAND.as_bytes()));
        headers
    }
}
