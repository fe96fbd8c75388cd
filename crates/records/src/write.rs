//! Produces records and reports their offsets.

use std::collections::VecDeque;

use auth::kafka::Authenticated;
use rdkafka::error::KafkaError;
use rdkafka::producer::future_producer::{DeliveryFuture, FutureProducer, FutureRecord};

use crate::cluster::{Cluster, Error, ErrorCollector};
use crate::headers::{Header, to_kafka_headers};
use crate::point::Place;

/// The maximum number of records in flight.
const MAX_IN_FLIGHT: usize = 1000;

/// A record to write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewRecord {
    /// The topic.
    pub topic: String,
    /// The partition. Default: chosen from the key as the Java client does, or any partition if there is no key.
    pub partition: Option<i32>,
    /// The timestamp in epoch milliseconds. Default: now.
    pub timestamp: Option<i64>,
    /// The bytes of the key.
    pub key: Option<Vec<u8>>,
    /// The bytes of the value; `None` is a tombstone.
    pub value: Option<Vec<u8>>,
    /// The headers, in order.
    pub headers: Vec<Header>,
}

impl NewRecord {
    pub(crate) fn size(&self) -> usize {
        self.value.as_ref().map_or(0, Vec::len)
    }
}

/// An idempotent producer with `acks=all`, as services use.
pub struct Writer {
    producer: Authenticated<FutureProducer<ErrorCollector>>,
    errors: ErrorCollector,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Writer").finish_non_exhaustive()
    }
}

/// Connects a writer with these librdkafka properties. A build without zstd writes uncompressed batches instead.
#[doc(hidden)]
pub fn writer_with(cluster: &Cluster, properties: &[(&str, &str)]) -> Result<Writer, Error> {
    let (mut config, errors) = (cluster.producer_config(), ErrorCollector::default());
    for (name, value) in properties.iter().filter(|(_, value)| cfg!(feature = "zstd") || *value != "zstd") {
        config.set(*name, *value);
    }
    let producer = config.create_with_context(errors.clone());
    Ok(Writer { producer: producer.map_err(|error| errors.error("accept the client settings", error))?, errors })
}

impl Writer {
    /// Connects to a cluster.
    pub fn connect(cluster: &Cluster) -> Result<Self, Error> {
        writer_with(cluster, &[])
    }

    /// Produces records in order, and calls `on_delivery` with the location of each in the same order.
    ///
    /// # Errors
    ///
    /// If a record is rejected. All earlier records were written, and up to 1000 later ones may have been.
    pub async fn write(&self, records: &[NewRecord], mut on_delivery: impl FnMut(Place)) -> Result<(), Error> {
        let mut in_flight = VecDeque::with_capacity(MAX_IN_FLIGHT.min(records.len()));
        for record in records {
            if in_flight.len() == MAX_IN_FLIGHT
                && let Some((topic, delivery)) = in_flight.pop_front()
            {
                on_delivery(self.delivered(topic, delivery).await?);
            }
            in_flight.push_back((record.topic.as_str(), self.send(record)?));
        }
        for (topic, delivery) in in_flight {
            on_delivery(self.delivered(topic, delivery).await?);
        }
        Ok(())
    }

    fn send(&self, record: &NewRecord) -> Result<DeliveryFuture, Error> {
        let sent = FutureRecord::<[u8], [u8]> {
            topic: &record.topic,
            partition: record.partition,
            payload: record.value.as_deref(),
            key: record.key.as_deref(),
            timestamp: record.timestamp,
            headers: (!record.headers.is_empty()).then(|| to_kafka_headers(&record.headers)),
        };
        self.producer.send_result(sent).map_err(|(error, _)| self.produce_error(&record.topic, error))
    }

    async fn delivered(&self, topic: &str, delivery: DeliveryFuture) -> Result<Place, Error> {
        let delivered = delivery.await.map_err(|_| self.produce_error(topic, KafkaError::Canceled))?;
        let delivery = delivered.map_err(|(error, _)| self.produce_error(topic, error))?;
        Ok(Place { topic: topic.to_owned(), partition: delivery.partition, offset: delivery.offset })
    }

    fn produce_error(&self, topic: &str, error: KafkaError) -> Error {
        self.errors.error(format!("accept a record for `{topic}`"), error)
    }
}
