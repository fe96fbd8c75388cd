//! Replaces `admin::group_lock` in unit tests.

use auth::kafka::ClientConfig;

use crate::librdkafka::GroupMetadata;
use crate::service::{ServiceError, Shutdown};
use crate::streams::tests::simulation::admin::AdminProcess;

pub(super) struct GroupLock {
    pub(super) metadata: GroupMetadata,
}

impl GroupLock {
    pub(super) fn join(_: &ClientConfig, _: &[&str], _: usize, _: &Shutdown) -> Result<Self, ServiceError> {
        Ok(Self { metadata: AdminProcess::current().lock_group() })
    }
}
