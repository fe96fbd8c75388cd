//! The kinds of resource that a manifest manages, with one folder for each kind.
//!
//! A folder has these files, where its kind needs them: `model` (the declared state, the observed state and the
//! changes), `observe` (reads), `diff` (compares), `risk`, `apply` (writes), `revert` (the inverse of a change) and
//! `render`. `diff`, `risk`, `revert` and `render` are pure. No kind decides when it runs;
//! `engine::order` does.
//!
//! Four files list all kinds: this one identifies resources, `state` holds their states, `change` their changes, and
//! `notice` their notices. The remaining files are what every kind uses.

pub(crate) mod state;
pub(crate) mod change;
pub(crate) mod notice;
pub(crate) mod step;
pub(crate) mod risk;
pub(crate) mod revert;
pub(crate) mod journal;
pub(crate) mod ownership;
pub(crate) mod run;
pub(crate) mod external;
pub(crate) mod selection;
pub(crate) mod topic;
pub(crate) mod replica;
pub(crate) mod subject;
pub(crate) mod acl;
pub(crate) mod user;
pub(crate) mod quota;
pub(crate) mod connector;

use std::collections::BTreeMap;
use std::fmt;

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};
use topology::internal::access::Acl;
use topology::internal::ir::{Clients, Credentials, Limits};

use self::connector::model::ConnectorDefinition;
use self::notice::Notice;
use self::ownership::Claim;
use self::state::{Desired, Observed};
use self::step::Step;
use crate::model::config::Override;
use crate::model::reply::Reply;

/// Identifies a resource that a manifest can own. Its serialized form is a record key, and must never change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Claimed {
    /// A topic, by its name.
    Topic(String),
    /// A subject of the registry, by its name.
    Subject(String),
    /// An ACL.
    Right(Acl),
    /// A user, by its name.
    User(String),
    /// A client quota.
    Quota(Clients),
    /// A Kafka Connect connector, by its name.
    Connector(String),
}

/// The settings of a resource as last applied. Topics store theirs in [`Claim::topic`]; subjects and ACLs have none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Applied {
    /// A user.
    User {
        /// Its SCRAM mechanisms and iterations.
        credentials: Credentials,
        /// The revision of its password, if the manifest declares one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<u32>,
    },
    /// A client quota.
    Quota {
        /// The limits.
        limits: Limits,
    },
    /// A connector.
    Connector(ConnectorDefinition),
}

impl Claimed {
    /// Serializes the resource as a record key.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("strings serialize")
    }

    /// The name of a topic, a subject or a connector.
    pub(crate) fn name(&self) -> Option<&String> {
        match self {
            Self::Topic(name) | Self::Subject(name) | Self::Connector(name) => Some(name),
            Self::Right(_) | Self::User(_) | Self::Quota(_) => None,
        }
    }

    pub(crate) fn is_declared(&self, desired: &Desired) -> bool {
        match self {
            Self::Topic(name) => desired.topic(name).is_some(),
            Self::Subject(name) => {
                desired.subjects.contains_key(name.as_str()) || desired.partitioning.pins.contains_key(name.as_str())
            }
            Self::Right(acl) => desired.access.as_ref().is_some_and(|access| access.declares(acl)),
            Self::User(_) | Self::Quota(_) => Applied::of_client(self, desired).is_some(),
            Self::Connector(name) => desired.connectors.contains_key(name),
        }
    }

    /// Whether an ownership record belongs to the current resource of this name, and not to an earlier one.
    pub(crate) fn is_recorded_in(&self, claim: &Claim, observed: &Observed) -> bool {
        match self {
            Self::Topic(name) => observed.topics.get(name).is_some_and(|topic| claim.is_about(topic)),
            Self::Connector(name) => observed.connect.is_recorded_in(name, claim),
            Self::Subject(_) | Self::Right(_) | Self::User(_) | Self::Quota(_) => true,
        }
    }

    /// What has failed, as a setting that has drifted, if the resource is of a kind that runs.
    pub(crate) fn failure(&self, observed: &Observed) -> Option<(String, Override)> {
        let Self::Connector(name) = self else { return None };
        observed.connect.get(name)?.drifted_status()
    }

    /// The declared resources whose ownership records store an [`Applied`] state.
    pub(crate) fn with_applied_state(desired: &Desired) -> impl Iterator<Item = Self> {
        let access = || desired.access.iter();
        let users = access().flat_map(|access| access.users.keys()).map(|name| Self::User(name.to_string()));
        let quotas = access().flat_map(|access| &access.quotas).map(|quota| Self::Quota(quota.clients.clone()));
        users.chain(quotas).chain(desired.connectors.keys().cloned().map(Self::Connector))
    }

    /// Whether the resources of this kind could be listed. The engine has separate rules for topics, subjects and ACLs,
    /// here and in the next two methods.
    pub(crate) fn listing(&self, observed: &Observed) -> Reply<()> {
        match self {
            Self::Topic(_) | Self::Subject(_) | Self::Right(_) => Reply::Unasked,
            Self::User(_) => observed.clients.users.status(),
            Self::Quota(_) => observed.clients.quotas.status(),
            Self::Connector(_) => observed.connect.connectors.status(),
        }
    }

    /// The notice that the resources of this kind could not be listed.
    pub(crate) fn not_compared(&self, why: String) -> Option<Notice> {
        match self {
            Self::Topic(_) | Self::Subject(_) | Self::Right(_) => None,
            Self::User(_) => Some(Notice::UsersNotCompared { why }),
            Self::Quota(_) => Some(Notice::QuotasNotCompared { why }),
            Self::Connector(_) => Some(connector::diff::not_compared(why)),
        }
    }

    /// The step that deletes the resource, if it exists.
    pub(crate) fn removal(&self, observed: &Observed) -> Option<Step> {
        match self {
            Self::Topic(_) | Self::Subject(_) | Self::Right(_) => None,
            Self::User(name) => user::diff::removal(name, observed),
            Self::Quota(clients) => quota::diff::removal(clients, observed),
            Self::Connector(name) => connector::diff::removal(name, observed),
        }
    }
}

