//! `migrate --backfill`: finds the processor of each stage, and backfills it after the migrations.

use std::collections::BTreeMap;

use operate::internal::backfill::Backfill;
use operate::internal::migrate::MigrationReport;
use operate::internal::rebuild::TopicReport;
use operate::internal::remedy::Confirmation;
use provision::Plan;
use topology::internal::compatibility::BackfillScope;
use topology::internal::ir::{Service, Topology};

use crate::args::MigrateArgs;
use crate::executables::Executables;
use crate::failure::Failure;
use crate::plural::counted;
use crate::progress::ProgressLine;
use crate::rebuild_prompt::RebuildPrompt;
use crate::reports::options;
use crate::session::Session;
use crate::terminal::Terminal;

/// The backfills that the arguments request, at most one for each processor.
pub(super) struct Backfills<'a> {
    all: Vec<Backfill<'a>>,
    args: &'a MigrateArgs,
    terminal: Terminal,
}

impl<'a> Backfills<'a> {
    /// Checks the arguments, and reports how far back the sources reach.
    pub(super) fn plan(
        session: &'a Session,
        topology: &'a Topology,
        args: &'a MigrateArgs,
        terminal: Terminal,
    ) -> Result<Self, Failure> {
        let mut targets = BTreeMap::<&str, (&Service, Vec<&str>)>::new();
        for target in &args.backfill {
            let service = owner(topology, args.processor.as_deref(), target)?;
            targets.entry(service.name.as_str()).or_insert((service, Vec::new())).1.push(target);
        }
        let mut all = Vec::new();
        for (name, (service, targets)) in targets {
            let scope = BackfillScope::of(topology, service, &targets)
                .map_err(|reason| Failure::usage(format!("cannot backfill `{name}`: {reason}")))?;
            let backfill = Backfill::plan(&session.context, (topology, service), scope)?;
            backfill.reach.iter().for_each(|source| terminal.report(&format!("Source {source}")));
            backfill.warnings.iter().for_each(|warning| terminal.report(&format!("warning: {warning}")));
            if !backfill.warnings.is_empty() && !args.yes && !args.change.dry_run {
                RebuildPrompt::require_terminal()?;
            }
            all.push(backfill);
        }
        Ok(Self { all, args, terminal })
    }

    pub(super) fn services(&self) -> Vec<&'a Service> {
        self.all.iter().map(|backfill| backfill.service).collect()
    }

    pub(super) fn includes(&self, service: &Service) -> bool {
        self.all.iter().any(|backfill| backfill.service.name == service.name)
    }

    /// Fails unless the backfill of a processor can take the place of its migration.
    pub(super) fn require_whole_edit(&self, service: &Service, plan: &Plan) -> Result<(), Failure> {
        let mut own = self.all.iter().filter(|backfill| backfill.service.name == service.name);
        own.try_for_each(|backfill| backfill.require_whole_edit(plan))
    }

    /// Adds the verbs to a report. They replace those of the migration, which say `from now`.
    pub(super) fn describe(&self, report: &mut MigrationReport) {
        self.all.iter().for_each(|backfill| backfill.describe(&mut report.stores));
    }

    /// Fails if the instances of `topology up` could not be restarted.
    pub(super) fn check(&self, executables: &Executables<'_>) -> Result<(), Failure> {
        let options = options(self.args.change, &self.terminal);
        self.all.iter().try_for_each(|backfill| backfill.check(&executables.program(backfill.service)?, options))
    }

    /// Runs the backfills, or only counts their rows in a dry run. Adds those counts to the report.
    pub(super) fn run(&self, executables: &Executables<'_>, report: &mut MigrationReport) -> Result<(), Failure> {
        let Self { args, terminal, .. } = *self;
        for backfill in &self.all {
            let name = backfill.service.name.as_str();
            let prompt = RebuildPrompt::new(terminal);
            let rebuild = backfill.rebuild((!args.yes).then_some(&prompt as &dyn Confirmation))?;
            let program = executables.program(backfill.service)?;
            let mut progress = ProgressLine::new(terminal);
            terminal.step("Reading", &format!("the sources of {name}"));
            let rebuilt = rebuild.run(&program, options(args.change, &terminal), |current| progress.update(current))?;
            if prompt.was_declined()? {
                return Err(Failure::findings(format!("the backfill of `{name}` was declined"))
                    .help("an edit that was migrated applies from now; you can backfill it later"));
            }
            report.sinks.extend(rebuilt.topics.iter().map(|TopicReport { diff, .. }| {
                let counts = format!("{} changed, {} added, {} deleted", diff.changed, diff.added, diff.removed);
                format!("rows of topic `{}`: {counts}", diff.topic)
            }));
            if let Some(count) = rebuilt.replaced {
                terminal.step("Backfilled", &format!("{name}: {}", counted(count, "row")));
            }
        }
        Ok(())
    }
}

/// The processor that has the stage of `STAGE` or `STAGE.FIELD`.
fn owner<'t>(topology: &'t Topology, processor: Option<&str>, target: &str) -> Result<&'t Service, Failure> {
    let name = target.split('.').next().unwrap_or_default();
    let mut stores = Vec::new();
    for (service, own) in topology.processors().filter(|(service, _)| !service.is_aggregate()) {
        let is_chosen = processor.is_none_or(|named| named == service.name.as_str());
        let stages = own.flow.iter().filter(|stage| is_chosen && stage.operation.has_state());
        stores.extend(stages.map(|stage| (stage.name.as_str(), service)));
    }
    match stores.iter().filter(|(stage, _)| *stage == name).collect::<Vec<_>>()[..] {
        [&(_, service)] => Ok(service),
        [] => {
            let known: Vec<&str> = stores.iter().map(|(stage, _)| *stage).collect();
            let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
            Err(Failure::usage(format!("cannot backfill `{target}`: there is no stateful stage `{name}`"))
                .help(format!("the stateful stages are: {known}")))
        }
        [(_, first), ..] => Err(Failure::usage(format!("several processors have a stage `{name}`"))
            .help(format!("name one, as in `topology migrate {} --backfill {target}`", first.name))),
    }
}
