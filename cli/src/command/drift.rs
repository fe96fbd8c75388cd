//! `drift`: shows what has changed on a cluster since the manifest was applied.

use operate::internal::{connect, plan};

use crate::args::{DriftArgs, Format};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{planning, unresponsive};

pub(crate) fn run(args: &DriftArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let connection = connect::connection(&project, environment, args.endpoints.overrides())?;
    let desired = plan::declared(&planning::request(&project, topology, environment)).claimed_by(topology);
    let drift = unresponsive::block_on(&connection, scope.terminal, async {
        let Some(names) = &args.accept else {
            return provision::drift(&connection, &desired).await.map_err(Failure::from);
        };
        let acceptance = provision::drift::accept(&connection, &desired, &names.iter().cloned().collect()).await?;
        if let Some(name) = acceptance.unknown.first() {
            return Err(Failure::usage(format!(
                "nothing was accepted: this manifest owns no topic or subject `{name}`"
            ))
            .help("use the name that `topology drift` prints"));
        }
        scope.terminal.report(&acceptance.to_text(false));
        Ok(acceptance.remaining)
    })?;
    scope.terminal.result(&match args.format {
        Format::Human => drift.to_text(scope.terminal.color_stdout),
        Format::Json => {
            let document = serde_json::to_string_pretty(&drift);
            document.map_err(|error| Failure::environment("the drift report could not be written").because(&error))?
                + "\n"
        }
    });
    if args.detailed_exitcode && !drift.changes.is_empty() {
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
