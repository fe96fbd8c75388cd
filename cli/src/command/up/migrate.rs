//! Migrates processors before their edited flows start.

use codec::flow_record::CHANGELOG_SUFFIX;
use launch::ProcessSpec;
use launch::proc::identity::RunId;
use operate::internal::context::ClusterContext;
use operate::internal::migrate::{self, PathMigration, ProcessorMigration};
use operate::internal::plan::{PlanRequest, for_migration};
use operate::internal::program::ServiceProgram;
use provision::Plan;
use provision::plan::{Change, Notice};
use topology::internal::ir::{Cluster, Service};

use super::{Job, Planned};
use crate::cargo::Profile;
use crate::executables::executable;
use crate::failure::Failure;
use crate::migration::PATH_QUESTION;
use crate::planning;
use crate::toolchain::Built;

impl Job<'_> {
    /// Migrates the processors that need it. They stay stopped until the supervisor gets their new specifications,
    /// because their settings or their executable may have changed too.
    pub(super) fn migrate(&self, planned: &Planned, built: &Built, run: &RunId) -> Result<(), Failure> {
        let Planned { plan, connection, .. } = planned;
        let Self { project, topology, environment, terminal, .. } = *self;
        let services = self.unmigrated(plan);
        if self.is_external() {
            return self.require_migrated(plan);
        }
        if services.is_empty() && !migrate::changes_paths(plan) {
            return Ok(());
        }
        tokio::task::block_in_place(|| {
            let mut affected = topology.services.iter().filter(|service| is_held_back(plan, service));
            affected.try_for_each(|service| migrate::require_no_rebuild(plan, service))?;
            let mut context = ClusterContext::connect(connection.clone())?;
            project.attach(&mut context, Some(environment.name.to_string()));
            let mut migrations = Vec::new();
            for service in services {
                let executable = executable(topology, &built.rust, service)?;
                let program = ServiceProgram { executable, root: &project.root, topology, service, environment, run };
                let migration = ProcessorMigration::prepare(&context, program, plan, &terminal)?;
                migration
                    .iter()
                    .try_for_each(|migration| self.confirm_losses(&context, (migration, &program), plan))?;
                migrations.extend(migration);
            }
            let paths = self.migrate_paths(&context, plan)?;
            for (position, migration) in migrations.iter().enumerate() {
                let explain = |failure| paths.iter().fold(failure, |failure, paths| paths.explain(failure));
                migration.stop_and_convert(&terminal).map_err(explain).inspect_err(|_| {
                    for name in migrations[..position].iter().map(ProcessorMigration::processor) {
                        terminal
                            .report(&format!("`{name}` was migrated, and stays stopped until `topology up` succeeds"));
                    }
                })?;
                terminal.step("Migrated", migration.processor());
                migration.sinks.lines.iter().for_each(|line| terminal.info(line));
            }
            Ok(())
        })
    }

    fn migrate_paths<'m>(
        &'m self,
        context: &'m ClusterContext,
        plan: &Plan,
    ) -> Result<Option<PathMigration<'m>>, Failure> {
        if !migrate::changes_paths(plan) {
            return Ok(None);
        }
        let paths = PathMigration::prepare(context, self.topology, plan)?;
        paths.check()?;
        if paths.needs_consent() {
            self.confirm(PATH_QUESTION)?;
        }
        paths.run(&self.terminal)?;
        self.terminal.step("Migrated", "the path");
        Ok(Some(paths))
    }

    fn confirm(&self, question: &str) -> Result<(), Failure> {
        if self.yes || self.terminal.confirm(question, "review the migration above, then run `topology up --yes`")? {
            return Ok(());
        }
        Err(Failure::findings("the migration was not confirmed").help("revert the edit, or run `topology up` again"))
    }

    /// The request for the plan. On an external cluster, `up` takes no savepoint.
    pub(super) fn request(&self) -> PlanRequest<'_> {
        let request = planning::request(self.project, self.topology, self.environment);
        if self.is_external() { request } else { for_migration(request) }
    }

    /// Fails if a new flow cannot start without a migration, because `up` does not change an external cluster.
    fn require_migrated(&self, plan: &Plan) -> Result<(), Failure> {
        let is_converted = |service| migrate::needs_conversion(plan, service);
        let moves_offsets = |notice: &Notice| {
            matches!(notice, Notice::PathChanged { conflicts, .. }
                if conflicts.iter().any(|conflict| !matches!(conflict, Notice::PathNotRecorded { .. })))
        };
        if !plan.notices.iter().any(moves_offsets) && !self.topology.services.iter().any(is_converted) {
            return Ok(());
        }
        let release = if self.profile == Profile::Release { " --release" } else { "" };
        Err(Failure::findings("a new flow needs a migration, and `up` does not change external clusters")
            .help(format!("run `topology migrate --restart{release}`, then `topology up{release}` again")))
    }

    pub(super) fn is_external(&self) -> bool {
        matches!(self.environment.cluster, Cluster::External(_))
    }

    /// Migrates before the first start, and returns whether that has succeeded. Otherwise it removes the processors from
    /// `specs`, because the old flow could not read what they would write. A local cluster stays up for the remedy.
    pub(super) fn migrate_or_omit(
        &self,
        planned: &Planned,
        (built, run): (&Built, &RunId),
        specs: &mut Vec<ProcessSpec>,
    ) -> Result<bool, Failure> {
        let Err(failure) = self.migrate(planned, built, run) else { return Ok(true) };
        if failure.is_interrupt() || self.is_external() {
            return Err(failure);
        }
        self.terminal.report(&failure.render(self.terminal.color));
        for Service { name, .. } in self.topology.services.iter().filter(|service| is_held_back(&planned.plan, service))
        {
            let omitted = specs.extract_if(.., |spec| spec.service.as_deref() == Some(name.as_str()));
            let omitted: Vec<String> = omitted.map(|spec| spec.name).collect();
            for spec in &mut *specs {
                spec.depends_on.retain(|other| !omitted.contains(other));
            }
            self.terminal.report(&format!("`{name}` is not started until another `topology up` succeeds"));
        }
        Ok(false)
    }

    fn unmigrated(&self, plan: &Plan) -> Vec<&Service> {
        let mut services = migrate::candidates(self.topology, plan);
        services.retain(|service| migrate::needs_savepoint(plan, service));
        services
    }

    /// Reports the stores that are new in a processor that has already consumed records.
    pub(super) fn show_new_stores(&self, plan: &Plan) {
        for step in &plan.steps {
            let Change::CreateTopic(change) = &step.change else { continue };
            for risk in step.risks.iter().filter(|_| change.topic.as_str().ends_with(CHANGELOG_SUFFIX)) {
                self.terminal.info(&format!("     attention: {}: {risk}", change.topic));
            }
        }
    }
}

/// Whether the new flow of a service must not start before the migration.
fn is_held_back(plan: &Plan, service: &Service) -> bool {
    migrate::needs_savepoint(plan, service) || migrate::is_on_new_path(plan, service)
}
