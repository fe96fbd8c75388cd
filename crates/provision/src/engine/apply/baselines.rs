//! Writes the baselines of a plan, with the effects of the steps that have succeeded.
//!
//! A failure here never fails the run: `drift` lists a resource without a baseline, and the next run writes it.

use std::collections::BTreeMap;

use crate::client::cluster::Cluster;
use crate::client::cluster::ownership_log::LogEntry;
use crate::client::registry::Client;
use crate::engine::plan::Plan;
use crate::resource::Claimed;
use crate::resource::acl::index::AclIndex;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::change::{Change, HandOver};
use crate::resource::journal::{Event, Journal};
use crate::resource::ownership::baseline::{Baseline, entry, fingerprint};
use crate::resource::step::Step;

/// The baselines that were read before the first step, for the resources that had none.
pub(crate) struct BaselineWriter<'a>(BTreeMap<&'a Claimed, Baseline>);

impl<'a> BaselineWriter<'a> {
    pub(crate) async fn begin(
        cluster: &Cluster,
        registry: Option<&Client>,
        plan: &'a Plan,
        journal: &Journal<'_>,
    ) -> Self {
        let missing = &plan.external_uses.baselines.missing;
        let mut read = BTreeMap::new();
        if missing.iter().any(|claimed| matches!(claimed, Claimed::Topic(_)))
            && let Ok(ObservedAccess::Told(acls)) = cluster.access().await
        {
            let index = AclIndex::of(&acls);
            for claimed in missing {
                let Claimed::Topic(name) = claimed else { continue };
                let baseline: &mut Baseline = read.entry(claimed).or_default();
                baseline.acls.extend(index.on_topic(name).into_iter().map(fingerprint));
            }
        }
        if let Some(registry) = registry {
            let names: Vec<String> = missing
                .iter()
                .filter(|claimed| matches!(claimed, Claimed::Subject(_)))
                .filter_map(Claimed::name)
                .cloned()
                .collect();
            let states = registry.subject_states(names).await;
            if let Err(error) = &states {
                journal.emit(Event::BaselinesNotRecorded { why: &error.to_string() });
            }
            for (name, state) in states.unwrap_or_default() {
                read.extend(missing.get(&Claimed::Subject(name)).zip(state.ok()));
            }
        }
        Self(read)
    }

    pub(crate) async fn end(
        self,
        (cluster, registry): (&Cluster, Option<&Client>),
        plan: &Plan,
        journal: &mut Journal<'_>,
    ) {
        let known = &plan.external_uses.baselines.known;
        if journal.not_claimed.is_some() {
            return;
        }
        if let Some(registry) = registry {
            find_versions(registry, journal).await;
        }
        let mut steps: BTreeMap<Claimed, Vec<&Step>> = BTreeMap::new();
        for step in plan.steps.iter().filter(|step| !matches!(step.change, Change::GrantRight(_))) {
            steps.entry(step.change.resource()).or_default().push(step);
        }
        let mut entries = Vec::from_iter(history_after(plan, journal));
        let mut resources = 0;
        for (claimed, baseline) in self.0.iter().map(|(claimed, baseline)| (*claimed, baseline)).chain(known) {
            let steps = steps.remove(claimed).unwrap_or_default();
            let after = after_steps(baseline.clone(), &steps, journal);
            let is_new = steps.iter().any(|step| step.change.adds() || matches!(step.change, Change::HandOver(_)));
            resources += usize::from(after.is_some() && !is_new && !known.contains_key(claimed));
            entries.push(entry(claimed, after.as_ref()));
        }
        if entries.is_empty() {
            return;
        }
        match cluster.append(entries, "store them").await {
            Ok(()) if resources == 0 => {}
            Ok(()) => journal.emit(Event::BaselinesRecorded { resources }),
            Err(error) => journal.emit(Event::BaselinesNotRecorded { why: &error.to_string() }),
        }
    }
}

/// The record of the manifest's history, with the versions that the plan has registered and deleted.
fn history_after(plan: &Plan, journal: &Journal<'_>) -> Option<LogEntry> {
    let mut planned = plan.external_uses.baselines.history.clone()?;
    let history = &mut planned.updated;
    for step in plan.steps.iter().filter(|step| journal.has_taken_effect(step)) {
        match (&step.change, journal.registered.get(step.id.as_str())) {
            (Change::RegisterSchema(change), Some(&(id, Some(version)))) if change.before.is_some() => {
                history.register(change.subject.as_str(), version, id);
            }
            (Change::DeleteSubject(change), _) => drop(history.versions.remove(change.subject.as_str())),
            _ => {}
        }
    }
    planned.into_entry()
}

/// `None` if the resource was deleted or released.
fn after_steps(mut baseline: Baseline, steps: &[&Step], journal: &Journal<'_>) -> Option<Baseline> {
    for step in steps.iter().filter(|step| journal.has_taken_effect(step)) {
        match &step.change {
            Change::DeleteTopic(_) | Change::DeleteSubject(_) | Change::HandOver(HandOver { after: None, .. }) => {
                return None;
            }
            change => baseline.follow(change),
        }
        if let Some(&(id, Some(version))) = journal.registered.get(step.id.as_str()) {
            baseline.register(version, id);
        }
    }
    Some(baseline)
}

/// Looks up the versions that the registry did not return when they were registered.
async fn find_versions(registry: &Client, journal: &mut Journal<'_>) {
    let mut steps = Vec::new();
    let mut requests = Vec::new();
    for step in journal.steps {
        if let Some(&(id, None)) = journal.registered.get(step.id.as_str())
            && let Claimed::Subject(subject) = step.change.resource()
        {
            steps.push(step.id.as_str());
            requests.push(move |client: &Client| (id, client.version_with_id(&subject, id).ok().flatten()));
        }
    }
    let found = registry.read_each(requests).await;
    journal.registered.extend(steps.into_iter().zip(found));
}
