//! Tests which requests a fault matches, and that every error response can be encoded.

use bytes::BytesMut;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, AlterPartitionReassignmentsRequest, ApiKey,
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteGroupsRequest, DeleteRecordsRequest, DeleteTopicsRequest, DescribeClusterRequest, DescribeConfigsRequest,
    DescribeGroupsRequest, ElectLeadersRequest, EndTxnRequest, FetchRequest, FindCoordinatorRequest, HeartbeatRequest,
    IncrementalAlterConfigsRequest, InitProducerIdRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest,
    ListOffsetsRequest, MetadataRequest, OffsetCommitRequest, OffsetFetchRequest, ProduceRequest, RequestKind,
    ShareGroupHeartbeatRequest, SyncGroupRequest, TxnOffsetCommitRequest,
};

use super::gate::{Gate, RequestInfo, gate};
use super::{Fault, FaultEffect, RequestFault, error_response, inject};
use crate::api::machine::Machine;
use crate::protocol::frame;
use crate::protocol::supported_apis::SUPPORTED_APIS;
use crate::storage::config::Settings;

fn machine() -> Machine {
    Machine::in_memory(Settings::default(), 2, 0)
}

fn send(machine: &mut Machine, broker: i32, client_id: &str, body: &RequestKind) -> Gate {
    let api = match body {
        RequestKind::Produce(_) => ApiKey::Produce,
        RequestKind::CreateTopics(_) => ApiKey::CreateTopics,
        _ => ApiKey::Metadata,
    };
    gate(machine, RequestInfo { broker, client_id, api, version: 7, body })
}

#[test]
fn request_fault_affects_only_matching_requests() {
    let mut machine = machine();
    let filter = RequestFault {
        broker: Some(2),
        client_id: Some("shop".to_owned()),
        ..RequestFault::api("Produce", FaultEffect::Disconnect)
    };
    inject::inject(&mut machine, Fault::Requests(filter)).expect("the fault is valid");
    let (produce, metadata) = (ProduceRequest::default().into(), MetadataRequest::default().into());
    assert!(matches!(send(&mut machine, 2, "shop", &produce), Gate::Close));
    assert!(matches!(send(&mut machine, 1, "shop", &produce), Gate::Pass));
    assert!(matches!(send(&mut machine, 2, "bank", &produce), Gate::Pass));
    assert!(matches!(send(&mut machine, 2, "shop", &metadata), Gate::Pass));
    assert_eq!(machine.faults.list()[0].hits, 1);
}

#[test]
fn frozen_broker_holds_all_requests_and_isolated_broker_holds_controller_requests() {
    let mut machine = machine();
    inject::inject(&mut machine, Fault::BrokerFrozen { broker: 1 }).expect("the broker exists");
    inject::inject(&mut machine, Fault::BrokerIsolated { broker: 2 }).expect("the broker exists");
    let (create, metadata) = (CreateTopicsRequest::default().into(), MetadataRequest::default().into());
    assert!(matches!(send(&mut machine, 1, "", &metadata), Gate::Hold));
    assert!(matches!(send(&mut machine, 2, "", &metadata), Gate::Pass));
    assert!(matches!(send(&mut machine, 2, "", &create), Gate::Hold));
    inject::clear_all(&mut machine).expect("in-memory writes succeed");
    assert!(matches!(send(&mut machine, 1, "", &create), Gate::Pass));
}

#[test]
fn errors_have_kafkas_names_and_codes() {
    assert_eq!(error_response::error("NOT_LEADER_OR_FOLLOWER"), Some(ResponseError::NotLeaderOrFollower));
    assert_eq!(error_response::error("6"), Some(ResponseError::NotLeaderOrFollower));
    assert_eq!(error_response::error("-1"), Some(ResponseError::UnknownServerError));
    assert_eq!(error_response::error("0"), None);
    assert_eq!(error_response::error("NOT_TODAY"), None);
}

/// Returns an empty request for every API that has an error response.
fn apis_with_error_response() -> Vec<(ApiKey, RequestKind)> {
    macro_rules! every {
        ($($api:ident $request:ident),* $(,)?) => { vec![$((ApiKey::$api, $request::default().into())),*] };
    }
    every![
        Produce ProduceRequest, Fetch FetchRequest, ListOffsets ListOffsetsRequest, Metadata MetadataRequest,
        OffsetCommit OffsetCommitRequest, OffsetFetch OffsetFetchRequest, TxnOffsetCommit TxnOffsetCommitRequest,
        AddPartitionsToTxn AddPartitionsToTxnRequest, FindCoordinator FindCoordinatorRequest,
        CreateTopics CreateTopicsRequest, DeleteTopics DeleteTopicsRequest, CreatePartitions CreatePartitionsRequest,
        DeleteRecords DeleteRecordsRequest, DescribeConfigs DescribeConfigsRequest,
        IncrementalAlterConfigs IncrementalAlterConfigsRequest, DescribeGroups DescribeGroupsRequest,
        ConsumerGroupDescribe ConsumerGroupDescribeRequest, DeleteGroups DeleteGroupsRequest,
        JoinGroup JoinGroupRequest, SyncGroup SyncGroupRequest, Heartbeat HeartbeatRequest,
        LeaveGroup LeaveGroupRequest, ListGroups ListGroupsRequest, InitProducerId InitProducerIdRequest,
        AddOffsetsToTxn AddOffsetsToTxnRequest, EndTxn EndTxnRequest, DescribeCluster DescribeClusterRequest,
        ElectLeaders ElectLeadersRequest, AlterPartitionReassignments AlterPartitionReassignmentsRequest,
        ConsumerGroupHeartbeat ConsumerGroupHeartbeatRequest, ShareGroupHeartbeat ShareGroupHeartbeatRequest,
    ]
}

#[test]
fn error_responses_encode_in_every_supported_version() {
    for (api, request) in apis_with_error_response() {
        let of = |(key, min, max): (i16, i16, i16)| (key == api as i16).then_some(min..=max);
        for version in SUPPORTED_APIS.iter().copied().filter_map(of).flatten() {
            let version = if api == ApiKey::Produce { version.max(3) } else { version };
            let response = error_response::build(&request, version, ResponseError::NotController)
                .expect("the API has an error response");
            let mut bytes = BytesMut::new();
            frame::write(&mut bytes, api, version, 1, &response)
                .unwrap_or_else(|error| panic!("{api:?} {version}: {error:#}"));
        }
    }
}
