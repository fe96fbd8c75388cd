//! A relay with the faults that no broker produces on demand: a wrong assignment, a corrupt batch and a wrong leader.

use std::io::{self, Write as _};
use std::net::TcpStream;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use kafka_protocol::messages::{
    ApiKey, BrokerId, ConsumerProtocolAssignment, FetchResponse, MetadataResponse, RequestHeader, ResponseHeader,
    SyncGroupRequest,
};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion};
use topology_tests::late_requests::{number_at, read_frame, replace_port};
use topology_tests::mock_server::MockServer;

/// Positions in a record batch. The checksum covers everything from the attributes on.
const LENGTH: usize = 8;
const CHECKSUM: usize = 17;
const ATTRIBUTES: usize = 21;
const GZIP: u8 = 1;

#[derive(Clone, Copy)]
pub(crate) enum Tampering {
    /// The group's leader assigns this partition to no member.
    Unassigned(i32),
    /// The batch at an offset of a partition claims to be compressed.
    Corrupt { partition: i32, offset: i64 },
    /// The partitions of a topic have no leader, in a later epoch than they will ever reach.
    Leaderless(&'static str),
}

pub(crate) struct TamperingRelay {
    /// The bootstrap server for clients.
    pub(crate) address: String,
    tampering: Arc<Mutex<Option<Tampering>>>,
}

impl TamperingRelay {
    pub(crate) fn start(broker: String, tampering: Tampering) -> Self {
        let tampering = Arc::new(Mutex::new(Some(tampering)));
        let shared = Arc::clone(&tampering);
        let server = MockServer::start_raw(move |client| serve(client, &broker, &shared));
        Self { address: server.address.to_string(), tampering }
    }

    pub(crate) fn lift(&self) {
        *self.tampering.lock().expect("the lock is not poisoned") = None;
    }
}

fn serve(mut client: &TcpStream, address: &str, tampering: &Mutex<Option<Tampering>>) -> io::Result<()> {
    let mut broker = TcpStream::connect(address)?;
    loop {
        let mut request = read_frame(client)?;
        let (api, version) = (ApiKey::try_from(number_at(&request, 4)), number_at(&request, 6));
        let tampering = *tampering.lock().expect("the lock is not poisoned");
        if let (Ok(ApiKey::SyncGroup), Some(Tampering::Unassigned(partition))) = (api, tampering) {
            edit::<RequestHeader, _>(&mut request, version, |request| unassign(request, partition));
        }
        broker.write_all(&request)?;
        let mut response = read_frame(&broker)?;
        match (api, tampering) {
            (Ok(ApiKey::Fetch), Some(Tampering::Corrupt { partition, offset })) => {
                edit::<ResponseHeader, _>(&mut response, version, |response| corrupt(response, partition, offset));
            }
            (Ok(ApiKey::Metadata), Some(Tampering::Leaderless(topic))) => {
                edit::<ResponseHeader, _>(&mut response, version, |response| remove_leaders(response, topic));
            }
            _ => {}
        }
        // Fetched records must keep their checksums.
        if api != Ok(ApiKey::Fetch) {
            replace_port(&mut response, address, client.local_addr()?.port());
        }
        client.write_all(&response)?;
    }
}

/// Changes the body of a frame with the header `H`.
fn edit<H, B>(frame: &mut Vec<u8>, version: i16, change: impl FnOnce(&mut B))
where
    H: Decodable,
    B: Decodable + Encodable + HeaderVersion,
{
    let mut rest = Bytes::copy_from_slice(&frame[4..]);
    H::decode(&mut rest, B::header_version(version)).expect("the header is valid");
    frame.truncate(frame.len() - rest.len());
    let mut body = B::decode(&mut rest, version).expect("the body is valid");
    change(&mut body);
    body.encode(&mut *frame, version).expect("the body is valid");
    let length = u32::try_from(frame.len() - 4).expect("the frame is short");
    frame[..4].copy_from_slice(&length.to_be_bytes());
}

fn unassign(request: &mut SyncGroupRequest, partition: i32) {
    for member in &mut request.assignments {
        let version = number_at(&member.assignment, 0);
        let mut assignment = ConsumerProtocolAssignment::decode(&mut member.assignment.slice(2..), version)
            .expect("the assignment is valid");
        for topic in &mut assignment.assigned_partitions {
            topic.partitions.retain(|assigned| *assigned != partition);
        }
        let mut bytes = version.to_be_bytes().to_vec();
        assignment.encode(&mut bytes, version).expect("the assignment is valid");
        member.assignment = bytes.into();
    }
}

fn corrupt(response: &mut FetchResponse, partition: i32, offset: i64) {
    let partitions = response.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
    for fetched in partitions.filter(|fetched| fetched.partition_index == partition) {
        let Some(records) = &mut fetched.records else { continue };
        let mut bytes = records.to_vec();
        let mut rest = &mut bytes[..];
        while let Some(length) = rest.get(LENGTH..LENGTH + 4) {
            let length = u32::from_be_bytes(length.try_into().expect("the slice has four bytes")) as usize;
            let Some((batch, later)) = rest.split_at_mut_checked(LENGTH + 4 + length) else { break };
            if batch.starts_with(&offset.to_be_bytes()) {
                batch[ATTRIBUTES + 1] |= GZIP;
                let checksum = crc32c::crc32c(&batch[ATTRIBUTES..]);
                batch[CHECKSUM..ATTRIBUTES].copy_from_slice(&checksum.to_be_bytes());
            }
            rest = later;
        }
        *records = bytes.into();
    }
}

fn remove_leaders(response: &mut MetadataResponse, name: &str) {
    let topics = response.topics.iter_mut().filter(|topic| topic.name.as_ref().is_some_and(|own| own.as_str() == name));
    for partition in topics.flat_map(|topic| &mut topic.partitions) {
        (partition.leader_id, partition.leader_epoch) = (BrokerId(-1), 100);
    }
}
