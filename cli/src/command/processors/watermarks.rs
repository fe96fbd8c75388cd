//! Collects the watermarks of a running processor from `/ready` of its instances.
//!
//! Each instance reports only the partitions that it owns, so all of them are asked.

use std::time::Duration;

use operate::context::ClusterContext;
use operate::local;
use records::moment;
use serde::{Deserialize, Serialize};
use ureq::Agent;

use super::DeclaredProcessor;
use crate::args::ProcessorsDescribeArgs;
use crate::command::Scope;
use crate::failure::Failure;
use crate::project;
use crate::render::record::harmless;
use crate::table::Table;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// How far event time has advanced for one partition of a stage.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct Watermark {
    stage: String,
    partition: i32,
    /// In milliseconds since 1970; none until every input has one.
    #[serde(rename = "watermark")]
    time: Option<i64>,
    held_by: Option<InputPartition>,
    /// The address of the instance that has reported it.
    #[serde(skip_deserializing)]
    instance: String,
}

#[derive(Debug, Deserialize, Serialize)]
struct InputPartition {
    topic: String,
    partition: i32,
}

/// The answer of `/ready`, as far as it is needed here.
#[derive(Deserialize)]
struct Readiness {
    ready: bool,
    #[serde(default)]
    reasons: Vec<String>,
    #[serde(default)]
    watermarks: Vec<Watermark>,
}

/// The watermarks that instances report, in the order of the flow. Says on stderr why any may be missing.
pub(super) fn observe(
    context: &ClusterContext,
    declared: &DeclaredProcessor<'_>,
    args: &ProcessorsDescribeArgs,
    scope: &Scope,
) -> Result<Vec<Watermark>, Failure> {
    let Some(processor) = declared.service.processor() else { return Ok(Vec::new()) };
    let addresses = if args.at.is_empty() { supervised(context, declared, args, scope)? } else { args.at.clone() };
    if addresses.is_empty() && processor.has_state() {
        scope.terminal.say(
            "no watermarks: `up` runs no instance on this cluster; pass `--at HOST:PORT` to query another instance",
        );
    }
    let mut watermarks = Vec::new();
    for address in addresses {
        match ask(&address) {
            Ok(answer) => {
                if !answer.ready {
                    let reasons = harmless(&answer.reasons.join("; "));
                    scope.terminal.say(&format!("the instance at {address} is not ready: {reasons}"));
                }
                watermarks
                    .extend(answer.watermarks.into_iter().map(|it| Watermark { instance: address.clone(), ..it }));
            }
            // An instance that `up` has just started has not opened its port yet.
            Err(_) if args.at.is_empty() => {
                scope
                    .terminal
                    .say(&format!("the instance at {address} does not answer, so its watermarks are missing"));
            }
            Err(error) => {
                return Err(Failure::world(format!("no instance of `{}` answers at {address}", args.processor))
                    .because(&error)
                    .help("pass the address that the instance has in TOPOLOGY_HTTP_LISTEN"));
            }
        }
    }
    let position = |name: &str| processor.flow.iter().position(|stage| stage.name.as_str() == name);
    watermarks.sort_by_key(|watermark| (position(&watermark.stage), watermark.partition));
    Ok(watermarks)
}

/// The instances that `up` runs, unless the command is about another cluster than theirs.
fn supervised(
    context: &ClusterContext,
    declared: &DeclaredProcessor<'_>,
    args: &ProcessorsDescribeArgs,
    scope: &Scope,
) -> Result<Vec<String>, Failure> {
    let Some(folder) = context.folder.as_ref().filter(|_| args.endpoints.bootstrap_servers.is_none()) else {
        return Ok(Vec::new());
    };
    let environment = project::environment(declared.topology, &scope.global)?;
    let state = local::state(folder)?;
    let state = state.filter(|state| state.environment == environment.name.as_str());
    Ok(state.map(|state| local::addresses(&state, &args.processor)).unwrap_or_default())
}

fn ask(address: &str) -> Result<Readiness, ureq::Error> {
    // An instance that is not ready answers with status 503 and the same document.
    let config = Agent::config_builder().http_status_as_error(false).proxy(None).timeout_global(Some(REQUEST_TIMEOUT));
    Agent::from(config.build()).get(format!("http://{address}/ready")).call()?.body_mut().read_json()
}

/// A table that follows other output; nothing without watermarks.
pub(super) fn text(watermarks: &[Watermark]) -> String {
    if watermarks.is_empty() {
        return String::new();
    }
    let mut table = Table::new(&["STAGE", "PARTITION", "WATERMARK", "HELD BY", "INSTANCE"]);
    for watermark in watermarks {
        let held_by =
            watermark.held_by.as_ref().map(|input| format!("{}[{}]", harmless(&input.topic), input.partition));
        table.row(vec![
            harmless(&watermark.stage),
            watermark.partition.to_string(),
            watermark.time.map_or_else(|| "none yet".to_owned(), moment::text),
            held_by.unwrap_or_else(|| "-".to_owned()),
            watermark.instance.clone(),
        ]);
    }
    format!("\n{table}")
}
