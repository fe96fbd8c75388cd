//! Checks that stages can decode their changelogs. No topic config or subject reveals a change of state format.

mod identity;
mod marks;
mod pending;
mod recorded;
mod returning;

use codec::flow_record::CHANGELOG_SUFFIX;
use codec::state_schema::WRITER_KEY;
use codegen::internal::services::{Store, stores};
use provision::internal::{Observed, store_changed};
use provision::plan::{Change, Notice};
use provision::{Connection, Plan};
use records::Record;
use topology::internal::compatibility::{allows_state_change, allows_stranded_results};
use topology::internal::ir::{Service, Topology};

pub use self::marks::RefusalMarks;
use super::migration::cannot_migrate;
use super::sample::{self, CHECKPOINT};
use crate::failure::Failure;
use crate::operations::plan::PlanRequest;

/// A notice for each stage whose state is converted or must be rebuilt, and the marks that `apply` must commit.
pub(super) async fn outdated(
    request: &PlanRequest<'_>,
    observed: &Observed,
    connection: &Connection,
) -> (Vec<Notice>, RefusalMarks) {
    let PlanRequest { topology, environment, .. } = *request;
    let stores = stores(topology);
    let (latest, denied) =
        sample::records(stores.iter().map(|store| store.changelog.as_str()), observed, connection).await;
    let identities = identity::declared(topology, environment, &stores);
    let (recorded, mut notices) = (Box::pin(identity::recorded(&latest, observed, connection)).await, Vec::new());
    let (conflicts, marks) =
        Box::pin(pending::conflicts(request, observed, denied.is_none().then_some(&latest), connection)).await;
    for store in &stores {
        if returning::is_discarded(&conflicts, store.service.name.as_str(), store.stage.name.as_str()) {
            continue;
        }
        let own = identities.get(store.changelog.as_str());
        let compared = own.zip(recorded.get(store.changelog.as_str()));
        let edit = compared.and_then(|(own, records)| identity::check(store, own, records));
        if let Some(change) =
            compared.filter(|_| edit.is_none()).and_then(|(own, records)| identity::change(own, records))
        {
            let is_rewritten = change.rewrites_values();
            notices.push(store_changed(store.service.name.as_str(), store.stage.name.as_str(), change));
            // The migration checks the schemas of the fields that it keeps.
            if is_rewritten {
                continue;
            }
        }
        let partitions = latest.get(store.changelog.as_str()).into_iter().flat_map(|partitions| partitions.values());
        let tails = partitions.map(|records| ChangelogTail::of(records));
        let mut values = tails.clone().filter_map(|tail| tail.value);
        let outdated = if let Some((rows, id)) = &store.rows {
            let is_current = |tail: ChangelogTail<'_>| match tail.writer {
                Some(writer) => writer == id.to_be_bytes(),
                None => tail.value.is_none_or(|value| store.can_read(value)),
            };
            if tails.clone().all(is_current) {
                None
            } else {
                Box::pin(recorded::check((topology, store, rows), own, observed, connection)).await
            }
        } else {
            values.clone().any(|value| !store.can_read(value)).then(|| notice(store))
        };
        // Several stores can record the same edit. An incompatible schema is the more specific reason, so it takes
        // precedence.
        if let Some(edit) =
            edit.filter(|_| !matches!(outdated, Some(Notice::StateSchemaChanged { incompatibility: Some(_), .. })))
        {
            notices.extend((!notices.contains(&edit)).then_some(edit));
            continue;
        }
        let has_identity = recorded.get(store.changelog.as_str()).is_some_and(|records| !records.is_empty());
        if let Some(own) = own.filter(|_| !has_identity && identity::is_used(latest.get(store.changelog.as_str()))) {
            for notice in identity::adoption(store, own) {
                notices.extend((!notices.contains(&notice)).then_some(notice));
            }
        }
        notices.extend(outdated.or_else(|| {
            let (processor, stage) = (store.service.name.to_string(), store.stage.name.to_string());
            values
                .any(|value| store.lacks_retractions(value))
                .then_some(Notice::RetractionsMissing { processor, stage })
        }));
    }
    notices.extend(conflicts.into_iter().chain(denied));
    (notices, marks)
}

