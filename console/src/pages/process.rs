//! One process: how it is, what it has counted, what it has written, and what a processor keeps.

use std::collections::BTreeMap;

use launch::status::ProcessStatus;
use maud::{Markup, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use super::messages::text;
use super::{Place, Renewal, page, services, unknown};
use crate::figures;
use crate::system::{Question, Told};

/// What a processor answered, if it is one that keeps something.
pub(crate) type Kept<'a> = Option<(&'a Question, &'a Result<Value, String>)>;

pub(crate) fn process(place: &Place, process: &ProcessStatus, told: &Told, kept: Kept<'_>) -> Markup {
    let record = &process.record;
    let content = html! {
        (services::processes(place, std::slice::from_ref(process)))
        @if let Some(exit) = &record.last_exit { p { "Last exit: " (exit) } }
        @if let Some((question, answer)) = kept { (keeps(question, answer)) }
        h2 { "Metrics since start" }
        @match &told.metrics {
            Err(why) => (unknown(why)),
            Ok(metrics) => (counted(metrics)),
        }
        h2 { "Log" }
        @match &told.log {
            Err(why) => (unknown(why)),
            Ok(lines) if lines.is_empty() => p { "The log is empty." },
            Ok(lines) => div .tail tabindex="0" role="region" aria-label="Log" { pre { (lines.join("\n")) } },
        }
        p { "More: " code { "topology logs -f " (record.name) } }
    };
    let is_asked = kept.is_some_and(|(question, _)| *question != Question::default());
    page(place, "/services", &record.name, if is_asked { Renewal::OnRequest } else { Renewal::Live }, &content)
}

fn counted(metrics: &str) -> Markup {
    let figures = figures::read(metrics);
    html! {
        @if figures.is_empty() { p { "No metrics yet." } }
        dl {
            @for (name, figure) in &figures {
                dt title=(name) { @if figure.help.is_empty() { (name) } @else { (figure.help) } }
                dd {
                    @for (part, value) in &figure.values {
                        div { (number(*value)) @if name.ends_with("_seconds") { " s" } " " small { (part) } }
                    }
                }
            }
        }
    }
}

/// As exact as somebody reads it.
fn number(value: f64) -> String {
    if value.fract() == 0.0 { format!("{value:.0}") } else { format!("{value:.4}") }
}

fn keeps(question: &Question, answer: &Result<Value, String>) -> Markup {
    html! {
        h2 { "State stores" }
        form {
            label { "Stage " input name="stage" value=(question.stage) autocomplete="off"; }
            " " label { "Key " input name="key" value=(question.key) autocomplete="off"; }
            " " label { "or key prefix " input name="prefix" value=(question.prefix) autocomplete="off"; }
            " " button { "Query" }
        }
        @match answer {
            Err(why) => (unknown(why)),
            Ok(answer) if question.stage.is_empty() => (stages(items(answer, "stages"))),
            Ok(answer) => (rows(items(answer, "rows"), answer["more"] == true)),
        }
    }
}

fn items<'a>(answer: &'a Value, member: &str) -> &'a [Value] {
    answer[member].as_array().map_or(&[], Vec::as_slice)
}

/// A row for each stage and instance.
fn stages(stages: &[Value]) -> Markup {
    let mut places: BTreeMap<(String, String), (u64, Vec<String>)> = BTreeMap::new();
    for stage in stages {
        let (keys, partitions) = places.entry((text(&stage["stage"]), text(&stage["instance"]))).or_default();
        *keys += stage["keys"].as_u64().unwrap_or_default();
        partitions.push(stage["partition"].to_string());
    }
    html! {
        @if places.is_empty() { p { "No state yet." } } @else {
            div .wide tabindex="0" role="region" aria-label="Stages" {
                table {
                    thead { tr { th { "Stage" } th { "Keys" } th { "Instance" } th { "Partitions" } } }
                    tbody {
                        @for ((stage, instance), (keys, partitions)) in places {
                            tr {
                                th scope="row" { a href={ "?stage=" (utf8_percent_encode(&stage, NON_ALPHANUMERIC)) } { (stage) } }
                                td .number { (keys) }
                                td { (instance) }
                                td { (partitions.join(", ")) }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn rows(rows: &[Value], has_more: bool) -> Markup {
    let has_windows = rows.iter().any(|row| !row["window"].is_null());
    html! {
        @if rows.is_empty() { p { "No matching keys." } } @else {
            @if has_more { p { "More keys match than are shown." } }
            div .wide tabindex="0" role="region" aria-label="Rows" {
                table {
                    thead { tr { th { "Key" } @if has_windows { th { "Window start" } th { "Window end" } } th { "Time" } th { "Value" } } }
                    tbody {
                        @for row in rows {
                            tr {
                                th scope="row" { (text(&row["key"])) }
                                @if has_windows { td { (text(&row["window"]["start"])) } td { (text(&row["window"]["end"])) } }
                                td { (text(&row["time"])) }
                                td { pre { (text(&row["value"])) } }
                            }
                        }
                    }
                }
            }
        }
    }
}
