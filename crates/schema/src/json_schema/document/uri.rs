//! Resolves and normalizes schema URIs, and splits off their fragments.

use fluent_uri::{Iri, IriRef};

/// The base URI of files that have none, so that file names can be resolved like URIs.
const PLACEHOLDER_BASE: &str = "nowhere:///";

/// Resolves `reference` against `base` and drops its fragment. Returns `None` if it is not a URI reference.
pub(super) fn join(base: Option<&str>, reference: &str) -> Option<String> {
    let base = Iri::parse(base.unwrap_or(PLACEHOLDER_BASE)).ok()?;
    let (reference, _) = split_fragment(reference);
    let joined = IriRef::parse(reference).ok()?.resolve_against(&base).ok()?;
    Some(joined.normalize().into_string())
}

/// Splits a reference into its URI and its fragment. Either may be empty.
pub(super) fn split_fragment(reference: &str) -> (&str, &str) {
    reference.split_once('#').unwrap_or((reference, ""))
}

/// The URI, or `None` if it was derived from the placeholder base.
#[cfg(test)]
pub(super) fn absolute(uri: &str) -> Option<&str> {
    if uri.starts_with(PLACEHOLDER_BASE) { None } else { Some(uri) }
}

/// The URI for messages, without the placeholder base.
pub(super) fn display_name(uri: &str) -> &str {
    uri.strip_prefix(PLACEHOLDER_BASE).unwrap_or(uri)
}

/// Percent-decodes a fragment. Returns `None` if the result is not UTF-8. A `%` without two hex digits is kept.
pub(super) fn decode(fragment: &str) -> Option<String> {
    let bytes = fragment.as_bytes();
    let mut decoded = Vec::with_capacity(bytes.len());
    let mut at = 0;
    while let Some(&byte) = bytes.get(at) {
        let digit = |offset: usize| bytes.get(at + offset).and_then(|byte| char::from(*byte).to_digit(16));
        if let (b'%', Some(high), Some(low)) = (byte, digit(1), digit(2)) {
            decoded.push(u8::try_from(high * 16 + low).expect("two hexadecimal digits are at most 255"));
            at += 3;
        } else {
            decoded.push(byte);
            at += 1;
        }
    }
    String::from_utf8(decoded).ok()
}