impl fmt::Display for Claimed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(name) => write!(f, "topic {name}"),
            Self::Subject(name) => write!(f, "subject {name}"),
            Self::Right(acl) => write!(f, "{acl}"),
            Self::User(name) => write!(f, "user {name}"),
            Self::Quota(clients) => write!(f, "quota of {clients}"),
            Self::Connector(name) => write!(f, "connector {name}"),
        }
    }
}

impl Applied {
    /// The password revision in a user's ownership record.
    fn revision_of(claim: &Claim) -> Option<u32> {
        match &claim.applied {
            Some(Self::User { revision, .. }) => *revision,
            _ => None,
        }
    }

    /// The declared state of a resource. That of a connector depends on variables, which are read with the cluster.
    pub(crate) fn declared(claimed: &Claimed, desired: &Desired, observed: &Observed) -> Option<Self> {
        match claimed {
            Claimed::Connector(name) => observed.connect.target(name).cloned().map(Self::Connector),
            _ => Self::of_client(claimed, desired),
        }
    }

    fn of_client(claimed: &Claimed, desired: &Desired) -> Option<Self> {
        let access = desired.access.as_ref()?;
        match claimed {
            Claimed::User(name) => {
                let user = access.users.get(&name.parse().ok()?)?;
                Some(Self::User { credentials: user.credentials.clone(), revision: user.revision })
            }
            Claimed::Quota(clients) => {
                let quota = access.quotas.iter().find(|quota| quota.clients == *clients)?;
                Some(Self::Quota { limits: quota.limits.clone() })
            }
            _ => None,
        }
    }

    /// The current state of a resource; `None` if it does not exist or was not read.
    pub(crate) fn seen(claimed: &Claimed, observed: &Observed) -> Option<Self> {
        let clients = &observed.clients;
        match claimed {
            Claimed::User(name) => {
                let credentials = clients.users.available()?.get(name)?.clone();
                Some(Self::User { credentials, revision: None })
            }
            Claimed::Quota(wanted) => {
                let quota = clients.quotas.available()?.iter().find(|quota| quota.clients == *wanted)?;
                Some(Self::Quota { limits: quota.limits.clone() })
            }
            Claimed::Connector(name) => Some(Self::Connector(observed.connect.get(name)?.definition.clone())),
            _ => None,
        }
    }

    /// The settings that drift compares, as strings. Passwords cannot be read, so they are not included.
    pub(crate) fn settings(&self) -> BTreeMap<String, String> {
        match self {
            Self::User { credentials, .. } => {
                let describe = |iterations: &u32| format!("{iterations} iterations");
                credentials
                    .iter()
                    .map(|(mechanism, count)| (mechanism.as_str().to_owned(), describe(count)))
                    .collect_map()
            }
            Self::Quota { limits } => {
                limits.iter().map(|(usage, limit)| (usage.as_str().to_owned(), limit.to_string())).collect_map()
            }
            Self::Connector(definition) => definition.settings(),
        }
    }
}

/// The resource as a path, which starts the ids of its steps and problems.
pub(crate) fn about(claimed: &Claimed) -> String {
    match claimed {
        Claimed::Topic(name) => format!("topic/{name}"),
        Claimed::Subject(name) => format!("subject/{name}"),
        Claimed::Right(acl) => format!("access/{acl}"),
        Claimed::User(name) => format!("user/{name}"),
        Claimed::Quota(clients) => format!("quota/{clients}"),
        Claimed::Connector(name) => format!("connector/{name}"),
    }
}

/// The resource as messages name it.
pub(crate) fn quoted(claimed: &Claimed) -> String {
    match claimed {
        Claimed::Topic(name) => format!("topic `{name}`"),
        Claimed::Subject(name) => format!("subject `{name}`"),
        Claimed::Right(acl) => format!("`{acl}`"),
        Claimed::User(name) => format!("user `{name}`"),
        Claimed::Quota(clients) => format!("the quota of {clients}"),
        Claimed::Connector(name) => format!("connector `{name}`"),
    }
}
