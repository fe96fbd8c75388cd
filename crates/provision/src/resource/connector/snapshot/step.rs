//! Plans, shows and applies the snapshot of the tables that are not in sync.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::ir::{ConfigText, ConnectorKind, DatabaseKind};

use super::model::{CaptureTopics, SnapshotFailure, SnapshotTables, SourceConfig, StaleTables};
use super::record::{self, STORE};
use super::request::Snapshot;
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::model::problem::Problem;
use crate::model::risk::Risk;
use crate::model::run::Outcome;
use crate::resource::change::Change;
use crate::resource::connector::diff::problem;
use crate::resource::connector::model::{ConnectorDefinition, DesiredConnector, ObservedConnect, SetConnector};
use crate::resource::connector::{risk, sink};
use crate::resource::journal::{Event, Journal};
use crate::resource::state::Observed;
use crate::resource::step::Step;
use crate::text::{Paint, attributes, line};

/// Parts of the keys that decide where Debezium reads, or what it writes for a row.
const ROW_KEYS: [&str; 21] = [
    "boolean.",
    "TimeZone",
    "time.adjuster",
    "fraction.digits",
    "adjustment.mode",
    "column",
    "connector.class",
    "converter",
    "database.dbname",
    "database.hostname",
    "database.port",
    "handling.mode",
    "include.unknown",
    "offsets.storage.topic",
    "precision.mode",
    "predicates",
    "publication.name",
    "skipped.operations",
    "slot.name",
    "snapshot.select",
    "transforms",
];

const SLOT_KEYS: [&str; 4] = ["database.dbname", "database.hostname", "database.port", "slot.name"];

/// What Debezium or the database says when it cannot continue from its offsets.
const LOST_POSITION: [&str; 4] = [
    "binlog files have been purged",
    "Could not find first log file",
    "no longer available on the server",
    "history topic is missing",
];

/// The snapshot that a source needs once it has its declared definition.
pub(crate) fn plan(name: &str, declared: &BTreeMap<String, DesiredConnector>, observed: &Observed) -> Option<Step> {
    let connect = &observed.connect;
    let topics = declared.get(name)?.capture.clone()?;
    let definition = connect.target(name)?.clone();
    let state = connect.sources.get(name)?;
    let seen = connect.get(name);
    let failure = seen.and_then(|seen| seen.failure.as_deref()).unwrap_or_default();
    let is_lost = LOST_POSITION.iter().any(|words| failure.contains(words));
    // This process may reach another database than the worker, so a missing slot alone resets no source.
    let is_moved =
        |seen: &ConnectorDefinition| SLOT_KEYS.iter().any(|key| seen.config.get(*key) != definition.config.get(*key));
    let needs_slot = is_lost || failure.contains("slot") || seen.is_none_or(|seen| is_moved(&seen.definition));
    let slot = (state.has_slot == Some(false) && needs_slot).then_some("the replication slot does not exist");
    let lost =
        state.lost_position.as_deref().or(slot).or(is_lost.then_some("the source cannot continue from its offsets"));
    let reason = |table: &String| {
        let broken = || why_broken(table, seen.map(|seen| &seen.definition), &definition);
        let why = lost.map(str::to_owned).or_else(broken).or_else(|| state.stale.get(table).cloned());
        Some((table.clone(), why.or_else(|| why_needed((name, table), declared, connect))?))
    };
    let tables: StaleTables = topics.tables.keys().filter_map(reason).collect_map();
    let may_delete = tables.keys().filter(|table| observed.topics.contains_key(&topics.tables[*table]));
    let change = SnapshotTables {
        connector: name.to_owned(),
        may_delete: may_delete.cloned().collect(),
        unreviewed: BTreeSet::new(),
        tables,
        resets_offsets: lost.is_some(),
        topics,
        definition,
    };
    let id = format!("connector/{name}/snapshot");
    let risks = Vec::from_iter(risk::unpublished(&change.definition).filter(|_| state.has_slot.is_none()));
    (!change.tables.is_empty())
        .then(|| Step { risks, ..Step::new(id, "tables are not in sync", Change::SnapshotTables(change)) })
}

/// Why a sink needs the rows of a table again.
fn why_needed(
    (source, table): (&str, &String),
    declared: &BTreeMap<String, DesiredConnector>,
    connect: &ObservedConnect,
) -> Option<String> {
    declared.iter().find_map(|(name, it)| {
        let is_needed = it.source_tables.get(source)?.contains(table)
            && sink::adds_field(&connect.get(name)?.definition, connect.target(name)?);
        is_needed.then(|| format!("sink `{name}` gets a new field"))
    })
}

