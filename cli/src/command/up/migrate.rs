//! Migrates the processors of a local cluster before their edited flows start.

use codec::flow_record::CHANGELOG_SUFFIX;
use launch::ProcessSpec;
use launch::proc::identity::RunId;
use operate::context::ClusterContext;
use operate::internal::migrate::{self, ProcessorMigration};
use operate::program::ServiceProgram;
use provision::Plan;
use provision::plan::Change;
use topology::ir::{Cluster, Service};

use super::{Job, Planned};
use crate::cargo::Profile;
use crate::executables::executable;
use crate::failure::Failure;
use crate::toolchain::Built;

impl Job<'_> {
    /// Migrates the processors that need it. They stay stopped until the supervisor gets their new specifications,
    /// because their settings or their executable may have changed too.
    pub(super) fn migrate(&self, planned: &Planned, built: &Built, run: &RunId) -> Result<(), Failure> {
        let Planned { plan, connection, .. } = planned;
        let Self { project, topology, environment, terminal, .. } = *self;
        let services = self.unmigrated(plan);
        if matches!(environment.cluster, Cluster::External(_)) {
            return refuse_conversions(plan, &services, self.profile);
        }
        if services.is_empty() {
            return Ok(());
        }
        tokio::task::block_in_place(|| {
            let mut context = ClusterContext::connect(connection.clone())?;
            project.attach(&mut context, Some(environment.name.to_string()));
            let mut migrations = Vec::new();
            for service in services {
                migrate::require_no_rebuild(plan, service)?;
                let executable = executable(topology, &built.rust, service)?;
                let program = ServiceProgram { executable, root: &project.root, topology, service, environment, run };
                let migration = ProcessorMigration::prepare(&context, program, plan, &terminal)?;
                migration.iter().try_for_each(|migration| self.confirm_losses(&context, (migration, &program)))?;
                migrations.extend(migration);
            }
            for (position, migration) in migrations.iter().enumerate() {
                migration.stop_and_convert(&terminal).inspect_err(|_| {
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

    /// Migrates before the first start, and returns whether that has succeeded. Otherwise it removes the processors from
    /// `specs`, because the old flow could not read what they would write. A local cluster stays up for the remedy.
    pub(super) fn migrate_or_omit(
        &self,
        planned: &Planned,
        (built, run): (&Built, &RunId),
        specs: &mut Vec<ProcessSpec>,
    ) -> Result<bool, Failure> {
        let Err(failure) = self.migrate(planned, built, run) else { return Ok(true) };
        if failure.is_interrupt() || matches!(self.environment.cluster, Cluster::External(_)) {
            return Err(failure);
        }
        self.terminal.report(&failure.render(self.terminal.color));
        for Service { name, .. } in self.unmigrated(&planned.plan) {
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

fn refuse_conversions(plan: &Plan, services: &[&Service], profile: Profile) -> Result<(), Failure> {
    let Some(Service { name, .. }) = services.iter().find(|service| migrate::needs_conversion(plan, service)) else {
        return Ok(());
    };
    let release = if profile == Profile::Release { " --release" } else { "" };
    Err(Failure::findings(format!("`{name}` needs a migration, and `up` does not change external clusters"))
        .help(format!("run `topology migrate {name} --restart{release}`, then `topology up{release}` again")))
}
