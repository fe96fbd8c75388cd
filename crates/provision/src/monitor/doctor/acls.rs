//! Compares what a principal may do with what `plan` and `apply` need, and writes the missing ACLs in the manifest's syntax.

use serde_json::json;
use topology::internal::access::Operation::{
    self, Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs, Read, Write,
};

use super::Check;
use crate::client::cluster::Cluster;
use crate::client::cluster::ownership_log::CLAIMS_TOPIC;
use crate::model::error::Error;
use crate::resource::acl::authorized::Operations;
use crate::resource::state::Desired;

/// A group that only an ACL for all groups is expected to match.
const ANY_GROUP: &str = "no-such-group.topology-doctor";

/// The ACLs that one command lacks.
#[derive(Default)]
struct Missing {
    /// The operations, and the resource as a key and a value of `access.acls`.
    acls: Vec<(Vec<Operation>, String)>,
    /// Whether the brokers have not reported the operations of some resource.
    is_incomplete: bool,
}

pub(super) async fn check(cluster: &Cluster, desired: &Desired, principal: &str) -> Result<Vec<Check>, Error> {
    let topics: Vec<&str> =
        desired.topics.keys().map(topology::name::TopicName::as_str).chain([CLAIMS_TOPIC]).collect();
    let authorized = cluster.authorized(&topics).await?;
    let (mut plan, mut apply) = (Missing::default(), Missing::default());
    for (topic, (allowed, exists)) in &authorized.topics {
        let resource = format!("topic: {}", json!(topic));
        let (reading, writing): (&[Operation], &[Operation]) = match topic.as_str() {
            CLAIMS_TOPIC => (&[Read], &[Write]),
            _ => (&[Describe, DescribeConfigs], &[Alter, AlterConfigs, Delete]),
        };
        let create = (!exists && authorized.cluster.allow(Create) != Some(true)).then_some(Create);
        plan.require(reading, *allowed, &resource);
        apply.require(&[create.as_slice(), writing].concat(), *allowed, &resource);
    }
    if desired.access.is_some() {
        plan.require(&[Describe, DescribeConfigs], authorized.cluster, "cluster: true");
        apply.require(&[Alter, AlterConfigs], authorized.cluster, "cluster: true");
    }
    // The consumers of a topic are looked up before it is deleted or renamed.
    if !cluster.may_describe_group(ANY_GROUP).await? {
        apply.acls.push((vec![Describe], "group: \"*\"".to_owned()));
    }
    // A principal that may only plan is a common set-up in CI.
    Ok(vec![
        plan.check("ACLs for plan", principal, Check::error),
        apply.check("ACLs for apply", principal, Check::warning),
    ])
}

impl Missing {
    fn require(&mut self, needed: &[Operation], allowed: Operations, resource: &str) {
        self.is_incomplete |= allowed.allow(Describe).is_none();
        let lacking: Vec<Operation> = needed.iter().copied().filter(|it| allowed.allow(*it) == Some(false)).collect();
        if !lacking.is_empty() {
            self.acls.push((lacking, resource.to_owned()));
        }
    }

    fn check(&self, name: &'static str, principal: &str, problem: fn(&'static str, String, String) -> Check) -> Check {
        let lines = self.acls.iter().map(|(operations, resource)| {
            let operations = json!(operations).to_string().replace('"', "").replace(',', ", ");
            format!("\n- {{ principal: {}, allow: {operations}, {resource} }}", json!(principal))
        });
        match self.acls.len() {
            0 if self.is_incomplete => Check::warning(
                name,
                "the brokers do not report them for every resource",
                "run `topology plan`, which names what it cannot read",
            ),
            0 => Check::ok(name, "granted"),
            count => problem(
                name,
                format!("missing on {count} resource{}", if count == 1 { "" } else { "s" }),
                format!(
                    "have an administrator apply these `access.acls`, and remove any ACL that denies them:{}",
                    lines.collect::<String>()
                ),
            ),
        }
    }
}
