//! Compares a processor's flow with the [flow records](topology_codec::flow_record) of the cluster, before the processor
//! joins its group.
//!
//! A usual start reads the committed offsets and the end of one partition of each own changelog. Other changelogs are
//! searched only after an edit, at a first start, or by a stateless processor upstream of a store, and only as far as the
//! ACLs of the service allow.

mod reader;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, OnceLock};

use auth::kafka::ClientConfig;
use rdkafka::error::{KafkaError, KafkaResult};
use topology_codec::flow_record::{
    CHANGELOG_SUFFIX, Conflict, Continuation, FlowRecord, History, Refusal, Repeat, TopicGraph, Unchecked,
};

use crate::client::config;
use crate::client::standalone::for_bulk_reads;
use crate::record::time::now;
use crate::schema::prefix;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError, Shutdown};
use reader::{End, HistoryReader};

/// Precedes the remedy of a loss or a repeat, because a service cannot tell whether a migration covers it.
pub(super) const MIGRATE_OR: &str = "run `topology migrate`. If no migration covers the edit,";

/// Adds the identities of the stores to a flow record. They depend on settings, which are read only at startup.
pub(crate) type AddIdentities = Box<dyn Fn(&mut FlowRecord) + Send + Sync>;

/// The flow of this build, and how it continues from the earlier flows.
pub(crate) struct FlowCheck {
    declared: FlowRecord,
    /// The source topics and the internal topics.
    inputs: Vec<&'static str>,
    add_identities: AddIdentities,
    checked: OnceLock<Checked>,
}

struct Checked {
    record: Vec<u8>,
    new_sources: BTreeSet<String>,
    last_changelogs: Option<BTreeSet<String>>,
}

impl FlowCheck {
    pub(crate) fn new(declared: FlowRecord, inputs: Vec<&'static str>, add_identities: AddIdentities) -> Self {
        Self { declared, inputs, add_identities, checked: OnceLock::new() }
    }

    /// See [`FlowRecord::downstream_stores`].
    pub(crate) fn downstream_stores(&self) -> &BTreeSet<(String, String)> {
        &self.declared.downstream_stores
    }

    /// Fails if the flow must not start, and waits while it has an unrecorded path. The inputs and the changelogs must exist.
    pub(crate) async fn admit(self: &Arc<Self>, service: &Service, group: &str) -> Result<(), ServiceError> {
        let config = for_bulk_reads(config::consumer_config(service, group));
        service.set_waiting_quietly(Need::Topics, "comparing the flow with the earlier flows");
        let mut backoff = Backoff::startup();
        while !service.shutdown().is_set() {
            let (check, config, shutdown) = (Arc::clone(self), config.clone(), service.shutdown().clone());
            let run = move || {
                check.check_start(&config, &shutdown).map_err(|error| check.explain(&error, &config, &shutdown))
            };
            let result = tokio::task::spawn_blocking(run).await;
            match result.map_err(ServiceError::client)? {
                Ok(conflicts) => {
                    let (awaited, refused): (Vec<_>, Vec<_>) = conflicts.into_iter().partition(is_awaited);
                    if !refused.is_empty() {
                        return Err(self.refusal(&refused));
                    }
                    let Some(path) = awaited.first() else { break };
                    let remedy = self.declared.remedy(path);
                    service.set_waiting(Need::Topics, &format!("waiting to start, because {path}; {remedy}"));
                }
                Err(error) => service.set_waiting(Need::Topics, &format!("waiting to read the earlier flows: {error}")),
            }
            service.pause(backoff.pause()).await;
        }
        service.readiness().mark_met(Need::Topics);
        Ok(())
    }

    /// Why a replay must replace the state; `None` if the flow can continue from it. Blocks.
    pub(crate) fn conflict(&self, config: &ClientConfig, shutdown: &Shutdown) -> KafkaResult<Option<Conflict>> {
        // A replay writes the record together with state that includes only the current sources.
        let (conflicts, checked) = self.check(config, shutdown, |record| record.former_stage_sources.clear())?;
        self.checked.set(checked).ok();
        Ok(conflicts.into_iter().find(|conflict| conflict.kind() != Refusal::Unrecorded))
    }

    /// Why the flow would be refused even after a migration of its stores. Blocks.
    pub(crate) fn conflict_outside_stores(
        &self,
        config: &ClientConfig,
        shutdown: &Shutdown,
    ) -> KafkaResult<Option<Conflict>> {
        let (conflicts, _) = self.check(config, shutdown, |_| {})?;
        Ok(conflicts.into_iter().find(|it| it.kind() != Refusal::Unrecorded && !matches!(it, Conflict::Outdated(_))))
    }

