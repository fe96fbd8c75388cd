//! Represents a schema file as JSON, whichever Avro notation it uses.
//!
//! The later stages (`parse`, `text` and `compatibility`) see only this tree. A schema therefore means the same in
//! every notation, and every finding has a span in the original source.

use std::sync::{Arc, OnceLock};

use super::idl;
use super::parse::syntax_finding;
use crate::json::{Comments, Json, JsonKind, ReadOutput, read_with_details};
use crate::{Finding, Severity, Span};

/// The syntax of an Avro file.
///
/// A registry accepts only JSON, so the caller must specify any other notation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Notation {
    /// One JSON value: `.avsc`.
    #[default]
    Json,
    /// Avro IDL: `.avdl`.
    Idl,
    /// A protocol in JSON, of which only the types are used: `.avpr`.
    Protocol,
}

impl Notation {
    /// The notation for a path's extension. An unknown extension means JSON.
    pub fn of_path(path: &str) -> Self {
        let name = path.rsplit(['/', '\\']).next().unwrap_or(path);
        match name.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase()).as_deref() {
            Some("avdl") => Self::Idl,
            Some("avpr") => Self::Protocol,
            _ => Self::Json,
        }
    }
}

/// The schemas of one file.
#[derive(Clone, Debug)]
pub(super) struct Tree {
    /// The top-level schemas in source order: one for JSON; every definition and the main schema for other notations.
    pub(super) items: Vec<Json>,
    /// The index of the main schema, or `None` if the file defines nothing.
    pub(super) root: Option<usize>,
    /// The enclosing namespace of the items.
    pub(super) namespace: Option<String>,
    pub(super) notation: Notation,
}

/// The tree of a file, or the text from which it is read again. A tree takes six times the memory of its text, and most
/// commands need few of a project's trees after linking.
#[derive(Clone, Debug)]
pub(super) enum StoredTree {
    Loaded(Option<Tree>),
    Unloaded { text: Arc<str>, notation: Notation, tree: OnceLock<Option<Tree>> },
}

impl StoredTree {
    /// `None` after a syntax error.
    pub(super) fn get(&self) -> Option<&Tree> {
        match self {
            Self::Loaded(tree) => tree.as_ref(),
            Self::Unloaded { tree, .. } => tree.get_or_init(|| self.read_again()).as_ref(),
        }
    }

    /// Reads the tree without storing it; `None` if it is already stored.
    pub(super) fn read_again(&self) -> Option<Tree> {
        match self {
            // The findings were reported when the text was first read.
            Self::Unloaded { text, notation, tree } if tree.get().is_none() => {
                read_tree((0, ""), text, (*notation, Duplicates::Rejected), &mut Vec::new())
            }
            _ => None,
        }
    }
}

impl Tree {
    fn of_json(json: Json) -> Self {
        Self { items: vec![json], root: Some(0), namespace: None, notation: Notation::Json }
    }

    /// Extracts the types of a protocol, of which the last is the main schema. If `types` is not an array, it is
    /// treated as a single type, which the parser then validates.
    fn of_protocol(mut json: Json) -> Self {
        let namespace = json.get("namespace").and_then(Json::as_str).map(str::to_owned);
        let JsonKind::Object(members) = &mut json.kind else { return Self::of_json(json) };
        let types = members.iter().position(|member| member.key == "types");
        let items = match types.map(|position| members.swap_remove(position).value) {
            None => Vec::new(),
            Some(Json { kind: JsonKind::Array(items), .. }) => items,
            Some(other) => vec![other],
        };
        let root = items.len().checked_sub(1);
        Self { items, root, namespace, notation: Notation::Protocol }
    }

    pub(super) fn root(&self) -> Option<&Json> {
        self.items.get(self.root?)
    }

    /// The JSON value with exactly this span.
    pub(super) fn at(&self, span: Span) -> Option<&Json> {
        let after = self.items.partition_point(|item| item.span.start <= span.start);
        self.items.get(after.checked_sub(1)?)?.at(span)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Duplicates {
    Rejected,
    /// The last value wins, as in Java's parser.
    LastWins,
}

/// Parses one file. After a syntax error, adds a finding and returns `None`.
pub(super) fn read_tree(
    (file, name): (usize, &str),
    text: &Arc<str>,
    (notation, duplicates): (Notation, Duplicates),
    findings: &mut Vec<Finding>,
) -> Option<Tree> {
    let (mut tree, may_repeat_keys) = match notation {
        Notation::Idl => (idl::read(file, text, findings)?, true),
        Notation::Json | Notation::Protocol => match read_with_details(text, Comments::Skipped) {
            Ok(ReadOutput { json, may_repeat_keys, .. }) if notation == Notation::Protocol => {
                (Tree::of_protocol(json), may_repeat_keys)
            }
            Ok(ReadOutput { json, may_repeat_keys, .. }) => (Tree::of_json(json), may_repeat_keys),
            Err(error) => {
                findings.push(syntax_finding(file, name, &error));
                return None;
            }
        },
    };
    if may_repeat_keys {
        tree.items.iter_mut().for_each(|item| resolve_duplicates(item, file, duplicates, findings));
    }
    Some(tree)
}

fn resolve_duplicates(item: &mut Json, file: usize, duplicates: Duplicates, findings: &mut Vec<Finding>) {
    let severity = if duplicates == Duplicates::LastWins { Severity::Warning } else { Severity::Error };
    let found = item.duplicate_keys();
    findings.extend(found.iter().map(|key| key.finding(file, severity)));
    if duplicates == Duplicates::LastWins && !found.is_empty() {
        item.keep_last_of_duplicates();
    }
}
