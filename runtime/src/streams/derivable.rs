//! A branch of a flow that a migration can recompute from the rows of a store, as generated code declares it.

use std::borrow::Borrow as _;

use super::erased::{AnyState, StateType};
use super::operator::change::Change;
use super::state::key::Key;
use super::state::store::Readable;
use super::sub_topology::State;
use crate::engine::output::Output;
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::prefix;

/// Passes the stored row with this encoded key to the first stage of a branch.
pub(crate) type ForwardRow<S> = fn(&[u8], &mut S, &mut Output) -> Result<(), HandlerError>;

type AnyForwardRow = Box<dyn Fn(&[u8], &mut AnyState, &mut Output) -> Result<(), HandlerError> + Send + Sync>;

type StoredRow<K, R> = Option<(<K as Format>::Value, Change<R>)>;

pub(crate) struct DerivableBranch {
    /// The changelog of the store whose rows the branch reads, and the state that has this store.
    pub(crate) base: &'static str,
    pub(crate) state_type: StateType,
    /// Each aggregation with its changelog, and each sink with its topic.
    pub(crate) results: Vec<(&'static str, &'static str)>,
    pub(crate) forward: AnyForwardRow,
}

impl DerivableBranch {
    pub(crate) fn new<S: State>(
        base: &'static str,
        results: &[(&'static str, &'static str)],
        forward: ForwardRow<S>,
    ) -> Self {
        Self {
            base: prefix::topic(base),
            state_type: StateType::of::<S>(),
            results: results.iter().map(|&(stage, topic)| (stage, prefix::topic(topic))).collect(),
            forward: Box::new(move |key, state, output| forward(key, state.typed(), output)),
        }
    }
}

/// The decoded key, and its row as an insertion. `row` computes the row from the stored value.
///
/// # Errors
///
/// If the key cannot be decoded.
#[doc(hidden)]
pub fn stored_row<S: Readable<Span = ()>, R>(
    store: &S,
    key: &[u8],
    row: impl Fn(&<S::Key as Format>::Borrowed, &S::Kept) -> Option<R>,
) -> Result<StoredRow<S::Key, R>, HandlerError> {
    let decoded = <S::Key as Key>::read(key).ok_or_else(|| HandlerError::reject("its key cannot be decoded"))?;
    let mut change = None;
    store.values(key, &mut |(), kept, time| {
        change =
            kept.and_then(|kept| row(decoded.borrow(), kept)).map(|new| Change { old: None, new: Some(new), time });
    });
    Ok(change.map(|change| (decoded, change)))
}