    /// Why the flow must not start. Blocks.
    fn check_start(&self, config: &ClientConfig, shutdown: &Shutdown) -> KafkaResult<Vec<Conflict>> {
        let (conflicts, checked) = self.check(config, shutdown, |_| {})?;
        if conflicts.is_empty() {
            self.checked.set(checked).ok();
        }
        Ok(conflicts)
    }

    /// Finds all conflicts, and the record to write, after `adjust` has changed it.
    fn check(
        &self,
        config: &ClientConfig,
        shutdown: &Shutdown,
        adjust: fn(&mut FlowRecord),
    ) -> KafkaResult<(Vec<Conflict>, Checked)> {
        let (reader, mut flow) = (HistoryReader::new(config, shutdown)?, self.declared.clone());
        (self.add_identities)(&mut flow);
        let mut history = self.history(&flow, &reader, End::Stable)?;
        let mut continuation = flow.continue_from(&history);
        if !continuation.conflicts.iter().all(is_awaited) {
            // An open transaction can hide the record of a replay that has just resolved the conflict.
            history = self.history(&flow, &reader, End::Written)?;
            continuation = flow.continue_from(&history);
        }
        let Continuation { mut conflicts, suspected, mut record, new_sources } = continuation;
        if conflicts.is_empty() {
            for conflict in suspected {
                conflicts.extend(is_confirmed(&flow, &conflict, &reader)?.then_some(conflict));
            }
            conflicts.extend(unchecked_sink(&flow, &history, &reader)?.map(Conflict::UncheckedSink));
        }
        adjust(&mut record);
        let recorded = flow.changelogs_on_cluster().filter_map(|changelog| history.records.get(&changelog));
        let last_changelogs =
            recorded.max_by_key(|last| last.started).map(|last| last.changelogs_on_cluster().collect());
        Ok((conflicts, Checked { record: record.to_bytes(), new_sources, last_changelogs }))
    }

    /// The value to record in the changelogs, once the flow has been checked.
    pub(crate) fn record(&self) -> Option<&[u8]> {
        self.checked.get().map(|checked| checked.record.as_slice())
    }

    /// Whether the check has shown that the state includes no record of this topic.
    pub(crate) fn is_new_source(&self, topic: &str) -> bool {
        let is_it = |name: &String| topic.strip_prefix(prefix::of_topic(name)) == Some(name);
        self.checked.get().is_some_and(|checked| checked.new_sources.iter().any(is_it))
    }

    /// The changelogs of the last flow that has committed before the check; `None` if no own changelog records one.
    pub(crate) fn last_changelogs(&self) -> Option<&BTreeSet<String>> {
        self.checked.get()?.last_changelogs.as_ref()
    }

    /// Describes a failed check, and names the changelogs that it may have waited for. Blocks.
    fn explain(&self, error: &KafkaError, config: &ClientConfig, shutdown: &Shutdown) -> String {
        let mut offline = HistoryReader::new(config, shutdown).and_then(|reader| reader.offline()).unwrap_or_default();
        let flow = &self.declared;
        offline.retain(|topic| flow.is_other_changelog(topic) || flow.changelogs_on_cluster().any(|own| own == *topic));
        if offline.is_empty() {
            return error.to_string();
        }
        format!("partition 0 of `{}` has no leader, and may record such a flow", offline.join("`, `"))
    }

    fn history(&self, flow: &FlowRecord, reader: &HistoryReader, end: End) -> KafkaResult<History> {
        let records = reader.records(&Vec::from_iter(flow.changelogs_on_cluster()), end)?;
        let mut history =
            History { offsets: reader.offset_metadata(&self.inputs)?, records, now: now(), ..History::default() };
        if flow.needs_other_changelogs(&history) {
            let mut others = reader.topics()?;
            others.retain(|topic| flow.is_other_changelog(topic));
            let records = reader.records(&others, End::Stable)?;
            tracing::debug!(changelogs = records.len(), "comparing the flow with those in other changelogs");
            history.records.extend(records);
        }
        Ok(history)
    }

