//! The tables of ACLs: by principal, by resource, and one by one.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Html as Markup, html};
use provision::internal::{Authorization, overrides};
use topology::internal::access::{Acl, Operation, Resource};

use super::labels::{self, ResourcePattern};
use crate::acls::decision::decide;
use crate::acls::{AclEntry, AclStatus};
use crate::ui::{self, Table, Tone, View, units};

/// The maximum number of names in a cell.
const MAX_NAMES: usize = 4;

/// The ACLs that share a principal or a resource pattern.
struct Bucket<'a, K> {
    key: K,
    entries: Vec<AclEntry<'a>>,
}

fn buckets<'a, K: Ord>(entries: &[AclEntry<'a>], key: impl Fn(&'a Acl) -> K) -> Vec<Bucket<'a, K>> {
    let mut buckets: BTreeMap<K, Vec<AclEntry<'a>>> = BTreeMap::new();
    for entry in entries {
        buckets.entry(key(entry.acl)).or_default().push(*entry);
    }
    buckets.into_iter().map(|(key, entries)| Bucket { key, entries }).collect()
}

impl<'a, K> Bucket<'a, K> {
    /// The ACLs that take effect.
    fn acls(&self) -> impl Iterator<Item = &'a Acl> {
        self.entries.iter().filter(|entry| entry.is_evaluated()).map(|entry| entry.acl)
    }

    /// Lists a part of each ACL that allows an operation, and then of each that a service needs but that is not managed.
    fn allowing<T: Copy + Ord>(
        &self,
        operation: Operation,
        part: impl Fn(&'a Acl) -> Option<T>,
        render: fn(T) -> Markup,
    ) -> Markup {
        let parts = |is_selected: fn(&AclEntry<'a>) -> bool| -> BTreeSet<T> {
            let acls = self.entries.iter().filter(|entry| is_selected(entry)).map(|entry| entry.acl);
            acls.filter(|acl| !acl.is_denial && [operation, Operation::All].contains(&acl.right.operation))
                .filter_map(&part)
                .collect()
        };
        let (allowed, needed) = (parts(AclEntry::is_evaluated), parts(|entry| entry.status == AclStatus::Unmanaged));
        html! {
            @if !allowed.is_empty() || needed.is_empty() { (first_few(&allowed, render)) }
            @if !needed.is_empty() { div { small { "needed: " } (first_few(&needed, render)) } }
        }
    }

    fn worst_status(&self) -> Option<AclStatus> {
        self.entries.iter().map(|entry| entry.status).min()
    }

    /// Counts missing and undeclared ACLs, and DENY rules that are in this bucket or override its ALLOW rules.
    fn status(&self, all: &[AclEntry<'_>]) -> Markup {
        let count = |status| self.entries.iter().filter(|entry| entry.status == status).count();
        let (missing, undeclared) = (count(AclStatus::Missing), count(AclStatus::Undeclared));
        let applies = |deny: &&Acl| self.acls().any(|own| own == *deny || (!own.is_denial && overrides(deny, own)));
        let denials = denials(all).filter(applies).count();
        let counts =
            [(missing, "missing", Tone::Bad), (undeclared, "undeclared", Tone::Warning), (denials, "DENY", Tone::Bad)];
        html! {
            @if let Some(status) = self.worst_status().filter(|_| missing + undeclared == 0) { (labels::status(status)) " " }
            @for (count, name, tone) in counts {
                @if count > 0 { (ui::badge(tone, format!("{} {name}", units::count(count)))) " " }
            }
        }
    }
}

pub(super) fn principals<'a>(view: &View, entries: &[AclEntry<'a>]) -> Markup {
    let patterns = |row: &Bucket<'a, &'a str>, resource, operation| {
        row.allowing(
            operation,
            |acl| (acl.right.resource == resource).then(|| labels::pattern_of(acl)),
            labels::pattern,
        )
    };
    Table::<Bucket<'a, &'a str>>::new("ACLs by principal", "principal")
        .prefix("principal-")
        .searchable(|row| row.key)
        .text("Principal", |row| labels::principal(row.key))
        .sorted_by(|row| row.key)
        .text("Allow Read on topics", |row| patterns(row, Resource::Topic, Operation::Read))
        .text("Allow Write on topics", |row| patterns(row, Resource::Topic, Operation::Write))
        .text("Allow Read on groups", |row| patterns(row, Resource::Group, Operation::Read))
        .value("ACLs", |row| Some(row.entries.len()), units::count)
        .text("Status", |row| row.status(entries))
        .sorted_by(Bucket::worst_status)
        .render(view, buckets(entries, |acl| acl.principal.as_str()))
}

