//! Keeps the last decoded value of each type, so that the next record is decoded into its memory.
//!
//! The values belong to threads rather than tasks, so their number does not grow with the number of partitions.

use std::any::{Any, TypeId};
use std::cell::RefCell;

/// Larger payloads are decoded into new values, because a spare value would retain their memory.
const MAX_PAYLOAD_BYTES: usize = 16 << 10;

/// The spare value of a type; `None` while it is in use.
type Slot = (TypeId, Option<Box<dyn Any>>);

thread_local! {
    static SPARES: RefCell<Vec<Slot>> = const { RefCell::new(Vec::new()) };
}

/// A value to decode into, and its slot. A failure drops the value, so no half-decoded value is kept.
pub(super) struct Spare<T> {
    /// `None` before the first record.
    pub(super) value: Box<Option<T>>,
    slot: usize,
}

impl<T: Any> Spare<T> {
    /// Takes this thread's value, if reusing it can save an allocation.
    #[inline]
    pub(super) fn for_payload(payload: Option<&[u8]>) -> Option<Self> {
        if !std::mem::needs_drop::<T>() || payload?.len() > MAX_PAYLOAD_BYTES {
            return None;
        }
        let (slot, kept) = SPARES.with_borrow_mut(|spares| {
            let slot = spares.iter().position(|(id, _)| *id == TypeId::of::<T>());
            let slot = slot.unwrap_or_else(|| add_slot(spares, TypeId::of::<T>()));
            (slot, spares[slot].1.take())
        });
        Some(Self { value: kept.and_then(|kept| kept.downcast().ok()).unwrap_or_default(), slot })
    }

    /// Returns the value to this thread.
    #[inline]
    pub(super) fn keep(self) {
        SPARES.with_borrow_mut(|spares| spares[self.slot].1 = Some(self.value));
    }
}

#[cold]
fn add_slot(spares: &mut Vec<Slot>, id: TypeId) -> usize {
    spares.push((id, None));
    spares.len() - 1
}
