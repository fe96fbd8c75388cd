//! Records the [wanted flow](codec::internal::wanted_flow) of each processor, so that only that flow migrates in a rollout.
//!
//! A processor gets a record with its first edit that needs a savepoint. From then on, every other flow replaces it.

use std::collections::BTreeSet;

use codec::internal::wanted_flow::{self, WantedStore, apply_command};
use codec::state_identity::digest;
use provision::Connection;
use provision::internal::{store_wanted_digest, wanted_digest};
use provision::plan::Notice;
use records::{NewRecord, Writer};
use topology::internal::ir::{FlowRole, Service};

use super::{PlanReport, PlanRequest};
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::operations::context::cluster;
use crate::{flow_records, interrupt};

/// The records that `apply` writes once its plan has succeeded.
#[derive(Debug)]
pub struct WantedFlows {
    flows: Vec<WantedFlow>,
    /// The names in the consent that no migration of the plan deletes.
    unused: Vec<String>,
}

#[derive(Debug)]
struct WantedFlow {
    processor: String,
    group: String,
    digest: String,
    /// The record for each existing changelog.
    stores: Vec<(String, WantedStore)>,
    /// Whether the plan has a migration that a rollout can run, and the values that it deletes.
    migrates_in_rollout: bool,
    deleted: BTreeSet<String>,
    deletable: BTreeSet<String>,
}

impl WantedFlows {
    /// `consent` names the values that a migration may delete, as `PROCESSOR.STAGE.FIELD` or `PROCESSOR.STAGE`.
    pub fn of(request: &PlanRequest<'_>, report: &PlanReport, consent: &[String]) -> Result<Self, Failure> {
        let processors =
            request.topology.processors().filter(|(service, flow)| flow.has_state() && !service.is_aggregate());
        let flows: Vec<_> =
            processors.filter_map(|(service, _)| WantedFlow::of(service, request, report, consent)).collect();
        let mut unused = Vec::new();
        for name in consent {
            let named = name
                .split_once('.')
                .and_then(|(own, value)| Some((flows.iter().find(|it| it.processor == own)?, value)));
            let (flow, value) = named.ok_or_else(|| {
                Failure::usage(format!("`{name}` is not a value of a stateful processor"))
                    .help("write PROCESSOR.STAGE.FIELD, as `topology plan` prints it; nothing was changed")
            })?;
            if flow.deleted.contains(value) {
                continue;
            }
            // A job that is repeated after the migration names values that are gone, and must succeed.
            if !flow.deleted.is_subset(&flow.deletable) {
                let command = apply_command(flow.deleted.iter().map(|value| (flow.processor.as_str(), value)));
                return Err(Failure::usage(format!("the migration does not delete `{name}`"))
                    .help(format!("to delete the values that it drops, run `{command}`; nothing was changed")));
            }
            unused.push(name.clone());
        }
        Ok(Self { flows, unused })
    }

    /// Writes the records. Without consent to pass on, a failure is only a warning: `apply` does not need that access.
    pub fn record(&self, connection: &Connection, observer: &dyn Observer) -> Result<(), Failure> {
        for name in &self.unused {
            observer.notify(Event::Warning(&format!("this plan has no migration that deletes `{name}`")));
        }
        for flow @ WantedFlow { processor, .. } in self.flows.iter().filter(|flow| !flow.stores.is_empty()) {
            match interrupt::block_on(async { Ok(flow.write(connection).await) })? {
                Ok(()) => flow.report(observer),
                Err(cause) => {
                    let problem =
                        format!("cannot record the flow of `{processor}` for its rollout: {}", cause.problem());
                    let help =
                        format!("apply again with Write on its changelogs, or run `topology migrate {processor}`");
                    if !flow.deletable.is_empty() {
                        return Err(Failure::environment(problem).help(help));
                    }
                    observer.notify(Event::Warning(&format!("{problem}; {help}")));
                }
            }
        }
        Ok(())
    }
}

impl WantedFlow {
    /// `None` if there is nothing to record.
    fn of(service: &Service, request: &PlanRequest<'_>, report: &PlanReport, consent: &[String]) -> Option<Self> {
        let (processor, group) = (service.name.to_string(), service.group()?.to_string());
        let changes = report.plan.notices.iter().filter_map(|notice| match notice {
            Notice::StoreChanged {
                processor: own, needs_savepoint: true, migrates_in_rollout, deleted_values, ..
            } => (*own == processor).then_some((*migrates_in_rollout, deleted_values)),
            _ => None,
        });
        let changes: Vec<_> = changes.collect();
        let named = consent.iter().filter_map(|name| name.strip_prefix(&processor)?.strip_prefix('.'));
        let deletable: BTreeSet<String> = named.map(str::to_owned).collect();
        let known = wanted_digest(&report.observed, &group);
        if changes.is_empty() && deletable.is_empty() && (known.is_none() || !request.selectors.is_empty()) {
            return None;
        }
        let identities = request.topology.state_identities(service, Some(request.environment));
        let digest = digest(identities.values().map(|it| String::from_utf8_lossy(&it.to_bytes()).into_owned()));
        let stores = request.topology.flow_topics(service).into_iter().filter_map(|topic| {
            let FlowRole::Changelog(stage) = topic.role else { return None };
            report.observed.topics.get(topic.name.as_str())?;
            let store = WantedStore { identity: identities.get(&stage)?.clone(), deletable: deletable.clone() };
            Some((topic.name.to_string(), store))
        });
        let stores = stores.collect();
        let is_current = changes.is_empty() && deletable.is_empty() && known == Some(&digest);
        (!is_current).then(|| Self {
            processor,
            group,
            digest,
            stores,
            migrates_in_rollout: !changes.is_empty()
                && changes.iter().all(|(in_rollout, _)| *in_rollout)
                && super::migration::require_no_rebuild(&report.plan, service).is_ok(),
            deleted: changes.iter().flat_map(|(_, values)| *values).cloned().collect(),
            deletable,
        })
    }

    /// The digest is cleared first, so that the next `apply` repairs an interrupted write.
    async fn write(&self, connection: &Connection) -> Result<(), Failure> {
        let record = |(changelog, store): &(String, WantedStore)| {
            flow_records::reserved_record(changelog.clone(), wanted_flow::KEY, store.to_bytes())
        };
        let records: Vec<NewRecord> = self.stores.iter().map(record).collect();
        store_wanted_digest(connection, &self.group, "").await?;
        Writer::connect(&cluster(connection))?.write(&records, |_| {}).await?;
        Ok(store_wanted_digest(connection, &self.group, &self.digest).await?)
    }

    fn report(&self, observer: &dyn Observer) {
        let Self { processor, deleted, .. } = self;
        if !self.migrates_in_rollout {
            return;
        }
        if deleted.is_subset(&self.deletable) {
            let notice =
                format!("recorded the flow of `{processor}`: its exported deployment migrates during the rollout");
            return observer.notify(Event::Notice(&notice));
        }
        observer.notify(Event::Warning(&format!(
            "the new version of `{processor}` will wait, because its migration deletes stored values; before the rollout, run \
             `{}` or `topology migrate {processor}`",
            apply_command(deleted.iter().map(|value| (processor.as_str(), value)))
        )));
    }
}
