//! Retractions of the results of aggregates.
//!
//! An aggregate recomputes its previous result from its state store, so a retraction needs no additional state.
//! [`WindowResults`] does that for windows; [`Table::previous`](super::table::Table::previous) does it for other aggregates.

use super::window::Window;
use crate::engine::output::Output;
use crate::streams::state::key::Key;
use crate::streams::state::store::Readable;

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

    /// Removes and returns the result of the window with the same start. A session keeps its start as its end grows.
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
