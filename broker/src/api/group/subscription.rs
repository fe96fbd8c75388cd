//! The embedded consumer protocol: the subscriptions in `JoinGroup` and the assignments in `SyncGroup`.
//!
//! The classic protocol treats them as opaque bytes. The coordinator parses them to find the topics that a group reads,
//! and to convert members when the group migrates to or from KIP-848. Declared lengths are never trusted.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::protocol::primitives::{Reader, Writer};

/// The latest version. Each version only appends fields to the previous one.
const LATEST_VERSION: i16 = 3;

/// The subscription that a member sends in `JoinGroup`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Subscription {
    pub(crate) topics: BTreeSet<String>,
    /// The fields that were added after version 0, or `None` if they are truncated.
    pub(crate) details: Option<Details>,
}

/// The fields that later versions of a subscription add.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Details {
    /// The partitions that the member still owns, by topic name.
    pub(crate) owned: Vec<(String, i32)>,
    pub(crate) rack: Option<String>,
}

impl Subscription {
    /// Parses a subscription. Returns `None` only if the fields of version 0 are invalid.
    pub(crate) fn read(metadata: &[u8]) -> Option<Self> {
        let mut subscriber = Reader(metadata);
        let version = subscriber.i16()?;
        let topics = (0..subscriber.count()?).map(|_| subscriber.string()).collect::<Option<_>>()?;
        subscriber.nullable_blob()?;
        Some(Self { topics, details: Details::read(&mut subscriber, version) })
    }
}

impl Details {
    fn read(subscriber: &mut Reader<'_>, version: i16) -> Option<Self> {
        let mut details = Self::default();
        if version < 0 {
            return None;
        }
        if version >= 1 {
            details.owned = partitions(subscriber)?;
        }
        if version >= 2 {
            let _generation = subscriber.i32()?;
        }
        if version >= 3 {
            details.rack = subscriber.nullable()?;
        }
        Some(details)
    }
}

/// The assignment that a member receives in `SyncGroup`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Assignment {
    pub(crate) partitions: Vec<(String, i32)>,
    /// The opaque data of a client-side assignor.
    pub(crate) user_data: Vec<u8>,
}

impl Assignment {
    /// Parses an assignment, or returns `None` if it is malformed.
    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        let mut subscriber = Reader(bytes);
        subscriber.i16().filter(|version| *version >= 0)?;
        Some(Self {
            partitions: partitions(&mut subscriber)?,
            user_data: subscriber.nullable_blob()?.unwrap_or_default(),
        })
    }

    /// Encodes the assignment in the version of the member's subscription.
    pub(crate) fn write(&self, subscription: &[u8]) -> Bytes {
        let version = Reader(subscription).i16().unwrap_or(0).clamp(0, LATEST_VERSION);
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for (topic, partition) in &self.partitions {
            topics.entry(topic).or_default().push(*partition);
        }
        let mut out = Writer::versioned(version).count(topics.len());
        for (topic, partitions) in topics {
            out = partitions.iter().fold(out.string(topic).count(partitions.len()), |out, index| out.i32(*index));
        }
        let out = if self.user_data.is_empty() { out.i32(-1) } else { out.blob(&self.user_data) };
        out.0.into()
    }
}

fn partitions(subscriber: &mut Reader<'_>) -> Option<Vec<(String, i32)>> {
    let mut partitions = Vec::new();
    for _ in 0..subscriber.count()? {
        let topic = subscriber.string()?;
        for _ in 0..subscriber.count()? {
            partitions.push((topic.clone(), subscriber.i32()?));
        }
    }
    Some(partitions)
}

#[cfg(test)]
mod tests {
    use super::{Assignment, Subscription};
    use crate::protocol::primitives::Writer;

    /// Builds a subscription to `t` that declares `version`, but has only the fields of version 0.
    fn short(version: i16) -> Vec<u8> {
        Writer::versioned(version).count(1).string("t").i32(-1).0
    }

    #[test]
    fn topics_are_decoded_even_if_later_fields_are_missing() {
        for version in [-1, 0, 1, 2, 3, 9] {
            let read = Subscription::read(&short(version)).expect("the topics decode");
            assert_eq!(read.topics.into_iter().collect::<Vec<_>>(), ["t"]);
            assert_eq!(read.details.is_some(), version == 0, "version {version}");
        }
    }

    #[test]
    fn complete_subscription_lists_the_owned_partitions() {
        let owned = Writer(short(3)).count(1).string("t").count(2).i32(0).i32(4).i32(7).nullable(Some("az")).0;
        let details = Subscription::read(&owned).and_then(|read| read.details).expect("the subscription is complete");
        assert_eq!(details.owned, [("t".to_owned(), 0), ("t".to_owned(), 4)]);
        assert_eq!(details.rack.as_deref(), Some("az"));
    }

    #[test]
    fn subscription_with_an_oversized_length_is_rejected() {
        for hostile in [&[][..], &[0], &[0, 0], &[0, 0, 127, 255, 255, 255], &[0, 0, 255, 255, 255, 255, 255, 255]] {
            assert_eq!(Subscription::read(hostile), None);
            assert_eq!(Assignment::read(hostile), None);
        }
        let endless = Writer(short(1)).count(1).string("t").i32(i32::MAX).0;
        assert_eq!(Subscription::read(&endless).map(|read| read.details), Some(None));
    }

    #[test]
    fn assignment_is_encoded_in_the_version_of_the_subscription() {
        let partitions = vec![("b".to_owned(), 1), ("a".to_owned(), 2), ("b".to_owned(), 0)];
        let assignment = Assignment { partitions, user_data: Vec::new() };
        for (declared, encoded) in [(0, 0), (1, 1), (3, 3), (9, 3)] {
            let bytes = assignment.write(&short(declared));
            assert_eq!(bytes[..2], [0, encoded]);
            let read = Assignment::read(&bytes).expect("the assignment decodes");
            assert_eq!(read.partitions, [("a".to_owned(), 2), ("b".to_owned(), 1), ("b".to_owned(), 0)]);
        }
    }
}
