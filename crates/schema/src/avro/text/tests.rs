//! Tests that serialization preserves every attribute, and that equivalent schemas have the same text.

use crate::avro::{File, Schemas, parse};
use crate::{Document, Format, Referenced, Severity, Source, Strictness};

fn schemas(files: &[(&str, &str)]) -> Schemas {
    let files: Vec<File<'_>> = files.iter().map(|(name, text)| File { name, text }).collect();
    let parsed = parse(&files);
    assert!(parsed.findings.iter().all(|finding| finding.severity < Severity::Error), "{:#?}", parsed.findings);
    parsed.schemas
}

/// The text that would be registered for the first file.
fn registered(files: &[(&str, &str)]) -> String {
    let schemas = schemas(files);
    schemas.self_contained(schemas.root(0).expect("the file has a root"))
}

#[test]
fn attributes_are_kept_at_every_depth() {
    let text = concat!(
        r#"{"type":"record","name":"Person","namespace":"lab","fields":["#,
        r#"{"name":"mail","type":{"type":"string","avro.java.string":"String"},"order":"ignore","confluent:tags":["PII"]},"#,
        r#"{"name":"iban","type":["null",{"type":"string","logicalType":"iban","length":34}],"default":null},"#,
        r#"{"name":"lines","type":{"type":"array","items":{"type":"record","name":"Line","fields":["#,
        r#"{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"connect.parameters":{"scale":"0"}}}"#,
        r#"],"owner":"shop"},"java-class":"java.util.List"}},"#,
        r#"{"name":"kind","type":{"type":"map","values":{"type":"enum","name":"Kind","symbols":["A"],"pii":false},"k":1}},"#,
        r#"{"name":"hash","type":{"type":"fixed","name":"Hash","size":16,"unit":null}}"#,
        r#"],"connect.name":"lab.Person"}"#
    );
    assert_eq!(registered(&[("person.avsc", text)]), text);
}

#[test]
fn inlined_types_from_other_files_keep_their_attributes() {
    let line = r#"{"type":"record","name":"lab.Line","fields":[{"name":"a","type":"int","pii":true}],"owner":"shop"}"#;
    let idl = "namespace lab; @owner(\"me\") record Order { Line @pii(true) line; array<@k(1) string> @order(\"ignore\") tags; }";
    assert_eq!(
        registered(&[("order.avdl", idl), ("line.avsc", line)]),
        concat!(
            r#"{"type":"record","name":"Order","namespace":"lab","fields":[{"name":"line","type":{"type":"record","name":"#,
            r#""Line","fields":[{"name":"a","type":"int","pii":true}],"owner":"shop"},"pii":true},{"name":"tags","type":"#,
            r#"{"type":"array","items":{"type":"string","k":1}},"order":"ignore"}],"owner":"me"}"#
        )
    );
}

