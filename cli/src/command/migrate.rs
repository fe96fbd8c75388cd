//! `migrate`: moves processors to their edited flows at a savepoint, and keeps their state.

mod resources;
mod backfill;

use operate::internal::migrate::{self, MigrationReport, PathMigration, ProcessorMigration, StoreReport};
use operate::internal::plan::{PlanReport, PlanRequest};
use operate::internal::{passwords, plan};
use provision::Plan;
use provision::plan::Change;
use topology::internal::ir::{Cluster, Processor, Service, Topology};

use self::backfill::Backfills;
use self::resources::MigrationResources;
use crate::args::MigrateArgs;
use crate::cargo::Profile;
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::migration::{PATH_QUESTION, without_hints};
use crate::plural::counted;
use crate::reports::{options, print};
use crate::session::{self, Session};
use crate::{planning, unresponsive};

/// One run of the command.
struct MigrateCommand<'a> {
    args: &'a MigrateArgs,
    scope: &'a Scope,
    session: &'a Session,
    backfills: &'a Backfills<'a>,
}

pub(crate) fn run(args: &MigrateArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let mut session = Session::open(scope, &args.endpoints)?;
    if let Some(project) = &session.project {
        session.target = session.target.with_revision(project);
    }
    let (project, topology) = session.checked(terminal)?;
    let named = args.processor.as_deref().map(|name| session::processor(topology, name)).transpose()?;
    let backfills = Backfills::plan(&session, topology, args, terminal)?;
    let command = MigrateCommand { args, scope, session: &session, backfills: &backfills };

    let mut request = plan::for_migration(planning::request(project, topology, scope.global.environment(topology)?));
    plan::track_revision(&mut request, session.target.recorded().revision, None);
    let connection = session.context.connection.clone().skipping_connectors();
    let PlanReport { plan, desired, observed, .. } =
        unresponsive::block_on(&connection, terminal, request.plan(&connection))?;
    let plan = session.target.label(plan);
    let selected = selected(topology, &plan, named)?;
    let mut services = migrate::candidates(topology, &plan);
    services.retain(|service| selected.iter().any(|own| own.name == service.name));
    let is_forced = |service: &Service| {
        let is_only_on_path =
            migrate::is_on_new_path(&plan, service) && !service.processor().is_some_and(Processor::has_state);
        args.force && !is_only_on_path && named.is_some_and(|named| named.name == service.name)
    };
    for service in &selected {
        if is_forced(service) {
            migrate::require_no_conflict(&plan, service)?;
            services.extend(services.iter().all(|other| other.name != service.name).then_some(*service));
            continue;
        }
        match migrate::require_no_rebuild(&plan, service) {
            Err(_) if backfills.includes(service) && !migrate::is_on_new_path(&plan, service) => {
                backfills.require_whole_edit(service, &plan)?;
                services.retain(|other| other.name != service.name);
            }
            checked => checked?,
        }
    }
    let paths = command.paths(&request, &plan, &selected)?;
    planning::show_schema_findings(&request, &desired, &observed, terminal);
    if !command.confirm_plan(&plan, &selected)? {
        return Ok(ExitStatus::Clean);
    }

    services.retain(|service| paths.is_empty() || is_forced(service) || migrate::needs_savepoint(&plan, service));
    if args.change.dry_run && plan.steps.iter().any(|step| matches!(step.change, Change::CreateTopic(_))) {
        // The new build cannot check the state without its topics.
        if args.force {
            terminal.report("what `--force` discards is not listed, because it is counted once the plan is applied");
        }
        let mut report = MigrationReport::planned(&plan, &services, &paths);
        backfills.describe(&mut report);
        print(&report, text, args.change.format, terminal);
        return Ok(ExitStatus::Clean);
    }
    let mut needed = backfills.services();
    needed.extend(services.iter().filter(|service| !backfills.includes(service)));
    // The build comes first, because a registered schema constrains all later versions.
    let build = || Executables::build_with(Profile::from_release(args.release), project, &needed, scope);
    let executables = (!needed.is_empty()).then(build).transpose()?;
    let connection =
        if args.change.dry_run { connection } else { connection.with_passwords(passwords::read(project, &plan)?) };
    let resources =
        MigrationResources { request: &request, plan: &plan, desired: &desired, connection: &connection, terminal };
    if !args.change.dry_run {
        let stopped =
            needed.iter().filter(|it| is_forced(it) || backfills.includes(it) || migrate::needs_savepoint(&plan, it));
        for (service, executables) in stopped.zip(executables.iter().cycle()) {
            let program = executables.program(service)?;
            ProcessorMigration::check_instances(&session.context, &program, options(args.change, &terminal))?;
        }
        resources.apply_before_handover()?;
    }
    let mut migrations = Vec::new();
    for (service, executables) in services.iter().zip(executables.iter().cycle()) {
        terminal.step("Checking", &format!("the state of {}", service.name));
        let program = executables.program(service)?;
        let prepare = if is_forced(service) { ProcessorMigration::prepare_forced } else { ProcessorMigration::prepare };
        migrations.extend(prepare(&session.context, program, &plan, &terminal)?);
    }
    command.execute((&paths, &migrations), executables.as_ref(), &resources)
}

