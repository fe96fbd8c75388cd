//! Converts AsyncAPI 2 and 3 documents with Kafka bindings: channels become topics, and operations become services.
//!
//! In version 2, an application produces to its `subscribe` channels and consumes its `publish` channels.
//!
//! * `address`: the topic of a channel, if any.
//! * `payload`: the key and value types of messages.

mod address;
mod payload;

use heck::ToKebabCase as _;

use super::draft::{Declared, Draft};
use super::node::{Kind, Node, Section};
use crate::import::FoundService;
use crate::source::Location;

const NO_EQUIVALENT: &str = "the manifest has no equivalent";
const DOCUMENTATION_ONLY: &str = "it is documentation, and the manifest has no equivalent";

/// The path from a channel to the settings of its topic.
const BINDINGS: [&str; 3] = ["bindings", "kafka", "topicConfiguration"];

pub(super) fn recognizes(document: &Node) -> bool {
    document.get("asyncapi").is_some()
}

/// Reads each document. A document describes one application, or a whole system if `topology export asyncapi` wrote it.
pub(super) fn read(documents: Vec<Node>, draft: &mut Draft) {
    let mut places = Vec::new();
    for root in documents {
        let mut document = Section::of("the document", root.clone(), draft);
        let version = document.text("asyncapi", draft).unwrap_or_default();
        let title =
            root.get("info").and_then(|info| info.get("title")).and_then(Node::as_text).unwrap_or("application");
        let application =
            Application { service: title.to_kebab_case(), has_registry: has_registry(&root), root: &root };
        let mut topics = Vec::new();
        for (key, node) in document.inner("channels", draft).into_entries() {
            let (of, node) = (format!("channel `{}`", key.text), application.with_bindings(node));
            let topic = match application.address(&key.text, &node) {
                _ if (0..=BINDINGS.len())
                    .any(|depth| node.at(&BINDINGS[..depth]).is_some_and(|node| node.get("$ref").is_some())) =>
                {
                    draft.unresolved(
                        key.place,
                        &of,
                        "",
                        "its `$ref` leads outside this document; bundle the files first",
                    );
                    None
                }
                Ok(name) => application.channel(name, key.place, Section::of(of, node, draft), draft),
                Err(why) => {
                    draft.skip(key.place, &of, "", &why);
                    None
                }
            };
            places.extend(topic.clone().map(|topic| (topic, key.place)));
            topics.push((key.text, topic));
        }
        for (key, node) in document.inner("operations", draft).into_entries() {
            let operation = Section::of(format!("operation `{}`", key.text), application.follow(node), draft);
            application.operation(&key.text, operation, &topics, draft);
        }
        if !version.starts_with(['2', '3']) {
            draft.skip(root.place, &format!("version {version}"), "", "only versions 2 and 3 are supported");
        }
        document.skip("servers", "cluster addresses belong in `environments`", draft);
        for key in ["info", "id", "tags", "externalDocs"] {
            document.skip(key, DOCUMENTATION_ONLY, draft);
        }
        // The parts of `components` that are used have already been reached through references.
        drop((document.take("components"), document.take("defaultContentType")));
        document.end(NO_EQUIVALENT, draft);
    }
    for (topic, place) in places {
        apply_default_counts(&topic, place, draft);
    }
}

/// Fills in the manifest's default partition and replica counts where the document omits them, and reports each
/// default. Omitting them is valid, because an AsyncAPI document does not provision topics.
fn apply_default_counts(topic: &str, place: Location, draft: &mut Draft) {
    let Some(found) = draft.found.topics.get_mut(topic) else { return };
    let counts = [("partitions", &mut found.partitions, 1), ("replicas", &mut found.replication_factor, 3)];
    let mut chosen = Vec::new();
    for (noun, count, default) in counts.into_iter().filter(|(_, count, _)| **count == 0) {
        *count = default;
        chosen.push((noun, default));
    }
    for (noun, default) in chosen {
        let why = format!("the document does not specify it; the manifest uses {default}");
        draft.skip(place, &format!("the number of {noun}"), &describe_topic(topic), &why);
    }
}

/// Whether any server names a schema registry.
fn has_registry(root: &Node) -> bool {
    let Some(Node { kind: Kind::Map(servers), .. }) = root.get("servers") else { return false };
    let binding = |server: &Node| server.get("bindings")?.get("kafka")?.get("schemaRegistryUrl").cloned();
    servers.iter().any(|(_, server)| binding(server).is_some())
}

struct Application<'r> {
    root: &'r Node,
    service: String,
    has_registry: bool,
}

