//! The requested URL. Sorting, filters, tabs and the time range are all query parameters, so a link captures a view.

use std::sync::Arc;

use maud::{Html as Markup, html};

use super::{Tone, encode};
use crate::freshness::Measurement;
use crate::series::Range;

/// What all pages of a console have in common.
#[derive(Clone, Debug, Default)]
pub(crate) struct Site {
    /// The system and its environment, such as `shop on local`.
    pub(crate) name: String,
    /// The name in the sidebar and in the titles of pages, which is short also for a cluster without a manifest.
    pub(crate) title: String,
    /// Whether the console was started with `--allow-writes`.
    pub(crate) allows_writes: bool,
    pub(crate) has_manifest: bool,
    pub(crate) has_registry: bool,
}

/// The problem counts and warnings that every page shows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Alerts {
    pub(crate) problems: usize,
    /// The tone of the most severe problem.
    pub(crate) problem_tone: Tone,
    pub(crate) dead_letters: usize,
    /// The stale sources among those that the page shows.
    pub(crate) stale: Vec<Measurement>,
    /// Whether the manifest has errors, so that its previous version is in use.
    pub(crate) is_manifest_stale: bool,
}

/// One request for a page. Handlers receive it as an extractor.
#[derive(Clone, Debug, Default)]
pub(crate) struct View {
    pub(crate) site: Arc<Site>,
    /// The CSRF token for the forms of the page.
    pub(crate) form_token: String,
    pub(crate) alerts: Alerts,
    /// Whether the current version of the manifest has connectors.
    pub(crate) has_connectors: bool,
    /// The path, still percent-encoded.
    pub(crate) path: String,
    /// The decoded query parameters, in order.
    pub(crate) query: Vec<(String, String)>,
}

impl View {
    /// The value of a query parameter; empty if it is absent.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.query.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    /// The time range of the charts.
    pub(crate) fn range(&self) -> Range {
        Range::ALL.into_iter().find(|range| range.name() == self.get("range")).unwrap_or_default()
    }

    /// This URL with some parameters replaced. An empty value removes its parameter.
    pub(crate) fn with(&self, changes: &[(&str, &str)]) -> String {
        let names: Vec<&str> = changes.iter().map(|(name, _)| *name).collect();
        let pairs =
            self.parameters_except(&names).chain(changes.iter().copied().filter(|(_, value)| !value.is_empty()));
        let query: Vec<String> = pairs.map(|(name, value)| format!("{}={}", encode(name), encode(value))).collect();
        if query.is_empty() { self.path.clone() } else { format!("{}?{}", self.path, query.join("&")) }
    }

    /// Hidden inputs that carry the current parameters through a form, except those that the form sets or resets.
    pub(crate) fn hidden_inputs(&self, except: &[&str]) -> Markup {
        html! { @for (name, value) in self.parameters_except(except) { input type="hidden" name=(name) value=(value); } }
    }

    fn parameters_except<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = (&'a str, &'a str)> {
        let pairs = self.query.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        pairs.filter(|(name, value)| !value.is_empty() && !names.contains(name))
    }
}
