//! Fetches topic ids.

use std::collections::HashMap;
use std::ffi::{CStr, CString};
use std::marker::PhantomData;
use std::ptr;
use std::time::{Duration, Instant};

use rdkafka::bindings::{self, rd_kafka_admin_op_t};
use rdkafka::client::{Client, ClientContext};
use rdkafka::types::RDKafkaRespErr;

use super::write::milliseconds;

/// The id of a topic. A recreated topic has the same name and a new id.
pub(crate) type TopicId = (i64, i64);

/// What brokers older than Kafka 2.8 report for every topic.
pub(crate) const NO_TOPIC_ID: TopicId = (0, 0);

/// The id that all brokers report, where `None` is a missing topic. While a cluster gains topic ids, only some brokers
/// know them, and the others contradict no id.
fn common_id(reported: &[Option<TopicId>]) -> Option<&Option<TopicId>> {
    let common = reported.iter().find(|id| **id != Some(NO_TOPIC_ID)).or(reported.first())?;
    reported.iter().all(|id| id == common || (*id == Some(NO_TOPIC_ID) && common.is_some())).then_some(common)
}

/// How long the other brokers may take to respond once a majority has.
const MINORITY_TIMEOUT: Duration = Duration::from_millis(100);

/// Requests topic ids asynchronously.
pub(crate) struct TopicIds<'a> {
    client: *mut bindings::rd_kafka_t,
    borrowed_client: PhantomData<&'a ()>,
    /// The response queue. It is destroyed on drop, while the client is still alive.
    responses: *mut bindings::rd_kafka_queue_t,
}

impl<'a> TopicIds<'a> {
    pub(crate) fn new<C: ClientContext>(client: &'a Client<C>) -> Self {
        // SAFETY: the client is alive, and borrowed for as long as the queue is.
        let responses = unsafe { bindings::rd_kafka_queue_new(client.native_ptr()) };
        Self { client: client.native_ptr(), borrowed_client: PhantomData, responses }
    }

    /// Sends a request to one broker of the client's choice, whose metadata may be stale.
    pub(crate) fn request(&self, topics: &[&str]) {
        // SAFETY: null selects the default options.
        unsafe { self.request_with(topics, ptr::null()) };
    }

    /// Sends a request to this broker.
    pub(crate) fn request_from(&self, broker: i32, topics: &[&str], timeout: Duration) {
        // SAFETY: the client is borrowed, the setters write no error text into a buffer of size 0, and the options are
        // destroyed once, after their last use.
        unsafe {
            let operation = rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_DESCRIBETOPICS;
            let options = bindings::rd_kafka_AdminOptions_new(self.client, operation);
            bindings::rd_kafka_AdminOptions_set_broker(options, broker, ptr::null_mut(), 0);
            bindings::rd_kafka_AdminOptions_set_request_timeout(options, milliseconds(timeout), ptr::null_mut(), 0);
            self.request_with(topics, options);
            bindings::rd_kafka_AdminOptions_destroy(options);
        }
    }

    /// # Safety
    ///
    /// `options` must be null or alive.
    unsafe fn request_with(&self, topics: &[&str], options: *const bindings::rd_kafka_AdminOptions_t) {
        // Kafka does not allow a zero byte in a topic name.
        let names: Vec<CString> = topics.iter().filter_map(|topic| CString::new(*topic).ok()).collect();
        let mut pointers: Vec<_> = names.iter().map(|name| name.as_ptr()).collect();
        // SAFETY: the client is borrowed, the collection copies the names, and the request copies the collection and
        // the options.
        unsafe {
            let collection = bindings::rd_kafka_TopicCollection_of_topic_names(pointers.as_mut_ptr(), pointers.len());
            bindings::rd_kafka_DescribeTopics(self.client, collection, options, self.responses);
            bindings::rd_kafka_TopicCollection_destroy(collection);
        }
    }

