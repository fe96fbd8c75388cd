//! `processors`: inspects or resets the state of a stream processor.

mod describe;
mod reset;
mod watermarks;

use operate::context::ClusterContext;
use topology::Topology;
use topology::ir::{FlowTopic, Service};

use crate::args::ProcessorsCommand;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::session;

pub(crate) fn run(command: ProcessorsCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        ProcessorsCommand::Describe(args) => describe::run(&args, scope),
        ProcessorsCommand::Reset(args) => reset::run(&args, scope),
    }
}

/// A processor of the manifest, and its internal topics.
struct DeclaredProcessor<'a> {
    topology: &'a Topology,
    service: &'a Service,
    topics: Vec<FlowTopic>,
}

impl<'a> DeclaredProcessor<'a> {
    fn find(context: &'a ClusterContext, name: &str) -> Result<Self, Failure> {
        let missing = || Failure::usage(format!("cannot find processor `{name}` without a manifest"));
        let topology = context.topology().ok_or_else(|| missing().help(session::MANIFEST_HELP))?;
        let service = session::processor(topology, name)?;
        Ok(Self { topology, service, topics: topology.flow_topics(service) })
    }
}
