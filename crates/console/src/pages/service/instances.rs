//! The instances of a service, and the partitions that each of them owns.

use maud::{Html as Markup, html};
use provision::observed::PartitionLag;

use super::Snapshot;
use crate::pages::services::{no_addresses, processes};
use crate::scrape::{Instance, Period, Summary};
use crate::ui::{self, Table, Tone, View, json, units};

pub(super) fn instances(view: &View, snapshot: &Snapshot<'_>) -> Markup {
    html! {
        @if !snapshot.instances.is_empty() {
            (ui::card("Instances", scraped(view, snapshot)))
        } @else if snapshot.processes.is_empty() {
            (no_addresses(snapshot.name()))
        }
        @if !snapshot.processes.is_empty() {
            (ui::card("Processes of topology up", processes(view, snapshot.processes.iter().copied())))
        }
        @match (snapshot.group, &snapshot.polled.sample.groups) {
            (Some(group), _) => (ui::card("Partitions", partitions(view, snapshot, &group.partitions))),
            (None, Err(why)) if snapshot.service.group().is_some() => (ui::unavailable("Partitions", why)),
            (None, _) => {}
        }
    }
}

fn scraped(view: &View, snapshot: &Snapshot<'_>) -> Markup {
    let rows = snapshot.instances.iter().map(|instance| {
        let own = std::slice::from_ref(instance);
        (instance, Summary::of(snapshot.topology, snapshot.service, own, Period::LastMinute))
    });
    Table::<(&Instance, Summary)>::new("Instances", "instance")
        .prefix("instance-")
        .text("Instance", |(instance, _)| {
            html! { (instance.name) @if instance.name != instance.address { " " span .muted { (instance.address) } } }
        })
        .text("Status", |(instance, _)| match instance.report {
            Err(_) => ui::badge(Tone::Bad, "Unreachable"),
            Ok(_) if instance.is_ready() => ui::badge(Tone::Good, "Ready"),
            Ok(_) => ui::badge(Tone::Warning, "Not ready"),
        })
        .value("Partitions", |(instance, _)| Some(instance.metrics()?.lag.len()), units::count)
        .value("Rate", |(_, summary)| summary.input_rate.or(summary.output_rate), units::rate)
        .value("Errors", |(_, summary)| summary.error_rate, units::rate)
        .value("Latency p99", |(_, summary)| summary.latency_p99_seconds, units::latency)
        .text("Detail", |(instance, _)| detail(instance))
        .render(view, rows)
}

fn detail(instance: &Instance) -> Markup {
    html! {
        @match &instance.report {
            Err(why) => {
                (why)
                @if let Some(at_ms) = instance.responded_at() { "; last response at " (units::timestamp(at_ms)) " UTC" }
            }
            Ok(report) => {
                @for reason in &report.reasons { div { (reason) } }
                @if let Some(error) = &report.last_error { div .muted { "Last error: " (json::clipped(error)) } }
            }
        }
    }
}

fn partitions(view: &View, snapshot: &Snapshot<'_>, partitions: &[PartitionLag]) -> Markup {
    let owner = |row: &&PartitionLag| {
        let place = (row.topic.clone(), row.partition);
        let owner = snapshot.reachable().find(|(_, metrics)| metrics.lag.contains_key(&place));
        owner.map_or(units::UNKNOWN, |(instance, _)| instance.name.as_str())
    };
    let lag = |row: &&PartitionLag| {
        let backlog = snapshot.polled.backlog(&snapshot.group?.group)?;
        backlog.partitions.get(partitions.binary_search(row).ok()?)?.lag(row)
    };
    Table::<&PartitionLag>::new("Partitions", "partition")
        .text("Topic", |row| ui::topic_link(&row.topic))
        .sorted_by(|row| row.topic.clone())
        .value("Partition", |row| Some(row.partition), |number| number.to_string())
        .text("Instance", move |row| html! { (owner(row)) })
        .sorted_by(owner)
        .value("Committed offset", |row| row.committed, units::count)
        .value("End offset", |row| row.end, units::count)
        .value("Lag", lag, units::measured)
        .searchable(|row| row.topic.clone())
        .render(view, partitions)
}
