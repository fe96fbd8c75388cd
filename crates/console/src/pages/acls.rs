//! The ACL pages: who can do what, and why.
//!
//! * `access`: who may access one resource.
//! * `lists`: the ACLs by principal, by resource, and one by one.
//! * `labels`: how the parts of an ACL are written.

mod access;
mod lists;
mod labels;

use std::collections::BTreeSet;

use axum::response::Html;
use maud::{Html as Markup, html};
use topology::internal::access::Resource;
use topology::internal::ir::Topology;

use crate::acls::{ANONYMOUS, AclEntry, AclReport, AclStatus, ClusterAcls, is_managed};
use crate::ui::{self, Page, Section, Tile, Tone, View, units};

/// The query parameter that selects a resource of each type.
const PARAMETERS: [(&str, Resource); 6] = [
    ("topic", Resource::Topic),
    ("group", Resource::Group),
    ("transactional_id", Resource::TransactionalId),
    ("cluster", Resource::Cluster),
    ("delegation_token", Resource::DelegationToken),
    ("user", Resource::User),
];

/// The maximum number of topics that the lookup field suggests.
const MAX_SUGGESTIONS: usize = 200;

/// The resource that the URL selects, if any.
pub(crate) fn requested(view: &View) -> Option<(Resource, &str)> {
    PARAMETERS.into_iter().map(|(key, resource)| (resource, view.get(key).trim())).find(|(_, name)| !name.is_empty())
}

pub(crate) fn acls(view: &View, topology: Option<&Topology>, report: &AclReport) -> Html<String> {
    let entries = report.entries(topology);
    if let Some((resource, name)) = requested(view) {
        return access::page(view, topology, report, &entries, (resource, name));
    }
    let page = |title: &str| Page::new(view, Section::Acls, title).badge(source_badge(report));
    let principal = view.get("principal");
    if !principal.is_empty() {
        let own: Vec<_> = entries.iter().copied().filter(|entry| entry.acl.is_about(principal)).collect();
        let description = html! { "The ACLs that apply to this principal, including those of " code { "User:*" } "." };
        let content =
            html! { (source_notice(report)) div .card { (lists::bindings(view, &own)) } (scope(topology, report)) };
        return page(principal).description(description).render(content);
    }
    let page = page("ACLs").actions(lookup(topology));
    if entries.is_empty() {
        return page.render(html! { (source_notice(report)) (nothing(report)) (scope(topology, report)) });
    }
    let (tab, table) = match view.get("view") {
        "resources" => ("By resource", lists::resources(view, &entries)),
        "" if view.get("search").is_empty() => ("By principal", lists::principals(view, &entries)),
        _ => ("All ACLs", lists::bindings(view, &entries)),
    };
    let tabs = [("By principal", "/acls"), ("By resource", "/acls?view=resources"), ("All ACLs", "/acls?view=all")];
    page.tabs(tabs.map(|(title, href)| (title, href.to_owned())), tab).render(html! {
        (source_notice(report))
        @if report.is_listed() { (summary(topology, &entries)) }
        div .card { (table) }
        (scope(topology, report))
    })
}

fn lookup(topology: Option<&Topology>) -> Markup {
    html! {
        form .lookup action="/acls" {
            label for="lookup" { "Who can access topic" }
            input #lookup name="topic" list="lookup-topics" required autocomplete="off";
            datalist #lookup-topics {
                @for topic in topology.iter().flat_map(|it| &it.topics).take(MAX_SUGGESTIONS) {
                    option value=(topic.name.as_str()) {}
                }
            }
            button .primary { "Check" }
        }
    }
}

