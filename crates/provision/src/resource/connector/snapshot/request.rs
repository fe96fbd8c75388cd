//! Makes a source take a snapshot, and records where in its topics that snapshot starts.
//!
//! The snapshots are Debezium's blocking ones. Incremental ones need a signal table or GTIDs, and without a signal table
//! they read their first chunk concurrently with the stream.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use database::internal::{Catalog, SlotState};
use krafka::Record;
use serde_json::json;
use topology::internal::ir::ConfigText;

use super::model::{CaptureTopics, SnapshotFailure, SourceConfig};
use super::record::{
    self, RequestedTable, STORE, SnapshotRequest, SnapshotTrigger, SourceRecord, Suspension, TableIdentity,
};
use super::sweep::{end_offsets, produce};
use crate::client::cluster::Cluster;
use crate::client::cluster::ownership_log::now;
use crate::client::connection::Connection;
use crate::client::poll::Polling;
use crate::model::error::Error;
use crate::resource::connector::catalog;
use crate::resource::connector::client::{ConnectClient, RawConfig};
use crate::resource::connector::observe::NO_WORKERS;
use crate::resource::connector::status::{ConnectorState, ConnectorStatus};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a running source may take to act on a request.
pub(super) const START_TIMEOUT: Duration = Duration::from_mins(1);
pub(super) const SEE_LOG: &str = "see `topology connectors status` and the log of the worker, and correct the cause";

/// The snapshot of some tables of a source.
pub(super) struct Snapshot<'a> {
    pub(super) cluster: &'a Cluster,
    connection: &'a Connection,
    client: ConnectClient,
    pub(super) name: &'a str,
    pub(super) topics: &'a CaptureTopics,
    pub(super) config: SourceConfig,
    /// The tables that are not in sync yet.
    pub(super) tables: BTreeSet<String>,
    /// The tables from whose topics it must delete nothing.
    pub(super) unreviewed: BTreeSet<String>,
    pub(super) record: SourceRecord,
    /// The record as it was last read or written.
    stored: Option<SourceRecord>,
    pub(super) progress: &'a (dyn Fn(&str) + Sync),
}

impl<'a> Snapshot<'a> {
    pub(super) fn new(
        (cluster, connection): (&'a Cluster, &'a Connection),
        (name, topics, config): (&'a str, &'a CaptureTopics, SourceConfig),
        tables: BTreeSet<String>,
        progress: &'a (dyn Fn(&str) + Sync),
    ) -> Result<Self, SnapshotFailure> {
        let client =
            ConnectClient::of(connection)?.ok_or_else(|| SnapshotFailure::new(NO_WORKERS, "start a worker"))?;
        let (unreviewed, record) = (BTreeSet::new(), SourceRecord::default());
        Ok(Self {
            cluster,
            connection,
            client,
            name,
            topics,
            config,
            tables,
            unreviewed,
            record,
            stored: None,
            progress,
        })
    }

    pub(super) async fn load(&mut self) -> Result<(), Error> {
        self.stored = record::read_all(self.cluster).await?.remove(self.name);
        self.record = self.stored.clone().unwrap_or_default();
        self.record.completed.retain(|table, _| self.topics.tables.contains_key(table) && !self.tables.contains(table));
        Ok(())
    }

    pub(super) async fn save(&mut self) -> Result<(), SnapshotFailure> {
        if record::read_all(self.cluster).await?.get(self.name) != self.stored.as_ref() {
            return Err(SnapshotFailure::new("another command has changed the source meanwhile", "wait until it ends"));
        }
        Box::pin(self.cluster.append(vec![self.record.entry(self.name)], STORE)).await?;
        self.stored = Some(self.record.clone());
        Ok(())
    }

    /// Continues with the stored request if it still holds, or with the first snapshot of a source without a record.
    pub(super) async fn resume(&mut self) -> Result<(), Error> {
        self.load().await?;
        let catalog = self.catalog().await;
        let mut now = self.starting_now(SnapshotTrigger::Deployment, catalog.as_ref()).await?;
        if self.stored.is_none() && self.unpublished(catalog.as_ref()).is_none() {
            now.notifications_from = 0;
            now.tables.values_mut().for_each(|table| table.starts.fill(0));
            self.record.request = Some(now);
        } else if let Some(request) = &mut self.record.request {
            request.tables.retain(|name, then| {
                now.tables.get(name).is_some_and(|now| {
                    then.starts.len() == now.starts.len() && then.identity.change(&now.identity).is_none()
                })
            });
            if request.tables.is_empty() || request.notifications_id != now.notifications_id {
                self.record.request = None;
            }
        }
        Ok(())
    }

