//! Tests of Avro compatibility checks.

use crate::compatibility::{Difference, Effect, Policy, compare};
use crate::{Document, Format, Source, Strictness};

fn document(text: &str) -> Document {
    let parsed = Document::parse(&Source::new(Format::Avro, text), Strictness::Strict);
    parsed.document.unwrap_or_else(|| panic!("{:#?}", parsed.findings))
}

/// The rule and path of each difference that has this effect, in order.
fn rule_paths(reader: &str, writer: &str, effect: Effect) -> Vec<String> {
    let differences = differences(reader, writer);
    let rule_paths = differences.iter().filter(|difference| difference.effect == effect);
    rule_paths.map(|difference| format!("{} {}", difference.rule.name, difference.path)).collect()
}

fn differences(reader: &str, writer: &str) -> Vec<Difference> {
    compare(&document(reader), &document(writer), Policy::Strict).expect("both are Avro")
}

fn record(name: &str, fields: &str) -> String {
    format!(r#"{{"type":"record","name":"{name}","fields":[{fields}]}}"#)
}

#[test]
fn a_new_field_without_a_default_is_breaking() {
    let reader = record("R", r#"{"name":"a","type":"int"},{"name":"b","type":"int"}"#);
    let writer = record("R", r#"{"name":"a","type":"int"}"#);
    assert_eq!(rule_paths(&reader, &writer, Effect::Breaking), ["READER_FIELD_MISSING_DEFAULT_VALUE /fields/1"]);
    assert_eq!(
        differences(&reader, &writer)[0].message,
        "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'The field 'b' at path '/fields/1' in the new \
         schema has no default value and is missing in the old schema', additionalInfo:'b'}"
    );
    assert!(differences(&writer, &reader).is_empty());
}

#[test]
fn type_references_are_compared_by_their_definitions() {
    let reader = record(
        "R",
        r#"{"name":"a","type":{"type":"record","name":"X","fields":[{"name":"n","type":"string"}]}},{"name":"b","type":"X"}"#,
    );
    let writer = record(
        "R",
        r#"{"name":"b","type":{"type":"record","name":"X","fields":[{"name":"n","type":"int"}]}},{"name":"a","type":"X"}"#,
    );
    assert_eq!(rule_paths(&reader, &writer, Effect::Breaking), ["TYPE_MISMATCH /fields/0/type/fields/0/type"]);
}

#[test]
fn string_and_fixed_uuids_are_incompatible() {
    let text = r#"{"type":"string","logicalType":"uuid"}"#;
    let bytes = r#"{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}"#;
    assert_eq!(rule_paths(bytes, text, Effect::Breaking), ["TYPE_MISMATCH /"]);
    assert_eq!(rule_paths(text, bytes, Effect::Breaking), ["TYPE_MISMATCH /"]);
}

#[test]
fn names_are_matched_by_alias_and_without_namespace() {
    let reader = r#"{"type":"record","name":"new.New","aliases":["old.Old"],"fields":[]}"#;
    let writer = r#"{"type":"record","name":"old.Old","fields":[]}"#;
    assert!(differences(reader, writer).is_empty());
    assert_eq!(rule_paths(writer, reader, Effect::Breaking), ["NAME_MISMATCH /name"]);
    let moved = r#"{"type":"record","name":"other.Old","fields":[]}"#;
    assert_eq!(rule_paths(moved, writer, Effect::Risky), ["NAMESPACE_CHANGED /name"]);
}

#[test]
fn percent_signs_in_names_reach_the_message_verbatim() {
    let lenient = |text: &str| Document::parse(&Source::new(Format::Avro, text), Strictness::Lenient).document.unwrap();
    let reader = lenient(&record("R", r#"{"name":"100%s%d","type":"int"}"#));
    let differences = compare(&reader, &lenient(&record("R", "")), Policy::Strict).unwrap();
    assert!(differences[0].message.contains("The field '100%s%d' at path '/fields/0' in the new schema"));
}

#[test]
fn roles_change_with_the_direction() {
    use crate::compatibility::{Level, Older, check};
    let old = document(&record("R", r#"{"name":"a","type":"int"}"#));
    let new = document(&record("R", ""));
    let report = check(&new, &[Older { version: 1, document: &old }], Level::Full, Policy::Strict);
    assert_eq!(report.failures.len(), 1);
    let message = &report.failures[0].differences[0].message;
    assert!(message.contains("in the old schema has no default value and is missing in the new schema"), "{message}");
}

#[test]
fn differences_have_spans_in_both_schemas() {
    let reader = record("R", r#"{"name":"a","type":["null", "int"]}"#);
    let writer = record("R", r#"{"name":"a","type":["null", "string"]}"#);
    let found = differences(&reader, &writer).remove(0);
    assert_eq!(&reader[found.reader.unwrap().span.range()], r#"["null", "int"]"#);
    assert_eq!(&writer[found.writer.unwrap().span.range()], r#""string""#);
    assert_eq!(found.what, "no branch of the union reads `string`");
}

/// Java accepts each of these pairs, but each has one hazard.
#[test]
fn hazards_are_reported() {
    let decimal = |scale: u8| format!(r#"{{"type":"bytes","logicalType":"decimal","precision":9,"scale":{scale}}}"#);
    let cases = [
        (decimal(2), decimal(3), "DECIMAL_CHANGED /"),
        (
            r#"{"type":"long","logicalType":"timestamp-micros"}"#.to_owned(),
            r#"{"type":"long","logicalType":"timestamp-millis"}"#.to_owned(),
            "LOGICAL_TYPE_CHANGED /",
        ),
        (
            r#"{"type":"long","logicalType":"timestamp-micros"}"#.to_owned(),
            r#""long""#.to_owned(),
            "LOGICAL_TYPE_CHANGED /",
        ),
        (
            r#"{"type":"enum","name":"E","symbols":["A","B"]}"#.to_owned(),
            r#"{"type":"enum","name":"E","symbols":["A"]}"#.to_owned(),
            "ENUM_SYMBOL_WITHOUT_DEFAULT /symbols",
        ),
        (
            r#"{"type":"enum","name":"E","symbols":["B","A"]}"#.to_owned(),
            r#"{"type":"enum","name":"E","symbols":["A","B"]}"#.to_owned(),
            "ENUM_SYMBOLS_REORDERED /symbols",
        ),
        (
            record("R", r#"{"name":"order_id","type":"int","default":0}"#),
            record("R", r#"{"name":"orderId","type":"int"}"#),
            "FIELD_RENAMED /fields/0",
        ),
        (
            record("R", r#"{"name":"a","type":"int","default":0}"#),
            record("R", r#"{"name":"a","type":"int","default":1}"#),
            "DEFAULT_CHANGED /fields/0",
        ),
        (
            record("R", r#"{"name":"a","type":["int","null"],"default":null}"#),
            record("R", r#"{"name":"a","type":["null","int"],"default":null}"#),
            "UNION_FIRST_BRANCH_CHANGED /fields/0",
        ),
        (r#""double""#.to_owned(), r#""long""#.to_owned(), "LOSSY_PROMOTION /"),
        (r#""string""#.to_owned(), r#""bytes""#.to_owned(), "BYTES_READ_AS_STRING /"),
    ];
    for (reader, writer, expected) in cases {
        assert_eq!(rule_paths(&reader, &writer, Effect::Breaking), [""; 0], "{reader} {writer}");
        assert_eq!(rule_paths(&reader, &writer, Effect::Risky), [expected], "{reader} {writer}");
        assert!(differences(&reader, &reader).is_empty(), "{reader}");
    }
}

#[test]
fn a_long_chain_of_records_does_not_overflow_the_stack() {
    let chain = |last: &str| {
        let records = (0..5_000).map(|index| {
            let next = if index == 4_999 { last.to_owned() } else { format!("R{}", index + 1) };
            let record = format!(r#"{{"type":"record","name":"R{index}","fields":[{{"name":"f","type":"{next}"}}]}}"#);
            format!(r#"{{"name":"f{index}","type":{record}}}"#)
        });
        record("Root", &records.collect::<Vec<_>>().join(","))
    };
    let (reader, writer) = (document(&chain("int")), document(&chain("string")));
    let found = compare(&reader, &writer, Policy::Strict).unwrap();
    assert_eq!(found.len(), 1);
    assert!(found[0].path.len() > 50_000);
    assert!(reader.canonical().len() > 200_000);
}

#[test]
fn mutually_recursive_records_are_compared_in_bounded_time() {
    let text = |kind: &str| {
        let names: Vec<String> = (0..12).map(|index| format!("\"R{index}\"")).collect();
        let all = names.join(",");
        let records = names.iter().map(|name| {
            format!(r#"{{"type":"record","name":{name},"fields":[{{"name":"x","type":["{kind}",{all}]}},{{"name":"y","type":["{kind}",{all}]}}]}}"#)
        });
        format!("[{}]", records.collect::<Vec<_>>().join(","))
    };
    assert!(!compare(&document(&text("int")), &document(&text("string")), Policy::Strict).unwrap().is_empty());
}

#[test]
fn exceeding_the_step_limit_is_reported() {
    let text = |kind: &str| {
        let records = (0..400).map(|index| {
            format!(r#"{{"type":"record","name":"R{index}","fields":[{{"name":"{kind}","type":"int"}}]}}"#)
        });
        format!("[{}]", records.collect::<Vec<_>>().join(","))
    };
    assert_eq!(rule_paths(&text("a"), &text("b"), Effect::Breaking), ["TOO_LARGE_TO_COMPARE /"]);
}

/// Every branch of one union is tried against every branch of the other, and those trials count towards the limit.
#[test]
fn unions_of_large_types_stop_at_the_step_limit() {
    let members = |kind: &str, side: &str| {
        (0..400)
            .map(move |n| match kind {
                "enum" => format!("\"{side}{n}\""),
                _ => format!(r#"{{"name":"{side}{n}","type":"int"}}"#),
            })
            .collect::<Vec<_>>()
            .join(",")
    };
    for (kind, key) in [("enum", "symbols"), ("record", "fields")] {
        let text = |side: &str| {
            let branch =
                |n: usize| format!(r#"{{"type":"{kind}","name":"{side}{n}","{key}":[{}]}}"#, members(kind, side));
            format!("[{}]", (0..300).map(branch).collect::<Vec<_>>().join(","))
        };
        let found = differences(&text("A"), &text("B"));
        assert_eq!(found.iter().map(|found| found.rule.name).collect::<Vec<_>>(), ["TOO_LARGE_TO_COMPARE"], "{kind}");
    }
}

/// Builds a schema from a fragment.
type Template = fn(&str) -> String;

#[test]
fn a_change_inside_a_union_branch_is_reported_as_the_reason() {
    let address = |fields: &str| record("lab.Address", fields);
    let (city, zip) = (r#"{"name":"city","type":"string"}"#, r#"{"name":"zip","type":"string"}"#);
    let (old, new) = (address(city), address(&format!("{city},{zip}")));
    let missing = "field `zip` of record `lab.Address` is not in the data and has no default";
    let optional = |schema: &str| format!(r#"["null",{schema}]"#);
    let array = |schema: &str| format!(r#"{{"type":"array","items":{schema}}}"#);
    let map = |schema: &str| format!(r#"{{"type":"map","values":{schema}}}"#);
    let cases: [(Template, &str, &str, &str); 4] = [
        (str::to_owned, &new, &old, missing),
        (
            |fixed| fixed.to_owned(),
            r#"{"type":"fixed","name":"F","size":2}"#,
            r#"{"type":"fixed","name":"F","size":3}"#,
            "fixed `F` has 2 bytes and had 3",
        ),
        (
            |symbols| format!(r#"{{"type":"enum","name":"K","symbols":[{symbols}]}}"#),
            r#""A""#,
            r#""A","B""#,
            "enum `K` lacks the symbol `B`",
        ),
        (
            |items| format!(r#"{{"type":"array","items":"{items}"}}"#),
            "int",
            "string",
            "`string` cannot be read as `int`",
        ),
    ];
    for (schema, new, old, expected) in cases {
        let (new, old) = (schema(new), schema(old));
        let wrapped: [&dyn Fn(&str) -> String; 5] = [
            &optional,
            &|schema| record("R", &format!(r#"{{"name":"home","type":{}}}"#, optional(schema))),
            &|schema| optional(&array(&optional(schema))),
            &|schema| optional(&map(&array(&optional(schema)))),
            &|schema| {
                format!(
                    r#"["null",{},"int"]"#,
                    record("Outer", &format!(r#"{{"name":"i","type":{}}}"#, optional(schema)))
                )
            },
        ];
        for wrap in wrapped {
            let found = differences(&wrap(&new), &wrap(&old));
            let breaking: Vec<_> = found.iter().filter(|found| found.effect == Effect::Breaking).collect();
            let rule_paths: Vec<_> = breaking.iter().map(|found| (found.rule.name, found.what.as_str())).collect();
            assert_eq!(rule_paths, [("MISSING_UNION_BRANCH", expected)], "{}", wrap(&new));
        }
    }
}

#[test]
fn a_forward_reason_describes_the_new_schema() {
    use crate::compatibility::{Direction, differences};
    let text = |symbols: &str| format!(r#"["null",{{"type":"enum","name":"K","symbols":[{symbols}]}}]"#);
    let (old, new) = (document(&text(r#""A""#)), document(&text(r#""A","B""#)));
    let found = differences(&new, &old, Direction::Forward, Policy::Strict).unwrap();
    assert_eq!(found[0].what, "enum `K` has the new symbol `B`, and the old schema has no enum default");
    assert!(found[0].suggestion(Direction::Forward).starts_with("leave out `B` until every reader"), "{found:?}");
}

#[test]
fn further_reasons_are_counted_and_a_removed_branch_has_no_reason() {
    let field = |name: &str| format!(r#"{{"name":"{name}","type":"int"}}"#);
    let text = |fields: &[&str]| {
        let fields: Vec<_> = fields.iter().map(|name| field(name)).collect();
        format!(r#"["null",{}]"#, record("A", &fields.join(",")))
    };
    let what = |reader: &str, writer: &str| differences(reader, writer).remove(0).what;
    assert!(what(&text(&["x", "y", "z"]), &text(&[])).ends_with(", and the same type has 2 other differences"));
    assert_eq!(what(r#"["null"]"#, &text(&[])), "no branch of the union reads `A`");
    assert_eq!(what(r#"["null",{"type":"array","items":"int"}]"#, &text(&[])), "no branch of the union reads `A`");
}

#[test]
fn nested_unions_report_the_innermost_reason() {
    let chain = |last: &str| {
        let records = (0..500).map(|index| {
            let next = if index == 499 { last.to_owned() } else { format!(r#"["null","R{}"]"#, index + 1) };
            let schema = record(&format!("R{index}"), &format!(r#"{{"name":"f","type":{next}}}"#));
            format!(r#"{{"name":"f{index}","type":{schema}}}"#)
        });
        record("Root", &records.collect::<Vec<_>>().join(","))
    };
    let found = differences(&chain("\"int\""), &chain("\"string\""));
    assert_eq!(found[0].what, "`string` cannot be read as `int`");
}
