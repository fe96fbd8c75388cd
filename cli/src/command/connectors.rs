//! `connectors`: shows the status and the offsets of connectors, and pauses, stops, resumes, restarts or resets them.

mod schemas;
mod snapshot;

use operate::internal::connectors::{
    self, ConnectorChange, ConnectorListing, ConnectorOffsets, ConnectorOperation, ConnectorSummary, OperationVariant,
};
use operate::internal::context::ClusterContext;
use operate::internal::databases;
use operate::text::harmless;
use provision::GroupStatus;
use provision::lag::Quantity;
use serde_json::json;

use crate::args::{ConnectorChangeArgs, ConnectorsCommand, ConnectorsStatusArgs, Format};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::project::read_input;
use crate::reports::{self, connector_change, connector_offsets, connector_table};
use crate::session::Session;
use crate::table::Table;

pub(crate) fn run(command: ConnectorsCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        ConnectorsCommand::Status(args) => status(&args, scope)?,
        ConnectorsCommand::Schemas(args) => schemas::run(&args, scope)?,
        ConnectorsCommand::Offsets(args) => {
            let report = connectors::offsets(&Session::open(scope, &args.endpoints)?.context, &args.name)?;
            reports::print(&report, offsets_text, args.format, scope.terminal);
        }
        ConnectorsCommand::Snapshot(args) => snapshot::run(&args, scope)?,
        ConnectorsCommand::Pause(args) => change(Request::Plain(ConnectorOperation::Pause), &args, scope, None)?,
        ConnectorsCommand::Stop(args) => change(Request::Variant(OperationVariant::Stop), &args, scope, None)?,
        ConnectorsCommand::Resume(args) => change(Request::Plain(ConnectorOperation::Resume), &args, scope, None)?,
        ConnectorsCommand::Restart(args) if args.all => {
            change(Request::Variant(OperationVariant::RestartAll), &args.change, scope, None)?;
        }
        ConnectorsCommand::Restart(args) => {
            change(Request::Plain(ConnectorOperation::Restart), &args.change, scope, None)?;
        }
        ConnectorsCommand::SetOffsets(args) => {
            let (source, json) = read_input(args.file.as_deref())?;
            let request = Request::Variant(OperationVariant::set_offsets(&source, &json)?);
            change(request, &args.change, scope, Some(Prompt { verb: "Set", is_answered: args.yes }))?;
        }
        ConnectorsCommand::Reset(args) => {
            let prompt = Prompt { verb: "Reset", is_answered: args.yes };
            change(Request::Plain(ConnectorOperation::Reset), &args.change, scope, Some(prompt))?;
        }
    }
    Ok(ExitStatus::Clean)
}

enum Request {
    Plain(ConnectorOperation),
    Variant(OperationVariant),
}

/// The confirmation of a change of offsets.
#[derive(Clone, Copy)]
struct Prompt {
    verb: &'static str,
    is_answered: bool,
}

impl Prompt {
    fn confirm(self, session: &Session, change: &ConnectorChange<'_>, scope: &Scope) -> Result<bool, Failure> {
        session.permit_deletion(scope.terminal)?;
        if self.is_answered {
            return Ok(true);
        }
        let plan = change.plan()?;
        scope.terminal.report(&connector_change(&plan));
        let question = format!("{} the offsets of `{}`?", self.verb, plan.connector);
        scope.terminal.confirm(&question, "pass `--yes` to change them without a prompt")
    }
}

fn change(
    request: Request,
    ConnectorChangeArgs { dry_run, connector }: &ConnectorChangeArgs,
    scope: &Scope,
    prompt: Option<Prompt>,
) -> Result<(), Failure> {
    let (session, terminal) = (Session::open(scope, &connector.endpoints)?, scope.terminal);
    let change = match request {
        Request::Plain(operation) => ConnectorChange::new(&session.context, &connector.name, operation)?,
        Request::Variant(variant) => ConnectorChange::of_variant(&session.context, &connector.name, variant)?,
    };
    if let Some(prompt) = prompt.filter(|_| !dry_run)
        && !prompt.confirm(&session, &change, scope)?
    {
        terminal.info("nothing was changed");
        return Ok(());
    }
    let report = if *dry_run { change.plan()? } else { change.apply(&terminal)? };
    reports::print(&report, connector_change, connector.format, terminal);
    Ok(())
}

