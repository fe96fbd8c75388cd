//! The Kafka wire protocol and the record batch format. This layer has no state and performs no I/O.
//!
//! - [`frame`]: decodes requests and encodes responses
//! - [`supported_apis`]: the supported APIs and their versions
//! - [`shape`]: checks the lengths in a request before it is decoded
//! - [`version_shims`]: the API versions that the codec does not support
//! - [`api_error`]: error codes with their messages
//! - [`primitives`]: the primitive types in the keys and values of internal topics
//! - [`records`]: record batches

pub(crate) mod frame;
pub(crate) mod supported_apis;
pub(crate) mod shape;
pub(crate) mod version_shims;
pub(crate) mod api_error;
pub(crate) mod primitives;
pub(crate) mod records;

use kafka_protocol::protocol::StrBytes;

/// Milliseconds since the Unix epoch, on the cluster's clock.
pub(crate) type Timestamp = i64;

/// Copies a string into the codec's string type.
pub(crate) fn text(value: &str) -> StrBytes {
    StrBytes::from_string(value.to_owned())
}
