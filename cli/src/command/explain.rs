//! `explain CODE`: the meaning of a lint code, with an example and its fix.

use schema::suggest::nearest;
use topology::explain::{Rule, explain, rules};

use crate::args::ExplainArgs;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::{compatibility, severity_word};
use crate::terminal::Terminal;

/// The rare conditions of a code. They are too long for its [`Rule`], which editors and SARIF reports also show.
const DETAILS: [(&str, &str); 1] = [("flow::state-changed", include_str!("explain/state_changed.txt"))];

pub(crate) fn run(args: &ExplainArgs, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let Some(code) = &args.code else {
        let list: String = rules().map(|rule| format!("{:<40} {}\n", rule.code, rule.summary)).collect();
        terminal.result(&list);
        return Ok(ExitStatus::Clean);
    };
    // `lint --against` and `schema check` report rules of the compatibility engine by their names.
    let pages: Vec<String> = schema::compatibility::rule(code).map(compatibility::page).collect();
    if !pages.is_empty() {
        terminal.result(&pages.join("\n"));
        return Ok(ExitStatus::Clean);
    }
    let rule = explain(code).ok_or_else(|| {
        let near = nearest(code, rules().map(|rule| rule.code)).map(|near| format!("did you mean `{near}`? "));
        Failure::usage(format!("unknown lint code `{code}`"))
            .help(near.unwrap_or_default() + "`topology explain` without a code lists all of them")
    })?;
    terminal.result(&page(rule));
    Ok(ExitStatus::Clean)
}

fn page(rule: &Rule) -> String {
    let mut page = format!("{} ({})\n\n", rule.code, severity_word(rule.severity));
    let sections =
        [("What it finds", rule.summary), ("Why it matters", rule.why), ("Example", rule.example), ("Fixed", rule.fix)];
    for (title, text) in sections.into_iter().filter(|(_, text)| !text.is_empty()) {
        let indented: String = text.trim_end().lines().map(|line| format!("    {line}\n")).collect();
        page += &format!("{title}\n{indented}\n");
    }
    page.extend(DETAILS.iter().filter(|(code, _)| *code == rule.code).map(|(_, details)| *details));
    page
}
