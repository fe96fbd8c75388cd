//! Determines the Kafka topic of an AsyncAPI channel. A name is never guessed.

use super::{Application, constant};
use crate::convert::node::{Kind, Node};
use crate::name::TopicName;

impl Application<'_> {
    /// The name of a channel's topic, or why the channel has none. A parameter with several possible values stays in
    /// the name as a `{placeholder}`.
    pub(super) fn address(&self, key: &str, channel: &Node) -> Result<String, String> {
        let is_bound = channel.at(&["bindings", "kafka"]).is_some();
        let protocols = self.protocols(key, channel);
        let is_kafka = is_bound || protocols.iter().any(|protocol| protocol.to_lowercase().contains("kafka"));
        if let Some(other) = protocols.first().filter(|_| !is_kafka) {
            return Err(format!("its protocol is `{other}`, not Kafka"));
        }
        let is_version_2 = self.root.get("asyncapi").and_then(Node::as_text).is_some_and(|text| text.starts_with('2'));
        let text = |path: &[&str]| channel.at(path).and_then(Node::as_text);
        let address = text(&["bindings", "kafka", "topic"]).or(text(&["address"])).or(is_version_2.then_some(key));
        let mut name = address.ok_or("it has no `address`, so its topic is known only at run time")?.to_owned();
        for (key, parameter) in entries(channel.get("parameters")) {
            let parameter = self.follow(parameter.clone());
            if let Some(value) = constant(parameter.get("schema").unwrap_or(&parameter)) {
                name = name.replace(&format!("{{{key}}}"), &value);
            }
        }
        if !is_kafka && name.replace(['{', '}'], "").parse::<TopicName>().is_err() {
            return Err(format!("`{name}` is not a Kafka topic name, and the document does not mention Kafka"));
        }
        Ok(name)
    }

    /// The protocols of the servers that offer a channel. Without servers, the protocols in the bindings of the channel
    /// and its operations.
    fn protocols(&self, key: &str, channel: &Node) -> Vec<String> {
        let named = channel.get("servers").cloned().map_or_default(Node::into_items);
        let servers: Vec<Node> = if named.is_empty() {
            entries(self.root.get("servers")).map(|(_, server)| server.clone()).collect()
        } else {
            // Version 2 lists servers by name, and version 3 by `$ref`.
            let by_name = |server: &Node| self.root.at(&["servers", server.as_text()?]).cloned();
            named.into_iter().map(|server| by_name(&server).unwrap_or(server)).collect()
        };
        let protocol = |server: Node| self.follow(server).get("protocol")?.as_text().map(str::to_owned);
        let protocols: Vec<String> = servers.into_iter().filter_map(protocol).collect();
        if !protocols.is_empty() {
            return protocols;
        }
        let reference = format!("#/channels/{}", key.replace('~', "~0").replace('/', "~1"));
        let uses = |operation: &&Node| operation.at(&["channel", "$ref"]).and_then(Node::as_text) == Some(&reference);
        let operations = entries(self.root.get("operations")).map(|(_, operation)| operation).filter(uses);
        let bound =
            [Some(channel), channel.get("publish"), channel.get("subscribe")].into_iter().flatten().chain(operations);
        let bindings = bound.flat_map(|node| entries(node.get("bindings"))).map(|(key, _)| key.to_owned());
        bindings.filter(|key| !key.starts_with("x-") && key != "$ref").collect()
    }
}

fn entries(node: Option<&Node>) -> impl Iterator<Item = (&str, &Node)> {
    let entries = if let Some(Node { kind: Kind::Map(entries), .. }) = node { entries.as_slice() } else { &[] };
    entries.iter().map(|(key, value)| (key.text.as_str(), value))
}
