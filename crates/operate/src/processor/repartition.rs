//! Moves the state of a processor into partitions that were added to its source topics.

use codec::admin::{MovedState, RepartitionRequest, Reply};
use serde::Serialize;
use topology::internal::ir::Service;

use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::operations::program::{Progress, ServiceProgram};
use crate::pause::{ChangeOptions, require_no_supervised_members, while_inactive};
use crate::{FORMAT_VERSION, interrupt};

/// A move of a processor's state that has been validated but not started.
#[derive(Debug)]
pub struct Repartition<'a> {
    context: &'a ClusterContext,
    options: ChangeOptions<'a>,
}

/// The report of `topology processors repartition`.
#[derive(Debug, Serialize)]
pub struct RepartitionReport {
    format_version: u32,
    /// The processor.
    pub processor: String,
    /// Whether this was a dry run, which writes nothing.
    pub dry_run: bool,
    /// The changelogs whose partition count had changed.
    pub topics: Vec<MovedState>,
}

impl<'a> Repartition<'a> {
    /// Runs the checks that are possible before the service is built.
    pub fn plan(context: &'a ClusterContext, service: &Service, options: ChangeOptions<'a>) -> Result<Self, Failure> {
        let name = service.name.as_str();
        if service.is_aggregate() {
            return Err(Failure::usage(format!(
                "`{name}` is an aggregate, whose events cannot move to other partitions"
            ))
            .help("declare a new aggregate with new topics"));
        }
        if !service.processor().is_some_and(topology::internal::ir::Processor::has_state) {
            return Err(Failure::usage(format!("`{name}` is stateless, so it has no state to move"))
                .help("it reads added partitions as soon as they exist"));
        }
        if !options.dry_run && !options.restart {
            require_no_supervised_members(context, &context.group(name)?)?;
        }
        Ok(Self { context, options })
    }

    /// Moves the state while the group is inactive. With `no_move`, only the new partition count is recorded.
    pub fn run(
        self,
        program: &ServiceProgram<'_>,
        no_move: bool,
        mut progress: impl FnMut(Option<Progress>) + Send,
    ) -> Result<RepartitionReport, Failure> {
        let (context, name, dry_run) = (self.context, program.service.name.as_str(), self.options.dry_run);
        let mut execute = || {
            let process = program.admin_process(&context.connection, RepartitionRequest { dry_run, no_move });
            let mut topics = Vec::new();
            let outcome = interrupt::block_on(program.wait::<MovedState>(process, |reply| match reply {
                Reply::Progress(current) => progress(Some(current)),
                Reply::Output(moved) => topics.push(moved),
            }));
            progress(None);
            outcome.map(|()| topics)
        };
        let topics =
            if dry_run { execute() } else { while_inactive(context, &context.group(name)?, self.options, execute) }?;
        Ok(RepartitionReport { format_version: FORMAT_VERSION, processor: name.to_owned(), dry_run, topics })
    }
}
