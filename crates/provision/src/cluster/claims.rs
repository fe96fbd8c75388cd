//! Reads and writes ownership records, and reads unfinished runs.

mod ledger;

use std::collections::BTreeMap;

use self::ledger::ClaimTable;
use super::memory::{LogEntry, is_unauthorized};
use super::{Cluster, failed};
use crate::claims::{CLAIMS_TOPIC, Claim, ClaimLog, Claimed, Claims};
use crate::error::Error;
use crate::plan::ExternalUses;

impl Cluster {
    /// Reads all ownership records, and the unfinished runs of a manifest.
    pub(crate) async fn claims(&self, manifest: &str) -> Result<Claims, Error> {
        if !self.has_ownership_log() {
            let is_hidden = !self.hidden_topics(&[CLAIMS_TOPIC]).await?.is_empty();
            let log = if is_hidden { withheld() } else { ClaimLog::Told(BTreeMap::new()) };
            return Ok(Claims { log, ..Claims::default() });
        }
        let mut table = ClaimTable::default();
        match self.scan(|records| records.iter().for_each(|record| table.add(record))).await {
            Ok(consumer) => {
                drop(consumer.close().await);
                Ok(table.into_claims(manifest))
            }
            Err(error) if is_unauthorized(&error) => Ok(Claims { log: withheld(), ..Claims::default() }),
            Err(error) => Err(failed("return the ownership records", error)),
        }
    }

    /// Writes ownership records, with a tombstone for each `None`. Creates the topic if necessary.
    pub(crate) async fn write_claims(&self, claims: &[(&Claimed, Option<&Claim>)]) -> Result<(), Error> {
        self.ensure_ownership_log().await?;
        let entries = claims.iter().map(|(claimed, claim)| (claimed.to_bytes(), claim.map(Claim::to_bytes)));
        self.write_once(entries.collect()).await
    }

    /// Writes and deletes the records of external topics.
    pub(crate) async fn write_external_uses(&self, uses: &ExternalUses) -> Result<(), Error> {
        self.ensure_ownership_log().await?;
        let added = uses.added.iter().map(|added| (added.key(), Some(added.value())));
        self.write_once(added.chain(uses.removed.iter().map(|removed| (removed.key(), None))).collect()).await
    }

    async fn write_once(&self, entries: Vec<LogEntry>) -> Result<(), Error> {
        let written = async {
            let writer = self.log_writer(self.timeouts.call).await?;
            writer.write(entries).await?;
            writer.close().await
        };
        written.await.map_err(|error| failed("store the ownership records", error))
    }
}

fn withheld() -> ClaimLog {
    ClaimLog::Withheld(format!("this principal is not authorized to read topic {CLAIMS_TOPIC}"))
}
