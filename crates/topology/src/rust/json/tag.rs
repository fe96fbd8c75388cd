//! Finds the tag of a union: a property that has other constant strings in each branch.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use schema::json::Json;
use schema::json_schema::Node;

use super::Definition;
use super::object::{self, members};

/// The property that selects the branch of a union.
#[derive(Clone, Debug)]
pub struct Tag {
    /// Its name.
    pub property: String,
    /// Each of its values, with the index of the branch that it selects.
    pub values: Vec<(String, usize)>,
}

/// The tag of a union, if it has one.
pub fn union_tag(definition: &Definition) -> Option<&Tag> {
    definition.tag.as_ref()
}

/// The name of the tag, and its values in each branch. The union's `discriminator` has the first choice, and then a
/// required property. One that is an optional enum in every branch is no tag.
pub(super) fn find<'a>(union: Node<'a>, branches: &[&'a Json]) -> Option<(&'a str, Vec<Vec<&'a str>>)> {
    let parts: Vec<Vec<Node<'a>>> =
        branches.iter().map(|branch| object::parts(union.child(branch))).collect::<Option<_>>()?;
    let discriminator = union.get("discriminator");
    let declared = discriminator.and_then(|it| it.get("propertyName")?.as_str());
    let properties = parts.first()?.iter().filter_map(|part| members(part.get("properties")?)).flatten();
    let candidates = declared.into_iter().chain(properties.map(|member| member.key.as_str())).filter_map(|name| {
        let mapping = discriminator.filter(|_| declared == Some(name)).and_then(|it| members(it.get("mapping")?));
        let of_branch = |(branch, parts): (&&'a Json, &Vec<Node<'a>>)| {
            let schemas: Vec<_> =
                parts.iter().filter_map(|it| Some(it.child(it.get("properties")?.get(name)?))).collect();
            let entries = mapping.unwrap_or_default().iter().filter(|_| !schemas.is_empty());
            let mapped = entries.filter(|it| branch.get("$ref").is_some_and(|own| own.kind == it.value.kind));
            let mapped: Vec<&str> = mapped.map(|entry| entry.key.as_str()).collect();
            // A base type may allow the values of all branches, so the narrowest declaration counts.
            let all = schemas.iter().copied().filter_map(constants).chain([mapped]);
            all.filter(|values| !values.is_empty()).min_by_key(Vec::len)
        };
        let values: Vec<Vec<&str>> = branches.iter().zip(&parts).map(of_branch).collect::<Option<_>>()?;
        let mut seen = BTreeSet::new();
        values.iter().flatten().all(|value| seen.insert(*value)).then_some((name, values))
    });
    let ranked = candidates.filter_map(|(name, values)| {
        let is_required = |parts: &Vec<Node<'_>>| parts.iter().any(|part| requires(part.get("required"), name));
        let is_constant = |values: &Vec<&str>| values.len() == 1;
        let merits = [declared == Some(name), parts.iter().all(is_required), values.iter().all(is_constant)];
        let is_tag = merits[0] || parts.iter().any(is_required) || values.iter().any(is_constant);
        is_tag.then_some((Reverse(merits), (name, values)))
    });
    ranked.min_by_key(|(merits, _)| *merits).map(|(_, tag)| tag)
}

fn requires(required: Option<&Json>, name: &str) -> bool {
    required.and_then(Json::as_array).is_some_and(|names| names.iter().any(|it| it.as_str() == Some(name)))
}

/// The only property of a branch without a title, which is how Serde tags an enum by default.
pub(super) fn external(branch: &Json) -> Option<&str> {
    let [only] = members(branch.get("properties")?)? else { return None };
    (requires(branch.get("required"), &only.key) && branch.get("title").is_none()).then_some(&only.key)
}

/// The strings that a schema allows, if it lists them.
fn constants(node: Node<'_>) -> Option<Vec<&str>> {
    let node = node.reference().and_then(|reference| node.resolve(reference)).unwrap_or(node);
    let values = node.get("enum").and_then(Json::as_array).or_else(|| node.get("const").map(std::slice::from_ref))?;
    values.iter().map(Json::as_str).collect()
}
