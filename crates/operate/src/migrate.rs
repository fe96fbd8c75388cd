//! Moves a processor to an edited flow, and keeps its state.
//!
//! The new build first converts the state without writing it, so that a refusal leaves the old instances running. They
//! then stop at a savepoint, and the new build converts the stores in one transaction. An edit that only changes the
//! format of partial aggregates needs the savepoint, but no conversion.
//!
//! * `paths`: hands the records of a topic over from one path of processors to another.
//! * `abandoned`: the internal topics that only the old flow reads.
//! * `process`: runs the new build, and shows its progress.
//! * `dropped`: discards the pending results of removed stages.
//! * `settings`: the settings with which results may be derived.

mod paths;
mod abandoned;
mod dropped;
mod process;
mod settings;

use std::cmp::Reverse;

use codec::internal::migration::{Effect, Force, MigrateRequest, MigratedStore, SinkChanges, WindowChange};
use codec::partial_aggregate::MARK;
use launch::folder::Project as StateFolder;
use provision::Plan;
use provision::plan::Notice;
use records::Record;
use serde::Serialize;
use topology::internal::compatibility::StoreChange;
use topology::internal::ir::Service;

pub use self::paths::PathMigration;
use self::process::MigratorProcess;
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::log::backlog;
use crate::operations::context::ClusterContext;
use crate::operations::program::ServiceProgram;
use crate::pause::{self, ChangeOptions};
use crate::savepoint::{self, Drain, ProcessorInstances};
use crate::{FORMAT_VERSION, interrupt};

/// The report of `topology migrate`.
#[derive(Debug, Serialize)]
pub struct MigrationReport {
    format_version: u32,
    /// Whether nothing was changed.
    pub dry_run: bool,
    /// What happens to the paths between processors.
    pub paths: Vec<String>,
    /// The row counts of the output topics that are derived, and the processors that count those rows again.
    pub sinks: Vec<String>,
    /// The stores that need a migration or a savepoint, upstream processors first.
    pub stores: Vec<StoreReport>,
}

/// What a migration does to one state store.
#[derive(Clone, Debug, Serialize)]
pub struct StoreReport {
    /// The processor.
    pub processor: String,
    /// The stage.
    pub stage: String,
    /// A line for each field, such as `cents: keep`.
    pub verbs: Vec<String>,
    /// Whether the stored values of a field are deleted.
    pub loses_values: bool,
    /// Whether the stage was removed, and its pending results are discarded.
    #[serde(skip)]
    pub drops_stage: bool,
}

/// The migration of one processor, which has been checked but not started.
#[derive(Debug)]
pub struct ProcessorMigration<'a> {
    context: &'a ClusterContext,
    program: ServiceProgram<'a>,
    force: Force,
    /// What it will write to output topics.
    pub sinks: SinkChanges,
    /// What it will do.
    pub stores: Vec<StoreReport>,
}

impl MigrationReport {
    /// What these migrations do.
    pub fn new(migrations: &[ProcessorMigration<'_>], options: ChangeOptions<'_>) -> Self {
        let stores = migrations.iter().flat_map(|migration| migration.stores.clone()).collect();
        let sinks = migrations.iter().flat_map(|migration| migration.sinks.lines.clone()).collect();
        Self { format_version: FORMAT_VERSION, dry_run: options.dry_run, paths: Vec::new(), sinks, stores }
    }

    /// The dry run of these processors, as far as a plan shows it.
    pub fn planned(plan: &Plan, services: &[&Service], paths: &PathMigration<'_>) -> Self {
        let stores = plan.notices.iter().filter_map(|notice| {
            let Notice::StoreChanged {
                processor,
                stage,
                verbs,
                needs_savepoint: true,
                deleted_values,
                drops_stage,
                ..
            } = notice
            else {
                return None;
            };
            services.iter().any(|service| service.name.as_str() == processor).then(|| StoreReport {
                processor: processor.clone(),
                stage: stage.clone(),
                verbs: verbs.clone(),
                loses_values: *drops_stage || !deleted_values.is_empty(),
                drops_stage: *drops_stage,
            })
        });
        let stores = stores.chain(services.iter().flat_map(|service| abandoned::reports(plan, service))).collect();
        Self { format_version: FORMAT_VERSION, dry_run: true, paths: paths.lines(), sinks: Vec::new(), stores }
    }
}

impl<'a> ProcessorMigration<'a> {
    /// Has the new build check all state, beside the running instances; `None` if a rolling restart is enough.
    pub fn prepare(
        context: &'a ClusterContext,
        program: ServiceProgram<'a>,
        plan: &Plan,
        observer: &dyn Observer,
    ) -> Result<Option<Self>, Failure> {
        Self::check_state(context, (program, Force::No), plan, observer)
    }

