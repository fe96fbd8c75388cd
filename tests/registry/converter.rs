//! Tests Rust's `schema_registry_converter`, unmodified, in all three formats: nested references, evolution, subject
//! name strategies and GUIDs. Every value passes through the cluster.

use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{Consumer as _, StreamConsumer};
use rdkafka::message::{Header, Headers as _, Message as _, OwnedHeaders, OwnedMessage};
use rdkafka::producer::{FutureProducer, FutureRecord};
use schema_registry_converter::async_impl::avro::{AvroDecoder, AvroEncoder};
use schema_registry_converter::async_impl::json::{JsonDecoder, JsonEncoder};
use schema_registry_converter::async_impl::proto_decoder::ProtoDecoder;
use schema_registry_converter::async_impl::proto_encoder::ProtoEncoder;
use schema_registry_converter::async_impl::schema_registry::{
    SrSettings, get_all_subjects, get_all_versions, get_schema_by_subject_and_version, is_compatible_schema,
};
use schema_registry_converter::prost_reflect;
use schema_registry_converter::schema_registry_common::{
    SchemaIdHeader, SchemaType, SubjectNameStrategy, SuppliedReference, SuppliedSchema,
};
use serde_json::{Value, json};
use topology_tests::admin::block_on;

use crate::clients::Target;

/// The timeout for every request to the cluster.
const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn run(target: &Target) {
    // Another test in this process may already have installed the provider.
    drop((*auth::internal::crypto_provider()).clone().install_default());
    block_on(async {
        avro(target).await;
        json_schema(target).await;
        protobuf(target).await;
        administration(target).await;
    });
}

/// The settings for a new client with an empty cache, as in another process.
fn settings(target: &Target) -> SrSettings {
    let mut builder = SrSettings::new_builder(target.url.clone());
    let mut http = reqwest::Client::builder();
    if let Some(credentials) = &target.credentials {
        builder.set_basic_authorization(&credentials.user, Some(&credentials.password));
        let pem = std::fs::read(&credentials.authority).expect("the CA certificate exists");
        http = http.tls_certs_only([reqwest::Certificate::from_pem(&pem).expect("a valid certificate")]);
    }
    builder.build_with(http).expect("the settings can be used")
}

fn by_topic(topic: &str, schema: &SuppliedSchema) -> SubjectNameStrategy {
    SubjectNameStrategy::TopicNameStrategyWithSchema(topic.to_owned(), false, schema.clone())
}

fn schema(name: &str, kind: SchemaType, text: impl Into<String>, references: &[SuppliedReference]) -> SuppliedSchema {
    SuppliedSchema::new(Some(name.to_owned()), kind, text.into()).with_references(references.to_vec())
}

fn reference(name: &str, text: impl Into<String>, references: &[SuppliedReference]) -> SuppliedReference {
    // For compatibility checks, this client puts the subject into the path without escaping it.
    let subject = format!("rust-{}", name.replace(['/', ':'], "-"));
    SuppliedReference::new(name.to_owned(), subject, text.into()).with_references(references.to_vec())
}

