//! The changelog record with which a migration says that it has written every key of a partition again.
//!
//! Until compaction removes them, the old values precede the new ones. An empty store need not read them, and no store
//! has to remember which of them it could not read. Earlier releases ignore the record.

use crate::librdkafka::TopicId;

/// The last character is the format version.
pub(crate) const KEY: &[u8] = b"\xff\xfftopology-offsets-rewrite1";

/// The value that says: every key that a restore needs has a record at `offset` or later.
pub(crate) fn value((high, low): TopicId, offset: i64) -> Vec<u8> {
    format!("{high} {low} {offset}").into_bytes()
}

/// The offset, if this is such a record of this topic. A copy of the topic has other offsets.
pub(crate) fn offset(key: &[u8], value: Option<&[u8]>, topic: Option<TopicId>) -> Option<i64> {
    let text = str::from_utf8(value.filter(|_| key == KEY)?).ok()?;
    let (high, low) = topic?;
    text.strip_prefix(&format!("{high} {low} "))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_applies_only_to_the_topic_that_it_was_written_to() {
        assert_eq!(value((-7, 12), 500), b"-7 12 500");
        let read = |topic| offset(b"\xff\xfftopology-offsets-rewrite1", Some(b"-7 12 500"), topic);
        assert_eq!([Some((-7, 12)), Some((-7, 1)), None].map(read), [Some(500), None, None]);
        assert!(crate::streams::checkpoint::is_reserved(KEY));
    }
}
