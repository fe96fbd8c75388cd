//! Presents a released `System` as the one that the console reads.

use std::ops::ControlFlow;
use std::sync::Arc;

use monitoring::connectors::ConnectorSummary;
use monitoring::messages::{DlqErrors, DlqQuery};
use monitoring::omission::Omission;
use monitoring::search::{SearchReport, SearchRequest, TailUpdate};
use monitoring::{
    DlqSummary, EntityHistory, InstanceScrape, ProcessDetails, RecordQuery, Sample, SearchResult, StateRequest,
    Subject, TailEvent, Versions,
};
use provision::connect::ConnectorOffset;
use provision::internal::bridge::models;
use provision::lag::LagReport;
use provision::observed::{EffectiveSetting, ObservedTopic};
use provision::{ClusterLiveness, Layout, Plan};
use serde_json::Value;
use topology::internal::ir::Topology;
use topology::internal::unshare;

use super::system as released;
use crate::acls::AclReport;
use crate::action::{Action, Actor};
use crate::internal::system::{Comparison, System};

pub(super) struct Adapter<S>(pub(super) S);

macro_rules! forward {
    ($(fn $name:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {
        $(fn $name(&self, $($argument: $type),*) $(-> $result)? {
            self.0.$name($($argument),*)
        })*
    };
}

impl<S: released::System> System for Adapter<S> {
    fn topology(&self) -> Option<Arc<Topology>> {
        self.0.topology().map(|topology| Arc::clone(unshare(&topology)))
    }

    fn compare(&self) -> Result<Comparison, String> {
        let released::Comparison { desired, observed, plan, registry_problem, manifest_problem, controllers } =
            self.0.compare()?;
        let (desired, observed) = models(desired, observed);
        Ok(Comparison { desired, observed, plan, registry_problem, manifest_problem, controllers })
    }

    forward! {
        fn place() -> String;
        fn title() -> String;
        fn has_registry() -> bool;
        fn actor() -> Option<&dyn Actor>;
        fn now() -> Sample;
        fn sample() -> (Sample, LagReport);
        fn pulse() -> ClusterLiveness;
        fn remember(line: &str);
        fn recall(each: &mut dyn FnMut(&str));
        fn plan() -> Result<Plan, String>;
        fn drift() -> Result<provision::Drift, String>;
        fn runs() -> Result<provision::runs::Runs, String>;
        fn applies() -> Result<Vec<monitoring::Apply>, String>;
        fn acls() -> AclReport;
        fn records(topic: &str, query: &RecordQuery) -> Result<SearchResult, String>;
        fn follow(topic: &str, query: &RecordQuery, each: &mut dyn FnMut(TailEvent) -> ControlFlow<()>) -> Result<(), String>;
        fn dead_letters() -> Result<Vec<DlqSummary>, String>;
        fn dead_letters_by_error(query: &DlqQuery) -> Result<Vec<DlqErrors>, String>;
        fn search(request: &SearchRequest, each: &mut dyn FnMut(SearchReport) -> ControlFlow<()>) -> Result<(), String>;
        fn tail(request: &SearchRequest, each: &mut dyn FnMut(TailUpdate) -> ControlFlow<()>) -> Result<(), String>;
        fn unreadable_dead_letters(query: &DlqQuery) -> Result<Vec<Omission>, String>;
        fn command_line(action: &Action) -> Option<String>;
        fn subjects() -> Result<Vec<Subject>, String>;
        fn subject_names() -> Result<Vec<String>, String>;
        fn versions(subject: &str, old: Option<u32>, new: Option<u32>) -> Result<Versions, String>;
        fn schema_fields(subject: &str, version: u32) -> Result<monitoring::SchemaFields, String>;
        fn describe_topic(name: &str, topic: ObservedTopic) -> Result<ObservedTopic, String>;
        fn topic_settings(name: &str, topic: ObservedTopic) -> Result<Vec<EffectiveSetting>, String>;
        fn broker_settings(id: i32) -> Result<Vec<EffectiveSetting>, String>;
        fn load_muted_groups(cluster_id: &str) -> Option<String>;
        fn lock_muted_groups(cluster_id: &str) -> Result<Option<std::fs::File>, String>;
        fn save_muted_groups(cluster_id: &str, text: &str) -> Result<(), String>;
        fn layout() -> Result<Layout, String>;
        fn told(process: &str) -> ProcessDetails;
        fn kept(service: &str, request: &StateRequest) -> Result<Value, String>;
        fn log(process: &str) -> Result<Vec<String>, String>;
        fn scrape() -> Vec<InstanceScrape>;
        fn connectors() -> Result<Vec<ConnectorSummary>, String>;
        fn connector_offsets(connector: &str) -> Result<Vec<ConnectorOffset>, String>;
        fn entity_history(aggregate: &str, id: &str) -> Result<EntityHistory, String>;
    }
}
