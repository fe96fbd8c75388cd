//! Defines and parses run records.
//!
//! They are stored in the ownership topic, whose readers skip unknown keys. A run is a sequence of entries with
//! separate keys, so that compaction retains all of them: its start, its steps, which steps were sent, and their
//! outcomes. The end has a key that another run can write if this run was killed.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::lease::{Lease, RecordPosition};
use super::retention::{Retention, RunSummary};
use super::revisions::{LastApplied, Provenance};
use super::{Runs, Unreadable};
use crate::model::revision::CommitId;
use crate::model::run::{Invocation, Outcome, RunId};
use crate::resource::change::Change;
use crate::resource::run::{Fate, Owner, Run, RunState, RunStep};

/// The version of the stored format. It is incremented when an older reader would misinterpret a record.
///
/// It is not called `format_version`, which earlier releases would read as the version of an ownership record.
const RUN_FORMAT: u32 = 1;

/// The key of a run record. Its serialized form must never change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Key {
    /// An entry of a run, by its number from 0.
    Run(RunId, u32),
    RunEnd(RunId),
    /// The lease request of a run.
    Lease(RunId),
    /// The last applied commit of a manifest and an environment.
    Revision(String, String),
}

/// An entry of a run. Steps are identified by their index in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "entry", rename_all = "snake_case")]
pub(crate) enum Entry {
    Began {
        #[serde(flatten)]
        invocation: Invocation,
        /// The start time, in epoch milliseconds.
        at: i64,
        #[serde(default, deserialize_with = "crate::client::connection::stored_url")]
        registry: Option<String>,
        steps: usize,
    },
    /// Steps, in the order of the plan.
    Planned { steps: Vec<PlannedStep> },
    /// Steps that are about to be sent.
    Sent { steps: Vec<usize> },
    /// The outcomes of steps.
    Answered { outcomes: Vec<(usize, Outcome)> },
}

/// A step as it is recorded before it runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PlannedStep {
    pub(crate) id: String,
    pub(crate) reason: String,
    #[serde(flatten)]
    pub(crate) change: Change,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) owner: Option<Owner>,
}

/// The end of a run, written by the run itself or by the run that found it interrupted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct End {
    pub(crate) at: i64,
    /// The run that has found this one interrupted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) found_by: Option<RunId>,
}

#[derive(Serialize, Deserialize)]
struct Stored<T> {
    run_format: u32,
    #[serde(flatten)]
    content: T,
}

/// A record of the ownership topic, with its position.
#[derive(Clone, Debug)]
pub(crate) struct StoredRecord {
    pub(crate) key: Bytes,
    pub(crate) value: Bytes,
    pub(crate) position: RecordPosition,
}

/// The run records and leases of a cluster. Runs are parsed on demand.
#[derive(Debug, Default)]
pub(crate) struct RunLog {
    runs: BTreeMap<RunId, RunRecords>,
    leases: BTreeMap<RunId, (Lease, RecordPosition)>,
    /// The last applied commits, by manifest and environment.
    commits: BTreeMap<String, BTreeMap<String, CommitId>>,
    now: i64,
}

#[derive(Debug, Default)]
struct RunRecords {
    /// The value and the offset of each entry, by entry number.
    entries: BTreeMap<u32, (Bytes, i64)>,
    end: Option<Bytes>,
}

enum ReadError {
    NewerFormat,
    Corrupt,
}

impl Key {
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("strings and numbers serialize")
    }
}

pub(crate) fn to_bytes(content: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(&Stored { run_format: RUN_FORMAT, content }).expect("a run has a JSON form")
}

fn read<T: DeserializeOwned>(value: &[u8]) -> Result<T, ReadError> {
    #[derive(Deserialize)]
    struct Head {
        run_format: u32,
    }
    let head: Head = serde_json::from_slice(value).map_err(|_| ReadError::Corrupt)?;
    if head.run_format > RUN_FORMAT {
        return Err(ReadError::NewerFormat);
    }
    serde_json::from_slice(value).map(|stored: Stored<T>| stored.content).map_err(|_| ReadError::Corrupt)
}

impl RunLog {
    /// Collects the run records at the time `now`, in epoch milliseconds. All other records are skipped.
    pub(crate) fn new(records: impl IntoIterator<Item = StoredRecord>, now: i64) -> Self {
        let mut run_log = Self { now, ..Self::default() };
        for StoredRecord { key, value, position } in records {
            match serde_json::from_slice(&key) {
                Ok(Key::Run(run, number)) => {
                    run_log.runs.entry(run).or_default().entries.insert(number, (value, position.offset));
                }
                Ok(Key::RunEnd(run)) => run_log.runs.entry(run).or_default().end = Some(value),
                // An unreadable lease is ignored, so its run does not block other runs.
                Ok(Key::Lease(run)) => drop(read(&value).map(|lease| run_log.leases.insert(run, (lease, position)))),
                Ok(Key::Revision(manifest, environment)) => {
                    if let Ok(LastApplied { commit }) = read(&value) {
                        run_log.commits.entry(manifest).or_default().insert(environment, commit);
                    }
                }
                Err(_) => {}
            }
        }
        run_log
    }

    /// The lease requests, including that of the current holder.
    pub(super) fn leases(&self) -> &BTreeMap<RunId, (Lease, RecordPosition)> {
        &self.leases
    }

    /// The run that began last.
    pub(crate) fn last(&self) -> Option<&RunId> {
        let began = |stored: &RunRecords| stored.entries.get(&0).map(|(_, offset)| *offset);
        self.runs.iter().max_by_key(|(_, stored)| began(stored)).map(|(run, _)| run)
    }

