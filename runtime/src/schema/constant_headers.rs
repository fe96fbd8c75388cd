//! The headers that a topic declares for its values, and the one among them that names the type of plain JSON.
//!
//! As with a schema id in a header, a reader converts that header to a prefix of the payload, so that formats see only
//! bytes. The prefix is the header's value between two bytes that UTF-8 does not have.

use super::topic_schemas::Undecodable;

/// The names and values of the headers of each schema, in the order of the schemas. A type header comes first.
pub(super) type Declared = &'static [&'static [(&'static str, &'static str)]];

/// A header as the producer takes it.
pub(crate) type ConstantHeader = (&'static [u8], Option<&'static [u8]>);

const DELIMITER: u8 = 0xff;

#[derive(Debug, Default)]
pub(crate) struct ConstantHeaders {
    declared: Declared,
    by_schema: Vec<Vec<ConstantHeader>>,
}

impl ConstantHeaders {
    pub(super) fn new(declared: Declared) -> Self {
        let header = |(name, text): &(&'static str, &'static str)| (name.as_bytes(), Some(text.as_bytes()));
        Self { declared, by_schema: declared.iter().map(|headers| headers.iter().map(header).collect()).collect() }
    }

    /// The headers of a value with the schema at this index; none for a null value.
    #[inline]
    pub(crate) fn of(&self, schema: Option<usize>) -> &[ConstantHeader] {
        schema.and_then(|index| self.by_schema.get(index)).map_or(&[], Vec::as_slice)
    }

    /// Whether a schema has this header.
    pub(super) fn declares(&self, name: &str, text: &[u8]) -> bool {
        self.by_schema.iter().flatten().any(|header| *header == (name.as_bytes(), Some(text)))
    }

    fn type_header(&self) -> &'static str {
        self.declared.first().and_then(|headers| headers.first()).map_or("", |(name, _)| name)
    }

    /// A payload with the value of its type header, which `header` looks up by name, as a prefix.
    pub(crate) fn with_type<'h>(&self, payload: &[u8], header: impl FnOnce(&str) -> Option<&'h [u8]>) -> Vec<u8> {
        let text = String::from_utf8_lossy(header(self.type_header()).unwrap_or_default());
        [&[DELIMITER], text.as_bytes(), &[DELIMITER], payload].concat()
    }

    /// Splits the result of [`with_type`](Self::with_type) into the index of a schema and the payload.
    pub(super) fn split<'p>(&self, prefixed: &'p [u8]) -> Result<(usize, &'p [u8]), Undecodable> {
        let mut parts = prefixed.strip_prefix(&[DELIMITER]).unwrap_or_default().splitn(2, |byte| *byte == DELIMITER);
        let (found, payload) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
        let texts = || self.declared.iter().filter_map(|headers| headers.first()).map(|(_, text)| *text);
        if let Some(index) = texts().position(|text| text.as_bytes() == found) {
            return Ok((index, payload));
        }
        let found = if found.is_empty() { "missing".to_owned() } else { format!("`{}`", found.escape_ascii()) };
        let expected = texts().collect::<Vec<_>>().join("`, `");
        Err(topology_codec::ReadError::json(UnknownType { header: self.type_header(), found, expected }).into())
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the header `{header}` is {found}, but must be one of `{expected}`")]
struct UnknownType {
    header: &'static str,
    found: String,
    expected: String,
}
