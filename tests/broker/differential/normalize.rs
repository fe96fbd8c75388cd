//! Replaces values that differ between any two clusters with placeholders. For example, every occurrence of the first
//! UUID becomes `<uuid-1>`.

use std::collections::HashMap;

/// The placeholders that have been assigned so far.
#[derive(Default)]
pub(crate) struct Names {
    assigned: HashMap<String, String>,
    counts: HashMap<&'static str, usize>,
    fixed: Vec<(String, String)>,
}

impl Names {
    /// Replaces `text` with `<name>` from now on.
    pub(crate) fn fix(&mut self, text: String, name: &str) {
        self.fixed.push((text, format!("<{name}>")));
    }

    /// The placeholder for a value of this kind. Equal values get the same placeholder.
    pub(crate) fn name(&mut self, kind: &'static str, value: &str) -> String {
        if let Some(name) = self.assigned.get(&format!("{kind} {value}")) {
            return name.clone();
        }
        let count = self.counts.entry(kind).or_default();
        *count += 1;
        let name = format!("<{kind}-{count}>");
        self.assigned.insert(format!("{kind} {value}"), name.clone());
        name
    }

    /// Replaces every registered text, UUID, producer id and timestamp.
    pub(crate) fn apply(&mut self, text: &str) -> String {
        let mut text = text.to_owned();
        for (from, to) in &self.fixed {
            text = replace_whole(&text, from, to);
        }
        let text = self.uuids(&text);
        let text = self.producers(&text);
        times(&text)
    }

    fn uuids(&mut self, text: &str) -> String {
        const NIL: &str = "00000000-0000-0000-0000-000000000000";
        let mut out = String::new();
        let mut rest = text;
        let found = |rest: &str| {
            (0..rest.len()).filter(|at| rest.is_char_boundary(*at)).find_map(|at| {
                uuid_length(&rest[at..], at > 0 && rest.as_bytes()[at - 1] == b'"').map(|length| (at, length))
            })
        };
        while let Some((at, length)) = found(rest) {
            let uuid = &rest[at..at + length];
            out += &rest[..at];
            if uuid == NIL {
                out += "<no uuid>";
            } else {
                out += &self.name("uuid", uuid);
            }
            rest = &rest[at + length..];
        }
        out + rest
    }

    /// Turns `producer_id: 1000` into `producer_id: <producer-1>`. The id −1 is unchanged.
    fn producers(&mut self, text: &str) -> String {
        const MARK: &str = "producer_id: ";
        let mut out = String::new();
        let mut rest = text;
        while let Some(at) = rest.find(MARK) {
            let start = at + MARK.len();
            let number: String = rest[start..].chars().take_while(|c| *c == '-' || c.is_ascii_digit()).collect();
            let end = start + number.len();
            out += &rest[..start];
            out += &if number == "-1" { number } else { self.name("producer", &number) };
            rest = &rest[end..];
        }
        out + rest
    }
}

/// The length of the UUID at the start of `text`: 36 characters, or 22 in Kafka's base64 form, which must fill a whole
/// quoted string.
fn uuid_length(text: &str, is_start: bool) -> Option<usize> {
    let bytes = text.as_bytes();
    let is_long = bytes.len() >= 36
        && bytes[..36].iter().enumerate().all(|(index, byte)| match index {
            8 | 13 | 18 | 23 => *byte == b'-',
            _ => byte.is_ascii_hexdigit(),
        });
    // The last base64 character encodes only the last two of the 128 bits.
    let is_short = is_start
        && bytes.get(22) == Some(&b'"')
        && b"AQgw".contains(&bytes[21])
        && bytes[..22].iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte));
    is_long.then_some(36).or(is_short.then_some(22))
}

/// Replaces timestamps. Thirteen digits that start with 1 are epoch milliseconds between 2001 and 2033.
fn times(text: &str) -> String {
    let mut out = String::new();
    let mut digits = String::new();
    for c in text.chars().chain(std::iter::once('\0')) {
        if c.is_ascii_digit() {
            digits.push(c);
            continue;
        }
        out += if digits.len() == 13 && digits.starts_with('1') { "<time>" } else { &digits };
        digits.clear();
        out.push(c);
    }
    out.pop();
    out
}

/// Replaces `from`, except next to a digit: a random port can be part of a longer number, such as a timestamp.
fn replace_whole(text: &str, from: &str, to: &str) -> String {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let mut replaced = text.to_owned();
    for (start, _) in text.rmatch_indices(from) {
        let end = start + from.len();
        if !text[..start].ends_with(is_digit) && !text[end..].starts_with(is_digit) {
            replaced.replace_range(start..end, to);
        }
    }
    replaced
}
