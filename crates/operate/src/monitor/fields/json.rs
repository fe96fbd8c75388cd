//! Lists the properties of a JSON Schema, following references and combinators such as `allOf`.
//!
//! A property that several subschemas describe gets one row for each. The conditions of `if` and `not` are not listed.

use std::collections::BTreeSet;

use monitoring::SchemaFields;
use schema::json::{Json, JsonKind};
use schema::json_schema::{Document, Node};

use super::{MAX_DEPTH, RECURSIVE, field, note, push};

/// The maximum number of subschemas that are merged for one value.
const MAX_PARTS: usize = 200;
/// The maximum number of subschemas visited in total. `MAX_FIELDS` is not enough, because nested arrays add no rows.
const MAX_VISITS: usize = 100_000;

const CONSTRAINTS: [&str; 12] = [
    "minimum",
    "exclusiveMinimum",
    "maximum",
    "exclusiveMaximum",
    "multipleOf",
    "minLength",
    "maxLength",
    "pattern",
    "minItems",
    "maxItems",
    "uniqueItems",
    "deprecated",
];

pub(super) fn list(document: &Document, schema: &mut SchemaFields) {
    let mut walk = Walk { schema, ancestors: Vec::new(), depth: 0, visits: 0 };
    let parts = walk.parts(document.root());
    walk.schema.name = document.record_name().unwrap_or_else(|| walk.type_name(&parts, 1));
    text(&parts, "description").unwrap_or_default().clone_into(&mut walk.schema.doc);
    walk.expand(&parts, "", None);
}

/// One of the subschemas that describe a value.
#[derive(Clone, Copy)]
struct Part<'d> {
    node: Node<'d>,
    /// Whether the subschema always applies, as opposed to being one alternative.
    is_certain: bool,
}

struct Walk<'a, 'd> {
    schema: &'a mut SchemaFields,
    /// The subschemas that are being expanded.
    ancestors: Vec<Node<'d>>,
    depth: usize,
    visits: usize,
}

