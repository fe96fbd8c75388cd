//! Cards, tiles, badges, notices and empty states.
//!
//! The style sheet also has layout classes: `columns` (cards side by side), `toolbar` (a form in one row), `facts` (a
//! `dl`), `scroll` (a wide region), `muted`, `mono`, `button`, `primary` and `small`.

use maud::{Html as Markup, ToHtml, html};

use crate::freshness::Measurement;

/// A tile gives the age of a value that is older than this, even if the value is not stale yet.
const RECENT_MS: u64 = 20_000;

/// The severity of a status, shown as a colour. The text must state it too, so that colour is never the only signal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tone {
    #[default]
    Neutral,
    Info,
    Good,
    Warning,
    Bad,
}

impl Tone {
    pub(crate) fn class(self) -> &'static str {
        match self {
            Self::Neutral => "neutral",
            Self::Info => "info",
            Self::Good => "good",
            Self::Warning => "warning",
            Self::Bad => "bad",
        }
    }
}

pub(crate) fn badge(tone: Tone, text: impl ToHtml) -> Markup {
    html! { span class={ "badge " (tone.class()) } { (text) } }
}

/// A full-width message.
pub(crate) fn notice(tone: Tone, content: impl ToHtml) -> Markup {
    html! { div class={ "notice " (tone.class()) } { (content) } }
}

/// The notice for data that could not be read. `what` is a noun phrase, such as `Consumer lag` or `The plan`. With an
/// article, which must be followed by a singular, it starts a sentence; without one, it is a label.
pub(crate) fn unavailable(what: &str, why: &str) -> Markup {
    notice(Tone::Bad, html! { strong { (what) @if what.starts_with("The ") { " is" } " unavailable: " } (why) })
}

/// The notice that gives the ages of stale data; empty if there is none.
pub(crate) fn staleness(stale: &[Measurement]) -> Markup {
    let ages = html! { strong { "Some figures are stale." } @for source in stale { " " (source.sentence()) } };
    html! { @if !stale.is_empty() { (notice(Tone::Warning, ages)) } }
}

/// The placeholder for an empty list. `title` says what is missing, and `hint` how to get it.
pub(crate) fn empty(title: &str, hint: impl ToHtml) -> Markup {
    html! { div .empty { p { strong { (title) } } p { (hint) } } }
}

/// A titled section.
pub(crate) fn card(title: impl ToHtml, body: impl ToHtml) -> Markup {
    card_with(title, html! {}, body)
}

/// A titled section with links or buttons beside its title.
pub(crate) fn card_with(title: impl ToHtml, aside: impl ToHtml, body: impl ToHtml) -> Markup {
    html! { section .card { div .card-head { h2 { (title) } div .card-aside { (aside) } } (body) } }
}

/// One headline figure.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tile {
    label: String,
    value: String,
    detail: String,
    tone: Tone,
    href: Option<String>,
}

impl Tile {
    pub(crate) fn new(label: impl Into<String>, value: impl Into<String>) -> Self {
        Self { label: label.into(), value: value.into(), ..Self::default() }
    }

    /// A tile that shows a dash if the value is unknown.
    pub(crate) fn optional(label: impl Into<String>, value: Option<String>) -> Self {
        Self::new(label, value.unwrap_or_else(|| super::units::UNKNOWN.to_owned()))
    }

    /// Adds a line below the value.
    pub(crate) fn detail(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }

    /// Adds the age of the value to the line below it, if the value is stale or not recent.
    pub(crate) fn measured(mut self, measurement: Measurement) -> Self {
        let is_old = measurement.stale || measurement.age_ms > Some(RECENT_MS);
        if let Some(ago) = measurement.ago().filter(|_| is_old && !measurement.failed) {
            self.detail = format!("{}{}as of {ago}", self.detail, if self.detail.is_empty() { "" } else { ", " });
        }
        self
    }

    pub(crate) fn tone(self, tone: Tone) -> Self {
        Self { tone, ..self }
    }

    pub(crate) fn link(self, href: impl Into<String>) -> Self {
        Self { href: Some(href.into()), ..self }
    }
}

pub(crate) fn tiles(tiles: impl IntoIterator<Item = Tile>) -> Markup {
    html! {
        dl .tiles {
            @for Tile { label, value, detail, tone, href } in tiles {
                div class={ "tile " (tone.class()) } {
                    dt { @if let Some(href) = href { a href=(href) { (label) } } @else { (label) } }
                    dd { (value) @if !detail.is_empty() { small { (detail) } } }
                }
            }
        }
    }
}
