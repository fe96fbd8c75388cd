//! `lint`: checks the manifest, its schemas and its tests; with `--against`, also compatibility with a git revision.

use serde_json::{Map, Value, json};
use topology::fix::Change;
use topology::internal::compatibility::Promise;
use topology::internal::ir::Topology;
use topology::internal::with_levels;
use topology::yaml::Document;

use crate::args::{Emit, LintArgs, LintFormat};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::{OnDisk, Project};
use crate::render::{Summary, github, json, sarif};
use crate::terminal::{Terminal, Verbosity};
use crate::{baseline, disk};

pub(crate) fn run(args: &LintArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let mut project = scope.global.project()?;
    if args.fix {
        fix(&project, scope.terminal)?;
        project = scope.global.project()?;
    }
    if let Some(revision) = &args.against {
        baseline::add_package_findings(&mut project, revision)
            .and_then(|()| baseline::add_findings(&mut project, revision, Promise::default()))
            .inspect_err(|_| scope.terminal.findings(&project.sources, &project.diagnostics))?;
    }
    // Without the schema of a table, every row in a test would be a further error.
    let lacks_types =
        project.has_errors() && project.diagnostics.iter().any(|it| it.code == "connector::untyped-table");
    if let Some(topology) = project.topology.as_ref().filter(|_| !lacks_types) {
        project
            .diagnostics
            .extend(with_levels(topology, operate::internal::testing::validate(&topology.with_environment(None))?));
        project.diagnostics.sort_by_key(|finding| finding.labels.first().map(|label| label.location));
    }
    if let Some(topology) = project.topology.as_ref().filter(|_| !project.has_errors()) {
        // All environments are checked, but an unknown `--env` is still a usage error. With errors in the manifest, the
        // environment may exist but have failed to load.
        scope.global.environment(topology)?;
    }
    if let Some(what) = args.emit {
        return emit(what, &mut project, args, scope);
    }
    args.warnings.apply(&mut project.diagnostics);
    let (sources, diagnostics) = (&project.sources, project.diagnostics.as_slice());
    let terminal = scope.terminal;
    match args.format {
        LintFormat::Human => {
            let mut shown = diagnostics.to_vec();
            let against = args.against.as_ref().filter(|_| terminal.verbosity < Verbosity::Verbose);
            let omitted = against.and_then(|revision| baseline::omit_old_findings(&project, revision, &mut shown));
            terminal.findings(sources, &shown);
            if let Some(sentence) = omitted {
                terminal.info(&sentence);
            }
            terminal.info(&Summary::of(diagnostics).to_string());
        }
        LintFormat::Json => terminal.result(&format!("{:#}\n", json::render(sources, diagnostics))),
        LintFormat::Sarif => {
            let rules: Vec<_> = topology::explain::rules().collect();
            terminal.result(&format!("{:#}\n", sarif::render(sources, diagnostics, &rules)));
        }
        LintFormat::Github => terminal.result(&github::render(sources, diagnostics)),
    }
    Ok(if project.has_errors() { ExitStatus::Findings } else { ExitStatus::Clean })
}

/// Writes the safe fixes, one file at a time, and prints each.
fn fix(project: &Project, terminal: Terminal) -> Result<(), Failure> {
    let fixed = topology::fix::fix(&project.manifest.to_string_lossy(), &OnDisk(&project.root))
        .map_err(|error| Failure::environment("the manifest could not be read").because(&error))?;
    for (path, file) in &fixed {
        disk::rewrite(&project.root.join(path), &file.text).map_err(|error| {
            Failure::environment(format!("`{path}` could not be fixed, and is unchanged"))
                .because(&error)
                .help("make the file and its directory writable, and run the command again")
        })?;
        for Change { line, old, new } in &file.changes {
            let change = if new == " " { format!("{old:?} with a space") } else { format!("`{old}` with `{new}`") };
            terminal.step("Fixed", &format!("{path}:{line}: replaced {change}"));
        }
    }
    Ok(())
}

/// Prints the effective values or the stages of queries to stdout, and the findings to stderr. The values are printed
/// despite policy violations, because they help to explain those violations.
fn emit(what: Emit, project: &mut Project, args: &LintArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let effective = || topology.resolved(environment, &project.sources);
    let text = match (args.format, what) {
        (LintFormat::Human, Emit::Resolved) => effective().to_yaml(),
        (LintFormat::Human, Emit::Stages) => Document::new(stages_of_queries(topology)).to_string(),
        (LintFormat::Json, Emit::Resolved) => format!("{:#}\n", json!(effective())),
        (LintFormat::Json, Emit::Stages) => format!("{:#}\n", stages_of_queries(topology)),
        (LintFormat::Sarif | LintFormat::Github, _) => {
            return Err(
                Failure::usage("`--emit` prints only YAML or JSON").help("use `--format json`, or omit `--format`")
            );
        }
    };
    args.warnings.apply(&mut project.diagnostics);
    scope.terminal.findings(&project.sources, &project.diagnostics);
    scope.terminal.result(&text);
    Ok(if project.has_errors() { ExitStatus::Findings } else { ExitStatus::Clean })
}

/// The stages of all queries, in the structure of a manifest.
fn stages_of_queries(topology: &Topology) -> Value {
    let with_queries = topology.processors().filter(|(_, processor)| !processor.queries.is_empty());
    let processors = with_queries.map(|(service, processor)| {
        let stages = processor.queries.iter().flat_map(|query| query.stages.clone());
        (
            service.name.to_string(),
            json!({ "flow": stages.map(|(name, keys)| (name, keys.into())).collect::<Map<_, _>>() }),
        )
    });
    json!({ "processors": processors.collect::<Map<_, _>>() })
}
