//! Tests of input that is designed to exhaust time, memory or the stack. Each test must finish in seconds.

use std::fmt::Write;

use proptest::prelude::*;

use super::{codes, parse, source};
use crate::Strictness;
use crate::document::MAX_BYTES;
use crate::json::MAX_DEPTH;

fn both(text: &str) -> [Option<super::Document>; 2] {
    [Strictness::Strict, Strictness::Lenient].map(|strictness| parse(&source(text, &[("other", text)]), strictness).0)
}

#[test]
fn excessive_nesting_reports_the_depth_limit() {
    for (open, close) in [("[", "]"), ("{\"not\":", "}"), ("{\"items\":[", "]}")] {
        let text = format!("{}{{}}{}", open.repeat(100_000), close.repeat(100_000));
        let (document, findings) = parse(&source(&text, &[]), Strictness::Lenient);
        assert!(document.is_none());
        assert!(findings[0].message.contains(&MAX_DEPTH.to_string()), "{}", findings[0].message);
    }
    assert_eq!(codes(&"[".repeat(1 << 20)), ["schema::too-deep"]);
}

#[test]
fn a_schema_at_the_depth_limit_can_be_validated() {
    let depth = MAX_DEPTH - 1;
    for schema in ["http://json-schema.org/draft-07/schema#", "https://json-schema.org/draft/2020-12/schema"] {
        let text = format!(
            r#"{{"$schema": "{schema}", "not": {}{{}}{}}}"#,
            r#"{"not":"#.repeat(depth - 1),
            "}".repeat(depth - 1)
        );
        assert_eq!(codes(&text), Vec::<&str>::new());
    }
}

#[test]
fn an_oversized_schema_is_rejected() {
    let text = format!(r#"{{"title": "{}"}}"#, "a".repeat(MAX_BYTES));
    assert_eq!(codes(&text), ["schema::too-large"]);
}

#[test]
fn exponential_references_are_validated_in_bounded_time() {
    let levels: Vec<String> = (0..2_000)
        .map(|level| {
            let next = format!("{{\"$ref\": \"#/definitions/l{}\"}}", level + 1);
            format!("\"l{level}\": {{\"allOf\": [{next}, {next}]}}")
        })
        .collect();
    let text = format!(r##"{{"$ref": "#/definitions/l0", "definitions": {{{}, "l2000": {{}}}}}}"##, levels.join(","));
    assert_eq!(codes(&text), Vec::<&str>::new());
}

#[test]
fn resolving_many_references_is_not_quadratic() {
    let definitions: Vec<String> =
        (0..20_000).map(|number| format!(r##""d{number}": {{"$ref": "#/definitions/d{}"}}"##, number + 1)).collect();
    let text = format!(r#"{{"definitions": {{{}, "d20000": {{}}}}}}"#, definitions.join(","));
    assert_eq!(codes(&text), Vec::<&str>::new());
    let document = parse(&source(&text, &[]), Strictness::Lenient).0.unwrap();
    assert!(document.resolve_pointer("/definitions/d0").unwrap().dereferenced().is_some());
    let gone = text.replace("#/definitions/d", "#/definitions/x");
    assert_eq!(codes(&gone).len(), 20_000);
}

#[test]
fn huge_numbers_are_accepted() {
    let digits = "9".repeat(100_000);
    let text = format!(r#"{{"minimum": {digits}, "maximum": 1e{digits}, "const": -0.{digits}e-{digits}}}"#);
    let [strict, lenient] = both(&text);
    assert!(strict.is_some() && lenient.is_some());
}

#[test]
fn long_patterns_are_not_checked() {
    let pattern = "\\\\cA".repeat(100_000);
    assert_eq!(codes(&format!(r#"{{"pattern": "{pattern}"}}"#)), ["schema::unread-pattern"]);
    let nested = format!("{}a{}", "(".repeat(4_000), ")".repeat(4_000));
    assert_eq!(codes(&format!(r#"{{"pattern": "{nested}"}}"#)), ["schema::unread-pattern"]);
    assert_eq!(codes(r#"{"pattern": "((a{1000}){1000}){1000}"}"#), Vec::<&str>::new());
}

/// JSON that resembles a schema: keywords with values of all kinds, including references.
fn schema() -> impl Strategy<Value = serde_json::Value> {
    let reference = prop_oneof![
        Just("#"),
        Just("#/allOf/0"),
        Just("#/items"),
        Just("#x"),
        Just("t.json"),
        Just("t.json#/not"),
        Just("//["),
        Just("http://json-schema.org/draft-07/schema#"),
        Just("%"),
        Just("#/%zz/~2"),
        Just("other"),
        Just(""),
    ];
    let text = prop_oneof![reference.prop_map(str::to_owned), ".{0,6}"];
    let leaf = prop_oneof![
        any::<bool>().prop_map(serde_json::Value::from),
        any::<i8>().prop_map(Into::into),
        text.prop_map(Into::into),
        Just(serde_json::Value::Null),
    ];
    let keyword = prop_oneof![
        Just("$ref"),
        Just("$id"),
        Just("id"),
        Just("$anchor"),
        Just("$dynamicAnchor"),
        Just("$dynamicRef"),
        Just("$recursiveRef"),
        Just("$recursiveAnchor"),
        Just("allOf"),
        Just("anyOf"),
        Just("not"),
        Just("items"),
        Just("properties"),
        Just("required"),
        Just("enum"),
        Just("type"),
        Just("pattern"),
        Just("patternProperties"),
        Just("dependencies"),
        Just("$defs"),
        Just("minimum"),
        Just("maximum"),
        Just("default"),
        Just("$schema"),
    ];
    leaf.prop_recursive(6, 60, 5, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Into::into),
            prop::collection::vec((keyword.clone(), inner), 0..5).prop_map(|members| {
                serde_json::Value::Object(members.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
            }),
        ]
    })
}

proptest! {
    #[test]
    fn arbitrary_schemas_never_panic(schema in schema(), draft in 0..5_usize) {
        let uri = crate::json_schema::Draft::ALL[draft].metaschema();
        let text = serde_json::json!({"$schema": uri, "allOf": [schema]}).to_string();
        for document in both(&text).into_iter().flatten() {
            let _ = document.references();
            let mut pending = vec![document.root()];
            while let Some(node) = pending.pop() {
                prop_assert!(node.place().span.end as usize <= text.len());
                let _ = node.dereferenced();
                pending.extend(node.children());
            }
        }
    }

    #[test]
    fn arbitrary_input_never_panics(text in "[\\[\\]{}\":,0-9a-z$#\\\\ ]{0,40}|.{0,40}") {
        let _ = both(&text);
    }
}

#[test]
fn many_cycles_are_found_in_one_search_and_capped() {
    let cycles = |last: &str| {
        let mut text = String::from(r#"{"definitions": {"#);
        for number in 0..5_000 {
            write!(
                text,
                r##""d{number}": {{"allOf": [{{"$ref": "#/definitions/d{}"}}, {{"$ref": "#/definitions/d0"}}]}},"##,
                number + 1
            )
            .unwrap();
        }
        write!(text, r#""d5000": {last}}}}}"#).unwrap();
        text
    };
    assert_eq!(codes(&cycles("{}")), ["schema::endless-schema"; 100]);
    // A cycle of only references is reported as an error, however many other cycles there are.
    let found = codes(&cycles(r##"{"$ref": "#/definitions/d5000"}"##));
    assert_eq!(found.iter().filter(|code| **code == "schema::endless-reference").count(), 1);
}
