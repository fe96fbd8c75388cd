//! The dead letters of each service, grouped by error, and the commands that replay them.

use axum::response::Html;
use maud::{Html as Markup, html};
use monitoring::messages::{DETAILS, DlqErrors, ErrorGroup};
use monitoring::omission::Omission;
use serde::Serialize;
use serde_json::Value;
use topology::internal::ir::{Processor, Topology};

use super::messages::omissions;
use super::messages::record::{self, Presentation};
use crate::ui::{self, Page, Section, Tile, Tone, View, badge, card, card_with, empty, encode, json, notice, units};

/// The dead letters of a service, and why some may be missing.
#[derive(Debug, Serialize)]
pub(crate) struct Queue {
    #[serde(flatten)]
    pub(crate) errors: DlqErrors,
    pub(crate) has_timed_out: bool,
    pub(crate) omissions: Vec<Omission>,
}

pub(crate) fn page(view: &View, topology: Option<&Topology>, queues: &Result<Vec<Queue>, String>) -> Html<String> {
    let content = match queues {
        Err(why) => ui::unavailable("Dead letters", why),
        Ok(queues) if queues.is_empty() => empty(
            "No service has a dead-letter queue",
            html! { "Add " code { "on_error: { then: dead_letter }" } " to a service to give it one." },
        ),
        Ok(queues) => html! { (totals(queues)) @for errors in queues { (queue(view, topology, errors)) } },
    };
    let title = match view.get("service") {
        "" => "Dead letters".to_owned(),
        service => format!("Dead letters of {service}"),
    };
    Page::new(view, Section::DeadLetters, title).render(content)
}

/// The page with the equivalent command, which a read-only console shows instead of a replay preview.
pub(crate) fn command(view: &View, service: &str, command: &str) -> Html<String> {
    let body = html! {
        p { "This console is read-only. Run this command, or restart the console with " code { "--allow-writes" } "." }
        pre .command-line { (command) }
        button .small .with-script type="button" data-clipboard=(command) { "Copy" }
    };
    Page::new(view, Section::DeadLetters, format!("Replay dead letters of {service}"))
        .render(card("Equivalent command", body))
}

/// The page that explains why the selected dead letters cannot be replayed.
pub(crate) fn no_selection(view: &View, why: &str) -> Html<String> {
    let back = html! { (why) " " a href={ "/dead-letters?service=" (encode(view.get("service"))) } { "Back to the dead letters" } };
    Page::new(view, Section::DeadLetters, "Replay dead letters").render(empty("Nothing to replay", back))
}

fn totals(queues: &[Queue]) -> Markup {
    let groups = || queues.iter().flat_map(|queue| &queue.errors.groups);
    let is_complete = queues.iter().all(|queue| queue.errors.is_complete);
    let count = |count: usize| format!("{}{}", if is_complete { "" } else { "≥ " }, units::count(count));
    let waiting = groups().map(|group| group.waiting).sum();
    let total: usize = groups().map(|group| group.count).sum();
    ui::tiles([
        Tile::new("Not replayed", count(waiting)).tone(if waiting > 0 { Tone::Bad } else { Tone::Neutral }),
        Tile::new("Replayed", count(total - waiting)),
        Tile::new("Distinct errors", count(groups().count())),
    ])
}

