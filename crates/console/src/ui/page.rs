//! The frame around the content of a page: sidebar, title, search, tabs and time range.

use axum::response::Html;
use maud::{DOCTYPE, Html as Markup, ToHtml, html};

use super::{Tone, View, badge, empty, units};
use crate::assets;
use crate::series::Range;

/// An entry of the sidebar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Section {
    Overview,
    Graph,
    Services,
    Processors,
    Connectors,
    DeadLetters,
    Topics,
    Groups,
    Schemas,
    Brokers,
    Acls,
    Drift,
    Cost,
}

impl Section {
    /// The sidebar's entries, grouped by heading.
    pub(crate) const MENU: [(&str, &[Self]); 4] = [
        ("", &[Self::Overview, Self::Graph]),
        ("System", &[Self::Services, Self::Processors, Self::Connectors, Self::DeadLetters]),
        ("Kafka", &[Self::Topics, Self::Groups, Self::Schemas, Self::Brokers, Self::Acls]),
        ("Manifest", &[Self::Drift, Self::Cost]),
    ];

    /// Whether the section has anything to show. The sidebar and the search omit the others.
    pub(crate) fn is_available(self, view: &View) -> bool {
        match self {
            Self::Overview | Self::Topics | Self::Groups | Self::Brokers | Self::Acls => true,
            Self::Schemas => view.site.has_registry,
            Self::Connectors => view.has_connectors,
            Self::Graph | Self::Services | Self::Processors | Self::DeadLetters | Self::Drift | Self::Cost => {
                view.site.has_manifest
            }
        }
    }

    /// The section's URL path, its title, and its icon as an SVG path in a 16×16 box.
    pub(crate) fn entry(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Overview => ("/", "Overview", "M2 2h5v7H2zM9 2h5v3H9zM9 7h5v7H9zM2 11h5v3H2z"),
            Self::Graph => ("/graph", "Data flow", "M1 6h4v4H1zM11 2h4v4h-4zM11 10h4v4h-4zM5 8h3M11 4H8v8h3"),
            Self::Services => {
                ("/services", "Services", "M8 1.5l6 3.25v6.5l-6 3.25-6-3.25v-6.5zM2 4.75L8 8l6-3.25M8 8v6.5")
            }
            Self::Processors => ("/processors", "Processors", "M2 2.5h12L9.5 8v4.5l-3 1.5V8z"),
            Self::Connectors => {
                ("/connectors", "Connectors", "M5.5 1.5v3M10.5 1.5v3M3.5 4.5h9V7a4.5 4.5 0 01-9 0zM8 11.5v3")
            }
            Self::DeadLetters => ("/dead-letters", "Dead letters", "M1.5 3h13v10h-13zM1.5 3.5L8 9l6.5-5.5"),
            Self::Topics => ("/topics", "Topics", "M2 3.5h12M2 8h12M2 12.5h8"),
            Self::Groups => (
                "/groups",
                "Consumer groups",
                "M6 2.5a2.5 2.5 0 100 5 2.5 2.5 0 000-5M1.5 14a4.5 4 0 019 0M11 3a2.3 2.3 0 010 4.4M12.5 10.5q2 1 2 3.5",
            ),
            Self::Schemas => (
                "/schemas",
                "Schemas",
                "M6 2Q4 2 4 4v2q0 2-2 2 2 0 2 2v2q0 2 2 2M10 2q2 0 2 2v2q0 2 2 2-2 0-2 2v2q0 2-2 2",
            ),
            Self::Brokers => ("/brokers", "Brokers", "M2 2h12v5H2zM2 9h12v5H2zM4.5 4.5h1M4.5 11.5h1"),
            Self::Acls => ("/acls", "ACLs", "M3 7h10v7H3zM5 7V5a3 3 0 016 0v2"),
            Self::Drift => ("/drift", "Drift and history", "M8 2a6 6 0 100 12A6 6 0 008 2M8 5v3l2 2"),
            Self::Cost => ("/cost", "Cost", "M2 14h12M4 11V8M8 11V3M12 11V6"),
        }
    }
}

/// A builder for a page.
#[derive(Debug)]
pub(crate) struct Page<'a> {
    view: &'a View,
    section: Option<Section>,
    title: String,
    badges: Vec<Markup>,
    description: Option<Markup>,
    actions: Markup,
    tabs: Vec<(String, String)>,
    selected_tab: String,
    has_charts: bool,
    is_live: bool,
}

impl<'a> Page<'a> {
    /// Starts a page in a section. If `title` is not the section's title, a breadcrumb links back to the section.
    pub(crate) fn new(view: &'a View, section: impl Into<Option<Section>>, title: impl Into<String>) -> Self {
        Self {
            view,
            section: section.into(),
            title: title.into(),
            badges: Vec::new(),
            description: None,
            actions: html! {},
            tabs: Vec::new(),
            selected_tab: String::new(),
            has_charts: false,
            is_live: false,
        }
    }

    /// Adds a badge after the title.
    pub(crate) fn badge(mut self, badge: Markup) -> Self {
        self.badges.push(badge);
        self
    }

    /// Sets the line below the title.
    pub(crate) fn description(self, description: impl ToHtml) -> Self {
        Self {
            description: Some(description.to_html()).filter(|markup| !markup.clone().into_string().is_empty()),
            ..self
        }
    }

    /// Sets the buttons at the end of the title row.
    pub(crate) fn actions(self, actions: Markup) -> Self {
        Self { actions, ..self }
    }

