//! `schema diff OLD NEW`: lists every difference, with its effect on old and new readers.

use operate::schema_diff::SchemaDiff;
use schema::Strictness;
use topology::source::Sources;

use super::source::{self, LoadedSchema};
use crate::args::SchemaDiffArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::reports;

pub(crate) fn run(args: &SchemaDiffArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let mut sources = Sources::default();
    let old = source::read(&args.old, &args.text, Strictness::Lenient, &mut sources)?;
    let new = source::read(&args.new, &args.text, Strictness::Lenient, &mut sources)?;
    let (Some(old_document), Some(document)) = (&old.document, &new.document) else {
        return Err(unreadable(&sources, scope, &[&old, &new]));
    };
    let diff = SchemaDiff::between(old_document, document, args.policy.into())?;
    reports::print(&diff, page, args.format, scope.terminal);
    Ok(ExitStatus::Clean)
}

pub(super) fn unreadable(sources: &Sources, scope: &Scope, texts: &[&LoadedSchema]) -> Failure {
    let found: Vec<_> = texts.iter().flat_map(|text| text.diagnostics.clone()).collect();
    scope.terminal.findings(sources, &found);
    Failure::findings("the schema cannot be read")
}

fn page(SchemaDiff { differences: rows, levels, .. }: &SchemaDiff) -> String {
    let mut page = String::new();
    if rows.is_empty() {
        page += "no difference that matters to a reader\n";
    } else {
        page += &format!("{:<16} {:<16} {}\n", "NEW READS OLD", "OLD READS NEW", "DIFFERENCE");
    }
    for row in rows {
        let (backward, forward) = (row.backward.unwrap_or("-"), row.forward.unwrap_or("-"));
        page += &format!("{backward:<16} {forward:<16} {}\n", row.what);
        page += &format!("{:<33} {} at {}\n", "", row.rule, if row.path.is_empty() { "/" } else { &row.path });
    }
    let holds: Vec<String> =
        levels.iter().map(|(level, holds)| format!("{level} {}", if *holds { "yes" } else { "no" })).collect();
    page + &format!("\n{}\n", holds.join(" · "))
}
