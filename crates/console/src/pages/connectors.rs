//! The list of connectors, and one connector with its tasks and its offsets.
//!
//! No page shows the configuration that a worker has, because it may contain secrets.

use std::cmp::Reverse;

use axum::response::Html;
use maud::{Html as Markup, html};
use monitoring::connectors::{ConnectorHealth, ConnectorSummary};
use provision::connect::{ConnectorOffset, ConnectorState, InstanceStatus};
use topology::internal::ir::{Connector, Topology};

use super::groups;
use crate::poller::PolledState;
use crate::series::{Key, Metric};
use crate::ui::chart::{Chart, Unit};
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

const STATUS: &str = "The status of connectors";

pub(crate) fn connectors(view: &View, polled: &PolledState) -> Html<String> {
    let content = match (polled.topology.as_deref().filter(|_| polled.has_connectors()), &polled.connectors) {
        (None, _) => ui::empty(
            "There are no connectors.",
            html! { "Declare one under " code { "connectors" } " in the manifest." },
        ),
        (_, Err(why)) => ui::unavailable(STATUS, why),
        (Some(topology), Ok(all)) => {
            let table = columns(topology, polled).searchable(|row| row.name.as_str());
            html! { div .card { (table.render(view, worst_first(all.iter()))) } }
        }
    };
    Page::new(view, Section::Connectors, "Connectors").live().render(content)
}

/// The table of the declared connectors, for the overview.
pub(super) fn declared(view: &View, topology: &Topology, polled: &PolledState) -> Markup {
    match &polled.connectors {
        Err(why) => ui::unavailable(STATUS, why),
        Ok(all) => columns(topology, polled)
            .prefix("connector-")
            .render(view, worst_first(all.iter().filter(|row| row.is_declared))),
    }
}

pub(crate) fn connector(view: &View, polled: &PolledState, name: &str) -> Html<String> {
    let page = page(view, polled, name, "Status").live();
    let summary = match (&polled.connectors, polled.connector(name)) {
        (Err(why), _) => return page.render(ui::unavailable(STATUS, why)),
        (_, None) => {
            return page.render(ui::empty("Connector not found.", "Neither the manifest nor the workers have it."));
        }
        (_, Some(summary)) => summary,
    };
    let group = summary.group.as_deref();
    let mut tiles = vec![Tile::new("Running tasks", running(summary))];
    if let Some(group) = group {
        tiles.push(Tile::optional("Lag", polled.lag(group).map(units::measured)).link(ui::path("/groups", group)));
        tiles.push(Tile::optional("Time lag", polled.time_lag(group).map(units::time_lag)));
    }
    if summary.kind == "source" {
        tiles.push(Tile::optional("Offsets moved", summary.offset_age_millis().map(ago)));
    }
    let declared = polled.topology.as_deref().and_then(|topology| Some((topology, find(topology, name)?)));
    let page = if group.is_some() { page.with_charts() } else { page };
    page.render(html! {
        @if let Some(failure) = &summary.failure { (ui::notice(Tone::Bad, html! { strong { "Failure: " } (failure) })) }
        @if summary.status == ConnectorHealth::Missing && summary.failure.is_none() {
            (ui::notice(Tone::Bad, html! { "The workers do not have this connector. " code { "topology apply" } " creates it." }))
        }
        @if let Some(hint) = summary.hint() { (ui::notice(Tone::Warning, html! { strong { "No progress: " } (hint.replace('`', "")) })) }
        (ui::tiles(tiles))
        (ui::card("Tasks", tasks(view, summary)))
        @for instance in summary.instances() {
            @if let Some(trace) = &instance.trace {
                (ui::card(format!("Stack trace of {}", title(instance)), html! { pre .log tabindex="0" { (trace) } }))
            }
        }
        @if let Some(group) = group {
            (Chart::new("Lag, records", Unit::Count).series(group, Key::new(Metric::Lag, group)).render(view, polled))
        }
        @if let Some((topology, connector)) = declared { (ui::card("In the manifest", facts(topology, connector, polled))) }
    })
}

pub(crate) fn offsets(
    view: &View,
    polled: &PolledState,
    name: &str,
    offsets: &Result<Vec<ConnectorOffset>, String>,
) -> Html<String> {
    let content = match offsets {
        Err(why) => ui::unavailable("Offsets", why),
        Ok(offsets) => {
            let table = Table::<&ConnectorOffset>::new("Offsets", "committed offset")
                .text("Partition", |row| html! { code { (row.partition.to_string()) } })
                .text("Offset", |row| html! { code { (row.offset.to_string()) } });
            ui::card_with(
                "Offsets",
                ui::action_link(view, "Reset offsets", "reset-connector", name),
                table.render(view, offsets),
            )
        }
    };
    page(view, polled, name, "Offsets").render(content)
}

