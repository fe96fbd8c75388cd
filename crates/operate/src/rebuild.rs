//! Rebuilds the state of a processor from its source topics, while its instances keep running.
//!
//! A separate process reprocesses every record and compares the result with the current state. Once it has caught up,
//! the instances are stopped briefly, and the process replaces the rows that differ.

pub(crate) mod backfill;
pub(crate) mod confirmation;
mod handshake;
mod recreated_sources;

use std::collections::BTreeSet;
use std::panic::resume_unwind;
use std::sync::mpsc;
use std::thread;

use codec::admin::internal::{CheckedMessage, CheckedRequest};
use codec::admin::{ReplayMessage, ReplayOutput, ReplayRequest, Reply, TopicDiff};
use launch::folder::Project as StateFolder;
use serde::Serialize;
use tokio::sync::mpsc::unbounded_channel;
use topology::internal::compatibility::BackfillScope;
use topology::internal::ir::{Service, Stage, Topology};

use self::confirmation::Confirmation;
use self::handshake::Handshake;
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::operations::program::{Progress, ServiceProgram};
use crate::pause::{self, ChangeOptions};
use crate::savepoint::{self, Drained};
use crate::{FORMAT_VERSION, interrupt};

/// A rebuild that has not started yet.
#[derive(Debug)]
pub struct Rebuild<'a> {
    context: &'a ClusterContext,
    group: Group,
    confirmation: Option<&'a dyn Confirmation>,
    /// Set for a backfill.
    scope: Option<&'a BackfillScope<'a>>,
    /// The processor.
    pub service: &'a Service,
    /// The reasons why the rebuilt state may differ from the current one.
    pub warnings: Vec<String>,
    /// Whether records that fail are skipped, regardless of `on_error`. Default: false.
    pub skip_failed: bool,
}

/// The report of a rebuild.
#[derive(Debug, Default, Serialize)]
pub struct RebuildReport {
    format_version: u32,
    /// The processor.
    pub processor: String,
    /// Whether the state was only compared.
    pub dry_run: bool,
    cautions: Vec<String>,
    /// The differences in each changelog and output table.
    pub topics: Vec<TopicReport>,
    /// An alias of `skipped`.
    left_out: Option<u64>,
    /// The number of replaced rows, if the state was replaced.
    pub replaced: Option<u64>,
    /// The number of records that failed and were skipped.
    pub skipped: Option<u64>,
    /// The reasons why the flow cannot continue with the current state, even if no row differs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refusals: Vec<String>,
    /// The results that replacing the state loses, repeats or may make wrong, as found by the comparison.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<String>,
    /// The losses that the comparison can neither confirm nor rule out. They need no confirmation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<String>,
    /// The effects of the replaced rows on other processors.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub downstream: Vec<String>,
    /// See [`CheckedMessage::is_deployed`].
    #[serde(skip)]
    is_deployed: Option<bool>,
}

/// How the rebuilt rows of a topic differ from the current ones.
#[derive(Debug, Serialize)]
pub struct TopicReport {
    /// The topic and its row counts.
    #[serde(flatten)]
    pub diff: TopicDiff,
    /// The stage that writes the topic.
    pub stage: String,
    /// `changelog` or `table`.
    pub role: &'static str,
}

impl<'a> Rebuild<'a> {
    /// Prepares the rebuild of a stateful processor.
    pub fn plan(context: &'a ClusterContext, topology: &'a Topology, name: &str) -> Result<Self, Failure> {
        let (service, group) = (stateful_processor(topology, name)?, context.group(name)?);
        let mut warnings = warnings(topology, service, &truncated(&group));
        let recreated = recreated_sources::find(context, topology, service)?;
        warnings.extend(recreated.iter().map(|topic| codec::source_ids::replay_warning(topic)));
        Ok(Self { context, group, confirmation: None, scope: None, service, warnings, skip_failed: false })
    }

    /// Fails if the final swap would have to stop instances of `topology up`, and `options` does not allow that.
    pub fn check(&self, options: ChangeOptions<'_>) -> Result<(), Failure> {
        if options.restart { Ok(()) } else { pause::require_no_supervised_members(self.context, &self.group) }
    }

