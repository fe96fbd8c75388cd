//! `doctor`: checks that an environment can be used from this machine, and says how to fix each problem.

mod toolchain;

use operate::internal::{databases, plan};
use provision::doctor::{Check, CheckStatus};
use provision::internal::diagnose;
use serde_json::json;
use topology::internal::ir::Cluster;

use crate::args::{DoctorArgs, Format};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{interrupt, planning, target};

pub(crate) fn run(args: &DoctorArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let connection = target::connect(&project, environment, &args.endpoints, scope);
    let checks = interrupt::block_on(async {
        let mut checks = match &connection {
            Ok((connection, _)) => {
                Box::pin(diagnose(connection, &plan::declared(&planning::request(&project, topology, environment))))
                    .await
            }
            Err(failure) => {
                // It is normal for a local environment not to be running.
                let check =
                    if matches!(environment.cluster, Cluster::External(_)) { Check::error } else { Check::warning };
                vec![check("connection", failure.problem(), failure.remedy().unwrap_or_default())]
            }
        };
        checks.extend(databases::diagnose(topology, &project.root).await);
        checks.extend(toolchain::check(topology, environment, &project.root).await);
        Ok::<_, Failure>(checks)
    })?;
    let name = environment.name.as_str();
    scope.terminal.result(&match args.format {
        Format::Human => format!("Environment `{name}`\n\n{}", text(&checks)),
        Format::Json => format!("{:#}\n", json!({ "format_version": 1, "environment": name, "checks": checks })),
    });
    Ok(if checks.iter().any(|check| check.status == CheckStatus::Error) {
        ExitStatus::Environment
    } else {
        ExitStatus::Clean
    })
}

fn text(checks: &[Check]) -> String {
    let width = checks.iter().map(|check| check.name.len()).max().unwrap_or(0);
    let indent = " ".repeat("warning  ".len() + width + 2);
    let lines = checks.iter().map(|check| {
        let status = match check.status {
            CheckStatus::Ok => "ok",
            CheckStatus::Warning => "warning",
            CheckStatus::Error => "error",
        };
        let fix = check.fix.as_ref().map(|fix| format!("\nfix: {fix}").replace('\n', &format!("\n{indent}")));
        format!("{status:7}  {:width$}  {}{}\n", check.name, check.detail, fix.unwrap_or_default())
    });
    lines.collect()
}
