//! Reads some stages or fields of a processor from its sources, for `migrate --backfill` and `up`.
//!
//! A backfill is a rebuild that writes only the topics of its scope. It follows the migration of an edit, so a failure
//! leaves a state with which the new flow can run.

use std::collections::BTreeSet;

use codec::internal::migration::{Effect, Verb};
use provision::Plan;
use provision::plan::Notice;
use topology::internal::compatibility::BackfillScope;
use topology::internal::ir::{Service, Topology};

use super::confirmation::Confirmation;
use super::{Rebuild, recreated_sources};
use crate::event::Event;
use crate::failure::Failure;
use crate::interrupt;
use crate::migrate::{ProcessorMigration, StoreReport};
use crate::operations::context::ClusterContext;
use crate::operations::plan::source_reach;
use crate::operations::program::ServiceProgram;
use crate::pause::ChangeOptions;
use crate::savepoint::{self, Drain, ProcessorInstances};

/// A backfill that has not started yet.
#[derive(Debug)]
pub struct Backfill<'a> {
    context: &'a ClusterContext,
    scope: BackfillScope<'a>,
    /// The processor.
    pub service: &'a Service,
    /// How far back each source reaches.
    pub reach: Vec<String>,
    /// Why the result may lack records that the state includes, or may be wrong in another way.
    pub warnings: Vec<String>,
}

impl<'a> Backfill<'a> {
    /// Finds out whether the sources of a scope are complete.
    pub fn plan(
        context: &'a ClusterContext,
        (topology, service): (&Topology, &'a Service),
        scope: BackfillScope<'a>,
    ) -> Result<Self, Failure> {
        let sources = scope.sources();
        let mut partitions = Vec::new();
        for topic in &sources {
            partitions.extend(context.client.of(topic)?.into_iter().flatten().map(|it| ((*topic).to_owned(), it)));
        }
        let reach = interrupt::block_on(async { Ok(source_reach::read(&partitions, &context.connection).await?) })?;
        let truncated = reach.iter().filter(|source| source.is_truncated);
        let mut warnings = scope.warnings();
        warnings.extend(truncated.map(|source| format!("the earliest records of `{}` were deleted", source.topic)));
        for topic in recreated_sources::earlier(context, topology, service)? {
            if sources.contains(topic.as_str()) {
                warnings.insert(codec::source_ids::replay_warning(&topic));
            } else if service.reads().all(|source| topology[source.value].name.as_str() != topic) {
                warnings.insert(format!("the state may include records of `{topic}`, which is no longer a source"));
            }
        }
        let reach = reach.iter().map(ToString::to_string).collect();
        Ok(Self { context, scope, service, reach, warnings: warnings.into_iter().collect() })
    }

    /// Fails unless it rewrites every store that the new flow cannot use, as it must if no migration precedes it.
    pub fn require_whole_edit(&self, plan: &Plan) -> Result<(), Failure> {
        let stores = self.scope.stores();
        for notice in &plan.notices {
            let (processor, stage, reason) = match notice {
                Notice::RebuildRequired { processor, stage, reason } => (processor, stage, reason.as_str()),
                Notice::StoreChanged { processor, stage, needs_migration: true, .. } => {
                    (processor, stage, "it needs a migration, which the edit of another stage prevents")
                }
                _ => continue,
            };
            if processor == self.service.name.as_str() && !stores.contains(&(stage.clone(), BTreeSet::new())) {
                return Err(Failure::environment(format!("cannot backfill: stage `{stage}` has changed: {reason}")).help(format!(
                    "deploy that edit separately, or pass `--backfill {stage}`, which replaces all its values; nothing was backfilled"
                )));
            }
        }
        Ok(())
    }

    /// Adds its verbs to those of a migration, in place of the ones that it overrides.
    pub fn describe(&self, stores: &mut Vec<StoreReport>) {
        for (stage, fields) in self.scope.stores() {
            let processor = self.service.name.to_string();
            let migrated = stores.extract_if(.., |store| store.processor == processor && store.stage == stage).next();
            let mut store = migrated.unwrap_or(StoreReport {
                drops_stage: false,
                processor,
                stage,
                verbs: Vec::new(),
                loses_values: false,
            });
            store.verbs.retain(|line| match Effect::of(line) {
                Effect::Field { verb: Verb::Drop, .. } | Effect::DropsUnproduced => true,
                Effect::Field { name, .. } if fields.contains(name) => false,
                _ => !fields.is_empty(),
            });
            let fields = if fields.is_empty() { ["all values".to_owned()].into() } else { fields };
            store.verbs.extend(fields.iter().map(|field| format!("{field}: backfill")));
            stores.push(store);
        }
    }

    /// Fails if `topology up` runs instances that may not be stopped, or that would restart with the old flow.
    pub fn check(&self, program: &ServiceProgram<'_>, options: ChangeOptions<'_>) -> Result<(), Failure> {
        ProcessorMigration::check_instances(self.context, program, options)
    }

    /// The rebuild that carries it out. `confirmation` decides on warnings, losses and effects on other processors.
    pub fn rebuild<'r>(&'r self, confirmation: Option<&'r dyn Confirmation>) -> Result<Rebuild<'r>, Failure> {
        let Self { context, service, .. } = *self;
        let group = context.group(service.name.as_str())?;
        let warnings = self.warnings.clone();
        Ok(Rebuild { context, group, confirmation, scope: Some(&self.scope), service, warnings, skip_failed: false })
    }
}

/// Why the sources of a processor cannot restore the values of a stage that it no longer has.
pub fn missing_history(
    context: &ClusterContext,
    topology: &Topology,
    service: &Service,
) -> Result<Vec<String>, Failure> {
    let group = context.group(service.name.as_str())?;
    Ok(super::warnings(topology, service, &super::truncated(&group)))
}

/// Runs `replace` at a savepoint. If it has replaced the rows, it returns whether the instances already had this flow.
/// Without `restart`, the instances of `topology up` stay stopped afterwards.
pub(super) fn swap(
    (context, program): (&ClusterContext, &ServiceProgram<'_>),
    ChangeOptions { restart, observer, .. }: ChangeOptions<'_>,
    replace: impl FnOnce() -> Option<bool>,
) -> Result<(), Failure> {
    let name = program.service.name.as_str();
    let mut instances = ProcessorInstances::find(context, program, observer)?;
    let drained = savepoint::reach(context, name, Drain::Required, observer)?;
    let paused = drained.stop_remaining(|| instances.stop_all())?;
    let Some(is_deployed) = replace() else {
        if instances.have_exited {
            observer.notify(Event::Warning(&format!("`{name}` stays stopped until you start it")));
        }
        return Ok(());
    };
    if is_deployed {
        instances.stop_supervised()?;
        drop(paused);
    } else {
        instances.replace(paused)?;
        if instances.had_external_members() {
            observer.notify(Event::Notice(&format!(
                "start the new version of `{name}` unless it runs; any other has stopped"
            )));
        }
    }
    if restart { instances.start() } else { Ok(()) }
}
