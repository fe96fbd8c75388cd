//! Detects schemas that impose the same constraints.

use std::collections::BTreeMap;

use super::comparison::Comparison;
use super::finding::{Places, Wanted};
use super::model::Part;
use super::value;
use crate::collect::CollectMap as _;
use crate::json::{Json, JsonKind, Member};
use crate::json_schema::{Document, Node};

/// The keywords that do not constrain instances: identifiers, annotations and containers for definitions.
const NON_CONSTRAINING: &[&str] = &[
    "$id",
    "id",
    "$schema",
    "$anchor",
    "$dynamicAnchor",
    "$recursiveAnchor",
    "$comment",
    "$vocabulary",
    "$defs",
    "definitions",
    "title",
    "description",
    "default",
    "examples",
    "deprecated",
    "readOnly",
    "writeOnly",
];

const SCHEMAS_BY_NAME: &[&str] = &["properties", "patternProperties", "dependentSchemas", "dependencies"];

const LISTS_OF_SCHEMAS: &[&str] = &["allOf", "anyOf", "oneOf", "prefixItems"];

const SCHEMAS: &[&str] = &[
    "items",
    "additionalItems",
    "contains",
    "additionalProperties",
    "propertyNames",
    "not",
    "if",
    "then",
    "else",
    "unevaluatedItems",
    "unevaluatedProperties",
    "contentSchema",
];

/// The number of visited JSON values that cost one step.
const VALUES_PER_STEP: usize = 64;

/// The number of bytes of literal data that count as one visited value.
const BYTES_PER_VALUE: usize = 64;

const REFERENCES: &[&str] = &["$ref", "$dynamicRef", "$recursiveRef"];

/// Whether two documents and their references have identical source text.
pub(super) fn is_same_text(left: &Document, right: &Document) -> bool {
    let texts = |document: &Document| -> Vec<_> {
        let references = document.source().references.iter().map(|one| (one.name.clone(), one.text.clone()));
        references.collect()
    };
    left.source().text == right.source().text && texts(left) == texts(right)
}

impl<'a> Comparison<'a> {
    /// Whether two schemas are equal apart from annotations, following their references.
    pub(super) fn are_identical(&mut self, left: Node<'a>, right: Node<'a>) -> bool {
        let mut assumed = Vec::new();
        let mut pending = vec![(left, right)];
        while let Some((left, right)) = pending.pop() {
            let pair = (address(left), address(right));
            if !self.identical.insert(pair) {
                continue;
            }
            assumed.push(pair);
            if !self.spend(1, Places::new(left.place(), right.place())) || !queue(left, right, &mut pending) {
                for pair in assumed {
                    self.identical.remove(&pair);
                }
                return false;
            }
        }
        true
    }

    /// A fast check: whether two schemas have no references and the same JSON, apart from keywords whose changes are
    /// not reported. Such schemas have no differences. `false` is inconclusive.
    pub(super) fn are_copies(&mut self, writer: Part<'a>, reader: Part<'a>) -> bool {
        writer.aspect == reader.aspect
            && self.are_nested_copies((writer.node, writer.node.json()), (reader.node, reader.node.json()))
    }

    /// Like [`Self::are_copies`], for JSON values inside two nodes.
    pub(super) fn are_nested_copies(&mut self, (from, left): Subtree<'a>, (to, right): Subtree<'a>) -> bool {
        let mut comparison = JsonComparison { wanted: self.wanted(), seen: 0 };
        let are_copies = from.draft() == to.draft() && comparison.schema(left, right);
        self.spend(comparison.seen / VALUES_PER_STEP, Places::new(from.place_of(left), to.place_of(right)));
        are_copies
    }
}

/// Compares the JSON of two schemas without resolving references.
struct JsonComparison {
    wanted: Wanted,
    /// The number of values visited.
    seen: usize,
}

impl JsonComparison {
    fn schema(&mut self, left: &Json, right: &Json) -> bool {
        self.seen += 1;
        self.members(left, right, Self::keyword)
    }

    fn members(&mut self, left: &Json, right: &Json, is_same: fn(&mut Self, &Member, &Member) -> bool) -> bool {
        let (JsonKind::Object(lefts), JsonKind::Object(rights)) = (&left.kind, &right.kind) else {
            return left.kind == right.kind;
        };
        lefts.len() == rights.len()
            && lefts.iter().zip(rights).all(|(left, right)| left.key == right.key && is_same(self, left, right))
    }

    fn keyword(&mut self, left: &Member, right: &Member) -> bool {
        let name = &*left.key;
        match (&left.value.kind, &right.value.kind) {
            (JsonKind::Object(_) | JsonKind::Array(_), JsonKind::Object(_) | JsonKind::Array(_)) => {
                self.parts(name, &left.value, &right.value)
            }
            (from, to) if from == to => !REFERENCES.contains(&name),
            _ => self.is_ignored(name),
        }
    }

