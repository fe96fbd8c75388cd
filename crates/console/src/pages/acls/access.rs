//! Who may access one resource, and which ACLs decide that.

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::internal::Authorization;
use topology::internal::access::{Acl, Operation, Pattern, Resource, Right};
use topology::internal::ir::Topology;

use super::{labels, lookup, scope, source_badge, source_notice};
use crate::acls::decision::{self, PrincipalAccess};
use crate::acls::{ANONYMOUS, AclEntry, AclReport, AclStatus, ClusterAcls};
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

/// The maximum number of principals named in a summary.
const MAX_NAMES: usize = 6;

pub(super) fn page(
    view: &View,
    topology: Option<&Topology>,
    report: &AclReport,
    entries: &[AclEntry<'_>],
    (resource, name): (Resource, &str),
) -> Html<String> {
    let mut rows = decision::access(entries, resource, name);
    let (main, others) = decision::operations(resource).split_at(2.min(decision::operations(resource).len()));
    rows.sort_by_key(|row| (row.principal != Acl::ANY_PRINCIPAL, !row.may(main[0])));
    let has_no_acl = rows.iter().flat_map(|row| &row.acls).all(|entry| !entry.is_evaluated());
    let may_be_open = has_no_acl && matches!(report.cluster, ClusterAcls::Listed { may_allow_everyone: true, .. });
    let tile = |operation: &Operation| summary(report, &rows, *operation, may_be_open);
    let description = html! {
        @match resource {
            Resource::Topic => { "To consume " (ui::topic_link(name)) " in a group, a client also needs Read on the group." },
            Resource::Group => { "A member of " (ui::group_link(name)) " also needs Read on its topics." },
            _ => {},
        }
    };
    let title = if report.is_listed() { "Principals" } else { "Access that the manifest needs" };
    let page = Page::new(view, Section::Acls, format!("Access to {resource} {name}")).badge(source_badge(report));
    page.description(description).actions(lookup(topology)).render(html! {
        (source_notice(report))
        @if may_be_open {
            (ui::notice(Tone::Warning, html! {
                strong { "This " (resource) " may be open to everyone. " } "No ACL matches it, and the brokers may have "
                code { "allow.everyone.if.no.acl.found=true" } "."
            }))
        }
        (ui::tiles(main.iter().map(tile)))
        @if !rows.is_empty() { (ui::card(title, table(view, report, &rows, (main, others)))) }
        @else if report.is_listed() { (ui::empty("No ACL matches this name.", "Literal names, prefixes and the wildcard were checked.")) }
        @else if topology.is_some() { (ui::empty("Nothing in the manifest needs access to it.", "Check the spelling of the name.")) }
        @if resource == Resource::Topic { (through_cluster(entries)) }
        (scope(topology, report))
    })
}

/// Who may perform an operation, in a few words.
fn summary(report: &AclReport, rows: &[PrincipalAccess<'_>], operation: Operation, may_be_open: bool) -> Tile {
    let label = format!("Who may {}", labels::operation(operation).to_lowercase());
    let names: Vec<&str> = rows.iter().filter(|row| row.may(operation)).map(|row| row.principal).collect();
    let needed = if names.is_empty() { String::new() } else { format!("The manifest needs it for {}", listed(&names)) };
    match report.cluster {
        ClusterAcls::NoAuthorizer => Tile::new(label, "Anyone").tone(Tone::Warning).detail(needed),
        ClusterAcls::Unreadable(_) => Tile::new(label, "Unknown").detail(needed),
        _ if report.super_user() == Some(ANONYMOUS) && !names.contains(&Acl::ANY_PRINCIPAL) => {
            let detail = if names.is_empty() {
                "No ACL allows another principal".to_owned()
            } else {
                format!("and {}", listed(&names))
            };
            Tile::new(label, "Anyone without a login").tone(Tone::Warning).detail(detail)
        }
        _ if may_be_open => Tile::new(label, "Possibly anyone").tone(Tone::Warning),
        _ if names.is_empty() => Tile::new(label, "Super users only"),
        _ if names.contains(&Acl::ANY_PRINCIPAL) => {
            let is_limited =
                |row: &PrincipalAccess<'_>| row.operations.get(&operation) != Some(&Authorization::Allowed);
            let value = if rows.iter().any(is_limited) { "Everyone, with exceptions" } else { "Everyone" };
            Tile::new(label, value).tone(Tone::Warning).detail("through an ACL of User:*")
        }
        _ => Tile::new(label, units::plural(names.len(), "principal")).detail(listed(&names)),
    }
}

fn listed(names: &[&str]) -> String {
    match names.split_at_checked(MAX_NAMES) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), units::count(rest.len())),
        _ => names.join(", "),
    }
}

