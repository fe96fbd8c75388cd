//! Finds the JSON numbers that neither a 64-bit integer nor a double can hold.
//!
//! JSON Schema does not limit precision, so such a number is valid, and `serde_json` would round it silently.

use std::ops::Range;

use serde_json::Value;

use crate::validation::ValidationError;

/// The maximum number of significant digits with which programs print a double.
const DOUBLE_DIGITS: usize = 17;

/// Rejects a JSON text that contains a number that parsing would round.
///
/// # Errors
///
/// The error names the first such number.
pub fn require_exact(text: &str) -> Result<(), ValidationError> {
    match inexact_numbers(text.as_bytes()).first() {
        None => Ok(()),
        Some(range) => Err(ValidationError::new(format!(
            "the number {} would be rounded, because neither a 64-bit integer nor a double can hold it",
            &text[range.clone()]
        ))),
    }
}

/// Parses JSON. A number that would be rounded becomes a string with all of its digits.
pub(crate) fn parse(bytes: &[u8]) -> serde_json::Result<Value> {
    let inexact = inexact_numbers(bytes);
    if inexact.is_empty() {
        return serde_json::from_slice(bytes);
    }
    // Quoting must not repair invalid JSON, such as a number in place of a field name.
    serde_json::from_slice::<serde::de::IgnoredAny>(bytes)?;
    let (mut quoted, mut copied) = (Vec::new(), 0);
    for range in inexact {
        quoted.extend([&bytes[copied..range.start], b"\"", &bytes[range.clone()], b"\""].concat());
        copied = range.end;
    }
    quoted.extend(&bytes[copied..]);
    serde_json::from_slice(&quoted)
}

fn inexact_numbers(bytes: &[u8]) -> Vec<Range<usize>> {
    let (mut found, mut position, mut is_in_string) = (Vec::new(), 0, false);
    while let Some(byte) = bytes.get(position) {
        let start = position;
        position += 1;
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => position += 1,
            b'-' | b'0'..=b'9' if !is_in_string => {
                position += bytes[position..].iter().take_while(|byte| b"0123456789+-.eE".contains(byte)).count();
                if str::from_utf8(&bytes[start..position]).is_ok_and(|number| !is_exact(number)) {
                    found.push(start..position);
                }
            }
            _ => {}
        }
    }
    found
}

/// Whether a number is a 64-bit integer, or keeps its digits when it is parsed as a double and printed again.
fn is_exact(number: &str) -> bool {
    if number.parse::<i64>().is_ok() || number.parse::<u64>().is_ok() {
        return true;
    }
    // The JSON parser reports a malformed number.
    let Ok(double) = number.parse::<f64>() else { return true };
    let digits = significant_digits(number);
    let is_printed = |printed: String| digits == significant_digits(&printed);
    is_printed(format!("{double:e}"))
        || ((1..=DOUBLE_DIGITS).contains(&digits.len()) && is_printed(format!("{double:.0$e}", digits.len() - 1)))
}

fn significant_digits(number: &str) -> String {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    mantissa.replace(['-', '.'], "").trim_matches('0').to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_numbers_that_lose_digits_become_strings() {
        for number in ["0", "-0.0", "0.1", "0.10000000000000001", "1.50", "1E30", "18446744073709551615", "5e-324"] {
            assert!(parse(number.as_bytes()).unwrap().is_number() && require_exact(number).is_ok(), "{number}");
        }
        for number in ["18446744073709551616", "-12345678901234567.89", "9007199254740993.0", "1e400", "1e-400"] {
            let text = format!(r#"{{"a\"{number}": [{number}, "\\", 1]}}"#);
            assert_eq!(parse(text.as_bytes()).unwrap(), json!({ format!("a\"{number}"): [number, "\\", 1] }));
            assert!(require_exact(&text).unwrap_err().to_string().contains(number));
        }
        assert!(parse(b"{18446744073709551616: 1}").is_err());
    }
}
