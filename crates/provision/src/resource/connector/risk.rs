//! Says what a connector will read again, and what stays behind, when it is deleted, replaced or reset.

use topology::ir::ConnectorKind;

/// What a connector does once its offsets are reset, in full sentences.
pub fn reset_risk(kind: ConnectorKind) -> &'static str {
    match kind {
        ConnectorKind::Source => {
            "It reads its source again from the start, or takes a new snapshot. The records that it has written stay in \
             its topics, so consumers get them twice."
        }
        ConnectorKind::Sink => {
            "It reads its topics again from the oldest record. What it has written stays in the target, which gets those \
             records twice."
        }
    }
}
