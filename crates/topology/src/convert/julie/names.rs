//! How JulieOps builds topic names: by default from all parts of their context, joined by a separator.

use super::properties::{DLQ_FORMAT, DLQ_LABEL, PROJECT_FORMAT, Properties, SEPARATOR, TOPIC_FORMAT};
use super::template::render;
use crate::convert::node::{Node, Part};

/// The segments of topic names: the keys of a descriptor in file order, then the project name.
#[derive(Clone, Debug)]
pub(super) struct Names<'p> {
    properties: &'p Properties,
    parts: Vec<(String, String)>,
}

impl<'p> Names<'p> {
    pub(super) fn new(properties: &'p Properties) -> Self {
        Self { properties, parts: Vec::new() }
    }

    pub(super) fn add(&mut self, key: &str, value: &str) {
        self.parts.push((key.to_owned(), value.to_owned()));
    }

    /// The prefix of the names in a project.
    pub(super) fn project(&self) -> Part {
        let separator = self.properties.get(SEPARATOR);
        match self.properties.get(PROJECT_FORMAT) {
            "default" => Ok(self.parts.iter().flat_map(|(_, value)| [value, separator]).collect()),
            format => render(format, &self.parts),
        }
    }

    /// The full name of a topic of the project.
    pub(super) fn topic(&self, topic: &Node) -> Part {
        self.name(topic, self.properties.get(TOPIC_FORMAT), None)
    }

    /// The name of the dead-letter topic that JulieOps generates for a topic.
    pub(super) fn dlq(&self, topic: &Node) -> Part {
        self.name(topic, self.properties.get(DLQ_FORMAT), Some(self.properties.get(DLQ_LABEL)))
    }

    fn name(&self, topic: &Node, format: &str, dlq: Option<&str>) -> Part {
        let name = topic.get("name").ok_or("`name` is missing")?.part()?;
        let data_type = topic.get("dataType").map(Node::part).transpose()?;
        let own = [("topic", Some(name.as_str())), ("dataType", data_type.as_deref()), ("dlq", dlq)];
        let own = own.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?.to_owned())));
        match format {
            "name" => Ok(name.clone()),
            "default" => {
                let own: Vec<String> = own.map(|(_, value)| value).collect();
                Ok(self.project()? + &own.join(self.properties.get(SEPARATOR)))
            }
            _ => render(format, &self.parts.iter().cloned().chain(own).collect::<Vec<_>>()),
        }
    }
}
