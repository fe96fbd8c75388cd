//! Applies the topics, schemas and ACLs of a migration. Nothing is deleted, so the old instances keep their access.

use operate::internal::invocation::invocation;
use operate::internal::migrate::changes_paths;
use operate::internal::plan::{self, PlanInputs, PlanReport, PlanRequest};
use provision::internal::Desired;
use provision::{Connection, Parallelism, Plan, Purpose};

use crate::execution::{self, PlannedRun};
use crate::failure::Failure;
use crate::terminal::Terminal;
use crate::{interrupt, unresponsive};

/// A plan that the user has confirmed.
pub(super) struct MigrationResources<'a> {
    pub(super) request: &'a PlanRequest<'a>,
    pub(super) plan: &'a Plan,
    pub(super) desired: &'a Desired,
    pub(super) connection: &'a Connection,
    pub(super) terminal: Terminal,
}

impl MigrationResources<'_> {
    /// Applies the plan. The ACLs of a new path wait, because they would let it start before it has its offsets.
    pub(super) fn apply_before_handover(&self) -> Result<(), Failure> {
        if !changes_paths(self.plan) {
            return self.execute(self.request, self.plan, self.desired);
        }
        let mut request = self.request.clone();
        plan::select(&mut request, ["topic:*", "subject:*"].iter().filter_map(|text| text.parse().ok()).collect());
        self.plan_and_execute(&request)
    }

    /// Applies the steps that have waited.
    pub(super) fn apply_after_handover(&self) -> Result<(), Failure> {
        if changes_paths(self.plan) { self.plan_and_execute(self.request) } else { Ok(()) }
    }

    fn plan_and_execute(&self, request: &PlanRequest<'_>) -> Result<(), Failure> {
        if self.plan.steps.is_empty() {
            return Ok(());
        }
        let PlanReport { plan, desired, .. } =
            unresponsive::block_on(self.connection, self.terminal, request.plan(self.connection))?;
        if plan.is_blocked() || plan.steps.iter().any(|step| self.plan.steps.iter().all(|shown| shown.id != step.id)) {
            return Err(Failure::environment("the cluster has changed since the plan was shown")
                .help("run the command again to finish the migration"));
        }
        self.execute(request, &plan, &desired)
    }

    fn execute(&self, request: &PlanRequest<'_>, plan: &Plan, desired: &Desired) -> Result<(), Failure> {
        if plan.steps.is_empty() {
            return Ok(());
        }
        let run = Some((invocation(request.topology, Purpose::Apply), PlanInputs::Compare(request, desired)));
        let work = PlannedRun { plan, connection: self.connection, run };
        let report = interrupt::block_on(execution::execute(&work, Parallelism::default(), self.terminal))?;
        execution::outcome(&report, self.terminal).map(drop)
    }
}
