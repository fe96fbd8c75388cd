//! Compares the ACLs of owned topics, and the versions and settings of owned subjects, with their baselines.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::access::Acl;

use super::unreadable::Unreadable;
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::client::registry::Client;
use crate::engine::ownership::Ownership;
use crate::model::config::Override;
use crate::model::error::Error;
use crate::resource::Claimed;
use crate::resource::acl::index::AclIndex;
use crate::resource::acl::model::{NO_AUTHORIZER, ObservedAccess};
use crate::resource::connector::active_topics::{self, ACTIVE_TOPICS};
use crate::resource::connector::snapshot;
use crate::resource::ownership::baseline::{Baseline, fingerprint};
use crate::resource::subject::baseline::COMPATIBILITY;
use crate::resource::subject::model::ObservedRegistry;
use crate::resource::subject::observe::observe_subjects;

/// What the name of a difference starts with if it is a new ACL.
pub(crate) const ACL: &str = "ACL ";

/// The comparison of one resource with its baseline.
#[derive(Default)]
pub(super) struct BaselineCheck {
    pub(super) differences: BTreeMap<String, Override>,
    pub(super) unreadable: Option<Unreadable>,
    /// The baseline that accepts the current state, if that could be read.
    pub(super) current: Option<Baseline>,
}

pub(super) type BaselineChecks = BTreeMap<Claimed, BaselineCheck>;

/// Checks the topics and subjects among `owned` that still exist, and the active topics of connectors.
pub(super) async fn check(
    connection: &Connection,
    view: &Ownership<'_>,
    owned: &[&Claimed],
) -> Result<BaselineChecks, Error> {
    let mut topics = Vec::new();
    let mut subjects = Vec::new();
    for claimed in owned {
        match claimed {
            Claimed::Topic(name) if view.owner(claimed).is_some() => topics.push(name.as_str()),
            Claimed::Subject(name) if view.claims.subjects.contains(name) => subjects.push(name.clone()),
            _ => {}
        }
    }
    let mut checks = match &view.observed.access {
        Some(access) => check_topics(view, &topics, access),
        None => check_topics(view, &topics, &Cluster::connect(connection).await?.access().await?),
    };
    if let Some(endpoint) = connection.registry.as_ref().filter(|_| !subjects.is_empty()) {
        checks.extend(check_subjects(&Client::of(endpoint, connection)?, view, subjects).await?);
    }
    for (name, difference) in active_topics::differences(connection, view.desired, view.observed).await? {
        checks.entry(Claimed::Connector(name)).or_default().differences.insert(ACTIVE_TOPICS.to_owned(), difference);
    }
    for (name, table, difference) in snapshot::state::drifted(connection, view.desired, &view.observed.connect).await? {
        checks.entry(Claimed::Connector(name)).or_default().differences.insert(table, difference);
    }
    Ok(checks)
}

fn check_topics(view: &Ownership<'_>, topics: &[&str], access: &ObservedAccess) -> BaselineChecks {
    let is_foreign = |acl: &&Acl| {
        !view.has_applied(&view.claimant.manifest, acl) && !Claimed::Right((*acl).clone()).is_declared(view.desired)
    };
    let foreign = match access {
        ObservedAccess::Told(acls) => Ok(AclIndex::of(acls.iter().filter(is_foreign))),
        ObservedAccess::Withheld(why) if why == NO_AUTHORIZER => return BaselineChecks::new(),
        ObservedAccess::Withheld(why) => Err(why),
    };
    let check = |name: &&str| {
        let claimed = Claimed::Topic((*name).to_owned());
        let check = match &foreign {
            Ok(foreign) => check_topic(view, &claimed, &foreign.on_topic(name)),
            Err(why) => BaselineCheck { unreadable: Some(Unreadable::acls(&claimed, why)), ..BaselineCheck::default() },
        };
        (claimed, check)
    };
    topics.iter().map(check).collect_map()
}

