//! Recognises the partial aggregates in repartition topics without decoding them, and describes one that cannot be merged.

pub(crate) use topology_codec::partial_aggregate::{MARK, is_partial_aggregate as is_subtotal};

/// The error for a partial aggregate that another version of the flow has written.
#[derive(Debug, thiserror::Error)]
#[error(
    "no stage can merge this partial aggregate, because it was written for aggregate functions with other names, types, \
     inputs or windows, or in another order"
)]
pub(crate) struct Unmergeable;

impl Unmergeable {
    pub(crate) fn remedy(processor: &str) -> String {
        format!(
            "keep the edited flow, and run `topology replay {processor} --restart` if all its sinks are compacted, or else \
             `topology processors reset {processor} --restart`, which repeats earlier results. Both rebuild the state from \
             the records that the sources still have. To avoid this, deploy such an edit with `topology migrate {processor}`"
        )
    }
}
