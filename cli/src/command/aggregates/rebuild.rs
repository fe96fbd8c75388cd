//! `aggregates rebuild`: rebuilds the state of every aggregate from its events.

use operate::internal::aggregates;
use operate::pause::ChangeOptions;

use crate::args::AggregatesRebuildArgs;
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::progress::ProgressLine;
use crate::session::{self, Session};

pub(crate) fn run(args: &AggregatesRebuildArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let session = Session::open_for_aggregate(scope, &args.endpoints, &args.aggregate)?;
    session.permit_deletion(scope.terminal)?;
    let (project, topology) = session.checked(scope.terminal)?;
    let service = session::aggregate(topology, &args.aggregate)?;
    let options = ChangeOptions { dry_run: false, restart: args.restart, observer: &scope.terminal };
    let (mut executables, mut progress) = (None, ProgressLine::new(scope.terminal));
    let totals = aggregates::rebuild(
        &session.context,
        service,
        options,
        || executables.insert(Executables::build(project, &[service], scope)?).program(service),
        |current| progress.update(current),
    )?;
    let (aggregates, events) = (counted(totals.aggregates, "aggregate"), counted(totals.events, "event"));
    scope.terminal.info(&format!("rebuilt {aggregates} from {events}"));
    Ok(ExitStatus::Clean)
}
