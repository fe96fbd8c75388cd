//! Finds the tables that are not in sync, from the stored snapshots, the topics and the database.

use std::collections::BTreeMap;

use database::internal::{Catalog, SlotState};
use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};
use topology::internal::ir::Topology;

use super::model::{CaptureTopics, StaleTables};
use super::record::{self, STORE, SourceRecord, Suspension, TableIdentity};
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::model::config::Override;
use crate::model::error::Error;
use crate::resource::connector::catalog;
use crate::resource::connector::model::{DesiredConnector, ObservedConnect};
use crate::resource::state::{Desired, Observed};
use crate::resource::topic::model::ObservedTopic;

/// What is known of the past of a source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SourceState {
    /// Whether it has a record, and so may have offsets even if it does not exist.
    pub(crate) has_existed: bool,
    pub(crate) stale: StaleTables,
    /// Why it cannot continue from its offsets.
    pub(super) lost_position: Option<String>,
    /// Whether its database has its replication slot, if this process has read that database.
    pub(super) has_slot: Option<bool>,
    /// Whether an interrupted command has stopped or paused it.
    pub(crate) is_left_suspended: bool,
    /// The fingerprints of the tables in sync whose files have become known since their snapshot, as after a grant.
    #[serde(skip)]
    new_fingerprints: BTreeMap<String, String>,
}

/// The tables that are not in sync, for each of the named sources.
///
/// # Errors
///
/// If the cluster cannot be reached, or its ownership records cannot be read.
pub async fn stale_tables(
    connection: &Connection,
    topology: &Topology,
    names: &[&str],
) -> Result<BTreeMap<String, StaleTables>, Error> {
    let all = DesiredConnector::all(topology);
    let sources = all.iter().filter(|(name, it)| it.capture.is_some() && names.contains(&name.as_str())).collect();
    let states = Box::pin(read(connection, sources)).await?;
    Ok(states.into_iter().map(|(name, state)| (name, state.stale)).collect_map())
}

/// Stores the files of tables that have become known without a snapshot, so that a later truncation is detected.
///
/// # Errors
///
/// If the records cannot be read or written. Sends no request if there is nothing to store.
pub async fn store_fingerprints(connection: &Connection, observed: &Observed) -> Result<(), Error> {
    let sources: Vec<_> = observed.connect.sources.iter().filter(|(_, it)| !it.new_fingerprints.is_empty()).collect();
    if sources.is_empty() {
        return Ok(());
    }
    let cluster = Box::pin(Cluster::connect(connection)).await?;
    let mut records = record::read_all(&cluster).await?;
    for (name, state) in sources {
        // A change of the record would end a snapshot that another command is taking.
        let Some(mut record) = records.remove(name).filter(|it| it.request.is_none() && it.suspension.is_none()) else {
            continue;
        };
        for (table, identity) in record.completed.iter_mut().filter(|(_, it)| it.lacks_storage()) {
            identity.fingerprint = state.new_fingerprints.get(table).cloned().or(identity.fingerprint.take());
        }
        Box::pin(cluster.append(vec![record.entry(name)], STORE)).await?;
    }
    Ok(())
}

/// The tables that are not in sync, as `drift` shows them: the name of the source, a setting and its change.
pub(crate) async fn drifted(
    connection: &Connection,
    desired: &Desired,
    connect: &ObservedConnect,
) -> Result<Vec<(String, String, Override)>, Error> {
    let sources = desired.connectors.iter().filter(|(name, it)| it.capture.is_some() && connect.get(name).is_some());
    let sources = sources.collect();
    let mut drifted = Vec::new();
    for (name, state) in Box::pin(read(connection, sources)).await? {
        // A table that is only in the manifest is for `plan` to show.
        let applied = connect.get(&name).map_or_default(|seen| seen.definition.tables());
        for (table, why) in state.stale.into_iter().filter(|(table, _)| applied.contains(table)) {
            let after = Some(format!("not in sync: {why}"));
            let change = Override { before: Some("in sync".to_owned()), after, default: None };
            drifted.push((name.clone(), format!("table {table}"), change));
        }
    }
    Ok(drifted)
}

