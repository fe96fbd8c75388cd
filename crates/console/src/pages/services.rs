//! The lists of services, of processors and aggregates, and of the processes of `topology up`.

use axum::response::Html;
use launch::state::Phase;
use launch::status::ProcessStatus;
use maud::{Html as Markup, html};
use topology::internal::ir::Topology;

use super::service::Snapshot;
use crate::poller::PolledState;
use crate::scrape::{StageSummary, topics};
use crate::ui::{self, Page, Section, Table, Tone, View, units};

pub(crate) fn services(view: &View, topology: Option<&Topology>, polled: &PolledState) -> Html<String> {
    let content = html! {
        @match topology {
            Some(topology) => {
                @let table = columns().searchable(|row| row.name().to_owned());
                (ui::card("Services", table.render(view, snapshots(topology, polled))))
                @if polled.sample.processes.is_none() && polled.instances.is_empty() { (no_addresses("NAME")) }
            }
            None => (no_manifest()),
        }
        @if let Some(status) = &polled.sample.processes {
            (ui::card("Processes of topology up", processes(view, &status.processes)))
        }
    };
    Page::new(view, Section::Services, "Services").live().render(content)
}

pub(crate) fn processors(view: &View, topology: Option<&Topology>, polled: &PolledState) -> Html<String> {
    let mut rows = topology.map_or_default(|topology| snapshots(topology, polled));
    rows.retain(|row| row.service.processor().is_some());
    let over_stages = |row: &Snapshot<'_>, of: fn(&StageSummary) -> Option<f64>, combine: fn(f64, f64) -> f64| {
        row.summary.stages.iter().filter_map(of).reduce(combine)
    };
    let delay = move |row: &Snapshot<'_>| over_stages(row, |stage| stage.watermark_delay_seconds, f64::max);
    let late = move |row: &Snapshot<'_>| over_stages(row, |stage| stage.late_records, |sum, late| sum + late);
    let keys = move |row: &Snapshot<'_>| over_stages(row, |stage| stage.keys, |sum, keys| sum + keys);
    let table = identity(Table::new("Processors and aggregates", "processor"), "Processor").value(
        "Stages",
        |row| Some(row.summary.stages.len()),
        units::count,
    );
    let table = measured(table, "Input", |row| row.summary.input_rate, units::rate);
    let table = measured(table.value("Lag", Snapshot::lag, units::count), "Watermark delay", delay, units::seconds);
    let table = measured(measured(table, "Late records", late, units::number), "State keys", keys, units::number);
    let content = match topology {
        None => no_manifest(),
        Some(_) if rows.is_empty() => {
            let hint =
                html! { "Declare one under " code { "processors" } " or " code { "aggregates" } " in the manifest." };
            ui::empty("There are no processors or aggregates.", hint)
        }
        Some(_) => {
            ui::card("Processors and aggregates", table.searchable(|row| row.name().to_owned()).render(view, rows))
        }
    };
    Page::new(view, Section::Processors, "Processors").live().render(content)
}

/// Every service with its status and figures, those with problems first.
pub(crate) fn table(view: &View, topology: &Topology, polled: &PolledState) -> Markup {
    columns().render(view, snapshots(topology, polled))
}

fn snapshots<'a>(topology: &'a Topology, polled: &'a PolledState) -> Vec<Snapshot<'a>> {
    let mut rows: Vec<_> = topology.services.iter().map(|service| Snapshot::new(topology, service, polled)).collect();
    rows.sort_by_cached_key(|row| std::cmp::Reverse(row.status().0.max(Tone::Good)));
    rows
}

fn columns<'a>() -> Table<'a, Snapshot<'a>> {
    let table = identity(Table::new("Status of the services", "service"), "Service")
        .text("Reads", |row| ui::topic_links(topics(row.topology, row.service).0))
        .text("Writes", |row| ui::topic_links(topics(row.topology, row.service).1));
    let table = measured(table, "Rate", Snapshot::rate, units::rate)
        .value("Lag", Snapshot::lag, units::count)
        .number("Time lag", |row| html! { (row.time_lag().as_deref().unwrap_or(units::UNKNOWN)) })
        .sorted_by(Snapshot::time_lag_ms);
    measured(table, "Errors", |row| row.summary.error_rate, units::rate)
}

