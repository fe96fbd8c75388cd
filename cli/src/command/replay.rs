//! `replay`: reprocesses records from a point, or without one rebuilds the state of a processor.

use operate::internal::rebuild::Rebuild;
use operate::internal::remedy::require_confirmation;
use operate::offsets::Selection;
use operate::replay::{self, RangeReplay};

use crate::args::ReplayArgs;
use crate::cargo::Profile;
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::progress::ProgressLine;
use crate::rebuild_prompt::{RebuildPrompt, rebuild_text};
use crate::reports::{offset_change, options, print};
use crate::session::Session;
use crate::table::Table;

pub(crate) fn run(args: &ReplayArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let session = Session::open(scope, &args.endpoints)?;
    let (context, name, terminal) = (&session.context, &args.service, scope.terminal);
    let topic = args.topic.as_ref().map(|name| context.topic_named(name));
    let selection = Selection { topic: topic.as_deref(), partitions: &args.partition };
    let (options, format) = (options(args.change, &terminal), args.change.format);
    match (args.from, args.to) {
        (None, _) => rebuild(&session, args, scope)?,
        (Some(from), None) => {
            print(&replay::rewind(context, name, selection, from, options)?, offset_change, format, terminal);
        }
        (Some(from), Some(to)) => {
            print(&replay::range(context, name, selection, from..to, options)?, range_text, format, terminal);
        }
    }
    Ok(ExitStatus::Clean)
}

fn rebuild(session: &Session, args: &ReplayArgs, scope: &Scope) -> Result<(), Failure> {
    let (terminal, options) = (scope.terminal, options(args.change, &scope.terminal));
    let (project, topology) = session.checked(terminal)?;
    let prompt = RebuildPrompt::new(terminal);
    let mut rebuild = Rebuild::plan(&session.context, topology, &args.service)?;
    rebuild.skip_failed = args.skip_failed;
    for warning in &rebuild.warnings {
        terminal.info(&format!("warning: {warning}"));
    }
    if !options.dry_run {
        session.permit_deletion(terminal)?;
        rebuild.check(options)?;
        if !args.yes {
            require_confirmation(&mut rebuild, &prompt);
            if !rebuild.warnings.is_empty() {
                RebuildPrompt::require_terminal()?;
            }
        }
    }
    if args.release && options.restart && !options.dry_run {
        // `up` may run the debug build, which must not restart with the old flow.
        Executables::build(project, &[rebuild.service], scope)?;
    }
    let executables = Executables::build_with(Profile::from_release(args.release), project, &[rebuild.service], scope)?;
    let (program, mut progress) = (executables.program(rebuild.service)?, ProgressLine::new(terminal));
    let report = rebuild.run(&program, options, |current| progress.update(current))?;
    if prompt.was_declined()? {
        terminal.info("nothing was changed");
        return Ok(());
    }
    print(&report, rebuild_text, args.change.format, terminal);
    Ok(())
}

fn range_text(report: &RangeReplay) -> String {
    let mut table = Table::new(&["TOPIC", "PARTITION", "FROM", "TO"]);
    for range in &report.partitions {
        table.row(vec![range.topic.clone(), range.partition.to_string(), range.from.to_string(), range.to.to_string()]);
    }
    let name = report.service.as_ref().unwrap_or(&report.group);
    match report.records {
        Some(count) => format!("copied {} to the retry topic of {name}\n{table}", counted(count, "record")),
        None => format!("would copy these records to the retry topic of {name}\n{table}"),
    }
}
