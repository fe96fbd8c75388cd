//! `replay` without a beginning: what a processor keeps is made anew from all that is there, beside the running one.

use std::collections::BTreeSet;
use std::panic::resume_unwind;
use std::sync::mpsc;
use std::thread;

use serde_json::{Value, json};
use tokio::sync::mpsc::unbounded_channel;
use topology::Topology;
use topology::ir::{Operation, Service, Stage, Start, TopicId};

use super::progress::Progress;
use super::word::Word;
use crate::args::{Format, ReplayArgs};
use crate::command::Scope;
use crate::command::beside::{Beside, Errand};
use crate::command::offsets::rest;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::plural::counted;
use crate::site::{Group, Site};
use crate::table::Table;

pub(super) fn run(site: &Site, args: &ReplayArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let beside = Beside::of(site, scope, |topology| projection(topology, &args.service))?;
    let (topology, service, is_dry_run) = (beside.topology, beside.service, args.moving.dry_run);
    let group = site.group(&args.service)?;
    let cautions = cautions(topology, service, &cut(&group));
    for caution in &cautions {
        scope.terminal.say(&format!("attention: {caution}"));
    }
    if !is_dry_run {
        site.permit_deletion(scope.terminal)?;
        rest::check(site, &group, args.moving.restart)?;
        let question = format!("Make what `{}` keeps anew all the same?", args.service);
        if !cautions.is_empty() && !args.yes && !scope.terminal.confirm(&question, "`--yes` does not ask")? {
            scope.terminal.say("nothing was changed");
            return Ok(ExitStatus::Clean);
        }
    }
    let tables: Vec<&str> = tables(topology, service).map(|topic| topology[topic].name.as_str()).collect();
    let question = json!({ "tables": tables, "swap": !is_dry_run });
    let (words, heard) = unbounded_channel();
    let helper = beside.helper(Errand::Replay, &question, scope)?.words(heard);
    let word = Word::new(words);
    let (says, mut answers) = mpsc::channel();
    let runtime = interrupt::runtime()?;
    let mut made = Made { topology, service, cautions, topics: Value::Null, replaced: None };
    thread::scope(|threads| {
        let run = beside.run(helper, move |answer| drop(says.send(answer)));
        let running = threads.spawn(|| runtime.block_on(word.attend(run)));
        let mut progress = Progress::new(scope.terminal);
        let mut listen = |made: &mut Made<'_>| listen(&mut answers, &mut progress, made);
        let outcome = match listen(&mut made) {
            Said::Ready => rest::once_ours(site, &args.service, scope.terminal, || word.is_over()).and_then(|group| {
                let Some(group) = group else { return Ok(()) };
                rest::at_rest(site, &group, args.moving.restart, scope.terminal, || {
                    if word.go() {
                        listen(&mut made);
                    }
                    Ok(())
                })
            }),
            Said::All => Ok(()),
        };
        word.end();
        let ended = running.join().unwrap_or_else(|panic| resume_unwind(panic));
        outcome.and(ended)
    })?;
    scope.terminal.result(&match args.moving.format {
        Format::Human => made.text(is_dry_run),
        Format::Json => made.document(is_dry_run),
    });
    Ok(ExitStatus::Clean)
}

/// Up to where a process has told what it does.
enum Said {
    /// It waits for the instances to stop.
    Ready,
    All,
}

fn listen(answers: &mut mpsc::Receiver<Value>, progress: &mut Progress, made: &mut Made<'_>) -> Said {
    while let Ok(answer) = answers.recv() {
        if progress.take(&answer) {
            continue;
        }
        if answer["ready"] == true {
            progress.finish();
            return Said::Ready;
        } else if let Some(count) = answer["replaced"].as_u64() {
            made.replaced = Some(count);
        } else {
            made.topics = answer;
        }
    }
    progress.finish();
    Said::All
}

/// A processor that can be replayed whole.
fn projection<'t>(topology: &'t Topology, name: &str) -> Result<&'t Service, Failure> {
    let Some(service) = topology.services.iter().find(|service| service.name.as_str() == name) else {
        return Err(Failure::usage(format!("the manifest has no service `{name}`"))
            .help("`--from` sends any consumer group back, such as `--from 1h`"));
    };
    if service.is_aggregate() {
        return Err(Failure::usage(format!("`{name}` is an aggregate: it would decide about all commands again"))
            .help(format!("`topology aggregates verify {name}` compares what it keeps with its events")));
    }
    if !service.processor().is_some_and(topology::ir::Processor::has_state) {
        return Err(Failure::usage(format!("`{name}` keeps nothing that could be made anew"))
            .help("`--from` lets it handle records again, such as `--from 1h`"));
    }
    Ok(service)
}

/// The topics that a processor writes and that have a row for each key; those that others write as well are nobody's to judge.
fn tables<'t>(topology: &'t Topology, service: &'t Service) -> impl Iterator<Item = TopicId> + 't {
    let written: BTreeSet<TopicId> = service.writes().map(|topic| topic.value).collect();
    written.into_iter().filter(|topic| topology[*topic].tombstones && !is_shared(topology, service, *topic))
}

fn is_shared(topology: &Topology, service: &Service, topic: TopicId) -> bool {
    let others = topology.services.iter().filter(|other| other.name != service.name);
    others.flat_map(Service::writes).any(|written| written.value == topic)
}

/// The topics whose first records are deleted.
fn cut(group: &Group) -> BTreeSet<&str> {
    let partitions = group.positions.iter().filter(|(_, position)| position.bounds.first > 0);
    partitions.map(|((topic, _), _)| topic.as_str()).collect()
}

