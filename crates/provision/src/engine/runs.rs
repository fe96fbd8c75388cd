//! The run history that a cluster stores.
//!
//! Each `apply` and `destroy` is a run. A step is recorded before it is sent and after its response, so that a killed
//! run can be detected by the next plan, finished by the next `apply`, or undone.

pub(super) mod log;
pub(super) mod lease;
pub(crate) mod revisions;
mod process;
mod retention;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

use self::lease::RecordPosition;
use self::log::{RunLog, StoredRecord};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::ownership_log::reader::LogReader;
use crate::client::cluster::ownership_log::{CLAIMS_TOPIC, now, read_denied};
use crate::client::connection::Connection;
use crate::model::error::Error;
use crate::model::run::RunId;
use crate::resource::run::Run;

/// The run history of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Runs {
    /// The runs, the newest first.
    pub runs: Vec<Run>,
    /// The runs that this version cannot read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<Unreadable>,
}

/// A run that this version cannot read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreadable {
    /// The run id.
    pub id: RunId,
    /// The reason.
    pub why: String,
    /// What to do, as an imperative sentence.
    pub help: String,
}

/// Reads the run history of a cluster.
///
/// # Errors
///
/// If the cluster cannot be reached, or refuses to return the history.
pub async fn runs(connection: &Connection) -> Result<Runs, Error> {
    Ok(Cluster::connect(connection).await?.run_log().await?.runs())
}

impl Runs {
    /// Finds the run whose id starts with `name`.
    ///
    /// # Errors
    ///
    /// If no run or several runs match, or this version cannot read the run.
    pub fn find(&self, name: &str) -> Result<&Run, Error> {
        let found: Vec<&Run> = self.runs.iter().filter(|run| run.id.as_str().starts_with(name)).collect();
        let unreadable: Vec<&Unreadable> =
            self.unreadable.iter().filter(|run| run.id.as_str().starts_with(name)).collect();
        match (found.as_slice(), unreadable.as_slice()) {
            ([run], []) => Ok(run),
            ([], [Unreadable { id, why, help }]) => {
                Err(Error::UnreadableRun { run: id.clone(), why: why.clone(), help: help.clone() })
            }
            (found, unreadable) => {
                Err(Error::NoSuchRun { name: name.to_owned(), count: found.len() + unreadable.len() })
            }
        }
    }
}

impl Cluster {
    /// Reads the run log, which is empty if no manifest has been applied yet.
    pub(super) async fn run_log(&self) -> Result<RunLog, Error> {
        let fail = |error| failed("return its run history", error);
        if !self.has_ownership_log() {
            let is_hidden = !self.hidden_topics(&[CLAIMS_TOPIC]).await?.is_empty();
            return if is_hidden { Err(fail(read_denied())) } else { Ok(RunLog::default()) };
        }
        Ok(self.log_reader().await.map_err(fail)?.run_log())
    }
}

impl LogReader<'_> {
    /// The run records that have been read so far.
    pub(super) fn run_log(&self) -> RunLog {
        let records = self.table().iter().map(|(key, entry)| StoredRecord {
            key: key.clone(),
            value: entry.value.clone(),
            position: RecordPosition { offset: entry.offset, time: entry.timestamp.unwrap_or(-1) },
        });
        RunLog::new(records, now())
    }
}
