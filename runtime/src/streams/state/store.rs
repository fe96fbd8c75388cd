//! What all stores have in common: they follow the fate of the record in work, and have a changelog.

use std::fmt;
use std::io;
use std::path::PathBuf;

use topology_codec::{Cursor, Decode, Encode};

use super::key::Key;
use crate::streams::operator::window::Window;

/// Something that a flow keeps from record to record.
///
/// Its changes are committed together with the records that they follow from. Implemented by the stores of this module only.
pub trait Store: Send + Sync + fmt::Debug {
    /// The record in work has succeeded.
    #[doc(hidden)]
    fn keep(&mut self);

    /// Takes back what the record in work has changed.
    #[doc(hidden)]
    fn undo(&mut self);

    /// Hands on the bytes of every key that has changed since this was last called, those of its value if it has one, and
    /// its time.
    #[doc(hidden)]
    fn changes(&mut self, tell: ChangeSink<'_>);

    /// Hands on the values that the record in flight has set, as [`changes`](Self::changes) would. It changes nothing.
    #[doc(hidden)]
    fn uncommitted(&mut self, _tell: ChangeSink<'_>) {}

    /// Hands on the bytes of every key that has a value, as [`changes`](Self::changes) does, and of one without if that is needed to
    /// say what time it is. No record is in work.
    #[doc(hidden)]
    fn all(&mut self, tell: ChangeSink<'_>);

    /// Puts what the changelog says.
    #[doc(hidden)]
    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState>;

    /// Makes room for so many keys, of which a file tells the next ones.
    #[doc(hidden)]
    fn expect(&mut self, _keys: usize) {}

    /// Puts what a file says, where no bytes are no value. It names each key once, and nothing was there before.
    #[doc(hidden)]
    fn load(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        self.restore(key, (!value.is_empty()).then_some(value), time)
    }

    /// The file has nothing more: what it said can be found from here on.
    #[doc(hidden)]
    fn loaded(&mut self) {}

    /// Has its values on disk where it can, and at most so many of them in memory. Called before it is settled there.
    #[doc(hidden)]
    fn move_out(&mut self, _most: usize) {}

    /// Gives a store that has its values on disk the beginning of its files' names, before it has any. Says whether it has what it
    /// needs.
    #[doc(hidden)]
    fn settle(&mut self, _path: &mut dyn FnMut() -> Option<PathBuf>) -> bool {
        true
    }

    /// What has gone wrong with its files since this was last called. What has changed since must not be committed.
    #[doc(hidden)]
    fn take_fault(&mut self) -> Option<io::Error> {
        None
    }

    /// Whether what it keeps depends on how late it is by the time of the records.
    #[doc(hidden)]
    fn has_clock(&self) -> bool {
        true
    }

    /// What time it is there, if something can be due in it.
    #[doc(hidden)]
    fn now(&self) -> Option<i64> {
        None
    }

    /// Advances its clock to a watermark. From then on records do not move it.
    #[doc(hidden)]
    fn advance(&mut self, _watermark: i64) {}

    /// Sets its clock to the watermark of a checkpoint, after a restore.
    #[doc(hidden)]
    fn reset_clock(&mut self, _watermark: i64) {}

    /// A watermark before which it emits nothing. Emitting what is due there moves this forward.
    #[doc(hidden)]
    fn due(&self) -> Option<i64> {
        None
    }

    /// As [`due`](Self::due), and as late as a short search can prove.
    #[doc(hidden)]
    fn pending(&self) -> Option<i64> {
        self.due()
    }

    /// The time of the timer whose call is in work.
    #[doc(hidden)]
    fn rings(&self) -> Option<i64> {
        None
    }

    /// How many keys have a value.
    #[doc(hidden)]
    fn len(&self) -> usize;

    /// Whether it has no values.
    #[doc(hidden)]
    fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// A store that can be asked for what it has for a key. Implemented by the stores of this module only.
pub trait Readable: Store {
    /// The format of its keys.
    type Key: Key;
    /// What it keeps for a key.
    type Kept;
    /// What tells the values of a key apart.
    type Span: Span;

    /// Shows the bytes of each key, once for each value that it has.
    #[doc(hidden)]
    fn keys(&self, see: &mut dyn FnMut(&[u8], Self::Span));

    /// Shows what a key has, in order, each with its time. What was removed and is still remembered is none.
    #[doc(hidden)]
    fn values(&self, key: &[u8], see: See<'_, Self::Span, Self::Kept>);
}

/// Takes what a key has for a span, if that is something, and its time.
#[doc(hidden)]
pub type See<'a, Span, Kept> = &'a mut dyn FnMut(Span, Option<&Kept>, i64);

/// The stretch of time that a kept value is for, if it is for one.
pub trait Span: Copy {
    /// Whether it is.
    #[doc(hidden)]
    const HAS_WINDOW: bool;

    /// The window.
    #[doc(hidden)]
    fn window(self) -> Option<Window>;
}

impl Span for () {
    const HAS_WINDOW: bool = false;

    fn window(self) -> Option<Window> {
        None
    }
}

impl Span for Window {
    const HAS_WINDOW: bool = true;

    fn window(self) -> Option<Window> {
        Some(self)
    }
}

/// What a changelog holds is not what the store keeps: another version of the flow wrote it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncompatibleState;

/// Takes the bytes of a key, those of its value if it has one, and its time.
#[doc(hidden)]
pub type ChangeSink<'a> = &'a mut dyn FnMut(&[u8], Option<&[u8]>, i64);

/// A value on its way to and from a changelog: behind the fingerprint of what the store keeps.
///
/// A flow that was changed so that its state means something else finds that out here, before it counts on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StateFingerprint(pub(crate) u32);

/// Generated code inverts this bit of the fingerprint of an aggregate that retracts the results of another stage. The state is
/// readable either way; `plan` uses the bit to find results that were accumulated without retractions.
const RETRACTING: u32 = 1 << 31;

impl StateFingerprint {
    /// Tells the changes of values as bytes.
    pub(crate) fn told<'a, V: Encode>(
        self,
        buffer: &'a mut Vec<u8>,
        tell: ChangeSink<'a>,
    ) -> impl FnMut(&[u8], Option<&V>, i64) + 'a {
        move |key, value, time| {
            let value = value.map(|value| {
                self.write(value, buffer);
                buffer.as_slice()
            });
            tell(key, value, time);
        }
    }

    pub(crate) fn write(self, value: &impl Encode, out: &mut Vec<u8>) {
        out.clear();
        out.extend_from_slice(&self.0.to_be_bytes());
        value.encode(out);
    }

    pub(crate) fn read<V: Decode>(self, bytes: &[u8]) -> Result<V, IncompatibleState> {
        let forms = [self.0, self.0 ^ RETRACTING];
        let body = forms.iter().find_map(|form| bytes.strip_prefix(&form.to_be_bytes())).ok_or(IncompatibleState)?;
        let mut cursor = Cursor::new(body);
        let value = V::decode(&mut cursor).map_err(|_| IncompatibleState)?;
        cursor.finish().map_err(|_| IncompatibleState)?;
        Ok(value)
    }
}
