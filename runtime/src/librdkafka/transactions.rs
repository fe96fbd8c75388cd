//! Adds a consumer's offsets to the transaction of a writer.

use std::ffi::CStr;
use std::ptr::NonNull;
use std::time::Duration;

use auth::kafka::TransactionError;
use rdkafka::bindings::{self, rd_kafka_consumer_group_metadata_t};
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext};

use super::offsets::{OffsetCommit, Offsets};
use super::write::{Writer, WriterContext, milliseconds};

/// A consumer's current member id and generation. Brokers refuse the offsets of a consumer that has left its group.
pub(crate) struct GroupMetadata(NonNull<rd_kafka_consumer_group_metadata_t>);

impl GroupMetadata {
    /// Returns `None` while the consumer is not a member, because brokers would accept offsets without a member id
    /// regardless of who owns the partitions.
    pub(crate) fn of<C: ConsumerContext>(consumer: &BaseConsumer<C>) -> Option<Self> {
        // SAFETY: the consumer is alive; we own the returned object.
        let metadata = unsafe { bindings::rd_kafka_consumer_group_metadata(consumer.client().native_ptr()) };
        NonNull::new(metadata).map(Self).filter(Self::names_a_member)
    }

    /// The metadata for committing offsets without joining the group. Brokers accept them while the group has no
    /// members.
    #[cfg(feature = "outbox")]
    pub(crate) fn without_members(group: &str) -> Self {
        // Kafka does not allow a zero byte in a group id.
        let group = std::ffi::CString::new(group).unwrap_or_default();
        // SAFETY: the name is copied; we own the returned object.
        let metadata = unsafe { bindings::rd_kafka_consumer_group_metadata_new(group.as_ptr()) };
        Self(NonNull::new(metadata).expect("librdkafka aborts when it is out of memory"))
    }

    /// The metadata of a simulated member.
    pub(crate) fn of_member(member: &str, generation: i32) -> Self {
        let [group, member] = ["group", member].map(|text| std::ffi::CString::new(text).expect("it has no zero byte"));
        // SAFETY: the strings are copied; we own the returned object.
        let metadata = unsafe {
            let (group, member) = (group.as_ptr(), member.as_ptr());
            bindings::rd_kafka_consumer_group_metadata_new_with_genid(group, generation, member, std::ptr::null())
        };
        Self(NonNull::new(metadata).expect("librdkafka aborts when it is out of memory"))
    }

    /// The member id and the generation.
    pub(crate) fn member(&self) -> (String, i32) {
        (self.member_id(), self.generation())
    }

    /// Empty while the consumer is not a member.
    pub(crate) fn member_id(&self) -> String {
        // SAFETY: the metadata is alive, and its member id is a C string or null.
        unsafe {
            let id = bindings::rd_kafka_consumer_group_metadata_member_id(self.0.as_ptr());
            if id.is_null() { String::new() } else { CStr::from_ptr(id).to_string_lossy().into_owned() }
        }
    }

    fn generation(&self) -> i32 {
        // SAFETY: the metadata is alive.
        unsafe { bindings::rd_kafka_consumer_group_metadata_generation_id(self.0.as_ptr()) }
    }

    /// Whether the coordinator has admitted the member. Under the consumer protocol, a member has an id even earlier.
    pub(crate) fn has_joined(&self) -> bool {
        self.generation() > 0
    }

    fn names_a_member(&self) -> bool {
        !self.member_id().is_empty() && self.generation() >= 0
    }
}

impl Drop for GroupMetadata {
    fn drop(&mut self) {
        // SAFETY: the metadata was acquired by a constructor and is released once.
        unsafe { bindings::rd_kafka_consumer_group_metadata_destroy(self.0.as_ptr()) };
    }
}

impl<C: WriterContext> Writer<C> {
    /// Adds a consumer's offsets to the transaction.
    pub(crate) fn send_offsets(
        &self,
        offsets: &[OffsetCommit<'_>],
        group: &GroupMetadata,
        timeout: Duration,
    ) -> Result<(), TransactionError> {
        let (client, timeout) = (self.client().native_ptr(), milliseconds(timeout));
        let (offsets, group) = (Offsets::with_metadata(offsets), group.0.as_ptr());
        // SAFETY: the client, the offsets and the metadata are alive, and only read. We own the result.
        unsafe {
            TransactionError::check(bindings::rd_kafka_send_offsets_to_transaction(
                client,
                offsets.as_ptr(),
                group,
                timeout,
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use rdkafka::config::ClientConfig;

    use super::*;

    #[test]
    fn a_consumer_outside_its_group_has_no_metadata_to_commit_with() {
        let mut config = ClientConfig::new();
        let consumer: BaseConsumer = config.set("group.id", "billing").create().expect("a client can be created");
        assert!(GroupMetadata::of(&consumer).is_none());
    }
}
