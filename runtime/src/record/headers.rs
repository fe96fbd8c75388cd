//! The names of the record headers that the runtime reads and writes. They are stored in topics, and never change.

/// The header that says who waits for a command.
pub(crate) const CALL: &str = "topology-call";
/// The header with the version that an aggregate has to have.
pub(crate) const EXPECTS: &str = "topology-expects";
/// The header with the id of a command, and of its events.
pub(crate) const COMMAND: &str = "topology-command";
/// The header of an event that says how many its aggregate has had with it.
pub(crate) const VERSION: &str = "topology-version";
/// The header of a record in an internal topic that identifies the upstream task and its progress.
pub(crate) const STAMP: &str = "topology-origin";
/// The header of a marker.
pub(crate) const MARKER: &str = "topology-watermark";
