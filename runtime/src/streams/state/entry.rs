//! A key with its value, as the files of state have them.

use std::ffi::OsString;
use std::io;
use std::io::Write;
use std::path::{Path, PathBuf};

/// What stands before the bytes: two lengths and the time.
pub(crate) const HEAD: usize = 16;

/// What a key has, and since when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateEntry<'a> {
    pub(crate) key: &'a [u8],
    pub(crate) value: &'a [u8],
    pub(crate) time: i64,
}

impl<'a> StateEntry<'a> {
    /// The record that some bytes begin with.
    pub(crate) fn of(bytes: &'a [u8]) -> Option<Self> {
        let (head, rest) = bytes.split_first_chunk::<HEAD>()?;
        let (lengths, time) = head.split_first_chunk::<8>()?;
        let (key, value) = split(*lengths);
        let (key, rest) = rest.split_at_checked(key)?;
        Some(Self { key, value: rest.get(..value)?, time: i64::from_le_bytes(*time.first_chunk()?) })
    }

    /// How many bytes it has in a file.
    pub(crate) fn len(self) -> usize {
        HEAD + self.key.len() + self.value.len()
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

/// How long the record is that some bytes begin with. They need not have more than its lengths.
pub(crate) fn length(bytes: &[u8]) -> usize {
    bytes.first_chunk().map_or(0, |lengths| {
        let (key, value) = split(*lengths);
        HEAD + key + value
    })
}

/// The path of a file beside another. Names of topics have dots, so that nothing can take the place of what follows the last one.
pub(crate) fn beside(path: &Path, what: &str) -> PathBuf {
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
