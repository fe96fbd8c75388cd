//! The page of one service, and its tabs.
//!
//! * `snapshot`: the current status and figures of a service.
//! * `diagnosis`: why it is behind or failing.
//! * `overview`: tiles and charts; `diagram` and `flow`: the stages of a processor.
//! * `state`: interactive queries; `entity`: the events of one entity of an aggregate.
//! * `instances`: its instances and partitions; `output`: their logs; `metrics`: their metrics.

mod snapshot;
mod diagnosis;
mod overview;
mod diagram;
mod flow;
mod state;
mod entity;
mod instances;
mod output;
mod metrics;

use axum::response::Html;
use maud::html;
use monitoring::EntityHistory;
use serde_json::Value;
use topology::internal::ir::{Processor, Service};

pub(crate) use self::diagnosis::findings;
pub(crate) use self::output::{Log, log_card};
pub(crate) use self::snapshot::Snapshot;
use crate::ui::{self, Page, Section, View};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tab {
    Overview,
    Entity,
    State,
    Instances,
    Logs,
    Metrics,
}

impl Tab {
    /// The selected tab. Without a `tab` parameter, `stage` selects the State tab and `id` the Events tab.
    pub(crate) fn selected(view: &View, service: &Service) -> Self {
        let is_implied = |tab: &Self| match tab {
            Self::State => !view.get("stage").is_empty(),
            Self::Entity => !view.get("id").is_empty(),
            _ => false,
        };
        let named = Self::of(service).find(|tab| tab.parameter() == view.get("tab"));
        named.or_else(|| Self::of(service).find(is_implied)).unwrap_or(Self::Overview)
    }

    fn of(service: &Service) -> impl Iterator<Item = Self> {
        let all = [Self::Overview, Self::Entity, Self::State, Self::Instances, Self::Logs, Self::Metrics];
        all.into_iter().filter(|tab| match tab {
            Self::Entity => service.is_aggregate(),
            Self::State => service.processor().is_some_and(Processor::has_state),
            _ => true,
        })
    }

    fn title(self) -> &'static str {
        match self {
            Self::Overview => "Overview",
            Self::Entity => "Events",
            Self::State => "State",
            Self::Instances => "Instances",
            Self::Logs => "Logs",
            Self::Metrics => "Metrics",
        }
    }

    fn parameter(self) -> String {
        self.title().to_lowercase()
    }

    /// The URL of this tab of a service.
    fn href(self, service: &str) -> String {
        let path = ui::path("/services", service);
        if self == Self::Overview { path } else { format!("{path}?tab={}", self.parameter()) }
    }
}

/// The data that is fetched per request rather than polled. Each tab needs only some of the fields.
#[derive(Debug, Default)]
pub(crate) struct Fetched {
    pub(crate) logs: Vec<Log>,
    /// The response to an interactive query without a stage.
    pub(crate) stores: Option<Result<Value, String>>,
    /// The response to an interactive query of one stage.
    pub(crate) rows: Option<Result<Value, String>>,
    pub(crate) history: Option<Result<EntityHistory, String>>,
}

pub(crate) fn service(view: &View, snapshot: &Snapshot<'_>, fetched: &Fetched) -> Html<String> {
    let (service, tab) = (snapshot.service, Tab::selected(view, snapshot.service));
    let section = if service.processor().is_some() { Section::Processors } else { Section::Services };
    let description = html! {
        @if let Some(doc) = &service.doc { (doc) " " }
        @if let Some(group) = service.group() { "Consumer group: " (ui::group_link(group.as_str())) }
    };
    let page = Page::new(view, section, snapshot.name())
        .badge(snapshot.badge())
        .badge(ui::badge(ui::Tone::Neutral, service.noun()))
        .description(description)
        .tabs(Tab::of(service).map(|tab| (tab.title(), tab.href(snapshot.name()))), tab.title());
    // Tabs that query state or replay events put load on the service, so they do not refresh automatically.
    match tab {
        Tab::Overview => page.with_charts().live().render(overview::overview(view, snapshot, &fetched.logs)),
        Tab::Entity => page.render(entity::entity(view, snapshot, fetched)),
        Tab::State => page.render(state::state(view, snapshot, fetched)),
        Tab::Instances => page.live().render(instances::instances(view, snapshot)),
        Tab::Logs => page.live().render(output::logs(view, snapshot, &fetched.logs)),
        Tab::Metrics => page.render(metrics::metrics(view, snapshot)),
    }
}
