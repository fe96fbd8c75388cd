//! The events of one entity of an aggregate, each with the state after it.

use maud::{Html as Markup, html};
use monitoring::{EntityEvent, EntityHistory};
use serde_json::Value;

use super::state::{items, rows, time, value};
use super::{Fetched, Snapshot};
use crate::ui::{self, Table, Tone, View, json, units};

pub(super) fn entity(view: &View, snapshot: &Snapshot<'_>, fetched: &Fetched) -> Markup {
    let id = view.get("id");
    html! {
        form .toolbar {
            input type="hidden" name="tab" value="events";
            label { "Entity id " input name="id" value=(id) autocomplete="off" required; }
            button .primary { "Show events" }
        }
        @match (&fetched.history, &fetched.rows) {
            (Some(history), state) => {
                @if let Some(state) = state { (ui::card(html! { "Current state of " (id) }, current_state(state))) }
                @match history {
                    Ok(history) => (events(view, snapshot, history)),
                    Err(why) => (ui::unavailable("Events", why)),
                }
            }
            (None, Some(Ok(response))) => (ui::card("Entities", rows(view, snapshot, response))),
            (None, Some(Err(why))) => (ui::unavailable("List of entities", why)),
            (None, None) => {}
        }
    }
}

fn current_state(response: &Result<Value, String>) -> Markup {
    match response.as_ref().map(|response| items(response, "rows").first()) {
        Ok(Some(row)) => json::tree(&row["value"]),
        Ok(None) => html! { p .empty { "The state store has no such entity." } },
        Err(why) => ui::unavailable("State", why),
    }
}

fn events(view: &View, snapshot: &Snapshot<'_>, history: &EntityHistory) -> Markup {
    let EntityHistory { events, omitted, states_problem, events_problem } = history;
    let command = html! { code { "topology aggregates history " (snapshot.name()) " " (shell_word(view.get("id"))) } };
    let mut table = Table::<(usize, &EntityEvent)>::new("Events, newest first", "event")
        .value("Version", |(_, event)| event.version, units::count)
        .text("Time (UTC)", |(_, event)| time(event.time.as_deref()))
        .text("Event", |(_, event)| html! { @if !event.name.is_empty() { (ui::badge(Tone::Info, &event.name)) " " } (value(&event.event)) });
    if states_problem.is_none() {
        table = table.text("State after", |&(index, event)| {
            let before = index.checked_sub(1).and_then(|previous| events[previous].state.as_ref());
            event.state.as_ref().map_or_else(|| html! {}, |state| changes(before, state))
        });
    }
    let table = table.value("Offset", |(_, event)| Some(event.offset), units::count);
    html! {
        @if let Some(why) = events_problem {
            (ui::notice(Tone::Warning, html! { strong { "Later events may be missing: " } (why) ". For all, run " (command) "." }))
        }
        @if let Some(why) = states_problem.as_ref().filter(|_| !events.is_empty()) {
            (ui::notice(Tone::Info, html! {
                strong { "The states after each event are not shown: " } (why) ". To compute them, run " (command) " in the project."
            }))
        }
        (ui::card("Events", html! {
            (table.render(view, events.iter().enumerate().rev()))
            @if *omitted > 0 {
                p .muted { (units::count(omitted)) " earlier events are not shown. Run " (command) " with " code { "--limit" } " to see them." }
            }
        }))
    }
}

/// A state, with the fields that differ from the previous state highlighted.
fn changes(before: Option<&Value>, state: &Value) -> Markup {
    let Some(fields) = state.as_object() else { return value(state) };
    html! {
        div .entity-state {
            @for (name, field) in fields {
                @if before.is_some_and(|before| before[name] != *field) {
                    div .changed { b { (name) } ": " (value(field)) }
                } @else {
                    div { span .muted { (name) ": " } (value(field)) }
                }
            }
        }
    }
}

/// Quotes a word so that it can be pasted into a shell.
fn shell_word(word: &str) -> String {
    let is_plain = word.chars().all(|character| character.is_ascii_alphanumeric() || "-_.".contains(character));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}
