//! The steps of a plan or a run as a table.
//!
//! Rows are parsed from the output of `topology plan`, so that the console and the CLI use the same words.

use maud::{Html as Markup, html};
use provision::internal::{Desired, Observed};
use provision::plan::Step;
use provision::runs::{Fate, Run, RunStep};
use provision::{Outcome, Plan};

use super::with_code;
use crate::pages::config::in_units;
use crate::ui::{self, Table, Tone, View};

/// A step as `topology plan` prints it.
struct StepText {
    /// `+`, `~` or `-`.
    sign: String,
    resource: String,
    details: Vec<String>,
    risks: Vec<String>,
}

impl StepText {
    fn of(step: Step) -> Self {
        let empty = provision::internal::plan(&Desired::default(), &Observed::default());
        let text = Plan { steps: vec![step], notices: Vec::new(), problems: Vec::new(), ..empty }.to_text(false);
        let mut lines = text.lines().take_while(|line| !line.is_empty()).map(str::trim);
        let (sign, resource) = lines.next().and_then(|line| line.split_once(' ')).unwrap_or_default();
        let (risks, details): (Vec<&str>, Vec<&str>) = lines.partition(|line| line.starts_with("! "));
        let risk = |line: &str| line.trim_start_matches("! ").trim_start_matches("risk: ").to_owned();
        Self {
            sign: sign.to_owned(),
            resource: resource.to_owned(),
            details: details.into_iter().map(str::to_owned).collect(),
            risks: risks.into_iter().map(risk).collect(),
        }
    }

    fn action(&self) -> Markup {
        match self.sign.as_str() {
            "+" => ui::badge(Tone::Good, "Add"),
            "-" => ui::badge(Tone::Bad, "Delete"),
            _ => ui::badge(Tone::Info, "Change"),
        }
    }

    fn details(&self) -> Markup {
        html! {
            ul .plain .prose {
                @for line in &self.details {
                    li { @if let Some((name, value)) = line.split_once("  ") { (setting(name, value.trim())) } @else { (with_code(line)) } }
                }
            }
        }
    }
}

/// The columns that plans and runs share. Only the rows of the current page are formatted.
fn table<'a, R>(step: impl Fn(&R) -> Step + Copy + 'a) -> Table<'a, R> {
    Table::<R>::new("Steps", "step")
        .text("Resource", move |row| resource(&StepText::of(step(row)).resource))
        .text("Action", move |row| StepText::of(step(row)).action())
        .text("Details", move |row| StepText::of(step(row)).details())
}

pub(super) fn planned(view: &View, plan: &Plan) -> Markup {
    let risks = |step: &Step| {
        let mut risks = StepText::of(step.clone()).risks;
        if step.irreversible && risks.is_empty() {
            risks.push("Irreversible".to_owned());
        }
        html! {
            @if risks.is_empty() { span .muted { "None" } }
            @else { ul .plain .prose { @for risk in &risks { li { span .warning { (with_code(risk)) } } } } }
        }
    };
    table(|step: &&Step| (*step).clone())
        .searchable(|step| step.id.clone())
        .text("Risks", |step| risks(step))
        .sorted_by(|step| (step.risks.is_empty(), !step.irreversible))
        .render(view, &plan.steps)
}

pub(super) fn recorded(view: &View, run: &Run) -> Markup {
    let step = |recorded: &&RunStep| Step {
        id: recorded.id.clone(),
        reason: recorded.reason.clone(),
        irreversible: false,
        risks: Vec::new(),
        differences: Vec::new(),
        change: recorded.change.clone(),
    };
    table(step)
        .searchable(|step| step.id.clone())
        .text("Outcome", |step| outcome(&step.fate))
        .sorted_by(|step| matches!(&step.fate, Fate::Answered { outcome } if outcome.is_done()))
        .render(view, &run.steps)
}

fn outcome(fate: &Fate) -> Markup {
    let (tone, status, detail) = match fate {
        Fate::Planned => (Tone::Neutral, "Not sent", String::new()),
        Fate::Sent => (Tone::Warning, "No response", "it may or may not have taken effect".to_owned()),
        Fate::Answered { outcome: Outcome::Done { note } } => (Tone::Good, "Done", note.clone().unwrap_or_default()),
        Fate::Answered { outcome: Outcome::Failed { why, help } } => (Tone::Bad, "Failed", format!("{why}; {help}")),
        Fate::Answered { outcome: Outcome::NotAttempted { why } } => (Tone::Warning, "Not attempted", why.clone()),
    };
    html! { (ui::badge(tone, status)) " " (with_code(&detail)) }
}

/// A resource such as `topic orders`, with a link if the console has a page for it.
pub(super) fn resource(text: &str) -> Markup {
    match text.split_once(' ') {
        Some(("topic", name)) => html! { small { "topic" } " " (ui::topic_link(name)) },
        Some(("subject", name)) => html! { small { "subject" } " " a href=(ui::path("/schemas", name)) { (name) } },
        _ => html! { div .prose { (text) } },
    }
}

/// A setting with its value, or with `old -> new`. Durations and sizes are also given in readable units.
pub(super) fn setting(name: &str, values: &str) -> Markup {
    html! {
        span .muted { (name) } " "
        @for (index, word) in values.split(' ').enumerate() {
            @if index > 0 { " " }
            @if word == "->" { "→" }
            @else if let Some(readable) = in_units(name, word) { (readable) " " small .mono { (word) } }
            @else { (word) }
        }
    }
}