    /// The runs that began after `run`; all of them if it is absent or no longer stored.
    pub(crate) fn after(&self, run: Option<&RunId>) -> impl Iterator<Item = &RunId> {
        let began = |stored: &RunRecords| stored.entries.get(&0).map(|(_, offset)| *offset);
        let since = run.and_then(|run| began(self.runs.get(run)?));
        self.runs.iter().filter(move |(_, stored)| began(stored) > since).map(|(run, _)| run)
    }

    /// The manifest of a run, if its first record can be read.
    pub(crate) fn manifest(&self, run: &RunId) -> Option<String> {
        let (first, _) = self.runs.get(run)?.entries.get(&0)?;
        if let Ok(Entry::Began { invocation, .. }) = read(first) { Some(invocation.manifest) } else { None }
    }

    /// The environment and the revision of a run, if its first record can be read.
    pub(super) fn provenance(&self, run: &RunId) -> Option<Provenance> {
        read(&self.runs.get(run)?.entries.get(&0)?.0).ok()
    }

    /// The last applied commit of a manifest, by environment.
    pub(crate) fn last_applied(&self, manifest: &str) -> BTreeMap<String, CommitId> {
        self.commits.get(manifest).cloned().unwrap_or_default()
    }

    /// Whether the end of a run is recorded.
    pub(crate) fn has_ended(&self, run: &RunId) -> bool {
        self.runs.get(run).is_some_and(|stored| stored.end.is_some())
    }

    /// Every run, the newest first.
    pub(crate) fn runs(&self) -> Runs {
        let mut runs = Runs::default();
        for (id, stored) in &self.runs {
            match self.run(id, stored) {
                Ok(run) => runs.runs.push(run),
                Err(error) => runs.unreadable.push(error.of(id)),
            }
        }
        runs.runs.sort_by_key(|run| std::cmp::Reverse((run.began, run.id.clone())));
        runs
    }

    /// The runs of a manifest that have no end record.
    pub(crate) fn unfinished(&self, manifest: &str) -> Vec<Run> {
        let open = self.runs.iter().filter(|(_, stored)| stored.end.is_none());
        // Unreadable runs are skipped here; the full run history reports them.
        let runs = open.filter_map(|(id, stored)| self.run(id, stored).ok());
        runs.filter(|run| run.errand.manifest == manifest).collect()
    }

    /// The keys of old runs, which are to be deleted.
    pub(crate) fn outdated(&self) -> Vec<Key> {
        let mut ended: Vec<(&RunId, &RunRecords)> =
            self.runs.iter().filter(|(run, stored)| stored.end.is_some() && !self.leases.contains_key(run)).collect();
        ended.sort_by_key(|(_, stored)| std::cmp::Reverse(stored.entries.get(&0).map(|(_, offset)| *offset)));
        let mut retention = Retention::at(self.now);
        let old = ended.into_iter().filter(|(_, stored)| !retention.admits(stored.summary()));
        old.flat_map(|(run, stored)| {
            let entries = stored.entries.keys().map(|number| Key::Run(run.clone(), *number));
            // The first entry is deleted after the other entries, so that a partly deleted run can still be read.
            entries.rev().chain([Key::RunEnd(run.clone())])
        })
        .collect()
    }

    fn run(&self, id: &RunId, stored: &RunRecords) -> Result<Run, ReadError> {
        let mut entries = stored.entries.values().map(|(value, _)| read::<Entry>(value));
        let Some(Entry::Began { invocation, at: began, registry, steps: count }) = entries.next().transpose()? else {
            return Err(ReadError::Corrupt);
        };
        let mut steps: Vec<RunStep> = Vec::with_capacity(count);
        let mut fates: BTreeMap<usize, Fate> = BTreeMap::new();
        for entry in entries {
            match entry? {
                Entry::Began { .. } => return Err(ReadError::Corrupt),
                Entry::Planned { steps: planned } => steps.extend(planned.into_iter().map(PlannedStep::into_step)),
                Entry::Sent { steps } => fates.extend(steps.into_iter().map(|step| (step, Fate::Sent))),
                Entry::Answered { outcomes } => {
                    fates.extend(outcomes.into_iter().map(|(step, outcome)| (step, Fate::Answered { outcome })));
                }
            }
        }
        for (number, fate) in fates {
            steps.get_mut(number).ok_or(ReadError::Corrupt)?.fate = fate;
        }
        let end = stored.end.as_deref().map(read::<End>).transpose()?;
        let is_alive = self.leases.get(id).is_some_and(|(lease, position)| lease.is_alive(*position, self.now));
        let state = match &end {
            Some(End { found_by: None, .. }) => RunState::Ended,
            None if is_alive => RunState::UnderWay,
            _ => RunState::Interrupted,
        };
        let ended = end.as_ref().filter(|end| end.found_by.is_none()).map(|end| end.at);
        let followed_by = end.and_then(|end| end.found_by);
        Ok(Run { id: id.clone(), errand: invocation, began, ended, state, followed_by, registry, steps })
    }
}

impl RunRecords {
    /// The summary of the run; an empty one if its first entry cannot be read.
    fn summary(&self) -> RunSummary {
        self.entries.get(&0).and_then(|(value, _)| read(value).ok()).unwrap_or_default()
    }
}

impl PlannedStep {
    fn into_step(self) -> RunStep {
        let Self { id, reason, change, owner } = self;
        RunStep { id, reason, change, owner, fate: Fate::Planned }
    }
}

impl ReadError {
    fn of(self, id: &RunId) -> Unreadable {
        let (why, help) = match self {
            Self::NewerFormat => ("it was written by a newer version of topology", "upgrade topology to read it"),
            Self::Corrupt => (
                "its records are damaged",
                "run `topology plan`, which reads the cluster directly and needs no run record",
            ),
        };
        Unreadable { id: id.clone(), why: why.into(), help: help.into() }
    }
}
