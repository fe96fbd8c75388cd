//! The `access` section of a manifest. [`access`](crate::internal::access) derives the ACLs that services need.

pub(super) mod overrides;

use super::{Producer, Quota, Service, TopicId, Topology, User};
use crate::kafka::acl::Acl;
use crate::name::{GroupId, PrincipalName};
use crate::source::{Location, Spanned};

/// The `access` section. Its presence means that the manifest manages ACLs.
#[derive(Clone, Debug, PartialEq)]
pub struct Access {
    /// Its source location.
    pub declared: Location,
    /// The grants to principals other than services.
    pub grants: Vec<Grant>,
    /// The explicit ACLs of `acls`. An entry expands to one ACL for each combination of operation, name and host.
    pub acls: Vec<Spanned<Acl>>,
    /// The SCRAM users.
    pub users: Vec<User>,
    /// The client quotas.
    pub quotas: Vec<Spanned<Quota>>,
}

/// A grant of topic and group access to a principal.
#[derive(Clone, Debug, PartialEq)]
pub struct Grant {
    /// The principal.
    pub principal: Spanned<PrincipalName>,
    /// The topics that it may read.
    pub read: Vec<Spanned<Granted<TopicId>>>,
    /// The topics that it may write.
    pub write: Vec<Spanned<Granted<TopicId>>>,
    /// The consumer groups that it may use.
    pub group: Option<Spanned<Granted<GroupId>>>,
}

/// The resources that a grant covers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Granted<T> {
    /// One resource.
    One(T),
    /// A prefixed pattern: all resources with this name prefix, including future ones.
    Beginning(String),
}

impl Topology {
    /// The principal of a service. Default: `User:<topology>-<service>`.
    ///
    /// # Panics
    ///
    /// Never: the names of a topology and a service always form a valid principal.
    pub fn principal(&self, service: &Service) -> PrincipalName {
        // A process logs in once for all of its services.
        let service = self.host(service).unwrap_or(service);
        let by_default = || format!("User:{}-{}", self.name.value, service.name).parse();
        let named = service.principal.as_ref().map(|principal| principal.value.clone());
        named.unwrap_or_else(|| by_default().expect("letters, digits and `-` are allowed"))
    }

    /// The topics of the manifest that the entries of a grant cover.
    pub fn granted<'t>(&'t self, entries: &'t [Spanned<Granted<TopicId>>]) -> impl Iterator<Item = TopicId> {
        entries.iter().flat_map(|entry| match &entry.value {
            Granted::One(id) => vec![*id],
            Granted::Beginning(prefix) => {
                self.topics().filter(|(_, topic)| topic.name.as_str().starts_with(prefix)).map(|(id, _)| id).collect()
            }
        })
    }

    /// The grants of all files.
    pub fn grants(&self) -> impl Iterator<Item = &Grant> {
        self.access.iter().flat_map(|access| &access.grants)
    }

    /// The name of a producer's outbox, which is used as its transactional id and as the group that stores its
    /// progress. A renamed producer keeps the old name, so that it still relays pending records.
    pub fn outbox_name(&self, service: &Service) -> String {
        let called = service.was.as_ref().map_or(&service.name, |was| &was.value);
        format!("{}-{called}.outbox", self.prefixed_name())
    }

    /// The aggregates to which a producer sends commands, each with the producer's reference to the command topic.
    pub fn asked<'t>(&'t self, producer: &'t Producer) -> impl Iterator<Item = (&'t Spanned<TopicId>, &'t Service)> {
        // A producer that inserts commands into an outbox does not wait for replies.
        let aggregates = self.services.iter().filter(|service| producer.outbox.is_none() && service.is_aggregate());
        aggregates.filter_map(|aggregate| {
            let commands = aggregate.reads().next()?.value;
            Some((producer.topics.iter().find(|topic| topic.value == commands)?, aggregate))
        })
    }
}
