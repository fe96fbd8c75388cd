//! The partitions of one topic: their replicas, offsets and sizes.

use maud::{Html as Markup, html};
use provision::observed::Partition;
use provision::render::ids;

use super::size::Size;
use crate::poller::PolledState;
use crate::record_counts;
use crate::ui::{self, Table, Tone, View, units};

pub(crate) fn partitions(view: &View, polled: &PolledState, topic: &str) -> Markup {
    let layout = match &*polled.layout {
        Ok(layout) => layout,
        Err(why) => return ui::unavailable("Partitions", why),
    };
    let Some(partitions) = layout.topics.get(topic) else {
        return ui::empty("The cluster has no such topic.", "It may be hidden from this principal.");
    };
    let table = Table::<&Partition>::new("Partitions", "partition")
        .text("Partition", |partition| html! { (partition.number) })
        .sorted_by(|partition| partition.number)
        .text("Status", |partition| status(partition))
        .sorted_by(|partition| (partition.leader.is_some(), partition.in_sync.len()))
        .value("Leader", |partition| partition.leader, |leader| leader.to_string())
        .text("Replicas", |partition| html! { (ids(&partition.replicas)) })
        .text("ISR", |partition| html! { (ids(&partition.in_sync)) })
        .value("Log start offset", |partition| partition.first, units::count)
        .value("End offset", |partition| partition.end, units::count)
        .value("Records", |partition| record_counts::of_partition(polled, topic, partition), units::measured)
        .value("Size", |partition| Some(Size::of(layout, [*partition])), |size| size.to_string());
    let size = Size::of(layout, partitions);
    let summary = html! { span .muted { (size) " with all replicas" @if let Some(note) = record_counts::age_note(polled, topic) { ", records " (note) } } };
    ui::card_with(units::plural(partitions.len(), "partition"), summary, table.render(view, partitions))
}

pub(super) fn status(partition: &Partition) -> Markup {
    match partition.leader {
        None => ui::badge(Tone::Bad, "Offline"),
        Some(_) if partition.is_under_replicated() => ui::badge(Tone::Warning, "Under-replicated"),
        Some(_) => ui::badge(Tone::Good, "In sync"),
    }
}
