//! `topic elect`, `topic reassign` and `topic reassignments`: leader elections and partition reassignments.

use operate::internal::replicas::{self, ReplicaOperation};
use provision::render::ids;

use crate::args::{ElectArgs, ExecutionArgs, Format, ReassignArgs, ReassignmentsArgs};
use crate::command::Scope;
use crate::execution::{self, Confirmation, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::session::Session;
use crate::table::Table;
use crate::{planning, reports};

pub(super) fn elect(args: ElectArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let ElectArgs { topics, execution } = args;
    Request { operation: ReplicaOperation::Elect, topics, execution }.run(scope)
}

pub(super) fn reassign(args: ReassignArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let ReassignArgs { topics, brokers, throttle, execution } = args;
    let operation = ReplicaOperation::Reassign { brokers: brokers.into_iter().collect(), throttle: throttle.rate() };
    Request { operation, topics, execution }.run(scope)
}

pub(super) fn reassignments(args: ReassignmentsArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let ReassignmentsArgs { topics, cancel, execution } = args;
    if cancel {
        return Request { operation: ReplicaOperation::Cancel, topics, execution }.run(scope);
    }
    let context = Session::open(scope, &execution.endpoints)?.context;
    let topics: Vec<String> = topics.iter().map(|name| context.topic_named(name)).collect();
    let listing = replicas::reassignments(&context.connection, &topics)?;
    if execution.format == Format::Json {
        scope.terminal.result(&reports::json(&listing));
    } else if listing.reassignments.is_empty() {
        scope.terminal.info(ReplicaOperation::Cancel.nothing_to_do());
    } else {
        let mut table = Table::new(&["TOPIC", "PARTITION", "FROM BROKERS", "TO BROKERS"]);
        for row in listing.reassignments {
            table.row(vec![row.topic, row.partition.to_string(), ids(&row.from), ids(&row.to)]);
        }
        scope.terminal.result(&table.to_string());
    }
    Ok(ExitStatus::Clean)
}

/// An operation with the arguments that all three commands share.
struct Request {
    operation: ReplicaOperation,
    topics: Vec<String>,
    execution: ExecutionArgs,
}

impl Request {
    fn run(self, scope: &Scope) -> Result<ExitStatus, Failure> {
        let Self { operation, topics, execution } = self;
        let Session { context, target, .. } = Session::open(scope, &execution.endpoints)?;
        let topics = topics.iter().map(|name| context.topic_named(name)).collect();
        let plan = operate::internal::replicas::plan_for(
            &operation,
            operate::internal::context::manifest_of(&context),
            &context.connection,
            &topics,
        )?;
        if plan.is_empty() && execution.format == Format::Human {
            for notice in &plan.notices {
                scope.terminal.result(&format!("{notice}\n"));
            }
            scope.terminal.info(operation.nothing_to_do());
            return Ok(ExitStatus::Clean);
        }
        let plan = planning::finish(plan, &context.connection, &target, scope.terminal)?;
        let (question, command) = match operation {
            ReplicaOperation::Elect => ("Elect these leaders?", "topology topic elect"),
            ReplicaOperation::Reassign { .. } => ("Reassign these partitions?", "topology topic reassign"),
            ReplicaOperation::Cancel => ("Cancel these reassignments?", "topology topic reassignments --cancel"),
        };
        let work = PlannedRun { plan: &plan, connection: &context.connection, run: None };
        execution::confirm_and_apply(
            &work,
            &target,
            Confirmation::Prompt(question, command),
            &execution,
            scope.terminal,
        )
    }
}
