//! `migrate`: moves processors to their edited flows at a savepoint, and keeps their state.

mod backfill;

use operate::internal::migrate::{self, MigrationReport, ProcessorMigration, StoreReport};

use self::backfill::Backfills;
use crate::args::MigrateArgs;
use crate::cargo::Profile;
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::reports::{options, print};
use crate::session::{self, Session};
use crate::{planning, unresponsive};

pub(crate) fn run(args: &MigrateArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let session = Session::open(scope, &args.endpoints)?;
    let (project, topology) = session.checked(terminal)?;
    let named = args.processor.as_deref().map(|name| session::processor(topology, name)).transpose()?;
    let backfills = Backfills::plan(&session, topology, args, terminal)?;

    let request = planning::request(project, topology, scope.global.environment(topology)?);
    let connection = session.context.connection.clone().skipping_connectors();
    let plan = unresponsive::block_on(&connection, terminal, request.plan(&connection))?.plan;
    let mut services = migrate::candidates(topology, &plan);
    services.retain(|service| named.is_none_or(|named| named.name == service.name));
    let selected = topology.services.iter().filter(|service| named.is_none_or(|named| named.name == service.name));
    for service in selected {
        match migrate::require_no_rebuild(&plan, service) {
            // The backfill takes the place of the migration, and checks that it covers the whole edit.
            Err(_) if backfills.includes(service) => services.retain(|other| other.name != service.name),
            checked => checked?,
        }
    }
    let mut built = backfills.services();
    built.extend(services.iter().filter(|service| !backfills.includes(service)));
    if built.is_empty() {
        print(&MigrationReport::new(&[], options(args.change, &terminal)), text, args.change.format, terminal);
        return Ok(ExitStatus::Clean);
    }
    if !args.change.dry_run {
        built.iter().try_for_each(|service| migrate::require_applied(&plan, topology, service))?;
    }
    let executables = Executables::build_with(Profile::from_release(args.release), project, &built, scope)?;
    let mut migrations = Vec::new();
    for service in services {
        terminal.step("Checking", &format!("the state of {}", service.name));
        migrations.extend(ProcessorMigration::prepare(
            &session.context,
            executables.program(service)?,
            &plan,
            &terminal,
        )?);
    }
    execute((&migrations, &backfills, &executables), &session, args, scope)
}

fn execute(
    (migrations, backfills, executables): (&[ProcessorMigration<'_>], &Backfills<'_>, &Executables<'_>),
    session: &Session,
    args: &MigrateArgs,
    scope: &Scope,
) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let options = options(args.change, &terminal);
    let mut report = MigrationReport::new(migrations, options);
    backfills.describe(&mut report);
    if !options.dry_run && !report.stores.is_empty() {
        session.permit_deletion(terminal)?;
        migrations.iter().try_for_each(|migration| migration.check(options))?;
        backfills.check(executables)?;
        terminal.report(&verbs(&report));
        let question = "Delete the stored values of the fields that are dropped or start empty?";
        if report.stores.iter().any(|store| store.loses_values)
            && !args.yes
            && !terminal.confirm(question, "pass `--yes` to delete the stored values of these fields")?
        {
            terminal.info("nothing was changed");
            return Ok(ExitStatus::Clean);
        }
        if migrations.iter().any(|migration| migration.sinks.needs_consent)
            && !args.yes
            && !terminal.confirm("Write these rows to the output topics?", "pass `--yes` to write these rows")?
        {
            terminal.info("nothing was changed");
            return Ok(ExitStatus::Clean);
        }
        for migration in migrations {
            migration.run(&terminal)?;
            terminal.step("Migrated", migration.processor());
        }
    }
    // A dry run has not migrated the state, and so cannot count the rows that differ from it.
    if !options.dry_run || migrations.is_empty() {
        backfills.run(executables, &mut report)?;
    }
    print(&report, text, args.change.format, terminal);
    Ok(ExitStatus::Clean)
}

fn text(report: &MigrationReport) -> String {
    match report.stores.len() {
        0 => "no state store needs a migration\n".to_owned(),
        count if report.dry_run => format!("{}\nwould migrate {}\n", verbs(report), counted(count, "state store")),
        count => format!("migrated {}\n", counted(count, "state store")),
    }
}

fn verbs(report: &MigrationReport) -> String {
    let store = |StoreReport { processor, stage, verbs, .. }: &StoreReport| {
        format!("Stage `{stage}` of processor {processor}:\n    {}", verbs.join("\n    "))
    };
    report.stores.iter().map(store).chain(report.sinks.iter().cloned()).collect::<Vec<_>>().join("\n")
}