async fn avro(target: &Target) {
    let record = |name: &str, fields: Value| {
        json!({ "type": "record", "name": name, "namespace": "shop", "fields": fields }).to_string()
    };
    // This client resolves a reference by its simple name, within the namespace.
    let currency = record("Currency", json!([{ "name": "code", "type": "string" }]));
    let currency = reference("shop.Currency", currency, &[]);
    let price = record("Price", json!([{ "name": "in", "type": "Currency" }]));
    let price = [reference("shop.Price", price, &[currency])];
    let id = json!({ "name": "id", "type": "string" });
    let at = json!({ "name": "price", "type": "Price" });
    let note = json!({ "name": "note", "type": ["null", "string"], "default": null });
    let old = schema("shop.Order", SchemaType::Avro, record("Order", json!([id, at])), &price);
    let new = schema("shop.Order", SchemaType::Avro, record("Order", json!([id, at, note])), &price);

    let topic = topic(target, "rust-orders").await;
    let order = json!({ "id": "a", "price": { "in": { "code": "EUR" } } });
    let noted = json!({ "id": "b", "price": { "in": { "code": "EUR" } }, "note": "x" });
    for (schema, order) in [(&old, &order), (&new, &noted)] {
        let encoder = AvroEncoder::new(settings(target));
        let value = encoder.encode_struct(order, &by_topic(&topic, schema)).await.expect("the value encodes");
        send(target, &topic, value, None).await;
    }
    let decoder = AvroDecoder::new(settings(target));
    let mut read = Vec::new();
    for message in received(target, &topic, 2).await {
        let decoded = decoder.decode(message.payload()).await.expect("the value decodes");
        read.push(converter_avro::from_value::<Value>(&decoded.value).expect("the value converts to JSON"));
    }
    assert_eq!(read, [order.clone(), noted.clone()]);

    let latest = SubjectNameStrategy::TopicNameStrategy(topic.clone(), false);
    let encoder = AvroEncoder::new(settings(target));
    let value = encoder.encode_struct(&noted, &latest).await.expect("the latest version is found");
    assert_eq!(decoder.decode(Some(&value)).await.expect("the value decodes").name.expect("a name").name(), "Order");

    let required = json!({ "name": "n", "type": "int" });
    let incompatible = schema("shop.Order", SchemaType::Avro, record("Order", json!([id, at, required])), &price);
    assert_incompatible(target, &topic, incompatible.clone()).await;
    let refused = AvroEncoder::new(settings(target)).encode_struct(&order, &by_topic(&topic, &incompatible)).await;
    assert!(refused.is_err_and(|error| !error.retriable), "an incompatible schema is rejected");
    assert_eq!(
        get_all_versions(&settings(target), format!("{topic}-value")).await.expect("the subject exists"),
        [1, 2]
    );

    let (value, header) = AvroEncoder::new(settings(target))
        .encode_struct_with_header_id(&noted, &latest, false)
        .await
        .expect("the registry returns a GUID");
    let header_topic = self::topic(target, "rust-headed").await;
    send(target, &header_topic, value, Some(header)).await;
    let message = received(target, &header_topic, 1).await.remove(0);
    let headers = message.headers().expect("the record has a header");
    let guid = headers.get(0).value;
    let decoded = decoder.decode_with_header_id(guid, message.payload()).await.expect("the GUID is known");
    assert_eq!(converter_avro::from_value::<Value>(&decoded.value).expect("the value converts to JSON"), noted);
}

async fn json_schema(target: &Target) {
    let object = |id: &str, properties: Value, required: &[&str]| {
        let schema = "http://json-schema.org/draft-07/schema#";
        json!({ "$schema": schema, "$id": id, "type": "object", "properties": properties, "required": required,
            "additionalProperties": false })
        .to_string()
    };
    let country = object("http://shop/country", json!({ "code": { "type": "string" } }), &[]);
    let country = reference("http://shop/country", country, &[]);
    let location = object("http://shop/place", json!({ "in": { "$ref": "http://shop/country" } }), &[]);
    let at = [reference("http://shop/place", location, &[country])];
    let click = |more: Value, required: &[&str]| {
        let mut properties = json!({ "id": { "type": "string" }, "at": { "$ref": "http://shop/place" } });
        properties.as_object_mut().expect("an object").extend(more.as_object().cloned().unwrap_or_default());
        schema("Click", SchemaType::Json, object("http://shop/click", properties, required), &at)
    };
    let (old, new) = (click(json!({}), &["id"]), click(json!({ "n": { "type": "integer" } }), &["id"]));

    let topic = topic(target, "rust-clicks").await;
    let values = [
        json!({ "id": "a", "at": { "in": { "code": "DE" } } }),
        json!({ "id": "b", "at": { "in": { "code": "FR" } }, "n": 3 }),
    ];
    for (schema, value) in [&old, &new].into_iter().zip(&values) {
        let encoder = JsonEncoder::new(settings(target));
        let value = encoder.encode(value, by_topic(&topic, schema)).await.expect("the value encodes");
        send(target, &topic, value, None).await;
    }
    for (message, expected) in received(target, &topic, 2).await.iter().zip(&values) {
        // A decoder caches one schema for each `$id`, and both versions have the same `$id`.
        let decoder = JsonDecoder::new(settings(target));
        let decoded = decoder.decode(message.payload()).await.expect("the value decodes").expect("not a tombstone");
        assert_eq!(decoded.value, *expected);
        decoder.validate(&decoded.schema, &decoded.value).expect("the references resolve");
    }
    let wrong = json!({ "id": "a", "at": { "in": { "code": 5 } } });
    let refused = JsonEncoder::new(settings(target)).encode(&wrong, by_topic(&topic, &new)).await;
    assert!(refused.is_err(), "the referenced schema is validated");
    assert_incompatible(target, &topic, click(json!({ "n": { "type": "integer" } }), &["id", "n"])).await;
}

