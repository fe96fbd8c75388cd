//! Recognises the partial aggregates in repartition topics without decoding them.

/// The prefix of a partial aggregate: a byte that starts neither a string nor a framed record, `sum`, and the format
/// version. A fingerprint follows, and the two together are longer than any encoded number.
pub(crate) const MARK: [u8; 5] = *b"\xffsum\x01";

/// Whether a value is a partial aggregate, whatever its fingerprint. If such a value cannot be decoded, it was written
/// for a stage that has since been removed or changed, and whose state no longer exists.
pub(crate) fn is_subtotal(topic: &str, value: Option<&[u8]>) -> bool {
    // Other producers may write such bytes to topics that are not internal to the processor.
    topic.ends_with("-repartition") && value.is_some_and(|value| value.starts_with(&MARK))
}
