//! Produces records and reports their offsets.

use std::collections::VecDeque;

use auth::kafka::Authenticated;
use rdkafka::error::KafkaError;
use rdkafka::producer::future_producer::{DeliveryFuture, FutureProducer, FutureRecord};

use crate::cluster::{Cluster, Error, Listener};
use crate::headers::{Header, written};
use crate::point::Place;

/// The maximum number of records in flight.
const WINDOW: usize = 1000;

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
    /// How many bytes its value has.
    pub(crate) fn size(&self) -> usize {
        self.value.as_ref().map_or(0, Vec::len)
    }
}

/// An idempotent producer with `acks=all`, as services use.
pub struct Writer {
    producer: Authenticated<FutureProducer<Listener>>,
    listener: Listener,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Writer").finish_non_exhaustive()
    }
}

impl Writer {
    /// Connects to a cluster.
    pub fn connect(cluster: &Cluster) -> Result<Self, Error> {
        let listener = Listener::default();
        let producer = cluster.writing().create_with_context(listener.clone());
        Ok(Self { producer: producer.map_err(|error| listener.error("accept the client settings", error))?, listener })
    }

    /// Produces records in order, and calls `landed` with the location of each in the same order.
    ///
    /// # Errors
    ///
    /// If a record is rejected. All earlier records were written, and up to 1000 later ones may have been.
    pub async fn write(&self, records: &[NewRecord], mut landed: impl FnMut(Place)) -> Result<(), Error> {
        let mut under_way = VecDeque::with_capacity(WINDOW.min(records.len()));
        for record in records {
            if under_way.len() == WINDOW
                && let Some((topic, delivery)) = under_way.pop_front()
            {
                landed(self.place(topic, delivery).await?);
            }
            under_way.push_back((record.topic.as_str(), self.send(record)?));
        }
        for (topic, delivery) in under_way {
            landed(self.place(topic, delivery).await?);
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
            headers: (!record.headers.is_empty()).then(|| written(&record.headers)),
        };
        self.producer.send_result(sent).map_err(|(error, _)| self.refused(&record.topic, error))
    }

    async fn place(&self, topic: &str, delivery: DeliveryFuture) -> Result<Place, Error> {
        let delivered = delivery.await.map_err(|_| self.refused(topic, KafkaError::Canceled))?;
        let delivery = delivered.map_err(|(error, _)| self.refused(topic, error))?;
        Ok(Place { topic: topic.to_owned(), partition: delivery.partition, offset: delivery.offset })
    }

    fn refused(&self, topic: &str, error: KafkaError) -> Error {
        self.listener.error(format!("accept a record for `{topic}`"), error)
    }
}
