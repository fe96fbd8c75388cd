//! Tests doc escaping and which defaults can be expressed in Rust. Whole crates are tested in `tests/`.

use std::collections::BTreeSet;

use schema::avro::{File, NamedKind};
use topology::internal::rust::{RustTypes, default};

use super::companions::Companions;
use super::{constructor, doc};

/// The rendered doc comment lines, without the slashes.
fn documentation(text: &str) -> Vec<String> {
    let attributes = doc::of(Some(text), "fallback");
    let file = syn::parse2(quote::quote!(#attributes struct Item;)).unwrap();
    let lines = prettyplease::unparse(&file);
    lines.lines().filter_map(|line| line.strip_prefix("///")).map(|line| line.trim_start().to_owned()).collect()
}

#[test]
fn markdown_in_schema_docs_is_escaped() {
    for (text, expected) in [
        ("An order's id.", "An order's id."),
        ("See [Order::id](x).", r"See \[Order::id](x)."),
        ("A Vec<u8> & more", r"A Vec\<u8> & more"),
        ("snake_case and _emphasis_", r"snake_case and \_emphasis\_"),
        ("`code_[0]` and *star*", r"`code_[0]` and \*star\*"),
        ("a ` alone [x]", r"a \` alone \[x]"),
        ("# not a heading", r"\# not a heading"),
        ("12. not a list", r"12\. not a list"),
        ("3.5 percent", r"3\.5 percent"),
        ("&amp; and &#39;", r"\&amp; and \&#39;"),
        ("a\u{0}b\u{202e}c", "a b c"),
        ("*/ }", r"\*/ }"),
    ] {
        assert_eq!(documentation(text), [expected], "{text}");
    }
}

#[test]
fn code_blocks_do_not_become_doctests() {
    assert_eq!(documentation("```\npanic!()\n```\n\n    indented"), [r"\`\`\`", "panic!()", r"\`\`\`", "", "indented"]);
}

#[test]
fn a_blank_doc_uses_the_fallback() {
    assert_eq!(documentation(" \n "), ["fallback"]);
}

/// Lint lets a `map` omit a field whose default has a Rust value, so `new` must not require such a field.
#[test]
fn new_requires_only_the_defaults_that_rust_cannot_express() {
    let odd = r#"{"type": "record", "name": "Odd", "fields": [
        {"name": "price", "type": {"type": "fixed", "name": "Price", "size": 2, "logicalType": "decimal", "precision": 4}, "default": "\u0000\u0001"},
        {"name": "prices", "type": {"type": "array", "items": "Price"}, "default": ["\u0000\u0001"]},
        {"name": "no_prices", "type": {"type": "array", "items": "Price"}, "default": []},
        {"name": "maybe_price", "type": ["null", "Price"], "default": null},
        {"name": "id", "type": {"type": "string", "logicalType": "uuid"}, "default": ""},
        {"name": "long", "type": {"type": "bytes", "logicalType": "decimal", "precision": 40}, "default": "00000000000000000"},
        {"name": "without", "type": "string"}
    ]}"#;
    let texts =
        [odd, include_str!("../../tests/schemas/defaults.avsc"), include_str!("../../tests/schemas/logical.avsc")];
    let names = ["odd.avsc", "defaults.avsc", "logical.avsc"];
    let files: Vec<File<'_>> = names.iter().zip(texts).map(|(name, text)| File { name, text }).collect();
    let avro = schema::avro::parse(&files).schemas;
    let types = RustTypes::new(&avro);
    let companions = Companions::new(&avro, &types, &BTreeSet::new());
    let mut taken = Vec::new();
    for (id, named) in avro.iter() {
        let NamedKind::Record(fields) = &named.kind else { continue };
        let signature = constructor::signature(&avro, &types, &companions, id);
        for (index, field) in fields.iter().enumerate() {
            let Some(default) = &field.default else { continue };
            let is_taken = signature.field_indexes.contains(&index);
            assert_eq!(is_taken, !default::has_value(&avro, &field.schema, default), "{} {}", named.name, field.name);
            taken.extend(is_taken.then(|| field.name.to_string()));
        }
    }
    assert_eq!(taken, ["price", "prices", "id", "long"]);
}