/// Reads the state of sources. Sends no request if there are none.
pub(crate) async fn read(
    connection: &Connection,
    sources: Vec<(&String, &DesiredConnector)>,
) -> Result<BTreeMap<String, SourceState>, Error> {
    if sources.is_empty() {
        return Ok(BTreeMap::new());
    }
    let cluster = Box::pin(Cluster::connect(connection)).await?;
    let records = record::read_all(&cluster).await?;
    let recorded = sources.iter().filter(|(name, it)| it.capture.is_some() && records.contains_key(*name));
    let recorded: Vec<_> = recorded.map(|(name, it)| (name.as_str(), &it.config)).collect();
    let catalogs = Box::pin(catalog::read(connection, recorded)).await;
    let topics = cluster.overview().topics;
    let state = |(name, declared): (&String, &DesiredConnector)| {
        let catalog = catalogs.get(name).and_then(|it| it.as_ref().ok());
        let state = match (&declared.capture, records.get(name)) {
            (Some(capture), Some(record)) => SourceFacts { capture, record, catalog, topics: &topics }.state(),
            (capture, record) => {
                let tables = capture.iter().flat_map(|it| it.tables.keys());
                let stale = tables.map(|table| (table.clone(), "it has no recorded snapshot".to_owned())).collect_map();
                SourceState { has_existed: record.is_some(), stale, ..SourceState::default() }
            }
        };
        (name.clone(), state)
    };
    let states = sources.into_iter().map(state).collect_map();
    catalog::ObservedCatalogs::replace(connection, catalogs);
    Ok(states)
}

struct SourceFacts<'a> {
    capture: &'a CaptureTopics,
    record: &'a SourceRecord,
    catalog: Option<&'a Catalog>,
    topics: &'a BTreeMap<String, ObservedTopic>,
}

impl SourceFacts<'_> {
    fn state(&self) -> SourceState {
        let lost = self.lost_position();
        let stale = |(table, topic): (&String, &String)| {
            Some((table.clone(), lost.or_else(|| self.why_stale(table, topic))?.to_owned()))
        };
        let stale: StaleTables = self.capture.tables.iter().filter_map(stale).collect_map();
        let incomplete =
            self.record.completed.iter().filter(|(table, it)| it.lacks_storage() && !stale.contains_key(*table));
        let fingerprints = incomplete.filter_map(|(table, _)| Some((table.clone(), self.catalog?.fingerprint(table)?)));
        SourceState {
            has_existed: true,
            has_slot: self.has_slot(),
            new_fingerprints: fingerprints.filter(|(_, it)| Catalog::has_storage(it)).collect_map(),
            stale,
            lost_position: lost.map(str::to_owned),
            is_left_suspended: self.record.suspension.is_some(),
        }
    }

    fn has_slot(&self) -> Option<bool> {
        self.catalog.map(|it| !matches!(it.slot(), SlotState::Missing))
    }

    fn lost_position(&self) -> Option<&'static str> {
        if self.record.suspension == Some(Suspension::Reset) {
            Some("a reset has not finished")
        } else {
            (!self.topics.contains_key(self.capture.history.as_ref()?)).then_some("the schema history does not exist")
        }
    }

    fn why_stale(&self, table: &str, topic: &str) -> Option<&'static str> {
        let Some(topic) = self.topics.get(topic) else { return Some("its topic does not exist yet") };
        let Some(completed) = self.record.completed.get(table) else {
            let is_requested = self.record.request.as_ref().is_some_and(|it| it.tables.contains_key(table));
            return Some(if is_requested { "its snapshot has not finished" } else { "its topic may lack changes" });
        };
        // A database without the slot may not be that of the source.
        let catalog = self.catalog.filter(|_| self.has_slot() == Some(true));
        if catalog.is_some_and(|it| !it.is_published(table)) {
            return Some("it is not in the publication");
        }
        let fingerprint = catalog.and_then(|it| it.fingerprint(table));
        completed.change(&TableIdentity { topic_id: topic.id.clone(), fingerprint })
    }
}