fn table<'a>(
    view: &View,
    report: &AclReport,
    rows: &'a [PrincipalAccess<'a>],
    (main, others): (&[Operation], &[Operation]),
) -> Markup {
    let allowed = if report.is_listed() { (Tone::Good, "Allowed") } else { (Tone::Info, "Needed") };
    let has_wildcard = rows.iter().any(|row| row.principal == Acl::ANY_PRINCIPAL);
    let mut table = Table::<&'a PrincipalAccess<'a>>::new("Access by principal", "principal")
        .searchable(|row| row.principal)
        .controls(html! { @if has_wildcard { small { "The ACLs of User:* are included in every row." } } })
        .text("Principal", |row| labels::principal(row.principal))
        .sorted_by(|row| row.principal);
    for &operation in main {
        table = table
            .text(labels::operation(operation), move |row| match &row.operations[&operation] {
                Authorization::NotAllowed if is_needed(row, operation) => without_acl(report),
                decision => cell(decision, allowed),
            })
            .sorted_by(move |row| row.operations[&operation].clone());
    }
    table
        .text("Other operations", |row| {
            html! {
                @for (index, operation) in others.iter().filter(|operation| row.may(**operation)).enumerate() {
                    @if index > 0 { ", " } (labels::operation(*operation)) (hosts(&row.operations[operation]))
                }
            }
        })
        .text("Why", |row| {
            html! {
                ul .plain .prose {
                    @for entry in &row.acls { li { (explanation(entry)) } }
                }
            }
        })
        .render(view, rows)
}

/// Whether a service needs an operation for which the manifest creates no ACL.
fn is_needed(row: &PrincipalAccess<'_>, operation: Operation) -> bool {
    let allows = |right: &Right| right.allows(&Right { operation, ..right.clone() });
    row.acls.iter().any(|entry| entry.status == AclStatus::Unmanaged && allows(&entry.acl.right))
}

/// The access of a service that has no ACL. Nothing says that it connects as the principal that the manifest derives.
fn without_acl(report: &AclReport) -> Markup {
    if report.super_user() == Some(ANONYMOUS) {
        html! { (ui::badge(Tone::Good, "Allowed")) " " small .hosts { "without a login" } }
    } else {
        html! { (ui::badge(Tone::Info, "Needed")) " " small .hosts { "no ACL for this principal" } }
    }
}

fn cell(decision: &Authorization<'_>, (tone, allowed): (Tone, &str)) -> Markup {
    match decision {
        Authorization::Denied => ui::badge(Tone::Bad, "Denied"),
        Authorization::NotAllowed => html! { span .muted { "No ACL" } },
        _ => html! { (ui::badge(tone, allowed)) (hosts(decision)) },
    }
}

fn hosts(decision: &Authorization<'_>) -> Markup {
    match decision {
        Authorization::AllowedFrom(hosts) => html! { " " small .hosts { "only from " (hosts.join(", ")) } },
        Authorization::AllowedExcept(hosts) => html! { " " small .hosts { "except from " (hosts.join(", ")) } },
        _ => html! {},
    }
}

fn explanation(entry: &AclEntry<'_>) -> Markup {
    let right = &entry.acl.right;
    html! {
        (labels::permission(entry.acl))
        @if right.pattern == Pattern::Prefixed || right.name == "*" { " on " (labels::pattern(labels::pattern_of(entry.acl))) }
        @if !entry.reasons.is_empty() { ": " (labels::reasons(entry.reasons)) }
        @if matches!(entry.status, AclStatus::Missing | AclStatus::Unmanaged | AclStatus::Undeclared) { " " (labels::status(entry.status)) }
    }
}

/// A notice about ACLs on the cluster resource that give access to every topic.
fn through_cluster(entries: &[AclEntry<'_>]) -> Markup {
    let rows = decision::access(entries, Resource::Cluster, Resource::CLUSTER_NAME);
    let effects = [
        (Operation::ClusterAction, "can fetch any topic as a replica"),
        (Operation::Alter, "can change ACLs"),
        (Operation::Create, "can create any topic"),
    ];
    let effects = effects.into_iter().filter_map(|(operation, effect)| {
        let names: Vec<&str> = rows.iter().filter(|row| row.may(operation)).map(|row| row.principal).collect();
        (!names.is_empty()).then(|| format!("{} {effect} ({})", listed(&names), labels::operation(operation)))
    });
    let effects: Vec<String> = effects.collect();
    html! {
        @if !effects.is_empty() {
            (ui::notice(Tone::Info, html! {
                "Through " a href={ "/acls?cluster=" (Resource::CLUSTER_NAME) } { "ACLs on the cluster" } ", " (effects.join("; ")) "."
            }))
        }
    }
}
