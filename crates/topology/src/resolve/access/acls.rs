//! Resolves `access.acls`, which can express any Kafka ACL.
//!
//! An entry expands to one binding for each of its operations, resource names and hosts. Names are not looked up among
//! the manifest's topics, because an ACL may cover topics that another team declares.

use super::super::fields::{Field, Fields, Shortened, either};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::access::ACL;
use crate::kafka::acl::{Acl, Operation, Pattern, Resource, Right};
use crate::source::Spanned;
use crate::syntax::Kind;

pub(super) fn entry(item: &Field<'_>, findings: &mut Findings) -> Option<Vec<Spanned<Acl>>> {
    let Kind::Mapping(entries) = item.value.kind() else {
        return item.mismatch("a mapping such as `{ principal: \"User:ops\", allow: read, topic: NAME }`", findings);
    };
    let key = entries.iter().next().map_or(item.key, |(key, _)| key);
    let named = entries.iter().find(|(key, _)| key.text() == "principal").map_or("nobody", |(_, who)| who.text());
    let fields = Fields::read(&ACL, Some(named), key, item.value, findings)?;
    let principal = fields.require("principal", "\"User:NAME\"", findings);
    let principal = principal.and_then(|field| self::principal(&field, findings));
    let permission = one_of(&fields, &[("allow", false), ("deny", true)], findings);
    let operations = permission.and_then(|(field, _)| each(&field, findings, Field::word::<Operation>));
    let resources = resources(&fields, findings);
    let hosts = match fields.get("host") {
        Some(field) => each(&field, findings, |host, findings| Some(text(host, "an IP address", findings)?.value)),
        None => Some(vec![Acl::ANY_HOST]),
    };
    let (principal, (_, is_denial), operations, hosts) = (principal?, permission?, operations?, hosts?);
    let mut acls = Vec::new();
    for Spanned { value: (resource, name, pattern), location } in resources? {
        for operation in &operations {
            let right = Right { resource, name: name.to_owned(), pattern, operation: operation.value };
            let acl = |host: &str| Acl { host: host.to_owned(), is_denial, ..Acl::granted(principal, right.clone()) };
            acls.extend(hosts.iter().map(|host| Spanned::new(acl(host), location)));
        }
    }
    Some(acls)
}

fn principal<'t>(field: &Field<'t>, findings: &mut Findings) -> Option<&'t str> {
    let principal = field.text("a principal", findings)?.value;
    if Acl::is_principal(principal) {
        return Some(principal);
    }
    let message = format!("principal `{}` is not a type and a name", Shortened(principal));
    findings.push(
        field
            .point(Diagnostic::error("name::rule", message), "this principal")
            .note("Kafka accepts an ACL only for a principal of the form `TYPE:NAME`.")
            .help("write a principal such as `User:analytics`, or `User:*` for every client"),
    );
    None
}

/// A resource type, a name, and how that name is matched.
type ResourcePattern<'t> = (Resource, &'t str, Pattern);

/// The resource type, name and pattern type of each resource of an entry.
fn resources<'t>(fields: &Fields<'t>, findings: &mut Findings) -> Option<Vec<Spanned<ResourcePattern<'t>>>> {
    let pattern = match fields.get("pattern") {
        Some(field) => Some(field.word::<Pattern>(findings)?.value),
        None => None,
    };
    let (field, resource) = one_of(fields, Resource::KEYS, findings)?;
    if resource == Resource::Cluster {
        if !field.flag(findings)? {
            return field.mismatch("`true`", findings);
        }
        let cluster = (resource, Resource::CLUSTER_NAME, pattern.unwrap_or(Pattern::Literal));
        return Some(vec![Spanned::new(cluster, field.key.location())]);
    }
    each(&field, findings, |item, findings| {
        let Spanned { value: written, location } = text(item, "a name", findings)?;
        let (name, pattern) = match pattern {
            Some(pattern) => (written, pattern),
            None => shorthand(item, written, findings)?,
        };
        Some(Spanned::new((resource, name, pattern), location))
    })
}

/// Reads a name without `pattern`: `*` is the wildcard, and a trailing `*` marks a prefix.
fn shorthand<'t>(item: &Field<'t>, written: &'t str, findings: &mut Findings) -> Option<(&'t str, Pattern)> {
    if !item.has_no_variable(written, findings) {
        return None;
    }
    let (name, pattern) = match written.strip_suffix('*') {
        Some("") => return Some((written, Pattern::Literal)),
        Some(prefix) => (prefix, Pattern::Prefixed),
        None => (written, Pattern::Literal),
    };
    if !name.contains(['*', '?']) {
        return Some((name, pattern));
    }
    let message = format!("`{}` is not a pattern that Kafka supports", Shortened(written));
    findings.push(
        item.point(Diagnostic::error("access::pattern", message), "neither a name nor a prefix")
            .note("A Kafka ACL matches a literal name, a prefix such as `orders-*`, or every name with `*`.")
            .help("list the names; if these characters are part of the name, add `pattern: literal`"),
    );
    None
}

/// Reads a non-empty string exactly as it is written.
fn text<'t>(field: &Field<'t>, expected: &str, findings: &mut Findings) -> Option<Spanned<&'t str>> {
    let text = field.verbatim(expected, findings)?;
    if text.value.is_empty() { field.mismatch(expected, findings) } else { Some(text) }
}

/// Reads one value, or each value of a list that is not empty.
fn each<'t, T>(
    field: &Field<'t>,
    findings: &mut Findings,
    read: impl Fn(&Field<'t>, &mut Findings) -> Option<T>,
) -> Option<Vec<T>> {
    let items: Vec<Field<'t>> = match field.value.kind() {
        Kind::Sequence(items) if !items.is_empty() => items.iter().map(|value| Field { value, ..*field }).collect(),
        _ => vec![*field],
    };
    // All items are read even after an error, so that every error is reported.
    let values: Vec<Option<T>> = items.iter().map(|item| read(item, findings)).collect();
    values.into_iter().collect()
}

/// Requires that an entry has exactly one of the keys in `choices`. Returns that key's field and its associated value.
fn one_of<'t, T: Copy>(fields: &Fields<'t>, choices: &[(&str, T)], findings: &mut Findings) -> Option<(Field<'t>, T)> {
    let present: Vec<_> = choices.iter().filter_map(|(key, meaning)| Some((fields.get(key)?, *meaning))).collect();
    let keys = || either(&choices.iter().map(|(key, _)| *key).collect::<Vec<_>>());
    match &present[..] {
        [one] => return Some(*one),
        [] => findings.push_absence(
            Diagnostic::error("manifest::missing-key", format!("{} has no {}", fields.subject, keys()))
                .label(fields.place, "this ACL")
                .help("add one of these keys"),
        ),
        [(first, _), (second, _), ..] => {
            let message = format!("{} has both `{}` and `{}`", fields.subject, first.key_name(), second.key_name());
            findings.push(
                Diagnostic::error("access::ambiguous-acl", message)
                    .label(second.key.location(), "this key")
                    .label(first.key.location(), "conflicts with this one")
                    .note(format!("An entry of `acls` has exactly one of {}.", keys()))
                    .help("write a separate entry for each"),
            );
        }
    }
    None
}
