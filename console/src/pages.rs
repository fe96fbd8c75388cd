//! What was seen as HTML. Every text is escaped where it is put in, and pages need nothing from elsewhere.
//!
//! * `overview`, `graph`, `topics`, `topic`, `groups`, `group`, `services`, `process`, `letters`, `schemas`, `brokers`: a page each.
//! * `action`: something that is done to the system.
//! * `partitions`, `settings`: those of a topic; `part`: a part of a long list; `chart`: lag over time; `leaders`: who leads partitions.

pub(crate) mod action;
pub(crate) mod brokers;
pub(crate) mod chart;
pub(crate) mod graph;
pub(crate) mod group;
pub(crate) mod groups;
mod leaders;
pub(crate) mod letters;
pub(crate) mod overview;
pub(crate) mod part;
mod partitions;
mod settings;
pub(crate) mod process;
pub(crate) mod schemas;
pub(crate) mod services;
pub(crate) mod topic;
pub(crate) mod topics;

use maud::{DOCTYPE, Markup, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use topology::Topology;
use topology::ir::Service;

use crate::span::span;

/// Where pages are, and what they are called.
const PAGES: [(&str, &str); 8] = [
    ("/", "Overview"),
    ("/graph", "Graph"),
    ("/topics", "Topics"),
    ("/groups", "Groups"),
    ("/services", "Services"),
    ("/dead-letters", "Dead letters"),
    ("/schemas", "Schemas"),
    ("/brokers", "Brokers"),
];

/// What every page knows of its console.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    /// What people call the system.
    pub(crate) name: String,
    /// Whether pages lead to actions.
    pub(crate) has_actions: bool,
}

/// Whether a page shows itself anew by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Renewal {
    Live,
    OnRequest,
}

/// A whole page; `path` is that of its entry in the navigation.
pub(crate) fn page(place: &Place, path: &str, title: &str, renewal: Renewal, content: &Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            (head(&format!("{title} · {}", place.name)))
            body {
                header {
                    strong { (place.name) }
                    nav aria-label="Pages" {
                        @for (address, name) in PAGES {
                            a href=(address) aria-current=[(address == path).then_some("page")] { (name) }
                        }
                    }
                    p #state role="status" {}
                }
                main data-live[renewal == Renewal::Live] { h1 { (title) } (content) }
            }
        }
    }
}

fn head(title: &str) -> Markup {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width";
            title { (title) }
            link rel="icon" href="data:,";
            link rel="stylesheet" href="/console.css";
            link rel="stylesheet" href="/graph.css";
            script src="/console.js" defer {}
            script src="/graph.js" defer {}
        }
    }
}

/// The page of who may not look yet.
pub(crate) fn login() -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            (head("Console"))
            body {
                main {
                    h1 { "This console requires an access token" }
                    form method="post" action="/login" {
                        label { "Token " input name="token" type="password" autocomplete="current-password" required; }
                        " " button { "Sign in" }
                    }
                }
            }
        }
    }
}

/// The page of what does not exist.
pub(crate) fn missing(place: &Place) -> Markup {
    let content = html! { p { "Choose one above." } };
    page(place, "", "Page not found", Renewal::OnRequest, &content)
}

/// A topic's name, which leads to its page.
fn topic_link(name: &str) -> Markup {
    html! { a href=(address("/topics", name)) { (name) } }
}

/// A group's name, which leads to its page.
fn group_link(name: &str) -> Markup {
    html! { a href=(address("/groups", name)) { (name) } }
}

/// Names, each leading to the page of a topic.
fn topic_links<'a>(names: impl IntoIterator<Item = &'a str>) -> Markup {
    html! { @for (index, name) in names.into_iter().enumerate() { @if index > 0 { ", " } (topic_link(name)) } }
}

/// The address of what has a name, below that of a page.
fn address(page: &str, name: &str) -> String {
    format!("{page}/{}", utf8_percent_encode(name, NON_ALPHANUMERIC))
}

/// Leads to an action, where there are any: its name, whom it is about, and what else it needs.
fn action_link(place: &Place, what: &str, name: &str, more: &[(&str, &str)]) -> Markup {
    let mut address = format!("/actions/{}?name={}", what.to_lowercase(), utf8_percent_encode(name, NON_ALPHANUMERIC));
    let mut label = format!("{what} {name}");
    for (member, value) in more {
        address += &format!("&{member}={}", utf8_percent_encode(value, NON_ALPHANUMERIC));
        label += &format!(" {value}");
    }
    html! { @if place.has_actions { " " a href=(address) aria-label=(label) { (what) } } }
}

/// Why something is not shown.
fn unknown(why: &str) -> Markup {
    html! { p .bad { "Unavailable: " (why) } }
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
