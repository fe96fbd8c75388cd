//! The names of the record headers that the runtime reads and writes. They are stored in topics, and never change.

/// The header that identifies the caller waiting for a command's result. Its value is the correlation id, followed by
/// `:` and a fencing token since 0.3.0.
pub(crate) const CALL: &str = "topology-call";
/// The header with the expected version of an aggregate, for optimistic concurrency control.
pub(crate) const EXPECTS: &str = "topology-expects";
/// The header with the id of a command, and of its events.
pub(crate) const COMMAND: &str = "topology-command";
/// The header with the version of the aggregate after this event.
pub(crate) const VERSION: &str = "topology-version";
/// The header of a record in an internal topic that identifies the upstream task and its progress.
pub(crate) const STAMP: &str = "topology-origin";
/// The header of a watermark marker.
pub(crate) const MARKER: &str = "topology-watermark";
/// The header with the source position up to which a marker's task has processed all its source partitions.
pub(crate) const COMPLETE: &str = "topology-complete";