    fn parts(&mut self, name: &str, left: &Json, right: &Json) -> bool {
        if name == "definitions" || name == "$defs" || self.is_ignored(name) {
            return true;
        }
        if SCHEMAS_BY_NAME.contains(&name) {
            return self.members(left, right, |comparison, left, right| comparison.schema(&left.value, &right.value));
        }
        match (&left.kind, &right.kind) {
            (JsonKind::Array(lefts), JsonKind::Array(rights))
                if LISTS_OF_SCHEMAS.contains(&name) || name == "items" =>
            {
                lefts.len() == rights.len() && lefts.iter().zip(rights).all(|(left, right)| self.schema(left, right))
            }
            _ if SCHEMAS.contains(&name) => self.schema(left, right),
            _ => self.data(left, right),
        }
    }

    fn data(&mut self, left: &Json, right: &Json) -> bool {
        self.seen += left.span.range().len() / BYTES_PER_VALUE;
        left.same(right)
    }

    /// Whether a change to the keyword can be ignored: it is no constraint, and safe differences are not wanted.
    /// `$schema` is never ignored, because it can change the meaning of other keywords.
    fn is_ignored(&self, name: &str) -> bool {
        self.wanted == Wanted::Hazards && name != "$schema" && NON_CONSTRAINING.contains(&name)
    }
}

fn address(node: Node<'_>) -> usize {
    std::ptr::from_ref(node.json()).addr()
}

/// Compares the keywords of two schemas and queues their subschemas. Returns whether they may still be equal.
fn queue<'a>(left: Node<'a>, right: Node<'a>, pending: &mut Vec<(Node<'a>, Node<'a>)>) -> bool {
    let (JsonKind::Object(_), JsonKind::Object(_)) = (&left.json().kind, &right.json().kind) else {
        return left.json().kind == right.json().kind;
    };
    if left.draft() != right.draft() {
        return false;
    }
    let (from, to) = (constraining_keywords(left), constraining_keywords(right));
    from.len() == to.len()
        && from.into_iter().all(|(keyword, json)| {
            to.get(keyword).is_some_and(|other| queue_keyword(keyword, (left, json), (right, other), pending))
        })
}

fn constraining_keywords<'a>(node: Node<'a>) -> BTreeMap<&'a str, &'a Json> {
    let members: &'a [Member] = match &node.json().kind {
        JsonKind::Object(members) => members,
        _ => &[],
    };
    let keyword = |member: &&'a Member| !NON_CONSTRAINING.contains(&&*member.key);
    members.iter().filter(keyword).map(|member| (&*member.key, &member.value)).collect_map()
}

type Subtree<'a> = (Node<'a>, &'a Json);

fn queue_keyword<'a>(
    keyword: &str,
    left: Subtree<'a>,
    right: Subtree<'a>,
    pending: &mut Vec<(Node<'a>, Node<'a>)>,
) -> bool {
    let ((from, left), (to, right)) = (left, right);
    if REFERENCES.contains(&keyword) {
        let target = |node: Node<'a>, json: &'a Json| json.as_str().and_then(|reference| node.resolve(reference));
        return match (target(from, left), target(to, right)) {
            (Some(left), Some(right)) => {
                pending.push((left, right));
                true
            }
            _ => left.same(right),
        };
    }
    match (&left.kind, &right.kind) {
        (JsonKind::Object(lefts), JsonKind::Object(rights)) if SCHEMAS_BY_NAME.contains(&keyword) => {
            lefts.len() == rights.len()
                && lefts.iter().all(|member| {
                    let other = to.part_member(right, &member.key);
                    other.is_some_and(|other| queue_value((from, &member.value), (to, &other.value), pending))
                })
        }
        (JsonKind::Array(lefts), JsonKind::Array(rights))
            if LISTS_OF_SCHEMAS.contains(&keyword) || keyword == "items" =>
        {
            pending.extend(lefts.iter().zip(rights).map(|(left, right)| (from.child(left), to.child(right))));
            lefts.len() == rights.len()
        }
        _ if SCHEMAS.contains(&keyword) => queue_value((from, left), (to, right), pending),
        _ => value::key(left) == value::key(right),
    }
}

/// Queues two subschemas. Lists of names, as in `dependencies`, are compared immediately.
fn queue_value<'a>(left: Subtree<'a>, right: Subtree<'a>, pending: &mut Vec<(Node<'a>, Node<'a>)>) -> bool {
    let ((from, left), (to, right)) = (left, right);
    if left.as_array().is_some() || right.as_array().is_some() {
        return value::key(left) == value::key(right);
    }
    pending.push((from.child(left), to.child(right)));
    true
}
