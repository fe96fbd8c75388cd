//! Finds the resources that could not be checked for drift, because their current state could not be read.

use serde::{Deserialize, Serialize};

use crate::model::reply::Reply;
use crate::resource::Claimed;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::ownership::Claims;
use crate::resource::state::Observed;

/// A resource that may or may not have drifted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Unreadable {
    /// The resource.
    pub claimed: Claimed,
    /// Why it could not be read.
    pub why: String,
    /// Whether the resource was found, and only its baseline, its ACLs or the details of a subject are unknown.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub partial: bool,
}

impl Unreadable {
    /// `None` if all compared settings of the resource were read.
    pub(crate) fn of(claimed: &Claimed, observed: &Observed, claims: &Claims) -> Option<Self> {
        let why = match claimed {
            Claimed::Topic(name) if observed.hidden_topics.contains(name) => {
                "this principal needs Describe and DescribeConfigs on the topic".to_owned()
            }
            Claimed::Topic(name) if observed.topics.get(name)?.withheld => {
                "this principal needs DescribeConfigs on the topic to read its configuration".to_owned()
            }
            Claimed::Subject(_) if claims.registry.is_none() => match &claims.subjects_withheld {
                Some(why) => format!("the registry refuses to list its subjects: {why}"),
                None => "the environment has no schema registry".to_owned(),
            },
            Claimed::Topic(_) | Claimed::Subject(_) => return None,
            Claimed::Right(_) => match observed.access.as_ref()? {
                ObservedAccess::Withheld(why) => why.clone(),
                ObservedAccess::Told(_) => return None,
            },
            _ => match claimed.listing(observed) {
                Reply::Withheld(why) => why,
                Reply::Unasked | Reply::Told(()) => return None,
            },
        };
        Some(Self { claimed: claimed.clone(), why, partial: false })
    }

    pub(super) fn subject(claimed: &Claimed, why: &str) -> Self {
        let why = format!("this principal needs read access to its versions, settings and mode ({why})");
        Self { claimed: claimed.clone(), why, partial: true }
    }

    /// A topic whose ACLs cannot be listed.
    pub(super) fn acls(claimed: &Claimed, why: &str) -> Self {
        Self { claimed: claimed.clone(), why: format!("its ACLs, because {why}"), partial: true }
    }

    pub(super) fn no_baseline(claimed: &Claimed) -> Self {
        let what = if matches!(claimed, Claimed::Topic(_)) { "ACLs" } else { "versions and settings" };
        let why = format!("no run has recorded its {what}; `topology drift --accept` records the current ones");
        Self { claimed: claimed.clone(), why, partial: true }
    }

    /// A resource whose last applied state is lost.
    pub(crate) fn damaged(claimed: &Claimed) -> Self {
        Self {
            claimed: claimed.clone(),
            why: "its ownership record is damaged; `topology adopt` rewrites it".to_owned(),
            partial: false,
        }
    }
}
