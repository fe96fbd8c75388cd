//! What becomes of a record that was handed to the client: a place in a partition, or a reason.

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::oneshot;

use crate::record::error::SendError;

/// Where an acknowledged record stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Delivery {
    /// The partition that it was written to.
    pub partition: i32,
    /// Its offset there.
    pub offset: i64,
}

/// What travels through the client with a record that somebody waits for, and comes back with its fate.
pub(crate) type Ticket = oneshot::Sender<Result<Delivery, SendError>>;

/// Why a record was not written, in our words.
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
    fn tells_a_refused_record_from_a_topic_that_cannot_be_written_to() {
        use RDKafkaErrorCode::{InvalidDifferentRecord, InvalidRecord, TopicAuthorizationFailed, UnknownTopic};
        assert!(matches!(refusal("t", InvalidRecord), SendError::Refused { .. }));
        for code in [InvalidDifferentRecord, TopicAuthorizationFailed, UnknownTopic] {
            assert!(matches!(refusal("t", code), SendError::Unavailable { .. }), "{code}");
        }
    }
}
