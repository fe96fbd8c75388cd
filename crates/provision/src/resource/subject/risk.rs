//! Assesses changes to subjects. An incompatible schema is not a risk but a problem; see `diff`.

use topology::internal::ir::Mode;

use super::model::SetMode;
use crate::model::risk::Risk;

pub(crate) fn mode(change: &SetMode) -> Option<Risk> {
    let text = "Versions of a subject in mode IMPORT are not checked against each other.";
    (change.after == Mode::Import).then(|| Risk::disruption(text))
}
