//! Deletes processed records from the start of partitions.

use std::ffi::CStr;
use std::ptr;
use std::slice;

use rdkafka::bindings;
use rdkafka::client::{Client, ClientContext};
use rdkafka::error::RDKafkaErrorCode;

use super::offsets::Offsets;

/// Sends `DeleteRecords` requests asynchronously. The next request covers any records that were not deleted.
pub(crate) struct DeleteRecords<'a, C: ClientContext> {
    client: &'a Client<C>,
    /// The response queue. It is destroyed on drop, while the client is still alive.
    responses: *mut bindings::rd_kafka_queue_t,
}

impl<'a, C: ClientContext> DeleteRecords<'a, C> {
    pub(crate) fn new(client: &'a Client<C>) -> Self {
        // SAFETY: the client is alive, and borrowed for as long as the queue is.
        let responses = unsafe { bindings::rd_kafka_queue_new(client.native_ptr()) };
        Self { client, responses }
    }

    /// Requests the deletion of all records before these offsets.
    pub(crate) fn request(&self, offsets: &[(&str, i32, i64)]) {
        if offsets.is_empty() {
            return;
        }
        let offsets = Offsets::of(offsets);
        // SAFETY: the `DeleteRecords` object copies the offsets, the request copies that object, and null selects the
        // default options.
        unsafe {
            let mut deletion = bindings::rd_kafka_DeleteRecords_new(offsets.as_ptr());
            bindings::rd_kafka_DeleteRecords(
                self.client.native_ptr(),
                &raw mut deletion,
                1,
                ptr::null(),
                self.responses,
            );
            bindings::rd_kafka_DeleteRecords_destroy(deletion);
        }
    }

    /// The topic and the error of each partition that has failed since the last call. The topic is empty if a whole
    /// request has failed.
    pub(crate) fn failures(&self) -> Vec<(String, RDKafkaErrorCode)> {
        let mut failures = Vec::new();
        loop {
            // SAFETY: the queue lives as long as `self`; null means that it is empty, and we own each event.
            unsafe {
                let event = bindings::rd_kafka_queue_poll(self.responses, 0);
                if event.is_null() {
                    failures.retain(|(_, code)| *code != RDKafkaErrorCode::NoError);
                    return failures;
                }
                failures.push((String::new(), bindings::rd_kafka_event_error(event).into()));
                failures.extend(outcomes(event));
                bindings::rd_kafka_event_destroy(event);
            }
        }
    }
}

/// The topic and the error code of each partition in a response.
///
/// # Safety
///
/// `event` must be a live event.
unsafe fn outcomes(event: *mut bindings::rd_kafka_event_t) -> Vec<(String, RDKafkaErrorCode)> {
    // SAFETY: the result is null for another kind of event, and has no offsets if the request has failed. The list and
    // its names live as long as the event, and are copied here.
    unsafe {
        let result = bindings::rd_kafka_event_DeleteRecords_result(event);
        if result.is_null()
            || RDKafkaErrorCode::from(bindings::rd_kafka_event_error(event)) != RDKafkaErrorCode::NoError
        {
            return Vec::new();
        }
        let list = bindings::rd_kafka_DeleteRecords_result_offsets(result).as_ref();
        let Some(list) = list.filter(|list| list.cnt > 0) else { return Vec::new() };
        let partitions = slice::from_raw_parts(list.elems, usize::try_from(list.cnt).unwrap_or_default());
        partitions
            .iter()
            .map(|one| (CStr::from_ptr(one.topic).to_string_lossy().into_owned(), one.err.into()))
            .collect()
    }
}

impl<C: ClientContext> Drop for DeleteRecords<'_, C> {
    fn drop(&mut self) {
        // SAFETY: the queue was created in `new`, is destroyed once, and the client is still alive.
        unsafe { bindings::rd_kafka_queue_destroy(self.responses) };
    }
}
