//! `topic`: lists topics, reads and writes the records of a topic, and manages its replicas.

mod inspect;
mod produce;
mod replicas;
mod tail;

use crate::args::TopicCommand;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;

pub(crate) fn run(command: TopicCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        TopicCommand::List(args) => inspect::list(&args, scope),
        TopicCommand::Describe(args) => inspect::describe(&args, scope),
        TopicCommand::Tail(args) => tail::run(&args, scope),
        TopicCommand::Produce(args) => produce::run(&args, scope),
        TopicCommand::Elect(args) => replicas::elect(args, scope),
        TopicCommand::Reassign(args) => replicas::reassign(args, scope),
        TopicCommand::Reassignments(args) => replicas::reassignments(args, scope),
    }
}
