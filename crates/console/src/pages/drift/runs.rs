//! The runs that the cluster has recorded, and the page of one run.

use axum::http::StatusCode;
use axum::response::Html;
use maud::{Html as Markup, html};
use provision::claims::CLAIMS_TOPIC;
use provision::runs::{Run, RunId, RunState, Runs};

use super::{steps, with_code};
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

pub(crate) fn run(view: &View, runs: &Result<Runs, String>, id: &str) -> (StatusCode, Html<String>) {
    let page = |id: &str| Page::new(view, Section::Drift, format!("Run {id}"));
    let run = match runs.as_ref().map(|runs| runs.find(id)) {
        Ok(Ok(run)) => run,
        Ok(Err(error)) => {
            let hint = html! { (with_code(&error.to_string())) ". See the " a href="/drift" { "recorded runs" } "." };
            return (StatusCode::NOT_FOUND, page(id).render(ui::empty("This run is not available.", hint)));
        }
        Err(why) => return (StatusCode::OK, page(id).render(ui::unavailable("The run history", why))),
    };
    let description = html! {
        code { "topology " (run.errand.again()) } " of manifest " (run.errand.manifest) " by " (run.errand.by) "."
        @if let Some(undone) = &run.errand.undoes { " It reverts run " (link(undone)) "." }
        @if let Some(next) = &run.followed_by { " It was followed by run " (link(next)) "." }
    };
    let content = html! {
        (ui::tiles([
            Tile::new("Started (UTC)", started(run)),
            Tile::optional("Duration", duration_ms(run).map(units::duration)),
            Tile::new("Steps done", progress(run)),
        ]))
        (ui::card_with("Steps", html! { code { "topology runs show " (run.id) } }, steps::recorded(view, run)))
    };
    (StatusCode::OK, page(run.id.as_str()).badge(outcome(run)).description(description).render(content))
}

pub(super) fn history(view: &View, runs: &Result<Runs, String>) -> Markup {
    let body = match runs {
        Err(why) => ui::unavailable("The run history", why),
        Ok(Runs { runs, unreadable }) if runs.is_empty() && unreadable.is_empty() => ui::empty(
            "No runs are recorded.",
            html! { "Each " code { "topology apply" } " that changes something is recorded in the topic " (CLAIMS_TOPIC) "." },
        ),
        Ok(Runs { runs, unreadable }) => html! {
            @for run in unreadable {
                (ui::notice(Tone::Warning, with_code(&format!("Run {} cannot be read: {}; {}", run.id, run.why, run.help))))
            }
            (table(view, runs))
            p .muted { "The cluster retains the most recent runs of all manifests, and deletes older ones." }
        },
    };
    ui::card_with("Apply history", html! { code { "topology runs" } }, body)
}

pub(super) fn latest(runs: &Result<Runs, String>) -> Tile {
    match runs.as_ref().map(|runs| runs.runs.first()) {
        Err(_) => Tile::optional("Last run", None),
        Ok(None) => Tile::new("Last run", "None"),
        Ok(Some(run)) => {
            let (tone, outcome) = state(run);
            Tile::new("Last run", outcome).tone(tone).detail(format!("{} UTC", started(run))).link(address(&run.id))
        }
    }
}

fn table<'a>(view: &View, runs: &'a [Run]) -> Markup {
    Table::<&'a Run>::new("Runs", "run")
        .prefix("run-")
        .text("Run", |run| link(&run.id))
        .text("Started (UTC)", |run| html! { span .nowrap { (started(run)) } })
        .sorted_by(|run| run.began)
        .text("Outcome", |run| outcome(run))
        .text("Command", |run| html! { (run.errand.again()) })
        .text("Manifest", |run| html! { (run.errand.manifest) })
        .sorted_by(|run| run.errand.manifest.as_str())
        .text("User", |run| html! { (run.errand.by) })
        .sorted_by(|run| run.errand.by.as_str())
        .number("Steps done", |run| html! { (progress(run)) })
        .value("Duration", |run| duration_ms(run), units::duration)
        .render(view, runs)
}

fn address(id: &RunId) -> String {
    ui::path("/drift/runs", id.as_str())
}

fn link(id: &RunId) -> Markup {
    html! { a .mono href=(address(id)) { (id) } }
}

fn started(run: &Run) -> String {
    units::timestamp(u64::try_from(run.began).unwrap_or_default())
}

fn duration_ms(run: &Run) -> Option<u64> {
    u64::try_from(run.ended?.checked_sub(run.began)?).ok()
}

fn progress(run: &Run) -> String {
    format!("{} of {}", units::count(run.done()), units::count(run.steps.len()))
}

fn state(run: &Run) -> (Tone, &'static str) {
    match run.state {
        RunState::UnderWay => (Tone::Info, "In progress"),
        RunState::Interrupted => (Tone::Bad, "Interrupted"),
        RunState::Ended if run.done() < run.steps.len() => (Tone::Bad, "Incomplete"),
        RunState::Ended => (Tone::Good, "Done"),
    }
}

fn outcome(run: &Run) -> Markup {
    let (tone, text) = state(run);
    ui::badge(tone, text)
}
