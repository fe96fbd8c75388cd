//! `aggregates rebuild`: rebuilds the state of every aggregate from its events.

use operate::pause::{ChangeOptions, while_inactive};
use serde_json::{Value, json};

use crate::args::AggregatesRebuildArgs;
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::session::{self, Session};

pub(crate) fn run(args: &AggregatesRebuildArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let session = Session::open_for_aggregate(scope, &args.endpoints, &args.aggregate)?;
    session.permit_deletion(scope.terminal)?;
    let (context, (project, topology)) = (&session.context, session.checked(scope.terminal)?);
    let service = session::aggregate(topology, &args.aggregate)?;
    // The service would wait for a missing changelog.
    for topic in topology.flow_topics(service) {
        context.partitions(topic.name.as_str()).map_err(|failure| failure.help("run `topology apply` first"))?;
    }
    let options = ChangeOptions { dry_run: false, restart: args.restart, observer: &scope.terminal };
    let mut totals = Value::Null;
    while_inactive(context, &context.group(&args.aggregate)?, options, || {
        let executables = Executables::build(project, scope)?;
        executables.program(service)?.history(&context.connection, &json!({ "rebuild": true }), |line| totals = line)
    })?;
    let (aggregates, events) = (counted(&totals["aggregates"], "aggregate"), counted(&totals["events"], "event"));
    scope.terminal.say(&format!("rebuilt {aggregates} from {events}"));
    Ok(ExitStatus::Clean)
}
