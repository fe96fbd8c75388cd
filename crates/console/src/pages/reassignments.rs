//! Preferred leaders and partition reassignments, on the Brokers page.

use maud::{Html as Markup, html};
use provision::Layout;
use provision::observed::Reassignment;
use provision::render::ids;

use crate::ui::{self, Table, Tone, View, units};

pub(super) fn reassignments(view: &View, layout: &Layout) -> Markup {
    let displaced =
        layout.partitions().filter(|partition| partition.leader != partition.replicas.first().copied()).count();
    html! {
        @if displaced > 0 {
            (ui::notice(Tone::Info, html! {
                "Partitions not led by their preferred leader: " (units::count(displaced)) ". To elect the preferred leaders: "
                code { "topology topic elect" } " " (ui::action_link(view, "Elect", "elect", ""))
            }))
        }
        @if layout.reassignments.is_empty() {
            (ui::card_with("Reassignments", ui::action_link(view, "Reassign", "reassign", ""), html! {
                p .muted { "None is in progress. " code { "topology topic reassign" } " balances replicas across brokers, or drains a broker." }
            }))
        } @else {
            (ui::card_with("Reassignments", ui::action_link(view, "Cancel", "cancel", ""), progress(view, &layout.reassignments)))
        }
    }
}

fn progress(view: &View, running: &[Reassignment]) -> Markup {
    let copied = |copied: u64, total: u64| format!("{} of {}", units::bytes(copied), units::bytes(total));
    let table = Table::<&Reassignment>::new("Reassignments", "reassignment")
        .prefix("reassignment-")
        .text("Topic", |row| ui::topic_link(&row.topic))
        .number("Partition", |row| html! { (row.partition) })
        .text("From brokers", |row| html! { (ids(&row.before)) })
        .text("To brokers", |row| html! { (ids(&row.after)) })
        .number("Copied", |row| html! { (copied(row.copied, row.bytes)) });
    html! {
        p {
            (units::plural(running.len(), "partition")) ", "
            (copied(running.iter().map(|row| row.copied).sum(), running.iter().map(|row| row.bytes).sum()))
            " copied. To restore the original assignment: " code { "topology topic reassignments --cancel" }
        }
        (table.render(view, running))
    }
}
