//! Splits Rust source into tokens that do not depend on comments, formatting, visibility or lint attributes.
//!
//! A service compares its own source with the digests in its changelogs, and does not link a Rust parser. Tokenizing
//! never fails.

/// The attributes that cannot affect results.
const IGNORED_ATTRIBUTES: [&str; 10] =
    ["allow", "cold", "deny", "deprecated", "doc", "expect", "inline", "must_use", "track_caller", "warn"];

/// Splits source into identifiers, keywords, literals and single punctuation characters.
pub fn tokens(text: &str) -> Vec<&str> {
    let mut all = lex(text);
    let (groups, mut out, mut position) = (groups(&all), Vec::<&str>::new(), 0);
    while let Some(&token) = all.get(position) {
        match all[position..] {
            ["#", "[", name, ..] if IGNORED_ATTRIBUTES.contains(&name) => position = groups[position + 1].end,
            ["#", "!", "[", ..] => position = groups[position + 2].end,
            ["pub", "(", "crate" | "super" | "in", ..] => position = groups[position + 1].end,
            ["pub" | "", ..] => {}
            // `rustfmt` adds and removes the braces around the one expression of a match arm or a closure.
            ["{", next, ..] if next != "}" && !groups[position].has_statements && is_body(&out) => {
                let is_arm = out.last() == Some(&">");
                if let Some(end) = all.get_mut(groups[position].end) {
                    *end = if is_arm { "," } else { "" };
                }
            }
            [",", ..] if matches!(out.last(), Some(&("}" | ","))) => {}
            [")" | "]" | "}" | "{", ..] => {
                out.pop_if(|last| *last == ",");
                out.push(token);
            }
            _ => out.push(token),
        }
        position += 1;
    }
    out
}

/// The identifiers that may name an item, each with a flag that is true if it is called. Field names are omitted.
pub fn references<'s>(tokens: &[&'s str]) -> Vec<(&'s str, bool)> {
    let mut found = Vec::new();
    for (position, token) in tokens.iter().enumerate() {
        let (before, after) = (&tokens[..position], &tokens[position + 1..]);
        let is_called = matches!(after, ["(" | "!", ..] | [":", ":", ..]);
        let is_field = (before.ends_with(&["."]) && !before.ends_with(&[".", "."])) || after.starts_with(&[":"]);
        if is_word(token) && (is_called || !is_field) {
            found.push((*token, is_called));
        } else if token.ends_with(['"', '#']) {
            // The names in a format string.
            found.extend(token.split('{').skip(1).map(|rest| (&rest[..word_length(rest)], false)));
        }
    }
    found
}

/// The possible paths of the modules and included files of a source file, relative to its directory. `stem` is its file
/// name without the extension.
pub fn included_paths(text: &str, stem: &str) -> Vec<String> {
    let (tokens, mut paths) = (tokens(text), Vec::new());
    for position in 0..tokens.len() {
        match tokens[position..] {
            ["mod", name, ";", ..] => {
                let files = [format!("{name}.rs"), format!("{name}/mod.rs")];
                paths.extend(files.iter().map(|file| format!("{stem}/{file}")));
                paths.extend(files);
            }
            ["[", "path", "=", path, ..] | ["include" | "include_str" | "include_bytes", "!", "(", path, ..] => {
                paths.push(path.trim_matches('"').to_owned());
            }
            _ => {}
        }
    }
    paths
}

pub(super) fn is_word(token: &str) -> bool {
    token.starts_with(|letter: char| letter.is_alphabetic() || letter == '_') && word_length(token) == token.len()
}

/// Whether the body of a match arm or of a closure follows these tokens.
fn is_body(before: &[&str]) -> bool {
    matches!(before, [.., "=", ">"] | [.., "|"])
}

/// The bracketed group that a token opens.
#[derive(Clone, Copy)]
struct Group {
    /// The position of the closing bracket.
    end: usize,
    has_statements: bool,
}

fn groups(tokens: &[&str]) -> Vec<Group> {
    let (mut groups, mut open) = (vec![Group { end: tokens.len(), has_statements: false }; tokens.len()], Vec::new());
    for (position, token) in tokens.iter().enumerate() {
        match (*token, open.last().copied()) {
            ("(" | "[" | "{", _) => open.push(position),
            (")" | "]" | "}", Some(start)) => {
                groups[start].end = position;
                open.pop();
            }
            (";", Some(start)) => groups[start].has_statements = true,
            _ => {}
        }
    }
    groups
}

fn lex(mut text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        let word = word_length(text);
        let (length, is_token) = match first {
            _ if first.is_whitespace() || first == '\u{feff}' => (first.len_utf8(), false),
            _ if text.starts_with("//") => (text.find('\n').unwrap_or(text.len()), false),
            _ if text.starts_with("/*") => (comment_length(text), false),
            // A raw identifier is the same as one without the prefix.
            _ if text.starts_with("r#") && word_length(&text[2..]) > 0 => (2, false),
            _ if word > 0 => (raw_string_length(text, word).unwrap_or(word), true),
            '"' => (quoted_length(text, '"'), true),
            // Any other apostrophe starts a lifetime.
            '\'' if text.starts_with("'\\") || text.chars().nth(2) == Some('\'') => (quoted_length(text, '\''), true),
            _ => (first.len_utf8(), true),
        };
        tokens.extend(is_token.then(|| &text[..length]));
        text = &text[length..];
    }
    tokens
}

fn word_length(text: &str) -> usize {
    text.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(text.len())
}

fn comment_length(text: &str) -> usize {
    let (bytes, mut depth, mut position) = (text.as_bytes(), 1, 2);
    while depth > 0 && position < bytes.len() {
        (depth, position) = match bytes[position..] {
            [b'/', b'*', ..] => (depth + 1, position + 2),
            [b'*', b'/', ..] => (depth - 1, position + 2),
            _ => (depth, position + 1),
        };
    }
    position
}

fn quoted_length(text: &str, quote: char) -> usize {
    let mut letters = text.char_indices().skip(1);
    while let Some((position, letter)) = letters.next() {
        if letter == quote {
            return position + 1;
        }
        if letter == '\\' {
            letters.next();
        }
    }
    text.len()
}

/// The length of the raw string that starts `text`, if any. `prefix` is the length of its first word.
fn raw_string_length(text: &str, prefix: usize) -> Option<usize> {
    let rest = matches!(&text[..prefix], "r" | "br" | "cr").then(|| &text[prefix..])?;
    let hashes = &rest[..rest.len() - rest.trim_start_matches('#').len()];
    let content = rest[hashes.len()..].strip_prefix('"')?;
    let end = content.find(&format!("\"{hashes}")).map_or(content.len(), |end| end + 1 + hashes.len());
    Some(text.len() - content.len() + end)
}
