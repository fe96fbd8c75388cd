//! Compresses schema texts, which stay in memory for the lifetime of the registry.
//!
//! Schemas are repetitive, and the schemas of one organization share much of their vocabulary. The first compressed
//! texts therefore become an LZ4 dictionary for all later texts, which shrinks those by another third. The dictionary
//! is the only process-wide state in `core`, and affects only memory use.

use std::cell::RefCell;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use lz4_flex::block::{compress_into_with_dict, decompress_into_with_dict, get_maximum_output_size};

/// Shorter texts do not benefit from compression.
const MIN_COMPRESSED_BYTES: usize = 256;

/// The size of the shared dictionary. Every compression scans the dictionary, so it must be small.
const DICTIONARY_BYTES: usize = 4096;

/// The maximum that one text contributes to the dictionary.
const MAX_SAMPLE_BYTES: usize = 1024;

/// Longer texts are compressed without the shared dictionary: they contain enough repetition of their own.
const LARGE_TEXT_BYTES: usize = 32 * 1024;

/// A text, compressed if that makes it smaller.
#[derive(Debug)]
pub(crate) enum Text {
    Plain(Arc<str>),
    Compressed { compressed: Box<[u8]>, len: u32, dictionary: Dictionary },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dictionary {
    None,
    /// The shared dictionary, which is built from earlier texts.
    Shared,
}

impl Dictionary {
    fn bytes(self) -> &'static [u8] {
        match self {
            Self::None => &[],
            Self::Shared => SHARED_DICTIONARY.get().map_or(&[], |shared| shared),
        }
    }
}

impl Text {
    pub(crate) fn new(text: &str) -> Self {
        let plain = || Self::Plain(text.into());
        let Ok(len) = u32::try_from(text.len()) else { return plain() };
        if text.len() < MIN_COMPRESSED_BYTES {
            return plain();
        }
        let dictionary = if text.len() > LARGE_TEXT_BYTES { Dictionary::None } else { select_dictionary(text) };
        compress(text, dictionary.bytes()).map_or_else(plain, |compressed| Self::Compressed {
            compressed,
            len,
            dictionary,
        })
    }

    pub(crate) fn to_str(&self) -> Arc<str> {
        match self {
            Self::Plain(text) => Arc::clone(text),
            Self::Compressed { compressed, len, dictionary } => {
                let mut bytes = vec![0; *len as usize];
                decompress_into_with_dict(compressed, &mut bytes, dictionary.bytes())
                    .expect("the bytes were compressed with this dictionary");
                String::from_utf8(bytes).expect("the compressed bytes were a string").into()
            }
        }
    }
}

/// Compresses a text. Returns `None` if the result is not smaller.
fn compress(text: &str, dictionary: &[u8]) -> Option<Box<[u8]>> {
    thread_local! {
        static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    }
    // Compress into a reused buffer and copy to an allocation of the exact size. Shrinking an allocation would fragment
    // the heap.
    BUFFER.with_borrow_mut(|compressed| {
        let max_len = get_maximum_output_size(text.len());
        if compressed.len() < max_len {
            compressed.resize(max_len, 0);
        }
        let len = compress_into_with_dict(text.as_bytes(), compressed, dictionary).ok()?;
        let shorter = (len < text.len()).then(|| Box::from(&compressed[..len]));
        if compressed.len() > LARGE_TEXT_BYTES * 2 {
            *compressed = Vec::new();
        }
        shorter
    })
}

/// Set once enough samples are collected. It never changes, because compressed texts depend on it.
static SHARED_DICTIONARY: OnceLock<Box<[u8]>> = OnceLock::new();

/// Selects the dictionary for `text`. Until the shared dictionary is complete, adds a sample of `text` to it.
fn select_dictionary(text: &str) -> Dictionary {
    static SAMPLES: Mutex<Vec<u8>> = Mutex::new(Vec::new());
    if SHARED_DICTIONARY.get().is_some() {
        return Dictionary::Shared;
    }
    let mut samples = SAMPLES.lock().unwrap_or_else(PoisonError::into_inner);
    samples.extend_from_slice(&text.as_bytes()[..text.len().min(MAX_SAMPLE_BYTES)]);
    if samples.len() >= DICTIONARY_BYTES {
        SHARED_DICTIONARY.get_or_init(|| std::mem::take(&mut *samples).into());
    }
    Dictionary::None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compression_round_trips() {
        let repetitive = "{\"name\":\"field\",\"type\":\"string\"},".repeat(100);
        let long = "{\"name\":\"field\",\"type\":\"string\"},".repeat(10_000);
        let noise: String = (0..3000_u32).map(|n| char::from_u32(0x4e00 + n * 7919 % 20_000).unwrap()).collect();
        for text in ["", "\"int\"", &repetitive, &long, &noise] {
            let stored = Text::new(text);
            assert_eq!(&*stored.to_str(), text);
        }
        assert!(matches!(Text::new(&repetitive), Text::Compressed { compressed, .. } if compressed.len() < 300));
        assert!(matches!(Text::new("\"int\""), Text::Plain(_)));
    }

    #[test]
    fn later_texts_use_the_shared_dictionary() {
        let text = |number: u32| {
            let field =
                |field: u32| format!("{{\"name\":\"customer_{field}_{number}\",\"doc\":\"payment of {number}\"}}");
            (0..10).map(field).collect::<Vec<_>>().join(",")
        };
        let texts: Vec<_> = (0..100).map(|number| (Text::new(&text(number)), text(number))).collect();
        assert!(texts.iter().all(|(stored, text)| *stored.to_str() == **text));
        let (last, _) = texts.last().unwrap();
        assert!(matches!(last, Text::Compressed { dictionary: Dictionary::Shared, .. }), "{last:?}");
    }
}