fn status(args: &ConnectorsStatusArgs, scope: &Scope) -> Result<(), Failure> {
    let Session { context, project, .. } = Session::open(scope, &args.endpoints)?;
    let listing = connectors::list(&context, args.connector.as_deref())?;
    let lags = lags(&context, &listing)?;
    let stale = operate::internal::snapshot::not_in_sync(&context, &listing, &scope.terminal)?;
    let findings = match operate::internal::context::manifest_of(&context).zip(project) {
        Some((topology, project)) => interrupt::block_on(async {
            Ok(databases::findings(topology, &project.root, args.connector.as_deref()).await)
        })?,
        None => Vec::new(),
    };
    let mut text = match (args.format, &args.connector) {
        (Format::Human, None) => connector_table(listing.connectors.iter().zip(lags)),
        (Format::Human, Some(_)) => {
            connector_table(listing.connectors.iter().zip(lags))
                + &listing.connectors.iter().map(tasks).collect::<String>()
        }
        (Format::Json, _) => {
            let mut document = json!(listing);
            for (index, lag) in lags.into_iter().enumerate() {
                if let Some(tables) = stale.get(&listing.connectors[index].name) {
                    document["connectors"][index]["not_in_sync"] = json!(tables);
                }
                document["connectors"][index]["lag"] = json!(lag.map(|lag| lag.value));
                document["connectors"][index]["lag_accuracy"] = json!(lag.map(|lag| lag.accuracy));
            }
            if !findings.is_empty() {
                document["database_findings"] = json!(findings);
            }
            reports::json(&document)
        }
    };
    if args.format == Format::Human {
        text.extend(findings.iter().map(ToString::to_string));
        text += &snapshot::stale_text(&stale);
    }
    scope.terminal.result(&text);
    Ok(())
}

/// The lag of each listed connector; `None` for a source, or if it is unknown.
fn lags(
    context: &ClusterContext,
    ConnectorListing { connectors, .. }: &ConnectorListing,
) -> Result<Vec<Option<Quantity>>, Failure> {
    let mut subscriptions =
        operate::internal::context::manifest_of(context).map_or_default(provision::internal::subscriptions);
    subscriptions.retain(|known| connectors.iter().any(|sink| sink.group.as_deref() == Some(known.group.as_str())));
    if subscriptions.is_empty() {
        return Ok(vec![None; connectors.len()]);
    }
    let (groups, report) =
        interrupt::block_on(async { Ok(provision::lag::backlogs(&context.connection, &subscriptions).await?) })?;
    let lag = |sink: &ConnectorSummary| {
        let index = groups.iter().position(|status: &GroupStatus| sink.group.as_ref() == Some(&status.group))?;
        report.groups[index].lag(&groups[index])
    };
    Ok(connectors.iter().map(lag).collect())
}

/// The connector and its tasks, followed by their traces.
fn tasks(summary: &ConnectorSummary) -> String {
    let (mut table, mut traces) = (Table::new(&["TASK", "STATE", "WORKER"]), String::new());
    for instance in summary.instances() {
        let id = instance.id.map_or_else(|| "connector".to_owned(), |id| format!("task {id}"));
        traces.extend(
            instance.trace.iter().map(|trace| format!("\n{id}:\n{}\n", trace.trim_end().replace('\t', "    "))),
        );
        table.row(vec![id, instance.state.to_string(), instance.worker_id.as_deref().unwrap_or("-").to_owned()]);
    }
    if summary.connector.is_some() { harmless(&format!("\n{table}{traces}")) } else { String::new() }
}

fn offsets_text(ConnectorOffsets { connector, offsets, .. }: &ConnectorOffsets) -> String {
    if offsets.is_empty() { format!("{connector} has committed no offsets\n") } else { connector_offsets(offsets) }
}
