//! Keeps the last decoded value of each type, so that the next record is decoded into its memory.
//!
//! The values belong to threads rather than tasks, so their number does not grow with the number of partitions.

use std::any::{Any, TypeId};
use std::cell::RefCell;

/// Larger payloads are decoded into new values, because a spare value would retain their memory.
const MAX_PAYLOAD_BYTES: usize = 16 << 10;

thread_local! {
    static SPARES: RefCell<Vec<(TypeId, Box<dyn Any>)>> = const { RefCell::new(Vec::new()) };
}

/// A value to decode into; `None` before the first record. A failure drops it, so no half-decoded value is kept.
pub(super) struct Spare<T>(pub(super) Box<Option<T>>);

impl<T: Any> Spare<T> {
    /// Takes this thread's value, if reusing it can save an allocation.
    #[inline]
    pub(super) fn for_payload(payload: Option<&[u8]>) -> Option<Self> {
        if !std::mem::needs_drop::<T>() || payload?.len() > MAX_PAYLOAD_BYTES {
            return None;
        }
        let kept = SPARES.with_borrow_mut(|spares| {
            let index = spares.iter().rposition(|(id, _)| *id == TypeId::of::<T>())?;
            spares.swap_remove(index).1.downcast().ok()
        });
        Some(Self(kept.unwrap_or_default()))
    }

    /// Returns the value to this thread.
    #[inline]
    pub(super) fn keep(self) {
        SPARES.with_borrow_mut(|spares| spares.push((TypeId::of::<T>(), self.0)));
    }
}
