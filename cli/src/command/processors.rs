//! `processors`: inspects, resets or moves the state of a stream processor.

mod query;

use codec::internal::adoption::AdoptRequest;
use operate::internal::context::ClusterContext;
use operate::internal::processor::{
    self, Instances, ProcessorReport, ProcessorReset, Repartition, RepartitionReport, ResetReport, Wait, Watermark,
};
use operate::internal::remedy::reset_effects;
use operate::internal::{adoption, processes};
use records::timestamp;
use serde::Serialize;
use topology::internal::ir::{FlowRole, FlowTopic, Service, Topology};

use crate::args::{
    FlowFormat, ProcessorsAdoptArgs, ProcessorsCommand, ProcessorsDescribeArgs, ProcessorsRepartitionArgs,
    ProcessorsResetArgs,
};
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::progress::ProgressLine;
use crate::render::record::harmless;
use crate::reports;
use crate::session::{self, Session};
use crate::table::Table;

pub(crate) fn run(command: ProcessorsCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        ProcessorsCommand::Describe(args) => describe(&args, scope)?,
        ProcessorsCommand::Query(args) => return query::run(&args, scope),
        ProcessorsCommand::Reset(args) => reset(&args, scope)?,
        ProcessorsCommand::Repartition(args) => repartition(&args, scope)?,
        ProcessorsCommand::Adopt(args) => adopt(args, scope)?,
    }
    Ok(ExitStatus::Clean)
}

/// The JSON document of `describe`.
#[derive(Serialize)]
struct Description<'a> {
    #[serde(flatten)]
    report: &'a ProcessorReport,
    waits: &'a [Wait],
}

/// The JSON document of `reset`.
#[derive(Serialize)]
struct ResetDocument {
    #[serde(flatten)]
    report: ResetReport,
    warnings: Vec<String>,
}

fn describe(args: &ProcessorsDescribeArgs, scope: &Scope) -> Result<(), Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let (topology, service) = find(&context, &args.processor)?;
    let (mut report, mut waits) = (processor::describe(&context, topology, service)?, Vec::new());
    if args.format != FlowFormat::Mermaid {
        let instances = instances(&context, topology, args, scope)?;
        let progress = processor::event_time_progress(service, &instances, &scope.terminal)?;
        (report.watermarks, waits) = (progress.watermarks, progress.waits);
    }
    scope.terminal.result(&match args.format {
        FlowFormat::Json => reports::json(&Description { report: &report, waits: &waits }),
        FlowFormat::Human => topic_table(&report) + &watermark_table(&report.watermarks) + &wait_table(&waits),
        FlowFormat::Mermaid => diagram(topology, service, &report),
    });
    Ok(())
}

fn reset(args: &ProcessorsResetArgs, scope: &Scope) -> Result<(), Failure> {
    let (session, name, terminal) = (Session::open(scope, &args.endpoints)?, &args.processor, scope.terminal);
    let (topology, service) = find(&session.context, name)?;
    let reset = ProcessorReset::new(&session.context, topology, service, args.to)?;
    let options = reports::options(args.change, &terminal);
    let mut report = reset.plan(options)?;
    let effects = reset_effects(&reset)?;
    for warning in &effects.warnings {
        terminal.info(&format!("warning: {warning}"));
    }
    if !options.dry_run {
        session.permit_deletion(terminal)?;
        let count = report.emptied.len();
        let (question, help) = match count {
            0 => (format!("Reset `{name}` anyway?"), "pass `--yes` to skip the prompt"),
            _ => (format!("Delete the state of `{name}` ({count} topics)?"), "pass `--yes` to delete without a prompt"),
        };
        if (count > 0 || effects.counts_twice) && !args.yes && !terminal.confirm(&question, help)? {
            terminal.info("nothing was changed");
            return Ok(());
        }
        report = reset.apply(options)?;
    }
    let document = ResetDocument { report, warnings: effects.warnings };
    reports::print(&document, |document| reset_text(&document.report), args.change.format, terminal);
    Ok(())
}

fn repartition(args: &ProcessorsRepartitionArgs, scope: &Scope) -> Result<(), Failure> {
    let (session, terminal) = (Session::open(scope, &args.endpoints)?, scope.terminal);
    let (project, topology) = session.checked(terminal)?;
    let (service, options) = (session::processor(topology, &args.processor)?, reports::options(args.change, &terminal));
    let repartition = Repartition::plan(&session.context, service, options)?;
    if !options.dry_run {
        session.permit_deletion(terminal)?;
    }
    // The build comes first, so that the instances are not down while it runs.
    let (executables, mut progress) = (Executables::build(project, &[service], scope)?, ProgressLine::new(terminal));
    let report = repartition.run(&executables.program(service)?, args.no_move, |current| progress.update(current))?;
    reports::print(&report, repartition_text, args.change.format, terminal);
    Ok(())
}