impl<'d> Walk<'_, 'd> {
    /// A schema and all the subschemas that it references or combines, without duplicates.
    fn parts(&mut self, node: Node<'d>) -> Vec<Part<'d>> {
        let mut parts: Vec<Part<'d>> = Vec::new();
        let mut open = vec![Part { node, is_certain: true }];
        while let Some(part @ Part { node, is_certain }) = open.pop() {
            self.visits += 1;
            if parts.len() == MAX_PARTS || self.visits > MAX_VISITS {
                self.schema.is_truncated = true;
                break;
            }
            if parts.iter().any(|known| known.node.is_same(node)) {
                continue;
            }
            parts.push(part);
            let targets = node.references().filter_map(|member| node.resolve(member.value.as_str()?));
            let mut next: Vec<Part<'d>> = targets.map(|node| Part { node, is_certain }).collect();
            for keyword in ["allOf", "anyOf", "oneOf", "then", "else"] {
                let is_certain = is_certain && keyword == "allOf";
                next.extend(subschemas(node, keyword).map(|node| Part { node, is_certain }));
            }
            open.extend(next.into_iter().rev());
        }
        parts
    }

    /// Adds the properties of a value. `owner` is the index of the value's own row.
    fn expand(&mut self, parts: &[Part<'d>], path: &str, owner: Option<usize>) {
        if self.depth > MAX_DEPTH {
            self.schema.is_truncated = true;
            return;
        }
        self.depth += 1;
        for part in parts.iter().filter(|part| !part.node.is_built_in()) {
            if self.ancestors.iter().any(|ancestor| ancestor.is_same(part.node)) {
                note(self.schema, owner, RECURSIVE);
                continue;
            }
            self.ancestors.push(part.node);
            self.properties(*part, parts, path);
            for (keyword, suffix) in [("prefixItems", "[]"), ("items", "[]"), ("additionalProperties", ".*")] {
                for node in subschemas(part.node, keyword) {
                    let inner = self.parts(node);
                    self.expand(&inner, format!("{path}{suffix}").trim_start_matches('.'), owner);
                }
            }
            self.ancestors.pop();
        }
        self.depth -= 1;
    }

    /// Adds the properties of one part. The `required` lists of its `siblings` count too, if they always apply.
    fn properties(&mut self, part: Part<'d>, siblings: &[Part<'d>], path: &str) {
        let binding = siblings.iter().filter(|other| other.is_certain || other.node.is_same(part.node));
        let required = binding.filter_map(|other| other.node.get("required")?.as_array()).flatten();
        let required: Vec<&str> = required.filter_map(Json::as_str).collect();
        for (keyword, delimiter) in [("properties", ""), ("patternProperties", "/")] {
            let Some(JsonKind::Object(members)) = part.node.get(keyword).map(|json| &json.kind) else { continue };
            for member in members {
                let parts = self.parts(part.node.child(&member.value));
                let mut row = field(path, &format!("{delimiter}{}{delimiter}", member.key), self.type_name(&parts, 1));
                row.default = certain(&parts, "default").map(ToString::to_string);
                text(&parts, "description").unwrap_or_default().clone_into(&mut row.doc);
                row.symbols = symbols(&parts);
                row.notes.extend(required.contains(&member.key.as_str()).then(|| "required".to_owned()));
                row.notes.extend((!part.is_certain).then(|| "in one alternative".to_owned()));
                row.notes.extend(constraints(&parts));
                let path = row.path.clone();
                let Some(index) = push(self.schema, row, self.depth) else { return };
                self.expand(&parts, &path, Some(index));
            }
        }
    }

    /// The types that a value may have. The items of arrays are named to a depth of `levels`.
    fn type_name(&mut self, parts: &[Part<'d>], levels: usize) -> String {
        let has_certain_type = certain(parts, "type").is_some();
        let mut names: Vec<String> = Vec::new();
        for Part { node, .. } in parts.iter().filter(|part| part.is_certain || !has_certain_type) {
            for name in node.get("type").into_iter().flat_map(one_or_many).filter_map(Json::as_str) {
                if !allows_type(parts, name) {
                    continue;
                }
                let items = node.get("items").filter(|items| levels > 0 && items.as_array().is_none());
                let name = match (name, items, node.get("format").and_then(Json::as_str)) {
                    ("array", Some(items), _) => {
                        let items = self.parts(node.child(items));
                        format!("array<{}>", self.type_name(&items, levels - 1))
                    }
                    ("string" | "integer" | "number", _, Some(format)) => format!("{name} ({format})"),
                    _ => name.to_owned(),
                };
                if !names.contains(&name) {
                    names.push(name);
                }
            }
        }
        let has = |keyword| parts.iter().any(|part| part.node.get(keyword).is_some());
        match &names[..] {
            _ if parts.iter().any(|part| part.is_certain && part.node.json().kind == JsonKind::Bool(false)) => {
                "not allowed".to_owned()
            }
            [] if has("enum") || has("const") => "enum".to_owned(),
            [] => "any".to_owned(),
            names => names.join(" | "),
        }
    }
}

/// Whether type `name` is allowed by every part that always applies.
fn allows_type(parts: &[Part<'_>], name: &str) -> bool {
    let covers = |other: &str| other == name || (other, name) == ("number", "integer");
    let mut types = parts.iter().filter(|part| part.is_certain).filter_map(|part| part.node.get("type"));
    types.all(|types| one_or_many(types).iter().filter_map(Json::as_str).any(covers))
}

/// The values of `enum` and `const`, except those ruled out by a part that always applies.
fn symbols(parts: &[Part<'_>]) -> Vec<String> {
    let lists = |part: &Part<'_>| -> Vec<Vec<String>> {
        let lists = [part.node.get("enum").and_then(Json::as_array), part.node.get("const").map(std::slice::from_ref)];
        lists.into_iter().flatten().map(|list| list.iter().map(ToString::to_string).collect()).collect()
    };
    let binding: Vec<Vec<String>> = parts.iter().filter(|part| part.is_certain).flat_map(lists).collect();
    let binding: Vec<BTreeSet<&String>> = binding.iter().map(|list| list.iter().collect()).collect();
    let (mut symbols, mut known): (Vec<String>, _) =
        (parts.iter().flat_map(lists).flatten().collect(), BTreeSet::new());
    symbols.retain(|symbol| binding.iter().all(|list| list.contains(symbol)) && known.insert(symbol.clone()));
    symbols
}

/// The constraints of all parts that always apply.
fn constraints(parts: &[Part<'_>]) -> Vec<String> {
    let of = |name: &'static &str| {
        let values = parts.iter().filter(|part| part.is_certain).filter_map(|part| part.node.get(name));
        values.map(move |value| format!("{name} {value}"))
    };
    let mut constraints: Vec<String> = CONSTRAINTS.iter().flat_map(of).collect();
    constraints.dedup();
    constraints
}

/// The schema or the list of schemas that a keyword has as its value.
fn subschemas<'d>(node: Node<'d>, keyword: &str) -> impl Iterator<Item = Node<'d>> + use<'d> {
    node.get(keyword).into_iter().flat_map(one_or_many).map(move |json| node.child(json))
}

fn one_or_many(json: &Json) -> &[Json] {
    json.as_array().unwrap_or(std::slice::from_ref(json))
}

/// The first value of a keyword in the parts that always apply.
fn certain<'d>(parts: &[Part<'d>], keyword: &str) -> Option<&'d Json> {
    parts.iter().filter(|part| part.is_certain).find_map(|part| part.node.get(keyword))
}

fn text<'d>(parts: &[Part<'d>], keyword: &str) -> Option<&'d str> {
    certain(parts, keyword)?.as_str()
}