#[test]
fn attributes_of_ten_megabytes_are_kept() {
    let notes = "x".repeat(10 << 20);
    let text = format!(r#"{{"type":"record","name":"R","fields":[],"notes":"{notes}"}}"#);
    assert_eq!(registered(&[("r.avsc", &text)]).len(), text.len());
}

#[test]
fn attributes_that_parsers_drop_are_reported() {
    let messages = |text: &str| -> Vec<String> {
        let parsed = parse(&[File { name: "r.avsc", text }]);
        parsed.findings.iter().map(|finding| format!("{}: {}", finding.code, finding.message)).collect()
    };
    let field = |schema: &str| format!(r#"{{"type":"record","name":"R","fields":[{{"name":"a","type":{schema}}}]}}"#);
    assert_eq!(
        messages(&field(r#"{"type":"string","size":36}"#)),
        ["schema::ignored-attribute: `size` has no effect beside the type `string`"]
    );
    assert_eq!(
        messages(r#"{"type":"record","name":"R","fields":[],"items":"x"}"#),
        ["schema::ignored-attribute: `items` has no effect beside the type `record`"]
    );
    let twice = r#"["null",{"type":"int","name":"x"},{"type":"long","name":"y"}]"#;
    assert_eq!(messages(&field(twice)).len(), 1, "once for each name");
    assert_eq!(messages(&field(r#"{"type":"string","length":36}"#)), [""; 0]);
    // An attribute that Avro does interpret must have a valid value.
    let order = r#"{"type":"record","name":"R","fields":[{"name":"a","type":"int","order":"customer"}]}"#;
    assert!(
        messages(order)[0].starts_with("schema::attribute-type: the `order` of a field must be"),
        "{:?}",
        messages(order)
    );
}

fn document(text: &str, references: &[&str]) -> Document {
    let referenced =
        |text: &&str| Referenced { name: "r".into(), subject: "r".into(), version: 1, text: (*text).into() };
    let references = references.iter().map(referenced).collect();
    let source = Source { references, ..Source::new(Format::Avro, text) };
    let parsed = Document::parse(&source, Strictness::Strict);
    parsed.document.unwrap_or_else(|| panic!("{:#?}", parsed.findings))
}

fn record(rest: &str) -> String {
    format!(r#"{{"type":"record","name":"a.R",{rest}}}"#)
}

#[test]
fn schemas_that_are_equal_in_avro_are_equivalent() {
    let decimal =
        |attributes: &str| record(&format!(r#""fields":[{{"name":"x","type":{{"type":"bytes",{attributes}}}}}]"#));
    let cases = [
        (record(r#""fields":[],"a":1,"b":{"c":[1],"d":2.50}"#), record(r#""b":{"d":2.5,"c":[1]},"a":1,"fields":[]"#)),
        (
            decimal(r#""logicalType":"decimal","precision":9,"scale":2"#),
            decimal(r#""scale":2,"precision":9,"logicalType":"decimal""#),
        ),
        (record(r#""fields":[],"aliases":["A","b.B"]"#), record(r#""fields":[],"aliases":["b.B","a.A"]"#)),
        (
            record(r#""fields":[{"name":"x","type":{"type":"map","values":"int"},"default":{"p":1,"q":2}}]"#),
            record(
                r#""fields":[{"default":{"q":2,"p":1},"type":{"type":"map","values":"int"},"name":"x","order":"ASCENDING"}]"#,
            ),
        ),
        (
            record(r#""fields":[{"name":"x","type":"a.R"}]"#).replace("\"a.R\"}]", "[\"null\",\"a.R\"]}]"),
            r#"{"type":"record","namespace":"a","name":"R","fields":[{"name":"x","type":["null","R"]}]}"#.to_owned(),
        ),
    ];
    for (left, right) in cases {
        assert!(document(&left, &[]).is_equivalent(&document(&right, &[])), "{left}\n{right}");
    }
}

#[test]
fn schemas_with_different_names_or_attributes_are_not_equivalent() {
    let field = |rest: &str| record(&format!(r#""fields":[{{"name":"x","type":"double"{rest}}}]"#));
    let all = [
        field(""),
        field(r#","default":1"#),
        field(r#","default":1.0"#),
        field(r#","doc":"""#),
        field(r#","pii":true"#),
        field(r#","pii":"true""#),
        field(r#","pii":[1,2]"#),
        field(r#","pii":[2,1]"#),
        field(r#","order":"ignore""#),
        field(r#","aliases":["y"]"#),
        field("").replace("a.R", "b.R"),
        field("").replace("a.R", "R"),
    ];
    let documents: Vec<_> = all.iter().map(|text| document(text, &[])).collect();
    for (position, one) in documents.iter().enumerate() {
        let same: Vec<_> = documents.iter().map(|other| one.is_equivalent(other)).collect();
        assert_eq!(same.iter().filter(|same| **same).count(), 1, "{}", all[position]);
    }
}

#[test]
fn a_referenced_type_is_equivalent_to_an_inlined_one() {
    let line = r#"{"type":"record","name":"a.Line","fields":[],"owner":"me"}"#;
    let parts = document(&record(r#""fields":[{"name":"x","type":"Line"}]"#), &[line]);
    let whole = record(&format!(r#""fields":[{{"name":"x","type":{line}}}]"#));
    assert!(parts.is_equivalent(&document(&whole, &[])));
    assert!(!parts.is_equivalent(&document(&whole.replace("\"me\"", "\"you\""), &[])));
}
