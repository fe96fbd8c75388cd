//! `schema check`: checks the compatibility of a schema, or of all schemas of the project, with earlier versions.
//!
//! * [`registered`]: checks against the versions in a registry.

mod registered;

use schema::compatibility::{Level, Older, Policy, check};
use schema::{Document, Strictness};
use serde_json::json;
use topology::internal::compatibility::{
    Audience, FEWER_PARTITIONS, NO_LONGER_DEPLOYED, PREFIX_CHANGED, Promise, RENAMED_WITHOUT_WAS, SHORTER_RETENTION,
    Texts, findings,
};
use topology::source::Sources;
use topology::{Diagnostic, Severity};

use super::source::{self, LoadedSchema};
use crate::args::{CheckAgainst, LintFormat, SchemaCheckArgs};
use crate::baseline;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::{Summary, github, json as json_render, sarif};

/// The findings of a check, and the compatibility level if all schemas have the same one.
struct CheckResult {
    sources: Sources,
    diagnostics: Vec<Diagnostic>,
    level: Option<Level>,
}

pub(crate) fn run(args: &SchemaCheckArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    if args.subject.is_some() && (args.against != Some(CheckAgainst::Registry) || args.schemas.is_empty()) {
        return Err(Failure::usage("`--subject` cannot be used here")
            .help("it applies only to a single file with `--against registry`"));
    }
    let mut checked = match (&args.against, args.schemas.as_slice()) {
        (None, [old, new]) => files(old, new, args)?,
        (Some(CheckAgainst::Git(revision)), [file]) => files(&format!("git:{revision}:{file}"), file, args)?,
        (Some(CheckAgainst::Git(revision)), []) => project_against(revision, args, scope)?,
        (Some(CheckAgainst::Registry), [file]) => registered::file(file, args, scope)?,
        (Some(CheckAgainst::Registry), []) => registered::project(args, scope)?,
        (None, _) => {
            return Err(Failure::usage("two schemas are needed: the old one and the new one")
                .help("or compare with `--against git:REVISION` or `--against registry`"));
        }
        (Some(_), _) => {
            return Err(Failure::usage("`--against` replaces the old schema; pass only the new one"));
        }
    };
    args.warnings.apply(&mut checked.diagnostics);
    Ok(show(&checked, args.format, scope))
}

fn show(checked: &CheckResult, format: LintFormat, scope: &Scope) -> ExitStatus {
    let CheckResult { sources, diagnostics, level } = checked;
    let is_compatible = diagnostics.iter().all(|found| found.severity < Severity::Error);
    let terminal = scope.terminal;
    match format {
        LintFormat::Human => {
            terminal.findings(sources, diagnostics);
            let verdict = if is_compatible { "compatible" } else { "not compatible" };
            let level = level.map_or_default(|level| format!("{level}: "));
            terminal.info(&format!("{level}{verdict}; {}", Summary::of(diagnostics)));
        }
        LintFormat::Json => {
            let mut document = json_render::render(sources, diagnostics);
            document["compatible"] = json!(is_compatible);
            if let Some(level) = level {
                document["level"] = json!(level.as_str());
            }
            terminal.result(&format!("{document:#}\n"));
        }
        LintFormat::Sarif => terminal.result(&format!("{:#}\n", sarif::render(sources, diagnostics, &[]))),
        LintFormat::Github => terminal.result(&github::render(sources, diagnostics)),
    }
    if is_compatible { ExitStatus::Clean } else { ExitStatus::Findings }
}

fn files(old: &str, new: &str, args: &SchemaCheckArgs) -> Result<CheckResult, Failure> {
    let mut sources = Sources::default();
    let old = source::read(old, &args.text, Strictness::Lenient, &mut sources)?;
    let new = source::read(new, &args.text, Strictness::Strict, &mut sources)?;
    let mut diagnostics: Vec<Diagnostic> = old.diagnostics.iter().chain(&new.diagnostics).cloned().collect();
    let level = args.level.map_or(Level::Backward, Level::from);
    if let (Some(old_document), Some(document)) = (&old.document, &new.document) {
        diagnostics.extend(compared(args, level, (&old, old_document), (&new, document)));
    }
    Ok(CheckResult { sources, diagnostics, level: Some(level) })
}

fn compared(
    args: &SchemaCheckArgs,
    level: Level,
    old: (&LoadedSchema, &Document),
    new: (&LoadedSchema, &Document),
) -> Vec<Diagnostic> {
    let older = [Older { version: 0, document: old.1 }];
    let report = check(new.1, &older, level, args.policy.map_or_default(Policy::from));
    let texts = Texts { new: &new.0.files, old: &[(0, old.0.files.clone())] };
    findings(&report, texts, &Audience::default())
}

/// Checks every schema of the manifest against a revision. The project's other findings are left to `lint`, except for
/// errors.
fn project_against(revision: &str, args: &SchemaCheckArgs, scope: &Scope) -> Result<CheckResult, Failure> {
    let mut project = scope.global.project()?;
    project.diagnostics = project.fatal_errors().cloned().collect();
    let promise = Promise { level: args.level.map(Level::from), policy: args.policy.map(Policy::from) };
    baseline::add_findings(&mut project, revision, promise)?;
    let of_topics = [FEWER_PARTITIONS, SHORTER_RETENTION, RENAMED_WITHOUT_WAS, PREFIX_CHANGED, NO_LONGER_DEPLOYED];
    project.diagnostics.retain(|found| !of_topics.contains(&found.code));
    Ok(CheckResult { sources: project.sources, diagnostics: project.diagnostics, level: None })
}
