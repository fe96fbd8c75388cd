//! Detects changes to a cluster since a manifest was last applied.
//!
//! A plan compares the cluster with the manifest, so it cannot distinguish a manual change from an edit of the
//! manifest. This module compares the cluster with the last applied state, which the ownership records store.

pub(super) mod baselines;
pub(crate) mod unreadable;
pub(crate) mod accept;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize, Serializer};
use topology::internal::access::Acl;

use self::baselines::BaselineChecks;
use self::unreadable::Unreadable;
use super::observe::observe_with_claims;
use super::ownership::Ownership;
use crate::client::connection::Connection;
use crate::model::config::Override;
use crate::model::drift::Fate;
use crate::model::error::Error;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::ownership::{Claim, Claims};
use crate::resource::state::{Desired, Observed};
use crate::resource::topic::drift::changed;
use crate::resource::{Applied, Claimed};

const FORMAT_VERSION: u32 = 1;

/// The differences from the last applied state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Drift {
    /// The version of the JSON format.
    pub format_version: u32,
    /// The cluster id.
    pub cluster_id: String,
    /// The resources that have changed.
    pub changes: Vec<Drifted>,
    /// The number of unchanged resources.
    pub unchanged: usize,
    /// The resources that could not be read completely. They do not count as unchanged.
    #[serde(default)]
    pub unreadable: Vec<Unreadable>,
}

/// A resource that has changed.
///
/// Its JSON form has the kind of change twice: as `change`, and under its earlier name `fate`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Drifted {
    /// The resource.
    pub claimed: Claimed,
    /// How it has changed.
    #[serde(flatten)]
    pub fate: Fate,
}

impl Serialize for Drifted {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Document<'a> {
            claimed: &'a Claimed,
            change: &'static str,
            #[serde(flatten)]
            fate: &'a Fate,
        }
        let change = match self.fate {
            Fate::Gone => "deleted",
            Fate::MadeAnew => "recreated",
            Fate::Changed { .. } => "changed",
        };
        Document { claimed: &self.claimed, change, fate: &self.fate }.serialize(serializer)
    }
}

/// Detects drift in the resources that the manifest of `desired` owns.
///
/// # Errors
///
/// If the cluster cannot be reached, or its ownership records cannot be read.
pub async fn drift(connection: &Connection, desired: &Desired) -> Result<Drift, Error> {
    Ok(Box::pin(Inspection::of(connection, desired)).await?.compare(desired))
}

/// The current and the last applied state of the resources that a manifest owns.
struct Inspection {
    /// The manifest without its declarations.
    nothing: Desired,
    observed: Observed,
    claims: Claims,
    checks: BaselineChecks,
}

impl Inspection {
    async fn of(connection: &Connection, desired: &Desired) -> Result<Self, Error> {
        // An owned type is compared even if an external topic uses it too.
        let mut external = desired.external.clone();
        external.subjects.retain(|name, _| !desired.subjects.contains_key(name));
        // With nothing declared, every owned resource counts as removed, and is therefore observed.
        let nothing = Desired { claimant: desired.claimant.clone(), external, ..Desired::default() };
        let (_, claims) = observe_with_claims(connection, &nothing).await?;
        if let Some(why) = claims.log.why_unknown() {
            return Err(Error::ClaimsNotKnown { why: why.to_owned() });
        }
        let settings = |(claimed, claim): (&Claimed, &Claim)| match (claimed, &claim.topic) {
            (Claimed::Topic(name), Some(topic)) => Some((name.parse().ok()?, topic.clone())),
            _ => None,
        };
        let topics = claims.log.removed(&nothing).filter_map(settings).collect();
        let (observed, claims) = observe_with_claims(connection, &Desired { topics, ..nothing.clone() })
            .await
            .map(|(observed, again)| (observed, Claims { log: again.log, ..claims }))?;
        let owned: Vec<&Claimed> = claims.log.removed(&nothing).map(|(claimed, _)| claimed).collect();
        let checks = match Ownership::of(desired, &observed, &claims) {
            Some(view) => baselines::check(connection, &view, &owned).await?,
            None => BaselineChecks::new(),
        };
        Ok(Self { nothing, observed, claims, checks })
    }

