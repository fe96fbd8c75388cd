//! `connectors schemas`: writes the JSON Schemas of captured tables from their databases.

use operate::internal::databases::schemas::{self, SchemaReport};

use crate::args::ConnectorsSchemasArgs;
use crate::command::Scope;
use crate::failure::{Failure, FailureKind};
use crate::{interrupt, reports};

pub(super) fn run(args: &ConnectorsSchemasArgs, scope: &Scope) -> Result<(), Failure> {
    let project = scope.global.project()?;
    // Lint errors are tolerated, because flows have some until the files exist.
    let topology = project.topology.as_ref().map_or_else(|| project.checked(scope.terminal), Ok)?;
    scope.global.environment(topology)?;
    let report = match interrupt::block_on(schemas::compare(topology, &project.root, args.connector.as_deref())) {
        // A lint error may be the reason why the connector is missing.
        Err(failure) if failure.kind() == FailureKind::Usage => {
            return project.checked(scope.terminal).and(Err(failure));
        }
        compared => compared?,
    };
    if !args.check {
        report.write(&project.root)?;
    }
    let verbs = if args.check { ["missing", "outdated"] } else { ["created", "updated"] };
    reports::print(&report, |report| text(report, verbs), args.format, scope.terminal);
    if args.check && !report.files.is_empty() {
        return Err(Failure::findings("the schema files do not match the tables")
            .help("run `topology connectors schemas` and commit the result"));
    }
    Ok(())
}

fn text(report: &SchemaReport, [new, changed]: [&str; 2]) -> String {
    let lines = report.files.iter().map(|file| match file.changes.as_slice() {
        [] => format!("{new} {}\n", file.path),
        changes => format!("{changed} {}: {}\n", file.path, changes.join(", ")),
    });
    let unchanged = report.files.is_empty().then(|| format!("{} schema files are up to date\n", report.unchanged));
    lines.chain(unchanged).chain(report.database_findings.iter().map(ToString::to_string)).collect()
}
