//! Lets a sink write the bytes of an input value that no stage has changed, with the fields that its type lacks.
//!
//! A filter or a merge passes on the reference that it has received, and every other stage makes a new value. So the
//! address of a value shows whether it is the input, even behind a merge with derived values.
//!
//! The same bytes complete a value whose unused strings were not decoded, if it has to be forwarded after all.

use std::borrow::Borrow as _;
use std::ops::Range;
use std::sync::Arc;

use super::Output;
use crate::engine::RawRecord;
use crate::engine::failure::{Attempt, Side};
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas};

/// The value of the record in flight.
#[derive(Default)]
pub(super) struct OriginalValue {
    /// The memory of the decoded value; empty if there is none.
    addresses: Range<usize>,
    /// Its bytes, without framing unless it lacks strings.
    body: Vec<u8>,
    /// The schemas of its topic, if it may lack [unused strings](Topic::without_strings).
    pruned_by: Option<Arc<SideSchemas>>,
    /// Whether the current sink has received that value.
    is_routed: bool,
}

impl OriginalValue {
    #[inline]
    fn is<T: ?Sized>(&self, value: &T) -> bool {
        self.addresses.contains(&std::ptr::from_ref(value).addr())
    }

    /// The bytes to write in place of the encoded value.
    #[inline]
    pub(super) fn routed(&self) -> Option<&[u8]> {
        self.is_routed.then_some(&self.body)
    }

    #[inline]
    pub(super) fn clear(&mut self) {
        (self.addresses, self.is_routed) = (0..0, false);
    }
}

impl Output {
    /// Decodes a record, and passes it to the function of its source.
    #[inline]
    pub(crate) fn pass<K: Format, V: Format>(
        &mut self,
        raw: &RawRecord<'_>,
        (topic, schemas): (&Topic<K, V>, &TopicSchemas),
        flow: impl FnOnce(&K::Borrowed, &V::Borrowed, &mut Self) -> Result<(), HandlerError>,
    ) -> Attempt {
        raw.lend(topic, schemas, |key, value| {
            if topic.has_original_values {
                self.retain_original::<V>(raw, schemas, value);
            }
            let passed = flow(key, value, self);
            self.original.clear();
            passed
        })
    }

    fn retain_original<V: Format>(&mut self, raw: &RawRecord<'_>, schemas: &TopicSchemas, value: &V::Borrowed) {
        let prefixed = raw.prefixed::<V>(Side::Value, &schemas.value);
        self.original.body.clear();
        let Some(payload) = prefixed.as_deref().or(raw.value) else { return };
        if schemas.value.unused_strings == 0 {
            self.original.pruned_by = None;
            if !V::copy_body(payload, &schemas.value, &mut self.original.body) {
                return;
            }
        } else {
            self.original.body.extend_from_slice(payload);
            if !self.original.pruned_by.as_ref().is_some_and(|known| Arc::ptr_eq(known, &schemas.value)) {
                self.original.pruned_by = Some(Arc::clone(&schemas.value));
            }
        }
        let start = std::ptr::from_ref(value).addr();
        self.original.addresses = start..start + size_of_val(value).max(1);
    }

    /// As [`send`](Self::send), for a value that may be an input without its unused strings.
    #[cold]
    pub(crate) fn send_whole<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<(), HandlerError> {
        let Some(schemas) = self.original.pruned_by.as_ref().filter(|_| self.original.is(value)) else {
            return self.send(topic, key, value);
        };
        let whole = V::decode(Some(&self.original.body), schemas).map_err(HandlerError::reject)?;
        self.send(topic, key, whole.borrow())
    }

    /// Runs a sink that has received `value`. If that is the input of a topic
    /// [with original values](Topic::with_original_values), the records that `sink` sends get the bytes of the input.
    #[inline]
    pub fn routing<T, R>(&mut self, value: Option<&T>, sink: impl FnOnce(&mut Self) -> R) -> R {
        self.original.is_routed = value.is_some_and(|value| self.original.is(value));
        let sent = sink(self);
        self.original.is_routed = false;
        sent
    }
}
