//! Builds a tree for stages that no file spells out.

use schema::Span;
use serde_json::Value;

use super::{Content, Entry, Link, Node, Scalar, Tree};
use crate::source::FileId;

impl Tree<'static> {
    /// A mapping with these entries. All nodes of an entry have its span.
    pub(crate) fn of_entries(file: FileId, entries: impl Iterator<Item = (String, Value, Span)>) -> Self {
        let mut tree = Self { file, nodes: Vec::new(), root: None, earlier: Vec::new() };
        let entries = entries.map(|(key, value, span)| tree.entry(key, value, span)).collect();
        tree.root = Some(tree.push(Content::Mapping(entries), Span::new(0, 0)));
        tree
    }

    fn entry(&mut self, key: String, value: Value, span: Span) -> Entry {
        // An `into` counts as omitted if it has the location of its expression.
        let own = if key == "into" { Span::new(span.start, span.start) } else { span };
        Entry { key: self.add(Value::String(key), span), value: self.add(value, own) }
    }

    fn add(&mut self, value: Value, span: Span) -> Link {
        let scalar = |text: String| Content::Scalar(Scalar { text: text.into(), is_plain: false, verbatim: None });
        let content = match value {
            Value::Object(entries) => {
                Content::Mapping(entries.into_iter().map(|(key, it)| self.entry(key, it, span)).collect())
            }
            Value::Array(items) => Content::Sequence(items.into_iter().map(|item| self.add(item, span)).collect()),
            Value::String(text) => scalar(text),
            other => scalar(other.to_string()),
        };
        self.push(content, span)
    }

    fn push(&mut self, content: Content<'static>, span: Span) -> Link {
        self.nodes.push(Node { span, content });
        Link { node: u32::try_from(self.nodes.len() - 1).unwrap_or(u32::MAX), alias: None }
    }
}
