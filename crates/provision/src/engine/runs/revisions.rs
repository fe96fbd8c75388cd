//! Stores the revision of each run, and the last applied commit of each manifest and environment.
//!
//! That commit has a record of its own, because it outlives the run history, and also advances when an `apply` has
//! nothing to change. It is written only under the lease, and before the first step.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};

use super::Runs;
use super::log::{Entry, Key, RunLog, to_bytes};
use crate::client::cluster::Cluster;
use crate::client::cluster::ownership_log::LogEntry;
use crate::client::connection::Connection;
use crate::engine::plan::Plan;
use crate::model::error::Error;
use crate::model::revision::{Ancestry, CommitId, Relation, Revision};
use crate::model::run::RunId;
use crate::resource::state::Observed;

/// The runs of a cluster, with their revisions.
#[derive(Debug)]
pub struct History {
    /// The runs.
    pub runs: Runs,
    /// The revision of each run that has one.
    pub revisions: BTreeMap<RunId, Revision>,
    /// The last applied commit of one manifest, by environment.
    pub last_applied: BTreeMap<String, CommitId>,
}

/// The fields that the first record of a run has beside its [`Entry`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Provenance {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) environment: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) revision: Option<Revision>,
}

/// The value of a [`Key::Revision`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct LastApplied {
    pub(super) commit: CommitId,
}

/// Reads all runs, and the last applied commits of a manifest.
pub async fn history(connection: &Connection, manifest: &str) -> Result<History, Error> {
    let run_log = Cluster::connect(connection).await?.run_log().await?;
    let runs = run_log.runs();
    let revisions = runs.runs.iter().filter_map(|run| Some((run.id.clone(), run_log.provenance(&run.id)?.revision?)));
    let revisions = revisions.collect_map();
    Ok(History { runs, revisions, last_applied: run_log.last_applied(manifest) })
}

/// The commit of the observed manifest that was last applied to an environment.
pub fn last_applied<'o>(observed: &'o Observed, environment: &str) -> Option<&'o CommitId> {
    observed.recorded.last_applied.get(environment)
}

/// The comparison of a plan's revision with the last applied commit.
pub fn ancestry(plan: &Plan) -> Option<&Ancestry> {
    plan.target.as_ref()?.ancestry.as_ref()
}

/// Why a plan may revert the changes of the last applied commit.
pub fn revision_risk(plan: &Plan) -> Option<&str> {
    ancestry(plan)?.risk.as_deref()
}

/// Adds the environment and the revision to the first entry of a run.
pub(crate) fn with_provenance(entry: Entry, plan: &Plan) -> impl Serialize {
    #[derive(Serialize)]
    struct First {
        #[serde(flatten)]
        entry: Entry,
        #[serde(flatten)]
        provenance: Option<Provenance>,
    }
    let target = plan.target.clone();
    First { entry, provenance: target.map(|it| Provenance { environment: it.environment, revision: it.revision }) }
}

/// Whether another commit has been applied since the plan was made.
pub(crate) fn has_moved(plan: &Plan, manifest: &str, run_log: &RunLog) -> bool {
    let environment = plan.target.as_ref().and_then(|target| target.environment.as_ref());
    let Some((ancestry, environment)) = ancestry(plan).zip(environment) else { return false };
    run_log.last_applied(manifest).get(environment) != ancestry.last.as_ref()
}

/// The record that makes the plan's commit the last applied one; `None` if that should stay as it is.
pub(crate) fn update(plan: &Plan, manifest: &str) -> Option<LogEntry> {
    let target = plan.target.as_ref()?;
    let ancestry = target.ancestry.as_ref()?;
    let commit = target.revision.as_ref().map(|revision| revision.commit.clone());
    let replaces = match ancestry.relation {
        Relation::Contains => true,
        // The other resources still have the state of the last commit.
        _ if plan.is_partial() => false,
        _ if ancestry.is_superseded || ancestry.risk.is_none() => true,
        _ => commit.is_some() && !plan.steps.is_empty(),
    };
    let key = Key::Revision(manifest.to_owned(), target.environment.clone()?);
    (replaces && commit != ancestry.last)
        .then(|| (key.to_bytes(), commit.map(|commit| to_bytes(&LastApplied { commit }))))
}
