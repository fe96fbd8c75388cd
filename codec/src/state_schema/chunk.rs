//! `collect` stores its values in chunks in the changelog. The header of a chunk identifies the schema of its values.

/// A changelog element with some values of a `collect`. It is never rewritten, so its schema can be older than its
/// accumulator's.
#[derive(Clone, Copy, Debug)]
pub struct Chunk<'b> {
    /// The fingerprint of its writer; `None` in format 1, and for an element of another function.
    pub fingerprint: Option<u32>,
    /// A non-empty Avro array.
    pub values: &'b [u8],
}

impl<'b> Chunk<'b> {
    /// The header of format 2. It starts with a zero byte, and every other element starts with a positive count.
    pub fn header(fingerprint: u32) -> Vec<u8> {
        [&[0], &fingerprint.to_be_bytes()[..]].concat()
    }

    /// Separates an element from its header.
    pub fn split(element: &'b [u8]) -> Self {
        match element.split_first_chunk::<5>() {
            Some(([0, fingerprint @ ..], values)) => {
                Self { fingerprint: Some(u32::from_be_bytes(*fingerprint)), values }
            }
            _ => Self { fingerprint: None, values: element },
        }
    }
}
