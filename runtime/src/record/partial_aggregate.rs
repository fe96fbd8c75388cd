//! Recognises the partial aggregates in repartition topics without decoding them.

pub(crate) use topology_codec::partial_aggregate::{MARK, is_partial_aggregate as is_subtotal};
