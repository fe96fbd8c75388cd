//! Adopts the state of a processor or an aggregate that was copied from another cluster.

use codec::admin::Reply;
use codec::internal::adoption::{AdoptRequest, Adoption};
use serde::Serialize;
use topology::internal::ir::{Processor, Service};

use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::operations::program::{Progress, ServiceProgram};
use crate::pause::{ChangeOptions, while_inactive};
use crate::{FORMAT_VERSION, interrupt};

/// The report of `topology processors adopt`.
#[derive(Debug, Serialize)]
pub struct AdoptionReport {
    format_version: u32,
    processor: String,
    /// The offsets and the warnings.
    #[serde(flatten)]
    pub adoption: Adoption,
}

/// Fails if the service has no state. This needs no build.
pub fn require_state(service: &Service) -> Result<(), Failure> {
    if service.is_aggregate() || service.processor().is_some_and(Processor::has_state) {
        return Ok(());
    }
    let name = service.name.as_str();
    Err(Failure::usage(format!("`{name}` is stateless, so it has no state to adopt"))
        .help(format!("set its offsets with `topology offsets reset {name} --to POINT`")))
}

/// Adopts the state while the group is inactive.
pub fn adopt(
    (context, options): (&ClusterContext, ChangeOptions<'_>),
    program: &ServiceProgram<'_>,
    request: AdoptRequest,
    mut progress: impl FnMut(Option<Progress>) + Send,
) -> Result<AdoptionReport, Failure> {
    let name = program.service.name.as_str();
    let execute = || {
        let process = program.admin_process(&context.connection, request);
        let mut adoption = Adoption::default();
        let outcome = interrupt::block_on(program.wait::<Adoption>(process, |reply| match reply {
            Reply::Progress(current) => progress(Some(current)),
            Reply::Output(output) => adoption = output,
        }));
        progress(None);
        outcome.map(|()| adoption)
    };
    let adoption =
        if options.dry_run { execute() } else { while_inactive(context, &context.group(name)?, options, execute) }?;
    Ok(AdoptionReport { format_version: FORMAT_VERSION, processor: name.to_owned(), adoption })
}