    /// Like [`prepare`](Self::prepare), but empties the stores that cannot be converted. If no instance runs, it also
    /// discards the records in flight, unless the new flow can read them.
    pub fn prepare_forced(
        context: &'a ClusterContext,
        program: ServiceProgram<'a>,
        plan: &Plan,
        observer: &dyn Observer,
    ) -> Result<Option<Self>, Failure> {
        let is_stopped = context.group(program.service.name.as_str())?.status.consumers.is_empty();
        let force = if is_stopped { Force::StoresAndRecords } else { Force::Stores };
        Self::check_state(context, (program, force), plan, observer)
    }

    fn check_state(
        context: &'a ClusterContext,
        (program, force): (ServiceProgram<'a>, Force),
        plan: &Plan,
        observer: &dyn Observer,
    ) -> Result<Option<Self>, Failure> {
        let name = program.service.name.as_str();
        let mut prepared = Self { context, program, force, sinks: SinkChanges::default(), stores: Vec::new() };
        let report = |stage: &str, verbs| StoreReport {
            processor: name.to_owned(),
            stage: stage.to_owned(),
            verbs,
            loses_values: false,
            drops_stage: false,
        };
        // A plan only samples the changelogs, so the service decides what is converted.
        let mut stores = prepared.start(MigrateRequest { force, dry_run: true }, observer)?.finish()?;
        settings::require_declared(&stores, plan, name)?;
        prepared.sinks = stores.iter_mut().find_map(|store| store.sinks.take()).unwrap_or_default();
        // The partitions of a store can differ, for example if some are empty. The largest change is reported.
        stores.sort_by_key(|it| (it.topic.clone(), !it.migration.loses_values(), Reverse(it.migration.fields.len())));
        stores.dedup_by(|one, other| one.topic == other.topic);
        for MigratedStore { migration, .. } in stores {
            let mut verbs = StoreChange::lines(&migration.fields, migration.longer_grace);
            if let Some(window) = migration.window {
                verbs.push(WindowChange::LINE.to_owned());
                prepared.sinks.lines.push(window.describe(&migration.stage));
            }
            verbs.extend(migration.effects());
            prepared
                .stores
                .push(StoreReport { loses_values: migration.loses_values(), ..report(&migration.stage, verbs) });
        }
        for notice in &plan.notices {
            let Notice::StoreChanged { processor, stage, verbs, needs_savepoint: true, drops_stage, .. } = notice
            else {
                continue;
            };
            if processor != name {
                continue;
            }
            if *drops_stage {
                prepared.stores.push(prepared.dropped_stage(report(stage, verbs.clone()))?);
                continue;
            }
            match prepared.stores.iter_mut().find(|store| store.stage == *stage) {
                // Only the plan reports the edits upstream of a store.
                Some(store) if store.verbs.len() < verbs.len() && force == Force::No => store.verbs.clone_from(verbs),
                Some(_) => {}
                None => prepared.stores.push(report(stage, verbs.clone())),
            }
        }
        // The report of its base usually has the only line of a derived store.
        let others = prepared.stores.iter().filter(|store| store.verbs.len() > 1);
        let lines: Vec<String> = others.flat_map(|store| store.verbs.clone()).collect();
        let is_repeated = |line: &String| matches!(Effect::of(line), Effect::Derive { .. }) && lines.contains(line);
        prepared.stores.retain(|store| !matches!(&store.verbs[..], [line] if is_repeated(line)));
        prepared.stores.extend(abandoned::reports(plan, prepared.program.service));
        Ok((!prepared.stores.is_empty()).then_some(prepared))
    }

    /// The name of the processor.
    pub fn processor(&self) -> &'a str {
        self.program.service.name.as_str()
    }

    /// Fails if `topology up` runs instances that `options` does not allow to stop, or that would restart with the old
    /// flow.
    pub fn check(&self, options: ChangeOptions<'_>) -> Result<(), Failure> {
        Self::check_instances(self.context, &self.program, options)
    }

