//! Lists the fields and variables that an expression can use, and the fields of a stage's `into`.
//!
//! The resolver omits a processor that has an incomplete stage, so the type of a stage is derived here from the outline. Only the
//! schemas come from the resolved topology.

use std::borrow::Cow;

use schema::Span;

use super::Project;
use super::complete::{Completion, CompletionKind, is_identifier};
use super::cursor::Cursor;
use super::outline::{Outline, ROOT};
use crate::case::snake_case;
use crate::diagnostic::Fix;
use crate::internal::ir::{Function, Schema, Side, Topology};
use crate::internal::load::ProjectFiles;
use crate::internal::rust::{RustType, checked_types, record};
use crate::source::{FileId, Location};

/// The keys that name the first input of a stage.
const INPUTS: [&str; 7] = ["from", "to_table", "to_stream", "else", "late", "merge", "cogroup"];
const SOURCES: [&str; 3] = ["source", "table", "global"];

/// The stage at the cursor, in its flow.
pub(super) struct Flow<'c> {
    cursor: &'c Cursor<'c>,
    outlines: &'c [&'c Outline<'c>],
    topology: Cow<'c, Topology>,
    stage: usize,
    /// The key of the stage that contains the cursor, such as `filter`.
    operation: &'c str,
}

impl<'c> Flow<'c> {
    pub(super) fn at(
        cursor: &'c Cursor<'c>,
        outlines: &'c [&'c Outline<'c>],
        (project, file): (&'c Project, FileId),
        files: &dyn ProjectFiles,
    ) -> Option<Self> {
        let (stage, operation) = cursor.stage()?;
        let topology = if project.loaded.diagnostics.iter().any(|finding| finding.code.starts_with("yaml::")) {
            // A syntax error hides the rest of the file, which may declare or include schemas. Reload the project
            // without `processors`, the section that is being edited.
            Cow::Owned(project.edited(&[without_processors(project, file)?], files).ok()?.loaded.topology?)
        } else {
            Cow::Borrowed(project.loaded.topology.as_ref()?)
        };
        Some(Self { cursor, outlines, topology, stage, operation: operation? })
    }

    /// The fields of `into`, as the schema names them.
    pub(super) fn output_fields(&self) -> Vec<Completion> {
        let schema = self.get("into").and_then(|name| self.schema(name));
        let fields = schema.and_then(|schema| record::fields(schema, &self.topology.avro)).unwrap_or_default();
        let item = |field: record::RecordField| {
            CompletionKind::Field.item(field.name, if field.is_required { "required" } else { "optional" })
        };
        fields.into_iter().map(item).collect()
    }

    /// The names that can be written at the cursor. After a `.`, these are the fields of the preceding variable or
    /// field.
    pub(super) fn variables(&self) -> Vec<Completion> {
        let before = self.cursor.before();
        let chain = &before[before.trim_end_matches(|c| is_identifier(c) || matches!(c, '.' | '#')).len()..];
        let mut path: Vec<&str> = chain.split('.').collect();
        path.pop();
        let input = self.input();
        let value = input.and_then(|input| self.output(input, Side::Value));
        let is_left = matches!(self.get("kind"), Some("left" | "outer"));
        let is_optional = self.operation == "process" || (self.operation == "map" && self.get("kind") == Some("outer"));
        let value = value.filter(|_| !is_optional);
        match path[..] {
            [] => self.fields(value, &[]).into_iter().chain(self.names()).collect(),
            [member] if self.members().any(|name| name.replace('-', "_") == member) => functions().collect(),
            ["event", ref rest @ ..] => self.fields(value, rest),
            ["key", ref rest @ ..] => self.fields(input.and_then(|input| self.output(input, Side::Key)), rest),
            ["other", ref rest @ ..] if self.operation == "map" && self.get("join").is_some() => {
                let other = self.get("join").and_then(|name| self.sibling(name)).filter(|_| !is_left);
                self.fields(other.and_then(|other| self.output(other, Side::Value)), rest)
            }
            ["settings"] if self.settings().next().is_some() => self.settings().collect(),
            _ => self.fields(value, &path),
        }
    }

    /// The variables and functions, apart from the fields of the value.
    fn names(&self) -> Vec<Completion> {
        let is_aggregate = self.operation == "aggregate";
        let variables = [
            ("event", "The value of the record.", true),
            ("key", "The key of the record.", true),
            ("other", "The value of the joined record.", self.operation == "map" && self.get("join").is_some()),
            ("state", "The state of this key.", self.operation == "process"),
            ("stage", "Sends records and sets timers.", self.operation == "process"),
            ("settings", "The settings of the processor.", self.settings().next().is_some()),
            ("window", "The window.", is_aggregate && self.cursor.outline.child(self.stage, "window").is_some()),
            ("before", "The result so far.", is_aggregate && self.cursor.before().contains("fold(")),
        ];
        let visible = variables.into_iter().filter(|(.., is_visible)| *is_visible);
        let mut names: Vec<_> = visible.map(|(name, doc, _)| CompletionKind::Variable.item(name, doc)).collect();
        if is_aggregate {
            names.extend(functions());
            names.extend(self.members().map(|name| CompletionKind::Name.item(name.replace('-', "_"), "input stage")));
        }
        names
    }

    /// The fields of the nested record at `path` in a schema. Nested records are supported only for Avro.
    fn fields(&self, schema: Option<&Schema>, path: &[&str]) -> Vec<Completion> {
        let Some(schema) = schema else { return Vec::new() };
        let Some(root) = schema.avro_root() else {
            let fields = record::fields(schema, &self.topology.avro).filter(|_| path.is_empty()).unwrap_or_default();
            let visible = fields.iter().filter(|field| field.one_of.as_ref().is_none_or(|name| *name == field.name));
            return visible.map(|field| CompletionKind::Field.item(snake_case(&field.name), "")).collect();
        };
        let rust = checked_types(&self.topology);
        let record = path.iter().try_fold(root, |record, name| {
            match &rust.fields(record).iter().find(|field| field.ident == *name)?.rust_type {
                RustType::Named(nested) => Some(*nested),
                _ => None,
            }
        });
        let fields = record.into_iter().flat_map(|record| rust.fields(record));
        let doc = |of| format!("`{}`", rust.display(of));
        fields.map(|field| CompletionKind::Field.item(&field.ident, doc(&field.rust_type))).collect()
    }

    /// The stage whose output is the input of the expression at the cursor.
    fn input(&self) -> Option<usize> {
        let receiver = self.cursor.before().trim_start_matches(['"', '\'']).split('.').next()?;
        let member = self.members().find(|name| name.replace('-', "_") == receiver);
        match member.or_else(|| INPUTS.iter().find_map(|key| self.get(key))) {
            Some(name) => self.sibling(name),
            None => SOURCES.iter().find_map(|key| self.get(key)).map(|_| self.stage),
        }
    }

    /// The schema of the keys or values that a stage emits.
    fn output(&self, mut stage: usize, side: Side) -> Option<&Schema> {
        let outline = &self.cursor.outline;
        // Take at most one step per stage, because the flow may have a cycle.
        for _ in outline.children(outline.nodes[stage].parent) {
            if let Some(topic) = SOURCES.iter().find_map(|key| outline.get(stage, key)) {
                return self.of_topic(topic, side);
            }
            let is_key_by = outline.child(stage, "key_by").is_some();
            match (side, outline.get(stage, "into")) {
                (Side::Key, into) if is_key_by => return self.schema(into?),
                (Side::Value, Some(into)) if !is_key_by => return self.schema(into),
                _ => {}
            }
            let input = self.sibling(INPUTS.iter().find_map(|key| outline.get(stage, key))?)?;
            // `late: X` receives the records that `X` drops, so it has the type of the input of `X`.
            stage = match outline.child(stage, "late") {
                Some(_) => self.sibling(INPUTS.iter().find_map(|key| outline.get(input, key))?)?,
                None => input,
            };
        }
        None
    }

    fn of_topic(&self, name: &str, side: Side) -> Option<&Schema> {
        if let Some(topic) = self.topology.topics.iter().find(|topic| topic.name.as_str() == name) {
            let [schema] = self.topology.schemas_of(topic.payload(side).value)[..] else { return None };
            return Some(&self.topology[schema]);
        }
        self.outlines.iter().find_map(|outline| {
            let topic = outline.child(outline.child(ROOT, "topics")?, name)?;
            self.schema(outline.value(outline.child(topic, side.as_str())?)?)
        })
    }

    fn schema(&self, name: &str) -> Option<&Schema> {
        self.topology.schemas.iter().find(|schema| schema.name.as_str() == name)
    }

    fn get(&self, key: &str) -> Option<&'c str> {
        self.cursor.outline.get(self.stage, key)
    }