    /// Sets the tabs, as titles with their URLs, and the title of the selected one.
    pub(crate) fn tabs<'t>(self, tabs: impl IntoIterator<Item = (&'t str, String)>, selected: &str) -> Self {
        let tabs = tabs.into_iter().map(|(title, href)| (title.to_owned(), href)).collect();
        Self { tabs, selected_tab: selected.to_owned(), ..self }
    }

    /// Shows the time-range selector. Charts read it from [`View::range`].
    pub(crate) fn with_charts(self) -> Self {
        Self { has_charts: true, ..self }
    }

    /// Makes the browser refetch the page every second and patch the DOM. List items that can move need an `id`.
    pub(crate) fn live(self) -> Self {
        Self { is_live: true, ..self }
    }

    pub(crate) fn render(self, content: impl ToHtml) -> Html<String> {
        let body = html! {
            a .skip href="#content" { "Skip to content" }
            (sidebar(self.view, self.section))
            div .workspace {
                (self.top_bar())
                main #content data-live[self.is_live] {
                    (self.heading())
                    @if self.view.alerts.is_manifest_stale {
                        (super::notice(super::Tone::Warning, "The manifest cannot be reloaded, so the console uses its previous version."))
                    }
                    // The overview has the ages in its list of problems.
                    @if self.section != Some(Section::Overview) { (super::staleness(&self.view.alerts.stale)) }
                    (content)
                }
            }
        };
        document(&format!("{} · {}", self.title, self.view.site.title), &body)
    }

    fn top_bar(&self) -> Markup {
        let parent = self.section.map(Section::entry).filter(|(_, title, _)| *title != self.title);
        let placeholder = if self.view.site.has_manifest { "Search, or follow a key" } else { "Search" };
        html! {
            header .top {
                p .crumbs { @if let Some((href, title, _)) = parent { a href=(href) { (title) } " / " } (self.title) }
                p #state role="status" { span {} span aria-hidden="true" {} }
                form #search role="search" action="/search" {
                    input type="search" name="q" placeholder=(placeholder) autocomplete="off"
                        aria-label="Search topics, groups, services and keys" aria-keyshortcuts="/";
                    kbd aria-hidden="true" { "/" }
                    div #suggestions hidden {}
                }
                button #theme .with-script type="button" aria-label="Switch between light and dark theme" {
                    (icon("M13.5 9.5A6 6 0 016.5 2.5a6 6 0 107 7z"))
                }
            }
        }
    }

    fn heading(&self) -> Markup {
        html! {
            div .heading {
                h1 { (self.title) }
                @for badge in &self.badges { (badge) }
                div .heading-end { (self.actions) @if self.has_charts { (range_selector(self.view)) } }
            }
            @if let Some(description) = &self.description { p .description { (description) } }
            @if !self.tabs.is_empty() {
                nav .tabs aria-label="Tabs" {
                    @for (title, href) in &self.tabs {
                        a href=(href) aria-current=[(*title == self.selected_tab).then_some("page")] { (title) }
                    }
                }
            }
        }
    }
}

fn range_selector(view: &View) -> Markup {
    html! {
        nav .segments aria-label="Time range" {
            @for range in Range::ALL {
                a href=(view.with(&[("range", range.name())])) aria-current=[(range == view.range()).then_some("true")]
                    data-in-place { (range.name()) }
            }
        }
    }
}

fn sidebar(view: &View, current: Option<Section>) -> Markup {
    let alert = |section: Section| match section {
        Section::Overview => view.alerts.problems,
        Section::DeadLetters => view.alerts.dead_letters,
        _ => 0,
    };
    let tone = |section| if section == Section::Overview { view.alerts.problem_tone } else { Tone::Bad };
    html! {
        nav #sidebar aria-label="Pages" {
            p .brand { strong title=(view.site.name) { (view.site.title) } small { @if view.site.allows_writes { "writes allowed" } @else { "read-only" } } }
            div .menu {
                @for (heading, sections) in Section::MENU {
                    @let sections: Vec<_> = sections.iter().filter(|section| section.is_available(view)).collect();
                    @if !heading.is_empty() && !sections.is_empty() { p .menu-heading { (heading) } }
                    @for &section in sections {
                        @let (href, title, path) = section.entry();
                        a href=(href) aria-current=[(Some(section) == current).then_some("page")] {
                            (icon(path)) (title)
                            @if alert(section) > 0 { " " (badge(tone(section), units::count(alert(section)))) }
                        }
                    }
                }
            }
        }
    }
}

fn icon(path: &str) -> Markup {
    html! { svg .icon viewBox="0 0 16 16" aria-hidden="true" { path d=(path) {} } }
}

fn document(title: &str, body: &Markup) -> Html<String> {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                title { (title) }
                link rel="icon" href="data:,";
                (assets::tags())
            }
            body { (body) }
        }
    };
    Html(page.into_string())
}

/// The page that asks for the access token, and then leads to the URL `next`.
pub(crate) fn login(next: &str, problem: Option<&str>) -> Html<String> {
    let body = html! {
        main .login .card {
            h1 { "This console requires an access token" }
            @if let Some(problem) = problem { div role="alert" { (super::notice(Tone::Bad, problem)) } }
            form .toolbar method="post" action="/login" {
                input type="hidden" name="next" value=(next);
                label { "Token " input name="token" type="password" autocomplete="current-password" required autofocus; }
                button .primary { "Sign in" }
            }
        }
    };
    document("Console", &body)
}

/// The page for a path that does not exist.
pub(crate) fn not_found(view: &View) -> Html<String> {
    let hint = html! { "Search for it above, or go to the " a href="/" { "overview" } "." };
    Page::new(view, None, "Page not found").render(empty("There is no page at this address.", hint))
}
