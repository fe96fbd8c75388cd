//! Lets the simulation run an admin operation as the CLI starts it.

use topology_codec::internal::migration::MigrateRequest;

use super::driver::Driver;
use crate::processor::Processor;
use crate::service::{Service, ServiceError};

pub(crate) async fn migrate(
    processor: Processor,
    request: MigrateRequest,
    service: Service,
) -> Result<(), ServiceError> {
    let mut driver = Driver::connect(service, processor.application.group, false)?;
    // librdkafka rejects this property, so a client that bypasses `admin_io` fails before it connects.
    driver.config.set("the simulation has only the clients of `admin_io`", "");
    super::migrate::run(processor, request, driver).await
}
