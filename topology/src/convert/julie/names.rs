//! How JulieOps puts names of topics together: by default all parts of their context with dots between them.

use crate::convert::draft::Draft;
use crate::convert::node::{Kind, Node, Section};

const TOPIC: &str = "topology.topic.prefix.format";
const PROJECT: &str = "topology.project.prefix.format";
const SEPARATOR: &str = "topology.topic.prefix.separator";

/// The parts of names so far, and how they are joined.
#[derive(Clone, Debug)]
pub(super) struct Names {
    parts: Vec<(String, String)>,
    separator: String,
    /// Templates with `{{part}}`, where JulieOps has been told of any.
    topic: Option<String>,
    project: Option<String>,
}

impl Default for Names {
    fn default() -> Self {
        Self { parts: Vec::new(), separator: ".".to_owned(), topic: None, project: None }
    }
}

/// Whether a document is a file of properties of JulieOps.
pub(super) fn is_ours(document: &Node) -> bool {
    let Kind::Map(entries) = &document.kind else { return false };
    entries.iter().any(|(key, _)| key.text.starts_with("topology.") || key.text.starts_with("julie."))
}

impl Names {
    /// What the properties say of names. The others are for JulieOps itself.
    pub(super) fn of(mut properties: Section, draft: &mut Draft) -> Self {
        let mut format =
            |key: &str, draft: &mut Draft| properties.text(key, draft).filter(|format| format != "default");
        let (topic, project) = (format(TOPIC, draft), format(PROJECT, draft));
        let separator = format(SEPARATOR, draft).unwrap_or_else(|| ".".to_owned());
        for (key, _) in properties.into_entries() {
            draft.leave(key.place, &format!("`{}`", key.text), "", "it is for JulieOps itself");
        }
        Self { separator, topic, project, ..Self::default() }
    }

    pub(super) fn add(&mut self, key: &str, value: &str) {
        self.parts.push((key.to_owned(), value.to_owned()));
    }

    /// How names in a project begin.
    pub(super) fn project(&self) -> String {
        match &self.project {
            Some(format) => render(format, &self.parts),
            None => self.parts.iter().map(|(_, value)| format!("{value}{}", self.separator)).collect(),
        }
    }

    /// The whole name of a topic of the project.
    pub(super) fn topic(&self, topic: &Node) -> String {
        let word = |key: &str| topic.get(key).and_then(Node::as_text).unwrap_or_default().to_owned();
        let (name, kind) = (word("name"), word("dataType"));
        if let Some(format) = &self.topic {
            let own = [("topic".to_owned(), name), ("dataType".to_owned(), kind)];
            return render(format, &[&self.parts[..], &own].concat());
        }
        let end = if kind.is_empty() { String::new() } else { format!("{}{kind}", self.separator) };
        format!("{}{name}{end}", self.project())
    }
}

/// A template with its parts filled in; what is no part is nothing, as in Jinja.
fn render(format: &str, parts: &[(String, String)]) -> String {
    let mut text = String::new();
    let mut rest = format;
    while let Some((before, after)) = rest.split_once("{{") {
        let (key, after) = after.split_once("}}").unwrap_or((after, ""));
        text += before;
        text += parts.iter().find(|(known, _)| known == key.trim()).map_or("", |(_, value)| value);
        rest = after;
    }
    text + rest
}
