//! Decides which headers an output record inherits from its input, and lets a handler change them.

use super::Staged;
use crate::record::headers::{CALL, COMMAND, EXPECTS, STAMP, VERSION};
use crate::record::message::Message;
use crate::schema::id_header::{KEY_SCHEMA_ID, VALUE_SCHEMA_ID};

/// Headers that describe one specific record, and that its output never inherits.
const UNINHERITED: [&str; 8] =
    [CALL, EXPECTS, COMMAND, VERSION, STAMP, topology_codec::pack::HEADER, KEY_SCHEMA_ID, VALUE_SCHEMA_ID];

/// The headers of the W3C's Trace Context and Baggage.
const TRACE_CONTEXT: [&str; 3] = ["traceparent", "tracestate", "baggage"];

/// The headers that the output of a service inherits.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum HeaderInheritance {
    #[default]
    All,
    /// The trace context, and these.
    Listed(&'static [&'static str]),
}

impl HeaderInheritance {
    #[inline]
    pub(super) fn includes(self, name: &[u8]) -> bool {
        let is_among = |names: &[&str]| names.iter().any(|known| known.as_bytes() == name);
        match self {
            _ if is_among(&UNINHERITED) => false,
            Self::All => true,
            Self::Listed(names) => is_among(&TRACE_CONTEXT) || is_among(names),
        }
    }
}

impl Staged {
    /// Adds a header after those inherited from the input record. Names may repeat; see [`set_header`](Self::set_header).
    pub fn header(&mut self, name: impl Into<String>, value: impl Into<Vec<u8>>) -> &mut Self {
        self.headers.push((name.into(), Some(value.into())));
        self
    }

    /// Sets a header, in place of all inherited and added ones with this name.
    pub fn set_header(&mut self, name: &str, value: impl Into<Vec<u8>>) -> &mut Self {
        self.remove_header(name).header(name, value)
    }

    /// Removes all inherited and added headers with this name.
    pub fn remove_header(&mut self, name: &str) -> &mut Self {
        self.headers.retain(|(own, _)| own != name);
        self.removed_headers.push(name.to_owned());
        self
    }

    /// Inherits the timestamp and the headers of an input message, including its trace context. Only batch handlers need
    /// this method, because their output can derive from any message of the batch.
    pub fn follows<K, V>(&mut self, message: &Message<K, V>) -> &mut Self {
        for (name, value) in message.headers.iter() {
            if self.inheritance.includes(name.as_bytes()) && !self.has_removed(name.as_bytes()) {
                self.headers.push((name.to_owned(), value.map(<[u8]>::to_vec)));
            }
        }
        self.timestamp = message.timestamp;
        self
    }

    pub(super) fn has_removed(&self, name: &[u8]) -> bool {
        self.removed_headers.iter().any(|removed| removed.as_bytes() == name)
    }
}