/// Adds the columns that every list of services starts with.
fn identity<'a>(table: Table<'a, Snapshot<'a>>, title: &'a str) -> Table<'a, Snapshot<'a>> {
    table
        .text(title, |row| ui::service_link(row.name()))
        .sorted_by(|row| row.name().to_owned())
        .text("Status", Snapshot::badge)
        .sorted_by(Snapshot::status)
        .text("Kind", |row| html! { (row.service.noun()) })
        .sorted_by(|row| row.service.noun())
        .number("Ready", |row| html! { (row.readiness().as_deref().unwrap_or(units::UNKNOWN)) })
}

/// Adds a column with a figure from the instances' metrics.
fn measured<'a>(
    table: Table<'a, Snapshot<'a>>,
    title: &'a str,
    value: impl Fn(&Snapshot<'a>) -> Option<f64> + Copy + 'a,
    format: fn(f64) -> String,
) -> Table<'a, Snapshot<'a>> {
    let cell =
        move |row: &Snapshot<'a>| html! { (row.figure(value(row), format).as_deref().unwrap_or(units::UNKNOWN)) };
    table.number(title, cell).sorted_by(value)
}

/// A table of processes, each with a link to its page.
pub(super) fn processes<'a>(view: &'a View, processes: impl IntoIterator<Item = &'a ProcessStatus>) -> Markup {
    let table = Table::<&ProcessStatus>::new("Processes", "process")
        .prefix("process-")
        .text("Process", |process| ui::service_link(&process.record.name))
        .sorted_by(|process| process.record.name.clone())
        .text("State", |process| phase(process))
        .sorted_by(|process| process.record.phase)
        .text("Kind", |process| html! { (process.record.role()) })
        .value("Uptime", |process| process.uptime_ms, |uptime| units::duration(uptime / 1000 * 1000))
        .value("Restarts", |process| Some(process.record.restarts), units::count)
        .value("CPU", |process| Some(process.usage?.cpu_percent), |percent| format!("{percent:.0} %"))
        .value("Memory", |process| Some(process.usage?.resident_bytes), units::bytes)
        .text("Detail", |ProcessStatus { record, .. }| {
            html! {
                @if let Some(detail) = &record.detail { (detail) " " }
                @if let Some(exit) = &record.last_exit { span .muted { "Last exit: " (exit) } " " }
                @if record.service.is_some() { (ui::action_link(view, "Restart", "restart", &record.name)) }
            }
        });
    table.render(view, processes)
}

pub(super) fn phase(ProcessStatus { record, .. }: &ProcessStatus) -> Markup {
    let tone = match record.phase {
        Phase::Ready => Tone::Good,
        Phase::Unready => Tone::Warning,
        Phase::CrashLooping => Tone::Bad,
        Phase::Exited if !record.has_finished() => Tone::Bad,
        Phase::Waiting | Phase::Starting | Phase::Stopping | Phase::Exited | Phase::Stopped => Tone::Neutral,
    };
    ui::badge(tone, record.phase.as_str())
}

/// The notice shown when the console has no address for any instance of a service.
pub(super) fn no_addresses(service: &str) -> Markup {
    let text = html! {
        strong { "No instance addresses are known. " }
        "For rates, errors, latency and state, start the console with "
        code { "--service " (service) "=http://HOST:PORT" } " or set " code { "TOPOLOGY_CONSOLE_SERVICES" } "."
    };
    ui::notice(Tone::Info, text)
}

fn no_manifest() -> Markup {
    let hint = html! { "Services are declared in a manifest. Start the console with " code { "--manifest" } "." };
    ui::empty("This console has no manifest.", hint)
}