async fn protobuf(target: &Target) {
    let unit = r#"syntax = "proto3"; package shop; message Unit { string name = 1; }"#;
    let money = r#"syntax = "proto3"; package shop; import "rust/unit.proto";
        message Money { int64 cents = 1; Unit unit = 2; }"#;
    let money = [reference("rust/money.proto", money, &[reference("rust/unit.proto", unit, &[])])];
    let customer = |id: &str, more: &str| {
        let text = format!(
            r#"syntax = "proto3"; package shop; import "rust/money.proto"; import "google/protobuf/timestamp.proto";
            message Other {{}} message Customer {{ {id} id = 1; Money limit = 2; google.protobuf.Timestamp since = 3; {more} }}"#
        );
        schema("shop.Customer", SchemaType::Protobuf, text, &money)
    };
    let (old, new) = (customer("string", ""), customer("string", "string note = 4;"));

    let topic = topic(target, "rust-customers").await;
    let since = "1970-01-01T00:01:00Z";
    let values = [
        json!({ "id": "a", "limit": { "cents": "500", "unit": { "name": "EUR" } }, "since": since }),
        json!({ "id": "b", "limit": { "cents": "1" }, "since": since, "note": "n" }),
    ];
    for (schema, value) in [&old, &new].into_iter().zip(&values) {
        let encoder = ProtoEncoder::new(settings(target));
        let value = encoder.encode_json(value, "shop.Customer", &by_topic(&topic, schema)).await;
        send(target, &topic, value.expect("the value encodes"), None).await;
    }
    let decoder = ProtoDecoder::new(settings(target));
    for (message, expected) in received(target, &topic, 2).await.iter().zip(&values) {
        let decoded = decoder.decode(message.payload()).await.expect("the value decodes");
        let prost_reflect::Value::Message(decoded) = decoded else { panic!("{decoded:?} is a message") };
        assert_eq!(serde_json::to_value(decoded).expect("the message converts to JSON"), *expected);
    }
    assert_incompatible(target, &topic, customer("int64", "")).await;
}

async fn administration(target: &Target) {
    let settings = settings(target);
    let version =
        get_schema_by_subject_and_version(&settings, "rust-shop.Price", Some(1)).await.expect("the version exists");
    let references: Vec<_> =
        version.references.iter().map(|reference| (reference.name.as_str(), reference.version)).collect();
    assert_eq!((references, version.version), (vec![("shop.Currency", 1)], Some(1)));
    assert!(version.guid.is_some());
    let subjects = get_all_subjects(&settings).await.expect("the subjects are listed");
    assert!(subjects.iter().any(|subject| subject.ends_with("rust-rust-unit.proto")), "{subjects:?}");
    let by_record = SubjectNameStrategy::RecordNameStrategyWithSchema(schema(
        "rust a/b",
        SchemaType::Avro,
        r#"{"type":"record","name":"Odd","fields":[{"name":"id","type":"string"}]}"#,
        &[],
    ));
    let value = AvroEncoder::new(settings).encode_struct(json!({ "id": "x" }), &by_record).await;
    value.expect("a subject may have any name");
}

async fn assert_incompatible(target: &Target, topic: &str, incompatible: SuppliedSchema) {
    let response = is_compatible_schema(&settings(target), format!("{topic}-value"), incompatible).await;
    assert!(!response.expect("the registry responds"), "{topic}: the schema is incompatible");
}

async fn topic(target: &Target, name: &str) -> String {
    let admin: AdminClient<DefaultClientContext> = config(target).create().expect("a valid client config");
    let topic = NewTopic::new(name, 1, TopicReplication::Fixed(1));
    let created = admin.create_topics([&topic], &AdminOptions::new().request_timeout(Some(TIMEOUT))).await;
    created.expect("the cluster responds").remove(0).expect("the topic is new")
}

async fn send(target: &Target, topic: &str, value: Vec<u8>, header: Option<SchemaIdHeader>) {
    let producer: FutureProducer = config(target).create().expect("a valid client config");
    let record: FutureRecord<'_, (), _> = FutureRecord::to(topic).payload(&value);
    let record = match &header {
        Some(header) => record
            .headers(OwnedHeaders::new().insert(Header { key: header.name, value: Some(header.value.as_slice()) })),
        None => record,
    };
    producer.send(record, TIMEOUT).await.expect("the record is delivered");
}

async fn received(target: &Target, topic: &str, count: usize) -> Vec<OwnedMessage> {
    let mut config = config(target);
    config.set("group.id", topic).set("auto.offset.reset", "earliest").set("enable.auto.commit", "false");
    let consumer: StreamConsumer = config.create().expect("a valid client config");
    consumer.subscribe(&[topic]).expect("a valid name");
    let mut messages = Vec::new();
    while messages.len() < count {
        let message = tokio::time::timeout(TIMEOUT, consumer.recv()).await.expect("a record arrives in time");
        messages.push(message.expect("a record").detach());
    }
    messages
}

fn config(target: &Target) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &target.servers);
    config
}
