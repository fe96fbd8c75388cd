//! The global search over topics, services, groups, subjects and pages. The search field shows its results live.

use std::collections::BTreeSet;

use axum::response::Html;
use maud::html;
use topology::internal::ir::Topology;

use crate::poller::PolledState;
use crate::subject_names::Names;
use crate::ui::{self, Page, Section, View, units};

const MAX_RESULTS: usize = 20;

/// The kind of a search result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Service,
    Connector,
    Topic,
    Group,
    Subject,
    /// A page of the sidebar, with its path.
    Page(&'static str),
}

impl Kind {
    /// Returns the label of this kind, and the URL of the result called `name`.
    fn describe(self, name: &str) -> (&'static str, String) {
        match self {
            Self::Service => ("Service", ui::path("/services", name)),
            Self::Connector => ("Connector", ui::path("/connectors", name)),
            Self::Topic => ("Topic", ui::path("/topics", name)),
            Self::Group => ("Consumer group", ui::path("/groups", name)),
            Self::Subject => ("Schema", ui::path("/schemas", name)),
            Self::Page(path) => ("Page", path.to_owned()),
        }
    }
}

pub(crate) fn search(view: &View, topology: Option<&Topology>, polled: &PolledState, subjects: &Names) -> Html<String> {
    let query = view.get("q").trim();
    let page = Page::new(view, None, "Search");
    if query.is_empty() {
        let hint =
            html! { "Press " kbd { "/" } " and type the name of a topic, service, group or subject, or a record key." };
        return page.render(ui::empty("Nothing to search for.", hint));
    }
    let registered = subjects.iter().flat_map(|names| names.iter()).map(|name| (Kind::Subject, name.as_str()));
    let found = matches(names(view, topology, polled).chain(registered), query);
    let (best_topic, encoded) = (found.iter().find(|(kind, _)| *kind == Kind::Topic), ui::encode(query));
    page.render(ui::card(format!("Results for “{query}”"), html! {
        ul .results {
            @for (kind, name) in found.iter().take(MAX_RESULTS) {
                @let (label, href) = kind.describe(name);
                li { a href=(href) { (ui::name(name)) " " small { (label) } } }
            }
            @if found.len() > MAX_RESULTS {
                li { p .muted { (units::count(found.len() - MAX_RESULTS)) " more match. Type more of the name." } }
            }
            @for (what, why) in [("Topics", polled.comparison.as_ref().err()), ("Groups", polled.sample.groups.as_ref().err()), ("Some groups", polled.report.listing_problem.as_ref()), ("Subjects", subjects.as_ref().err())] {
                @if let Some(why) = why { li { p .warning { (what) " were not searched: " (why) } } }
            }
            @if let Some((_, topic)) = best_topic {
                li { a href={ "/acls?topic=" (ui::encode(topic)) } { "Who can read and write " (topic) " " small { "ACLs" } } }
            }
            @if topology.is_some() {
                li { a href={ "/follow?key=" (encoded) } { "Follow the key “" (query) "” across topics " small { "Records" } } }
            }
            li { a href={ "/acls?search=" (encoded) } { "Find “" (query) "” in principals and resources " small { "ACLs" } } }
        }
    }))
}

fn names<'a>(
    view: &'a View,
    topology: Option<&'a Topology>,
    polled: &'a PolledState,
) -> impl Iterator<Item = (Kind, &'a str)> {
    let services = topology.into_iter().flat_map(|topology| &topology.services);
    let cluster = polled.comparison.iter().flat_map(|comparison| {
        let declared = comparison.desired.topics.keys().map(topology::name::TopicName::as_str);
        let topics = comparison.observed.topics.keys().map(String::as_str).chain(declared);
        let subjects = comparison.desired.subjects.keys().map(|subject| (Kind::Subject, subject.as_str()));
        topics.map(|name| (Kind::Topic, name)).chain(subjects)
    });
    let pages = Section::MENU.into_iter().flat_map(|(_, sections)| sections);
    let pages = pages.filter(|section| section.is_available(view)).map(|section| section.entry());
    services
        .map(|service| (Kind::Service, service.name.as_str()))
        .chain(
            topology
                .into_iter()
                .flat_map(Topology::existing_connectors)
                .map(|known| (Kind::Connector, known.name.as_str())),
        )
        .chain(cluster)
        .chain(polled.sample.groups.iter().flatten().map(|status| (Kind::Group, status.group.as_str())))
        .chain(pages.map(|(path, title, _)| (Kind::Page(path), title)))
}

/// The names that contain the query. Names that start with it come first, and shorter names before longer ones.
fn matches<'a>(names: impl Iterator<Item = (Kind, &'a str)>, query: &str) -> Vec<(Kind, &'a str)> {
    let query = query.to_lowercase();
    let ranked = names.filter_map(|(kind, name)| Some((name.to_lowercase().find(&query)? > 0, name.len(), kind, name)));
    ranked.collect::<BTreeSet<_>>().into_iter().map(|(.., kind, name)| (kind, name)).collect()
}
