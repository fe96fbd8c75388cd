//! Browses the state stores of a processor through interactive queries.

use std::collections::BTreeSet;

use maud::{Html as Markup, html};
use serde_json::Value;

use super::{Fetched, Snapshot, Tab};
use crate::ui::{self, Table, Tone, View, json, units};

/// A value with more characters than this is collapsed.
const INLINE_CHARACTERS: usize = 110;

/// The state store of a stage, over all partitions.
struct Store<'a> {
    stage: &'a str,
    keys: u64,
    partitions: usize,
    instances: BTreeSet<&'a str>,
    is_readable: bool,
}

pub(super) fn state(view: &View, snapshot: &Snapshot<'_>, fetched: &Fetched) -> Markup {
    let stores = match &fetched.stores {
        Some(Ok(response)) => stores(response),
        Some(Err(why)) => return ui::unavailable("State", why),
        None => Vec::new(),
    };
    let (stage, tab) = (view.get("stage").trim(), Tab::State.href(snapshot.name()));
    let table = Table::<&Store<'_>>::new("State stores", "state store")
        .prefix("store-")
        .text("Stage", |store| {
            html! {
                @if store.is_readable { a href={ (tab) "&stage=" (ui::encode(store.stage)) } { (store.stage) } }
                @else { (store.stage) " " (ui::badge(Tone::Neutral, "not queryable")) }
            }
        })
        .value("Keys", |store| Some(store.keys), units::count)
        .value("Partitions", |store| Some(store.partitions), units::count)
        .text("Instances", |store| html! { (store.instances.iter().copied().collect::<Vec<_>>().join(", ")) });
    html! {
        (ui::card("State stores", table.render(view, &stores)))
        @if let Some(response) = &fetched.rows {
            @let stage = response.as_ref().ok().and_then(|response| response["stage"].as_str()).unwrap_or(stage);
            (ui::card(html! { "Rows of " (stage) }, html! {
                form .toolbar {
                    input type="hidden" name="stage" value=(stage);
                    label { "Key " input name="key" value=(view.get("key")) autocomplete="off"; }
                    label { "or key prefix " input name="prefix" value=(view.get("prefix")) autocomplete="off"; }
                    button .primary { "Query" }
                }
                @match response {
                    Ok(response) => (rows(view, snapshot, response)),
                    Err(why) => (ui::unavailable("Rows", why)),
                }
            }))
        }
    }
}

pub(super) fn items<'a>(response: &'a Value, field: &str) -> &'a [Value] {
    response[field].as_array().map_or(&[], Vec::as_slice)
}

fn stores(response: &Value) -> Vec<Store<'_>> {
    let partitions = items(response, "stages").chunk_by(|one, other| one["stage"] == other["stage"]);
    partitions
        .map(|partitions| Store {
            stage: partitions[0]["stage"].as_str().unwrap_or_default(),
            keys: partitions.iter().filter_map(|partition| partition["keys"].as_u64()).sum(),
            partitions: partitions.len(),
            instances: partitions.iter().filter_map(|partition| partition["instance"].as_str()).collect(),
            is_readable: partitions[0]["readable"] != false,
        })
        .collect()
}

/// Renders the rows of a query response. For an aggregate, each key links to that entity's events.
pub(super) fn rows(view: &View, snapshot: &Snapshot<'_>, response: &Value) -> Markup {
    let rows = items(response, "rows");
    let mut table = Table::<&Value>::new("Rows", "matching row")
        .text("Key", |row| {
            let key = json::text(&row["key"]);
            html! {
                @if snapshot.service.is_aggregate() {
                    a href={ (Tab::Entity.href(snapshot.name())) "&id=" (ui::encode(&key)) } { (json::clipped(&key)) }
                } @else { (json::clipped(&key)) }
            }
        })
        .text("Value", |row| value(&row["value"]));
    if rows.iter().any(|row| !row["window"].is_null()) {
        table = table
            .text("Window start", |row| time(row["window"]["start"].as_str()))
            .text("Window end", |row| time(row["window"]["end"].as_str()));
    }
    let table = table.text("Event time (UTC)", |row| time(row["time"].as_str())).value(
        "Partition",
        |row| row["partition"].as_i64(),
        |number| number.to_string(),
    );
    html! {
        @if response["more"] == true {
            (ui::notice(Tone::Info, "More keys match than are shown. Enter a key or a prefix to narrow the query."))
        }
        (table.render(view, rows))
    }
}

/// Renders a value on one line. A long value expands to a tree.
pub(super) fn value(value: &Value) -> Markup {
    let text = value.to_string();
    html! {
        @match text.char_indices().nth(INLINE_CHARACTERS) {
            None => span .mono .inline-value { (text) },
            Some((end, _)) => details { summary .mono .inline-value { (text[..end]) "…" } (json::tree(value)) },
        }
    }
}

/// An RFC 3339 time in UTC, to the second.
pub(super) fn time(text: Option<&str>) -> Markup {
    html! {
        @match text {
            Some(text) => time datetime=(text) { (text.get(..19).unwrap_or(text).replace('T', " ")) },
            None => (units::UNKNOWN),
        }
    }
}
