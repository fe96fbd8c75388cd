//! Finds out what the cluster's authorizer hides from this principal, and how it treats resources without ACLs.

use std::collections::BTreeSet;

use krafka::admin::{ConfigResource, DescribeConfigsOptions};
use krafka::error::ErrorCode;
use topology::access::{Operation, Right};

use super::{Cluster, broker, failed};
use crate::error::Error;
use crate::observed::{ObservedAccess, ObservedAuthorizer};
use crate::plan::AclIndex;

const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

/// A topic name that no ACL is expected to match. Its metadata is requested; it is never created.
const UNMATCHED_TOPIC: &str = "__topology_no_acl";

/// The maximum number of topics in one Metadata request.
const TOPICS_PER_REQUEST: usize = 2_000;

impl Cluster {
    /// The topics among `topics` that this principal may not describe, whether they exist or not.
    ///
    /// A listing of all topics omits them silently; only a request by name returns an authorization error.
    pub(crate) async fn hidden_topics(&self, topics: &[&str]) -> Result<BTreeSet<String>, Error> {
        let mut hidden = BTreeSet::new();
        for names in topics.chunks(TOPICS_PER_REQUEST) {
            let request = async { broker::metadata(&*self.any_broker().await?, names.to_vec()).await };
            let response = request.await.map_err(|error| failed("describe its topics", error))?;
            let denied = response.topics.into_iter().filter(|it| it.error_code == ErrorCode::TopicAuthorizationFailed);
            hidden.extend(denied.filter_map(|topic| topic.name));
        }
        Ok(hidden)
    }

    /// Determines how the authorizer behaves. Sends no request unless `access` has the cluster's ACLs.
    pub(crate) async fn authorizer(&self, access: Option<&ObservedAccess>) -> ObservedAuthorizer {
        let Some(ObservedAccess::Told(acls)) = access else { return ObservedAuthorizer::default() };
        let may_allow_everyone = match self.allows_everyone().await {
            Some(allows) => allows,
            None => !self.denies_without_acl(&AclIndex::of(acls)).await,
        };
        let reported = if self.may_be_mapped { self.reported_principal().await } else { None };
        ObservedAuthorizer { principal: reported.or_else(|| Some(self.principal.clone())), may_allow_everyone }
    }

    /// The value of `allow.everyone.if.no.acl.found`; `None` if the broker hides it or its configs cannot be described.
    async fn allows_everyone(&self) -> Option<bool> {
        let broker = krafka::__private::kafka_metadata(&self.kafka).brokers().first()?.id();
        let options = DescribeConfigsOptions::default().config_names(vec![ALLOW_EVERYONE.to_owned()]);
        let request = self.admin.describe_configs([ConfigResource::broker(broker)], options);
        let mut response = tokio::time::timeout(self.timeouts.request, request).await.ok()?.ok()?;
        let entries = response.drain().next()?.1.ok()?;
        match entries.into_iter().find(|entry| entry.name == ALLOW_EVERYONE) {
            Some(entry) => entry.value?.trim().to_ascii_lowercase().parse().ok(),
            None => Some(false),
        }
    }

    /// Whether this principal is denied a topic that no ACL matches. Being allowed proves nothing: it may be a super user.
    async fn denies_without_acl(&self, acls: &AclIndex<'_>) -> bool {
        !acls.covers(&Right::topic(Operation::Describe, &UNMATCHED_TOPIC))
            && self.hidden_topics(&[UNMATCHED_TOPIC]).await.is_ok_and(|hidden| !hidden.is_empty())
    }
}