fn adopt(mut args: ProcessorsAdoptArgs, scope: &Scope) -> Result<(), Failure> {
    let session = Session::open(scope, &args.endpoints)?;
    let terminal = scope.terminal;
    let (project, topology) = session.checked(terminal)?;
    let service = session::processor(topology, &args.processor)?;
    adoption::require_state(service)?;
    let dry_run = args.change.dry_run;
    if !dry_run {
        session.permit_deletion(terminal)?;
    }
    let executables = Executables::build(project, &[service], scope)?;
    let target = (&session.context, reports::options(args.change, &terminal));
    for stated in &mut args.offset {
        stated.topic = session.context.topic_named(&stated.topic);
    }
    let request = AdoptRequest { offsets: args.offset, to_latest: args.to.is_some(), force: args.force, dry_run };
    let mut progress = ProgressLine::new(terminal);
    let report = adoption::adopt(target, &executables.program(service)?, request, |current| progress.update(current))?;
    reports::print(&report, |report| report.adoption.to_string(), args.change.format, terminal);
    Ok(())
}

fn find<'c>(context: &'c ClusterContext, name: &str) -> Result<(&'c Topology, &'c Service), Failure> {
    let missing = || Failure::usage(format!("cannot find processor `{name}` without a manifest"));
    let topology =
        operate::internal::context::manifest_of(context).ok_or_else(|| missing().help(session::MANIFEST_HELP))?;
    Ok((topology, session::processor(topology, name)?))
}

/// The instances of `--at`, or else those that `up` runs on the cluster of this command.
fn instances(
    context: &ClusterContext,
    topology: &Topology,
    args: &ProcessorsDescribeArgs,
    scope: &Scope,
) -> Result<Instances, Failure> {
    let is_local = args.at.is_empty() && args.endpoints.bootstrap_servers.is_none();
    let Some(folder) = context.folder.as_ref().filter(|_| is_local) else {
        return Ok(Instances::Named(args.at.clone()));
    };
    let environment = scope.global.environment(topology)?;
    let state = processes::state(folder)?.filter(|state| state.environment == environment.name.as_str());
    Ok(Instances::Supervised(state.map_or_default(|state| processes::addresses(&state, &args.processor))))
}

fn topic_table(ProcessorReport { processor, topics, .. }: &ProcessorReport) -> String {
    if topics.is_empty() {
        return format!("{processor} is stateless and has no internal topics\n");
    }
    let mut table = Table::new(&["STAGE", "ROLE", "TOPIC", "PARTITIONS", "OFFSETS"]);
    for row in topics {
        let role = match row.role {
            FlowRole::Changelog(_) | FlowRole::References(_) => "changelog",
            FlowRole::Repartition(_) => "repartition",
            FlowRole::Questions(_) => "subscription",
            FlowRole::Answers(_) => "response",
        };
        let partitions = row.partitions.map_or_else(|| "missing".to_owned(), |count| count.to_string());
        table.row(vec![row.stage.clone(), role.to_owned(), row.topic.clone(), partitions, row.offsets.to_string()]);
    }
    table.to_string()
}

/// A table that follows other output; empty without watermarks.
fn watermark_table(watermarks: &[Watermark]) -> String {
    if watermarks.is_empty() {
        return String::new();
    }
    let mut table = Table::new(&["STAGE", "PARTITION", "WATERMARK", "HELD BY", "INSTANCE"]);
    for watermark in watermarks {
        let held_by =
            watermark.held_by.as_ref().map(|input| format!("{}[{}]", harmless(&input.topic), input.partition));
        table.row(vec![
            harmless(&watermark.stage),
            watermark.partition.to_string(),
            watermark.time.map_or_else(|| "none yet".to_owned(), timestamp::text),
            held_by.unwrap_or_else(|| "-".to_owned()),
            watermark.instance.clone(),
        ]);
    }
    format!("\n{table}")
}

/// A table that follows other output; empty if no task waits.
fn wait_table(waits: &[Wait]) -> String {
    if waits.is_empty() {
        return String::new();
    }
    let mut table = Table::new(&["WAITING", "INSTANCE", "REASON"]);
    for wait in waits {
        table.row(vec![format!("{} s", wait.seconds), wait.instance.clone(), harmless(&wait.message)]);
    }
    format!("\n{table}")
}

/// A diagram of the flow with the sizes of its internal topics.
fn diagram(topology: &Topology, service: &Service, report: &ProcessorReport) -> String {
    let size = |topic: &FlowTopic| {
        let found = report.topics.iter().find(|row| row.topic == topic.name.as_str());
        match found.and_then(|row| Some((row.partitions?, row.offsets))) {
            Some((partitions, offsets)) => format!("{partitions} partitions, {offsets} offsets"),
            None => "missing".to_owned(),
        }
    };
    topology::internal::graph::flow(topology, service, size).map_or_default(|graph| graph.mermaid())
}

fn reset_text(ResetReport { change, emptied }: &ResetReport) -> String {
    let verb = if change.dry_run { "would be emptied" } else { "emptied" };
    emptied.iter().map(|topic| format!("{verb}: {topic}\n")).collect::<String>() + &reports::offset_change(change)
}

fn repartition_text(RepartitionReport { processor, dry_run, topics, .. }: &RepartitionReport) -> String {
    if topics.is_empty() {
        return format!("nothing to move: no changelog of {processor} records a different partition count\n");
    }
    let mut table = Table::new(&["CHANGELOG", "PARTITIONS", "MOVED ENTRIES"]);
    for moved in topics {
        table.row(vec![moved.topic.clone(), format!("{} -> {}", moved.before, moved.after), moved.entries.to_string()]);
    }
    format!("{} the state of {processor}\n{table}", if *dry_run { "would repartition" } else { "repartitioned" })
}
