//! `aggregates rebuild`: what is kept of aggregates is made anew from their events.

use serde_json::{Value, json};

use super::{find, site};
use crate::args::AggregatesRebuildArgs;
use crate::command::Scope;
use crate::command::beside::{Beside, Errand};
use crate::command::offsets::rest::at_rest;
use crate::exit::ExitStatus;
use crate::failure::Failure;

pub(crate) fn run(args: &AggregatesRebuildArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = site(scope, &args.endpoints, &args.aggregate)?;
    site.permit_deletion(scope.terminal)?;
    if let Some(topology) = site.topology() {
        // The service would wait for a missing changelog.
        for topic in topology.flow_topics(find(topology, &args.aggregate)?) {
            site.partitions(topic.name.as_str()).map_err(|failure| failure.help("run `topology apply` first"))?;
        }
    }
    let beside = Beside::of(&site, scope, |topology| find(topology, &args.aggregate))?;
    let group = site.group(&args.aggregate)?;
    let sum = at_rest(&site, &group, args.restart, scope.terminal, || {
        let mut sum = Value::Null;
        beside.ask(Errand::History, &json!({ "rebuild": true }), scope, |answer| sum = answer)?;
        Ok(sum)
    })?;
    scope.terminal.say(&format!("made {} anew from {} events", sum["aggregates"], sum["events"]));
    Ok(ExitStatus::Clean)
}
