//! `processors describe`: the internal topics of a processor, and its watermarks.

use operate::context::ClusterContext;
use serde_json::json;
use topology::ir::{FlowRole, FlowTopic};

use super::DeclaredProcessor;
use super::watermarks::{self, Watermark};
use crate::args::{FlowFormat, ProcessorsDescribeArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::session::Session;
use crate::table::Table;

/// An internal topic of a processor, and its size.
struct InternalTopic {
    topic: String,
    role: FlowRole,
    stage: String,
    /// The number of partitions; `None` if the topic does not exist yet.
    partitions: Option<usize>,
    records: i64,
}

pub(crate) fn run(args: &ProcessorsDescribeArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let declared = DeclaredProcessor::find(&context, &args.processor)?;
    let internal = internal(&context, &declared)?;
    let watermarks = || watermarks::observe(&context, &declared, args, scope);
    scope.terminal.result(&match args.format {
        FlowFormat::Json => document(&declared, &internal, &watermarks()?),
        FlowFormat::Human => text(&declared, &internal) + &watermarks::text(&watermarks()?),
        FlowFormat::Mermaid => diagram(&declared, &internal),
    });
    Ok(ExitStatus::Clean)
}

fn internal(context: &ClusterContext, declared: &DeclaredProcessor<'_>) -> Result<Vec<InternalTopic>, Failure> {
    let Some(processor) = declared.service.processor() else { return Ok(Vec::new()) };
    let found = declared.topics.iter().map(|topic| {
        let numbers = context.client.of(topic.name.as_str())?;
        let partitions: Vec<_> = numbers.iter().flatten().map(|number| (topic.name.to_string(), *number)).collect();
        let bounds = context.client.bounds(&partitions)?;
        Ok(InternalTopic {
            topic: topic.name.to_string(),
            role: topic.role,
            stage: processor.stage(topic.role.stage()).name.to_string(),
            partitions: numbers.map(|numbers| numbers.len()),
            records: bounds.values().map(|bounds| bounds.end - bounds.first).sum(),
        })
    });
    found.collect()
}

fn text(declared: &DeclaredProcessor<'_>, internal: &[InternalTopic]) -> String {
    let name = &declared.service.name;
    if internal.is_empty() {
        return format!("{name} is stateless and has no internal topics\n");
    }
    let mut table = Table::new(&["STAGE", "ROLE", "TOPIC", "PARTITIONS", "OFFSETS"]);
    for one in internal {
        let partitions = one.partitions.map_or_else(|| "missing".to_owned(), |count| count.to_string());
        table.row(vec![
            one.stage.clone(),
            role_label(one.role).to_owned(),
            one.topic.clone(),
            partitions,
            one.records.to_string(),
        ]);
    }
    table.to_string()
}

fn document(declared: &DeclaredProcessor<'_>, internal: &[InternalTopic], watermarks: &[Watermark]) -> String {
    let topics = internal.iter().map(|one| {
        json!({
            "topic": one.topic, "stage": one.stage, "role": role_name(one.role),
            "partitions": one.partitions, "offsets": one.records,
        })
    });
    let topics: Vec<_> = topics.collect();
    let name = declared.service.name.as_str();
    let document = json!({ "format_version": 1, "processor": name, "topics": topics, "watermarks": watermarks });
    format!("{document:#}\n")
}

/// A diagram of the flow with the sizes of its internal topics.
fn diagram(declared: &DeclaredProcessor<'_>, internal: &[InternalTopic]) -> String {
    let about = |topic: &FlowTopic| {
        let found = internal.iter().find(|one| one.topic == topic.name.as_str());
        match found.and_then(|one| Some((one.partitions?, one.records))) {
            Some((partitions, records)) => format!("{partitions} partitions, {records} offsets"),
            None => "missing".to_owned(),
        }
    };
    topology::graph::flow(declared.topology, declared.service, about).map(|graph| graph.mermaid()).unwrap_or_default()
}

/// The role of a topic in text output.
fn role_label(role: FlowRole) -> &'static str {
    match role {
        FlowRole::Changelog(_) | FlowRole::References(_) => "changelog",
        FlowRole::Repartition(_) => "repartition",
        FlowRole::Questions(_) => "subscription",
        FlowRole::Answers(_) => "response",
    }
}

/// The role of a topic in JSON output.
fn role_name(role: FlowRole) -> &'static str {
    match role {
        FlowRole::Changelog(_) | FlowRole::References(_) => "changelog",
        FlowRole::Repartition(_) => "repartition",
        FlowRole::Questions(_) => "questions",
        FlowRole::Answers(_) => "answers",
    }
}
