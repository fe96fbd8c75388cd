//! Renders an AsyncAPI 3 document: the topics, their schemas, and the services and connectors that use them.
//!
//! Internal topics are not part of the API, and are omitted.

mod security;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde_json::{Map, Value, json};
use topology::internal::ir::{
    Cluster, Connector, Environment, ExternalCluster, Granted, Payload, Registry, SchemaId, SchemaKind,
    SecurityProtocol, Service, Side, SubjectNameStrategy, Topic, TopicId, Topology,
};
use topology::name::GroupId;
use topology::source::FileId;
use topology::template::Template;
use topology::yaml::Document;

use crate::File;
use crate::service::substituted;

/// The version of the Kafka bindings.
const BINDING: &str = "0.5.0";

/// The syntax of the document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// `asyncapi.yaml`.
    Yaml,
    /// `asyncapi.json`.
    Json,
}

/// Renders the document, with `version` as its API version.
pub fn file(topology: &Topology, version: &str, format: Format) -> File {
    let document = document(topology, version);
    match format {
        Format::Yaml => File::new("asyncapi.yaml", Document::new(document).to_string()),
        Format::Json => File::new("asyncapi.json", format!("{document:#}\n")),
    }
}

fn document(topology: &Topology, version: &str) -> Value {
    let mut document = json!({
        "asyncapi": "3.0.0",
        "info": { "title": topology.name.value, "version": version },
        "defaultContentType": "application/octet-stream",
    });
    let (servers, logins) = servers(topology);
    if !servers.is_empty() {
        document["servers"] = servers.into();
    }
    document["channels"] =
        topology.topics().map(|(_, topic)| (topic.name.to_string(), channel(topology, topic))).collect();
    let of_services = topology.services.iter().flat_map(|service| operations(topology, service));
    let of_connectors = topology.existing_connectors().flat_map(|connector| connector_operations(topology, connector));
    document["operations"] = of_services.chain(of_connectors).chain(granted_operations(topology)).collect();
    let mut components = Map::new();
    let schemas: Map<String, Value> =
        used_schemas(topology).into_iter().map(|(id, name)| (name, schema(topology, id))).collect();
    if !schemas.is_empty() {
        components.insert("schemas".to_owned(), schemas.into());
    }
    if !logins.is_empty() {
        components.insert("securitySchemes".to_owned(), logins.into());
    }
    if !components.is_empty() {
        document["components"] = components.into();
    }
    document
}

/// The servers and security schemes. An external cluster is included only if it has every topic under the same name.
fn servers(topology: &Topology) -> (Map<String, Value>, Map<String, Value>) {
    let (mut servers, mut logins) = (Map::new(), Map::new());
    for environment in &topology.environments {
        let Cluster::External(cluster) = &environment.cluster else { continue };
        let other = topology.with_environment(Some(environment.name.as_str()));
        let has_topic = |(id, topic): (TopicId, &Topic)| other[id].exists && other[id].name == topic.name;
        if other.prefix() != topology.prefix() || !topology.topics().all(has_topic) {
            continue;
        }
        let scheme = security::scheme(environment);
        for (address, number) in cluster.bootstrap_servers.value.iter().zip(1..) {
            let name =
                if number == 1 { environment.name.to_string() } else { format!("{}-{number}", environment.name) };
            let mut server = server(environment, cluster, address);
            if let Some((name, scheme)) = &scheme {
                server["security"] = json!([{ "$ref": format!("#/components/securitySchemes/{name}") }]);
                logins.insert(name.clone(), scheme.clone());
            }
            servers.insert(name, server);
        }
    }
    (servers, logins)
}

fn server(environment: &Environment, cluster: &ExternalCluster, address: &str) -> Value {
    let is_encrypted = matches!(cluster.security.protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl);
    let protocol = if is_encrypted { "kafka-secure" } else { "kafka" };
    let address = Template::new(address, cluster.bootstrap_servers.location);
    let mut server = json!({ "host": substituted(&address, |name| format!("{{{name}}}")), "protocol": protocol });
    for name in address.variables() {
        server["variables"][name] = json!({ "description": format!("The value of the environment variable {name}.") });
    }
    if let Registry::External { url, .. } = &environment.registry {
        let template = Template::new(url.value.as_str(), url.location);
        if template.variables().next().is_some() {
            // A binding cannot use server variables, so the URL goes into the description.
            let url = substituted(&template, |name| format!("<{name}>"));
            server["description"] = format!("The schema registry is at `{url}`, from environment variables.").into();
            return server;
        }
        let registry = json!({
            "schemaRegistryUrl": url.value,
            "schemaRegistryVendor": "confluent",
            "bindingVersion": BINDING,
        });
        server["bindings"] = json!({ "kafka": registry });
    }
    server
}

