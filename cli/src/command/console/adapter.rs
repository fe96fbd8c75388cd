//! Implements the console's trait [`System`] with the backend of `operate`. Neither crate depends on the other.

use std::ops::ControlFlow;
use std::sync::Arc;

use console::internal::system::{
    DlqSummary, EntityHistory, InstanceScrape, ProcessDetails, RecordQuery, Sample, SearchResult, StateRequest,
    Subject, System, TailEvent, Versions,
};
use console::messages::{DlqErrors, DlqQuery};
use console::omission::Omission;
use console::search::{SearchReport, SearchRequest, TailUpdate};
use console::{AclReport, Action, Actor, Apply, ClusterAcls, SchemaFields};
use operate::internal::connectors::{self, ConnectorOffset, ConnectorSummary};
use operate::internal::console::{Backend, Comparison};
use operate::internal::monitor;
use provision::internal::Observed;
use provision::observed::{EffectiveSetting, ObservedAccess, ObservedTopic};
use provision::runs::Runs;
use provision::{ClusterLiveness, Drift, Layout, Plan};
use serde_json::Value;
use topology::internal::ir::Topology;

use super::muted_groups;
use crate::args::Endpoints;
use crate::failure::Failure;

/// The prefix of the reason that `provision` gives for unreadable ACLs when the brokers return `SECURITY_DISABLED`.
const NO_AUTHORIZER: &str = "the cluster has no authorizer";

pub(super) struct Adapter {
    pub(super) backend: Backend,
    /// The cluster and the registry, if they override those of the environment.
    pub(super) endpoints: Endpoints,
    pub(super) allows_writes: bool,
}

impl System for Adapter {
    fn topology(&self) -> Option<Arc<Topology>> {
        self.backend.loaded().context.topology.as_deref().map(topology::internal::unshare).cloned()
    }

    fn place(&self) -> String {
        self.backend.place()
    }

    fn title(&self) -> String {
        self.backend.title()
    }

    fn has_registry(&self) -> bool {
        self.backend.loaded().context.connection.registry.is_some()
    }

    fn actor(&self) -> Option<&dyn Actor> {
        self.allows_writes.then_some(self as &dyn Actor)
    }

    fn now(&self) -> Sample {
        self.backend.sample().0
    }

    fn sample(&self) -> (Sample, provision::lag::LagReport) {
        self.backend.sample()
    }

    fn pulse(&self) -> ClusterLiveness {
        self.backend.liveness()
    }

    fn remember(&self, line: &str) {
        if let Some(history) = self.backend.history() {
            history.append(line);
        }
    }

    fn recall(&self, each: &mut dyn FnMut(&str)) {
        if let Some(history) = self.backend.history() {
            history.read(each);
        }
    }

    fn compare(&self) -> Result<console::internal::system::Comparison, String> {
        let Comparison { desired, observed, plan, registry_problem, manifest_problem, controllers } =
            as_text(self.backend.compare())?;
        Ok(console::internal::system::Comparison {
            desired,
            observed,
            plan,
            registry_problem,
            manifest_problem,
            controllers,
        })
    }

    fn plan(&self) -> Result<Plan, String> {
        as_text(self.backend.full_plan())
    }

    fn drift(&self) -> Result<Drift, String> {
        as_text(self.backend.detect_drift())
    }

    fn runs(&self) -> Result<Runs, String> {
        as_text(self.backend.run_history())
    }

    fn applies(&self) -> Result<Vec<Apply>, String> {
        as_text(self.backend.recorded_applies())
    }

    fn acls(&self) -> AclReport {
        let (observed, declared) = self.backend.acls();
        AclReport::new(as_text(observed).map_or_else(ClusterAcls::Unreadable, cluster_acls), declared)
    }

    fn records(&self, topic: &str, query: &RecordQuery) -> Result<SearchResult, String> {
        monitor::search(&self.backend.loaded().context, topic, query)
    }

    fn follow(
        &self,
        topic: &str,
        query: &RecordQuery,
        each: &mut dyn FnMut(TailEvent) -> ControlFlow<()>,
    ) -> Result<(), String> {
        monitor::tail(&self.backend.loaded().context, topic, query, each)
    }

    fn dead_letters(&self) -> Result<Vec<DlqSummary>, String> {
        as_text(self.backend.dead_letters())
    }

    fn dead_letters_by_error(&self, query: &DlqQuery) -> Result<Vec<DlqErrors>, String> {
        as_text(monitor::dead_letters_by_error(&self.backend.loaded().context, query))
    }

