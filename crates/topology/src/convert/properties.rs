//! Parses the format of `java.util.Properties`.

use schema::Span;

use super::node::Key;
use crate::source::{FileId, Location};

/// The entries of a file, in order, without trailing spaces.
pub(super) fn parse(file: FileId, text: &str) -> Vec<(Key, String)> {
    let located = |(span, text, value)| (Key { place: Location { file, span }, text }, value);
    entries(text, str::trim).into_iter().map(located).collect()
}

/// The last value of a key in a properties file. As in Java, it includes trailing spaces, which a password may have.
pub fn property(text: &str, key: &str) -> Option<String> {
    let entries = entries(text, |line| line.trim_start().trim_end_matches(['\r', '\n']));
    entries.into_iter().rfind(|(_, name, _)| name == key).map(|(_, _, value)| value)
}

/// The first line, the key and the value of each entry. `trim` is applied to every line.
fn entries(text: &str, trim: fn(&str) -> &str) -> Vec<(Span, String, String)> {
    let mut entries = Vec::new();
    let (mut lines, mut offset) = (text.split_inclusive('\n'), 0);
    while let Some(line) = lines.next() {
        let span = Span::from(offset..offset + line.trim_end().len());
        offset += line.len();
        let mut logical = trim(line).to_owned();
        if logical.is_empty() || logical.starts_with(['#', '!']) {
            continue;
        }
        while (logical.len() - logical.trim_end_matches('\\').len()) % 2 == 1 {
            logical.pop();
            let Some(next) = lines.next() else { break };
            offset += next.len();
            logical += trim(next);
        }
        let (key, rest) = logical.split_at(logical.find(['=', ':', ' ', '\t']).unwrap_or(logical.len()));
        let value = rest.trim_start().strip_prefix(['=', ':']).unwrap_or(rest).trim_start();
        entries.push((span, key.to_owned(), unescape(value)));
    }
    entries
}

fn unescape(value: &str) -> String {
    // A `\u` escape is a UTF-16 code unit, so a character can take two.
    let mut units = Vec::new();
    let mut letters = value.chars();
    while let Some(letter) = letters.next() {
        let letter = match if letter == '\\' { letters.next() } else { None } {
            None => letter,
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('u') => {
                units.push(u16::from_str_radix(&letters.by_ref().take(4).collect::<String>(), 16).unwrap_or(0xfffd));
                continue;
            }
            Some(escaped) => escaped,
        };
        units.extend_from_slice(letter.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16_lossy(&units)
}

#[cfg(test)]
mod tests {
    use super::property;

    #[test]
    fn a_property_has_continuation_lines_escapes_and_trailing_spaces() {
        let text = "password=old\npassword : a\\\\b\\\r\n  \\u00e9\\ud83d\\ude00 \r\n#password=no\npasswords=no";
        assert_eq!(property(text, "password").as_deref(), Some("a\\bé\u{1f600} "));
        assert_eq!(property(text, "pass"), None);
    }
}
