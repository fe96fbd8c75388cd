//! A background producer that writes each record exactly once, even while brokers fail.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rdkafka::config::ClientConfig;
use rdkafka::error::KafkaError;
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};
use rdkafka::types::RDKafkaErrorCode;

use crate::admin::Servers;

/// The number of records in a burst, and the pause between bursts.
const BURST: usize = 20;
const PAUSE: Duration = Duration::from_millis(15);
/// The longest broker outage that the producer tolerates.
const DELIVERY_TIMEOUT: Duration = Duration::from_mins(3);

/// A thread that produces records until it is stopped.
pub(crate) struct Load {
    is_stopped: Arc<AtomicBool>,
    writer: JoinHandle<Vec<String>>,
}

#[derive(Clone, Copy)]
struct Shape {
    pause: Duration,
    /// The number of distinct keys; 0 for records without a key.
    keys: usize,
}

impl Load {
    /// Starts to produce `value(0)`, `value(1)` and so on, at about a thousand records a second.
    pub(crate) fn start(cluster: &dyn Servers, topic: &'static str, value: fn(usize) -> String) -> Self {
        Self::with_shape(cluster, topic, value, Shape { pause: PAUSE, keys: 0 })
    }

    /// Starts to produce about 300 records a second, with 16 keys in turn.
    pub(crate) fn keyed(cluster: &dyn Servers, topic: &'static str, value: fn(usize) -> String) -> Self {
        Self::with_shape(cluster, topic, value, Shape { pause: PAUSE * 4, keys: 16 })
    }

    /// Starts to produce as fast as the cluster accepts records.
    pub(crate) fn flood(cluster: &dyn Servers, topic: &'static str, value: fn(usize) -> String) -> Self {
        Self::with_shape(cluster, topic, value, Shape { pause: Duration::ZERO, keys: 0 })
    }

    fn with_shape(cluster: &dyn Servers, topic: &'static str, value: fn(usize) -> String, shape: Shape) -> Self {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", cluster.servers()).set("enable.idempotence", "true");
        config
            .set("message.timeout.ms", DELIVERY_TIMEOUT.as_millis().to_string())
            .set("reconnect.backoff.max.ms", "200");
        let producer = config.create().expect("a client can be created");
        let is_stopped = Arc::new(AtomicBool::new(false));
        let writer = {
            let is_stopped = Arc::clone(&is_stopped);
            thread::spawn(move || write(&producer, topic, value, (shape, &is_stopped)))
        };
        Self { is_stopped, writer }
    }

    /// Stops the producer, and returns all values once they are acknowledged.
    pub(crate) fn stop(self) -> Vec<String> {
        self.is_stopped.store(true, Ordering::Relaxed);
        self.writer.join().expect("every record is acknowledged")
    }
}

fn write(
    producer: &ThreadedProducer<DefaultProducerContext>,
    topic: &str,
    value: fn(usize) -> String,
    (shape, is_stopped): (Shape, &AtomicBool),
) -> Vec<String> {
    let mut written = Vec::new();
    while !is_stopped.load(Ordering::Relaxed) {
        for _ in 0..BURST {
            let value = value(written.len());
            let key = written.len().checked_rem(shape.keys).map(|key| key.to_string());
            let mut record = BaseRecord::<str, str>::to(topic).payload(&value);
            record.key = key.as_deref();
            match producer.send(record).map_err(|(error, _)| error) {
                Ok(()) => written.push(value),
                Err(KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull)) => break,
                Err(error) => panic!("{error}"),
            }
        }
        thread::sleep(shape.pause);
    }
    producer.flush(DELIVERY_TIMEOUT).expect("the brokers come back");
    written
}
