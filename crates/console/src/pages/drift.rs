//! The page "Drift and history": what `topology apply` would change, what has changed on the cluster, and past runs.
//!
//! * `steps`: the steps of a plan or a run.
//! * [`runs`]: the run history, and one run.

mod steps;
pub(crate) mod runs;

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::drift::{Drifted, Fate};
use provision::plan::{Override, Problem};
use provision::runs::Runs;
use provision::{Drift, Plan};

use crate::internal::system::Comparison;
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

const TITLE: &str = "Drift and history";

/// The results of `topology plan`, `topology drift` and `topology runs`.
#[derive(Debug)]
pub(crate) struct Changes {
    pub(crate) plan: Result<Plan, String>,
    pub(crate) drift: Result<Drift, String>,
    pub(crate) runs: Result<Runs, String>,
}

/// Renders the page. If the full plan failed, it shows the partial plan of `last_comparison`.
pub(crate) fn drift(view: &View, changes: &Changes, last_comparison: Option<&Comparison>) -> Html<String> {
    let Changes { plan, drift, runs } = changes;
    let plan_card = html! {
        @match plan {
            Ok(plan) => (pending(view, plan)),
            Err(why) => {
                (ui::unavailable("The plan", why))
                @if let Some(Comparison { plan, .. }) = last_comparison.filter(|last_comparison| !last_comparison.plan.is_empty()) {
                    p { "The last poll found these differences. It does not compare ACLs, users, quotas or connectors, nor schemas while the registry is down." }
                    (pending(view, plan))
                }
            },
        }
    };
    let drift_card = drift.as_ref().map_or_else(|why| ui::unavailable("Drift", why), |drift| drifted(view, drift));
    let reload = html! { a .button href=(view.with(&[])) { "Check again" } };
    Page::new(view, Section::Drift, TITLE).badge(status(changes)).actions(reload).render(html! {
        (summary(changes))
        (ui::card_with("Pending changes", html! { code { "topology plan" } }, plan_card))
        (ui::card_with("Changed on the cluster since it was applied", html! { code { "topology drift" } }, drift_card))
        (runs::history(view, runs))
    })
}

pub(crate) fn without_manifest(view: &View, runs: &Result<Runs, String>) -> Html<String> {
    let hint = html! {
        "Start the console with " code { "--manifest" } " to compare the cluster with it. "
        code { "topology import" } " writes a manifest for an existing cluster."
    };
    Page::new(view, Section::Drift, TITLE)
        .render(html! { (ui::empty("There is no manifest.", hint)) (runs::history(view, runs)) })
}

/// Renders a message, turning text between backticks into `<code>`.
pub(crate) fn with_code(message: &str) -> Markup {
    if !message.matches('`').count().is_multiple_of(2) {
        return html! { (message) };
    }
    html! { @for (index, part) in message.split('`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}

fn status(Changes { plan, drift, .. }: &Changes) -> Markup {
    match (plan, drift) {
        (Ok(plan), _) if plan.is_blocked() => ui::badge(Tone::Bad, "Blocked"),
        (_, Ok(drift)) if !drift.changes.is_empty() => ui::badge(Tone::Warning, "Drifted"),
        (Ok(plan), _) if !plan.is_empty() => ui::badge(Tone::Warning, "Changes pending"),
        (Ok(plan), Ok(drift)) if !plan.is_incomplete() && drift.unreadable.is_empty() => {
            ui::badge(Tone::Good, "In sync")
        }
        _ => ui::badge(Tone::Warning, "Incomplete"),
    }
}

fn summary(Changes { plan, drift, runs }: &Changes) -> Markup {
    let tile = |label: &str, count: Option<usize>, tone: Tone| {
        Tile::optional(label, count.map(units::count)).tone(if count > Some(0) { tone } else { Tone::Neutral })
    };
    let plan = plan.as_ref().ok();
    let counts = plan
        .map(Plan::counts)
        .map(|it| format!("{} to add, {} to change, {} to delete", it.add, it.change, it.destroy));
    let risky = plan.map(|plan| plan.steps.iter().filter(|step| step.irreversible || !step.risks.is_empty()).count());
    ui::tiles([
        tile("Pending steps", plan.map(|plan| plan.steps.len()), Tone::Warning).detail(counts.unwrap_or_default()),
        tile("Risky or irreversible", risky, Tone::Warning),
        tile("Problems", plan.map(|plan| plan.problems.len()), Tone::Bad),
        tile("Changed on the cluster", drift.as_ref().ok().map(|drift| drift.changes.len()), Tone::Warning),
        runs::latest(runs),
    ])
}

fn pending(view: &View, plan: &Plan) -> Markup {
    html! {
        @if plan.is_incomplete() {
            (ui::notice(Tone::Warning, html! { strong { "The plan is incomplete. " } "The notes below list what could not be read." }))
        }
        @if plan.is_blocked() { p { code { "topology apply" } " changes nothing until these problems are solved." } }
        @for Problem { what, why, help, details, .. } in &plan.problems {
            (ui::notice(Tone::Bad, html! {
                p .capitalized { strong { (with_code(what)) } }
                p { (with_code(why)) }
                @if !details.is_empty() { ul { @for detail in details { li { (with_code(detail)) } } } }
                p { "Help: " (with_code(help)) }
            }))
        }
        @if !plan.steps.is_empty() { (steps::planned(view, plan)) }
        @else if plan.is_empty() && !plan.is_incomplete() {
            p { "No changes: the cluster matches the manifest." }
        }
        @if !plan.notices.is_empty() {
            h3 { "Notes" }
            ul .footnotes .lines { @for notice in &plan.notices { li { (with_code(&notice.to_string())) } } }
        }
    }
}

fn drifted(view: &View, drift: &Drift) -> Markup {
    let changed = Table::<&Drifted>::new("Changed resources", "resource")
        .prefix("drift-")
        .text("Resource", |row| steps::resource(&row.claimed.to_string()))
        .text("Change", |row| match row.fate {
            Fate::Gone => ui::badge(Tone::Bad, "Deleted"),
            Fate::MadeAnew => ui::badge(Tone::Bad, "Recreated"),
            Fate::Changed { .. } => ui::badge(Tone::Warning, "Changed"),
        })
        .text("Applied → actual", |row| html! {
            @if let Fate::Changed { settings } = &row.fate {
                ul .plain .prose { @for (name, value) in settings { li { (steps::setting(name, &transition(value))) } } }
            }
        });
    let unreadable = Table::<&provision::drift::Unreadable>::new("Resources that were not compared", "resource")
        .prefix("unreadable-")
        .text("Not compared", |row| steps::resource(&row.claimed.to_string()))
        .text("Why", |row| with_code(&row.why));
    html! {
        @if !drift.changes.is_empty() { (changed.render(view, &drift.changes)) }
        @if !drift.unreadable.is_empty() {
            (ui::notice(Tone::Warning, "Some resources could not be read, and may have drifted."))
            (unreadable.render(view, &drift.unreadable))
        } @else if drift.changes.is_empty() {
            @if drift.unchanged == 0 { p { "This manifest owns no resources on the cluster yet." } }
            @else { p { "No drift: " (units::plural(drift.unchanged, "resource")) " unchanged since the last apply." } }
        }
    }
}

fn transition(value: &Override) -> String {
    let default = value.default.as_ref().map_or_else(|| "(default)".to_owned(), |value| format!("{value} (default)"));
    format!("{} -> {}", value.before.as_ref().unwrap_or(&default), value.after.as_ref().unwrap_or(&default))
}
