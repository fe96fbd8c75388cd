//! Completes keys, enumerated values and names. It works on outlines, so the YAML need not parse.

use schema::compatibility::Effect;

use std::collections::BTreeSet;
use std::ops::Range;

use super::Project;
use super::cursor::Cursor;
use super::outline::{Outline, ROOT};
use super::variables::Flow;
use crate::explain;
use crate::grammar::environment::{CLUSTER, PROVIDERS};
use crate::grammar::{self, MANIFEST, MapKey, Shape, Symbol, Type};
use crate::internal::load::ProjectFiles;
use crate::rule::can_be_allowed;
use crate::source::FileId;

/// The suggestions at a position.
#[derive(Debug)]
pub struct Completions {
    /// The bytes that an item replaces.
    pub range: Range<usize>,
    /// The items. The editor filters them by what has been typed.
    pub items: Vec<Completion>,
}

/// One suggestion.
#[derive(Debug)]
pub struct Completion {
    /// The name.
    pub label: String,
    /// The text to insert: the name, with a colon if it is a new key.
    pub text: String,
    /// The kind of suggestion.
    pub kind: CompletionKind,
    /// Its description or type, in Markdown; may be empty.
    pub doc: String,
}

/// The kind of a suggestion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompletionKind {
    /// A key of the manifest, or a topic configuration.
    Key,
    /// An enumerated value or a lint code.
    Value,
    /// A declared name.
    Name,
    /// A field of a record.
    Field,
    /// A variable of an expression.
    Variable,
    /// A function.
    Function,
}

impl CompletionKind {
    pub(super) fn item(self, label: impl Into<String>, doc: impl Into<String>) -> Completion {
        let label = label.into();
        Completion { text: label.clone(), label, kind: self, doc: doc.into() }
    }
}

impl Project {
    /// The suggestions at an offset.
    pub fn complete(&self, file: FileId, offset: usize, files: &dyn ProjectFiles) -> Option<Completions> {
        self.at_cursor((file, offset), |cursor| {
            let others = self.manifests().filter(|other| *other != file);
            let others: Vec<_> = others.map(|other| Outline::of(self.text(other))).collect();
            let outlines: Vec<_> = others.iter().chain([&cursor.outline]).collect();
            let flow = || Flow::at(cursor, &outlines, (self, file), files);
            Some(Completer { project: self, cursor, outlines: &outlines, flow: &flow }.complete())
        })
    }
}

struct Completer<'c> {
    project: &'c Project,
    cursor: &'c Cursor<'c>,
    /// The outlines of all manifest files.
    outlines: &'c [&'c Outline<'c>],
    flow: &'c dyn Fn() -> Option<Flow<'c>>,
}

impl Completer<'_> {
    fn complete(&self) -> Completions {
        let cursor = self.cursor;
        let owner = if cursor.is_key { cursor.parent() } else { cursor.node };
        let types = cursor.types(owner);
        // A lone word on a line or at the start of a list item can still become either a key or a value.
        let is_mapping = types.iter().any(|of| matches!(of, Type::Mapping(_) | Type::Map(..)));
        let is_item = cursor.outline.key(cursor.node).is_none();
        let is_one_word = cursor.before().chars().all(|c| is_name(c) || matches!(c, '"' | '\''));
        let is_key = is_mapping && is_one_word && (cursor.is_key || is_item);
        if !is_key && types.iter().any(|of| matches!(of, Type::Expression)) {
            let items = (self.flow)().map_or_default(|flow| flow.variables());
            return Completions { range: cursor.range(is_identifier), items };
        }
        let mut items = Vec::new();
        if is_key {
            let present: BTreeSet<_> =
                cursor.outline.children(owner).filter_map(|key| cursor.outline.key(key)).collect();
            items
                .extend(types.iter().flat_map(|of| self.keys(*of, owner)).filter(|key| !present.contains(&*key.label)));
            if !cursor.has_colon() {
                for key in &mut items {
                    key.text += ": ";
                }
            }
        }
        if !cursor.is_key || !is_mapping {
            items.extend(types.iter().flat_map(|of| self.values(*of)));
        }
        Completions { range: cursor.range(is_name), items }
    }

    fn keys(&self, of: Type, mapping: usize) -> Vec<Completion> {
        match of {
            Type::Mapping(shape) => {
                let keys = self.narrowed(shape, mapping).keys.iter();
                keys.map(|key| CompletionKind::Key.item(key.name, key.doc)).collect()
            }
            Type::Map(MapKey::Reference(symbol), _) => self.names(symbol),
            Type::Map(MapKey::Field, _) => (self.flow)().map_or_default(|flow| flow.output_fields()),
            Type::Map(MapKey::TopicConfig, _) => {
                grammar::topic_configs().map(|name| CompletionKind::Key.item(name, "")).collect()
            }
            Type::Map(MapKey::LintCode, _) => {
                let allowed = explain::rules().filter(|rule| can_be_allowed(rule.code, rule.severity));
                let hazards = schema::compatibility::rules().filter(|rule| rule.effect == Effect::Risky);
                let mut codes: Vec<_> = allowed.map(|rule| (rule.code, rule.summary)).collect();
                for hazard in hazards {
                    if codes.iter().all(|(code, _)| *code != hazard.name) {
                        codes.push((hazard.name, hazard.what));
                    }
                }
                codes.into_iter().map(|(code, summary)| CompletionKind::Value.item(code, summary)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Narrows the shape of a cluster to the keys of its `provider`. Any other shape is returned unchanged.
    fn narrowed(&self, shape: &'static Shape, mapping: usize) -> &'static Shape {
        let provider = self.cursor.outline.get(mapping, "provider").filter(|_| shape.noun == CLUSTER.noun);
        PROVIDERS.iter().find(|(name, _)| Some(*name) == provider).map_or(shape, |(_, shape)| shape)
    }

    fn values(&self, of: Type) -> Vec<Completion> {
        let words = match of {
            Type::Reference(symbol) => return self.names(symbol),
            Type::Word(words) => words(),
            Type::Flag => vec!["true", "false"],
            _ => Vec::new(),
        };
        words.into_iter().map(|word| CompletionKind::Value.item(word, "")).collect()
    }

    fn names(&self, symbol: Symbol) -> Vec<Completion> {
        let mut names = BTreeSet::new();
        if let (Symbol::Stage, Some((stage, _))) = (symbol, self.cursor.stage()) {
            let outline = &self.cursor.outline;
            let others = outline.children(outline.nodes[stage].parent).filter(|other| *other != stage);
            names.extend(others.filter_map(|other| outline.key(other)));
        }
        let sections = MANIFEST.keys.iter();
        for section in sections.filter(|key| matches!(key.value, Type::Map(MapKey::Declaration(of), _) if of == symbol))
        {
            for outline in self.outlines {
                let entries = outline.child(ROOT, section.name).into_iter().flat_map(|node| outline.children(node));
                names.extend(entries.filter_map(|entry| outline.key(entry)));
            }
        }
        names
            .extend(self.project.implied_names().into_iter().filter(|(of, ..)| *of == symbol).map(|(_, name, _)| name));
        names.remove("<<");
        names.into_iter().map(|name| CompletionKind::Name.item(name, symbol.noun())).collect()
    }
}

pub(super) fn is_identifier(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

pub(super) fn is_name(c: char) -> bool {
    is_identifier(c) || matches!(c, '-' | '.' | ':')
}
