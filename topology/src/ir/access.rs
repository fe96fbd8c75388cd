//! Who may do what on the cluster, as far as the manifest says it itself; [`access`](crate::access) has what follows from
//! the rest of it.

use super::{Producer, Quota, Service, TopicId, Topology, User};
use crate::access::Acl;
use crate::name::{GroupId, PrincipalName};
use crate::source::{Location, Spanned};

/// That the manifest decides who may do what, and what it grants besides what services need.
#[derive(Clone, Debug)]
pub struct Access {
    /// Where it is written.
    pub declared: Location,
    /// Rights of others than services.
    pub grants: Vec<Grant>,
    /// The ACLs that are written out, one for each operation, name and host of an entry.
    pub acls: Vec<Spanned<Acl>>,
    /// Who can log in with a password.
    pub users: Vec<User>,
    /// How much clients may use.
    pub quotas: Vec<Spanned<Quota>>,
}

/// What a principal may do.
#[derive(Clone, Debug)]
pub struct Grant {
    /// Who.
    pub principal: Spanned<PrincipalName>,
    /// The topics that it may read.
    pub read: Vec<Spanned<Granted<TopicId>>>,
    /// The topics that it may write.
    pub write: Vec<Spanned<Granted<TopicId>>>,
    /// The consumer group that it may read as, or several.
    pub group: Option<Spanned<Granted<GroupId>>>,
}

/// What a grant is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Granted<T> {
    /// This one.
    One(T),
    /// All whose names begin so, also those that come later.
    Beginning(String),
}

impl Topology {
    /// Who a service is to brokers: `User:<topology>-<service>` where the manifest does not say.
    ///
    /// # Panics
    ///
    /// Never: the names of topologies and services make one of a principal.
    pub fn principal(&self, service: &Service) -> PrincipalName {
        let by_default = || format!("User:{}-{}", self.name.value, service.name).parse();
        let named = service.principal.as_ref().map(|principal| principal.value.clone());
        named.unwrap_or_else(|| by_default().expect("letters, digits and `-` are allowed"))
    }

    /// What the outbox of a producer is called on the cluster: its transactional id, and the group that keeps its mark. One that
    /// was renamed goes on with what waits.
    pub fn outbox_name(&self, service: &Service) -> String {
        let called = service.was.as_ref().map_or(&service.name, |was| &was.value);
        format!("{}-{called}.outbox", self.name.value)
    }

    /// The aggregates whose commands a producer writes, each with the topic of these, as the producer names it.
    pub fn asked<'t>(&'t self, producer: &'t Producer) -> impl Iterator<Item = (&'t Spanned<TopicId>, &'t Service)> {
        // Whoever only inserts commands into an outbox waits for no answer.
        let aggregates = self.services.iter().filter(|service| producer.outbox.is_none() && service.is_aggregate());
        aggregates.filter_map(|aggregate| {
            let commands = aggregate.reads().next()?.value;
            Some((producer.topics.iter().find(|topic| topic.value == commands)?, aggregate))
        })
    }
}
