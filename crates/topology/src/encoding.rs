//! Decodes the bytes of a file as UTF-8.

use schema::Span;

use crate::diagnostic::Diagnostic;
use crate::source::{FileId, Location};

/// The error for bytes that are not UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EncodingError {
    /// The offset of the first invalid byte.
    offset: usize,
    /// The encoding that the file's byte order mark indicates, if any.
    announced: Option<&'static str>,
}

/// Decodes bytes lossily. Also returns an error with the offset of the first invalid byte, if there is one.
pub(crate) fn decode(bytes: Vec<u8>) -> (String, Option<EncodingError>) {
    let announced = match bytes.get(..2) {
        Some([0xff, 0xfe]) => Some("UTF-16, little endian"),
        Some([0xfe, 0xff]) => Some("UTF-16, big endian"),
        _ => None,
    };
    String::from_utf8(bytes).map_or_else(
        |error| {
            let fault = EncodingError { offset: error.utf8_error().valid_up_to(), announced };
            (String::from_utf8_lossy(error.as_bytes()).into_owned(), Some(fault))
        },
        |text| (text, None),
    )
}

impl EncodingError {
    /// The finding for this error. `file` must hold the decoded text.
    pub(crate) fn finding(self, file: FileId) -> Diagnostic {
        let replaced = self.offset..self.offset + char::REPLACEMENT_CHARACTER.len_utf8();
        let message = match self.announced {
            Some(encoding) => format!("the file is {encoding}, not UTF-8"),
            None => "the file is not UTF-8".to_owned(),
        };
        Diagnostic::error("file::encoding", message)
            .label(Location { file, span: Span::from(replaced) }, format!("byte {} is not valid UTF-8", self.offset))
            .help("save the file as UTF-8")
    }
}
