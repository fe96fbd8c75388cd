//! Replaces `admin::connection` in unit tests.

use std::collections::HashMap;

use auth::kafka::ClientConfig;

use crate::service::ServiceError;
use crate::streams::tests::simulation::admin::AdminProcess;

pub(super) fn partition_counts(_: &ClientConfig) -> Result<HashMap<String, i32>, ServiceError> {
    let process = AdminProcess::current();
    Ok(process.topics.iter().map(|topic| ((*topic).to_owned(), process.partition_count())).collect())
}
