//! `processors describe`: the internal topics of a processor, and its watermarks.

use serde_json::json;
use topology::ir::{FlowRole, FlowTopic};

use super::Keeper;
use super::watermarks::{self, Watermark};
use crate::args::{FlowFormat, ProcessorsDescribeArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::site::Site;
use crate::table::Table;

/// A topic that a processor has for itself, as the cluster has it.
struct Own {
    topic: String,
    role: FlowRole,
    stage: String,
    /// How many partitions it has; none if the cluster does not have it yet.
    partitions: Option<usize>,
    records: i64,
}

pub(crate) fn run(args: &ProcessorsDescribeArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let keeper = Keeper::find(&site, &args.processor)?;
    let own = own(&site, &keeper)?;
    let watermarks = || watermarks::observe(&site, &keeper, args, scope);
    scope.terminal.result(&match args.format {
        FlowFormat::Json => document(&keeper, &own, &watermarks()?),
        FlowFormat::Human => text(&keeper, &own) + &watermarks::text(&watermarks()?),
        FlowFormat::Mermaid => picture(&keeper, &own),
    });
    Ok(ExitStatus::Clean)
}

fn own(site: &Site, keeper: &Keeper<'_>) -> Result<Vec<Own>, Failure> {
    let Some(processor) = keeper.service.processor() else { return Ok(Vec::new()) };
    let found = keeper.topics.iter().map(|topic| {
        let numbers = site.client.of(topic.name.as_str())?;
        let partitions: Vec<_> = numbers.iter().flatten().map(|number| (topic.name.to_string(), *number)).collect();
        let bounds = site.client.bounds(&partitions)?;
        Ok(Own {
            topic: topic.name.to_string(),
            role: topic.role,
            stage: processor.stage(topic.role.stage()).name.to_string(),
            partitions: numbers.map(|numbers| numbers.len()),
            records: bounds.values().map(|bounds| bounds.end - bounds.first).sum(),
        })
    });
    found.collect()
}

fn text(keeper: &Keeper<'_>, own: &[Own]) -> String {
    let name = &keeper.service.name;
    if own.is_empty() {
        return format!("{name} keeps nothing and has no topics for itself\n");
    }
    let mut table = Table::new(&["STAGE", "", "TOPIC", "PARTITIONS", "OFFSETS"]);
    for one in own {
        let partitions = one.partitions.map_or_else(|| "missing".to_owned(), |count| count.to_string());
        table.row(vec![
            one.stage.clone(),
            verb(one.role).to_owned(),
            one.topic.clone(),
            partitions,
            one.records.to_string(),
        ]);
    }
    table.to_string()
}

fn document(keeper: &Keeper<'_>, own: &[Own], watermarks: &[Watermark]) -> String {
    let topics = own.iter().map(|one| {
        json!({
            "topic": one.topic, "stage": one.stage, "role": word(one.role),
            "partitions": one.partitions, "offsets": one.records,
        })
    });
    let topics: Vec<_> = topics.collect();
    let document = json!({ "format_version": 1, "processor": keeper.service.name.as_str(), "topics": topics, "watermarks": watermarks });
    format!("{document:#}\n")
}

/// The flow with the sizes of its own topics.
fn picture(keeper: &Keeper<'_>, own: &[Own]) -> String {
    let about = |topic: &FlowTopic| {
        let found = own.iter().find(|one| one.topic == topic.name.as_str());
        match found.and_then(|one| Some((one.partitions?, one.records))) {
            Some((partitions, records)) => format!("{partitions} partitions, {records} offsets"),
            None => "missing".to_owned(),
        }
    };
    topology::graph::flow(keeper.topology, keeper.service, about).map(|graph| graph.mermaid()).unwrap_or_default()
}

/// What a stage does with a topic, for people.
fn verb(role: FlowRole) -> &'static str {
    match role {
        FlowRole::Changelog(_) | FlowRole::References(_) => "keeps",
        FlowRole::Repartition(_) => "hands on",
        FlowRole::Questions(_) => "asks",
        FlowRole::Answers(_) => "answers",
    }
}

/// The same, for scripts.
fn word(role: FlowRole) -> &'static str {
    match role {
        FlowRole::Changelog(_) | FlowRole::References(_) => "changelog",
        FlowRole::Repartition(_) => "repartition",
        FlowRole::Questions(_) => "questions",
        FlowRole::Answers(_) => "answers",
    }
}
