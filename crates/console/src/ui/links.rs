//! Links to the pages of topics, groups, services, connectors and actions.

use maud::{Html as Markup, html};
use monitoring::content::quoted;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use topology::internal::ir::Topology;

use super::View;

/// The characters to percent-encode: all except ASCII letters, digits, `-`, `_` and `.`.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The names `.` and `..`, as a link and as a route has each. A browser would resolve them as path segments, even
/// percent-encoded. No other name has these links, because [`encode`] escapes parentheses.
const DOT_SEGMENTS: [(&str, &str, &str); 2] = [(".", "(.)", "%2E"), ("..", "(..)", "%2E%2E")];

/// Percent-encodes a path segment or a query value.
pub(crate) fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// The path of a named resource, such as `/topics/orders`.
pub(crate) fn path(list: &str, name: &str) -> String {
    match DOT_SEGMENTS.into_iter().find(|(dots, ..)| *dots == name) {
        Some((_, link, _)) => format!("{list}/{link}"),
        None => format!("{list}/{}", encode(name)),
    }
}

/// The path to route for the path of a link.
pub(crate) fn route_path(path: &str) -> String {
    let segment =
        |segment| DOT_SEGMENTS.into_iter().find(|(_, link, _)| *link == segment).map_or(segment, |(.., route)| route);
    path.split('/').map(segment).collect::<Vec<_>>().join("/")
}

/// The path of a link to a routed path. It has one leading slash, because a browser would read `//name` as a host name.
pub(crate) fn link_path(path: &str) -> String {
    let segment =
        |segment| DOT_SEGMENTS.into_iter().find(|(.., route)| *route == segment).map_or(segment, |(_, link, _)| link);
    path.trim_start_matches(['/', '\\']).split('/').flat_map(|text| ["/", segment(text)]).collect()
}

/// A name that a client chose, such as a group id. It is quoted if it could otherwise look like another name.
pub(crate) fn name(text: &str) -> String {
    // A browser collapses consecutive spaces.
    let escaped = quoted(text).replace("  ", " \\u0020");
    let is_plain = !text.is_empty() && text.trim() == text && escaped.len() == text.len() + 2;
    if is_plain { text.to_owned() } else { escaped }
}

pub(crate) fn topic_link(name: &str) -> Markup {
    html! { a href=(path("/topics", name)) { (name) } }
}

pub(crate) fn group_link(name: &str) -> Markup {
    html! { a href=(path("/groups", name)) { (self::name(name)) } }
}

pub(crate) fn service_link(name: &str) -> Markup {
    html! { a href=(path("/services", name)) { (name) } }
}

pub(crate) fn connector_link(name: &str) -> Markup {
    html! { a href=(path("/connectors", name)) { (self::name(name)) } }
}

pub(crate) fn topic_links<'a>(names: impl IntoIterator<Item = &'a str>) -> Markup {
    comma_separated(names.into_iter().map(topic_link))
}

/// Links to services and connectors of a manifest.
pub(crate) fn user_links(topology: Option<&Topology>, names: &[&str]) -> Markup {
    let is_connector = |name: &str| {
        topology.is_some_and(|topology| topology.existing_connectors().any(|known| known.name.as_str() == name))
    };
    comma_separated(names.iter().map(|name| if is_connector(name) { connector_link(name) } else { service_link(name) }))
}

fn comma_separated(links: impl Iterator<Item = Markup>) -> Markup {
    html! { @for (index, link) in links.enumerate() { @if index > 0 { ", " } (link) } }
}

/// A button that opens the preview of the action `/actions/{action}` for `name`. Empty in a read-only console.
pub(crate) fn action_link(view: &View, label: &str, action: &str, name: &str) -> Markup {
    html! {
        @if view.site.allows_writes {
            a .button .small href={ "/actions/" (action) "?name=" (encode(name)) }
                aria-label=(format!("{label} {name}").trim_end()) { (label) }
        }
    }
}
