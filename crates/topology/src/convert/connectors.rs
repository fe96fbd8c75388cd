//! Converts a `KafkaConnector`, which Strimzi and Jikkou write alike, apart from the key of its class.

use super::draft::Draft;
use super::node::{Kind, Node, Section};
use crate::import::FoundConnector;

/// Reads the class, the tasks, the configuration and the state in a `spec`.
pub(super) fn take(name: String, class_key: &str, spec: &mut Section, draft: &mut Draft) {
    let mut connector = FoundConnector::default();
    for (place, key, node) in spec.settings("config") {
        let value = match &node.kind {
            Kind::Null => continue,
            Kind::List(items) => {
                items.iter().map(Node::part).collect::<Result<Vec<_>, _>>().map(|items| items.join(","))
            }
            _ => node.part(),
        };
        match value {
            Ok(value) => drop(connector.config.insert(key, value)),
            Err(why) => draft.unresolved(place, &format!("`{key}`"), &spec.of, &why),
        }
    }
    for (key, own) in
        [("connector.class", class_key), ("tasks.max", "tasksMax"), ("connector.plugin.version", "version")]
    {
        connector.config.extend(spec.text(own, draft).map(|value| (key.to_owned(), value)));
    }
    for (variable, _) in connector.secrets(&name) {
        let why = "a manifest contains no secrets; set this variable, or refer to a config provider";
        draft.skip(spec.place, &format!("the value of `${{{variable}}}`"), &spec.of, why);
    }
    let state = spec.text("state", draft).filter(|state| !state.eq_ignore_ascii_case("running"));
    if spec.flag("pause", draft) || state.is_some() {
        let why = "it is not running, and `apply` starts a connector that it creates";
        draft.unresolved(spec.place, "the state", &spec.of, why);
    }
    let known = draft.connectors.entry(name).or_insert_with(|| connector.clone());
    if known.config != connector.config {
        draft.unresolved(spec.place, &spec.of, "", "the connector is already declared with other values");
    }
}
