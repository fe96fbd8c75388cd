//! Retractions of the results of aggregates.
//!
//! An aggregate recomputes its previous result from its state store, so a retraction needs no additional state.
//! [`WindowResults`] does that for windows; [`Table::previous`](super::table::Table::previous) does it for other aggregates.

use topology_codec::{Cursor, Decode, Encode};

use super::change::Change;
use super::window::Window;
use crate::engine::output::Output;
use crate::streams::state::key::Key;
use crate::streams::state::store::Readable;
use crate::streams::state::whole::Whole;

/// The start of a change in a repartition topic: a byte that starts neither a string nor a framed record, a tag, and the format
/// version. With the change it is longer than any number, so a reader of plain values rejects it.
const MARK: [u8; 8] = *b"\xffchange\x01";

/// The results that the windows of a key had before the current record.
#[derive(Debug)]
pub struct WindowResults<V>(Vec<(Window, V)>);

impl<V> WindowResults<V> {
    /// Computes the result of each window of a key that is at most `margin` milliseconds away from `time`.
    pub fn around<S: Readable<Span = Window>>(
        store: &S,
        key: &<S::Key as crate::schema::format::Format>::Borrowed,
        (time, margin): (i64, i64),
        result: impl Fn(Window, &S::Kept) -> V,
    ) -> Self {
        let (mut bytes, mut results) = (Vec::new(), Vec::new());
        S::Key::write(key, &mut bytes);
        store.values(&bytes, &mut |window, state, _| {
            if window.start.0.saturating_sub(margin) <= time && time < window.end.0.saturating_add(margin) {
                results.extend(state.map(|state| (window, result(window, state))));
            }
        });
        Self(results)
    }

    /// Removes the result of the window that has the same start as this one. A session keeps its start while it grows.
    pub fn take(&mut self, window: Window) -> Option<V> {
        let position = self.0.iter().position(|(other, _)| other.start == window.start)?;
        Some(self.0.swap_remove(position).1)
    }
}

/// Runs `emit` with [`Output::window`] set to a window, and restores the previous window afterwards.
pub fn in_window<R>(output: &mut Output, window: Window, emit: impl FnOnce(&mut Output) -> R) -> R {
    let previous = output.window_bounds();
    output.set_window(window);
    let emitted = emit(output);
    output.set_window(previous);
    emitted
}

impl<T> From<T> for Whole<T> {
    fn from(value: T) -> Self {
        Self(value)
    }
}

pub(crate) fn write<V: Encode>(change: &Change<V>, out: &mut Vec<u8>) {
    out.extend_from_slice(&MARK);
    change.encode(out);
}

/// The change in these bytes, if they are one.
pub(crate) fn read<V: Decode>(bytes: &[u8]) -> Option<Change<V>> {
    let mut cursor = Cursor::new(bytes.strip_prefix(&MARK)?);
    let change = Change::decode(&mut cursor).ok()?;
    cursor.finish().is_ok().then_some(change)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::{Format, Long, Utf8};
    use crate::schema::topic_schemas::SideSchemas;
    use crate::streams::format::Changes;

    #[test]
    fn a_repartition_topic_with_changes_also_reads_the_plain_values_of_earlier_releases() {
        let schemas = SideSchemas::new("t-value".to_owned(), &[], &[]);
        let read = |bytes: Option<&[u8]>| {
            let change = Changes::<Long, i64>::decode(bytes, &schemas).expect("it is a value or a change");
            (change.old, change.new)
        };
        assert_eq!(read(Some(&7_i64.to_be_bytes())), (None, Some(7)));
        assert_eq!(read(None), (None, None));
        assert_eq!(read(Some(b"\xffchange\x01\x02\x06\x02\x08\x0a")), (Some(3), Some(4)));
    }

    #[test]
    fn a_reader_of_plain_values_rejects_a_change() {
        let (schemas, mut bytes) = (SideSchemas::new("t-value".to_owned(), &[], &[]), Vec::new());
        Changes::<Long, i64>::encode(&Change { old: Some(3), new: Some(4), time: 5 }, &schemas, &mut bytes);
        assert_eq!(bytes, b"\xffchange\x01\x02\x06\x02\x08\x0a");
        assert!(Long::decode(Some(&bytes), &schemas).is_err() && Utf8::decode(Some(&bytes), &schemas).is_err());
    }
}
