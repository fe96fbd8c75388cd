//! The logs of a service's instances.

use maud::{Html as Markup, html};

use super::Snapshot;
use crate::ui::{self, View, json, units};

/// The end of the log of a process.
#[derive(Debug)]
pub(crate) struct Log {
    pub(crate) process: String,
    pub(crate) lines: Result<Vec<String>, String>,
}

/// Whether a log line reports an error, a warning or a panic.
pub(super) fn is_error(line: &str) -> bool {
    let is_level = |word: &str| matches!(word, "ERROR" | "WARN" | "error:");
    line.split_whitespace().take(4).any(is_level) || line.contains("panicked at") || line.contains(r#""level":"ERROR""#)
}

pub(super) fn logs(view: &View, snapshot: &Snapshot<'_>, logs: &[Log]) -> Markup {
    let hint = html! {
        "The console reads only the logs of processes that " code { "topology up" } " runs. For " (snapshot.name())
        ", use the logs of your platform, such as " code { "kubectl logs" } " or " code { "journalctl" } ". The "
        a href=(super::Tab::Instances.href(snapshot.name())) { "instances tab" } " shows the last error of each instance."
    };
    html! {
        @if logs.is_empty() { (ui::empty("No logs are available here.", hint)) } @else { (filter(view)) }
        @for log in logs { (log_card(view, log)) }
    }
}

pub(crate) fn log_card(view: &View, Log { process, lines }: &Log) -> Markup {
    let body = match lines {
        Err(why) => ui::unavailable("Log", why),
        Ok(lines) => html! {
            @let shown: Vec<&str> = matching(view, lines.iter().map(String::as_str)).collect();
            @if shown.is_empty() {
                p .empty { @if lines.is_empty() { "The log is empty." } @else { "No lines match the filter." } }
            } @else {
                div .log .log-tail tabindex="0" role="region" aria-label={ "Log of " (process) } {
                    pre { @for line in shown { span .log-error[is_error(line)] { (json::clipped(line)) "\n" } } }
                }
            }
            p .muted { "From the last " (units::plural(lines.len(), "line")) ". For more, run " code { "topology logs -f " (process) } "." }
        },
    };
    ui::card(html! { "Log of " (process) }, body)
}

fn filter(view: &View) -> Markup {
    let label = "Filter log lines";
    html! {
        form .toolbar data-instant {
            input type="search" name="search" value=(view.get("search")) placeholder=(label) aria-label=(label) autocomplete="off";
            button .without-script { "Filter" }
            (view.hidden_inputs(&["search"]))
        }
    }
}

fn matching<'a>(view: &View, lines: impl Iterator<Item = &'a str>) -> impl Iterator<Item = &'a str> {
    let search = view.get("search").trim().to_lowercase();
    lines.filter(move |line| search.is_empty() || line.to_lowercase().contains(&search))
}
