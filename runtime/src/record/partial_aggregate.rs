//! Recognises the partial aggregates in repartition topics without decoding them.

/// What a subtotal begins with, before its form: a byte that begins neither a text nor a framed record, a word, and the number of
/// the format. With the form it is longer than any number.
pub(crate) const MARK: [u8; 5] = *b"\xffsum\x01";

/// Whether a value is a subtotal of any form. One that cannot be read was on its way to a stage that is gone or has changed, and
/// whose state is gone too.
pub(crate) fn is_subtotal(topic: &str, value: Option<&[u8]>) -> bool {
    // Others may write such bytes to topics that are not the processor's own.
    topic.ends_with("-repartition") && value.is_some_and(|value| value.starts_with(&MARK))
}