    /// Deletes the offsets, so that the source starts with a snapshot of all tables.
    pub(super) async fn reset(&mut self) -> Result<(), SnapshotFailure> {
        self.require_no_locks().await?;
        self.require_no_obstacle(self.catalog().await.as_ref())?;
        self.load().await?;
        self.record = SourceRecord { suspension: Some(Suspension::Reset), ..SourceRecord::default() };
        self.save().await?;
        self.call(ConnectClient::stop).await?;
        self.wait_until("stopped", |it| it.connector.state == ConnectorState::Stopped && it.tasks.is_empty()).await?;
        let request = match self.call(ConnectClient::reset_offsets).await {
            Ok(()) => self.expected_at_start().await,
            Err(error) => Err(error),
        };
        self.record.request = request.as_ref().ok().cloned().flatten();
        self.end_suspension().await?;
        Ok(request.map(drop)?)
    }

    pub(super) async fn end_suspension(&mut self) -> Result<(), SnapshotFailure> {
        self.call(ConnectClient::resume).await?;
        self.wait_until("resumed", |it| !it.is_suspended()).await?;
        self.record.suspension = None;
        self.save().await
    }

    /// The snapshot that the source takes if it starts without offsets. With an existing slot, Debezium extends the
    /// publication only after that snapshot, which then does not count.
    pub(super) async fn expected_at_start(&self) -> Result<Option<SnapshotRequest>, Error> {
        let catalog = self.catalog().await;
        if self.unpublished(catalog.as_ref().filter(|it| !matches!(it.slot(), SlotState::Missing))).is_some() {
            return Ok(None);
        }
        self.starting_now(SnapshotTrigger::Start, catalog.as_ref()).await.map(Some)
    }

    /// Sends the signal for a snapshot, to a source that is not taking one.
    pub(super) async fn signal(&mut self) -> Result<SnapshotRequest, SnapshotFailure> {
        self.require_no_locks().await?;
        let catalog = self.publish().await?;
        let request = self.starting_now(SnapshotTrigger::Signal, catalog.as_ref()).await?;
        let patterns: Vec<String> = self.tables.iter().map(|table| format!(r"\Q{table}\E")).collect();
        let data = json!({ "type": "blocking", "data-collections": patterns });
        let signal = json!({ "id": format!("topology-{}", now()), "type": "execute-snapshot", "data": data });
        let key = self.setting("topic.prefix").to_owned();
        let signal = Record::new(self.topics.signals.as_str(), signal.to_string().into_bytes()).key(key.into_bytes());
        Box::pin(produce(self.cluster, vec![signal.partition(0)])).await?;
        self.record.request = Some(request.clone());
        self.save().await?;
        Ok(request)
    }

    /// Returns the catalog once the publication has the tables. Debezium adds them when its task starts.
    async fn publish(&self) -> Result<Option<Catalog>, SnapshotFailure> {
        let mut grace = Some(Polling::every(POLL_INTERVAL).timeout(Duration::from_secs(5)));
        let mut polling = Polling::every(POLL_INTERVAL * 2).timeout(START_TIMEOUT);
        loop {
            let catalog = self.catalog().await;
            self.require_no_obstacle(catalog.as_ref())?;
            let Some(table) = self.unpublished(catalog.as_ref()) else { return Ok(catalog) };
            if self.setting("publication.autocreate.mode") != "filtered" || !polling.wait().await {
                let remedy = format!("run `ALTER PUBLICATION {} ADD TABLE {table}`", self.setting("publication.name"));
                return Err(SnapshotFailure::new(format!("the publication lacks `{table}`"), &remedy));
            }
            if grace.take_if(|grace| grace.is_expired()).is_some() {
                self.call(ConnectClient::restart_all).await?;
            }
        }
    }