/// Fails if a processor would lose results or process records twice, unless the manifest allows that. `apply` checks this too: ACLs
/// can hide the evidence from the service, so it must not get its new topics and ACLs unnoticed.
pub fn refuse_conflicts(topology: &Topology, plan: &Plan) -> Result<(), Failure> {
    refuse_unless(plan, |processor| {
        topology.services.iter().any(|own| own.name.as_str() == processor && allows_stranded_results(topology, own))
    })
}

fn refuse_unless(plan: &Plan, is_allowed: impl Fn(&str) -> bool) -> Result<(), Failure> {
    let refused = plan.notices.iter().filter_map(conflict).filter(|conflict| !is_allowed(conflict.processor));
    let (reasons, remedies): (Vec<String>, Vec<&str>) = refused
        .map(|FlowConflict { processor, consequence, reason, remedy }| {
            (format!("processor `{processor}` {consequence}: {reason}"), remedy)
        })
        .unzip();
    if reasons.is_empty() {
        return Ok(());
    }
    Err(Failure::findings(reasons.join("; ")).help(conflict_help(plan, &remedies.join(". Also "))))
}

/// Like [`refuse_conflicts`], for the processors other than these. It ignores `allow`, because only `apply` marks offsets.
pub fn refuse_other_conflicts(plan: &Plan, except: &[&Service]) -> Result<(), Failure> {
    refuse_unless(plan, |processor| except.iter().any(|service| service.name.as_str() == processor))
}

/// Fails if a path needs a migration, unless the manifest allows its conflicts. Its topics and ACLs would let it start early.
pub fn refuse_new_paths(topology: &Topology, plan: &Plan) -> Result<(), Failure> {
    let conflicts = plan.notices.iter().flat_map(|notice| match notice {
        Notice::PathChanged { conflicts, .. } => conflicts.as_slice(),
        _ => &[],
    });
    refuse_conflicts(topology, &Plan { notices: conflicts.cloned().collect(), ..plan.clone() })
        .map_err(|failure| failure.help("run `topology migrate`, which also applies this plan"))
}

/// Fails if a service would refuse its state, unless the manifest allows that. `apply` checks only [conflicts](refuse_conflicts),
/// because a rebuild needs the new schemas and topics, and the service finds the rest in its own changelogs.
pub(super) fn refuse_incompatible_state(topology: &Topology, plan: &Plan) -> Result<(), Failure> {
    refuse_incompatible_schemas(topology, plan)?;
    refuse_conflicts(topology, plan)?;
    for notice in &plan.notices {
        let Notice::RebuildRequired { processor, stage, reason } = notice else { continue };
        let flows = topology.processors().filter(|(service, _)| service.name.as_str() == processor);
        let mut stages = flows.flat_map(|(_, processor)| &processor.flow);
        if stages.any(|own| own.name.as_str() == stage && !allows_state_change(topology, own)) {
            return Err(cannot_migrate(processor, stage, reason));
        }
    }
    Ok(())
}

fn refuse_incompatible_schemas(topology: &Topology, plan: &Plan) -> Result<(), Failure> {
    let is_incompatible = |store: &Store<'_>| {
        plan.notices.iter().any(|notice| {
            matches!(notice, Notice::StateSchemaChanged { service, stage, incompatibility: Some(_) }
                if service == store.service.name.as_str() && stage.as_ref().is_none_or(|stage| stage == store.stage.name.as_str()))
        })
    };
    let mut stores = stores(topology).into_iter();
    let Some(store) = stores.find(|store| is_incompatible(store) && !allows_state_change(topology, store.stage)) else {
        return Ok(());
    };
    let (service, command) =
        (&store.service.name, if store.service.is_aggregate() { "aggregates rebuild" } else { "replay" });
    Err(Failure::findings(format!("the new version of `{service}` cannot read its state")).help(format!(
        "make the schema change compatible; or run `topology apply` and `topology {command} {service}` before you deploy it"
    )))
}

/// The help for a conflict that no migration covers. Its remedy needs the topics and schemas of the new flow.
fn conflict_help(plan: &Plan, remedy: &str) -> String {
    let lacks_resources =
        plan.steps.iter().any(|step| matches!(step.change, Change::CreateTopic(_) | Change::RegisterSchema(_)));
    let preparation = if lacks_resources { "run `topology apply --target 'topic:*'`. Then " } else { "" };
    format!("{}revert the edit. To keep the edit, {preparation}{remedy}", rename_hint(plan))
}

