//! Writes records, and says where each one landed.

use std::collections::VecDeque;

use rdkafka::error::KafkaError;
use rdkafka::producer::future_producer::{DeliveryFuture, FutureProducer, FutureRecord};

use crate::cluster::{Cluster, Error, Listener};
use crate::headers::{Header, written};
use crate::point::Place;

/// How many records may be under way.
const WINDOW: usize = 1000;

/// A record to write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewRecord {
    /// The topic.
    pub topic: String,
    /// The partition. Default: the one that the key leads to, as Java's clients have it; without a key, any.
    pub partition: Option<i32>,
    /// In milliseconds since 1970. Default: now.
    pub timestamp: Option<i64>,
    /// The bytes of the key.
    pub key: Option<Vec<u8>>,
    /// The bytes of the value; none is a tombstone.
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

/// A connection that writes as services do: once, and acknowledged by all in-sync replicas.
pub struct Writer {
    producer: FutureProducer<Listener>,
    listener: Listener,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Writer").finish_non_exhaustive()
    }
}

impl Writer {
    /// A connection to a cluster.
    pub fn connect(cluster: &Cluster) -> Result<Self, Error> {
        let listener = Listener::default();
        let producer = cluster.writing().create_with_context(listener.clone());
        Ok(Self { producer: producer.map_err(|error| listener.error("accept the client settings", error))?, listener })
    }

    /// Writes records in their order and tells where each landed, in the same order.
    ///
    /// # Errors
    ///
    /// At the first record that is refused. Those before it have landed; of up to 1000 after it, it is not known.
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
