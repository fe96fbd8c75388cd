//! Gives a JSON key the bytes that Kafka Connect's `JsonConverter` writes, on which its partition depends.
//!
//! Compact JSON from `serde_json` differs in two ways: Connect writes `\u` escapes in upper case, and escapes each
//! character beyond U+FFFF as a surrogate pair. The Python and Java runtimes have the same rules.

/// Rewrites the compact JSON in `out` that begins at `start`.
pub fn escape_like_connect(out: &mut Vec<u8>, start: usize) {
    let Some(first) = out[start..].iter().position(|byte| matches!(byte, b'\\' | 0xF0..)) else { return };
    let rest = out.split_off(start + first);
    let rest = String::from_utf8_lossy(&rest);
    let mut characters = rest.chars();
    let mut push = |character: char| out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
    while let Some(character) = characters.next() {
        if character.len_utf16() == 2 {
            let mut units = [0; 2];
            character.encode_utf16(&mut units);
            format!("\\u{:04X}\\u{:04X}", units[0], units[1]).chars().for_each(&mut push);
            continue;
        }
        push(character);
        if character == '\\' {
            let Some(kind) = characters.next() else { return };
            push(kind);
            let digits = characters.by_ref().take(if kind == 'u' { 4 } else { 0 });
            digits.for_each(|digit| push(digit.to_ascii_uppercase()));
        }
    }
}