    /// Runs the rebuild. `progress` receives `None` whenever the process pauses or exits.
    pub fn run(
        self,
        program: &ServiceProgram<'_>,
        options: ChangeOptions<'_>,
        mut progress: impl FnMut(Option<Progress>) + Send,
    ) -> Result<RebuildReport, Failure> {
        let (context, topology, name) = (self.context, program.topology, self.service.name.as_str());
        let scope = self.scope;
        let tables = scope.map_or_else(|| topology.rebuilt_tables(self.service), BackfillScope::tables);
        let tables = tables.into_iter().map(str::to_owned).collect();
        let confirmation = self.confirmation;
        let request = ReplayRequest { tables, swap: !options.dry_run };
        let request = CheckedRequest {
            request,
            confirms_losses: confirmation.is_some(),
            skip_failed: self.skip_failed,
            backfill: scope.map(BackfillScope::request),
        };
        let process = program.admin_process(&context.connection, request);
        // The process needs a state directory to spill to, because the rebuilt state may not fit in memory.
        let state = StateFolder::new(program.root).environment(program.environment.name.as_str()).state();
        let (stdin, input) = unbounded_channel();
        let process = process.env("TOPOLOGY_STATE_DIR", &state).env("TOPOLOGY_STATE_FOLDER", &state).words(input);
        let (handshake, (sender, replies), runtime) = (Handshake::new(stdin), mpsc::channel(), interrupt::runtime()?);
        let mut report = RebuildReport {
            format_version: FORMAT_VERSION,
            processor: name.to_owned(),
            dry_run: options.dry_run,
            cautions: self.warnings,
            ..RebuildReport::default()
        };
        thread::scope(|threads| {
            let run = program.wait::<CheckedMessage>(process, move |reply| drop(sender.send(reply)));
            let running = threads.spawn(|| runtime.block_on(handshake.supervise(run)));
            let report = &mut report;
            let is_cancelled = || handshake.is_closed();
            let mut receive = move || {
                let is_ready = replies.iter().any(|reply| match reply {
                    Reply::Progress(current) => {
                        progress(Some(current));
                        false
                    }
                    Reply::Output(output) => {
                        confirmation::announce(&output, options.observer);
                        report.update(output, program)
                    }
                });
                progress(None);
                (
                    is_ready && report.is_accepted(confirmation, &is_cancelled),
                    report.replaced.is_some(),
                    report.is_deployed,
                )
            };
            let mut swap = || {
                let (is_ready, _, is_deployed) = receive();
                if !is_ready {
                    return Ok(());
                }
                if scope.is_some() {
                    // An earlier runtime ignores the scope, and would replace all state.
                    let is_deployed = is_deployed.ok_or_else(|| {
                        Failure::usage(format!("the runtime of `{name}` cannot backfill"))
                            .help("upgrade it to this release")
                    })?;
                    let replace = || (handshake.confirm() && receive().1).then_some(is_deployed);
                    return backfill::swap((context, program), options, replace);
                }
                let savepoint = if needs_savepoint(topology, program.service) {
                    savepoint::drain(context, name, options.observer)?
                } else {
                    Drained::default()
                };
                let group = pause::wait_for_external_members(context, name, options.observer, || handshake.is_closed());
                let Some(group) = group? else { return Ok(()) };
                pause::while_replacing_state(context, (&group, program.executable), options, || {
                    drop(savepoint);
                    if !handshake.confirm() {
                        return Ok(false);
                    }
                    let (_, is_replaced, _) = receive();
                    Ok(is_replaced)
                })
            };
            let swapped = swap();
            handshake.close();
            swapped.and(running.join().unwrap_or_else(|panic| resume_unwind(panic)))
        })?;
        Ok(report)
    }
}

impl RebuildReport {
    /// Adds a message to the report. Returns true if the process is now waiting for the instances to stop.
    fn update(&mut self, message: CheckedMessage, program: &ServiceProgram<'_>) -> bool {
        let CheckedMessage { message: ReplayMessage { output, refusals }, losses, risks, downstream, is_deployed } =
            message;
        match output {
            ReplayOutput::Ready { ready } => return ready,
            ReplayOutput::Replaced { replaced } => self.replaced = Some(replaced),
            ReplayOutput::Compared { topics, skipped } => {
                self.refusals = refusals;
                self.losses = losses;
                self.risks = risks;
                self.downstream = downstream;
                self.is_deployed = is_deployed;
                let describe = |diff: TopicDiff| {
                    let (stage, role) = writer(program.topology, program.service, &diff.topic).unwrap_or(("", "table"));
                    TopicReport { diff, stage: stage.to_owned(), role }
                };
                self.topics = topics.into_iter().map(describe).collect();
                (self.skipped, self.left_out) = (Some(skipped), Some(skipped));
            }
        }
        false
    }
}

