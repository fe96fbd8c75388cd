//! The buttons that mute and unmute abandoned groups, and the list of muted groups.

use maud::{Html as Markup, html};
use provision::GroupStatus;

use crate::poller::PolledState;
use crate::ui::{self, Table, Tone, View, units};

/// The badge of a muted group; empty for any other.
pub(super) fn badge(polled: &PolledState, status: &GroupStatus) -> Markup {
    html! { @if polled.is_muted(status) { (ui::badge(Tone::Neutral, "Muted")) } }
}

/// The button on a group's own page; empty if the group cannot be muted.
pub(super) fn toggle(view: &View, polled: &PolledState, status: &GroupStatus) -> Markup {
    let fields = [("group", status.group.as_str()), ("stay", "yes")];
    html! {
        @if polled.is_muted(status) { (button(view, "unmute", "Unmute", &fields)) }
        @else if polled.is_abandoned(status) { (button(view, "mute", "Mute", &fields)) }
    }
}

/// A form that posts `fields` to `/actions/{action}`.
pub(super) fn button(view: &View, action: &str, label: &str, fields: &[(&str, &str)]) -> Markup {
    let group = fields.iter().find(|(name, _)| *name == "group").map(|(_, group)| format!("{label} {group}"));
    html! {
        form .mute method="post" action={ "/actions/" (action) } {
            input type="hidden" name="token" value=(view.form_token);
            @for (name, value) in fields { input type="hidden" name=(name) value=(value); }
            button .small aria-label=[group] { (label) }
        }
    }
}

/// The muted groups, folded; empty if there are none.
pub(super) fn list(view: &View, polled: &PolledState) -> Markup {
    let count = polled.muted.names().len();
    let table = Table::<&str>::new("Muted groups", "muted group")
        .prefix("muted-")
        .text("Group", |name| ui::group_link(name))
        .text("Status", |name| super::groups::status(polled, name))
        .value("Lag", |name| polled.lag(name), units::measured)
        .text("Action", |name| button(view, "unmute", "Unmute", &[("group", name)]));
    html! {
        @if let Some(why) = polled.muted.problem.as_ref().filter(|_| count > 0) {
            (ui::notice(Tone::Info, html! { "Groups stay muted only until the console restarts: " (why) }))
        }
        @if count > 0 {
            details #muted-groups .card .muted-groups {
                summary { (units::plural(count, "muted group")) }
                div .muted {
                    "A muted group is a problem again once it has members, commits or begins to lose records. Metrics and alerts ignore muting. "
                    (button(view, "unmute", "Unmute all", &[("all", "yes")]))
                }
                (table.render(view, polled.muted.names()))
            }
        }
    }
}
