//! The topic ids of the sources whose records a processor's state includes.
//!
//! A recreated source has a new id, and nothing else shows that the state includes records that a replay can no longer
//! read. So partition 0 of every changelog has one record for each id under which a source was read. A replay deletes
//! the records of the deleted topics. Topics have their names on the cluster, and ids are in the order of their bytes.

/// Shares the prefix of recorded offsets, which earlier releases skip during a restore. The number is the version of the
/// format.
const KEY_PREFIX: &[u8] = b"\xff\xfftopology-offsets-source1/";

/// The value of a record. The key has all the information.
pub const VALUE: &[u8] = b"read";

/// The key of the record for one id of a source.
pub fn key(topic: &str, id: u128) -> Vec<u8> {
    [KEY_PREFIX, format!("{topic}/{id:032x}").as_bytes()].concat()
}

/// The source and the id in a key; `None` for any other key of a changelog.
pub fn parse_key(key: &[u8]) -> Option<(&str, u128)> {
    let (topic, id) = std::str::from_utf8(key.strip_prefix(KEY_PREFIX)?).ok()?.split_once('/')?;
    Some((topic, u128::from_str_radix(id, 16).ok()?))
}

/// The warning of a replay about a source that was read under another id.
pub fn replay_warning(topic: &str) -> String {
    format!(
        "`{topic}` was deleted and recreated after it was read: the rebuilt state will not include the records of the \
         deleted topic"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_stays_readable() {
        let stored = b"\xff\xfftopology-offsets-source1/orders/000000000000000000000000000000ff";
        assert_eq!(key("orders", 255), stored);
        assert_eq!(parse_key(stored), Some(("orders", 255)));
        assert_eq!(parse_key(b"\xff\xfftopology-offsets/orders/0"), None);
    }
}