/// Whether records in internal topics can have results for a topic that a rebuild does not write.
fn needs_savepoint(topology: &Topology, service: &Service) -> bool {
    let tables = topology.rebuilt_tables(service);
    topology.flow_topics(service).iter().any(|topic| !topic.role.is_changelog())
        && service.writes().any(|topic| !tables.contains(&topology[topic.value].name.as_str()))
}

/// The stage that writes a topic, and whether the topic is its `changelog` or an output `table`.
fn writer<'t>(topology: &Topology, service: &'t Service, topic: &str) -> Option<(&'t str, &'static str)> {
    let processor = service.processor()?;
    if let Some(internal) = topology.flow_topics(service).iter().find(|internal| internal.name.as_str() == topic) {
        return Some((processor.stage(internal.role.stage()).name.as_str(), "changelog"));
    }
    let writes = |stage: &&Stage| stage.operation.sinks().iter().any(|id| topology[id.value].name.as_str() == topic);
    Some((processor.flow.iter().find(writes)?.name.as_str(), "table"))
}

fn stateful_processor<'t>(topology: &'t Topology, name: &str) -> Result<&'t Service, Failure> {
    crate::operations::context::require_in_environment(topology, name)?;
    let Some(service) = topology.services.iter().find(|service| service.name.as_str() == name) else {
        return Err(Failure::usage(format!("the manifest has no service `{name}`"))
            .help("to rewind any consumer group, pass `--from`, such as `--from 1h`"));
    };
    if service.is_aggregate() {
        return Err(Failure::usage(format!("`{name}` is an aggregate: replaying would execute every command again"))
            .help(format!("`topology aggregates verify {name}` compares its state with its events")));
    }
    if !service.processor().is_some_and(topology::internal::ir::Processor::has_state) {
        return Err(Failure::usage(format!("`{name}` is stateless, so it has no state to rebuild"))
            .help("to reprocess records, pass `--from`, such as `--from 1h`"));
    }
    Ok(service)
}

fn truncated(group: &Group) -> BTreeSet<&str> {
    let partitions = group.positions.iter().filter(|(_, position)| position.bounds.first > 0);
    partitions.map(|((topic, _), _)| topic.as_str()).collect()
}

/// The reasons why the rebuilt state may differ. `truncated` are the topics whose earliest records have been deleted.
fn warnings(topology: &Topology, service: &Service, truncated: &BTreeSet<&str>) -> Vec<String> {
    let mut warnings = topology.rebuild_warnings(service);
    let sources = service.reads().map(|topic| topology[topic.value].name.as_str());
    for name in sources.filter(|name| truncated.contains(name)) {
        warnings
            .insert(format!("the earliest records of `{name}` were deleted: the rebuilt state will not include them"));
    }
    warnings.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warns_where_the_rebuilt_state_may_differ() {
        let manifest = "\
topology: shop
version: 1
topics:
  sales:  { key: string, value: long }
  prices: { key: string, value: long, cleanup: compact }
  names:  { key: string, value: string, cleanup: compact }
  counts: { key: string, value: long, cleanup: compact }
  totals: { key: string, value: long, cleanup: compact }
producers: { checkout: { topics: [sales, prices, names, totals] } }
processors:
  report:
    start: latest
    flow:
      sales:  { source: sales }
      prices: { source: prices }
      all:    { merge: [sales, prices] }
      names:  { global: names }
      named:  { from: all, join: names, map: event, into: long }
      count:  { from: named, aggregate: count(), into: long }
      out:    { from: count, sink: counts }
      more:   { from: count, sink: totals }
";
        let read = |_: &str| Err(std::io::Error::other("there are no other files"));
        let topology =
            topology::internal::load::load("topology.yaml", manifest, &read).topology.expect("the manifest is valid");
        let report = stateful_processor(&topology, "report").expect("it is stateful");
        let found = warnings(&topology, report, &BTreeSet::from(["sales", "counts"]));
        assert_eq!(
            found,
            [
                "`names` is a global table: lookups use its current rows, not the historical ones",
                "`prices` is compacted: records removed by compaction are not replayed",
                "`report` has `start: latest`: the rebuilt state will also include earlier records",
                "`totals` is not rebuilt, because another service also writes it",
                "the earliest records of `sales` were deleted: the rebuilt state will not include them",
            ]
        );
        assert_eq!(topology.rebuilt_tables(report), ["counts"]);
    }
}