/// What will not be as it was, and what follows from that. `cut` are the topics whose first records are deleted.
fn cautions(topology: &Topology, service: &Service, cut: &BTreeSet<&str>) -> Vec<String> {
    let mut cautions = BTreeSet::new();
    for stage in service.processor().iter().flat_map(|processor| &processor.flow) {
        let Some(topic) = stage.operation.source() else { continue };
        let topic = &topology[topic.value];
        let name = topic.name.as_str();
        match stage.operation {
            Operation::Global { .. } => {
                cautions.insert(format!("`{name}` is looked up as it is now, and not as it was"));
            }
            Operation::Source { .. } if topic.tombstones => {
                cautions.insert(format!(
                    "`{name}` is compacted: of the records of a key, only those come again that are left"
                ));
            }
            _ => {}
        }
        if cut.contains(name) {
            cautions
                .insert(format!("the first records of `{name}` are deleted: what they have led to would be missing"));
        }
    }
    for topic in service.writes().filter(|topic| topology[topic.value].tombstones) {
        if is_shared(topology, service, topic.value) {
            let name = &topology[topic.value].name;
            cautions.insert(format!("`{name}` is left out, because others write it too"));
        }
    }
    if service.reading().is_some_and(|reading| reading.start == Start::Latest) {
        let name = &service.name;
        cautions.insert(format!(
            "`{name}` has begun at the end (`start: latest`): it would know what came before that, too"
        ));
    }
    cautions.into_iter().collect()
}

/// What came of it.
struct Made<'t> {
    topology: &'t Topology,
    service: &'t Service,
    cautions: Vec<String>,
    /// How each changelog and table differs, and what was left out.
    topics: Value,
    /// How many rows are others now.
    replaced: Option<u64>,
}

impl Made<'_> {
    fn topics(&self) -> impl Iterator<Item = &Value> {
        self.topics["topics"].as_array().into_iter().flatten()
    }

    /// The stage that has a changelog or a table, and what it does with it.
    fn place(&self, topic: &str) -> Option<(&str, &'static str)> {
        let processor = self.service.processor()?;
        if let Some(own) = self.topology.flow_topics(self.service).iter().find(|own| own.name.as_str() == topic) {
            return Some((processor.stage(own.role.stage()).name.as_str(), "keeps"));
        }
        let writes =
            |stage: &&Stage| stage.operation.sinks().iter().any(|id| self.topology[id.value].name.as_str() == topic);
        let sink = processor.flow.iter().find(writes)?;
        Some((sink.name.as_str(), "writes"))
    }

    fn text(&self, is_dry_run: bool) -> String {
        let mut table = Table::new(&["STAGE", "", "TOPIC", "ROWS", "CHANGED", "ADDED", "REMOVED"]);
        let (mut differing, mut moving) = (0, 0);
        for told in self.topics() {
            let topic = told["topic"].as_str().unwrap_or_default();
            let (stage, verb) = self.place(topic).unwrap_or_default();
            let count = |member: &str| told[member].as_u64().unwrap_or_default();
            let counts = ["rows", "changed", "added", "removed"].map(count);
            differing += counts[1..].iter().sum::<u64>();
            moving += count("moving");
            let names = [stage, verb, topic].map(str::to_owned);
            table.row(names.into_iter().chain(counts.map(|count| count.to_string())).collect());
        }
        let name = &self.service.name;
        let mut text = match (self.replaced, differing) {
            (Some(count), _) => format!("{name} has {} now\n{table}", counted(count, "other row")),
            (None, 0) => format!("{name} keeps what its records come to\n{table}"),
            (None, _) => format!("{name} would have {}\n{table}", counted(differing, "other row")),
        };
        if moving > 0 && is_dry_run {
            text += &format!("{} changed all the time and could not be compared\n", counted(moving, "row"));
        }
        match self.topics["left_out"].as_u64() {
            None | Some(0) => text,
            Some(count) => text + &format!("skipped {}\n", counted(count, "failed record")),
        }
    }

    fn document(&self, is_dry_run: bool) -> String {
        let topics = self.topics().map(|told| {
            let (stage, verb) = self.place(told["topic"].as_str().unwrap_or_default()).unwrap_or_default();
            let mut topic = told.clone();
            topic["stage"] = stage.into();
            topic["role"] = if verb == "keeps" { "changelog" } else { "table" }.into();
            topic
        });
        let document = json!({
            "format_version": 1,
            "processor": self.service.name.as_str(),
            "dry_run": is_dry_run,
            "cautions": self.cautions,
            "topics": topics.collect::<Vec<_>>(),
            "left_out": self.topics["left_out"],
            "replaced": self.replaced,
        });
        format!("{document:#}\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn says_before_it_begins_what_will_not_be_as_it_was() {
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
        let topology = topology::load("topology.yaml", manifest, &read).topology.expect("it can be understood");
        let report = projection(&topology, "report").expect("it keeps something");
        let told = cautions(&topology, report, &BTreeSet::from(["sales", "counts"]));
        assert_eq!(
            told,
            [
                "`names` is looked up as it is now, and not as it was",
                "`prices` is compacted: of the records of a key, only those come again that are left",
                "`report` has begun at the end (`start: latest`): it would know what came before that, too",
                "`totals` is left out, because others write it too",
                "the first records of `sales` are deleted: what they have led to would be missing",
            ]
        );
        let own: Vec<&str> = tables(&topology, report).map(|topic| topology[topic].name.as_str()).collect();
        assert_eq!(own, ["counts"]);
    }
}
