//! The data source of the console.

use std::ops::ControlFlow;
use std::sync::Arc;

use monitoring::connectors::ConnectorSummary;
use monitoring::messages::{DlqErrors, DlqQuery};
use monitoring::omission::Omission;
use monitoring::search::{SearchReport, SearchRequest, TailUpdate};
pub use monitoring::{
    DlqSummary, EntityHistory, InstanceScrape, ProcessDetails, RecordQuery, Sample, SearchResult, StateRequest,
    Subject, TailEvent, Versions,
};
use provision::connect::ConnectorOffset;
use provision::internal::{Desired, Observed};
use provision::lag::LagReport;
use provision::observed::{Controllers, EffectiveSetting, ObservedTopic};
use provision::{ClusterLiveness, Layout, Plan};
use serde_json::Value;
use topology::internal::ir::Topology;

use crate::acls::AclReport;
use crate::action::{Action, Actor};

/// Provides the data of a running system. Its methods may block. A `String` error is a message for the user.
pub trait System: Send + Sync + 'static {
    /// The current manifest, if there is one.
    fn topology(&self) -> Option<Arc<Topology>>;

    /// The display name of the system, such as that of its environment.
    fn place(&self) -> String;

    /// A short name for the titles of pages.
    fn title(&self) -> String;

    /// Whether a schema registry is configured.
    fn has_registry(&self) -> bool;

    /// The `Actor` that performs actions.
    fn actor(&self) -> Option<&dyn Actor>;

    /// Samples the processes and the consumer groups.
    fn now(&self) -> Sample;

    /// Like [`System::now`], with what the log shows about the groups.
    fn sample(&self) -> (Sample, LagReport);

    /// Checks which brokers respond. This is called every second, so it should be quick.
    fn pulse(&self) -> ClusterLiveness;

    /// Saves a line of history. This is called every few minutes.
    fn remember(&self, line: &str);

    /// Reads the lines that were saved in the last day, oldest first.
    fn recall(&self, each: &mut dyn FnMut(&str));

    /// Compares the cluster with the manifest.
    fn compare(&self) -> Result<Comparison, String>;

    /// The plan of `topology apply`, including ACLs, users and quotas.
    fn plan(&self) -> Result<Plan, String>;

    /// What has changed on the cluster since the manifest was applied.
    fn drift(&self) -> Result<provision::Drift, String>;

    /// The runs that the cluster has recorded.
    fn runs(&self) -> Result<provision::runs::Runs, String>;

    /// The start times of the recorded runs, oldest first. This is polled, so it should be cheap.
    fn applies(&self) -> Result<Vec<monitoring::Apply>, String>;

    /// The ACLs of the cluster and of the manifest.
    fn acls(&self) -> AclReport;

    /// Searches the records of a topic.
    fn records(&self, topic: &str, query: &RecordQuery) -> Result<SearchResult, String>;

    /// Tails a topic until `each` returns `Break`. `each` must be called at least once a second.
    fn follow(
        &self,
        topic: &str,
        query: &RecordQuery,
        each: &mut dyn FnMut(TailEvent) -> ControlFlow<()>,
    ) -> Result<(), String>;

    /// The dead letters of every service that has a dead-letter topic.
    fn dead_letters(&self) -> Result<Vec<DlqSummary>, String>;

    /// The dead letters of one service or of all, grouped by error.
    fn dead_letters_by_error(&self, query: &DlqQuery) -> Result<Vec<DlqErrors>, String>;

    /// Searches topics. Calls `each` several times a second with the progress, and finally with the result. Stops early
    /// if `each` returns `Break`.
    fn search(
        &self,
        request: &SearchRequest,
        each: &mut dyn FnMut(SearchReport) -> ControlFlow<()>,
    ) -> Result<(), String>;

    /// Tails the request's topic until `each` returns `Break`.
    fn tail(&self, request: &SearchRequest, each: &mut dyn FnMut(TailUpdate) -> ControlFlow<()>) -> Result<(), String>;

    /// What a `read_committed` consumer cannot read in the dead-letter topics of this query.
    fn unreadable_dead_letters(&self, query: &DlqQuery) -> Result<Vec<Omission>, String>;

    /// The command line for an action, which a read-only console also shows.
    fn command_line(&self, action: &Action) -> Option<String>;

    /// The subjects of the schema registry.
    fn subjects(&self) -> Result<Vec<Subject>, String>;

    /// The names of the registry's subjects.
    fn subject_names(&self) -> Result<Vec<String>, String>;

    /// The versions of a subject, and how `new` differs from `old`.
    fn versions(&self, subject: &str, old: Option<u32>, new: Option<u32>) -> Result<Versions, String>;

    /// The fields of one version of a subject.
    fn schema_fields(&self, subject: &str, version: u32) -> Result<monitoring::SchemaFields, String>;

    /// Reads the configuration of a topic that [`System::compare`] returned without one.
    fn describe_topic(&self, name: &str, topic: ObservedTopic) -> Result<ObservedTopic, String>;

    /// Every setting of a topic, with the source of its value.
    fn topic_settings(&self, name: &str, topic: ObservedTopic) -> Result<Vec<EffectiveSetting>, String>;

    /// Every setting of a broker.
    fn broker_settings(&self, id: i32) -> Result<Vec<EffectiveSetting>, String>;

    /// The text that [`System::save_muted_groups`] last saved for a cluster.
    fn load_muted_groups(&self, cluster_id: &str) -> Option<String>;

    /// Keeps other consoles from saving a cluster's muted groups until the returned file is closed.
    fn lock_muted_groups(&self, cluster_id: &str) -> Result<Option<std::fs::File>, String>;

    /// Saves the list of a cluster's muted groups, for other consoles and the next start.
    fn save_muted_groups(&self, cluster_id: &str, text: &str) -> Result<(), String>;

    /// The brokers and their replicas.
    fn layout(&self) -> Result<Layout, String>;

    /// The log and the metrics of a process that `topology up` runs.
    fn told(&self, process: &str) -> ProcessDetails;

    /// Runs an interactive query on a processor's `/state`.
    fn kept(&self, service: &str, request: &StateRequest) -> Result<Value, String>;

    /// The last lines of the log of a process that `topology up` runs, oldest first.
    fn log(&self, process: &str) -> Result<Vec<String>, String>;

    /// Reads the metrics of every service instance.
    fn scrape(&self) -> Vec<InstanceScrape>;

    /// The status of every connector.
    fn connectors(&self) -> Result<Vec<ConnectorSummary>, String>;

    /// The offsets of a declared connector.
    fn connector_offsets(&self, connector: &str) -> Result<Vec<ConnectorOffset>, String>;

    /// The latest events of one entity of an aggregate.
    fn entity_history(&self, aggregate: &str, id: &str) -> Result<EntityHistory, String>;
}

/// The cluster compared with the manifest.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The declared resources; empty without a manifest.
    pub desired: Desired,
    /// What the cluster and the registry have.
    pub observed: Observed,
    /// The steps that would make the cluster match the manifest.
    pub plan: Plan,
    /// Why schemas are not compared, if the registry does not respond.
    pub registry_problem: Option<String>,
    /// Why a previous version of the manifest is in use.
    pub manifest_problem: Option<String>,
    /// The controller quorum, if the cluster reports it.
    pub controllers: Option<Controllers>,
}
