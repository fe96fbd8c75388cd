//! Reports unresolved references, duplicate or invalid identifiers, and unknown drafts.

use super::super::{Document, Draft, Node, built_in, index, uri};
use crate::finding::{Finding, Severity};
use crate::json::{Json, JsonKind, Member};
use crate::suggest::nearest;

/// The maximum number of unresolved references that get a suggestion. Each search compares many names.
const MAX_SUGGESTIONS: usize = 50;

/// Checks the references and identifiers of all files. A problem in a referenced schema is only a warning, because that
/// schema is already in use.
pub(super) fn check(document: &Document, schemas: &[Node<'_>], findings: &mut Vec<Finding>) {
    let mut suggestions = 0;
    for &node in schemas {
        unknown_draft(node, findings);
        for member in node.references() {
            let reference = member.value.as_str().unwrap_or_default();
            if node.resolve(reference).is_none() {
                suggestions += 1;
                findings.push(unresolved(document, node, member, suggestions <= MAX_SUGGESTIONS));
            }
        }
        if let Some(member) = node.member("$ref").filter(|member| member.value.as_str().is_none()) {
            findings.push(non_string_reference(node, member));
        }
        identifier(node, findings);
    }
    for conflict in &document.index.conflicts {
        let message = format!("two schemas are named `{}`", uri::display_name(&conflict.name));
        let finding = Finding::warning("schema::duplicate-id", conflict.again, message)
            .label("named again here")
            .also(conflict.first, "first named here")
            .note("References to this name resolve to the first schema; other validators may use the second.")
            .help("give one of the two another name");
        findings.push(finding);
    }
}

fn severity(node: Node<'_>) -> Severity {
    if node.own_place().file == 0 { Severity::Error } else { Severity::Warning }
}

fn non_string_reference(node: Node<'_>, member: &Member) -> Finding {
    let message = format!("`$ref` must be a string, but this is {}", member.value.describe());
    Finding::new(severity(node), "schema::keyword-value", node.place_of(&member.value), message)
        .label(format!("{} here", member.value.describe()))
        .note("A `$ref` names another schema by its URI.")
        .help("write a reference such as `\"#/definitions/order\"`")
}

fn unresolved(document: &Document, node: Node<'_>, member: &Member, may_suggest: bool) -> Finding {
    let reference = member.value.as_str().unwrap_or_default();
    let (location, fragment) = uri::split_fragment(reference);
    let place = node.place_of(&member.value);
    let new = |message: String| {
        Finding::new(severity(node), "schema::unresolved-reference", place, message)
            .note("A validator rejects the whole schema if it cannot resolve a reference.")
    };
    let key = &member.key;
    let Some(root) = node.resource_root(location) else {
        let finding = new(format!("`{key}` refers to `{location}`, which is not among the references"))
            .label("no referenced schema or `$id` has this name");
        let suggestion = if may_suggest { suggest_file(document, location) } else { None };
        return finding.help(match suggestion {
            Some(suggestion) => format!("did you mean `{suggestion}`?"),
            None => format!("add a reference named `{location}` to the schema"),
        });
    };
    if let Some(target) = root.fragment(fragment) {
        return new(format!("`{key}` refers to `{reference}`, which is {}, not a schema", target.json().describe()))
            .label("the target is not a schema")
            .also(target.place_of(target.json()), format!("{} here", target.json().describe()))
            .help("refer to an object or a boolean");
    }
    let finding = new(format!("`{key}` refers to `{reference}`, which does not exist"));
    unresolved_fragment(finding, root, location, fragment, may_suggest)
}

/// Labels the first part of a fragment that does not resolve, and suggests a correction.
fn unresolved_fragment(finding: Finding, root: Node<'_>, location: &str, fragment: &str, may_suggest: bool) -> Finding {
    let decoded = uri::decode(fragment).unwrap_or_default();
    let Some(pointer) = decoded.strip_prefix('/') else {
        let suggestion = nearest(&decoded, root.anchors().take(if may_suggest { usize::MAX } else { 0 }));
        return finding.label("no anchor has this name").help(match suggestion {
            Some(suggestion) => format!("did you mean `{location}#{suggestion}`?"),
            None => {
                format!("name a schema with `\"$anchor\": \"{decoded}\"`, or use a JSON pointer such as `#/$defs/a`")
            }
        });
    };
    let mut found = root;
    let mut path = format!("{location}#");
    for token in pointer.split('/') {
        let Some(next) = found.pointer(&format!("/{token}")) else {
            return no_such_member(finding, found, &path, token, may_suggest);
        };
        found = next;
        path = format!("{path}/{token}");
    }
    finding
}

fn no_such_member(finding: Finding, at: Node<'_>, path: &str, token: &str, may_suggest: bool) -> Finding {
    let key = token.replace("~1", "/").replace("~0", "~");
    let members: &[Member] = match &at.json().kind {
        JsonKind::Object(members) if may_suggest => members,
        _ => &[],
    };
    let suggestion = nearest(&key, members.iter().map(|member| &*member.key));
    let finding = finding.label(format!("`{path}` has no `{key}`"));
    if let Some(whole) = at.place_from_file_root(path, token) {
        return finding
            .also(whole, "it exists here, relative to the document root")
            .also(at.place(), "this `$id` makes `#` refer to this subschema instead of the document root")
            .help("refer to it by the `$id` of the root schema, or remove the inner `$id`");
    }
    finding.help(match suggestion {
        Some(suggestion) => format!("did you mean `{path}/{}`?", suggestion.replace('~', "~0").replace('/', "~1")),
        None => format!("define it at `{path}/{token}`"),
    })
}

fn suggest_file(document: &Document, location: &str) -> Option<String> {
    let names = document.index.names().map(uri::display_name);
    Some(nearest(location, names)?.to_owned())
}

fn unknown_draft(node: Node<'_>, findings: &mut Vec<Finding>) {
    let Some(schema) = node.get("$schema").filter(|_| node.own_place().file == 0) else { return };
    let Some(uri) = schema.as_str() else { return };
    if Draft::of_metaschema(uri).is_some() {
        return;
    }
    let (location, _) = uri::split_fragment(uri);
    let is_named = built_in::metaschemas().named(None, location).is_some();
    let suggestion = nearest(location, Draft::ALL.into_iter().map(Draft::metaschema));
    let finding = Finding::warning(
        "schema::unknown-draft",
        node.place_of(schema),
        format!(
            "`{uri}` is not a known JSON Schema \
            draft"
        ),
    )
    .label(format!("read as {}", node.draft()))
    .note("A registry treats a schema with an unknown `$schema` as draft 7.");
    findings.push(finding.help(match suggestion.filter(|_| !is_named) {
        Some(suggestion) => format!("did you mean `{suggestion}`?"),
        None => format!("write `{}`", Draft::Draft2020.metaschema()),
    }));
}

fn identifier(node: Node<'_>, findings: &mut Vec<Finding>) {
    let Some(id) = index::identifier(node.json(), node.draft()).filter(|_| node.own_place().file == 0) else { return };
    let (location, _) = uri::split_fragment(id);
    if uri::join(None, location).is_some() {
        return;
    }
    let key = node.draft().id_keyword();
    let value: &Json = node.get(key).unwrap_or(node.json());
    let finding = Finding::warning("schema::unreadable-id", node.place_of(value), format!("`{id}` is not a URI"))
        .label("not a valid identifier")
        .note("References are resolved against this URI; without it, only references that start with `#` resolve.")
        .help("write a URI such as `https://example.com/order.json`");
    findings.push(finding);
}
