//! `processors`: what stream processors keep, shown and forgotten.

mod describe;
mod reset;
mod watermarks;

use topology::Topology;
use topology::ir::{FlowTopic, Service};

use crate::args::ProcessorsCommand;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::site::Site;

pub(crate) fn run(command: ProcessorsCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        ProcessorsCommand::Describe(args) => describe::run(&args, scope),
        ProcessorsCommand::Reset(args) => reset::run(&args, scope),
    }
}

/// A processor of the manifest, and the topics that it has for itself.
struct Keeper<'a> {
    topology: &'a Topology,
    service: &'a Service,
    topics: Vec<FlowTopic>,
}

impl<'a> Keeper<'a> {
    fn find(site: &'a Site, name: &str) -> Result<Self, Failure> {
        let unknown = || Failure::usage(format!("the manifest has no processor `{name}`"));
        let topology = site.topology().ok_or_else(|| {
            unknown().help("run the command in the project's folder, or name its manifest with `--manifest`")
        })?;
        let mut processors = topology.services.iter().filter(|service| service.processor().is_some());
        let Some(service) = processors.clone().find(|service| service.name.as_str() == name) else {
            let known: Vec<&str> = processors.by_ref().map(|service| service.name.as_str()).collect();
            return Err(unknown().help(format!("it has: {}", known.join(", "))));
        };
        Ok(Self { topology, service, topics: topology.flow_topics(service) })
    }
}