/// Adds their risk to the steps that create the topics of tables.
pub(crate) fn add_topic_risks(name: &str, topics: &CaptureTopics, steps: &mut [Step]) {
    for step in steps {
        let Change::CreateTopic(change) = &step.change else { continue };
        let table = topics.tables.iter().find(|(_, topic)| *topic == change.topic.as_str());
        step.risks.extend(table.map(|(table, _)| risk::stale_readers(name, table)));
    }
}

/// The problems of steps that add partitions to the topics of tables, which no snapshot repairs.
pub(crate) fn moved_keys(name: &str, topics: &CaptureTopics, steps: &[Step]) -> Vec<Problem> {
    let refused = |step: &Step| {
        let Change::AddPartitions(change) = &step.change else { return None };
        let (table, topic) = topics.tables.iter().find(|(_, topic)| *topic == change.topic.as_str())?;
        Some(problem(
            name,
            format!("topic `{topic}` of table `{table}` cannot get more partitions"),
            "Keys would move, and their old rows would stay in the old partitions after a deletion.",
            "keep its `partitions`, or recreate it: remove the table, apply with `--delete`, and add the table again",
        ))
    };
    steps.iter().filter_map(refused).collect()
}

/// Why a change of a source breaks the stream of a table.
fn why_broken(table: &str, before: Option<&ConnectorDefinition>, after: &ConnectorDefinition) -> Option<String> {
    let Some(before) = before else { return Some("the source is new".to_owned()) };
    let differs = |key: &str| before.config.get(key) != after.config.get(key);
    let lacks = |it: &ConnectorDefinition| !it.tables().iter().any(|name| name == table);
    if differs("table.include.list") && (lacks(before) || lacks(after)) {
        return Some("it is added to the source".to_owned());
    }
    let mut keys = after.config.keys().chain(before.config.keys());
    // The derived predicate only lists the tables.
    let affects_rows = |key: &str| {
        !key.starts_with("predicates.topologyTables.")
            && !ConfigText::is_secret_key(key)
            && ROW_KEYS.iter().any(|part| key.contains(part))
    };
    let key = keys.find(|key| differs(key) && affects_rows(key))?;
    Some(format!("`{}` changes", key.escape_debug()))
}

pub(crate) fn write(text: &mut String, change: &SnapshotTables, paint: Paint) {
    line(text, 0, format!("{} snapshot by connector {}", paint.change("~"), change.connector));
    attributes(text, change.tables.iter().map(|(table, why)| (table.as_str(), why.clone())));
}

/// A deletion is no stake of the plan, because a strict run must still take a snapshot that deletes nothing.
pub(crate) fn risks(change: &SnapshotTables) -> Vec<Risk> {
    let disruption = if change.resets_offsets {
        Some("Its offsets are deleted. Consumers get every row again, but not the changes in between.")
    } else {
        (change.tables.len() < change.topics.tables.len())
            .then_some("The changes of its other tables wait until the snapshot ends.")
    };
    let topics: Vec<&str> =
        change.may_delete.iter().filter_map(|it| Some(change.topics.tables.get(it)?.as_str())).collect();
    let deletion = (!topics.is_empty()).then(|| {
        format!(
            "It deletes each row of `{}` that the database no longer has. Consumers and sinks get a tombstone for it.",
            topics.join("`, `")
        )
    });
    disruption.map(str::to_owned).into_iter().chain(deletion).map(Risk::disruption).collect()
}

/// The snapshots among the steps of a plan.
pub(crate) fn planned(steps: &[Step]) -> Vec<(&Step, &SnapshotTables)> {
    let snapshots = steps.iter().filter_map(|step| match &step.change {
        Change::SnapshotTables(change) => Some((step, change)),
        _ => None,
    });
    snapshots.collect()
}