fn check_topic(view: &Ownership<'_>, topic: &Claimed, foreign: &[&Acl]) -> BaselineCheck {
    let mut current = Baseline::default();
    current.acls.extend(foreign.iter().copied().map(fingerprint));
    let mut check = BaselineCheck { current: Some(current), ..BaselineCheck::default() };
    let Some(baseline) = view.observed.recorded.baselines.get(topic) else {
        // If the topic has only its owner's ACLs, none of them is new.
        return BaselineCheck { unreadable: (!foreign.is_empty()).then(|| Unreadable::no_baseline(topic)), ..check };
    };
    for acl in foreign.iter().filter(|acl| !baseline.acls.contains(&fingerprint(acl))) {
        let added = match view.owner(&Claimed::Right((*acl).clone())) {
            Some(manifest) => format!("added by manifest {manifest}"),
            None => "added outside any manifest".to_owned(),
        };
        check.differences.insert(format!("{ACL}{acl}"), transition("(none)", &added));
    }
    check
}

async fn check_subjects(client: &Client, view: &Ownership<'_>, subjects: Vec<String>) -> Result<BaselineChecks, Error> {
    let mut checks = BaselineChecks::new();
    let mut declared: Option<ObservedRegistry> = None;
    for (name, state) in client.subject_states(subjects).await? {
        let claimed = Claimed::Subject(name.clone());
        let mut check = BaselineCheck::default();
        match (&state, view.observed.recorded.baselines.get(&claimed)) {
            (Err(why), _) => check.unreadable = Some(Unreadable::subject(&claimed, why)),
            (Ok(_), None) => check.unreadable = Some(Unreadable::no_baseline(&claimed)),
            (Ok(current), Some(mut baseline)) => {
                // As for topics, what matches the manifest is not drift.
                let wanted = view.desired.subjects.get(name.as_str());
                if let Some(wanted) = wanted {
                    baseline.accept_declared_settings(wanted, current);
                }
                if let Some(wanted) = wanted.filter(|_| !version_differences(&baseline, current).is_empty()) {
                    if declared.is_none() {
                        declared = Some(Box::pin(observe_subjects(client, view.desired)).await?);
                    }
                    let seen = declared.as_ref().and_then(|registry| registry.subjects.get(name.as_str()));
                    if let Some(seen) = seen.filter(|seen| seen.withheld.is_none()) {
                        baseline.catch_up(wanted, seen);
                    }
                }
                if client.hides_level_none() {
                    baseline.forget_level_none();
                }
                check.differences = version_differences(&baseline, current);
                check.differences.extend(setting_differences(&baseline, current));
            }
        }
        checks.insert(claimed, BaselineCheck { current: state.ok(), ..check });
    }
    Ok(checks)
}

fn version_differences(baseline: &Baseline, current: &Baseline) -> BTreeMap<String, Override> {
    let difference = |version: &u32| {
        let change = match (baseline.versions.get(version), current.versions.get(version)) {
            (None, _) => transition("(none)", "registered"),
            (_, None) => transition("registered", "deleted"),
            (Some(Some(before)), Some(Some(after))) if before != after => {
                transition(&format!("schema id {before}"), &format!("schema id {after}"))
            }
            _ => return None,
        };
        Some((format!("version {version}"), change))
    };
    baseline.versions.keys().chain(current.versions.keys()).filter_map(difference).collect_map()
}

fn setting_differences(baseline: &Baseline, current: &Baseline) -> BTreeMap<String, Override> {
    let keys: BTreeSet<&str> = baseline.settings.keys().chain(current.settings.keys()).map(String::as_str).collect();
    let inherited = ("global compatibility", baseline.inherited.as_ref(), current.inherited.as_ref());
    let own = keys.iter().map(|key| (*key, baseline.settings.get(*key), current.settings.get(*key)));
    own.chain((!keys.contains(COMPATIBILITY)).then_some(inherited))
        .filter(|(_, before, after)| before != after)
        .map(|(key, before, after)| {
            (key.to_owned(), Override { before: before.cloned(), after: after.cloned(), default: None })
        })
        .collect_map()
}

fn transition(before: &str, after: &str) -> Override {
    Override { before: Some(before.to_owned()), after: Some(after.to_owned()), default: None }
}
