//! Tests of framed records with known, foreign and unknown schema ids, and with malformed framing.

use super::*;

const CONTRACTS: &[Contract] =
    &[Contract::avro("a.R", r#"{"type":"record","name":"R","namespace":"a","fields":[{"name":"x","type":"long"}]}"#)];

/// Two messages of one file, an Avro record and a JSON Schema.
const SEVERAL: &[Contract] = &[
    CONTRACTS[0],
    Contract { format: SchemaFormat::Protobuf, name: "p.First", text: PROTO, indexes: &[0], ..CONTRACTS[0] },
    Contract { format: SchemaFormat::Protobuf, name: "p.Second", text: PROTO, indexes: &[1], ..CONTRACTS[0] },
    Contract { format: SchemaFormat::Json, name: "Click", text: r#"{"title":"Click"}"#, ..CONTRACTS[0] },
];

const PROTO: &str = "syntax = \"proto3\"; package p; message First {} message Second {}";

fn subject() -> SideSchemas {
    let subject = SideSchemas::new("t-value".to_owned(), CONTRACTS, &[]);
    subject.set_id(0, 7);
    subject
}

fn several() -> SideSchemas {
    let subjects = ["a.R", "p.First", "p.Second", "Click"];
    let several = SideSchemas::new("t-value".to_owned(), SEVERAL, &subjects);
    assert!(several.registered().iter().map(|registered| &registered.subject).eq(subjects));
    several.set_id(0, 1);
    several.set_id(1, 2);
    several.set_id(2, 2);
    several.set_id(3, 3);
    several
}

fn read(subject: &SideSchemas, payload: &[u8]) -> Result<Vec<u8>, Undecodable> {
    subject.read_frame(payload, |_, body| Ok(body.to_vec()))
}

fn numbered(subject: &SideSchemas, payload: &[u8]) -> Result<(usize, Vec<u8>), Undecodable> {
    subject.read_frame(payload, |number, body| Ok((number, body.to_vec())))
}

fn writer(text: &str) -> WriterSchema {
    WriterSchema { references: Vec::new(), text: text.to_owned(), kind: "AVRO".to_owned() }
}

#[test]
fn framed_records_round_trip() {
    let subject = subject();
    let mut payload = Vec::new();
    subject.write_frame(0, &mut payload);
    payload.extend_from_slice(b"body");
    assert_eq!(payload[..5], [0, 0, 0, 0, 7]);
    assert_eq!(read(&subject, &payload).unwrap(), b"body");
}

#[test]
fn reports_unframed_records() {
    let message = |payload: &[u8]| read(&subject(), payload).unwrap_err().to_string();
    assert!(message(b"").ends_with("found 0 bytes"));
    assert!(message(&[0, 0, 0, 7]).ends_with("found 4 bytes"));
    assert!(message(b"{\"x\":1}").ends_with("found first byte 0x7b"));
}

#[test]
fn fetches_each_schema_id_once() {
    let subject = subject();
    let payload = [0, 0, 0, 0, 9, 2];
    assert!(matches!(read(&subject, &payload), Err(Undecodable::UnknownId(9))));
    subject.cache_mapping(9, SchemaMapping::of(&subject, &writer(CONTRACTS[0].text)));
    assert_eq!(read(&subject, &payload).unwrap(), [2]);
}

#[test]
fn resolves_another_writers_schema() {
    let subject = subject();
    let text = r#"{"type":"record","name":"R","fields":[{"name":"y","type":"string"},{"name":"x","type":"int"}]}"#;
    subject.cache_mapping(9, SchemaMapping::of(&subject, &writer(text)));
    assert_eq!(read(&subject, &[0, 0, 0, 0, 9, 0, 4]).unwrap(), [4]);
    assert!(matches!(read(&subject, &[0, 0, 0, 0, 9, 0]), Err(Undecodable::Transcode { id: 9, .. })));
}

#[test]
fn rejects_an_incompatible_schema_and_names_both_schemas() {
    let subject = subject();
    subject.cache_mapping(9, SchemaMapping::of(&subject, &writer(r#""string""#)));
    let refused = read(&subject, &[0, 0, 0, 0, 9]).unwrap_err();
    assert_eq!(refused.to_string(), "schema id 9 cannot be read as the Avro record `a.R`");
    subject.cache_mapping(10, SchemaMapping::unregistered());
    assert_eq!(read(&subject, &[0, 0, 0, 0, 10]).unwrap_err().to_string(), "the registry has no schema with id 10");
    let protobuf = WriterSchema { kind: "PROTOBUF".to_owned(), ..writer("syntax = \"proto3\";") };
    let mapping = SchemaMapping::of(&subject, &protobuf).to_string();
    assert_eq!(mapping, "it cannot be read: PROTOBUF does not match the Avro record `a.R`");
}

#[test]
fn retries_an_id_that_the_registry_did_not_have() {
    let subject = subject();
    let payload = [0, 0, 0, 0, 9, 2];
    subject.cache_mapping(9, SchemaMapping::unregistered());
    assert!(matches!(read(&subject, &payload), Err(Undecodable::UnregisteredId(9))));
    subject.cache_mapping(9, SchemaMapping::Unregistered { expires_at: Instant::now() });
    assert!(matches!(read(&subject, &payload), Err(Undecodable::UnknownId(9))));
    subject.cache_mapping(9, SchemaMapping::of(&subject, &writer(CONTRACTS[0].text)));
    assert_eq!(read(&subject, &payload).unwrap(), [2]);
}

#[test]
fn caches_a_bounded_number_of_unknown_ids() {
    let subject = subject();
    (100..5000).for_each(|id| subject.cache_mapping(id, SchemaMapping::unregistered()));
    assert!(subject.readings.read().unwrap().len() <= MAX_UNREGISTERED + 1);
    assert_eq!(read(&subject, &[0, 0, 0, 0, 7, 2]).unwrap(), [2]);
    assert!(subject.readings.read().unwrap().contains_key(&7));
}

#[test]
fn frames_each_of_several_schemas_with_its_id_and_a_message_with_its_indexes() {
    let several = several();
    let expected: [&[u8]; 4] = [&[0, 0, 0, 0, 1], &[0, 0, 0, 0, 2, 0], &[0, 0, 0, 0, 2, 2, 2], &[0, 0, 0, 0, 3]];
    for (number, expected) in expected.into_iter().enumerate() {
        let mut payload = Vec::new();
        several.write_frame(number, &mut payload);
        assert_eq!(payload, expected);
        payload.extend_from_slice(b"body");
        assert_eq!(numbered(&several, &payload).unwrap(), (number, b"body".to_vec()));
    }
    // The first message, encoded as a count and an index instead of a single zero.
    assert_eq!(numbered(&several, &[0, 0, 0, 0, 2, 2, 0, 9]).unwrap(), (1, vec![9]));
}

#[test]
fn matches_messages_of_another_version_by_name() {
    let several = several();
    let text = "syntax = \"proto3\"; package p; message New {} message Second {} message First {}".to_owned();
    let writer = WriterSchema { references: Vec::new(), text, kind: "PROTOBUF".to_owned() };
    several.cache_mapping(9, SchemaMapping::of(&several, &writer));
    assert_eq!(numbered(&several, &[0, 0, 0, 0, 9, 2, 2, 5]).unwrap(), (2, vec![5]));
    assert_eq!(numbered(&several, &[0, 0, 0, 0, 9, 2, 4, 5]).unwrap(), (1, vec![5]));
    let message = |payload: &[u8]| numbered(&several, payload).unwrap_err().to_string();
    assert!(message(&[0, 0, 0, 0, 9, 0]).starts_with("it is `p.New` of schema id 9, not the Avro record `a.R`, "));
    assert!(message(&[0, 0, 0, 0, 9, 2, 8]).starts_with("it is message [4] of schema id 9, not "));
    assert!(message(&[0, 0, 0, 0, 9, 2]).starts_with("the message indexes after schema id 9 are truncated"));
}

#[test]
fn matches_schemas_of_other_versions_by_record_name() {
    let several = several();
    let json = |text: &str| WriterSchema { kind: "JSON".to_owned(), ..writer(text) };
    several.cache_mapping(10, SchemaMapping::of(&several, &json(r#"{"title":"Click","type":"object"}"#)));
    assert_eq!(numbered(&several, &[0, 0, 0, 0, 10, b'1']).unwrap(), (3, b"1".to_vec()));
    let text = r#"{"type":"record","name":"a.R","fields":[{"name":"x","type":"int"}]}"#;
    several.cache_mapping(11, SchemaMapping::of(&several, &writer(text)));
    assert_eq!(numbered(&several, &[0, 0, 0, 0, 11, 4]).unwrap(), (0, vec![4]));
    let other = SchemaMapping::of(&several, &json(r#"{"title":"Tap"}"#)).to_string();
    assert!(other.starts_with("it cannot be read: JSON `Tap` does not match the Avro record `a.R`, "), "{other}");
}

/// A mock registry whose subject `pinned` pins id 40: a Protobuf file with the messages of `PROTO` in reverse order.
async fn pinning_registry() -> crate::schema::registry::Registry {
    use axum::http::{StatusCode, Uri};
    use serde_json::json;

    let handler = |uri: Uri| async move {
        let schema = match uri.path() {
            "/subjects/pinned/versions/latest" => {
                r#"{"type":"record","name":"TopologyPartitioning1","fields":[{"name":"schema_id","type":"long","default":40}]}"#
            }
            "/subjects/foreign/versions/latest" => r#""string""#,
            "/schemas/ids/40" => "syntax = \"proto3\"; package p; message Second {} message First {}",
            _ => return (StatusCode::NOT_FOUND, json!({ "error_code": 40401 }).to_string()),
        };
        (StatusCode::OK, json!({ "schema": schema }).to_string())
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    crate::schema::registry::Registry::new(Some(&crate::service::settings::RegistrySettings {
        url,
        ..Default::default()
    }))
}

#[tokio::test]
async fn keys_stay_in_the_partitions_of_their_pinned_id() {
    use crate::librdkafka::partitions::partition_of;

    let (registry, keys) = (pinning_registry().await, several());
    let partitioning = Partitioning::new(&["pinned", "absent", "pinned", "foreign"], Partitioner::Murmur2);
    for number in 0..3 {
        partitioning.look_up(&keys, number, &registry).await.unwrap();
    }
    assert!(partitioning.look_up(&keys, 3, &registry).await.unwrap_err().is_permanent());
    partitioning.set_partitions(1000);
    // The framing that is hashed for each schema. The second schema has no pin.
    let placed: [&[u8]; 3] = [&[0, 0, 0, 0, 40], &[0, 0, 0, 0, 2, 0], &[0, 0, 0, 0, 40, 0]];
    for (number, frame) in placed.into_iter().enumerate() {
        let mut key = Vec::new();
        keys.write_frame(number, &mut key);
        key.extend(b"tea");
        assert_eq!(partitioning.partition(Some(&key)), Some(partition_of(&[frame, b"tea"].concat(), 1000)), "{number}");
    }
}
