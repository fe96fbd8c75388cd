//! Tests the risks of ACL changes.

use topology::internal::access::{Acl, Operation, Pattern, Resource, Right};
use topology::platform::Platform;

use super::AclTransition;
use crate::engine::plan::plan;
use crate::resource::acl::model::{DesiredAcl, ObservedAccess, ObservedAuthorizer};
use crate::resource::state::{Desired, DesiredAccess, Observed};

/// An ACL on a topic; a name that ends in `*` is a prefix.
fn acl(user: &str, operation: Operation, topic: &str) -> Acl {
    let right = match topic.strip_suffix('*').filter(|prefix| !prefix.is_empty()) {
        Some(prefix) => Right { pattern: Pattern::Prefixed, ..Right::topic(operation, &prefix) },
        None => Right::topic(operation, &topic),
    };
    Acl::granted(&format!("User:{user}"), right)
}

fn authorizer(may_allow_everyone: bool) -> ObservedAuthorizer {
    ObservedAuthorizer { principal: Some("User:ci".to_owned()), may_allow_everyone }
}

/// The risks of creating the first of `new` on a cluster that allows everyone by default.
fn creating(existing: &[Acl], new: &[Acl]) -> String {
    AclTransition::new(existing, &authorizer(true)).creating(new).risks_of_creating(&new[0]).join("\n")
}

#[test]
fn an_acl_is_the_first_unless_another_covers_its_whole_pattern() {
    let is_first = |existing: &str, new: &str| {
        creating(&[acl("a", Operation::Write, existing)], &[acl("b", Operation::Read, new)]).contains("first ACL")
    };
    assert!(!is_first("orders", "orders") && !is_first("ord*", "orders") && !is_first("*", "ord*"));
    assert!(
        is_first("notes", "orders") && is_first("orders", "orders*") && is_first("ord*", "o*") && is_first("o*", "*")
    );
}

#[test]
fn own_access_is_lost_unless_the_same_plan_grants_it() {
    let read = acl("bi", Operation::Read, "orders");
    assert!(creating(&[], std::slice::from_ref(&read)).contains("loses its own access"));
    assert!(!creating(&[], &[read, acl("ci", Operation::All, "ord*")]).contains("loses its own access"));
}

#[test]
fn an_own_acl_for_one_host_locks_out_every_other_host() {
    let own = Acl { host: "10.9.9.9".to_owned(), ..acl("ci", Operation::All, "orders") };
    assert!(creating(&[], &[own]).contains("loses its own access"));
}

#[test]
fn losing_access_to_the_cluster_or_the_ownership_topic_is_reported() {
    let cluster = Acl::granted("User:bi", Right::of(Resource::Cluster, "kafka-cluster", Operation::Describe));
    assert!(creating(&[], &[cluster]).contains("Only another administrator"));
    assert!(creating(&[], &[acl("bi", Operation::Read, "*")]).contains("Read, Write on topic `__topology_claims`"));
}

#[test]
fn a_denial_of_everyone_applies_to_this_principal_too() {
    let denial = Acl { is_denial: true, ..acl("*", Operation::Delete, "orders") };
    let risks = creating(&[acl("ci", Operation::All, "*")], &[denial]);
    assert!(risks.contains("A denial overrides") && risks.contains("super user: Delete on topic `orders`."), "{risks}");
}

#[test]
fn deleting_a_redundant_acl_has_no_lockout_risk() {
    let acls = [acl("bi", Operation::Read, "orders"), acl("bi", Operation::All, "ord*")];
    let risks = |deleted: &Acl| {
        AclTransition::new(&acls, &authorizer(false)).deleting([deleted]).risks_of_deleting(deleted).len()
    };
    assert_eq!((risks(&acls[0]), risks(&acls[1])), (0, 1));
}

#[test]
fn the_first_acl_is_always_a_risk_on_msk() {
    let right = Right::topic(Operation::Read, &"orders");
    let rights = vec![DesiredAcl { principal: "User:bi".parse().unwrap(), right, reason: String::new() }];
    let access = Some(DesiredAccess { rights, ..DesiredAccess::default() });
    let observed = Observed { access: Some(ObservedAccess::Told(Vec::new())), ..Observed::default() };
    let risks = |platform| {
        plan(&Desired { access: access.clone(), platform, ..Desired::default() }, &observed).steps[0].risks.len()
    };
    assert_eq!((risks(None), risks(Some(Platform::Msk))), (0, 1));
}
