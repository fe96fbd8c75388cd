//! The result of sending a record: its partition and offset, or an error.

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::oneshot;

use crate::record::error::SendError;

/// The partition and offset of an acknowledged record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Delivery {
    /// The partition that the record was written to.
    pub partition: i32,
    /// The record's offset in that partition.
    pub offset: i64,
}

/// The channel that accompanies an awaited record through the client, and carries its delivery result.
pub(crate) type Ticket = oneshot::Sender<Result<Delivery, SendError>>;

/// Converts a librdkafka error code to a [`SendError`].
pub(crate) fn refusal(topic: &str, code: RDKafkaErrorCode) -> SendError {
    use RDKafkaErrorCode::{
        InvalidRecord, InvalidTimestamp, MessageSizeTooLarge, MessageTimedOut, PurgeInflight, PurgeQueue,
        RequestTimedOut,
    };
    let (topic, reason) = (topic.to_owned(), code.to_string());
    match code {
        MessageSizeTooLarge | InvalidRecord | InvalidTimestamp => SendError::Refused { topic, reason },
        MessageTimedOut | RequestTimedOut => SendError::TimedOut { topic, reason },
        PurgeQueue | PurgeInflight => SendError::Closed { topic },
        _ => SendError::Unavailable { topic, reason },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_rejected_records_from_unwritable_topics() {
        use RDKafkaErrorCode::{InvalidDifferentRecord, InvalidRecord, TopicAuthorizationFailed, UnknownTopic};
        assert!(matches!(refusal("t", InvalidRecord), SendError::Refused { .. }));
        for code in [InvalidDifferentRecord, TopicAuthorizationFailed, UnknownTopic] {
            assert!(matches!(refusal("t", code), SendError::Unavailable { .. }), "{code}");
        }
    }
}
