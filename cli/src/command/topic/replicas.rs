//! `topic elect`, `topic reassign` and `topic reassignments`: who leads partitions, who has them, and where they are on their way to.

use provision::render::ids;
use provision::{Connection, Observed, Plan};
use serde_json::json;

use crate::args::{ElectArgs, Execution, Format, ReassignArgs, ReassignmentsArgs};
use crate::command::apply::{self, Consent, Work};
use crate::command::{Scope, plan};
use crate::connect;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::site::Site;
use crate::table::Table;
use crate::target::Target;

pub(super) fn elect(args: ElectArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let ElectArgs { topics, dry_run, execution } = args;
    let Site { connection, target, .. } = Site::find(scope, &execution.endpoints)?;
    let request = Request {
        plan: provision::plan::elect(&observed(&connection)?, &topics.into_iter().collect()),
        connection,
        target,
        consent: Consent::Asked("Let these brokers lead?", "topology topic elect"),
        nothing: "every preferred leader that can lead does",
        dry_run,
    };
    request.carry_out(&execution, scope)
}

pub(super) fn reassign(args: ReassignArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let ReassignArgs { topics, brokers, pace, dry_run, execution } = args;
    let (topics, brokers) = (topics.into_iter().collect(), brokers.into_iter().collect());
    let Site { connection, target, .. } = Site::find(scope, &execution.endpoints)?;
    let observed = interrupt::block_on(async {
        provision::observe::placement(&connection, &topics).await.map_err(|error| connect::failed(&error))
    })?;
    let request = Request {
        plan: provision::plan::reassign(&observed, &topics, &brokers).throttled(pace.rate()),
        connection,
        target,
        consent: Consent::Asked("Let these partitions move?", "topology topic reassign"),
        nothing: "these brokers have about as much as each other already",
        dry_run,
    };
    request.carry_out(&execution, scope)
}

pub(super) fn reassignments(args: ReassignmentsArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let ReassignmentsArgs { topics, cancel, dry_run, execution } = args;
    let nothing = "nothing is being reassigned";
    if cancel {
        let Site { connection, target, .. } = Site::find(scope, &execution.endpoints)?;
        let plan = provision::plan::cancel(&observed(&connection)?, &topics.into_iter().collect());
        let consent = Consent::Asked("Give these reassignments up?", "topology topic reassignments --cancel");
        return Request { plan, connection, target, consent, nothing, dry_run }.carry_out(&execution, scope);
    }
    let observed = observed(&Site::find(scope, &execution.endpoints)?.connection)?;
    let partitions = observed
        .placement
        .topics
        .iter()
        .flat_map(|(topic, partitions)| (0..).zip(partitions).map(move |found| (topic, found)));
    let running = partitions
        .filter(|(topic, (_, partition))| partition.is_reassigning() && (topics.is_empty() || topics.contains(topic)));
    let rows: Vec<(&String, i32, Vec<i32>, &Vec<i32>)> =
        running.map(|(topic, (number, partition))| (topic, number, partition.before(), &partition.replicas)).collect();
    if execution.format == Format::Json {
        let rows: Vec<_> = rows
            .iter()
            .map(|(topic, partition, from, to)| json!({ "topic": topic, "partition": partition, "from": from, "to": to }))
            .collect();
        scope.terminal.result(&format!("{:#}\n", json!({ "format_version": 1, "reassignments": rows })));
    } else if rows.is_empty() {
        scope.terminal.say(nothing);
    } else {
        let mut table = Table::new(&["TOPIC", "PARTITION", "FROM BROKERS", "TO BROKERS"]);
        for (topic, partition, from, to) in rows {
            table.row(vec![topic.clone(), partition.to_string(), ids(&from), ids(to)]);
        }
        scope.terminal.result(&table.to_string());
    }
    Ok(ExitStatus::Clean)
}

/// The topics about whose replicas there is something to say.
fn observed(connection: &Connection) -> Result<Observed, Failure> {
    interrupt::block_on(async {
        provision::observe::replicas(connection).await.map_err(|error| connect::failed(&error))
    })
}

/// What somebody wants to be done.
struct Request {
    plan: Plan,
    connection: Connection,
    target: Target,
    consent: Consent,
    /// What to say where there is nothing to do.
    nothing: &'static str,
    dry_run: bool,
}

impl Request {
    fn carry_out(self, execution: &Execution, scope: &Scope) -> Result<ExitStatus, Failure> {
        let Self { plan, connection, target, consent, nothing, dry_run } = self;
        if plan.is_empty() && execution.format == Format::Human {
            for notice in &plan.notices {
                scope.terminal.result(&format!("{notice}\n"));
            }
            scope.terminal.say(nothing);
            return Ok(ExitStatus::Clean);
        }
        let plan = plan::finish(plan, &connection, &target, scope.terminal)?;
        if !dry_run {
            let work = Work { plan: &plan, connection: &connection, errand: None };
            return apply::carry_out(&work, &target, consent, execution, scope.terminal);
        }
        plan::show(&plan, execution.format, scope.terminal);
        if plan.is_blocked() { Err(plan::blocked(&plan)) } else { Ok(ExitStatus::Clean) }
    }
}
