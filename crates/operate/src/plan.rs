//! Plans the changes to a cluster, with the same safety checks as `topology plan`.
//!
//! [`provision::internal::plan()`] compares only metadata. [`PlanRequest::plan`] also reads records and committed offsets, to
//! find changes that would lose records or state, and [`PlanRequest::require_deployable`] fails if there are any.
//!
//! `compare` runs the checks in order:
//! * `internal_partitions`: the partition count of a new internal topic that must match existing ones.
//! * `state`: state stores that must be converted or rebuilt.
//! * `paths`: the conflicts that a migration of paths resolves.
//! * `truncated_sources`: the records that a rebuild would lack.
//! * `derived_stores`: the new stores that a migration fills.
//! * `source_reach`: how far back a backfill would reach.
//! * `partitioning`: join inputs that are not co-partitioned.
//! * `abandoned`: unread records in internal topics that a flow no longer uses.
//! * `growth`, `history`: partitions that are added under state, or were added before it.
//! * `wire_format`: external topics that have a schema but are declared without one.
//! * `key_versions`: the registered versions that keys are pinned to.
//! * `encoding`: keys and values that get another encoding than the existing records have.
//!
//! They read through `sample` and `read`. `origin` identifies the project, `inputs` plans again after a run
//! has waited for others, and `saved` checks a saved plan against a fresh one. `pipeline` compares Git revisions, and
//! `partial` limits a plan to some resources. `migration` reads from a plan which processors need one, and
//! `wanted_flows` records the flows that may migrate during a rollout.

pub(crate) mod compare;
mod internal_partitions;
pub(crate) mod state;
pub(crate) mod paths;
mod truncated_sources;
mod partitioning;
mod derived_stores;
pub(crate) mod source_reach;
pub(crate) mod abandoned;
mod growth;
mod history;
mod wire_format;
mod key_versions;
pub(crate) mod encoding;
mod sample;
pub(crate) mod migration;
mod wanted_flows;
mod read;
mod origin;
pub(crate) mod inputs;
pub(crate) mod saved;
pub(crate) mod pipeline;
pub(crate) mod partial;

use std::collections::BTreeSet;
use std::path::Path;

use provision::claims::Deletion;
use provision::internal::{Desired, Observed, Selection, Selector};
use provision::{Connection, Plan};
use topology::internal::ir::{Environment, Topology};
use topology::source::Sources;

pub use self::abandoned::for_migration;
pub use self::compare::{blocked, compare, declared, goal, schema_findings};
pub use self::encoding::undo::add_key_risks_of_undo;
pub use self::inputs::PlanInputs;
pub use self::partial::{can_precede_remedy, continue_after_problems, require_matches, select, selectors_of};
pub use self::pipeline::{require_strict, track_revision};
pub use self::saved::remaining_steps;
pub use self::state::{
    RefusalMarks, refuse_conflicts, refuse_new_paths, refuse_other_conflicts, refuse_unreadable_state,
};
pub use self::wanted_flows::WantedFlows;
use crate::failure::Failure;

/// The manifest and the environment to plan for.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PlanRequest<'a> {
    /// The manifest, with the environment [selected](Topology::select). [`topology::internal::check()`] must find no error in it.
    pub topology: &'a Topology,
    /// The selected environment.
    pub environment: &'a Environment,
    /// The files of the manifest.
    pub sources: &'a Sources,
    /// The canonical path of the project directory, which distinguishes two manifests with the same name.
    pub root: &'a Path,
    /// The deletions that are allowed, as with `--delete` or `--destroy`. Default: none.
    pub deletion: Option<Deletion>,
    /// The subjects whose deletion is permanent, as with `--purge`; empty for all. Default: `None`.
    pub purge: Option<BTreeSet<String>>,
    selectors: Vec<Selector>,
    checkout: Option<pipeline::Checkout>,
    /// Whether the caller brings the processors to a savepoint.
    is_for_migration: bool,
    /// Whether the caller can apply a part of a plan that has problems.
    can_continue: bool,
}

/// A plan, and the two states that it compares.
#[derive(Debug)]
#[non_exhaustive]
pub struct PlanReport {
    /// The steps, with the problems and notices of all checks.
    pub plan: Plan,
    /// The state that the manifest declares.
    pub desired: Desired,
    /// The state of the cluster and the registry.
    pub observed: Observed,
    marks: state::RefusalMarks,
    selection: Option<Selection>,
}

impl<'a> PlanRequest<'a> {
    /// A request that deletes nothing.
    pub fn new(topology: &'a Topology, environment: &'a Environment, sources: &'a Sources, root: &'a Path) -> Self {
        Self {
            topology,
            environment,
            sources,
            root,
            deletion: None,
            purge: None,
            selectors: Vec::new(),
            checkout: None,
            is_for_migration: false,
            can_continue: false,
        }
    }

    /// Observes the cluster, plans, and runs every check. It changes no resource.
    ///
    /// The checks that read records need the Read ACL. Without it they are skipped, in most cases with a notice.
    ///
    /// # Panics
    ///
    /// If it reads records on a current-thread Tokio runtime, because librdkafka's calls block.
    pub async fn plan(&self, connection: &Connection) -> Result<PlanReport, Failure> {
        compare::compare(self, compare::goal(self), connection).await
    }

    /// Fails if `topology plan` would fail for this plan: it has a problem, or a service would refuse its state or lose
    /// results, and the manifest does not allow that.
    pub fn require_deployable(&self, plan: &Plan) -> Result<(), Failure> {
        if !plan.problems.is_empty() {
            return Err(compare::blocked(plan));
        }
        state::refuse_incompatible_state(self.topology, plan)
    }
}
