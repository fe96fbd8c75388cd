//! Tests the decisions of the authorizer.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use proptest::prelude::*;

use super::{Authorizer, Client};
use crate::api::security::Principal;
use crate::storage::metadata::acl::{ALLOW, AclBinding, Acls, DENY, LITERAL, Operation, PREFIXED, ResourceType};

const HERE: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

fn authorizer(extra: &[(&str, &str)]) -> Authorizer {
    let name = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let configs = extra.iter().chain([&name]).map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
    Authorizer::new(&configs.collect())
}

fn acl(pattern_type: i8, name: &str, principal: &str, operation: Operation, permission: i8) -> AclBinding {
    AclBinding {
        resource_type: ResourceType::Topic,
        name: name.to_owned(),
        pattern_type,
        principal: principal.to_owned(),
        host: "*".to_owned(),
        operation,
        permission,
    }
}

fn acls(bindings: &[AclBinding]) -> Acls {
    let mut acls = Acls::default();
    for binding in bindings {
        acls.insert(binding.clone());
    }
    acls
}

fn allowed(authorizer: &Authorizer, acls: &Acls, user: &str, operation: Operation, topic: &str) -> bool {
    let client = Client { principal: &Principal::user(user), peer: HERE };
    authorizer.decide(acls, client, operation, ResourceType::Topic, topic)
}

#[test]
fn everything_is_allowed_without_an_authorizer() {
    let denied = acls(&[acl(LITERAL, "t", "User:*", Operation::All, DENY)]);
    assert!(allowed(&Authorizer::new(&BTreeMap::new()), &denied, "alice", Operation::Read, "t"));
}

#[test]
fn super_user_overrides_deny_acls() {
    let authorizer = authorizer(&[("super.users", "User:admin; User:root")]);
    let denied = acls(&[acl(LITERAL, "t", "User:*", Operation::All, DENY)]);
    assert!(allowed(&authorizer, &denied, "root", Operation::Read, "t"));
    assert!(!allowed(&authorizer, &denied, "alice", Operation::Read, "t"));
}

#[test]
fn allow_everyone_setting_applies_to_resources_without_acls() {
    let lenient = authorizer(&[("allow.everyone.if.no.acl.found", "true")]);
    let known = acls(&[acl(LITERAL, "t", "User:bob", Operation::Read, ALLOW)]);
    assert!(allowed(&lenient, &known, "alice", Operation::Read, "other"));
    assert!(!allowed(&lenient, &known, "alice", Operation::Read, "t"));
    assert!(!allowed(&authorizer(&[]), &known, "alice", Operation::Read, "other"));
}

#[test]
fn deny_overrides_allow() {
    let both = acls(&[
        acl(LITERAL, "orders", "User:alice", Operation::Read, ALLOW),
        acl(PREFIXED, "ord", "User:*", Operation::Read, DENY),
    ]);
    assert!(!allowed(&authorizer(&[]), &both, "alice", Operation::Read, "orders"));
}

#[test]
fn allowed_read_implies_describe_but_denied_read_does_not_deny_describe() {
    let (strict, lenient) = (authorizer(&[]), authorizer(&[("allow.everyone.if.no.acl.found", "true")]));
    let read = acls(&[acl(LITERAL, "t", "User:alice", Operation::Read, ALLOW)]);
    assert!(allowed(&strict, &read, "alice", Operation::Describe, "t"));
    assert!(!allowed(&strict, &read, "alice", Operation::DescribeConfigs, "t"));
    let mixed = acls(&[
        acl(LITERAL, "t", "User:alice", Operation::Read, DENY),
        acl(LITERAL, "*", "User:alice", Operation::AlterConfigs, ALLOW),
        acl(LITERAL, "*", "User:alice", Operation::Write, ALLOW),
    ]);
    assert!(allowed(&lenient, &mixed, "alice", Operation::Describe, "t"));
    assert!(allowed(&lenient, &mixed, "alice", Operation::DescribeConfigs, "t"));
    assert!(!allowed(&lenient, &mixed, "alice", Operation::Read, "t"));
}