fn channel(topology: &Topology, topic: &Topic) -> Value {
    let mut channel = json!({ "address": topic.name });
    if let Some(doc) = &topic.doc {
        channel["description"] = doc.as_str().into();
    }
    if let Some(owner) = &topic.owner {
        channel["tags"] = json!([{ "name": owner.value, "description": "The owner of the topic." }]);
    }
    channel["messages"] = messages(topology, topic).into();
    // The owner of an external topic decides its partitions and configuration.
    if topic.external.is_some() {
        return channel;
    }
    let mut binding = json!({ "partitions": topic.partitions.value });
    if let Some(count) = topic.replication_factor.value.count() {
        binding["replicas"] = count.get().into();
    }
    let settings = settings(topic);
    if !settings.is_empty() {
        binding["topicConfiguration"] = settings.into();
    }
    binding["bindingVersion"] = BINDING.into();
    channel["bindings"] = json!({ "kafka": binding });
    channel
}

/// The topic configs that the Kafka bindings define.
fn settings(topic: &Topic) -> Map<String, Value> {
    let setting = |name: &str| {
        let value = topic.config.get(name)?.value.as_str();
        let value = match name {
            "cleanup.policy" => value.split(',').map(str::trim).collect(),
            _ => value.parse::<i64>().ok()?.into(),
        };
        Some((name.to_owned(), value))
    };
    let names = ["cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "max.message.bytes"];
    names.into_iter().filter_map(setting).collect()
}

/// The message types of a topic, by name.
fn messages(topology: &Topology, topic: &Topic) -> Map<String, Value> {
    let schemas = topology.schemas_of(topic.value.value);
    if schemas.is_empty() {
        let (name, payload, content) = plain(topic.value.value);
        let message = json!({ "contentType": content, "payload": payload });
        return Map::from_iter([(name.to_owned(), described(topology, topic, message, json!({})))]);
    }
    if topic.has_double_values {
        let payload = json!({ "type": "number", "format": "double" });
        let message = json!({ "contentType": "application/octet-stream", "payload": payload });
        return Map::from_iter([("double".to_owned(), described(topology, topic, message, json!({})))]);
    }
    let message = |id: SchemaId| {
        let content = match topology[id].kind {
            SchemaKind::Avro { .. } => "avro/binary",
            SchemaKind::Protobuf { .. } => "application/x-protobuf",
            SchemaKind::Json { .. } => "application/json",
        };
        let mut message = json!({ "contentType": content, "payload": reference(topology, id) });
        if let Some(name) = topology.record_name(id) {
            message["name"] = name.into();
        }
        let framing = json!({
            "schemaIdLocation": "payload",
            "schemaIdPayloadEncoding": "confluent",
            "schemaLookupStrategy": strategy(topic.value_strategy.value),
        });
        let binding = if topic.unframed.is_some() { json!({}) } else { framing };
        (topology[id].name.to_string(), described(topology, topic, message, binding))
    };
    schemas.into_iter().map(message).collect()
}

/// Adds the topic's key, tombstone note and bindings to a message.
fn described(topology: &Topology, topic: &Topic, mut message: Value, mut binding: Value) -> Value {
    if topic.tombstones {
        message["description"] = "A record with a null value (a tombstone) deletes its key.".into();
    }
    if topic.key.value != Payload::Nothing {
        binding["key"] = key(topology, topic.key.value);
    }
    if topic.is_unframed(Side::Key) {
        binding["x-key-framing"] = "none".into();
    }
    binding["bindingVersion"] = BINDING.into();
    message["bindings"] = json!({ "kafka": binding });
    message
}

pub(crate) fn strategy(strategy: SubjectNameStrategy) -> &'static str {
    match strategy {
        SubjectNameStrategy::Topic => "TopicNameStrategy",
        SubjectNameStrategy::Record => "RecordNameStrategy",
        SubjectNameStrategy::TopicRecord => "TopicRecordNameStrategy",
    }
}

