//! Converts names to Rust identifiers in `snake_case` or `UpperCamelCase`.

/// Keywords that are valid only as raw identifiers (the strict and reserved keywords of Rust 2024).
const KEYWORDS: [&str; 48] = [
    "abstract", "as", "async", "await", "become", "box", "break", "const", "continue", "do", "dyn", "else", "enum",
    "extern", "false", "final", "fn", "for", "gen", "if", "impl", "in", "let", "loop", "macro", "match", "mod", "move",
    "mut", "override", "priv", "pub", "ref", "return", "static", "struct", "trait", "true", "try", "type", "typeof",
    "unsafe", "unsized", "use", "virtual", "where", "while", "yield",
];

/// Keywords that are not valid even as raw identifiers.
const NEVER_RAW: [&str; 4] = ["self", "Self", "super", "crate"];

/// The name in `snake_case`, raw if it is a keyword: `orderId` is `order_id`, `type` is `r#type`.
pub fn snake_case(name: &str) -> String {
    let lower: Vec<String> = words(name).map(str::to_lowercase).collect();
    escape(&lower.join("_"), "underscore")
}

/// The name in `UpperCamelCase`: `PAID` is `Paid`, `in_transit` is `InTransit`.
pub fn upper_camel_case(name: &str) -> String {
    let mut camel = String::new();
    for word in words(name) {
        // Separate adjacent numbers, so that `V1_2` and `V12` stay distinct.
        if camel.ends_with(|c: char| c.is_ascii_digit()) && word.starts_with(|c: char| c.is_ascii_digit()) {
            camel.push('_');
        }
        let (first, rest) = word.split_at(1);
        camel += &first.to_uppercase();
        camel += &rest.to_lowercase();
    }
    escape(&camel, "Underscore")
}

/// A type name. A name that is already a valid Rust type name is unchanged, so `HTTPEvent` keeps its capitals. Any
/// other name is converted to `UpperCamelCase`.
pub fn type_name(name: &str) -> String {
    let is_camel = name.starts_with(|c: char| c.is_ascii_uppercase()) && !name.contains('_');
    if is_camel { escape(name, "") } else { upper_camel_case(name) }
}

/// Escapes a case-converted name so that it is a valid identifier. `blank` replaces a name that had only underscores.
fn escape(name: &str, blank: &str) -> String {
    if name.is_empty() {
        return blank.to_owned();
    }
    if NEVER_RAW.contains(&name) {
        return format!("{name}_");
    }
    if name.starts_with(|c: char| c.is_ascii_digit()) {
        return format!("_{name}");
    }
    if KEYWORDS.contains(&name) { format!("r#{name}") } else { name.to_owned() }
}

/// Splits a name into words: at underscores, before a capital that follows a lower-case letter or a digit, and before a
/// capital that a lower-case letter follows (`HTTPServer` is `HTTP` and `Server`).
///
/// Names are ASCII: Avro allows only letters, digits and underscores.
fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split(|c: char| !c.is_ascii_alphanumeric()).flat_map(words_of_part).filter(|word| !word.is_empty())
}

fn words_of_part(part: &str) -> Vec<&str> {
    let bytes = part.as_bytes();
    let starts_word = |at: usize| {
        let follows_capital = bytes[at - 1].is_ascii_uppercase();
        let precedes_small = bytes.get(at + 1).is_some_and(u8::is_ascii_lowercase);
        bytes[at].is_ascii_uppercase() && (!follows_capital || precedes_small)
    };
    let mut words = Vec::new();
    let mut start = 0;
    for at in 1..part.len() {
        if starts_word(at) {
            words.push(&part[start..at]);
            start = at;
        }
    }
    words.push(&part[start..]);
    words
}
