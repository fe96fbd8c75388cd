//! The search form of the message browser, and the fields that it shares with the timeline of a key.

use maud::{Html as Markup, html};
use monitoring::content::DESERIALIZERS;

use crate::search_query::{self, DESERIALIZER_PARAMETERS, LIMITS, READ_UNCOMMITTED};
use crate::ui::{self, View};
use crate::zone::{Edge, Zone};

const CALENDAR_ICON: &str = "M2.5 3.5h11v10h-11zM2.5 6.5h11M5.5 2v3M10.5 2v3";

pub(super) fn search(view: &View, topic: &str) -> Markup {
    html! {
        form .message-form .search-form action=(view.path) aria-label="Search records" {
            div .form-row {
                (text_field(view, "Key", "key", "any"))
                (text_field(view, "Filter", "filter", "value.amount > 10"))
                div .message-buttons {
                    button .primary { "Search" }
                    button name="live" value="yes" { "Live tail" }
                    @if view.site.allows_writes { a .button href={ (ui::path("/topics", topic)) "/produce" } { "Produce" } }
                }
            }
            div .form-row {
                (range_fields(view))
                (text_field(view, "Partition", "partition", "all"))
                label .field-limit {
                    span { "Limit" }
                    select name="limit" { @for limit in LIMITS { option selected[view.get("limit") == limit.to_string()] { (limit) } } }
                }
            }
            (options(view))
        }
        (help())
    }
}

pub(super) fn text_field(view: &View, title: &str, name: &str, placeholder: &str) -> Markup {
    html! {
        label class={ "field-" (name) } {
            span { (title) }
            input name=(name) value=(view.get(name)) placeholder=(placeholder) autocomplete="off" spellcheck="false";
        }
    }
}

/// The start, the end and the time zone.
pub(super) fn range_fields(view: &View) -> Markup {
    html! {
        (position_field(view, Edge::Start, "From", "time or offset"))
        (position_field(view, Edge::End, "To", "now"))
        label .field-zone {
            span { "Time zone" }
            input name="zone" value=(view.get("zone")) placeholder="UTC" list="time-zones" autocomplete="off" spellcheck="false";
        }
        datalist #start-positions { @for position in ["earliest", "10m", "1h", "1d"] { option value=(position) {} } }
        datalist #time-zones { option value="UTC" {} @for name in Zone::suggestions() { option value=(name) {} } }
    }
}

/// A text field with a date picker. The script folds the picker into a button that fills the text field.
fn position_field(view: &View, edge: Edge, title: &str, placeholder: &str) -> Markup {
    let (name, picker) = search_query::parameters(edge);
    let pick = format!("Pick the time for {title}");
    html! {
        div .field-position {
            label for=(name) { (title) }
            div .position-inputs {
                input id=(name) name=(name) value=(search_query::typed(view, edge)) placeholder=(placeholder)
                    autocomplete="off" spellcheck="false" list=[(edge == Edge::Start).then_some("start-positions")];
                input .time-picker type="datetime-local" step="1" name=(picker) aria-label=(pick) autocomplete="off";
                button .open-picker .with-script type="button" aria-label=(pick) title=(pick) {
                    svg .icon viewBox="0 0 16 16" aria-hidden="true" { path d=(CALENDAR_ICON) {} }
                }
            }
        }
    }
}

/// The deserializers and the isolation level. They are folded away unless one of them is set.
pub(super) fn options(view: &View) -> Markup {
    let is_uncommitted = view.get("isolation") == READ_UNCOMMITTED;
    let has_deserializer = DESERIALIZER_PARAMETERS.iter().any(|(name, _)| !matches!(view.get(name), "" | "auto"));
    html! {
        details .search-options open[is_uncommitted || has_deserializer] {
            summary { "Deserializers and isolation level" }
            div .form-row {
                @for (name, title) in DESERIALIZER_PARAMETERS {
                    label .field-choice {
                        span { (title) }
                        select name=(name) {
                            @for (value, label) in DESERIALIZERS { option value=(value) selected[view.get(name) == value] { (label) } }
                        }
                    }
                }
                label .field-choice {
                    span { "Isolation level" }
                    select name="isolation" {
                        option value="" { "Read committed" }
                        option value=(READ_UNCOMMITTED) selected[is_uncommitted] { "Read uncommitted" }
                    }
                }
            }
        }
    }
}

fn help() -> Markup {
    html! {
        details .message-help {
            summary { "Search syntax" }
            dl .record-facts {
                dt { "Key" } dd { "The exact key, as the list shows it. It is looked for in every partition." }
                dt { "Filter" }
                dd {
                    "Text to find in the key, the value or the headers, or a condition such as "
                    code { "value.amount > 10 && value.note contains \"tea\"" } ", " code { "headers.source == \"web\"" } " or "
                    code { "unreadable != null" } "."
                }
                dt { "From" }
                dd {
                    "Empty for the newest records first. Oldest first from a time such as " code { "2026-03-01 09:30" }
                    ", epoch milliseconds, a duration such as " code { "10m" } ", " code { "earliest" } ", an offset, or "
                    code { "partition:offset" } "."
                }
                dt { "To" }
                dd {
                    "The last time or offset to include; a day, a minute or a second is included whole. Timestamps can be out of order, so "
                    "the search checks the rest of the log too."
                }
                dt { "Time zone" } dd { "An IANA name. It applies to the list, and to typed times that have no UTC offset." }
                dt { "Partition" } dd { "One or several, such as " code { "0,3" } "." }
            }
        }
    }
}