impl Application<'_> {
    /// Resolves a `$ref` within the document.
    fn follow(&self, node: Node) -> Node {
        let mut node = node;
        for _ in 0..8 {
            let Some(target) = node.get("$ref").and_then(Node::as_text).and_then(|path| self.find(path)) else { break };
            node = target.clone();
        }
        node
    }

    /// Resolves the `$ref`s in a channel, down to the topic configuration in its Kafka bindings.
    fn with_bindings(&self, channel: Node) -> Node {
        self.follow_along(channel, &BINDINGS)
    }

    /// Resolves the `$ref` of `node` and of each descendant along `path`.
    fn follow_along(&self, node: Node, path: &[&str]) -> Node {
        let mut node = self.follow(node);
        if let (Kind::Map(entries), [first, rest @ ..]) = (&mut node.kind, path) {
            for (_, inner) in entries.iter_mut().filter(|(key, _)| key.text == *first) {
                *inner = self.follow_along(inner.clone(), rest);
            }
        }
        node
    }

    fn find(&self, reference: &str) -> Option<&Node> {
        let parts = reference.strip_prefix("#/")?.split('/');
        parts.map(|part| part.replace("~1", "/").replace("~0", "~")).try_fold(self.root, |node, part| node.get(&part))
    }

    /// Converts a channel to a topic. Returns the topic's name if a manifest can declare it.
    fn channel(&self, name: String, place: Location, mut channel: Section, draft: &mut Draft) -> Option<String> {
        let mut bindings = channel.inner("bindings", draft);
        let mut kafka = bindings.inner("kafka", draft);
        drop((channel.take("address"), kafka.take("topic")));
        let declared = Declared {
            of: channel.of.clone(),
            place,
            name: name.clone(),
            partitions: kafka.take("partitions"),
            replication_factor: kafka.take("replicas"),
            config: kafka.settings("topicConfiguration"),
        };
        drop(kafka.take("bindingVersion"));
        kafka.end("the Kafka bindings have no such key", draft);
        bindings.end("it is for another protocol", draft);
        let doc = channel.text("description", draft);
        let mut messages: Vec<Node> = Vec::new();
        for (_, message) in channel.inner("messages", draft).into_entries() {
            messages.push(message);
        }
        let operations =
            [("subscribe", "send"), ("publish", "receive")].map(|(key, action)| (channel.take(key), action));
        for key in ["title", "summary", "tags", "externalDocs", "servers", "parameters"] {
            channel.skip(key, DOCUMENTATION_ONLY, draft);
        }
        channel.end(NO_EQUIVALENT, draft);
        let topic = draft.described_topic(&declared)?;
        topic.doc = topic.doc.take().or(doc.map(|doc| line(&doc)));
        for (node, action) in operations {
            let Some(node) = node else { continue };
            let mut operation =
                Section::of(format!("the operation of {}", describe_topic(&name)), self.follow(node), draft);
            if let Some(message) = operation.take("message") {
                match message.get("oneOf") {
                    Some(several) => messages.extend(several.clone().into_items()),
                    None => messages.push(message),
                }
            }
            Self::action(action, &name, operation, self.service.clone(), draft);
        }
        self.payloads(&name, place, messages, draft);
        Some(name)
    }

    /// Converts an AsyncAPI 3 operation.
    fn operation(&self, key: &str, mut operation: Section, topics: &[(String, Option<String>)], draft: &mut Draft) {
        let action = operation.text("action", draft).unwrap_or_default();
        let channel = operation.take("channel");
        let channel =
            channel.as_ref().and_then(|channel| channel.get("$ref")).and_then(Node::as_text).unwrap_or_default();
        let channel = channel.strip_prefix("#/channels/").unwrap_or(channel).replace("~1", "/").replace("~0", "~");
        let topic = topics.iter().find(|(known, _)| *known == channel).and_then(|(_, topic)| topic.as_deref());
        // Exported documents describe a whole system, and their operation ids start with the service name.
        let begins = key.split_once('.').filter(|(_, rest)| rest.starts_with(&format!("{action}.")));
        let service = begins.map_or_else(|| self.service.clone(), |(service, _)| service.to_owned());
        drop(operation.take("messages"));
        match topic {
            Some(_) if !["send", "receive"].contains(&action.as_str()) => {
                draft.unresolved(operation.place, "`action`", &operation.of, "it is neither `send` nor `receive`");
            }
            Some(topic) => Self::action(&action, topic, operation, service, draft),
            None => {
                draft.skip(operation.place, &operation.of.clone(), "", "its channel is not a topic of the manifest");
            }
        }
    }

    fn action(action: &str, topic: &str, mut operation: Section, service: String, draft: &mut Draft) {
        let operation_place = operation.place;
        let mut bindings = operation.inner("bindings", draft);
        let mut kafka = bindings.inner("kafka", draft);
        let group = kafka.take("groupId").and_then(|node| constant(&node));
        kafka.skip("clientId", DOCUMENTATION_ONLY, draft);
        drop(kafka.take("bindingVersion"));
        kafka.end("the Kafka bindings have no such key", draft);
        bindings.end("it is for another protocol", draft);
        let doc = operation.text("description", draft).map(|doc| line(&doc));
        for key in ["operationId", "title", "summary", "tags", "externalDocs", "traits", "security", "reply"] {
            operation.skip(key, DOCUMENTATION_ONLY, draft);
        }
        operation.end(NO_EQUIVALENT, draft);
        let topics = vec![topic.to_owned()];
        let (reads, writes) = if action == "receive" { (topics, Vec::new()) } else { (Vec::new(), topics) };
        draft.service(operation_place, FoundService { name: service, doc, reads, writes, group });
    }
}

fn describe_topic(topic: &str) -> String {
    format!("topic `{topic}`")
}

fn line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The only value that a schema allows, if there is exactly one.
fn constant(node: &Node) -> Option<String> {
    let one = node.get("const").or_else(|| match node.get("enum") {
        Some(Node { kind: Kind::List(items), .. }) if items.len() == 1 => items.first(),
        _ => None,
    });
    one.unwrap_or(node).as_text().map(str::to_owned)
}
