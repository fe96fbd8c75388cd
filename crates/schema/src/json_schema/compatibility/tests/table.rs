//! Runs the table of test cases in both directions, and checks the texts of the rules.

use super::rows::ROWS;
use super::{lines, schema, strict, worst};
use crate::compatibility::{Direction, Effect, Policy};
use crate::json_schema::compatibility::{RULES, compare};

#[test]
fn every_test_case_has_the_expected_differences() {
    let mut wrong = Vec::new();
    for (why, [first, second], backward, forward) in ROWS.iter().copied().flatten() {
        for (writer, reader, expected) in [(first, second, backward), (second, first, forward)] {
            let found = lines(&strict(writer, reader));
            if found != *expected {
                wrong.push(format!("{why}: {writer} -> {reader}\n  expected {expected:?}\n  found    {found:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Each bound's keyword, the prefix of its rules, and the sibling keywords that it needs.
pub(crate) const BOUNDS: [(&str, &str, &str); 12] = [
    ("maxLength", "MAX_LENGTH", r#""type":"string""#),
    ("minLength", "MIN_LENGTH", r#""type":"string""#),
    ("maximum", "MAXIMUM", r#""type":"number""#),
    ("minimum", "MINIMUM", r#""type":"number""#),
    ("exclusiveMaximum", "EXCLUSIVE_MAXIMUM", r#""type":"number""#),
    ("exclusiveMinimum", "EXCLUSIVE_MINIMUM", r#""type":"number""#),
    ("maxProperties", "MAX_PROPERTIES", r#""type":"object""#),
    ("minProperties", "MIN_PROPERTIES", r#""type":"object""#),
    ("maxItems", "MAX_ITEMS", r#""type":"array""#),
    ("minItems", "MIN_ITEMS", r#""type":"array""#),
    ("maxContains", "MAX_CONTAINS", CONTAINS),
    ("minContains", "MIN_CONTAINS", CONTAINS),
];

const CONTAINS: &str = r#""$schema":"https://json-schema.org/draft/2020-12/schema","contains":{"type":"null"}"#;

const CHANGES: [&str; 4] = ["ADDED", "REMOVED", "INCREASED", "DECREASED"];

#[test]
fn tightening_any_bound_is_breaking() {
    for (keyword, name, beside) in BOUNDS {
        let none = format!("{{{beside}}}");
        let at = |bound: u8| format!(r#"{{{beside},"{keyword}":{bound}}}"#);
        let is_upper = name.contains("MAX");
        for (change, writer, reader, is_stricter) in [
            ("ADDED", &none, &at(3), true),
            ("REMOVED", &at(3), &none, false),
            ("INCREASED", &at(3), &at(5), !is_upper),
            ("DECREASED", &at(5), &at(3), is_upper),
        ] {
            let found = strict(writer, reader);
            assert_eq!(lines(&found), [format!("{name}_{change} #/{keyword}")]);
            let expected = if is_stricter { Effect::Breaking } else { Effect::Safe };
            assert_eq!(worst(&found), expected, "{writer} -> {reader}");
        }
    }
}

#[test]
fn the_lenient_policy_allows_adding_and_removing_properties() {
    let allowed = [
        (r#"{"type":"object"}"#, r#"{"type":"object","properties":{"a":{"type":"null"}}}"#),
        (r#"{"type":"object"}"#, r#"{"type":"object","additionalProperties":false}"#),
        (r#"{"properties":{"a":true},"additionalProperties":false}"#, r#"{"additionalProperties":false}"#),
        (
            r#"{"additionalProperties":{"type":"string"}}"#,
            r#"{"properties":{"a":{"type":"null"}},"additionalProperties":{"type":"string"}}"#,
        ),
    ];
    for (writer, reader) in allowed {
        let found = compare(&schema(reader), &schema(writer), Policy::Lenient, Direction::Backward);
        assert_eq!(worst(&found), Effect::Safe, "{writer} -> {reader}: {:?}", lines(&found));
        assert_eq!(worst(&strict(writer, reader)), Effect::Breaking, "{writer} -> {reader}");
    }
}

#[test]
fn the_lenient_policy_rejects_other_breaking_changes() {
    let broken = [
        (r#"{"type":"object"}"#, r#"{"properties":{"a":{"type":"null"}},"required":["a"]}"#),
        (r#"{"properties":{"a":{"type":"null"}}}"#, r#"{"properties":{"a":{"type":"string"}}}"#),
        (r#"{"properties":{"a":true}}"#, r#"{"properties":{"a":true},"required":["a"]}"#),
    ];
    for (writer, reader) in broken {
        let found = compare(&schema(reader), &schema(writer), Policy::Lenient, Direction::Backward);
        assert_eq!(worst(&found), Effect::Breaking, "{writer} -> {reader}: {:?}", lines(&found));
    }
}

#[test]
fn adding_a_property_to_an_open_model_has_specific_help() {
    let reader = r#"{"properties":{"discount":{"type":"number"}}}"#;
    let found = strict(r#"{"properties":{}}"#, reader);
    let [difference] = found.as_slice() else { panic!("{found:?}") };
    assert_eq!(
        difference.what,
        "the optional property `discount` must be a number, but the writer's schema is open: its data may hold \
         `discount` with a value of any type"
    );
    let help = difference.help.as_deref().unwrap();
    for advice in [r#""additionalProperties": false"#, "`lenient`", r#""discount": true"#] {
        assert!(help.contains(advice), "{help}");
    }
    assert_eq!(&reader[difference.reader.unwrap().span.range()], r#""discount":{"type":"number"}"#);
}

#[test]
fn a_difference_points_at_its_keyword() {
    let (writer, reader) = (r#"{"type":"string","maxLength":8}"#, r#"{"maxLength":5,"type":"string"}"#);
    let found = strict(writer, reader);
    assert_eq!(&writer[found[0].writer.unwrap().span.range()], r#""maxLength":8"#);
    assert_eq!(&reader[found[0].reader.unwrap().span.range()], r#""maxLength":5"#);
}

#[test]
fn every_reachable_rule_has_a_test_case() {
    let elsewhere = [
        "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
        "RESERVED_PROPERTY_REMOVED",
        "RESERVED_PROPERTY_CONFLICTS_WITH_PROPERTY",
    ];
    // The tests in `hostile` trigger these rules.
    let hostile = ["COMPARISON_TOO_COMPLEX", "REFERENCE_NOT_RESOLVED"];
    let found: std::collections::BTreeSet<String> = ROWS
        .iter()
        .copied()
        .flatten()
        .flat_map(|(_, _, backward, forward)| backward.iter().chain(*forward))
        .filter_map(|line| line.split_once(' ').map(|(rule, _)| rule.to_owned()))
        .chain(BOUNDS.iter().flat_map(|(_, name, _)| CHANGES.map(|change| format!("{name}_{change}"))))
        .collect();
    let missing: Vec<&str> = RULES
        .iter()
        .copied()
        .flatten()
        .map(|rule| rule.name)
        .filter(|name| !found.contains(*name) && !elsewhere.contains(name) && !hostile.contains(name))
        .collect();
    assert_eq!(missing, Vec::<&str>::new());
}

#[test]
fn every_rule_has_a_unique_name_and_complete_texts() {
    let mut names: Vec<&str> = RULES.iter().copied().flatten().map(|rule| rule.name).collect();
    names.sort_unstable();
    assert!(names.windows(2).all(|pair| pair[0] != pair[1]));
    for rule in RULES.iter().copied().flatten() {
        assert!([rule.what, rule.why, rule.fix].iter().all(|text| text.ends_with('.')), "{}", rule.name);
    }
}
