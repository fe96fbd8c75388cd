//! Finds the parts of an object's schema, which `allOf` and `$ref` combine.

use schema::json::{Json, JsonKind, Member};
use schema::json_schema::Node;

use super::read::MAX_DEPTH;

/// The schemas that declare the properties of an object; `None` if any of them is not a plain object.
pub(super) fn parts(node: Node<'_>) -> Option<Vec<Node<'_>>> {
    let mut found = Vec::from_iter(extends_reference(node).then_some(node));
    collect_objects(node, &mut found, 0).then_some(found)
}

/// Whether a schema adds properties to the target of its `$ref`, which is how `schemars` adds a tag to a struct.
pub(super) fn extends_reference(node: Node<'_>) -> bool {
    node.reference().is_some() && has_members(node) && !node.ref_overrides_siblings()
}

pub(super) fn has_members(node: Node<'_>) -> bool {
    node.get("properties").and_then(members).is_some_and(|members| !members.is_empty())
}

/// Collects the objects that a schema combines with `allOf`. Returns `false` if any part is not a plain object.
pub(super) fn collect_objects<'a>(node: Node<'a>, found: &mut Vec<Node<'a>>, depth: usize) -> bool {
    if depth > MAX_DEPTH {
        return false;
    }
    if let Some(reference) = node.reference() {
        return node.resolve(reference).is_some_and(|target| collect_objects(target, found, depth + 1));
    }
    let is_object = node.get("type").is_none_or(|json| json.as_str() == Some("object"));
    if !is_object || ["oneOf", "anyOf", "enum", "const"].iter().any(|keyword| node.get(keyword).is_some()) {
        return false;
    }
    found.push(node);
    let parts = node.get("allOf").and_then(Json::as_array).unwrap_or_default();
    parts.iter().all(|part| collect_objects(node.child(part), found, depth + 1))
}

pub(super) fn members(json: &Json) -> Option<&[Member]> {
    match &json.kind {
        JsonKind::Object(members) => Some(members),
        _ => None,
    }
}
