//! The header of a changelog element that holds values of a `collect`, which names the schema of those values.

/// An element with some values of a `collect`. It is written once, so it can be older than its accumulator.
#[derive(Clone, Copy, Debug)]
pub struct Chunk<'b> {
    /// The fingerprint of its writer; `None` in format 1, and for an element of another function.
    pub fingerprint: Option<u32>,
    /// An Avro array that is not empty.
    pub values: &'b [u8],
}

impl<'b> Chunk<'b> {
    /// What precedes the values in format 2. Every other element starts with a positive count.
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