    /// Like [`check`](Self::check), before a migration is prepared.
    pub fn check_instances(
        context: &ClusterContext,
        program: &ServiceProgram<'_>,
        options: ChangeOptions<'_>,
    ) -> Result<(), Failure> {
        let name = program.service.name.as_str();
        let group = context.group(name)?;
        let instances = pause::supervised(context, &group)?;
        if !options.restart && !instances.is_empty() {
            return Err(Failure::environment(format!("cannot migrate `{name}` while `topology up` runs it"))
                .help("pass `--restart` to stop the service and start it again afterwards; nothing was changed"));
        }
        let running = instances.iter().filter_map(|process| process.identity).filter(|identity| identity.is_alive());
        let mut programs = running.filter_map(|identity| host::current().command_line(identity.pid));
        let built = program.executable.to_string_lossy();
        let Some(other) = programs.find(|program| program.trim() != built) else { return Ok(()) };
        Err(Failure::usage(format!("`{name}` would restart with its old flow in `{other}`, not with `{built}`"))
            .help("use the same `--release` and CARGO_TARGET_DIR as for `topology up`; nothing was changed"))
    }

    /// Migrates the processor, and starts the instances of `topology up` again.
    pub fn run(&self, observer: &dyn Observer) -> Result<(), Failure> {
        self.convert(observer)?.start()
    }

    /// Migrates the processor, and returns the instances of `topology up` that it has stopped. After a failure they
    /// continue, unless they have not followed the savepoint: their executable is already the new build.
    pub fn stop_and_convert(&self, observer: &dyn Observer) -> Result<Vec<String>, Failure> {
        Ok(self.convert(observer)?.stopped)
    }

    fn convert<'o>(&'o self, observer: &'o dyn Observer) -> Result<ProcessorInstances<'o>, Failure> {
        let name = self.processor();
        let migrator = self.start(MigrateRequest { force: self.force, dry_run: false }, observer)?;
        let mut instances = ProcessorInstances::find(self.context, &self.program, observer)?;
        let drained = savepoint::reach(self.context, name, Drain::IfPossible, observer)?;
        self.require_no_partial_aggregates()?;
        let stop = || {
            if instances.are_external()? {
                observer.notify(Event::Notice(&format!("after the migration, start only the new version of `{name}`")));
            }
            instances.stop_all().and_then(|()| self.require_no_partial_aggregates())
        };
        let written = drained.stop_remaining(stop).and_then(|paused| {
            self.drop_stages()?;
            migrator.finish().map(|_| paused)
        });
        match written {
            Ok(paused) => instances.replace(paused).map(|()| instances),
            Err(failure) if instances.have_exited => {
                let remedy = failure.remedy().unwrap_or("run the command again").to_owned();
                Err(failure.help(format!(
                    "{remedy}. Either all stores of `{name}` were migrated or none. It stays stopped until you start it, \
                     for example with `topology up`"
                )))
            }
            Err(failure) => Err(failure),
        }
    }

    fn start<'o>(
        &'o self,
        request: MigrateRequest,
        observer: &'o dyn Observer,
    ) -> Result<MigratorProcess<'o>, Failure> {
        let process = self.program.admin_process(&self.context.connection, request);
        // The converted state may not fit in memory.
        let state = StateFolder::new(self.program.root).environment(self.program.environment.name.as_str()).state();
        let process = process.env("TOPOLOGY_STATE_DIR", &state).env("TOPOLOGY_STATE_FOLDER", &state);
        MigratorProcess::start(self.program, process, observer)
    }

    /// The service checks the records in flight of its own topics, but only after stages have been dropped.
    fn require_no_partial_aggregates(&self) -> Result<(), Failure> {
        let name = self.processor();
        let group = self.context.group(name)?;
        abandoned::require_drained(self.context, &group)?;
        let is_internal = |topic: &str| !group.reads(topic) && codec::pack::may_hold_packs(topic);
        let partitions: Vec<_> = group.positions.keys().filter(|(topic, _)| is_internal(topic)).cloned().collect();
        if partitions.is_empty()
            || self.force == Force::StoresAndRecords
            || !self.stores.iter().any(|it| it.drops_stage)
        {
            return Ok(());
        }
        let search =
            backlog::unread_where(&group.owner.group, &partitions, &self.context.connection, has_partial_aggregate);
        match interrupt::block_on(async { Ok(search.await) })? {
            Ok(None) => Ok(()),
            Ok(Some(_)) => Err(Failure::findings(format!(
                "`{name}` is not at a savepoint: it has unread partial aggregates, which the new flow may be unable to read"
            ))
            .help("start the previous flow, built with this release, and deploy the edit while it is running")),
            Err(why) => Err(Failure::environment(format!("cannot read the repartition topics of `{name}`: {why}"))
                .help("check that this principal has Read on them, and run the command again")),
        }
    }
}

/// Whether a record is a partial aggregate, or a pack that may contain one.
fn has_partial_aggregate(record: &Record) -> bool {
    record.value.as_deref().is_some_and(|value| value.windows(MARK.len()).any(|bytes| bytes == MARK))
}