/// The schema of a topic's keys. The bindings require `key` to be either a schema or a reference, and a bare `$ref`
/// validates as both, so it is wrapped in `allOf`.
fn key(topology: &Topology, payload: Payload) -> Value {
    let schemas = topology.schemas_of(payload);
    let references: Vec<Value> = schemas.iter().map(|id| reference(topology, *id)).collect();
    match references.len() {
        0 => plain(payload).1,
        1 => json!({ "allOf": references }),
        _ => json!({ "oneOf": references }),
    }
}

/// The name, JSON Schema and content type of a primitive payload.
fn plain(payload: Payload) -> (&'static str, Value, &'static str) {
    match payload {
        Payload::Nothing => ("nothing", json!({ "type": "null" }), "application/octet-stream"),
        Payload::String => ("string", json!({ "type": "string" }), "text/plain"),
        Payload::Int => ("int", json!({ "type": "integer", "format": "int32" }), "application/octet-stream"),
        Payload::Long => ("long", json!({ "type": "integer", "format": "int64" }), "application/octet-stream"),
        Payload::Bytes | Payload::Schema(_) | Payload::OneOf(_) => {
            ("bytes", json!({ "type": "string", "format": "binary" }), "application/octet-stream")
        }
    }
}

fn reference(topology: &Topology, id: SchemaId) -> Value {
    json!({ "$ref": format!("#/components/schemas/{}", topology[id].name) })
}

/// The schemas that topics use, with their names.
fn used_schemas(topology: &Topology) -> BTreeMap<SchemaId, String> {
    let values = topology.existing_topics().filter(|topic| !topic.has_double_values).map(|topic| topic.value.value);
    let sides = topology.existing_topics().map(|topic| topic.key.value).chain(values);
    sides.flat_map(|payload| topology.schemas_of(payload)).map(|id| (id, topology[id].name.to_string())).collect_map()
}

fn schema(topology: &Topology, id: SchemaId) -> Value {
    let text = match topology[id].kind {
        // Types from other files are inlined.
        SchemaKind::Avro { root } => topology.avro.self_contained(&schema::avro::Type::Named(root)),
        SchemaKind::Protobuf { .. } => protobuf(topology, topology[id].source),
        SchemaKind::Json { .. } => topology.registered_text(id).to_string(),
    };
    let json = || serde_json::from_str::<Value>(&text).unwrap_or_else(|_| text.as_str().into());
    match topology[id].kind {
        SchemaKind::Avro { .. } => {
            json!({ "schemaFormat": "application/vnd.apache.avro;version=1.9.0", "schema": json() })
        }
        SchemaKind::Protobuf { .. } => {
            let is_third = |line: &str| line.trim_start().starts_with("syntax") && line.contains("proto3");
            let version = if text.lines().any(is_third) { 3 } else { 2 };
            json!({ "schemaFormat": format!("application/vnd.google.protobuf;version={version}"), "schema": text })
        }
        SchemaKind::Json { .. } => {
            let mut schema = json();
            let version = draft(&schema);
            point_to(&format!("#/components/schemas/{}/schema", topology[id].name), &mut schema);
            json!({ "schemaFormat": format!("application/schema+json;version={version}"), "schema": schema })
        }
    }
}

/// Merges a Protobuf file with its imports, because AsyncAPI tools read a single file. Files of different packages are
/// not merged.
fn protobuf(topology: &Topology, file: FileId) -> String {
    let is_head =
        |line: &&str| ["syntax", "package", "import", "option", "edition"].iter().any(|word| line.starts_with(word));
    let mut files = vec![file];
    let mut next = 0;
    while let Some(file) = files.get(next).and_then(|file| topology.files.get(file)) {
        let more: Vec<FileId> = file.references.iter().map(|to| to.file).filter(|to| !files.contains(to)).collect();
        files.extend(more);
        next += 1;
    }
    let texts: Vec<&str> = files.iter().filter_map(|file| Some(&*topology.files.get(file)?.text)).collect();
    let Some((text, others)) = texts.split_first() else { return String::new() };
    let package = |text: &str| text.lines().find(|line| line.starts_with("package")).map(str::to_owned);
    if others.is_empty() || others.iter().any(|other| package(other) != package(text)) {
        return (*text).to_owned();
    }
    // Well-known types remain imports.
    let imports: BTreeSet<&str> = texts
        .iter()
        .flat_map(|text| text.lines())
        .filter(|line| line.starts_with("import") && line.contains("google/protobuf/"))
        .collect();
    let head = text.lines().filter(|line| is_head(line) && !line.starts_with("import"));
    let bodies = texts.iter().flat_map(|text| text.lines().filter(|line| !is_head(line)));
    let lines: Vec<&str> = head.chain(imports).chain(bodies).collect();
    lines.join("\n") + "\n"
}

