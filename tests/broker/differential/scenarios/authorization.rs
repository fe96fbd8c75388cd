//! Checks that each API is denied to a user whom no ACL authorizes. This module has the helpers that set the ACLs.
//!
//! The clusters allow everyone to access a resource without ACLs, so an ACL for one user denies the resource to all others.

pub(super) mod topics;
pub(super) mod groups;
pub(super) mod transactions;
pub(super) mod cluster;

use kafka_protocol::messages::{CreateAclsRequest, DeleteAclsRequest};

use super::quotas::{acls_of, creation, removal};
use crate::recording_client::RecordingClient;

const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;

/// Waits until every broker has `count` ACLs for a resource.
fn wait_for_acls(client: &mut RecordingClient, kind: i8, name: &str, count: usize) {
    let request = acls_of(kind, name, 3);
    for broker in 1..=3 {
        client.until("the acls", |client| {
            let response = client.unrecorded(broker, 3, &request);
            let found: usize = response.resources.iter().map(|resource| resource.acls.len()).sum();
            (found == count).then_some(())
        });
    }
}

/// Creates ACLs for a resource. Each is a user, an operation and a permission (2 is deny, 3 is allow).
fn grant(client: &mut RecordingClient, kind: i8, name: &str, grants: &[(&str, i8, i8)]) {
    let creations = grants.iter().map(|(user, operation, permission)| {
        creation((kind, name, 3, &format!("User:{user}"), "*", *operation, *permission))
    });
    client.unrecorded(1, 3, &CreateAclsRequest::default().with_creations(creations.collect()));
    wait_for_acls(client, kind, name, grants.len());
}

/// Restricts a resource to bob. [`unrestrict`] deletes its ACLs again.
fn restrict(client: &mut RecordingClient, kind: i8, name: &str) {
    grant(client, kind, name, &[("bob", 2, 3)]);
}

fn unrestrict(client: &mut RecordingClient, kind: i8, name: &str) {
    client.unrecorded(1, 3, &DeleteAclsRequest::default().with_filters(vec![removal(kind, name, 3)]));
    wait_for_acls(client, kind, name, 0);
}

/// Creates a topic that only bob may access, and a topic that everyone may access.
fn two_topics(client: &mut RecordingClient) -> (String, String) {
    client.create("hidden", &[&[1, 2]], &[]);
    client.create("shown", &[&[1, 2]], &[]);
    let (hidden, shown) = (client.name("hidden"), client.name("shown"));
    restrict(client, TOPIC, &hidden);
    (hidden, shown)
}

fn with_restricted_cluster(client: &mut RecordingClient, then: impl FnOnce(&mut RecordingClient)) {
    restrict(client, CLUSTER, "kafka-cluster");
    then(client);
    unrestrict(client, CLUSTER, "kafka-cluster");
}
