//! The transactional producer of an admin process. Each of its requests is a step at which the process can crash.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::error::RDKafkaErrorCode;

use super::{AdminProcess, TRANSACTIONAL_ID};
use crate::client::producer::Producer;
use crate::client::producer::transactor::Transactor;
use crate::librdkafka::{GroupMetadata, OffsetCommit, Outgoing, TransactionError};
use crate::record::time::now;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::{Service, ServiceError};
use crate::streams::tests::simulation::client::{Client, Process};

pub(crate) struct AdminProducer(Client);

impl AdminProducer {
    pub(crate) fn connect(_: &ClientConfig, written: &[TopicSchemas], _: &Service) -> Result<Producer, ServiceError> {
        let admin = AdminProcess::current();
        let topics = written.iter().map(|schemas| schemas.topic).chain(admin.topics.iter().copied()).collect();
        let process = Arc::new(Process::new(&admin.world, TRANSACTIONAL_ID.to_owned(), topics));
        Ok(Producer::simulated(
            written,
            Box::new(move |_| Box::new(Self(Client::of(&process, TRANSACTIONAL_ID.to_owned())))),
        ))
    }

    fn step(&self) -> &Client {
        let admin = AdminProcess::current();
        admin.step();
        self.0.process.is_killed.store(admin.is_killed.get(), Ordering::Relaxed);
        &self.0
    }
}

impl Transactor for AdminProducer {
    fn init(&self, timeout: Duration) -> Result<(), TransactionError> {
        self.step().init(timeout)
    }

    fn needs_new_epoch(&self) -> bool {
        self.0.needs_new_epoch()
    }

    fn begin(&self) -> Result<(), TransactionError> {
        self.0.begin()
    }

    fn write(&self, record: &Outgoing<'_>) -> Result<(), RDKafkaErrorCode> {
        self.step().write(&Outgoing { timestamp: record.timestamp.or_else(|| Some(now())), ..*record })
    }

    fn flush(&self, timeout: Duration) -> usize {
        self.step().flush(timeout)
    }

    fn send_offsets(
        &self,
        offsets: &[OffsetCommit<'_>],
        group: &GroupMetadata,
        timeout: Duration,
    ) -> Result<(), TransactionError> {
        let admin = AdminProcess::current();
        let metadata = offsets.iter().map(|one| ((admin.topic(one.topic), one.partition), one.metadata.clone()));
        admin.world.broker().offset_metadata.extend(metadata);
        self.step().send_offsets(offsets, group, timeout)
    }

    fn commit(&self, timeout: Duration) -> Result<(), TransactionError> {
        self.step().commit(timeout)?;
        AdminProcess::current().has_committed.set(true);
        // A process that is killed now never learns that it has committed.
        self.step().request()
    }

    fn abort(&self, timeout: Duration) -> Result<(), TransactionError> {
        self.0.abort(timeout)
    }

    fn is_fenced(&self) -> bool {
        self.0.is_fenced()
    }

    fn is_torn(&self) -> bool {
        self.0.is_torn()
    }

    fn now(&self) -> Instant {
        self.0.now()
    }

    fn wait(&self, time: Duration) -> Duration {
        self.0.wait(time)
    }
}