/// The services to migrate. The processors of a path can only be migrated together.
fn selected<'t>(topology: &'t Topology, plan: &Plan, named: Option<&Service>) -> Result<Vec<&'t Service>, Failure> {
    if let Some(named) = named.filter(|named| migrate::changes_paths(plan) && !migrate::is_on_new_path(plan, named)) {
        return Err(Failure::usage(format!("cannot migrate only `{}`: other processors have a new path", named.name))
            .help("run `topology migrate` without a processor; nothing was changed"));
    }
    let is_named = |service: &Service| named.is_none_or(|named| named.name == service.name);
    Ok(topology.services.iter().filter(|service| is_named(service) || migrate::is_on_new_path(plan, service)).collect())
}

impl<'a> MigrateCommand<'a> {
    fn paths(
        &self,
        request: &PlanRequest<'a>,
        plan: &Plan,
        selected: &[&Service],
    ) -> Result<PathMigration<'a>, Failure> {
        let mut paths = PathMigration::prepare(&self.session.context, request.topology, plan)?;
        // On a cluster of `up`, services have full access.
        if matches!(request.environment.cluster, Cluster::External(_)) {
            for name in paths.include_added(plan, selected)? {
                self.scope.terminal.report(&format!(
                    "warning: `{name}` has an added path, and is running. If its new version may not read the changelogs of \
                     other processors, stop `{name}` and run this command again"
                ));
            }
        }
        if self.args.force {
            paths.force()?;
        }
        paths.check()?;
        if !self.args.change.dry_run && !self.args.change.restart && paths.is_supervised()? {
            return Err(Failure::environment("cannot migrate the path while `topology up` runs its processors").help(
                "run `topology up` on a local cluster, or pass `--restart` and then run it; nothing was changed",
            ));
        }
        Ok(paths)
    }

    /// Shows the steps of the plan, and returns whether to go on.
    fn confirm_plan(&self, plan: &Plan, selected: &[&Service]) -> Result<bool, Failure> {
        let terminal = self.scope.terminal;
        if plan.steps.is_empty() && !plan.is_blocked() {
            return Ok(true);
        }
        terminal.report(&without_hints(&plan.to_text(terminal.color)));
        if plan.is_blocked() {
            return Err(plan::blocked(plan));
        }
        self.session.checked(terminal)?.0.deployable(terminal)?;
        // The plan also has the topics and ACLs of the processors that are not migrated.
        plan::refuse_other_conflicts(plan, selected)?;
        if !self.args.change.dry_run {
            self.session.target.permit_deletion()?;
            self.session.target.permit(plan)?;
        }
        Ok(self.args.change.dry_run || self.confirm("Apply this plan?", "review the plan above, and pass `--yes`")?)
    }

    fn execute(
        &self,
        (paths, migrations): (&PathMigration<'_>, &[ProcessorMigration<'_>]),
        executables: Option<&Executables<'_>>,
        resources: &MigrationResources<'_>,
    ) -> Result<ExitStatus, Failure> {
        let terminal = self.scope.terminal;
        let options = options(self.args.change, &terminal);
        let mut report = MigrationReport::new(migrations, options);
        report.paths = paths.lines();
        self.backfills.describe(&mut report);
        let has_work = !report.stores.is_empty() || !paths.is_empty();
        if has_work && !options.dry_run {
            self.session.permit_deletion(terminal)?;
            migrations.iter().try_for_each(|migration| migration.check(options))?;
            executables.iter().try_for_each(|executables| self.backfills.check(executables))?;
            terminal.report(&verbs(&report));
            if !self.confirm_losses(paths, migrations)? {
                return Ok(ExitStatus::Clean);
            }
            if !paths.is_empty() {
                paths.run(&terminal)?;
                terminal.step("Migrated", "the path");
            }
            for migration in migrations {
                migration.run(&terminal).map_err(|failure| paths.explain(failure))?;
                terminal.step("Migrated", migration.processor());
            }
        }
        if !options.dry_run {
            resources.apply_after_handover()?;
            for processor in paths.processors() {
                terminal.report(&format!("start the new version of `{processor}` now, for example with `topology up`"));
            }
        }
        // A dry run has not migrated the state, and so cannot count the rows that differ from it.
        if let Some(executables) = executables.filter(|_| !options.dry_run || migrations.is_empty()) {
            for migration in migrations.iter().filter(|_| !self.args.backfill.is_empty() && !options.restart) {
                let name = migration.processor();
                terminal
                    .report(&format!("`{name}` has stopped: start its new version now, while the sources are read"));
            }
            self.backfills.run(executables, &mut report)?;
        }
        print(&report, text, self.args.change.format, terminal);
        Ok(ExitStatus::Clean)
    }

    fn confirm_losses(
        &self,
        paths: &PathMigration<'_>,
        migrations: &[ProcessorMigration<'_>],
    ) -> Result<bool, Failure> {
        let questions = [
            paths.needs_consent().then_some((PATH_QUESTION, "pass `--yes` to accept these losses")),
            migrations.iter().flat_map(|migration| &migration.stores).any(|store| store.loses_values).then_some((
                "Delete the stored values of the fields that are dropped or start empty?",
                "pass `--yes` to delete the stored values of these fields",
            )),
            migrations
                .iter()
                .any(|migration| migration.sinks.needs_consent)
                .then_some(("Write these rows to the output topics?", "pass `--yes` to write these rows")),
        ];
        questions.into_iter().flatten().try_fold(true, |all, (question, help)| Ok(all && self.confirm(question, help)?))
    }

    fn confirm(&self, question: &str, help: &str) -> Result<bool, Failure> {
        let is_confirmed = self.args.yes || self.scope.terminal.confirm(question, help)?;
        if !is_confirmed {
            self.scope.terminal.info("nothing was migrated");
        }
        Ok(is_confirmed)
    }
}

fn text(report: &MigrationReport) -> String {
    let path = (!report.paths.is_empty()).then(|| "the path".to_owned());
    let stores = (!report.stores.is_empty()).then(|| counted(report.stores.len(), "state store"));
    match path.into_iter().chain(stores).collect::<Vec<_>>().join(" and ") {
        all if all.is_empty() => "no state store needs a migration\n".to_owned(),
        all if report.dry_run => format!("{}\nwould migrate {all}\n", verbs(report)),
        all => format!("migrated {all}\n"),
    }
}

fn verbs(report: &MigrationReport) -> String {
    let store = |StoreReport { processor, stage, verbs, .. }: &StoreReport| {
        format!("Stage `{stage}` of processor {processor}:\n    {}", verbs.join("\n    "))
    };
    let path = (!report.paths.is_empty()).then(|| format!("The new path:\n    {}", report.paths.join("\n    ")));
    path.into_iter()
        .chain(report.stores.iter().map(store))
        .chain(report.sinks.iter().cloned())
        .collect::<Vec<_>>()
        .join("\n")
}