fn summary(topology: Option<&Topology>, entries: &[AclEntry<'_>]) -> Markup {
    let present = || entries.iter().filter(|entry| entry.is_evaluated());
    let principals: BTreeSet<&str> = entries.iter().map(|entry| entry.acl.principal.as_str()).collect();
    let with_acls: BTreeSet<&str> = present().map(|entry| entry.acl.principal.as_str()).collect();
    let difference = |label: &str, detail: &str, status: AclStatus| {
        let count = entries.iter().filter(|entry| entry.status == status).count();
        let (name, tone) = labels::status_style(status);
        let tile = Tile::new(label, units::count(count))
            .detail(detail)
            .link(format!("/acls?view=all&status={}", ui::encode(name)));
        if count > 0 { tile.tone(tone) } else { tile }
    };
    let mut tiles = vec![
        Tile::new("ACLs on the cluster", units::count(present().count())),
        Tile::new("Principals", units::count(principals.len()))
            .detail(format!("{} with ACLs on the cluster", units::count(with_acls.len()))),
        Tile::new("DENY rules", units::count(present().filter(|entry| entry.acl.is_denial).count())),
    ];
    if topology.is_some() {
        tiles.push(if is_managed(topology) {
            difference("Missing", "only in the manifest", AclStatus::Missing)
        } else {
            difference("Not managed", "the manifest has no access section", AclStatus::Unmanaged)
        });
        tiles.push(difference("Undeclared", "only on the cluster", AclStatus::Undeclared));
    }
    ui::tiles(tiles)
}

fn nothing(report: &AclReport) -> Markup {
    let title = if report.is_listed() { "The cluster has no ACLs." } else { "There are no ACLs to show." };
    if report.declared.is_some() {
        ui::empty(title, "The manifest has no service or grant that needs one.")
    } else {
        ui::empty(
            title,
            html! { "Start the console with " code { "--manifest" } " to see the ACLs that your services need, and why." },
        )
    }
}

fn source_badge(report: &AclReport) -> Markup {
    match report.cluster {
        ClusterAcls::Listed { .. } => html! {},
        ClusterAcls::NoAuthorizer => ui::badge(Tone::Warning, "No authorizer"),
        ClusterAcls::Unreadable(_) => ui::badge(Tone::Bad, "Not readable"),
    }
}

/// A notice if the cluster's ACLs are unknown, or do not restrict clients.
fn source_notice(report: &AclReport) -> Markup {
    let fallback = html! {
        @if report.declared.as_ref().is_some_and(|declared| !declared.is_empty()) {
            " This page shows only what the manifest's services and grants need."
        }
    };
    match &report.cluster {
        ClusterAcls::Listed { .. } if report.super_user() == Some(ANONYMOUS) => ui::notice(
            Tone::Warning,
            html! {
                strong { "Clients that do not authenticate have full access. " }
                "The console connects as " code { (ANONYMOUS) } " and may list ACLs although none allows it, so that principal "
                "is a super user. ACLs restrict only clients that authenticate."
            },
        ),
        ClusterAcls::Listed { .. } => html! {},
        ClusterAcls::NoAuthorizer => ui::notice(
            Tone::Warning,
            html! {
                strong { "The cluster has no authorizer: anyone who can connect can read, write and delete everything." } (fallback)
            },
        ),
        ClusterAcls::Unreadable(why) => ui::notice(
            Tone::Bad,
            html! {
                strong { "The cluster's ACLs cannot be read, so the actual access is unknown: " } (why) "." (fallback)
            },
        ),
    }
}

/// Footnotes on the access that ACLs do not describe.
fn scope(topology: Option<&Topology>, report: &AclReport) -> Markup {
    html! {
        ul .footnotes {
            @if let ClusterAcls::Listed { may_allow_everyone, .. } = report.cluster {
                li {
                    "Not covered: " code { "super.users" } " (they bypass ACLs), " code { "allow.everyone.if.no.acl.found" }
                    " (it opens resources that have no ACL) and role bindings outside Kafka."
                    @if may_allow_everyone { " " strong { "Resources without an ACL may be open on this cluster." } }
                }
                @if topology.is_none() { li { "With a manifest, the console also shows why each ACL exists, and which are missing." } }
            }
            @if topology.is_some_and(|topology| topology.access.is_none()) {
                li { "The manifest has no " code { "access" } " section, so " code { "topology apply" } " creates no ACLs. Add " code { "access: {}" } " to manage them." }
            }
        }
    }
}
