//! Stops the service when a transaction was ended by a stray `EndTxn` request.
//!
//! A new epoch fences the client's own retries, but a proxy can repeat a request unnoticed. The output up to that point
//! may then be committed without its offsets, so writing the pending commits again would duplicate it.

use std::collections::BTreeSet;

use super::commit_loop::CommitLoop;
use super::pending::ProcessedOffset;
use crate::client::producer::transactor::TORN;
use crate::service::ServiceError;

impl CommitLoop {
    /// Fails if the transaction that has just failed is torn.
    pub(super) fn require_intact(&self) -> Result<(), ServiceError> {
        if !self.writer().is_torn() {
            return Ok(());
        }
        let start = |ProcessedOffset { partition_state, topic, .. }: &ProcessedOffset| {
            let from = partition_state.next().map(|next| format!(" from offset {next}")).unwrap_or_default();
            format!(" {topic}[{}]{from}", partition_state.partition())
        };
        let starts: BTreeSet<String> = self.open.iter().flat_map(|pending| &pending.ends).map(start).collect();
        let starts = Vec::from_iter(starts).join(",");
        Err(ServiceError::Record {
            record: if starts.is_empty() { TORN.to_owned() } else { format!("{TORN}. Its input is{starts}") },
            help: "a restart processes this input again, and may write its results twice. Check the output topics for \
                   duplicates, and rebuild any state with `topology replay` or `topology aggregates rebuild`. The usual \
                   cause is a proxy that repeats requests"
                .to_owned(),
        })
    }
}