#[test]
fn acl_for_another_host_does_not_apply() {
    let mut there = acl(LITERAL, "t", "User:alice", Operation::Read, ALLOW);
    there.host = "10.0.0.1".to_owned();
    assert!(!allowed(&authorizer(&[]), &acls(&[there.clone()]), "alice", Operation::Read, "t"));
    there.host = "127.0.0.1".to_owned();
    assert!(allowed(&authorizer(&[]), &acls(&[there]), "alice", Operation::Read, "t"));
}

#[test]
fn authorization_by_resource_type_fails_only_if_every_allow_is_denied() {
    let strict = authorizer(&[]);
    let any = |bindings: &[AclBinding]| {
        let client = Client { principal: &Principal::user("alice"), peer: HERE };
        strict.decide_any(&acls(bindings), client, Operation::Write, ResourceType::Topic)
    };
    let write = |pattern, name, permission| acl(pattern, name, "User:alice", Operation::Write, permission);
    assert!(!any(&[]));
    assert!(any(&[write(LITERAL, "t", ALLOW)]));
    assert!(!any(&[write(LITERAL, "t", ALLOW), write(LITERAL, "t", DENY)]));
    assert!(!any(&[write(PREFIXED, "team-a", ALLOW), write(PREFIXED, "team", DENY)]));
    assert!(any(&[write(PREFIXED, "team", ALLOW), write(PREFIXED, "team-a", DENY)]));
    assert!(!any(&[write(LITERAL, "t", ALLOW), write(LITERAL, "*", DENY)]));
    assert!(any(&[write(LITERAL, "*", ALLOW), write(LITERAL, "t", DENY)]));
}

/// A reference implementation of the documented rules, which scans all ACLs.
fn naive(all: &[AclBinding], user: &str, operation: Operation, name: &str, if_none: bool) -> bool {
    let about: Vec<_> = all
        .iter()
        .filter(|acl| match acl.pattern_type {
            PREFIXED => name.starts_with(&acl.name),
            _ => acl.name == name || acl.name == "*",
        })
        .collect();
    if about.is_empty() {
        return if_none;
    }
    let fits = |acl: &&&AclBinding| {
        let implied = acl.permission == ALLOW
            && match operation {
                Operation::Describe => {
                    [Operation::Read, Operation::Write, Operation::Delete, Operation::Alter].contains(&acl.operation)
                }
                Operation::DescribeConfigs => acl.operation == Operation::AlterConfigs,
                _ => false,
            };
        (acl.principal == "User:*" || acl.principal == format!("User:{user}"))
            && (acl.operation == operation || acl.operation == Operation::All || implied)
    };
    let fitting: Vec<_> = about.iter().filter(fits).collect();
    fitting.iter().any(|acl| acl.permission == ALLOW) && fitting.iter().all(|acl| acl.permission == ALLOW)
}

fn any_acl() -> impl Strategy<Value = AclBinding> {
    let names = prop::sample::select(vec!["*", "a", "ab", "abc", "b", "ä", "äb"]);
    let users = prop::sample::select(vec!["User:*", "User:alice", "User:bob", "Group:alice"]);
    let patterns = prop::sample::select(vec![LITERAL, PREFIXED]);
    let permissions = prop::sample::select(vec![ALLOW, DENY]);
    (patterns, names, users, prop::sample::select(Operation::ALL.to_vec()), permissions)
        .prop_map(|(pattern, name, user, operation, permission)| acl(pattern, name, user, operation, permission))
}

proptest! {
    #[test]
    fn index_agrees_with_a_scan_of_all_acls(
        bindings in prop::collection::vec(any_acl(), 0..12),
        removed in prop::collection::vec(any::<prop::sample::Index>(), 0..4),
        operation in prop::sample::select(Operation::ALL.to_vec()),
        name in prop::sample::select(vec!["a", "ab", "abc", "abcd", "b", "c", "äbc", "*"]),
        if_none: bool,
    ) {
        let mut index = acls(&bindings);
        let mut left = bindings.clone();
        for at in removed {
            if !bindings.is_empty() {
                let removed = at.get(&bindings);
                index.remove(removed);
                left.retain(|known| known != removed);
            }
        }
        let authorizer = authorizer(&[("allow.everyone.if.no.acl.found", if if_none { "true" } else { "false" })]);
        prop_assert_eq!(
            allowed(&authorizer, &index, "alice", operation, name),
            naive(&left, "alice", operation, name, if_none),
        );
    }
}
