//! Views: zero-copy records, whose strings, bytes and collections borrow from the input.
//!
//! A view has the fields of its record and allocates nothing. The whole input is validated when the view is created, so
//! that later access cannot fail. In reading order:
//! * [`Viewable`]: keys and values that have a view, in any format.
//! * [`List`] and [`Entries`]: arrays and maps, whose items are decoded on access.
//! * [`Later`]: a recursive record, which is decoded on access.

mod list;
mod entries;
mod later;
mod collection;

use std::fmt::Debug;

pub(crate) use collection::Collection;
pub use entries::{Entries, Pairs};
pub use later::Later;
pub use list::{Items, List};

use crate::{Cursor, DecodeError, Event, ReadError, Record};

/// A generated key or value that can be read as a view of its bytes.
pub trait Viewable: Event {
    /// The borrowed counterpart of an Avro record. It is `Self` if there is nothing to borrow, or if the format's
    /// library cannot borrow.
    type View<'a>: Debug + Into<Self>;

    /// Decodes all of `bytes` as a view, with the schema at the index `contract` in [`Event::CONTRACTS`].
    fn view(contract: usize, bytes: &[u8]) -> Result<Self::View<'_>, ReadError>;
}

/// Decodes a record as a view. Trailing bytes are an error.
pub fn view<T: Record + Viewable>(bytes: &[u8]) -> Result<T::View<'_>, ReadError> {
    T::view(0, bytes)
}

/// Converts a view to its owned value.
pub fn owned<T: Viewable>(view: T::View<'_>) -> T {
    view.into()
}

/// Decodes all of `bytes` with `read`. Generated code calls this to create the view of a top-level record.
#[inline]
pub fn whole<'a, T>(
    bytes: &'a [u8],
    read: impl FnOnce(&mut Cursor<'a>) -> Result<T, DecodeError>,
) -> Result<T, ReadError> {
    let mut cursor = Cursor::new(bytes);
    let value = read(&mut cursor).map_err(ReadError::Avro)?;
    cursor.finish().map_err(ReadError::Avro)?;
    Ok(value)
}

/// A function that decodes one value of a view.
pub(crate) type Read<'a, T> = fn(&mut Cursor<'a>) -> Result<T, DecodeError>;

/// Why decoding on access cannot fail.
const VALIDATED: &str = "the bytes were validated when the view was created";

#[cfg(test)]
mod tests;