/// Updates the records before connectors change, so that an interrupted run leaves no table in sync by mistake.
pub(crate) async fn prepare(
    target: (&Cluster, &Connection),
    changes: &[(&Step, &SetConnector)],
    steps: &[Step],
) -> Result<(), SnapshotFailure> {
    let is_relevant = |change: &&SetConnector| {
        let is_source = change.before.as_ref().is_some_and(|it| it.kind == ConnectorKind::Source);
        change.after.as_ref().map_or(is_source, |it| DatabaseKind::of_class(it.class()).is_some() && !change.restarts())
    };
    let sinks: Vec<&SetConnector> =
        changes.iter().map(|(_, change)| *change).filter(|it| it.needs_snapshot()).collect();
    let changes: Vec<&SetConnector> = changes.iter().map(|(_, change)| *change).filter(is_relevant).collect();
    if changes.is_empty() && sinks.is_empty() {
        return Ok(());
    }
    let snapshots = planned(steps);
    let mut records = record::read_all(target.0).await?;
    let mut updated = BTreeSet::new();
    for change in changes {
        let name = &change.connector;
        let snapshot = snapshots.iter().map(|(_, it)| *it).find(|it| it.connector == *name);
        if !records.contains_key(name) && snapshot.is_none() && !change.destroys() {
            continue;
        }
        let record = records.entry(name.clone()).or_default();
        record.completed.retain(|table, _| {
            change.after.as_ref().is_some_and(|after| why_broken(table, change.before.as_ref(), after).is_none())
        });
        record.request = match snapshot.filter(|it| change.adds() && !it.resets_offsets) {
            Some(snapshot) => Box::pin(snapshot.open(target, &|_| {})?.expected_at_start()).await?,
            None => None,
        };
        updated.insert(name);
    }
    for (name, tables) in sinks.iter().flat_map(|it| &it.source_tables) {
        let record = records.entry(name.clone()).or_default();
        record.completed.retain(|table, _| !tables.contains(table));
        // The sink may read the rows of an unfinished snapshot with its old schema.
        if let Some(request) = &mut record.request {
            request.tables.retain(|table, _| !tables.contains(table));
        }
        updated.insert(name);
    }
    let entries: Vec<_> = updated.into_iter().map(|name| records[name].entry(name)).collect();
    if !entries.is_empty() {
        Box::pin(target.0.append(entries, STORE)).await?;
    }
    Ok(())
}

/// Takes the snapshots of a plan. A source whose own step is done gets its snapshot even if another step has failed.
pub(crate) async fn apply(target: (&Cluster, &Connection), journal: &mut Journal<'_>) {
    let failed: Vec<&Step> = journal.steps.iter().filter(|it| !journal.is_open(it) && !journal.is_done(it)).collect();
    for (step, change) in planned(journal.steps) {
        let resource = step.change.resource();
        let is_ready = !failed.iter().any(|it| change.may_depend_on(&it.change));
        if !is_ready && !journal.steps.iter().any(|it| journal.is_done(it) && it.change.resource() == resource) {
            journal.skip([step], "an earlier step failed, and the snapshot may depend on it");
            continue;
        }
        journal.start([step]).await;
        let progress = |status: &str| journal.emit(Event::Snapshotting { step: &step.id, status });
        let outcome = match Box::pin(change.take(target, &progress)).await {
            Ok(note) => Outcome::Done { note: Some(note) },
            Err(SnapshotFailure { why, help }) => Outcome::Failed { why, help },
        };
        journal.finish(step, outcome);
    }
}

impl SnapshotTables {
    fn may_depend_on(&self, other: &Change) -> bool {
        match other {
            Change::SetConnector(sink) if sink.after.as_ref().is_some_and(|it| it.kind == ConnectorKind::Sink) => {
                sink.needs_snapshot() && sink.source_tables.contains_key(&self.connector)
            }
            // Deletions are skipped after any failure, also that of a sink.
            _ => !other.destroys(),
        }
    }

    fn open<'a>(
        &'a self,
        target: (&'a Cluster, &'a Connection),
        progress: &'a (dyn Fn(&str) + Sync),
    ) -> Result<Snapshot<'a>, SnapshotFailure> {
        let config: SourceConfig = self
            .definition
            .config
            .iter()
            .filter_map(|(key, it)| Some((key.clone(), it.written.clone()?)))
            .collect_map();
        Snapshot::new(target, (&self.connector, &self.topics, config), self.tables.keys().cloned().collect(), progress)
    }

    async fn take(
        &self,
        target: (&Cluster, &Connection),
        progress: &(dyn Fn(&str) + Sync),
    ) -> Result<String, SnapshotFailure> {
        let mut snapshot = self.open(target, progress)?;
        snapshot.unreviewed.clone_from(&self.unreviewed);
        if self.resets_offsets {
            Box::pin(snapshot.reset()).await?;
        } else {
            Box::pin(snapshot.resume()).await?;
        }
        let tables = Box::pin(snapshot.complete()).await?;
        Ok(tables.iter().map(|(table, result)| format!("{table}: {result}")).collect::<Vec<_>>().join("; "))
    }
}
