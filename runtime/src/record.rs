//! Records and errors as plain values. This is the lowest layer: it knows no schema, client or service.
//!
//! * [`message`]: a decoded record, as a handler receives it. [`owned`]: an encoded record that owns its bytes.
//! * [`headers`]: the names of the headers that the runtime reads and writes. [`partial_aggregate`]: the mark of a pre-aggregated value.
//! * [`bytes`]: compares encoded keys.
//! * [`time`]: event time and the wall clock.
//! * [`error`]: the errors of handlers and producers.
//! * [`expression`]: `?` and conversions in manifest expressions.
//! * [`nullable`]: values of manifest expressions that may be null. [`secret`]: strings that are never printed.

pub(crate) mod bytes;
pub mod error;
pub mod expression;
pub(crate) mod headers;
pub mod message;
pub mod nullable;
pub(crate) mod owned;
pub(crate) mod partial_aggregate;
pub(crate) mod secret;
pub(crate) mod time;