    fn require_no_obstacle(&self, catalog: Option<&Catalog>) -> Result<(), SnapshotFailure> {
        let obstacle = self.tables.iter().find_map(|table| catalog?.snapshot_obstacle(table));
        obstacle.map_or(Ok(()), |finding| Err(SnapshotFailure::new(finding.what, &finding.help)))
    }

    /// Fails if the workers have a configuration of an earlier release, with which Debezium locks the server.
    async fn require_no_locks(&self) -> Result<(), SnapshotFailure> {
        const KEY: &str = "snapshot.locking.mode";
        if self.setting(KEY) != "none" || self.deployed().await?.get(KEY).is_some_and(|mode| mode == "none") {
            return Ok(());
        }
        Err(SnapshotFailure {
            why: format!("the deployed source lacks `{KEY}: none`, so it would block the writers of the database"),
            help: "update the source with `topology apply`, or deploy a new export; then run the command again"
                .to_owned(),
        })
    }

    /// The configuration that the workers have. It may contain secrets.
    pub(super) async fn deployed(&self) -> Result<RawConfig, Error> {
        Ok(self.call(ConnectClient::info).await?.map_or_default(|info| info.config))
    }

    /// The notification offset is read last, so that no row of a later snapshot precedes the start of its table.
    pub(super) async fn starting_now(
        &self,
        trigger: SnapshotTrigger,
        catalog: Option<&Catalog>,
    ) -> Result<SnapshotRequest, Error> {
        let notifications = self.topics.notifications.as_str();
        let names: Vec<&str> = self.topics.tables.values().map(String::as_str).chain([notifications]).collect();
        let seen = self.cluster.refresh_topics(&names).await?;
        let id = |topic: &str| seen.get(topic).and_then(|it| it.id.clone());
        let mut tables = BTreeMap::new();
        for (table, topic) in &self.topics.tables {
            if self.tables.contains(table) {
                let partitions = seen.get(topic).map_or(1, |it| it.partitions as usize);
                let starts = end_offsets(self.cluster, topic, partitions).await?;
                let identity = TableIdentity { topic_id: id(topic), fingerprint: fingerprint(catalog, table) };
                let is_visible = !self.can_hide_rows() || catalog.is_some_and(|it| it.hidden_rows(table).is_none());
                tables.insert(table.clone(), RequestedTable { identity, starts, is_visible });
            }
        }
        let notifications_from = self.cluster.end_offset(notifications, 0).await?;
        Ok(SnapshotRequest { trigger, notifications_id: id(notifications), notifications_from, tables })
    }

    pub(super) async fn wait_until(
        &self,
        goal: &str,
        is_reached: fn(&ConnectorStatus) -> bool,
    ) -> Result<(), SnapshotFailure> {
        let mut polling = Polling::every(POLL_INTERVAL).timeout(START_TIMEOUT);
        while !self.call(ConnectClient::status).await?.as_ref().is_some_and(is_reached) {
            if !polling.wait().await {
                return Err(SnapshotFailure::new(format!("the source has not {goal} within a minute"), SEE_LOG));
            }
        }
        Ok(())
    }

    /// Sends a request about the source to its workers.
    pub(super) async fn call<T: Send + 'static>(&self, request: fn(&ConnectClient, &str) -> T) -> T {
        let name = self.name.to_owned();
        self.client.blocking(move |client| request(client, &name)).await
    }

    /// `None` if this process cannot reach the database.
    pub(super) async fn catalog(&self) -> Option<Catalog> {
        self.read_catalog().await.ok()
    }

    pub(super) async fn read_catalog(&self) -> Result<Catalog, String> {
        let mut catalogs = Box::pin(catalog::read(self.connection, vec![(self.name, &self.config)])).await;
        catalogs.remove(self.name).expect("every source has a result")
    }

    fn unpublished(&self, catalog: Option<&Catalog>) -> Option<&String> {
        self.tables.iter().find(|table| catalog.is_some_and(|it| !it.is_published(table)))
    }

    pub(super) fn setting(&self, key: &str) -> &str {
        self.config.get(key).map_or("", ConfigText::written)
    }
}

/// The fingerprint of a table, unless it is about to change because the table joins the publication.
pub(super) fn fingerprint(catalog: Option<&Catalog>, table: &str) -> Option<String> {
    catalog.filter(|it| it.is_published(table))?.fingerprint(table)
}