/// The page of a connector, ready for the content of one tab.
fn page<'a>(view: &'a View, polled: &PolledState, name: &str, tab: &str) -> Page<'a> {
    let (mut page, path) = (Page::new(view, Section::Connectors, ui::name(name)), ui::path("/connectors", name));
    if let Some(summary) = polled.connector(name) {
        page = page.badge(badge(summary)).actions(actions(view, summary));
    }
    let Some(declared) = polled.topology.as_deref().and_then(|topology| find(topology, name)) else { return page };
    page.description(declared.doc.as_deref().unwrap_or_default())
        .tabs([("Status", path.clone()), ("Offsets", path + "/offsets")], tab)
}

/// The buttons for the operations that would have an effect.
fn actions(view: &View, summary: &ConnectorSummary) -> Markup {
    let state = summary.connector.as_ref().filter(|_| summary.is_declared).map(|connector| connector.state);
    let link = |label, action| ui::action_link(view, label, action, &summary.name);
    html! {
        @if summary.is_declared && summary.status == ConnectorHealth::Failed { (link("Restart failed tasks", "restart-connector")) }
        @match state {
            Some(ConnectorState::Paused | ConnectorState::Stopped) => (link("Resume", "resume-connector")),
            None | Some(ConnectorState::Failed) => {},
            Some(_) => (link("Pause", "pause-connector")),
        }
    }
}

fn columns<'a>(topology: &'a Topology, polled: &'a PolledState) -> Table<'a, &'a ConnectorSummary> {
    Table::<&ConnectorSummary>::new("Status of the connectors", "connector")
        .text("Connector", |row| ui::connector_link(&row.name))
        .sorted_by(|row| row.name.as_str())
        .text("Status", |row| badge(row))
        .sorted_by(|row| Reverse(row.status))
        .text("Kind", |row| html! { (row.kind) })
        .sorted_by(|row| row.kind.as_str())
        .number("Running tasks", |row| html! { (running(row)) })
        .text("Topics", move |row| find(topology, &row.name).map_or_default(|known| topics(topology, known)))
        .value("Lag", move |row| polled.lag(row.group.as_ref()?), units::measured)
        .value("Time lag", move |row| polled.time_lag(row.group.as_ref()?), units::time_lag)
        .value("Offsets moved", |row| row.offset_age_millis(), ago)
}

fn ago(milliseconds: u64) -> String {
    if milliseconds == 0 { "just now".to_owned() } else { format!("{} ago", units::duration(milliseconds)) }
}

fn worst_first<'a>(connectors: impl Iterator<Item = &'a ConnectorSummary>) -> Vec<&'a ConnectorSummary> {
    let mut rows: Vec<_> = connectors.collect();
    rows.sort_by_key(|row| Reverse((row.is_declared, row.status)));
    rows
}

fn tasks(view: &View, summary: &ConnectorSummary) -> Markup {
    let tone = |state| match state {
        ConnectorState::Running => Tone::Good,
        ConnectorState::Failed => Tone::Bad,
        _ => Tone::Warning,
    };
    Table::<&InstanceStatus>::new("Tasks", "task")
        .text("Task", |row| html! { (title(row)) })
        .text("State", move |row| ui::badge(tone(row.state), row.state.as_str()))
        .text("Worker", |row| html! { (row.worker_id.as_deref().unwrap_or(units::UNKNOWN)) })
        .render(view, summary.instances())
}

fn facts(topology: &Topology, connector: &Connector, polled: &PolledState) -> Markup {
    html! {
        dl .facts {
            dt { "Class" } dd { code { (connector.class.value) } }
            dt { @if connector.reads().next().is_some() { "Reads" } @else { "Writes" } } dd { (topics(topology, connector)) }
            @if let Some(topic) = &connector.dead_letters {
                dt { "Dead letters" } dd { (ui::topic_link(topology[topic.value].name.as_str())) }
            }
            @if let Some(group) = connector.consumer_group() {
                dt { "Consumer group" } dd { (ui::group_link(group.as_str())) " " (groups::status(polled, group.as_str())) }
            }
            @if let Some(owner) = &connector.owner { dt { "Owner" } dd { (owner.value) } }
        }
    }
}

fn badge(summary: &ConnectorSummary) -> Markup {
    let tone = match summary.status {
        ConnectorHealth::Running => Tone::Good,
        ConnectorHealth::Failed | ConnectorHealth::Missing | ConnectorHealth::Stalled => Tone::Bad,
        _ => Tone::Warning,
    };
    html! {
        (ui::badge(tone, summary.status.as_str()))
        @if !summary.is_declared { " " (ui::badge(Tone::Neutral, "not in the manifest")) }
    }
}

fn running(summary: &ConnectorSummary) -> String {
    format!("{} / {}", summary.count(ConnectorState::Running), summary.tasks.len())
}

fn title(instance: &InstanceStatus) -> String {
    instance.id.map_or_else(|| "the connector".to_owned(), |id| format!("task {id}"))
}

fn topics(topology: &Topology, connector: &Connector) -> Markup {
    ui::topic_links(connector.topics.iter().map(|topic| topology[topic.value].name.as_str()))
}

fn find<'t>(topology: &'t Topology, name: &str) -> Option<&'t Connector> {
    topology.existing_connectors().find(|connector| connector.name.as_str() == name)
}