/// The start of a remedy if the plan creates a changelog, as it does after a rename without `was`.
fn rename_hint(plan: &Plan) -> &'static str {
    let has_new_store = plan
        .steps
        .iter()
        .any(|step| matches!(&step.change, Change::CreateTopic(new) if new.topic.as_str().ends_with(CHANGELOG_SUFFIX)));
    if has_new_store { "if you renamed a stage or a processor, give it `was: OLD-NAME`. Otherwise " } else { "" }
}

/// The fields of a notice about a flow that conflicts with an earlier one.
struct FlowConflict<'n> {
    processor: &'n str,
    consequence: &'static str,
    reason: &'n str,
    remedy: &'n str,
}

fn conflict(notice: &Notice) -> Option<FlowConflict<'_>> {
    let (consequence, processor, reason, remedy) = match notice {
        Notice::ResultsStranded { processor, reason, remedy } => ("would lose results", processor, reason, remedy),
        Notice::RecordsRepeated { processor, reason, remedy } => {
            ("would process records twice", processor, reason, remedy)
        }
        Notice::PathNotRecorded { processor, reason, remedy } => ("must not start yet", processor, reason, remedy),
        _ => return None,
    };
    Some(FlowConflict { processor, consequence, reason, remedy })
}

/// The end of a changelog partition.
struct ChangelogTail<'r> {
    /// The id of the schemas of the last commit, if the writer recorded one.
    writer: Option<&'r [u8]>,
    value: Option<&'r [u8]>,
}

impl<'r> ChangelogTail<'r> {
    fn of(records: &'r [Record]) -> Self {
        let last = |is_chosen: fn(&[u8]) -> bool| {
            let mut chosen = records.iter().rev().filter(|record| is_chosen(record.key.as_deref().unwrap_or_default()));
            let mut deleted = Vec::new();
            chosen.find_map(|record| {
                deleted.extend(record.value.is_none().then_some(&record.key));
                record.value.as_deref().filter(|_| !deleted.contains(&&record.key))
            })
        };
        Self { writer: last(|key| key == WRITER_KEY), value: last(|key| !key.starts_with(CHECKPOINT)) }
    }
}

fn notice(store: &Store<'_>) -> Notice {
    let (service, stage) = (store.service, store.stage);
    if service.is_aggregate() {
        return Notice::StateOutdated { aggregate: service.name.to_string() };
    }
    Notice::StageOutdated { processor: service.name.to_string(), stage: stage.name.to_string() }
}

/// Fails before anything is changed if a new version of a service cannot read its state, so that the old version keeps running.
pub fn refuse_unreadable_state(plan: &Plan) -> Result<(), Failure> {
    // `up` restarts all processors together, and they share a login, so an upstream one waits by itself.
    let mut notices = plan.notices.iter().filter(|notice| !matches!(notice, Notice::PathNotRecorded { .. }));
    if let Some(FlowConflict { processor, consequence, remedy, .. }) = notices.find_map(conflict) {
        let message = format!("the new version of `{processor}` {consequence}; nothing was changed or restarted");
        return Err(Failure::findings(message).help(conflict_help(plan, remedy)));
    }
    for notice in &plan.notices {
        if let Notice::RebuildRequired { processor, stage, reason } = notice {
            return Err(cannot_migrate(processor, stage, &format!("{reason}; nothing was changed or restarted")));
        }
    }
    let repair = plan.notices.iter().find_map(|notice| match notice {
        Notice::StateOutdated { aggregate } => Some((aggregate, "aggregates rebuild")),
        Notice::StageOutdated { processor, .. } => Some((processor, "replay")),
        Notice::StateSchemaChanged { service, stage, incompatibility: Some(_) } => {
            Some((service, if stage.is_some() { "replay" } else { "aggregates rebuild" }))
        }
        _ => None,
    });
    let Some((service, command)) = repair else { return Ok(()) };
    Err(Failure::findings(format!(
        "the new version of `{service}` cannot read its state; nothing was changed or restarted"
    ))
    .help(format!("run `topology apply`, then `topology {command} {service} --restart`, then `topology up` again")))
}
