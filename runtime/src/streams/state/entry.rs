//! The encoding of a key and its value in snapshots.

use std::ffi::OsString;
use std::io;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The size of the header: two lengths and the timestamp.
pub(crate) const HEAD: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateEntry<'a> {
    pub(crate) key: &'a [u8],
    pub(crate) value: &'a [u8],
    pub(crate) time: i64,
}

impl<'a> StateEntry<'a> {
    /// Decodes the entry at the start of `bytes`.
    pub(crate) fn of(bytes: &'a [u8]) -> Option<Self> {
        let (head, rest) = bytes.split_first_chunk::<HEAD>()?;
        let (lengths, time) = head.split_first_chunk::<8>()?;
        let (key, value) = split(*lengths);
        let (key, rest) = rest.split_at_checked(key)?;
        Some(Self { key, value: rest.get(..value)?, time: i64::from_le_bytes(*time.first_chunk()?) })
    }

    pub(crate) fn write(self, out: &mut impl Write) -> io::Result<()> {
        for part in [self.key, self.value] {
            out.write_all(&u32::try_from(part.len()).map_err(io::Error::other)?.to_le_bytes())?;
        }
        out.write_all(&self.time.to_le_bytes())?;
        out.write_all(self.key)?;
        out.write_all(self.value)
    }
}

/// The size of the entry at the start of `bytes`. Only its two lengths need to be present.
pub(crate) fn length(bytes: &[u8]) -> usize {
    bytes.first_chunk().map_or(0, |lengths| {
        let (key, value) = split(*lengths);
        HEAD + key + value
    })
}

/// Appends an extension to a path. `Path::with_extension` would truncate a topic name that contains a dot.
pub(crate) fn with_suffix(path: &Path, what: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(".");
    name.push(what);
    name.into()
}

/// The lengths of the key and of the value.
fn split(lengths: [u8; 8]) -> (usize, usize) {
    let lengths = u64::from_le_bytes(lengths);
    let length = |bits: u64| usize::try_from(bits & 0xffff_ffff).unwrap_or(usize::MAX);
    (length(lengths), length(lengths >> 32))
}
