//! Recognises the partial aggregates in repartition topics without decoding them.

/// The prefix of a partial aggregate: a byte that starts neither a string nor a framed record, and `sum`. The format
/// version and a fingerprint follow, and all together are longer than any encoded number.
pub(crate) const MARK: [u8; 4] = *b"\xffsum";

/// Whether a value is a partial aggregate, whatever its version and its functions.
pub(crate) fn is_subtotal(topic: &str, value: Option<&[u8]>) -> bool {
    // Other producers may write such bytes to topics that are not internal to the processor.
    topic.ends_with("-repartition") && value.is_some_and(|value| value.starts_with(&MARK))
}
