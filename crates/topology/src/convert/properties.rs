//! Parses the format of `java.util.Properties`.

use super::node::Key;
use crate::source::{FileId, Location};

/// The entries of a file, in order.
pub(super) fn parse(file: FileId, text: &str) -> Vec<(Key, String)> {
    let mut entries = Vec::new();
    let (mut lines, mut offset) = (text.split_inclusive('\n'), 0);
    while let Some(line) = lines.next() {
        let place = Location { file, span: schema::Span::from(offset..offset + line.trim_end().len()) };
        offset += line.len();
        let mut logical = line.trim().to_owned();
        if logical.is_empty() || logical.starts_with(['#', '!']) {
            continue;
        }
        while (logical.len() - logical.trim_end_matches('\\').len()) % 2 == 1 {
            logical.pop();
            let Some(next) = lines.next() else { break };
            offset += next.len();
            logical += next.trim();
        }
        let (key, rest) = logical.split_at(logical.find(['=', ':', ' ', '\t']).unwrap_or(logical.len()));
        let value = rest.trim_start().strip_prefix(['=', ':']).unwrap_or(rest).trim_start();
        entries.push((Key { place, text: key.to_owned() }, unescape(value)));
    }
    entries
}

fn unescape(value: &str) -> String {
    let (mut text, mut letters) = (String::new(), value.chars());
    while let Some(letter) = letters.next() {
        text.extend(match if letter == '\\' { letters.next() } else { None } {
            None => Some(letter),
            Some('t') => Some('\t'),
            Some('n') => Some('\n'),
            Some('r') => Some('\r'),
            Some('u') => {
                let code = u32::from_str_radix(&letters.by_ref().take(4).collect::<String>(), 16).ok();
                code.and_then(char::from_u32).or(Some(char::REPLACEMENT_CHARACTER))
            }
            escaped => escaped,
        });
    }
    text
}
