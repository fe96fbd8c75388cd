//! Prints string and number literals.

/// A quoted string. Valid UTF-8 is kept; other bytes and non-printable characters are escaped in octal.
pub(super) fn text(bytes: &[u8]) -> String {
    let is_text = std::str::from_utf8(bytes).is_ok();
    let mut literal = vec![b'"'];
    for &byte in bytes {
        match byte {
            b'\n' => literal.extend(b"\\n"),
            b'\r' => literal.extend(b"\\r"),
            b'\t' => literal.extend(b"\\t"),
            b'"' | b'\\' => literal.extend([b'\\', byte]),
            0x20..=0x7e => literal.push(byte),
            0x80.. if is_text => literal.push(byte),
            _ => literal.extend(format!("\\{byte:03o}").bytes()),
        }
    }
    literal.push(b'"');
    String::from_utf8(literal).expect("invalid UTF-8 was escaped")
}

/// A float literal that parses back to the same value.
pub(super) fn float(value: f64) -> String {
    if value.is_nan() {
        "nan".to_owned()
    } else if value.is_infinite() {
        if value > 0.0 { "inf".to_owned() } else { "-inf".to_owned() }
    } else {
        format!("{value:?}")
    }
}

/// Like [`float`], but with only the digits that an `f32` needs.
pub(super) fn single(value: f32) -> String {
    if value.is_finite() { format!("{value:?}") } else { float(f64::from(value)) }
}