    fn sibling(&self, name: &str) -> Option<usize> {
        self.cursor.outline.child(self.cursor.outline.nodes[self.stage].parent, name)
    }

    /// The fields of the variable `settings`.
    fn settings(&self) -> impl Iterator<Item = Completion> {
        let outline = &self.cursor.outline;
        let processor = outline.nodes[outline.nodes[self.stage].parent].parent;
        let settings = outline.child(processor, "settings").into_iter().flat_map(|node| outline.children(node));
        settings.filter_map(|node| Some(CompletionKind::Field.item(snake_case(outline.key(node)?), "setting")))
    }

    /// The inputs of a cogroup.
    fn members(&self) -> impl Iterator<Item = &'c str> + use<'c> {
        let outline = &self.cursor.outline;
        let items = outline.child(self.stage, "cogroup").into_iter().flat_map(|list| outline.children(list));
        items.filter_map(|item| outline.value(item))
    }
}

fn functions() -> impl Iterator<Item = Completion> {
    Function::ALL.into_iter().map(|(name, _)| CompletionKind::Function.item(name, "aggregate function"))
}

/// The edit that removes the `processors` section of a file.
fn without_processors(project: &Project, file: FileId) -> Option<Fix> {
    let outline = Outline::of(project.text(file));
    let section = outline.child(ROOT, "processors")?;
    let start = |node: usize| outline.nodes[node].key.as_ref().map(|key| key.start);
    let end = outline.children(ROOT).filter(|node| *node > section).find_map(start).unwrap_or(outline.text.len());
    Some(Fix { location: Location { file, span: Span::from(start(section)?..end) }, replacement: String::new() })
}
