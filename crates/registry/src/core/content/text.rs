//! Compresses schema texts, which stay in memory for the lifetime of the registry.
//!
//! Schemas are repetitive, and the schemas of one organization share much of their vocabulary. The first compressed
//! texts therefore become an LZ4 dictionary for all later texts, which shrinks those by another third. The dictionary
//! is the only process-wide state in `core`, and affects only memory use.

use std::cell::RefCell;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use lz4_flex::block::{compress_into_with_dict, decompress_into_with_dict, get_maximum_output_size};

/// Shorter texts do not benefit from compression.
const WORTH_PACKING: usize = 256;

/// The size of the shared dictionary. Every compression scans the dictionary, so it must be small.
const DICTIONARY: usize = 4096;

/// The maximum that one text contributes to the dictionary.
const SHARE: usize = 1024;

/// Longer texts are compressed without the shared dictionary: they contain enough repetition of their own.
const TOO_LONG_FOR_A_DICTIONARY: usize = 32 * 1024;

/// A text, compressed if that makes it smaller.
#[derive(Debug)]
pub(crate) enum Text {
    Plain(Arc<str>),
    Packed { packed: Box<[u8]>, len: u32, against: Against },
}

/// The dictionary with which a text was compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Against {
    Itself,
    /// The shared dictionary, which is built from earlier texts.
    Dictionary,
}

impl Against {
    fn bytes(self) -> &'static [u8] {
        match self {
            Self::Itself => &[],
            Self::Dictionary => WHOLE.get().map_or(&[], |whole| whole),
        }
    }
}

impl Text {
    pub(crate) fn new(text: &str) -> Self {
        let plain = || Self::Plain(text.into());
        let Ok(len) = u32::try_from(text.len()) else { return plain() };
        if text.len() < WORTH_PACKING {
            return plain();
        }
        let against = if text.len() > TOO_LONG_FOR_A_DICTIONARY { Against::Itself } else { dictionary(text) };
        pack(text, against.bytes()).map_or_else(plain, |packed| Self::Packed { packed, len, against })
    }

    pub(crate) fn to_str(&self) -> Arc<str> {
        match self {
            Self::Plain(text) => Arc::clone(text),
            Self::Packed { packed, len, against } => {
                let mut bytes = vec![0; *len as usize];
                decompress_into_with_dict(packed, &mut bytes, against.bytes()).expect("it was packed here");
                String::from_utf8(bytes).expect("a text was packed").into()
            }
        }
    }
}

/// Compresses a text. Returns `None` if the result is not smaller.
fn pack(text: &str, dictionary: &[u8]) -> Option<Box<[u8]>> {
    thread_local! {
        static PACKED: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    }
    // Compress into a reused buffer and copy to an allocation of the exact size. Shrinking an allocation would fragment
    // the heap.
    PACKED.with_borrow_mut(|packed| {
        let most = get_maximum_output_size(text.len());
        if packed.len() < most {
            packed.resize(most, 0);
        }
        let len = compress_into_with_dict(text.as_bytes(), packed, dictionary).ok()?;
        let shorter = (len < text.len()).then(|| Box::from(&packed[..len]));
        if packed.len() > TOO_LONG_FOR_A_DICTIONARY * 2 {
            *packed = Vec::new();
        }
        shorter
    })
}

/// The shared dictionary, set once enough samples are collected. It never changes, because compressed texts depend on
/// it.
static WHOLE: OnceLock<Box<[u8]>> = OnceLock::new();

/// Selects the dictionary for `text`. Until the shared dictionary is complete, adds a sample of `text` to it.
fn dictionary(text: &str) -> Against {
    static GATHERED: Mutex<Vec<u8>> = Mutex::new(Vec::new());
    if WHOLE.get().is_some() {
        return Against::Dictionary;
    }
    let mut gathered = GATHERED.lock().unwrap_or_else(PoisonError::into_inner);
    gathered.extend_from_slice(&text.as_bytes()[..text.len().min(SHARE)]);
    if gathered.len() >= DICTIONARY {
        WHOLE.get_or_init(|| std::mem::take(&mut *gathered).into());
    }
    Against::Itself
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gives_back_what_it_keeps() {
        let repetitive = "{\"name\":\"field\",\"type\":\"string\"},".repeat(100);
        let long = "{\"name\":\"field\",\"type\":\"string\"},".repeat(10_000);
        let noise: String = (0..3000_u32).map(|n| char::from_u32(0x4e00 + n * 7919 % 20_000).unwrap()).collect();
        for text in ["", "\"int\"", &repetitive, &long, &noise] {
            let kept = Text::new(text);
            assert_eq!(&*kept.to_str(), text);
        }
        assert!(matches!(Text::new(&repetitive), Text::Packed { packed, .. } if packed.len() < 300));
        assert!(matches!(Text::new("\"int\""), Text::Plain(_)));
    }

    #[test]
    fn texts_that_are_like_others_take_less() {
        let text = |number: u32| {
            let field =
                |field: u32| format!("{{\"name\":\"customer_{field}_{number}\",\"doc\":\"payment of {number}\"}}");
            (0..10).map(field).collect::<Vec<_>>().join(",")
        };
        let texts: Vec<_> = (0..100).map(|number| (Text::new(&text(number)), text(number))).collect();
        assert!(texts.iter().all(|(kept, text)| *kept.to_str() == **text));
        let (last, _) = texts.last().unwrap();
        assert!(matches!(last, Text::Packed { against: Against::Dictionary, .. }), "{last:?}");
    }
}
