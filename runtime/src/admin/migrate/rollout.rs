//! Decides whether `SERVICE admin migrate` has anything to do, without disturbing the running instances.
//!
//! An exported deployment checks this before every start of an instance, and often starts several at once.

use topology_codec::internal::migration::{Force, MigrateRequest};

use super::{Losses, require_consent, survey};
use crate::admin::driver::Driver;
use crate::admin::savepoint::Savepoint;
use crate::processor::Processor;
use crate::service::ServiceError;

/// Whether the state needs a migration, with or without consent.
pub(in crate::admin) async fn is_due(
    processor: &Processor,
    driver: &Driver<MigrateRequest>,
) -> Result<bool, ServiceError> {
    is_needed(processor, Force::No, Losses::Accepted, driver).await
}

/// Waits for other commands, and claims the savepoint. Returns `None` if no migration is needed, or no longer.
pub(super) async fn claim_if_needed<'d>(
    processor: &Processor,
    force: Force,
    losses: Losses,
    driver: &'d Driver<MigrateRequest>,
) -> Result<Option<Savepoint<'d, MigrateRequest>>, ServiceError> {
    if !is_needed(processor, force, losses, driver).await? {
        return Ok(None);
    }
    let savepoint = Savepoint::claim(driver)?;
    Ok(is_needed(processor, force, losses, driver).await?.then_some(savepoint))
}

/// Fails if the migration would be refused.
async fn is_needed(
    processor: &Processor,
    force: Force,
    losses: Losses,
    driver: &Driver<MigrateRequest>,
) -> Result<bool, ServiceError> {
    let partitions = survey::outdated(processor, force, driver).await?;
    if !partitions.is_empty() {
        super::conflicts::refuse(processor, driver)?;
    }
    require_consent(&partitions, losses)?;
    Ok(!partitions.is_empty())
}