fn queue(view: &View, topology: Option<&Topology>, queue: &Queue) -> Markup {
    let DlqErrors { service, topic, is_complete, unrecognized, groups } = &queue.errors;
    let declared =
        topology.into_iter().flat_map(|topology| &topology.services).find(|known| known.name.as_str() == service);
    let obstacle = match declared {
        Some(service) if service.is_aggregate() => Some(
            "An aggregate processes its commands in order, so they cannot be replayed. Resend those that still apply.",
        ),
        Some(service) if !service.has_generated_code() => {
            Some("Only generated services read a retry topic, so these dead letters cannot be replayed.")
        }
        Some(service)
            if service.processor().is_some_and(Processor::has_state)
                && groups.iter().any(|group| group.waiting > 0)
                && groups.iter().all(|group| group.replayable.is_empty()) =>
        {
            Some(
                "Stateful stages process their records in order, so their dead letters cannot be replayed. Fix the cause, \
                 and rebuild the state with the command topology replay.",
            )
        }
        _ => None,
    };
    let selected = view.get("error");
    let shown: Vec<_> = groups.iter().filter(|group| selected.is_empty() || group.id == selected).collect();
    let own_page = format!("/dead-letters?service={}", encode(service));
    let can_replay = obstacle.is_none() && groups.iter().any(|group| group.waiting > 0);
    let aside = html! {
        a href=(ui::path("/topics", topic)) { "Browse topic" }
        @if !selected.is_empty() { a .button .small href=(own_page) { "All errors" } }
        @else if can_replay { a .button .small .primary[view.site.allows_writes] href=(replay_url(service, "all", "yes")) { (verb(view)) " all" } }
    };
    let body = html! {
        @for omission in &queue.omissions {
            @if omission.may_hide_matches { (omissions::warning(omission, &html! {})) } @else { p .muted { (omission.message) } }
        }
        @if queue.has_timed_out {
            (notice(Tone::Warning, html! {
                strong { "The queue was not read to its end in time, so the counts are too low and the newest dead letters are missing. " }
                @if view.get("service").is_empty() { a href=(own_page) { "Read more of it" } ", or run " } @else { "Run " }
                code { "topology dlq list " (service) } "."
            }))
        }
        @if *unrecognized > 0 {
            (notice(Tone::Warning, html! { "Not listed: " (units::plural(*unrecognized, "record")) " without the headers of a dead letter." }))
        }
        @if let (Some(obstacle), false) = (obstacle, groups.is_empty()) { p .muted { (obstacle) } }
        @if shown.is_empty() && *is_complete {
            p .muted { @if selected.is_empty() { "No dead letters." } @else { "No dead letter has this error any more." } }
        }
        @for group in shown { (error_group(view, service, group, can_replay)) }
    };
    card_with(ui::service_link(service), aside, body)
}

fn error_group(view: &View, service: &str, group: &ErrorGroup, can_replay: bool) -> Markup {
    let can_replay = can_replay && !group.replayable.is_empty();
    let presentation = Presentation::of(view);
    let time = |time: &Option<String>| record::time(&time.clone().into(), &presentation.zone);
    html! {
        form .error-group action="/dead-letters/replay" {
            input type="hidden" name="service" value=(service);
            h3 { (badge(if group.waiting > 0 { Tone::Bad } else { Tone::Neutral }, &group.kind)) " " code { (group.error) } }
            p .muted {
                strong { (units::plural(group.count, "dead letter")) ", " (units::count(group.waiting)) " not replayed" }
                " · first " (time(&group.first_failed_at)) " · last " (time(&group.last_failed_at))
                @if presentation.zone.is_utc() { " UTC" }
            }
            ol .records .selectable aria-label="Newest dead letters" { @for record in &group.records { (row(record, can_replay, &presentation)) } }
            p .record-buttons {
                @if can_replay {
                    button .small { (verb(view)) " selected" }
                    a .button .small href=(replay_url(service, "error", &group.id)) {
                        (verb(view))
                        @if group.replayable.len() < group.waiting { " the oldest " (units::count(group.replayable.len())) }
                        @else { " group (" (units::count(group.waiting)) ")" }
                    }
                }
                @if group.records.len() < group.count {
                    span .muted { "Showing the newest " (group.records.len()) "." }
                    @if view.get("error").is_empty() {
                        a href={ "/dead-letters?service=" (encode(service)) "&error=" (group.id) } { "Show more" }
                    }
                }
            }
        }
    }
}

fn row(record: &Value, can_replay: bool, presentation: &Presentation) -> Markup {
    let letter = &record["dead_letter"];
    let origin = format!("{}:{}:{}", json::text(&letter["topic"]), letter["partition"], letter["offset"]);
    let checkbox = html! {
        @if can_replay && record[DETAILS]["is_replayable"] == true {
            input type="checkbox" name="letter" value=(origin) aria-label={ "Select " (origin) };
        }
    };
    record::row(record, &checkbox, &html! { (origin) }, presentation)
}

fn verb(view: &View) -> &'static str {
    if view.site.allows_writes { "Replay" } else { "Command to replay" }
}

fn replay_url(service: &str, parameter: &str, value: &str) -> String {
    format!("/dead-letters/replay?service={}&{parameter}={value}", encode(service))
}
