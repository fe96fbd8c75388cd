//! How `prost` converts Protobuf names to Rust identifiers.
//!
//! The conversion is private to `prost`, but collision detection needs it. Tests compare this copy with `prost`'s
//! output by looking up every type and field under the names computed here.

use heck::{ToSnakeCase, ToUpperCamelCase};

/// The keywords that become raw identifiers. Those in `NEVER_RAW` cannot be raw.
const RAW: [&str; 47] = [
    "abstract", "as", "async", "await", "become", "box", "break", "const", "continue", "do", "dyn", "else", "enum",
    "false", "final", "fn", "for", "gen", "if", "impl", "in", "let", "loop", "macro", "match", "mod", "move", "mut",
    "override", "priv", "pub", "ref", "return", "static", "struct", "trait", "true", "try", "type", "typeof", "unsafe",
    "unsized", "use", "virtual", "where", "while", "yield",
];
const NEVER_RAW: [&str; 6] = ["_", "super", "self", "Self", "extern", "crate"];

/// The name of a field or a module.
pub(super) fn snake(name: &str) -> String {
    sanitize(&name.to_snake_case())
}

/// The name of a type or a variant.
pub(super) fn camel(name: &str) -> String {
    sanitize(&name.to_upper_camel_case())
}

/// The variant for an enum value, without the name of the enum as a prefix.
pub(super) fn variant(enum_type: &str, value: &str) -> String {
    let whole = camel(value);
    match whole.strip_prefix(enum_type) {
        Some(stripped) if stripped.starts_with(char::is_uppercase) => sanitize(stripped),
        _ => sanitize(&whole),
    }
}

fn sanitize(ident: &str) -> String {
    if RAW.contains(&ident) {
        format!("r#{ident}")
    } else if NEVER_RAW.contains(&ident) {
        format!("{ident}_")
    } else if ident.starts_with(char::is_numeric) {
        format!("_{ident}")
    } else {
        ident.to_owned()
    }
}