    fn search(
        &self,
        request: &SearchRequest,
        each: &mut dyn FnMut(SearchReport) -> ControlFlow<()>,
    ) -> Result<(), String> {
        monitor::search_topics(&self.backend.loaded().context, request, each)
    }

    fn tail(&self, request: &SearchRequest, each: &mut dyn FnMut(TailUpdate) -> ControlFlow<()>) -> Result<(), String> {
        monitor::tail_topic(&self.backend.loaded().context, request, each)
    }

    fn unreadable_dead_letters(&self, query: &DlqQuery) -> Result<Vec<Omission>, String> {
        as_text(monitor::unreadable_dead_letters(&self.backend.loaded().context, query))
    }

    fn command_line(&self, action: &Action) -> Option<String> {
        Some(self.command(action))
    }

    fn subjects(&self) -> Result<Vec<Subject>, String> {
        as_text(monitor::subjects(&self.backend.loaded().context.connection))
    }

    fn subject_names(&self) -> Result<Vec<String>, String> {
        as_text(monitor::subject_names(&self.backend.loaded().context.connection))
    }

    fn versions(&self, subject: &str, old: Option<u32>, new: Option<u32>) -> Result<Versions, String> {
        as_text(monitor::versions(&self.backend.loaded().context.connection, subject, old, new))
    }

    fn schema_fields(&self, subject: &str, version: u32) -> Result<SchemaFields, String> {
        as_text(monitor::schema_fields(&self.backend.loaded().context.connection, subject, version))
    }

    fn describe_topic(&self, name: &str, topic: ObservedTopic) -> Result<ObservedTopic, String> {
        as_text(self.backend.describe_topic(name, topic))
    }

    fn topic_settings(&self, name: &str, _topic: ObservedTopic) -> Result<Vec<EffectiveSetting>, String> {
        as_text(self.backend.topic_settings(name))
    }

    fn broker_settings(&self, id: i32) -> Result<Vec<EffectiveSetting>, String> {
        as_text(self.backend.broker_settings(id))
    }

    fn load_muted_groups(&self, cluster_id: &str) -> Option<String> {
        muted_groups::load(cluster_id)
    }

    fn lock_muted_groups(&self, cluster_id: &str) -> Result<Option<std::fs::File>, String> {
        as_text(muted_groups::lock(cluster_id).map(Some))
    }

    fn save_muted_groups(&self, cluster_id: &str, text: &str) -> Result<(), String> {
        as_text(muted_groups::save(cluster_id, text))
    }

    fn layout(&self) -> Result<Layout, String> {
        as_text(self.backend.layout())
    }

    fn told(&self, process: &str) -> ProcessDetails {
        self.backend.process_details(process)
    }

    fn kept(&self, service: &str, query: &StateRequest) -> Result<Value, String> {
        self.backend.query_instance(service, query)
    }

    fn log(&self, process: &str) -> Result<Vec<String>, String> {
        self.backend.read_log(process)
    }

    fn scrape(&self) -> Vec<InstanceScrape> {
        self.backend.scrape_instances()
    }

    fn connectors(&self) -> Result<Vec<ConnectorSummary>, String> {
        as_text(self.backend.connectors())
    }

    fn connector_offsets(&self, connector: &str) -> Result<Vec<ConnectorOffset>, String> {
        as_text(connectors::offsets(&self.backend.loaded().context, connector)).map(|report| report.offsets)
    }

    fn entity_history(&self, aggregate: &str, id: &str) -> Result<EntityHistory, String> {
        self.backend.read_entity(aggregate, id)
    }
}

/// Converts a failure to the one line that the console shows.
pub(super) fn as_text<T>(result: Result<T, Failure>) -> Result<T, String> {
    result.map_err(|failure| failure.sentence())
}

fn cluster_acls(observed: Observed) -> ClusterAcls {
    match observed.access.expect("ACLs are read when the desired state has any") {
        ObservedAccess::Told(acls) => ClusterAcls::Listed {
            acls: acls.into_iter().collect(),
            may_allow_everyone: observed.authorizer.may_allow_everyone,
            principal: observed.authorizer.principal,
        },
        ObservedAccess::Withheld(why) if why.starts_with(NO_AUTHORIZER) => ClusterAcls::NoAuthorizer,
        ObservedAccess::Withheld(why) => ClusterAcls::Unreadable(why),
    }
}