    fn compare(&self, desired: &Desired) -> Drift {
        let Self { nothing, observed, claims, checks } = self;
        let mut drift = Drift {
            format_version: FORMAT_VERSION,
            cluster_id: observed.cluster_id.clone(),
            changes: Vec::new(),
            unchanged: 0,
            unreadable: claims.damaged.iter().filter(|it| it.is_declared(desired)).map(Unreadable::damaged).collect(),
        };
        let acls: Option<BTreeSet<&Acl>> = match &observed.access {
            Some(ObservedAccess::Told(acls)) => Some(acls.iter().collect()),
            _ => None,
        };
        for (claimed, claim) in claims.log.removed(nothing) {
            let unreadable = Unreadable::of(claimed, observed, claims);
            let fate = match claimed {
                Claimed::Topic(name) => match observed.topics.get(name) {
                    None => unreadable.is_none().then_some(Fate::Gone),
                    // Without a topic ID, only the configuration identifies the topic.
                    Some(seen) if !claim.is_about(seen) && (claim.topic_id.is_some() || !seen.withheld) => {
                        Some(Fate::MadeAnew)
                    }
                    Some(seen) => changed(claim.topic.as_ref(), desired.topic(name), seen),
                },
                Claimed::Subject(name) => {
                    (claims.registry.is_some() && !claims.subjects.contains(name)).then_some(Fate::Gone)
                }
                Claimed::Right(acl) => acls.as_ref().is_some_and(|acls| !acls.contains(acl)).then_some(Fate::Gone),
                _ if !claimed.is_recorded_in(claim, observed) => Some(Fate::MadeAnew),
                _ => {
                    let declared = Applied::declared(claimed, desired, observed);
                    applied_state_drift(claimed, claim.applied.as_ref(), declared.as_ref(), observed)
                }
            };
            let check = checks.get(claimed);
            let unreadable = unreadable.or_else(|| check?.unreadable.clone());
            match with_differences(fate, check.map_or_default(|check| check.differences.clone())) {
                Some(fate) => drift.changes.push(Drifted { claimed: claimed.clone(), fate }),
                None => drift.unchanged += usize::from(unreadable.is_none()),
            }
            drift.unreadable.extend(unreadable);
        }
        drift
    }
}

impl Drift {
    /// How many resources the manifest owns.
    pub(super) fn total(&self) -> usize {
        let changed = self.changes.iter().map(|drifted| &drifted.claimed);
        let others: BTreeSet<&Claimed> = changed.chain(self.unreadable.iter().map(|it| &it.claimed)).collect();
        self.unchanged + others.len()
    }
}

fn with_differences(fate: Option<Fate>, mut differences: BTreeMap<String, Override>) -> Option<Fate> {
    match fate {
        Some(Fate::Gone | Fate::MadeAnew) => return fate,
        Some(Fate::Changed { settings }) => differences.extend(settings),
        None => {}
    }
    (!differences.is_empty()).then_some(Fate::Changed { settings: differences })
}

/// `None` if the resource matches its last applied state or the current manifest and has not failed, or could not be read.
pub(super) fn applied_state_drift(
    claimed: &Claimed,
    applied: Option<&Applied>,
    declared: Option<&Applied>,
    observed: &Observed,
) -> Option<Fate> {
    let is_listed = claimed.listing(observed).available().is_some();
    let Some(seen) = Applied::seen(claimed, observed) else { return is_listed.then_some(Fate::Gone) };
    let seen = seen.settings();
    let is_as_declared = declared.is_some_and(|declared| declared.settings() == seen);
    let applied = if is_as_declared { seen.clone() } else { applied?.settings() };
    let keys = applied.keys().chain(seen.keys()).filter(|key| applied.get(*key) != seen.get(*key));
    let changed = keys.map(|key| {
        let [before, after] = [&applied, &seen].map(|settings| settings.get(key).cloned());
        (key.clone(), Override { before, after, default: None })
    });
    let settings: BTreeMap<String, Override> = changed.chain(claimed.failure(observed)).collect_map();
    (!settings.is_empty()).then_some(Fate::Changed { settings })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_json_form_has_change_beside_fate() {
        for (fate, old, new) in [
            (Fate::Gone, "gone", "deleted"),
            (Fate::MadeAnew, "made_anew", "recreated"),
            (Fate::Changed { settings: BTreeMap::new() }, "changed", "changed"),
        ] {
            let drifted = Drifted { claimed: Claimed::Topic("orders".into()), fate };
            let document = serde_json::to_value(&drifted).unwrap();
            assert_eq!((document["fate"].as_str(), document["change"].as_str()), (Some(old), Some(new)));
            assert_eq!(serde_json::from_value::<Drifted>(document).unwrap(), drifted);
        }
    }
}
