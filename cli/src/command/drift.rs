//! `drift`: shows what has changed on a cluster since the manifest was applied.

use operate::internal::databases::{self, DatabaseFinding};
use operate::internal::{connect, plan};
use serde_json::json;

use crate::args::{DriftArgs, Format};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{interrupt, planning, reports, unresponsive};

pub(crate) fn run(args: &DriftArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let connection = connect::connection(&project, environment, args.endpoints.overrides())?;
    let desired = plan::declared(&planning::request(&project, topology, environment)).claimed_by(topology);
    let drift = unresponsive::block_on(&connection, scope.terminal, async {
        let Some(names) = &args.accept else {
            return provision::internal::drift(&connection, &desired).await.map_err(Failure::from);
        };
        let acceptance = provision::internal::accept(&connection, &desired, &names.iter().cloned().collect()).await?;
        if let Some(name) = acceptance.unknown.first() {
            return Err(Failure::usage(format!(
                "nothing was accepted: this manifest owns no topic or subject `{name}`"
            ))
            .help("use the name that `topology drift` prints"));
        }
        scope.terminal.report(&acceptance.to_text(false));
        Ok(acceptance.remaining)
    })?;
    let findings = interrupt::block_on(async { Ok(databases::findings(topology, &project.root, None).await) })?;
    let has_errors = findings.iter().any(DatabaseFinding::is_error);
    let of_databases: String = findings.iter().map(ToString::to_string).collect();
    scope.terminal.result(&match args.format {
        Format::Human if has_errors && drift.changes.is_empty() && drift.unreadable.is_empty() => {
            format!(
                "Drift: the cluster is as last applied, but a database does not match the manifest.\n{of_databases}"
            )
        }
        Format::Human => drift.to_text(scope.terminal.color_stdout) + &of_databases,
        Format::Json => {
            let mut document = json!(drift);
            if !findings.is_empty() {
                document["database_findings"] = json!(findings);
            }
            reports::json(&document)
        }
    });
    if args.detailed_exitcode && (!drift.changes.is_empty() || has_errors) {
        return Ok(ExitStatus::Changes);
    }
    if drift.unreadable.iter().any(|unreadable| !unreadable.partial) {
        return Err(planning::incomplete("the drift check"));
    }
    if args.strict && !drift.unreadable.is_empty() {
        return Err(Failure::environment("the drift check is incomplete: some resources were only partly compared")
            .help("follow the advice for each resource that is marked with `?`"));
    }
    Ok(ExitStatus::Clean)
}