/// The JSON Schema draft of a schema. Default: `draft-07`.
fn draft(schema: &Value) -> String {
    let uri = schema.get("$schema").and_then(Value::as_str).unwrap_or_default();
    let version = uri.trim_end_matches('#').trim_end_matches("/schema").rsplit('/').next().unwrap_or_default();
    if version.is_empty() { "draft-07".to_owned() } else { version.to_owned() }
}

/// Rewrites local `$ref`s to the schema's location in the document.
fn point_to(place: &str, schema: &mut Value) {
    match schema {
        Value::Object(members) => {
            for (name, member) in members {
                match member.as_str().and_then(|text| text.strip_prefix('#')).filter(|_| name == "$ref") {
                    Some(rest) if rest.is_empty() || rest.starts_with('/') => *member = format!("{place}{rest}").into(),
                    _ => point_to(place, member),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| point_to(place, item)),
        _ => {}
    }
}

/// One operation for each topic that a service consumes, and one for each that it produces to.
fn operations(topology: &Topology, service: &Service) -> Vec<(String, Value)> {
    let mut operations: Vec<(String, Value)> = Vec::new();
    let reads = service.reads().map(|topic| ("receive", topic.value));
    for (action, topic) in reads.chain(service.writes().map(|topic| ("send", topic.value))) {
        let name = format!("{}.{action}.{}", service.name, topology[topic].name);
        if !operations.iter().any(|(known, _)| *known == name) {
            let client = (service.name.as_str(), service.doc.as_deref(), service.group());
            operations.push((name, operation(topology, client, action, topic)));
        }
    }
    operations
}

/// One operation for each topic that a connector reads or writes.
fn connector_operations(topology: &Topology, connector: &Connector) -> Vec<(String, Value)> {
    let (name, group) = (connector.name.as_str(), connector.consumer_group());
    let reads = connector.reads().map(|topic| ("receive", topic.value));
    let entry = |(action, topic): (&str, TopicId)| {
        let client = (name, connector.doc.as_deref(), group.as_ref());
        (format!("{name}.{action}.{}", topology[topic].name), operation(topology, client, action, topic))
    };
    reads.chain(connector.writes().map(|topic| ("send", topic.value))).map(entry).collect()
}

/// One operation for each declared topic that a grant lets a principal read, and one for each that it may write.
fn granted_operations(topology: &Topology) -> Map<String, Value> {
    let mut operations = Map::new();
    for grant in topology.grants() {
        let principal = grant.principal.value.as_str();
        for (action, entries) in [("receive", &grant.read), ("send", &grant.write)] {
            for topic in topology.granted(entries).map(|topic| &topology[topic].name) {
                let mut operation = json!({
                    "action": action,
                    "channel": { "$ref": format!("#/channels/{topic}") },
                    "tags": [{ "name": principal, "description": "A principal with a grant." }],
                });
                if let ("receive", Some(Granted::One(group))) = (action, grant.group.as_ref().map(|group| &group.value))
                {
                    let group = json!({ "type": "string", "enum": [group] });
                    operation["bindings"] = json!({ "kafka": { "groupId": group, "bindingVersion": BINDING } });
                }
                operations.insert(format!("{principal}.{action}.{topic}"), operation);
            }
        }
    }
    operations
}

fn operation(
    topology: &Topology,
    (name, doc, group): (&str, Option<&str>, Option<&GroupId>),
    action: &str,
    topic: TopicId,
) -> Value {
    let mut operation = json!({
        "action": action,
        "channel": { "$ref": format!("#/channels/{}", topology[topic].name) },
        "tags": [{ "name": name }],
    });
    if let Some(doc) = doc {
        operation["description"] = doc.into();
    }
    if let Some(group) = group.filter(|_| action == "receive") {
        let group = json!({ "type": "string", "enum": [group] });
        operation["bindings"] = json!({ "kafka": { "groupId": group, "bindingVersion": BINDING } });
    }
    operation
}
