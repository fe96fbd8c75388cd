//! The clients and pipes through which an admin operation reaches the cluster and the CLI.
//!
//! Unit tests replace them with those of the simulation, so that it runs the whole of a migration. They also replace the
//! modules `checkpoint::probe`, `admin::connection` and `admin::group_lock`, whose requests return librdkafka's own types.

#[cfg(not(test))]
pub(crate) use {
    crate::client::producer::Producer as AdminProducer,
    crate::client::standalone::{QuietContext, StandaloneConsumer},
    crate::librdkafka::{Batch, PartitionQueue},
    crate::streams::state::restore::ids,
    rdkafka::consumer::Consumer,
    std::io::stdout,
};

#[cfg(test)]
pub(crate) use super::tests::simulation::admin::{
    consumer::{Batch, Consumer, PartitionQueue, QuietContext, StandaloneConsumer, ids},
    producer::AdminProducer,
    stdout,
};
