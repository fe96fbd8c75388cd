//! Reads and writes ownership records, and reads unfinished runs.

use std::collections::{BTreeMap, BTreeSet};

use krafka::consumer::CompactedTable;

use super::memory::{Line, is_refusal};
use super::{Cluster, failed};
use crate::claims::{CLAIMS_TOPIC, Claim, ClaimLog, Claimed, Claims, Entry, ExternalUse};
use crate::error::Error;
use crate::plan::ExternalUses;

impl Cluster {
    /// Every claim, and the open runs of this manifest.
    pub(crate) async fn claims(&self, manifest: &str) -> Result<Claims, Error> {
        if !self.has_memory() {
            let is_hidden = !self.hidden_topics(&[CLAIMS_TOPIC]).await?.is_empty();
            let log = if is_hidden { withheld() } else { ClaimLog::Told(BTreeMap::new()) };
            return Ok(Claims { log, ..Claims::default() });
        }
        match self.reader().await {
            Ok(reader) => {
                let book = reader.book();
                let claims = told(reader.table());
                reader.close().await;
                let (unfinished, last_run) = (book.unfinished(manifest), book.last().cloned());
                Ok(Claims { unfinished, last_run, ..claims })
            }
            Err(error) if is_refusal(&error) => Ok(Claims { log: withheld(), ..Claims::default() }),
            Err(error) => Err(failed("return the ownership records", error)),
        }
    }

    /// Writes claims, and forgets those that are `None`. The first one makes the topic.
    pub(crate) async fn write_claims(&self, claims: &[(&Claimed, Option<&Claim>)]) -> Result<(), Error> {
        self.make_memory().await?;
        let lines = claims.iter().map(|(claimed, claim)| (claimed.to_bytes(), claim.map(Claim::to_bytes)));
        self.write_once(lines.collect()).await
    }

    /// Writes and deletes the records of external topics.
    pub(crate) async fn write_external_uses(&self, uses: &ExternalUses) -> Result<(), Error> {
        self.make_memory().await?;
        let added = uses.added.iter().map(|added| (added.key(), Some(added.value())));
        self.write_once(added.chain(uses.removed.iter().map(|removed| (removed.key(), None))).collect()).await
    }

    async fn write_once(&self, lines: Vec<Line>) -> Result<(), Error> {
        let written = async {
            let writer = self.writer(self.timeouts.call).await?;
            writer.write(lines).await?;
            writer.close().await
        };
        written.await.map_err(|error| failed("store the ownership records", error))
    }
}

fn withheld() -> ClaimLog {
    ClaimLog::Withheld(format!("this principal is not authorized to read topic {CLAIMS_TOPIC}"))
}

/// The claims, and what is claimed by records that cannot be read.
fn told(table: &CompactedTable) -> Claims {
    let (mut claims, mut damaged, mut external) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    for (key, entry) in table.iter() {
        match Entry::read(key, &entry.value) {
            Entry::Claim(claimed, claim) => drop(claims.insert(claimed, claim)),
            Entry::Later => return Claims { log: ClaimLog::Later, ..Claims::default() },
            Entry::Damaged(claimed) => drop(damaged.insert(claimed)),
            Entry::Foreign => external.extend(ExternalUse::read(key, &entry.value)),
        }
    }
    Claims { log: ClaimLog::Told(claims), damaged, external, ..Claims::default() }
}