    fn refusal(&self, conflicts: &[Conflict]) -> ServiceError {
        let reason = |conflict: &Conflict| format!("{}: {conflict}", conflict.consequence());
        let reasons: Vec<String> = conflicts.iter().map(reason).collect();
        let mut remedies: Vec<String> = conflicts.iter().map(|conflict| self.declared.remedy(conflict)).collect();
        remedies.dedup();
        // Unlike `plan`, the service does not know the present stages of other processors.
        let leftover = conflicts.iter().find_map(|conflict| match conflict {
            Conflict::Repeated(Repeat { link: Some(_), service, stage, .. }) => Some(format!(
                ". If `{service}` no longer has stage `{stage}`, delete its changelog with `topology apply --delete` instead"
            )),
            _ => None,
        });
        ServiceError::Record {
            record: format!("processor `{}` {}", self.declared.service, reasons.join("; it also ")),
            help: format!(
                "roll back to the previous flow, or {MIGRATE_OR} {}{}",
                remedies.join(". Also "),
                leftover.unwrap_or_default()
            ),
        }
    }
}

/// Whether the service waits until a conflict is resolved, instead of refusing to start.
fn is_awaited(conflict: &Conflict) -> bool {
    matches!(conflict, Conflict::Unrecorded(_) | Conflict::Unchecked(_) | Conflict::UncheckedSink(_))
}

/// A new sink with records, if ACLs may hide the changelog of its earlier writer and do not show that `apply` has
/// checked it. Blocks.
fn unchecked_sink(flow: &FlowRecord, history: &History, reader: &HistoryReader) -> KafkaResult<Option<String>> {
    let sinks = flow.new_sinks(history);
    if flow.has_derived_acls || sinks.is_empty() {
        return Ok(None);
    }
    let Some(sink) = first_with_records(&sinks, reader)? else { return Ok(None) };
    if first_with_records(&flow.sources, reader)?.is_none() {
        return Ok(None);
    }
    // Brokers list only the topics that a client may describe, but deny a name whether or not such a topic exists.
    let (own, mut changelogs) = (flow.name_prefix(), reader.topics()?);
    changelogs.retain(|name| name.starts_with(&own) && flow.is_other_changelog(name));
    changelogs.push(format!("{own}any{CHANGELOG_SUFFIX}"));
    for changelog in changelogs.iter().rev().filter(|name| !history.records.contains_key(*name)) {
        if reader.is_hidden(changelog)? {
            return Ok(Some(sink.clone()));
        }
    }
    Ok(None)
}

/// The first of these declared topics that may have had records. Blocks.
fn first_with_records<'t>(topics: &'t BTreeSet<String>, reader: &HistoryReader) -> KafkaResult<Option<&'t String>> {
    for topic in topics {
        if may_have_had_records(topic, reader)? {
            return Ok(Some(topic));
        }
    }
    Ok(None)
}

fn may_have_had_records(topic: &str, reader: &HistoryReader) -> KafkaResult<bool> {
    reader.may_have_had_records(&format!("{}{topic}", prefix::of_topic(topic)))
}

/// Whether a suspected conflict applies to the cluster. Blocks.
fn is_confirmed(flow: &FlowRecord, conflict: &Conflict, reader: &HistoryReader) -> KafkaResult<bool> {
    let had_records = |topic: &str| may_have_had_records(topic, reader);
    match conflict {
        Conflict::Repeated(repeat) => {
            let upstream = TopicGraph::upstream(&flow.links);
            let origins = upstream.reachable([repeat.topic.as_str()]);
            origins.into_iter().try_fold(false, |found, origin| Ok(found || had_records(origin)?))
        }
        // An unchanged flow also lacks offsets in an input that has never had records.
        Conflict::Unchecked(Unchecked { changelog, link }) => {
            Ok(had_records(&link.input)? && had_records(&link.output)? && reader.is_hidden(changelog)?)
        }
        _ => Ok(false),
    }
}

impl fmt::Debug for FlowCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FlowCheck").field("declared", &self.declared).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use rdkafka::mocking::MockCluster;

    use super::*;

    #[test]
    fn a_failed_check_names_the_changelog_that_is_offline() {
        let cluster = MockCluster::new(1).unwrap();
        for (topic, leader) in [("other-changelog", None), ("online-changelog", Some(1)), ("unrelated", None)] {
            cluster.create_topic(topic, 1, 1).unwrap();
            cluster.partition_leader(topic, 0, leader).unwrap();
        }
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", cluster.bootstrap_servers()).set("group.id", "shop");
        let check = FlowCheck::new(FlowRecord::default(), Vec::new(), Box::new(|_| {}));
        let reason = check.explain(&KafkaError::Canceled, &config, &Shutdown::new());
        assert!(reason.starts_with("partition 0 of `other-changelog` has no leader"), "{reason}");
    }
}
