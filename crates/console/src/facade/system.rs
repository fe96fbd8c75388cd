//! The data source of the console, as programs implement it.

use std::ops::ControlFlow;
use std::sync::Arc;

use monitoring::connectors::ConnectorSummary;
use monitoring::messages::{DlqErrors, DlqQuery, ScanReport, ScanRequest, is_key};
use monitoring::omission::{Omission, OmissionReason};
use monitoring::search::{SearchReport, SearchRequest, TailStatus, TailUpdate};
use monitoring::{DlqSummary, ProcessDetails, RecordQuery, Sample, SearchResult, StateRequest, TailEvent};
use provision::connect::ConnectorOffset;
use provision::lag::LagReport;
use provision::observed::{Controllers, Defaults, EffectiveSetting, ObservedTopic};
use provision::{ClusterLiveness, Desired, Layout, Observed, Plan};
use serde_json::Value;
use topology::Topology;

use crate::acls::{AclReport, ClusterAcls};
use crate::action::{Action, Actor};

pub use monitoring::{
    DlqSummary as Letters, EntityHistory, InstanceScrape, ProcessDetails as Told, RecordQuery as Wanted, Sample as Now,
    SearchResult as Records, StateRequest as Question, Subject, TailEvent as Coming, Version, Versions,
};

/// Provides the data of a running system. Its methods may block. A `String` error is a message for the user.
pub trait System: Send + Sync + 'static {
    /// The current manifest, if there is one.
    fn topology(&self) -> Option<Arc<Topology>>;

    /// The display name of the system, such as that of its environment.
    fn place(&self) -> String;

    /// A short name for the titles of pages. Default: [`System::place`].
    fn title(&self) -> String {
        self.place()
    }

    /// Whether a schema registry is configured. Default: yes.
    fn has_registry(&self) -> bool {
        true
    }

    /// The `Actor` that performs actions. Default: none, so the console is read-only.
    fn actor(&self) -> Option<&dyn Actor> {
        None
    }

    /// Samples the processes and the consumer groups.
    fn now(&self) -> Sample;

    /// Like [`System::now`], with what the log shows about the groups. Default: their lag is taken as it is.
    fn sample(&self) -> (Sample, LagReport) {
        let sample = self.now();
        let report = LagReport::assumed(sample.groups.as_deref().unwrap_or_default());
        (sample, report)
    }

    /// Checks which brokers respond. This is called every second, so it should be quick.
    fn pulse(&self) -> ClusterLiveness {
        ClusterLiveness::default()
    }

    /// Saves a line of history. This is called every few minutes. Default: nothing is saved.
    fn remember(&self, _line: &str) {}

    /// Reads the lines that were saved in the last day, oldest first. Default: there are none.
    fn recall(&self, _each: &mut dyn FnMut(&str)) {}

    /// Compares the cluster with the manifest.
    fn compare(&self) -> Result<Comparison, String>;

    /// The plan of `topology apply`, including ACLs, users and quotas. Default: the plan from [`System::compare`].
    fn plan(&self) -> Result<Plan, String> {
        self.compare().map(|comparison| comparison.plan)
    }

    /// What has changed on the cluster since the manifest was applied. Default: an error.
    fn drift(&self) -> Result<provision::Drift, String> {
        Err("this console does not detect drift".to_owned())
    }

    /// The runs that the cluster has recorded. Default: none.
    fn runs(&self) -> Result<provision::runs::Runs, String> {
        Ok(provision::runs::Runs::default())
    }

    /// The start times of the recorded runs, oldest first. This is polled, so it should be cheap. Default: none.
    fn applies(&self) -> Result<Vec<monitoring::Apply>, String> {
        Ok(Vec::new())
    }

    /// The ACLs of the cluster and of the manifest. Default: they cannot be read.
    fn acls(&self) -> AclReport {
        AclReport::new(ClusterAcls::Unreadable("this console does not list ACLs".to_owned()), None)
    }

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

    /// The dead letters of one service or of all, grouped by error. Default: an error.
    fn dead_letters_by_error(&self, _query: &DlqQuery) -> Result<Vec<DlqErrors>, String> {
        Err("this system cannot group dead letters".to_owned())
    }

    /// Scans topics. Calls `each` several times a second with the progress, and finally with the result. Stops early if
    /// `each` returns `Break`. Default: an error.
    fn scan(&self, _request: &ScanRequest, _each: &mut dyn FnMut(ScanReport) -> ControlFlow<()>) -> Result<(), String> {
        Err("this system cannot scan topics".to_owned())
    }

    /// Like [`System::scan`], with more options and a report of what was not read. Default: that scan, or an error if
    /// the request has any of those options.
    fn search(
        &self,
        request: &SearchRequest,
        each: &mut dyn FnMut(SearchReport) -> ControlFlow<()>,
    ) -> Result<(), String> {
        self.scan(plain(request)?, &mut |report| each(report.into()))
    }

    /// Tails the request's topic until `each` returns `Break`. Default: the matching records of [`System::follow`].
    fn tail(&self, request: &SearchRequest, each: &mut dyn FnMut(TailUpdate) -> ControlFlow<()>) -> Result<(), String> {
        let ScanRequest { topics, from, partitions, key, filter, .. } = plain(request)?;
        let topic = topics.first().ok_or("a live tail needs a topic")?;
        let is_selected = |record: &Value| {
            (key.is_empty() || is_key(&record["key"], key))
                && (partitions.is_empty() || partitions.iter().any(|partition| record["partition"] == *partition))
        };
        let mut status = TailStatus::default();
        self.follow(topic, &RecordQuery { from: from.clone(), filter: filter.clone() }, &mut |event| match event {
            TailEvent::Record { record, bytes } if is_selected(&record) => each(TailUpdate::Record { record, bytes }),
            TailEvent::Record { .. } => ControlFlow::Continue(()),
            TailEvent::Nothing => each(TailUpdate::Status(status.clone())),
            TailEvent::Skipped => {
                status.omissions = vec![Omission::new(topic, OmissionReason::RateLimit, Vec::new(), None)];
                ControlFlow::Continue(())
            }
        })
    }

    /// What a `read_committed` consumer cannot read in the dead-letter topics of this query. Default: nothing.
    fn unreadable_dead_letters(&self, _query: &DlqQuery) -> Result<Vec<Omission>, String> {
        Ok(Vec::new())
    }

    /// The command line for an action, which a read-only console also shows. Default: the actor's command.
    fn command_line(&self, action: &Action) -> Option<String> {
        self.actor().map(|actor| actor.command(action))
    }

    /// The subjects of the schema registry.
    fn subjects(&self) -> Result<Vec<Subject>, String>;

    /// The names of the registry's subjects. Default: those of [`System::subjects`].
    fn subject_names(&self) -> Result<Vec<String>, String> {
        Ok(self.subjects()?.into_iter().map(|subject| subject.name).collect())
    }

    /// The versions of a subject, and how `new` differs from `old`. Default: the latest version and its predecessor.
    fn versions(&self, subject: &str, old: Option<u32>, new: Option<u32>) -> Result<Versions, String>;

    /// The fields of one version of a subject. Default: an error.
    fn schema_fields(&self, _subject: &str, _version: u32) -> Result<monitoring::SchemaFields, String> {
        Err("this system does not parse schemas".to_owned())
    }

    /// Reads the configuration of a topic that [`System::compare`] returned without one. Default: an error.
    fn describe_topic(&self, _name: &str, _topic: ObservedTopic) -> Result<ObservedTopic, String> {
        Err("this console reads only the configuration of declared topics".to_owned())
    }

    /// Every setting of a topic, with the source of its value. Default: the overrides and the defaults of `topic`, or
    /// those from [`System::describe_topic`] if it has none.
    fn topic_settings(&self, name: &str, topic: ObservedTopic) -> Result<Vec<EffectiveSetting>, String> {
        let is_described = !topic.config.is_empty() || topic.defaults != Defaults::default();
        Ok(if is_described { topic } else { self.describe_topic(name, topic)? }.settings())
    }

    /// Every setting of a broker. Default: an error.
    fn broker_settings(&self, _id: i32) -> Result<Vec<EffectiveSetting>, String> {
        Err("this console does not read the configuration of brokers".to_owned())
    }

    /// The text that [`System::save_muted_groups`] last saved for a cluster. Default: none.
    fn load_muted_groups(&self, _cluster_id: &str) -> Option<String> {
        None
    }

    /// Keeps other consoles from saving a cluster's muted groups until the returned file is closed. Default: no lock.
    fn lock_muted_groups(&self, _cluster_id: &str) -> Result<Option<std::fs::File>, String> {
        Ok(None)
    }

    /// Saves the list of a cluster's muted groups, for other consoles and the next start. Default: an error.
    fn save_muted_groups(&self, _cluster_id: &str, _text: &str) -> Result<(), String> {
        Err("this console has no storage".to_owned())
    }

    /// The brokers and their replicas.
    fn layout(&self) -> Result<Layout, String>;

    /// The log and the metrics of a process that `topology up` runs.
    fn told(&self, process: &str) -> ProcessDetails;

    /// Runs an interactive query on a processor's `/state`.
    fn kept(&self, service: &str, request: &StateRequest) -> Result<Value, String>;

    /// The last lines of the log of a process that `topology up` runs, oldest first.
    fn log(&self, process: &str) -> Result<Vec<String>, String> {
        self.told(process).log
    }

    /// Reads the metrics of every service instance. Default: no instances are known.
    fn scrape(&self) -> Vec<InstanceScrape> {
        Vec::new()
    }

    /// The status of every connector. Default: there are none.
    fn connectors(&self) -> Result<Vec<ConnectorSummary>, String> {
        Ok(Vec::new())
    }

    /// The offsets of a declared connector. Default: an error.
    fn connector_offsets(&self, _connector: &str) -> Result<Vec<ConnectorOffset>, String> {
        Err("this console cannot read the offsets of connectors".to_owned())
    }

    /// The latest events of one entity of an aggregate. Default: an error.
    fn entity_history(&self, _aggregate: &str, _id: &str) -> Result<EntityHistory, String> {
        Err("this console cannot read the events of aggregates".to_owned())
    }
}

/// The scan of a request that needs nothing else.
fn plain(request: &SearchRequest) -> Result<&ScanRequest, String> {
    // The order only decides which matches an incomplete result has.
    let mut plain = SearchRequest::from(request.scan.clone());
    plain.order = request.order;
    if *request == plain {
        Ok(&request.scan)
    } else {
        Err("this system cannot search with an end, a time zone, an isolation level or a deserializer".to_owned())
    }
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
