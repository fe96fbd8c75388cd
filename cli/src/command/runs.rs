//! `runs`: lists the applies that are recorded on a cluster.

use provision::claims::CLAIMS_TOPIC;
use provision::internal::{History, Revision, history};
use provision::runs::{Run, RunState};
use records::timestamp;
use serde_json::{Value, json};

use crate::args::{Format, RunsArgs, RunsCommand, RunsListing};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::table::Table;
use crate::{interrupt, planning, target};

pub(crate) fn run(args: &RunsArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    match &args.command {
        None => list(&args.listing, scope),
        Some(RunsCommand::Show { run, listing }) => show(run, listing, scope),
    }
}

fn list(listing: &RunsListing, scope: &Scope) -> Result<ExitStatus, Failure> {
    let History { runs, revisions, last_applied } = recorded(listing, scope)?;
    if listing.format == Format::Json {
        let documents: Vec<Value> = runs.runs.iter().map(|run| document(run, revisions.get(&run.id))).collect();
        let mut document = json!({ "format_version": 1, "runs": documents, "unreadable": runs.unreadable });
        if !last_applied.is_empty() {
            document["last_applied"] = json!(last_applied);
        }
        scope.terminal.result(&format!("{document:#}\n"));
        return Ok(ExitStatus::Clean);
    }
    if runs.runs.is_empty() && runs.unreadable.is_empty() {
        let reason = format!("nothing has been applied to it, or this principal cannot read topic {CLAIMS_TOPIC}");
        scope.terminal.info(&format!("no runs are recorded on the cluster: {reason}"));
    } else if !runs.runs.is_empty() {
        let mut table = Table::new(&["RUN", "STARTED", "MANIFEST", "COMMAND", "USER", "DONE", "STATE", "REVISION"]);
        runs.runs.iter().for_each(|run| table.row(row(run, revisions.get(&run.id))));
        scope.terminal.result(&table.to_string());
    }
    for (environment, commit) in &last_applied {
        scope.terminal.info(&format!("last applied to environment {environment}: commit {commit}"));
    }
    for unreadable in &runs.unreadable {
        let (id, why, help) = (&unreadable.id, &unreadable.why, &unreadable.help);
        scope.terminal.report(&format!("run {id} cannot be read: {why}\n    help: {help}"));
    }
    Ok(ExitStatus::Clean)
}

fn show(name: &str, listing: &RunsListing, scope: &Scope) -> Result<ExitStatus, Failure> {
    let History { runs, revisions, .. } = recorded(listing, scope)?;
    let run = planning::find_run(&runs, name)?;
    scope.terminal.result(&match listing.format {
        Format::Json => format!("{:#}\n", document(run, revisions.get(&run.id))),
        Format::Human => {
            let (id, invocation, began, state) = (&run.id, &run.errand, timestamp::text(run.began), state(run));
            let steps = run.to_text(scope.terminal.color_stdout);
            let revision = revisions.get(id).map_or_default(|revision| format!(", revision {revision}"));
            format!("Run {id}, {invocation}{revision}, started {began}: {state}\n\n{steps}")
        }
    });
    Ok(ExitStatus::Clean)
}

fn recorded(listing: &RunsListing, scope: &Scope) -> Result<History, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let (connection, _) = target::connect(&project, environment, &listing.endpoints, scope)?;
    interrupt::block_on(async { history(&connection, &topology.prefixed_name()).await.map_err(Failure::from) })
}

fn row(run: &Run, revision: Option<&Revision>) -> Vec<String> {
    let invocation = &run.errand;
    let done = format!("{} of {}", run.done(), run.steps.len());
    let began = timestamp::text(run.began);
    vec![
        run.id.to_string(),
        began,
        invocation.manifest.clone(),
        invocation.again(),
        invocation.by.clone(),
        done,
        state(run),
        revision.map_or_else(|| "-".to_owned(), ToString::to_string),
    ]
}

fn state(run: &Run) -> String {
    match (run.state, &run.followed_by) {
        (RunState::UnderWay, _) => "in progress".to_owned(),
        (RunState::Interrupted, None) => "interrupted".to_owned(),
        (RunState::Interrupted, Some(next)) => format!("interrupted, then {next}"),
        (RunState::Ended, _) if run.done() < run.steps.len() => "incomplete".to_owned(),
        (RunState::Ended, _) => "done".to_owned(),
    }
}

/// A run as JSON, with RFC 3339 timestamps.
fn document(run: &Run, revision: Option<&Revision>) -> Value {
    let mut document = json!(run);
    document["began"] = timestamp::text(run.began).into();
    if let Some(revision) = revision {
        document["revision"] = json!(revision);
    }
    if let Some(ended) = run.ended {
        document["ended"] = timestamp::text(ended).into();
    }
    document
}
