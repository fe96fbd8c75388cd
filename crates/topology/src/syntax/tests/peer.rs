//! Tests that this parser agrees with `serde_yaml` on every input that both accept.

use proptest::prelude::*;
use serde_yaml::Value as Theirs;

use super::super::{Kind, Value, parse};
use crate::findings::Findings;
use crate::source::Sources;

/// A fragment of a line. Many combinations are not valid YAML; only the valid ones are compared.
fn piece() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec![
        "a",
        "b",
        "key",
        "é☃",
        "12",
        "-0x1f",
        "1.50",
        "012",
        "1_000",
        ".5",
        "1e3",
        "true",
        "True",
        "no",
        "null",
        "~",
        "x y",
        "a:b",
        "http://host:1/a#b",
        "a # c",
        "#c",
        "- ",
        "- - ",
        "? ",
        ": ",
        ":",
        ", ",
        "{a: 1, b: }",
        "{a, b: [c]}",
        "[a, b]",
        "[]",
        "{}",
        "[",
        "]",
        "{",
        "}",
        "'it''s'",
        "''",
        "\"\"",
        "\"a\\n\\u00e9\\x41\"",
        "\"a \\\n    b\"",
        "\"",
        "'",
        "'1'",
        "&x ",
        "*x",
        "<<: *x",
        "<<: [*x, {z: 1}]",
        "|",
        "|-",
        "|+",
        ">",
        ">-",
        "|2",
        "!!str ",
        "!!int ",
        "!!bool ",
        "---",
        "...",
        "  ",
        "\t",
        "=",
        "-",
        "%a",
        "a: 1",
        "b: two words",
        "c: \"1\"",
        "é: 'x'",
    ])
}

fn line() -> impl Strategy<Value = String> {
    let key = prop::sample::select(vec!["", "", "a: ", "b: ", "c: ", "d:", "'e': ", "- ", "- f: ", "- &y g: "]);
    let end = prop::sample::select(vec!["\n", "\n", "\n", "\n\n", "\r\n", " # note\n", " \n"]);
    (0_usize..4, key, prop::collection::vec(piece(), 0..3), end)
        .prop_map(|(depth, key, pieces, end)| format!("{}{key}{}{end}", "  ".repeat(depth), pieces.concat()))
}

/// Converts a value to its `serde_yaml` form. This crate's parser does not infer scalar types, so unquoted numbers and
/// booleans are parsed here.
fn to_serde_yaml(ours: Value<'_>) -> Theirs {
    match ours.kind() {
        Kind::Null | Kind::Unusable => Theirs::Null,
        Kind::Scalar(scalar) => match serde_yaml::from_str(&scalar.text) {
            Ok(typed @ (Theirs::Bool(_) | Theirs::Number(_)))
                if scalar.is_plain && !scalar.text.contains(char::is_whitespace) =>
            {
                typed
            }
            _ => Theirs::String(scalar.text.to_string()),
        },
        Kind::Sequence(items) => Theirs::Sequence(items.iter().map(to_serde_yaml).collect()),
        Kind::Mapping(entries) => {
            Theirs::Mapping(entries.iter().map(|(key, value)| (to_serde_yaml(key), to_serde_yaml(value))).collect())
        }
    }
}

/// Compares the two parsers on one input, if both accept it.
fn check(text: &str) -> Result<(), TestCaseError> {
    let mut sources = Sources::default();
    let mut findings = Findings::new();
    let tree = parse(sources.add("topology.yaml", text), text, &mut findings);
    let Ok(mut theirs) = serde_yaml::from_str::<Theirs>(text) else { return Ok(()) };
    let Some(ours) = tree.root().filter(|_| findings.finish().is_empty()) else { return Ok(()) };
    if theirs.apply_merge().is_err() {
        return Ok(());
    }
    prop_assert_eq!(to_serde_yaml(ours), theirs, "{}", text);
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 20_000,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn both_parsers_agree(lines in prop::collection::vec(line(), 1..7)) {
        check(&lines.concat())?;
    }
}
