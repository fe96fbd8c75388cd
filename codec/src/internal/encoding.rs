//! Decides whether two versions of a schema give every value the same bytes, as `key_version` requires.
//!
//! The comparison ignores documentation, and is otherwise conservative. The Python and Java runtimes have the same rules.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::Tokens;
use crate::SchemaFormat;
use crate::dynamic::{Arena, Node, NodeId, simple};

/// The keywords of JSON Schema whose string value does not affect the encoding.
const ANNOTATIONS: [&str; 4] = [r#""title""#, r#""description""#, r#""$comment""#, r#""$schema""#];

/// A schema with its references.
#[derive(Clone, Copy, Debug)]
pub struct SchemaText<'a> {
    /// The schema.
    pub text: &'a str,
    /// Its transitive references, dependencies first.
    pub references: &'a [String],
}

/// Whether both schemas encode every value identically. `message` is the full name of a Protobuf message.
pub fn encode_identically(format: SchemaFormat, message: &str, one: SchemaText<'_>, other: SchemaText<'_>) -> bool {
    match format {
        SchemaFormat::Avro => same_avro(one, other),
        SchemaFormat::Protobuf => protobuf_layout(one, message) == protobuf_layout(other, message),
        SchemaFormat::Json => json_layout(one) == json_layout(other),
    }
}

fn same_avro(one: SchemaText<'_>, other: SchemaText<'_>) -> bool {
    let mut arena = Arena::default();
    let [Ok(one), Ok(other)] = [one, other].map(|schema| arena.parse(schema.references, schema.text)) else {
        return false;
    };
    let mut pending = vec![(one, other)];
    let mut visited = HashSet::new();
    while let Some((one, other)) = pending.pop() {
        if visited.insert((one, other)) && !same_node(arena.node(one), arena.node(other), &mut pending) {
            return false;
        }
    }
    true
}

/// Compares two types, and adds the pairs of their inner types to `pending`.
fn same_node(one: &Node, other: &Node, pending: &mut Vec<(NodeId, NodeId)>) -> bool {
    let is_same = match (one, other) {
        (Node::Primitive { logical: a, .. }, Node::Primitive { logical: b, .. }) => a == b,
        (Node::Fixed { size, logical: a, .. }, Node::Fixed { size: other_size, logical: b, .. }) => {
            size == other_size && a == b
        }
        (Node::Enum { symbols: a, .. }, Node::Enum { symbols: b, .. }) => a == b,
        (Node::Array(a), Node::Array(b)) | (Node::Map(a), Node::Map(b)) => {
            pending.push((*a, *b));
            true
        }
        (Node::Union(a), Node::Union(b)) => {
            pending.extend(a.iter().copied().zip(b.iter().copied()));
            a.len() == b.len()
        }
        (Node::Record { fields: a, .. }, Node::Record { fields: b, .. }) => {
            pending.extend(a.iter().zip(b).map(|(a, b)| (a.node, b.node)));
            a.iter().map(|field| &field.name).eq(b.iter().map(|field| &field.name))
        }
        _ => false,
    };
    is_same && one.name() == other.name()
}

/// The tokens of a schema and of its references. Their order counts, because properties are written in it.
fn json_layout(schema: SchemaText<'_>) -> (Vec<String>, BTreeSet<Vec<String>>) {
    (json_tokens(schema.text), schema.references.iter().map(|text| json_tokens(text)).collect())
}

fn json_tokens(text: &str) -> Vec<String> {
    let mut tokens: Vec<String> = Vec::new();
    for token in Tokens(text).filter(|token| *token != ",") {
        let follows_annotation =
            matches!(tokens.as_slice(), [.., name, colon] if colon == ":" && ANNOTATIONS.contains(&name.as_str()));
        match serde_json::from_str::<String>(token) {
            Ok(_) if follows_annotation => tokens.truncate(tokens.len() - 2),
            Ok(unescaped) => tokens.push(format!("\"{unescaped}\"")),
            Err(_) => tokens.push(token.to_owned()),
        }
    }
    tokens
}

/// The words of each field or enum value, by the name of its type. Registries qualify names, so all are unqualified.
type Members<'a> = BTreeMap<&'a str, BTreeSet<Vec<&'a str>>>;

/// A pair of braces in a `.proto` file.
#[derive(Clone, Default)]
struct Block<'a> {
    /// The names of the messages and enums that lead to it.
    path: Vec<&'a str>,
    indexes: Vec<usize>,
    messages: usize,
    /// The words that open it, unless it is a message or an enum.
    header: Vec<&'a str>,
}

/// The message indexes of a message, and the members of all types that it uses.
fn protobuf_layout<'a>(schema: SchemaText<'a>, message: &'a str) -> (Option<Vec<usize>>, Members<'a>) {
    let mut all = Members::new();
    for text in schema.references {
        read_members(text, message, &mut all);
    }
    let indexes = read_members(schema.text, message, &mut all);
    let mut used = Members::new();
    let mut pending = vec![simple(message)];
    while let Some(name) = pending.pop() {
        if let Some(members) = all.remove(name) {
            pending.extend(members.iter().flatten().copied());
            used.insert(name, members);
        }
    }
    (indexes, used)
}

/// Adds the members of a file, and returns the indexes of `message` in it.
fn read_members<'a>(text: &'a str, message: &str, members: &mut Members<'a>) -> Option<Vec<usize>> {
    let mut blocks = vec![Block::default()];
    let mut words: Vec<&'a str> = Vec::new();
    let mut package = String::new();
    let mut found = None;
    for token in Tokens(text) {
        if !matches!(token, "{" | "}" | ";") {
            words.push(token);
            continue;
        }
        let outer = blocks.last_mut()?;
        if let (Some(owner), Some(member)) = (outer.path.last(), member(&words)) {
            members.entry(*owner).or_default().insert([outer.header.clone(), member].concat());
        }
        match (token, words.as_slice()) {
            ("{", &[kind @ ("message" | "enum"), name]) => {
                let mut inner = Block { messages: 0, ..outer.clone() };
                inner.path.push(name);
                inner.indexes.push(outer.messages);
                outer.messages += usize::from(kind == "message");
                if format!("{package}{}", inner.path.join(".")) == message {
                    found = Some(inner.indexes.clone());
                }
                blocks.push(inner);
            }
            ("{", _) => {
                let inner = Block { header: words.clone(), ..outer.clone() };
                blocks.push(inner);
            }
            ("}", _) => drop(blocks.pop()),
            // Only some clients register the well-known types as references.
            (_, ["package", "google.protobuf" | "google.type" | "confluent.type"]) => return None,
            (_, ["package", name]) => package = format!("{name}."),
            _ => {}
        }
        words.clear();
    }
    found
}

/// The words of a field or an enum value up to its number, and its option `packed`.
fn member<'a>(words: &[&'a str]) -> Option<Vec<&'a str>> {
    let declaration = words.split(|word| *word == "[").next()?;
    let is_member = declaration.contains(&"=") && !matches!(declaration, ["option" | ",", ..]);
    let packed = words.iter().skip_while(|word| **word != "packed").take(3);
    is_member.then(|| declaration.iter().chain(packed).copied().map(simple).collect())
}