    /// The response, if it arrives within `timeout`: the id of each topic, or `None` if the topic does not exist.
    /// Topics that the cluster could not describe are omitted.
    pub(crate) fn poll_response(&self, timeout: Duration) -> Option<HashMap<String, Option<TopicId>>> {
        // SAFETY: the queue lives as long as `self`; null means that it is empty.
        let event = unsafe { bindings::rd_kafka_queue_poll(self.responses, milliseconds(timeout)) };
        if event.is_null() {
            return None;
        }
        // SAFETY: all data read here belongs to the event, which is destroyed after the data is copied. An event of
        // another type, or for a failure, has no result or no topics.
        unsafe {
            let result = bindings::rd_kafka_event_DescribeTopics_result(event);
            let mut topics = HashMap::new();
            if !result.is_null() && bindings::rd_kafka_event_error(event) == RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR
            {
                let mut count = 0;
                let described = bindings::rd_kafka_DescribeTopics_result_topics(result, &raw mut count);
                topics.extend((0..count).filter_map(|index| id(*described.add(index))));
            }
            bindings::rd_kafka_event_destroy(event);
            Some(topics)
        }
    }

    /// The ids of `topics`, as far as one broker reports them within `timeout`. Blocks.
    pub(crate) fn fetch<C: ClientContext>(
        client: &'a Client<C>,
        topics: &[&str],
        timeout: Duration,
    ) -> HashMap<String, Option<TopicId>> {
        let ids = Self::new(client);
        ids.request(topics);
        ids.poll_response(timeout).unwrap_or_default()
    }

    /// The ids on which the brokers agree. Omits a topic unless half of them describe it within `timeout`, and all of
    /// those alike: ids have no order, so nothing shows which of two is stale. Blocks for up to twice `timeout`.
    pub(crate) fn fetch_agreed<C: ClientContext>(
        client: &'a Client<C>,
        topics: &[&str],
        timeout: Duration,
    ) -> HashMap<String, Option<TopicId>> {
        // A broker with current metadata does not list a fenced one, so an isolated broker cannot prevent agreement.
        let Some(Ok(metadata)) = topics.first().map(|topic| client.fetch_metadata(Some(*topic), timeout)) else {
            return HashMap::new();
        };
        let (ids, brokers, mut deadline) = (Self::new(client), metadata.brokers(), Instant::now() + timeout);
        for broker in brokers {
            ids.request_from(broker.id(), topics, timeout);
        }
        let (mut responses, mut complete) = (Vec::new(), 0);
        while responses.len() < brokers.len()
            && let Some(response) = ids.poll_response(deadline.saturating_duration_since(Instant::now()))
        {
            complete += usize::from(response.len() == topics.len());
            responses.push(response);
            // A dead broker stays listed until it is fenced.
            if 2 * complete > brokers.len() {
                deadline = deadline.min(Instant::now() + MINORITY_TIMEOUT);
            }
        }
        let agreed = |topic: &&str| {
            let reported: Vec<_> = responses.iter().filter_map(|response| response.get(*topic).copied()).collect();
            let id = *common_id(&reported)?;
            (2 * reported.len() >= brokers.len()).then(|| ((*topic).to_owned(), id))
        };
        topics.iter().filter_map(agreed).collect()
    }
}

/// # Safety
///
/// `topic` must belong to a result that is alive.
unsafe fn id(topic: *const bindings::rd_kafka_TopicDescription_t) -> Option<(String, Option<TopicId>)> {
    // SAFETY: guaranteed by the caller; the name and the id belong to the topic.
    unsafe {
        let name = CStr::from_ptr(bindings::rd_kafka_TopicDescription_name(topic)).to_string_lossy().into_owned();
        match bindings::rd_kafka_error_code(bindings::rd_kafka_TopicDescription_error(topic)) {
            RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR => {}
            RDKafkaRespErr::RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART => return Some((name, None)),
            _ => return None,
        }
        let id = bindings::rd_kafka_TopicDescription_topic_id(topic);
        let most = bindings::rd_kafka_Uuid_most_significant_bits(id);
        Some((name, Some((most, bindings::rd_kafka_Uuid_least_significant_bits(id)))))
    }
}

impl Drop for TopicIds<'_> {
    fn drop(&mut self) {
        // SAFETY: the queue was created in `new`, is destroyed once, and the client is still alive.
        unsafe { bindings::rd_kafka_queue_destroy(self.responses) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broker_without_topic_ids_contradicts_only_a_missing_topic() {
        let unknown = Some(NO_TOPIC_ID);
        assert_eq!(common_id(&[unknown, Some((1, 2))]), Some(&Some((1, 2))));
        assert_eq!(common_id(&[unknown, unknown]), Some(&unknown));
        assert_eq!(common_id(&[unknown, None]), None);
        assert_eq!(common_id(&[unknown, Some((1, 2)), Some((1, 3))]), None);
    }
}
