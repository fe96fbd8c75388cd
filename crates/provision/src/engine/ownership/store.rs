//! Reads and writes ownership records, and reads unfinished runs.
//!
//! Most of the ownership topic's bytes are the steps of finished runs, which a plan does not need. Steps are skipped,
//! and the topic is read again if the manifest turns out to have an unfinished run.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::ownership_log::{CLAIMS_TOPIC, is_unauthorized, now};
use crate::client::log::LogRecord;
use crate::engine::runs::lease::RecordPosition;
use crate::engine::runs::log::{Key, RunLog, StoredRecord};
use crate::model::error::Error;
use crate::model::packing::SharedMap;
use crate::resource::Claimed;
use crate::resource::ownership::baseline::Baselines;
use crate::resource::ownership::external::{ExternalUse, ExternalUses};
use crate::resource::ownership::history::AppliedHistories;
use crate::resource::ownership::wanted_flows::WantedDigests;
use crate::resource::ownership::{Claim, ClaimLog, ClaimRecord, Claims};
use crate::resource::state::Recorded;

/// The operation that an error names when a write fails.
const STORE: &str = "store the ownership records";

impl Cluster {
    /// Reads all ownership records, and the unfinished runs of a manifest.
    pub(crate) async fn claims(&self, manifest: &str) -> Result<Claims, Error> {
        self.claims_and_records(manifest, &mut Recorded::default()).await
    }

    /// Like [`Self::claims`], and also stores the baselines and the last applied commits in `recorded`.
    pub(crate) async fn claims_and_records(&self, manifest: &str, recorded: &mut Recorded) -> Result<Claims, Error> {
        if !self.has_ownership_log() {
            let is_hidden = !self.hidden_topics(&[CLAIMS_TOPIC]).await?.is_empty();
            let log = if is_hidden { withheld() } else { ClaimLog::Told(SharedMap::default()) };
            return Ok(Claims { log, ..Claims::default() });
        }
        let claims = self.read_claims(ClaimTable::default(), manifest, recorded).await?;
        if claims.unfinished.is_empty() {
            return Ok(claims);
        }
        drop(claims);
        self.read_claims(ClaimTable { stores_steps: true, ..ClaimTable::default() }, manifest, recorded).await
    }

    async fn read_claims(
        &self,
        mut table: ClaimTable,
        manifest: &str,
        recorded: &mut Recorded,
    ) -> Result<Claims, Error> {
        let scanned = self.scan(&mut |record| table.add(record)).await;
        match scanned {
            Ok(()) => {
                recorded.baselines = std::mem::take(&mut table.baselines);
                recorded.histories = std::mem::take(&mut table.histories);
                recorded.wanted_flows = std::mem::take(&mut table.wanted_flows);
                Ok(table.into_claims(manifest, recorded))
            }
            Err(error) if is_unauthorized(&error) => Ok(Claims { log: withheld(), ..Claims::default() }),
            Err(error) => Err(failed("return the ownership records", error)),
        }
    }

    /// Writes ownership records, with a tombstone for each `None`. Creates the topic if necessary.
    pub(crate) async fn write_claims(&self, claims: &[(&Claimed, Option<&Claim>)]) -> Result<(), Error> {
        let entries = claims.iter().map(|(claimed, claim)| (claimed.to_bytes(), claim.map(Claim::to_bytes)));
        self.append(entries.collect(), STORE).await
    }

    /// Writes and deletes the records of external topics.
    pub(crate) async fn write_external_uses(&self, uses: &ExternalUses) -> Result<(), Error> {
        let added = uses.added.iter().map(|added| (added.key(), Some(added.value())));
        self.append(added.chain(uses.removed.iter().map(|removed| (removed.key(), None))).collect(), STORE).await
    }
}

fn withheld() -> ClaimLog {
    ClaimLog::Withheld(format!("this principal is not authorized to read topic {CLAIMS_TOPIC}"))
}

/// The latest value of each key that has been read.
#[derive(Default)]
struct ClaimTable {
    claims: SharedMap<Claimed, Claim>,
    /// The number of ownership records at which their map is shrunk next.
    shrinks_at: usize,
    damaged: BTreeSet<Claimed>,
    /// The keys of records that a newer release has written.
    later: BTreeSet<Vec<u8>>,
    external: BTreeMap<Vec<u8>, ExternalUse>,
    baselines: Baselines,
    histories: AppliedHistories,
    wanted_flows: WantedDigests,
    runs: BTreeMap<Key, StoredRecord>,
    /// Whether the steps of each run are stored until its end is read.
    stores_steps: bool,
}

impl ClaimTable {
    pub(crate) fn add(&mut self, record: &LogRecord<'_>) {
        let Some(key) = record.key() else { return };
        if self.baselines.ingest(key, record.value())
            || self.histories.ingest(key, record.value())
            || self.wanted_flows.ingest(key, record.value())
        {
            return;
        }
        if let Ok(run_key) = serde_json::from_slice(key) {
            return self.add_run(run_key, key, record);
        }
        self.later.remove(key);
        self.external.remove(key);
        match record.value().map(|value| (ClaimRecord::read(key, value), value)) {
            Some((ClaimRecord::Claim(claimed, claim), _)) => {
                self.damaged.remove(&claimed);
                self.claims.insert(claimed, claim);
                if self.claims.len() > self.shrinks_at {
                    self.claims.shrink_to_fit();
                    self.shrinks_at = self.claims.len() + self.claims.len() / 8;
                }
            }
            Some((ClaimRecord::Damaged(claimed), _)) => {
                self.claims.remove(&claimed);
                self.damaged.insert(claimed);
            }
            Some((ClaimRecord::NewerFormat, _)) => drop(self.later.insert(key.to_vec())),
            Some((ClaimRecord::Other, value)) => {
                self.external.extend(ExternalUse::read(key, value).map(|used| (key.to_vec(), used)));
            }
            None => {
                if let Ok(claimed) = serde_json::from_slice(key) {
                    self.claims.remove(&claimed);
                    self.damaged.remove(&claimed);
                }
            }
        }
    }

    /// The ownership records, with the unfinished runs of a manifest.
    fn into_claims(self, manifest: &str, recorded: &mut Recorded) -> Claims {
        let run_log = RunLog::new(self.runs.into_values(), now());
        recorded.last_applied = run_log.last_applied(manifest);
        let runs =
            Claims { unfinished: run_log.unfinished(manifest), last_run: run_log.last().cloned(), ..Claims::default() };
        if !self.later.is_empty() {
            return Claims { log: ClaimLog::Later, ..runs };
        }
        let external = self.external.into_values().collect();
        Claims { log: ClaimLog::Told(self.claims), damaged: self.damaged, external, ..runs }
    }

    fn add_run(&mut self, key: Key, written: &[u8], record: &LogRecord<'_>) {
        let Some(value) = record.value() else { return drop(self.runs.remove(&key)) };
        if !self.stores_steps && matches!(key, Key::Run(_, 1..)) {
            return;
        }
        if self.stores_steps
            && let Key::RunEnd(ended) = &key
        {
            // The first entry stays, because its offset orders the runs.
            self.runs.retain(|key, _| !matches!(key, Key::Run(run, 1..) if run == ended));
        }
        let position = RecordPosition { offset: record.offset, time: record.timestamp().unwrap_or(-1) };
        self.runs.insert(
            key,
            StoredRecord { key: Bytes::copy_from_slice(written), value: Bytes::copy_from_slice(value), position },
        );
    }
}
