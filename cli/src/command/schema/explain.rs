//! `schema explain RULE`: explains a compatibility rule.

use schema::compatibility::{rule, rules};
use schema::suggest::nearest;

use crate::args::SchemaExplainArgs;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::compatibility::{page, word};
use crate::terminal::Terminal;

pub(crate) fn run(args: &SchemaExplainArgs, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let Some(name) = &args.rule else {
        terminal.result(&list());
        return Ok(ExitStatus::Clean);
    };
    let pages: Vec<String> = rule(name).map(page).collect();
    if pages.is_empty() {
        let near =
            nearest(name, rules().map(|rule| rule.name)).map_or_default(|near| format!("did you mean `{near}`? "));
        return Err(Failure::usage(format!("unknown compatibility rule `{name}`"))
            .help(near + "`topology schema explain` without a name lists all of them"));
    }
    terminal.result(&pages.join("\n"));
    Ok(ExitStatus::Clean)
}

fn list() -> String {
    rules()
        .map(|rule| format!("{:<12} {:<9} {:<60} {}\n", rule.format.as_str(), word(rule.effect), rule.name, rule.what))
        .collect()
}
