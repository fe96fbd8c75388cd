//! Finds the node at a position, and what the grammar expects there.
//!
//! A marker is inserted at the position, so that there is a key or a value even where nothing has been typed yet.

use std::ops::Range;

use super::Project;
use super::outline::Outline;
use crate::grammar::{INCLUDED, MANIFEST, Shape, Type};
use crate::source::FileId;

const MARKER: char = '\u{1}';

/// A position in a key or a scalar value.
pub(super) struct Cursor<'t> {
    /// The outline of the file with the marker.
    pub(super) outline: Outline<'t>,
    pub(super) node: usize,
    pub(super) is_key: bool,
    token: Range<usize>,
    offset: usize,
    root: &'static Shape,
}

impl Project {
    /// Calls `query` with the cursor at an offset. Returns `None` in a comment and outside manifest files.
    pub(super) fn at_cursor<R>(
        &self,
        (file, offset): (FileId, usize),
        query: impl FnOnce(&Cursor<'_>) -> Option<R>,
    ) -> Option<R> {
        let (before, after) = self.text(file).split_at_checked(offset).filter(|_| self.is_manifest(file))?;
        let marked = format!("{before}{MARKER}{after}");
        let outline = Outline::of(&marked);
        let (node, is_key, token) = outline.nodes.iter().enumerate().find_map(|(index, node)| {
            let around = |range: &Option<Range<usize>>| range.clone().filter(|range| range.contains(&offset));
            around(&node.key).map(|key| (index, true, key)).or_else(|| Some((index, false, around(&node.value)?)))
        })?;
        let root = if self.path(file) == self.manifest { &MANIFEST } else { &INCLUDED };
        query(&Cursor { outline, node, is_key, token, offset, root })
    }
}

impl Cursor<'_> {
    pub(super) fn parent(&self) -> usize {
        self.outline.nodes[self.node].parent
    }

    /// The part of the key or value that precedes the cursor.
    pub(super) fn before(&self) -> &str {
        &self.outline.text[self.token.start..self.offset]
    }

    /// The whole key or value, without quotes.
    pub(super) fn word(&self) -> String {
        self.outline.text[self.token.clone()].replace(MARKER, "").trim().trim_matches(['"', '\'']).to_owned()
    }

    pub(super) fn has_colon(&self) -> bool {
        self.outline.text[self.token.end..].trim_start_matches(' ').starts_with(':')
    }

    /// The range, in the text without the marker, of the word characters around the cursor.
    pub(super) fn range(&self, is_word: fn(char) -> bool) -> Range<usize> {
        let after = &self.outline.text[self.offset + MARKER.len_utf8()..self.token.end];
        let start = self.token.start + self.before().trim_end_matches(is_word).len();
        start..self.offset + after.len() - after.trim_start_matches(is_word).len()
    }

    /// The types that the value of a node may have.
    pub(super) fn types(&self, node: usize) -> Vec<Type> {
        self.outline.path(node).into_iter().fold(vec![Type::Mapping(self.root)], |types, step| {
            let key = self.outline.key(step);
            types.into_iter().filter_map(|of| of.child(key)).flat_map(Type::alternatives).collect()
        })
    }

    /// The node of the stage that contains the cursor, and the key of that stage, such as `filter`, that contains the
    /// cursor.
    pub(super) fn stage(&self) -> Option<(usize, Option<&str>)> {
        let path = self.outline.path(self.node);
        let key = |depth: usize| self.outline.key(*path.get(depth)?);
        (key(0)? == "processors" && key(2)? == "flow").then_some((*path.get(3)?, key(4)))
    }
}
