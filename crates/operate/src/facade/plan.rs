//! Plans the changes to a cluster, with the same safety checks as `topology plan`.
//!
//! [`provision::plan()`] compares only metadata. [`PlanRequest::plan`] also reads records and committed offsets, to
//! find changes that would lose records or state, and [`PlanRequest::require_deployable`] fails if there are any.
//!
//! ```no_run
//! # use topology_operate::{failure::Failure, plan::PlanRequest};
//! # use topology::{Topology, ir::Environment, source::Sources};
//! # async fn check(topology: &Topology, environment: &Environment, sources: &Sources, root: &std::path::Path,
//! #     connection: provision::Connection) -> Result<(), Failure> {
//! let request = PlanRequest::new(topology, environment, sources, root);
//! let report = request.plan(&connection).await?;
//! println!("{}", report.plan.to_text(false));
//! request.require_deployable(&report.plan)
//! # }
//! ```

use std::collections::BTreeSet;
use std::path::Path;

use provision::claims::Deletion;
use provision::internal::bridge::released;
use provision::{Connection, Desired, Observed, Plan};
use topology::Topology;
use topology::internal::bridge::{Node as _, model};
use topology::ir::Environment;
use topology::source::Sources;

use crate::failure::Failure;
use crate::operations::plan;

/// The manifest and the environment to plan for.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PlanRequest<'a> {
    /// The manifest, with the environment [selected](Topology::select). [`topology::check()`] must find no error in it.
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
}

impl<'a> PlanRequest<'a> {
    /// A request that deletes nothing.
    pub fn new(topology: &'a Topology, environment: &'a Environment, sources: &'a Sources, root: &'a Path) -> Self {
        Self { topology, environment, sources, root, deletion: None, purge: None }
    }

    /// Observes the cluster, plans, and runs every check. It changes no resource.
    ///
    /// The checks that read records need the Read ACL. Without it they are skipped, in most cases with a notice.
    ///
    /// # Panics
    ///
    /// If it reads records on a current-thread Tokio runtime, because librdkafka's calls block.
    pub async fn plan(&self, connection: &Connection) -> Result<PlanReport, Failure> {
        let topology = model(self.topology);
        let environment = self.environment.within(&topology);
        let mut request = plan::PlanRequest::new(&topology, &environment, self.sources, self.root);
        (request.deletion, request.purge) = (self.deletion.clone(), self.purge.clone());
        let report = Box::pin(request.plan(connection)).await?;
        let (desired, observed) = released(report.desired, report.observed);
        Ok(PlanReport { plan: report.plan, desired, observed })
    }

    /// Fails if `topology plan` would fail for this plan: it has a problem, or a service would refuse its state or lose
    /// results, and the manifest does not allow that.
    pub fn require_deployable(&self, plan: &Plan) -> Result<(), Failure> {
        let topology = model(self.topology);
        let environment = self.environment.within(&topology);
        plan::PlanRequest::new(&topology, &environment, self.sources, self.root).require_deployable(plan)
    }
}
