//! Finds the record that a broker refuses, and probes records that may be refused.
//!
//! A broker refuses a whole batch, which aborts the transaction. The pending commits are then committed one at a time,
//! first in small batches and then, from the refused batch on, record by record.

use super::commit_loop::{Aborted, CommitLoop};
use crate::client::producer::probe::Probe;
use crate::engine::worker::RollbackCause;
use crate::record::error::{DisplayKey, SendError};
use crate::service::ServiceError;

/// The limits of the small batches, in bytes and in records.
const BATCH_BYTES: usize = 16 << 10;
const BATCH_RECORDS: usize = 128;

/// The record of the first pending commit that a topic refuses.
pub(super) struct RefusedOutput {
    /// The index of its input record.
    index: usize,
    key: Option<Vec<u8>>,
    pub(super) error: SendError,
}

impl CommitLoop {
    /// Writes the first pending commit in small batches, and each record from index `singly_from` on in its own batch.
    pub(super) fn write_first(&self, singly_from: usize) -> Result<(), Aborted> {
        let pending = &self.open[0];
        // A pending commit with `origins` is small, so write all of its records one by one.
        let singly_from = if pending.origins.is_some() { 0 } else { singly_from };
        let in_batch = |first| {
            move |aborted| {
                if let Aborted::Refused(refusal) = aborted { Aborted::Batch(first, refusal) } else { aborted }
            }
        };
        let (mut first, mut next, mut bytes) = (0, 0, 0);
        pending.written.each(|index, record| {
            let is_alone = next >= singly_from;
            if next > first && (is_alone || next - first >= BATCH_RECORDS || bytes + record.bytes() > BATCH_BYTES) {
                self.flush().map_err(in_batch(first))?;
                (first, bytes) = (next, 0);
            }
            (next, bytes) = (next + 1, bytes + record.bytes());
            if !is_alone {
                return self.write_one(record).map_err(in_batch(first));
            }
            first = next;
            self.write_one(record).and_then(|()| self.flush()).map_err(|aborted| {
                let Aborted::Refused(refusal) = aborted else { return aborted };
                let error = self.producer.error_of(refusal);
                if let SendError::Refused { .. } = error {
                    self.producer.shared.client.limits().learn(record, refusal.code, pending.written.len());
                }
                Aborted::Record(RefusedOutput { index, key: record.key.map(<[u8]>::to_vec), error })
            })
        })?;
        self.flush().map_err(in_batch(first))
    }

    /// Skips or dead-letters the input record of a refused output.
    ///
    /// If that record cannot be separated from its batch, or must stop the service, its task is rolled back. The record
    /// then fails when it is processed again, and the records before it are committed.
    pub(super) fn fail_origin(
        &mut self,
        RefusedOutput { index, key, error }: RefusedOutput,
    ) -> Result<(), ServiceError> {
        let pending = &mut self.open[0];
        match pending.origins.as_ref().map(|origins| origins.apply_on_error(index, error.clone(), &mut pending.written))
        {
            Some(Err(_)) if matches!(error, SendError::Refused { .. }) => {}
            Some(outcome) => return outcome,
            None => {}
        }
        let Some(rollback) = &pending.rollback else { return Err(ServiceError::Lost(error)) };
        rollback.request(RollbackCause::Refused { error, key: key.map(|key| DisplayKey(&key).to_string()) });
        Ok(())
    }

    /// Answers the pending probes. No transaction is open.
    pub(super) fn answer_probes(&mut self) -> Result<(), ServiceError> {
        while let Some(Probe { record, responder }) = self.probes.pop() {
            let written = self.begin().and_then(|()| record.each(|_, record| self.write_one(record)));
            // The task may have ended meanwhile.
            match written.and_then(|()| self.flush()) {
                Ok(()) => drop(responder.send(Ok(()))),
                Err(Aborted::Refused(refusal)) => drop(responder.send(Err(refusal))),
                Err(Aborted::Fatal(error)) => return Err(error),
                Err(_) => {}
            }
            self.abort()?;
            self.writers.next();
        }
        Ok(())
    }
}
