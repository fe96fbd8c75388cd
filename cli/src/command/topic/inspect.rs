//! `topic list` and `topic describe`: the topics of a cluster, with what the manifest says about them.

use std::collections::{BTreeMap, BTreeSet};

use operate::internal::context::{ClusterContext, manifest_of};
use provision::claims::Claimed;
use provision::plan::is_internal;
use provision::render::ids;
use serde::Serialize;
use serde_json::json;
use topology::import::internal::setting_text;
use topology::internal::ir::{Payload, Service, Topology};

use crate::args::{Format, TopicDescribeArgs, TopicListArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::record::harmless;
use crate::session::Session;
use crate::table::Table;
use crate::{interrupt, reports};

#[derive(Serialize)]
struct TopicSummary {
    name: String,
    partitions: u32,
    replication_factor: u32,
    internal: bool,
    /// The manifest that owns it.
    manifest: Option<String>,
    /// Its overrides; `None` if this principal may not describe them.
    config: Option<BTreeMap<String, String>>,
}

#[derive(Serialize)]
struct PartitionSummary {
    partition: i32,
    leader: Option<i32>,
    replicas: Vec<i32>,
    in_sync: Vec<i32>,
    start_offset: Option<i64>,
    end_offset: Option<i64>,
}

pub(super) fn list(args: &TopicListArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let mut topics = summaries(&Session::open(scope, &args.endpoints)?.context)?;
    topics.retain(|topic| args.patterns.is_empty() || args.patterns.iter().any(|pattern| pattern.matches(&topic.name)));
    topics.retain(|topic| args.all || !topic.internal);
    if args.format == Format::Json {
        scope.terminal.result(&reports::json(&json!({ "format_version": 1, "topics": topics })));
        return Ok(ExitStatus::Clean);
    }
    let mut table = Table::new(&["TOPIC", "PARTITIONS", "REPLICAS", "CLEANUP", "RETENTION", "MANIFEST"]);
    for TopicSummary { name, partitions, replication_factor, manifest, config, .. } in topics {
        let setting = |key: &str| match &config {
            Some(config) => config.get(key).map_or_else(|| "default".to_owned(), |value| setting_text(key, value)),
            None => "?".to_owned(),
        };
        let (cleanup, retention) = (setting("cleanup.policy"), setting("retention.ms"));
        let manifest = manifest.map_or_else(|| "-".to_owned(), |name| harmless(&name));
        table.row(vec![name, partitions.to_string(), replication_factor.to_string(), cleanup, retention, manifest]);
    }
    scope.terminal.result(&table.to_string());
    Ok(ExitStatus::Clean)
}

pub(super) fn describe(args: &TopicDescribeArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let name = context.topic_named(&args.topic);
    let partitions = partitions(&context, &name)?;
    let topic = summaries(&context)?.into_iter().find(|topic| topic.name == name);
    let topic = topic.ok_or_else(|| Failure::environment(format!("topic `{name}` has just been deleted")))?;
    let declared = manifest_of(&context).and_then(|topology| declaration(topology, &name));
    if args.format == Format::Json {
        let declared = declared.map(BTreeMap::from);
        let document = json!({ "format_version": 1, "topic": topic, "declared": declared, "partitions": partitions });
        scope.terminal.result(&reports::json(&document));
        return Ok(ExitStatus::Clean);
    }
    let mut facts = Table::new(&["topic", &name]);
    let mut add = |key: &str, value: String| facts.row(vec![key.to_owned(), harmless(&value)]);
    add("manifest", topic.manifest.unwrap_or_else(|| "-".to_owned()));
    for (key, names) in declared.into_iter().flatten().filter(|(_, names)| !names.is_empty()) {
        add(key, names.join(", "));
    }
    match &topic.config {
        Some(config) => config.iter().for_each(|(key, value)| add(key, setting_text(key, value))),
        None => add("config", "unknown, because this principal lacks DescribeConfigs".to_owned()),
    }
    let mut table = Table::new(&["PARTITION", "LEADER", "REPLICAS", "IN SYNC", "START OFFSET", "END OFFSET"]);
    for PartitionSummary { partition, leader, replicas, in_sync, start_offset, end_offset } in partitions {
        let [leader, start, end] = [leader.map(i64::from), start_offset, end_offset]
            .map(|number| number.map_or_else(|| "-".to_owned(), |number| number.to_string()));
        table.row(vec![partition.to_string(), leader, ids(&replicas), ids(&in_sync), start, end]);
    }
    scope.terminal.result(&format!("{facts}\n{table}"));
    Ok(ExitStatus::Clean)
}

fn summaries(context: &ClusterContext) -> Result<Vec<TopicSummary>, Failure> {
    let connection = &context.connection;
    let (observed, claims) = interrupt::block_on(async {
        let observed = provision::internal::everything(connection).await?;
        // A principal that may not read the ownership records still sees the topics.
        Ok((observed, provision::internal::ownership_records(connection).await.unwrap_or_default()))
    })?;
    let topics = observed.topics.into_iter().map(|(name, topic)| TopicSummary {
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        internal: topic.internal || is_internal(&name),
        manifest: claims.log.owner_of(&Claimed::Topic(name.clone())).map(str::to_owned),
        config: (!topic.withheld).then_some(topic.config),
        name,
    });
    Ok(topics.collect())
}

fn partitions(context: &ClusterContext, topic: &str) -> Result<Vec<PartitionSummary>, Failure> {
    context.partitions(topic)?;
    let names = BTreeSet::from([topic.to_owned()]);
    let mut observed =
        interrupt::block_on(async { Ok(provision::internal::placement(&context.connection, &names).await?) })?;
    let placed: Vec<_> = (0..).zip(observed.placement.topics.remove(topic).unwrap_or_default()).collect();
    let online = placed.iter().filter(|(_, placed)| placed.leader.is_some());
    let bounds = context.client.bounds(&online.map(|(number, _)| (topic.to_owned(), *number)).collect::<Vec<_>>())?;
    let summaries = placed.into_iter().map(|(partition, placed)| {
        let bounds = bounds.get(&(topic.to_owned(), partition));
        let (start_offset, end_offset) = (bounds.map(|it| it.first), bounds.map(|it| it.end));
        let (leader, replicas, in_sync) = (placed.leader, placed.replicas, placed.in_sync);
        PartitionSummary { partition, leader, replicas, in_sync, start_offset, end_offset }
    });
    Ok(summaries.collect())
}

/// The types of a declared topic, and the services that use it.
fn declaration(topology: &Topology, name: &str) -> Option<[(&'static str, Vec<String>); 4]> {
    let (id, topic) = topology.topics().find(|(_, topic)| topic.name.as_str() == name)?;
    let types = |payload: Payload| match payload {
        Payload::Nothing => vec!["none".to_owned()],
        Payload::String => vec!["string".to_owned()],
        Payload::Bytes => vec!["bytes".to_owned()],
        Payload::Int => vec!["int".to_owned()],
        Payload::Long => vec!["long".to_owned()],
        Payload::Schema(_) | Payload::OneOf(_) => {
            topology.schemas_of(payload).into_iter().map(|schema| topology[schema].name.to_string()).collect()
        }
    };
    let services = |uses: &dyn Fn(&Service) -> bool| {
        topology.services.iter().filter(|service| uses(service)).map(|service| service.name.to_string()).collect()
    };
    Some([
        ("key", types(topic.key.value)),
        ("value", types(topic.value.value)),
        ("producers", services(&|service| service.writes().any(|topic| topic.value == id))),
        ("consumers", services(&|service| service.reads().any(|topic| topic.value == id))),
    ])
}
