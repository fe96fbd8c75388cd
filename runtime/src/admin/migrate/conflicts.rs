//! Refuses to convert state for a flow that would not start afterwards, because then neither flow could run.
//!
//! `topology migrate` drops removed stages and switches paths at the savepoint, before it lets the conversion continue.

use topology_codec::internal::migration::MigrateRequest;

use crate::admin::driver::{Driver, blocking, error};
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::checkpoint::Recovery;

/// Fails if the flow would lose pending results or repeat records.
pub(super) fn refuse(processor: &Processor, driver: &Driver<MigrateRequest>) -> Result<(), ServiceError> {
    let Some(layout) = processor.layout() else { return Ok(()) };
    let Driver { config, service, .. } = driver;
    let offsets = blocking(|| Recovery::new(layout.clone(), config, service.shutdown())?.offsets())?;
    let mut reason = offsets.iter().find_map(|offset| layout.pending.stranded(&offset.topic, &offset.metadata));
    if let Some(check) = layout.flow_check.as_ref().filter(|_| reason.is_none()) {
        reason = blocking(|| check.conflict_outside_stores(config, service.shutdown()))?.map(|it| it.to_string());
    }
    let Some(reason) = reason else { return Ok(()) };
    Err(error(
        format!("cannot migrate `{}`: {reason}", layout.repair.service),
        "run `topology plan` and `topology migrate`, because only the CLI drops a stage or switches a path; nothing was changed",
    ))
}
