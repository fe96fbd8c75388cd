//! Checks that each API is denied to a user whom no ACL authorizes. This module has the helpers that set the ACLs.
//!
//! The clusters allow everyone to access a resource without ACLs, so an ACL for one user denies the resource to all others.

pub(super) mod topics;
pub(super) mod groups;
pub(super) mod transactions;
pub(super) mod cluster;

use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::{CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest};

use crate::recording_client::{RecordingClient, text};

const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;

/// How many ACLs of a resource every broker knows.
fn acls(client: &mut RecordingClient, kind: i8, name: &str, count: usize) {
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(kind)
        .with_resource_name_filter(Some(text(name)))
        .with_pattern_type_filter(3)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(1)
        .with_permission_type(1);
    for broker in 1..=3 {
        client.until("the acls", |client| {
            let response = client.quiet(broker, 3, &request);
            let found: usize = response.resources.iter().map(|resource| resource.acls.len()).sum();
            (found == count).then_some(())
        });
    }
}

/// Adds ACLs of a resource: user, operation, permission (2 deny, 3 allow).
fn grant(client: &mut RecordingClient, kind: i8, name: &str, grants: &[(&str, i8, i8)]) {
    let creations = grants.iter().map(|(user, operation, permission)| {
        AclCreation::default()
            .with_resource_type(kind)
            .with_resource_name(text(name))
            .with_resource_pattern_type(3)
            .with_principal(text(&format!("User:{user}")))
            .with_host(text("*"))
            .with_operation(*operation)
            .with_permission_type(*permission)
    });
    client.quiet(1, 3, &CreateAclsRequest::default().with_creations(creations.collect()));
    acls(client, kind, name, grants.len());
}

/// Gives a resource to bob alone.
fn close(client: &mut RecordingClient, kind: i8, name: &str) {
    grant(client, kind, name, &[("bob", 2, 3)]);
}

fn open(client: &mut RecordingClient, kind: i8, name: &str) {
    let filter = DeleteAclsFilter::default()
        .with_resource_type_filter(kind)
        .with_resource_name_filter(Some(text(name)))
        .with_pattern_type_filter(3)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(1)
        .with_permission_type(1);
    client.quiet(1, 3, &DeleteAclsRequest::default().with_filters(vec![filter]));
    acls(client, kind, name, 0);
}

/// A topic that is bob's alone, and one that is everyone's.
fn two_topics(client: &mut RecordingClient) -> (String, String) {
    client.create("hidden", &[&[1, 2]], &[]);
    client.create("shown", &[&[1, 2]], &[]);
    let (hidden, shown) = (client.name("hidden"), client.name("shown"));
    close(client, TOPIC, &hidden);
    (hidden, shown)
}

/// With the cluster closed to all but bob.
fn closed_cluster(client: &mut RecordingClient, then: impl FnOnce(&mut RecordingClient)) {
    close(client, CLUSTER, "kafka-cluster");
    then(client);
    open(client, CLUSTER, "kafka-cluster");
}
