//! A consumed record after decoding.

use std::fmt;

/// A record of a topic, with its typed key and value and its metadata.
#[derive(Clone, Debug, PartialEq)]
pub struct Message<K, V> {
    /// The decoded key.
    pub key: K,
    /// The decoded value.
    pub value: V,
    /// The source topic.
    pub topic: &'static str,
    /// The source partition.
    pub partition: i32,
    /// The record's offset in the partition.
    pub offset: i64,
    /// The create time, or the log append time if the topic uses that, in Unix milliseconds. `None` for records from
    /// brokers before 0.10.
    pub timestamp: Option<i64>,
    /// The headers, in the order in which they were written.
    pub headers: Headers,
}

/// The headers of a record: names, which may repeat, with optional bytes.
///
/// Kafka allows any bytes in a name. Bytes that are not UTF-8 appear here as `\u{FFFD}`; a processor forwards the
/// original bytes.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Headers(Vec<(String, Option<Vec<u8>>)>);

impl Headers {
    /// The value of the last header called `name`.
    pub fn get(&self, name: &str) -> Option<&[u8]> {
        self.0.iter().rev().find(|(key, _)| key == name).and_then(|(_, value)| value.as_deref())
    }

    /// The last header called `name` as text, if it is UTF-8.
    pub fn get_str(&self, name: &str) -> Option<&str> {
        self.get(name).and_then(|bytes| str::from_utf8(bytes).ok())
    }

    /// All headers in order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Option<&[u8]>)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_deref()))
    }

    /// The number of headers.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the record has no headers.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromIterator<(String, Option<Vec<u8>>)> for Headers {
    fn from_iter<I: IntoIterator<Item = (String, Option<Vec<u8>>)>>(headers: I) -> Self {
        Self(headers.into_iter().collect())
    }
}

impl fmt::Debug for Headers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter().map(|(name, value)| (name, value.map(String::from_utf8_lossy)))).finish()
    }
}
