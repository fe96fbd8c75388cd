//! The header of a subject's page, with its tabs and version selector, and the Source tab.

use axum::response::Html;
use maud::{Html as Markup, html};
use topology::internal::ir::Topology;

use super::topics_by_subject;
use crate::pages::topics;
use crate::ui::{self, Page, Section, Tone, View, units};
use monitoring::{Version, Versions};

/// The maximum number of schema lines on a page.
pub(super) const MAX_LINES: usize = 5_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tab {
    Fields,
    Diff,
    Source,
}

impl Tab {
    /// The selected tab. Without a `tab` parameter, an `old` or `new` parameter selects the diff.
    pub(crate) fn of(view: &View) -> Self {
        match view.get("tab") {
            "source" => Self::Source,
            "diff" => Self::Diff,
            _ if !view.get("old").is_empty() || !view.get("new").is_empty() => Self::Diff,
            _ => Self::Fields,
        }
    }

    fn title(self) -> &'static str {
        match self {
            Self::Fields => "Fields",
            Self::Diff => "Diff",
            Self::Source => "Source",
        }
    }

    fn url(self, view: &View, version: Option<u32>) -> String {
        let (tab, parameter) = (self.title().to_lowercase(), if self == Self::Diff { "new" } else { "version" });
        let version = version.map_or_default(|version| format!("&{parameter}={version}"));
        format!("{}?tab={tab}{version}", view.path)
    }
}

pub(crate) fn subject(
    view: &View,
    topology: Option<&Topology>,
    (name, versions): (&str, Option<&Versions>),
    content: &Markup,
) -> Html<String> {
    let page = Page::new(view, Section::Schemas, name).description(html! {
        @if let Some(topology) = topology { (users(topology, name)) }
    });
    let Some(versions) = versions else { return page.render(content) };
    let (tab, version) = (Tab::of(view), versions.new.version);
    let earlier = Some(version).filter(|version| Some(version) != versions.versions.last());
    let tabs = [Tab::Fields, Tab::Diff, Tab::Source].map(|tab| (tab.title(), tab.url(view, earlier)));
    let mut page = page.tabs(tabs, tab.title()).actions(selector(tab, versions));
    if let Some(level) = &versions.level {
        page = page.badge(ui::badge(Tone::Info, format!("Compatibility {level}")));
    }
    if earlier.is_some() && tab != Tab::Diff {
        page = page.badge(ui::badge(Tone::Warning, "Not the latest version"));
    }
    page.render(content)
}

/// The content of the page if the registry does not return the subject or the version.
pub(crate) fn unavailable(view: &View, why: &str) -> Markup {
    html! {
        (ui::unavailable("Schema", why))
        p { a .button href=(view.path) { "Load the latest version" } " " a .button href="/schemas" { "All subjects" } }
    }
}

pub(crate) fn source(version: &Version) -> Markup {
    let count = version.text.lines().count();
    let body = html! {
        @if count > MAX_LINES { (truncated(count)) }
        pre .schema-source { @for line in version.text.lines().take(MAX_LINES) { span { (line) "\n" } } }
    };
    ui::card_with(format!("Version {}", version.version), html! { span .muted { "Schema ID " (version.id) } }, body)
}

pub(super) fn truncated(lines: usize) -> Markup {
    let (shown, lines) = (units::count(MAX_LINES), units::count(lines));
    ui::notice(
        Tone::Warning,
        format!("Only the first {shown} of {lines} lines are shown. The JSON API returns all of them."),
    )
}

/// The producers and consumers of the topics that use a subject.
fn users(topology: &Topology, subject: &str) -> Markup {
    let users = topics::users(topology);
    let topics = topics_by_subject(topology).remove(subject).unwrap_or_default();
    let services = |names: &[&str]| html! { @if names.is_empty() { "no service" } @else { (ui::user_links(Some(topology), names)) } };
    html! {
        @if topics.is_empty() { "No topic of the manifest uses this subject directly." }
        @for topic in topics {
            "Topic " (ui::topic_link(topic))
            @if let Some(users) = users.get(topic) {
                ": produced by " (services(&users.writers)) "; consumed by " (services(&users.readers))
            }
            ". "
        }
    }
}

fn selector(tab: Tab, versions: &Versions) -> Markup {
    let select = |name: &str, selected: Option<u32>| {
        html! {
            select name=(name) {
                @if selected.is_none() { option value="" { "previous" } }
                @for (index, number) in versions.versions.iter().rev().enumerate() {
                    option value=(number) selected[Some(*number) == selected] { (number) @if index == 0 { " (latest)" } }
                }
            }
        }
    };
    html! {
        form .schema-versions data-instant {
            input type="hidden" name="tab" value=(tab.title().to_lowercase());
            @if tab != Tab::Diff {
                label { "Version " (select("version", Some(versions.new.version))) }
            } @else if versions.versions.len() > 1 {
                label { "From version " (select("old", versions.old.as_ref().map(|old| old.version))) }
                label { "to " (select("new", Some(versions.new.version))) }
            }
            @if versions.versions.len() > 1 { button .without-script { "Show" } }
        }
    }
}
