//! Resolves `access`.
//!
//! This module reads `grants`; the submodules read `acls`, `users` and `quotas`, and [`sections`] combines them for
//! each environment.

mod acls;
mod quotas;
mod users;
mod sections;

pub(super) use self::sections::resolve;
use super::declared::Declared;
use super::fields::{Field, Fields, Shortened};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::access::GRANT;
use crate::internal::ir::{Grant, Granted, TopicId};
use crate::name::{GroupId, TopicName};
use crate::source::Spanned;
use crate::syntax::Kind;

fn grant<'t>(item: &Field<'t>, declared: &Declared<'t, TopicId>, findings: &mut Findings) -> Option<Grant> {
    let Kind::Mapping(entries) = item.value.kind() else {
        return item.mismatch("a mapping such as `{ principal: \"User:analytics\", read: [TOPIC] }`", findings);
    };
    let key = entries.iter().next().map_or(item.key, |(key, _)| key);
    let named = entries.iter().find(|(key, _)| key.text() == "principal").map_or("nobody", |(_, who)| who.text());
    let fields = Fields::read(&GRANT, Some(named), key, item.value, findings)?;
    let principal = fields.require("principal", "\"User:NAME\"", findings);
    let principal = principal.and_then(|field| field.name("principal", findings));
    let rights = ["read", "write"].map(|key| topics(fields.get(key), declared, findings));
    let group = fields.get("group");
    if group.is_none() && rights.iter().all(Option::is_none) {
        fields.require("read", "[TOPIC]", findings);
    }
    let group = group.and_then(|field| self::group(&field, findings));
    let [read, write] = rights.map(Option::unwrap_or_default);
    Some(Grant { principal: principal?, read, write, group })
}

/// Reads a list of topics, omitting invalid entries.
fn topics<'t>(
    field: Option<Field<'t>>,
    declared: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<Vec<Spanned<Granted<TopicId>>>> {
    let field = field?;
    let items = field.items("a list of topics", findings);
    let found = items.map(|items| {
        let topic = |value| {
            let item = Field { value, ..field };
            if value.text().contains(['*', '?']) {
                return prefix_pattern::<TopicName, _>(&item, "topic", findings);
            }
            let other = "if another team manages the topic, declare it with `external: true`";
            let id = declared.find_with_help(&item, other, findings)?;
            Some(Spanned::new(Granted::One(id.value), id.location))
        };
        items.iter().filter_map(topic).collect()
    });
    Some(found.unwrap_or_default())
}

fn group(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Granted<GroupId>>> {
    if field.value.text().contains(['*', '?']) {
        return prefix_pattern::<GroupId, _>(field, "group", findings);
    }
    let id: Spanned<GroupId> = field.name("group", findings)?;
    Some(Spanned::new(Granted::One(id.value), id.location))
}

/// Reads a prefix that ends with `*`. Kafka supports no other patterns.
fn prefix_pattern<N: std::str::FromStr, T>(
    field: &Field<'_>,
    noun: &str,
    findings: &mut Findings,
) -> Option<Spanned<Granted<T>>> {
    let text = field.text(&format!("the name of a {noun}"), findings)?;
    if let Some(start) = text.value.strip_suffix('*').filter(|start| start.parse::<N>().is_ok()) {
        return Some(Spanned::new(Granted::Beginning(start.to_owned()), text.location));
    }
    let message = format!("`{}` is not a pattern that a grant supports", Shortened(text.value));
    let finding = Diagnostic::error("access::pattern", message);
    findings.push(
        field
            .point(finding, "neither a name nor a prefix")
            .note(
                "A grant matches a literal name or a prefix. A grant for every name would also cover the cluster's \
                 internal topics and groups.",
            )
            .help(format!("list each {noun}, or write a prefix such as `orders-*`")),
    );
    None
}