pub(super) fn resources<'a>(view: &View, entries: &[AclEntry<'a>]) -> Markup {
    let principals = |row: &Bucket<'a, ResourcePattern<'a>>, operation| {
        row.allowing(operation, |acl| Some(acl.principal.as_str()), labels::principal)
    };
    Table::<Bucket<'a, ResourcePattern<'a>>>::new("ACLs by resource", "resource")
        .searchable(|row| row.key.1)
        .controls(html! { small { "Open a resource to include the prefixes and wildcards that match it." } })
        .text("Resource", |row| labels::pattern(row.key))
        .sorted_by(|row| row.key.1)
        .text("Type", |row| html! { (row.key.0) })
        .sorted_by(|row| row.key.0)
        .text("Allow Read", |row| principals(row, Operation::Read))
        .text("Allow Write", |row| principals(row, Operation::Write))
        .value("ACLs", |row| Some(row.entries.len()), units::count)
        .text("Status", |row| row.status(entries))
        .sorted_by(Bucket::worst_status)
        .render(view, buckets(entries, labels::pattern_of))
}

/// Renders one row per ACL. For each principal, `entries` must include every ACL that applies to that principal.
pub(super) fn bindings<'a>(view: &View, entries: &[AclEntry<'a>]) -> Markup {
    let name = |status| labels::status_style(status).0;
    let selected = view.get("status");
    let statuses: BTreeSet<AclStatus> = entries.iter().map(|entry| entry.status).collect();
    let choices = [("All", "")].into_iter().chain(statuses.iter().map(|status| (name(*status), name(*status))));
    let controls = html! {
        @if statuses.len() > 1 || !selected.is_empty() {
            nav .segments aria-label="Status" {
                @for (title, value) in choices {
                    a href=(view.with(&[("status", value), ("part", "")])) aria-current=[(value == selected).then_some("true")] { (title) }
                }
            }
        }
    };
    Table::<AclEntry<'a>>::new("ACLs", "ACL")
        .searchable(|entry| format!("{} {} {}", entry.acl.principal, entry.acl.right.name, entry.acl.host))
        .controls(controls)
        .text("Principal", |entry| labels::principal(&entry.acl.principal))
        .sorted_by(|entry| entry.acl.principal.as_str())
        .text("Permission", |entry| html! { span .nowrap { (labels::permission(entry.acl)) } })
        .sorted_by(|entry| (!entry.acl.is_denial, entry.acl.right.operation))
        .text("Type", |entry| html! { span .nowrap { (entry.acl.right.resource) } })
        .sorted_by(|entry| entry.acl.right.resource)
        .text("Resource", |entry| labels::pattern(labels::pattern_of(entry.acl)))
        .sorted_by(|entry| entry.acl.right.name.as_str())
        .text("Status", |entry| labels::status(entry.status))
        .sorted_by(|entry| entry.status)
        .text("Why", |entry| html! { div .prose { (labels::reasons(entry.reasons)) (effect(entry, entries)) } })
        .render(view, entries.iter().copied().filter(|entry| selected.is_empty() || name(entry.status) == selected))
}

/// A remark if a DENY overrides this ALLOW, or if this ALLOW is missing but a broader ACL covers it.
fn effect(entry: &AclEntry<'_>, entries: &[AclEntry<'_>]) -> Markup {
    if entry.acl.is_denial {
        return html! {};
    }
    match decide(entries, &entry.acl.principal, &entry.acl.right) {
        _ if denials(entries).any(|deny| overrides(deny, entry.acl)) => {
            html! { " " span .bad { "A DENY overrides all or part of it." } }
        }
        Authorization::Allowed if !entry.is_evaluated() => html! { " " span .muted { "A broader ACL allows it." } },
        _ => html! {},
    }
}

/// The DENY rules that take effect.
fn denials<'a>(entries: &[AclEntry<'a>]) -> impl Iterator<Item = &'a Acl> {
    entries.iter().filter(|entry| entry.is_evaluated() && entry.acl.is_denial).map(|entry| entry.acl)
}

fn first_few<T: Copy>(names: &BTreeSet<T>, render: impl Fn(T) -> Markup) -> Markup {
    html! {
        @if names.is_empty() { span .muted { (units::UNKNOWN) } }
        @for (index, name) in names.iter().take(MAX_NAMES).enumerate() { @if index > 0 { ", " } (render(*name)) }
        @if names.len() > MAX_NAMES { " " small .nowrap { "and " (units::count(names.len() - MAX_NAMES)) " more" } }
    }
}
