//! Backfills the stores to which an edit would apply only from now, if the sources of the local cluster are complete.

use std::collections::BTreeSet;

use launch::proc::identity::RunId;
use operate::event::{Event, Observer};
use operate::internal::backfill::{Backfill, missing_history, stages_from_now};
use operate::internal::context::ClusterContext;
use operate::internal::migrate::ProcessorMigration;
use operate::internal::program::ServiceProgram;
use operate::internal::rebuild::RebuildReport;
use operate::internal::remedy::Confirmation;
use operate::pause::ChangeOptions;
use provision::Plan;
use topology::internal::compatibility::BackfillScope;
use topology::internal::ir::Service;

use super::{Job, Planned};
use crate::cargo::Profile;
use crate::executables::executable;
use crate::failure::Failure;
use crate::progress::ProgressLine;
use crate::toolchain::Built;

/// Declines every backfill that would need a confirmation. `up` reports the reasons itself.
#[derive(Debug)]
struct Unattended;

impl Confirmation for Unattended {
    fn confirm(&self, _: &RebuildReport, _: &dyn Fn() -> bool) -> bool {
        false
    }
}

impl Observer for Unattended {
    fn notify(&self, _: Event<'_>) {}
}

impl Job<'_> {
    /// Backfills the migrated processors, or says why not. After a backfill, the instances are stopped.
    pub(super) fn backfill(&self, planned: &Planned, built: &Built, run: &RunId) -> Result<(), Failure> {
        let Self { project, topology, environment, .. } = *self;
        for (service, _) in topology.processors() {
            let stages = stages_from_now(&planned.plan, topology, service);
            if stages.is_empty() || self.is_external() {
                continue;
            }
            let executable = executable(topology, &built.rust, service)?;
            let program = ServiceProgram { executable, root: &project.root, topology, service, environment, run };
            tokio::task::block_in_place(|| {
                let mut context = ClusterContext::connect(planned.connection.clone())?;
                project.attach(&mut context, Some(environment.name.to_string()));
                self.backfill_stages(&context, &program, stages)
            })?;
        }
        Ok(())
    }

    /// Names the backfills of a failed `up`. The next one does not see an edit that was already applied or migrated.
    pub(super) fn show_unfinished_backfills(&self, plan: &Plan) {
        for (service, _) in self.topology.processors() {
            if let Some(command) = self.backfill_command(service, &stages_from_now(plan, self.topology, service)) {
                self.terminal
                    .report(&format!("note: if the next `up` does not backfill `{}`, {command}", service.name));
            }
        }
    }

    fn backfill_command(&self, service: &Service, stages: &BTreeSet<String>) -> Option<String> {
        let stores = BackfillScope::downstream_of(self.topology, service, stages)?.stores();
        let stages: Vec<String> = stores.into_iter().map(|(stage, _)| stage).collect();
        let release = if self.profile == Profile::Release { " --release" } else { "" };
        Some(format!(
            "`topology migrate {} --restart{release} --backfill {}` reads the sources again; `STAGE.FIELD` keeps the other fields",
            service.name,
            stages.join(" --backfill ")
        ))
    }

    /// Asks before a migration deletes stored values that the sources cannot bring back.
    pub(super) fn confirm_losses(
        &self,
        context: &ClusterContext,
        (migration, program): (&ProcessorMigration<'_>, &ServiceProgram<'_>),
        plan: &Plan,
    ) -> Result<(), Failure> {
        let lossy = migration.stores.iter().filter(|store| store.loses_values);
        let lossy: BTreeSet<String> = lossy.map(|store| store.stage.clone()).collect();
        if self.yes || lossy.is_empty() {
            return Ok(());
        }
        let flow = program.service.processor().into_iter().flat_map(|processor| &processor.flow);
        let all: BTreeSet<String> = flow.clone().map(|stage| stage.name.to_string()).collect();
        let mut obstacles = Vec::new();
        if !lossy.is_subset(&all) {
            obstacles = missing_history(context, self.topology, program.service)?;
        }
        let options = ChangeOptions { dry_run: true, restart: false, observer: &Unattended };
        let stages = &lossy | &stages_from_now(plan, self.topology, program.service);
        obstacles.extend(self.try_backfill(context, (program, &stages), options)?);
        // The dry run still sees the open windows. Once they are deleted, a backfill cannot tell which have closed.
        let holders =
            flow.filter(|stage| stage.operation.holds_back().is_some() && lossy.contains(stage.name.as_str()));
        obstacles.extend(holders.map(|stage| format!("stage `{}` may hold back results that have them", stage.name)));
        // No backfill emits the pending results of a dropped stage, and the stage may only lack a `was`.
        let dropped = migration.stores.iter().filter(|store| store.drops_stage);
        obstacles.extend(dropped.flat_map(|store| store.verbs.clone()));
        if obstacles.is_empty() {
            return Ok(());
        }
        self.terminal.report(&format!(
            "`{}` loses stored values of `{}`, which cannot be recomputed: {}",
            program.service.name,
            Vec::from_iter(lossy).join("`, `"),
            obstacles.join("; ")
        ));
        let help = "run `topology up --yes` to delete them, or revert the edit; the state is unchanged";
        if self.terminal.confirm("Delete these values?", help)? {
            return Ok(());
        }
        Err(Failure::findings("the migration was declined").help(help))
    }

    fn backfill_stages(
        &self,
        context: &ClusterContext,
        program: &ServiceProgram<'_>,
        stages: BTreeSet<String>,
    ) -> Result<(), Failure> {
        let options = ChangeOptions { dry_run: false, restart: false, observer: &self.terminal };
        let obstacles = self.try_backfill(context, (program, &stages), options)?;
        let command = self.backfill_command(program.service, &stages).unwrap_or_default();
        let subject = format!("`{}` of {}", Vec::from_iter(stages).join("`, `"), program.service.name);
        if obstacles.is_empty() {
            self.terminal.step("Backfilled", &format!("{subject}, so the edit also applies to earlier records"));
        } else {
            let reasons = obstacles.join("; ");
            self.terminal
                .info(&format!("     attention: {subject} is not backfilled, so the edit applies from now: {reasons}"));
            self.terminal.info(&format!("     note: {command}"));
        }
        Ok(())
    }

    /// Returns the reasons why these stages are not backfilled.
    fn try_backfill(
        &self,
        context: &ClusterContext,
        (program, stages): (&ServiceProgram<'_>, &BTreeSet<String>),
        options: ChangeOptions<'_>,
    ) -> Result<Vec<String>, Failure> {
        let Some(scope) = BackfillScope::downstream_of(self.topology, program.service, stages) else {
            return Ok(Vec::new());
        };
        let outcome = Backfill::plan(context, (self.topology, program.service), scope).and_then(|backfill| {
            if !backfill.warnings.is_empty() {
                return Ok(backfill.warnings);
            }
            let mut progress = ProgressLine::new(self.terminal);
            let report =
                backfill.rebuild(Some(&Unattended))?.run(program, options, |current| progress.update(current))?;
            Ok([report.losses, report.downstream].concat())
        });
        match outcome {
            Ok(obstacles) => Ok(obstacles),
            Err(failure) if failure.is_interrupt() => Err(failure),
            Err(failure) => Ok(vec![failure.problem()]),
        }
    }
}
