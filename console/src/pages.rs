//! The pages, as pure functions from polled data to HTML. They are built from the components in `ui`.

pub(crate) mod acls;
pub(crate) mod action;
pub(crate) mod brokers;
pub(crate) mod config;
pub(crate) mod cost;
pub(crate) mod dead_letters;
pub(crate) mod drift;
pub(crate) mod graph;
pub(crate) mod group;
pub(crate) mod groups;
pub(crate) mod messages;
pub(crate) mod overview;
pub(crate) mod partitions;
pub(crate) mod process;
mod reassignments;
pub(crate) mod schemas;
pub(crate) mod search;
pub(crate) mod service;
pub(crate) mod services;
mod sparkline;
pub(crate) mod topic;
pub(crate) mod topics;

use maud::{Markup, PreEscaped, html};
use topology::Topology;
use topology::ir::Service;

use crate::span::span;
use crate::ui::{self, Page, Section, View as Place, encode, path as address, topic_link, topic_links};

/// Whether a page refreshes itself. Only for pages that do not use [`Page`] yet, like the three functions below.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Renewal {
    Live,
    OnRequest,
}

fn page(view: &Place, path: &str, title: &str, renewal: Renewal, content: &Markup) -> Markup {
    let section = Section::MENU.iter().flat_map(|(_, sections)| *sections).find(|section| section.entry().0 == path);
    let page = Page::new(view, section.copied(), title);
    PreEscaped(if renewal == Renewal::Live { page.live() } else { page }.render(content).0)
}

fn action_link(place: &Place, what: &str, name: &str, more: &[(&str, &str)]) -> Markup {
    let mut address = format!("/actions/{}?name={}", what.to_lowercase(), encode(name));
    let mut label = format!("{what} {name}");
    for (member, value) in more {
        address += &format!("&{member}={}", encode(value));
        label += &format!(" {value}");
    }
    html! { @if place.site.allows_writes { " " a href=(address) aria-label=(label) { (what) } } }
}

fn unknown(why: &str) -> Markup {
    ui::unavailable("Data", why)
}

/// The names of the topics that a service reads, and of those that it writes.
fn topics_of<'a>(topology: &'a Topology, service: &Service) -> (Vec<&'a str>, Vec<&'a str>) {
    let (mut reads, mut writes): (Vec<&str>, Vec<&str>) = (
        service.reads().map(|id| topology[id.value].name.as_str()).collect(),
        service.writes().map(|id| topology[id.value].name.as_str()).collect(),
    );
    for names in [&mut reads, &mut writes] {
        names.sort_unstable();
        names.dedup();
    }
    (reads, writes)
}
