//! Tests of the serialization of records.

use super::*;
use crate::core::content::{Content, Contract, Reference, SchemaType};

fn subject(name: &str) -> Subject {
    name.parse().unwrap()
}

fn schema(references: Vec<Reference>, contract: Contract) -> Record {
    let content = Content::new(SchemaType::named(None), r#""string""#, references, contract);
    let value = SchemaValue { id: SchemaId::FIRST, content: Arc::new(content), deleted: true };
    Record::Schema { subject: subject("s"), version: Version::FIRST, value: Some(value) }
}

#[test]
fn serialization_matches_confluent_byte_for_byte() {
    let scoped = Scope::Subject(subject("s"));
    let version = Version::FIRST;
    let id = |number: i64| SchemaId::try_from(number).unwrap();
    let cases = [
        (
            Record::Schema { subject: subject("s"), version, value: None },
            r#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#,
            None,
        ),
        (
            Record::Config { scope: scoped.clone(), value: Some(Box::default()) },
            r#"{"keytype":"CONFIG","subject":"s","magic":0}"#,
            Some(r#"{"subject":"s"}"#),
        ),
        (Record::Config { scope: Scope::Global, value: None }, r#"{"keytype":"CONFIG","magic":0}"#, None),
        (
            Record::Mode { scope: scoped.clone(), mode: Some(Mode::Import) },
            r#"{"keytype":"MODE","subject":"s","magic":0}"#,
            Some(r#"{"subject":"s","mode":"IMPORT"}"#),
        ),
        (
            Record::Mode { scope: Scope::Global, mode: Some(Mode::ReadOnly) },
            r#"{"keytype":"MODE","magic":0}"#,
            Some(r#"{"mode":"READONLY"}"#),
        ),
        (
            Record::DeleteSubject { subject: subject("s"), up_to: version },
            r#"{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}"#,
            Some(r#"{"subject":"s","version":1}"#),
        ),
        (
            Record::ClearSubject { scope: scoped },
            r#"{"keytype":"CLEAR_SUBJECT","subject":"s","magic":0}"#,
            Some(r#"{"subject":"s"}"#),
        ),
        (
            Record::Context { context: ".c".parse().unwrap(), exists: true },
            r#"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}"#,
            Some(r#"{"tenant":"default","context":".c"}"#),
        ),
        (Record::Noop, r#"{"keytype":"NOOP","magic":0}"#, None),
        (
            Record::HighestIds([(".".parse().unwrap(), id(3)), (".c".parse().unwrap(), id(7))].into()),
            r#"{"keytype":"NOOP", "magic":0}"#,
            Some(r#"{"highestIds":{".":3,".c":7}}"#),
        ),
    ];
    for (record, key, value) in cases {
        let encoded = record.encode().unwrap();
        assert_eq!(String::from_utf8(encoded.key.clone()).unwrap(), key);
        assert_eq!(encoded.value.clone().map(|bytes| String::from_utf8(bytes).unwrap()).as_deref(), value, "{key}");
        assert_eq!(record.is_tombstone(), value.is_none(), "{key}");
        assert_eq!(Record::parse(Some(&encoded.key), encoded.value.as_deref()).unwrap(), record);
    }
}

#[test]
fn schema_records_round_trip() {
    let reference = Reference { name: "a.B".into(), subject: "b".into(), version: 1 };
    let metadata = serde_json::from_str(r#"{"properties":{"k":"v"},"later":1}"#).unwrap();
    let record = schema(vec![reference], Contract { metadata: Some(metadata), rule_set: None });
    let encoded = record.encode().unwrap();
    let value = String::from_utf8(encoded.value.clone().unwrap()).unwrap();
    let (before, after) = value.split_once("\"md5\":\"").unwrap();
    assert_eq!(before, r#"{"subject":"s","version":1,"id":1,"#);
    assert_eq!(
        &after[26..],
        r#""schema":"\"string\"","schemaType":"AVRO","references":[{"name":"a.B","subject":"b","version":1}],"metadata":{"properties":{"k":"v"},"later":1},"deleted":true}"#
    );
    assert_eq!(Record::parse(Some(&encoded.key), encoded.value.as_deref()).unwrap(), record);
}

#[test]
fn hashes_references_as_confluent_does() {
    let reference = Reference { name: "a.B".into(), subject: "b".into(), version: 1 };
    let value = schema(vec![reference], Contract::default()).encode().unwrap().value.unwrap();
    assert!(String::from_utf8(value).unwrap().contains(r#""md5":"K1yTZ/8SUyotqHFcf2o59w==""#));
}

#[test]
fn keys_are_parsed_in_any_order_and_empty_values_are_tombstones() {
    let key = br#"{"subject":"s","version":1,"magic":1,"keytype":"SCHEMA","node":3,"seq":7}"#;
    let expected = Record::Schema { subject: subject("s"), version: Version::FIRST, value: None };
    assert_eq!(Record::parse(Some(key), Some(b"")).unwrap(), expected);
    assert_eq!(Record::parse(Some(key), None).unwrap(), expected);
    let old = br#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":0}"#;
    assert_eq!(Record::parse(Some(old), None).unwrap(), expected);
}

#[test]
fn config_values_may_omit_the_subject_and_have_unknown_fields() {
    let key = br#"{"keytype":"CONFIG","subject":"s","magic":0}"#;
    let record = Record::parse(Some(key), Some(br#"{"compatibilityLevel":"FULL","compatibilityLevels":1}"#)).unwrap();
    let Record::Config { scope, value: Some(config) } = record else { panic!("expected a configuration record") };
    assert_eq!((scope, config.level().as_str()), (Scope::Subject(subject("s")), "FULL"));
    assert!(config.other.contains_key("compatibilityLevels"));
}

#[test]
fn unknown_key_types_are_skipped() {
    for keytype in ["ASSOC", "KEK", "later"] {
        let key = format!(r#"{{"keytype":"{keytype}","tenant":"default","subject":"s","magic":5}}"#);
        assert_eq!(Record::parse(Some(key.as_bytes()), Some(b"{}")).unwrap(), Record::Unknown);
    }
}

#[test]
fn poison_records_get_specific_errors() {
    assert!(matches!(Record::parse(None, None), Err(RecordError::NoKey)));
    let error = |key: &str, value: &str| Record::parse(Some(key.as_bytes()), Some(value.as_bytes())).unwrap_err();
    let schema = r#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#;
    assert!(matches!(error("x", ""), RecordError::Key(_)));
    assert!(matches!(error("{}", ""), RecordError::Key(_)));
    assert!(matches!(error(schema, "[1"), RecordError::Value(_)));
    assert!(matches!(error(schema, r#"{"subject":"s","version":1,"id":0,"schema":""}"#), RecordError::Value(_)));
    assert!(matches!(error(r#"{"keytype":"SCHEMA","version":1,"magic":1}"#, ""), RecordError::MissingKeyField(_)));
    assert!(matches!(error(r#"{"keytype":"SCHEMA","subject":"s","magic":1}"#, ""), RecordError::MissingKeyField(_)));
    assert!(matches!(error(r#"{"keytype":"SCHEMA","subject":"s","version":0,"magic":1}"#, ""), RecordError::Number(_)));
    assert!(matches!(error(r#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":2}"#, ""), RecordError::Magic(2)));
    assert!(matches!(error(r#"{"keytype":"CONFIG","subject":"a\nb","magic":0}"#, "{}"), RecordError::Subject(_)));
    assert!(matches!(error(r#"{"keytype":"MODE","magic":0}"#, r#"{"mode":"X"}"#), RecordError::Mode(_)));
}
