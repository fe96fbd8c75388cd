//! Resolves `access`.
//!
//! This module reads `grants`; the submodules read `acls`, `users` and `quotas`.

mod acls;
mod quotas;
mod users;

use super::declared::Declared;
use super::fields::{Field, Fields, Shortened};
use super::section::Section;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::access::{ACCESS, GRANT};
use crate::ir::{Access, Grant, Granted, TopicId};
use crate::name::{GroupId, TopicName};
use crate::source::{Sources, Spanned};
use crate::syntax::{Items, Kind};

/// Reads the `access` of all files. Even an empty section means that the manifest manages ACLs.
pub(super) fn resolve<'t>(
    sections: &[Field<'t>],
    topics: &Declared<'t, TopicId>,
    sources: &Sources,
    findings: &mut Findings,
) -> Option<Access> {
    let sections: Vec<Fields<'t>> =
        sections.iter().filter_map(|field| Fields::read(&ACCESS, None, field.key, field.value, findings)).collect();
    let all = |key: &str| sections.iter().filter_map(|fields| fields.get(key)).collect::<Vec<_>>();
    let mut grants = Vec::new();
    for list in all("grants") {
        let items = list.items("a list of grants", findings).into_iter().flat_map(Items::iter);
        grants.extend(items.filter_map(|value| grant(&Field { value, ..list }, topics, findings)));
    }
    let users = Section::merge(&all("users"), ("users", "user"), findings);
    Some(Access {
        declared: sections.first()?.place,
        grants,
        acls: all("acls").iter().flat_map(|field| acls::resolve(field, findings)).collect(),
        users: users.entries.iter().filter_map(|entry| users::user(entry, sources, findings)).collect(),
        quotas: quotas::resolve(&all("quotas"), findings),
    })
}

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
            declared.find(&item, findings).map(|id| Spanned::new(Granted::One(id.value), id.location))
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
