//! Parses a manifest to a tree in which every key and value has its source location.
//!
//! Parsing never fails: a YAML error is a finding, and the tree has everything that could be read, so that earlier
//! mistakes are reported in the same run. Nodes are stored in one arena and an alias refers to the node of its anchor,
//! which keeps an alias bomb as small in memory as it is on disk. Only this module uses the YAML parser. It does not
//! know the manifest's keys; see [`resolve`](crate::resolve).
//!
//! * [`build`]: builds the tree from the parser's events.
//! * [`derived`]: builds a tree for the stages of a query.
//! * [`errors`]: converts parser errors to findings.
//! * [`look_alike`]: characters that only look like a space.
//! * [`mod@unresolved`]: the tag for values that an import could not read.

mod build;
mod derived;
pub(crate) mod look_alike;
mod errors;
mod unresolved;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use schema::Span;

use crate::source::{FileId, Location};
use crate::verbatim::Verbatim;

pub(crate) use build::{parse, parse_all};
pub(crate) use unresolved::{UNRESOLVED_TAG, unresolved};

/// A parsed file.
#[derive(Debug)]
pub(crate) struct Tree<'t> {
    file: FileId,
    nodes: Vec<Node<'t>>,
    root: Option<Link>,
    /// The roots of the documents before the last one.
    earlier: Vec<Link>,
}

/// One node, which aliases may share.
#[derive(Debug)]
struct Node<'t> {
    span: Span,
    content: Content<'t>,
}

#[derive(Debug)]
enum Content<'t> {
    Scalar(Scalar<'t>),
    Mapping(Vec<Entry>),
    Sequence(Vec<Link>),
    /// A node for which an error has already been reported.
    Unusable,
}

/// The link from a parent to a node, either direct or through an alias.
#[derive(Clone, Copy, Debug)]
struct Link {
    node: u32,
    alias: Option<Span>,
}

#[derive(Clone, Copy, Debug)]
struct Entry {
    key: Link,
    value: Link,
}

/// A scalar with its escapes and folds resolved.
#[derive(Debug)]
pub(crate) struct Scalar<'t> {
    pub(crate) text: Cow<'t, str>,
    /// Whether it is unquoted, so that `null`, `true` and `12` are not strings.
    pub(crate) is_plain: bool,
    /// The positions of the characters of `text` in the file, if they can be determined.
    pub(crate) verbatim: Option<Verbatim>,
}

/// A node, together with the alias through which it was reached.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Value<'t> {
    tree: &'t Tree<'t>,
    link: Link,
    /// For a misspelt key, the valid key that it is read as.
    meant: Option<&'static str>,
}

/// The content of a [`Value`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind<'t> {
    /// An absent value, `null` or `~`.
    Null,
    /// Any other scalar.
    Scalar(&'t Scalar<'t>),
    Mapping(Entries<'t>),
    Sequence(Items<'t>),
    /// A node for which an error has already been reported.
    Unusable,
}

/// The keys and values of a mapping, in order and without duplicates, with merge keys (`<<`) resolved.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entries<'t> {
    tree: &'t Tree<'t>,
    alias: Option<Span>,
    list: &'t [Entry],
}

/// The items of a sequence, in order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Items<'t> {
    tree: &'t Tree<'t>,
    alias: Option<Span>,
    links: &'t [Link],
}

impl<'t> Tree<'t> {
    /// The root of the document, if there is one.
    pub(crate) fn root(&'t self) -> Option<Value<'t>> {
        self.root.map(|link| Value::new(self, link))
    }

    /// The root of each document, for a file that may have several.
    pub(crate) fn documents(&'t self) -> impl Iterator<Item = Value<'t>> {
        self.earlier.iter().copied().chain(self.root).map(|link| Value::new(self, link))
    }
}

impl<'t> Value<'t> {
    fn new(tree: &'t Tree<'t>, link: Link) -> Self {
        Self { tree, link, meant: None }
    }

    /// A copy of this misspelt key whose [`text`](Self::text) is the valid key `meant`.
    pub(crate) fn read_as(self, meant: &'static str) -> Self {
        Self { meant: Some(meant), ..self }
    }

    /// Where the value itself is written; for an aliased value, at its anchor.
    pub(crate) fn location(self) -> Location {
        Location { file: self.tree.file, span: self.node().span }
    }

    /// The location of the alias through which this value was reached, if any.
    pub(crate) fn alias(self) -> Option<Location> {
        self.link.alias.map(|span| Location { file: self.tree.file, span })
    }

    pub(crate) fn kind(self) -> Kind<'t> {
        let Self { tree, link: Link { alias, .. }, .. } = self;
        match &self.node().content {
            Content::Scalar(scalar) if scalar.is_null() => Kind::Null,
            Content::Scalar(scalar) => Kind::Scalar(scalar),
            Content::Mapping(list) => Kind::Mapping(Entries { tree, alias, list }),
            Content::Sequence(links) => Kind::Sequence(Items { tree, alias, links }),
            Content::Unusable => Kind::Unusable,
        }
    }

    /// The content of a scalar as written, even if it is `null`; empty for other values.
    pub(crate) fn text(self) -> &'t str {
        match &self.node().content {
            Content::Scalar(scalar) => self.meant.unwrap_or(&scalar.text),
            _ => "",
        }
    }

    fn node(self) -> &'t Node<'t> {
        &self.tree.nodes[self.link.node as usize]
    }
}

impl Scalar<'_> {
    fn is_null(&self) -> bool {
        self.is_plain && matches!(&*self.text, "" | "~" | "null" | "Null" | "NULL")
    }
}

impl<'t> Entries<'t> {
    pub(crate) fn iter(self) -> impl Iterator<Item = (Value<'t>, Value<'t>)> {
        self.list.iter().map(move |entry| (self.follow(entry.key), self.follow(entry.value)))
    }

    fn follow(self, link: Link) -> Value<'t> {
        Value::new(self.tree, Link { alias: link.alias.or(self.alias), ..link })
    }
}

impl<'t> Items<'t> {
    pub(crate) fn is_empty(self) -> bool {
        self.links.is_empty()
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = Value<'t>> {
        let Self { tree, alias, links } = self;
        links.iter().map(move |link| Value::new(tree, Link { alias: link.alias.or(alias), ..*link }))
    }
}

/// Calls `visit` for every key and value below `value`, once for each alias that repeats it.
pub(crate) fn walk<'t>(value: Value<'t>, visit: &mut impl FnMut(Value<'t>)) {
    let mut open = vec![value];
    while let Some(value) = open.pop() {
        visit(value);
        match value.kind() {
            Kind::Mapping(entries) => open.extend(entries.iter().flat_map(<[_; 2]>::from)),
            Kind::Sequence(items) => open.extend(items.iter()),
            _ => {}
        }
    }
}

/// The boolean that a word means in YAML 1.1 and other configuration formats.
pub(crate) fn boolean(word: &str) -> Option<&'static str> {
    match word.to_ascii_lowercase().as_str() {
        "true" | "yes" | "y" | "on" | "1" => Some("true"),
        "false" | "no" | "n" | "off" | "0" => Some("false"),
        _ => None,
    }
}
