//! Asks a broker which operations this principal may perform (KIP-430).
//!
//! Unlike a listing of ACLs, this needs no permission, and it accounts for super users and for any authorizer. The client
//! library discards these fields, so the messages are encoded here.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use krafka::__private::protocol::{ApiKey, Decode as _, Encode as _, KafkaString, TryEncode as _};
use krafka::error::{ErrorCode, KrafkaError};
use schema::internal::CollectMap as _;
use topology::internal::access::Operation;

use super::wire::{OPERATIONS, list, string, to_code};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::model::error::Error;

/// The first version of Metadata with authorized operations.
const METADATA_VERSION: i16 = 8;

/// A set of operations, as Kafka's bit field.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Operations(i32);

/// The operations that this principal may perform.
#[derive(Debug)]
pub(crate) struct Authorized {
    pub(crate) cluster: Operations,
    /// The operations on each topic, and whether the topic is known to exist.
    pub(crate) topics: BTreeMap<String, (Operations, bool)>,
}

impl Operations {
    /// Whether the operation is allowed; `None` if the broker has not reported the operations.
    pub(crate) fn allow(self, operation: Operation) -> Option<bool> {
        (self.0 != i32::MIN).then(|| self.0 >> to_code(&OPERATIONS, operation) & 1 == 1)
    }
}

impl Cluster {
    /// The authorized operations on the cluster and on these topics, which need not exist.
    pub(crate) async fn authorized(&self, topics: &[&str]) -> Result<Authorized, Error> {
        let request = |buffer: &mut BytesMut| {
            names(topics, buffer)?;
            // The flags: do not auto-create topics, include the cluster's operations, include the topics' operations.
            buffer.extend_from_slice(&[0, 1, 1]);
            Ok(())
        };
        let response = async {
            metadata(&mut self.any_broker().await?.send_request(ApiKey::Metadata, METADATA_VERSION, request).await?)
        };
        response.await.map_err(|error| failed("report the authorized operations", error))
    }

    /// Whether this principal may describe a group. Any broker checks that before it checks whether it is the coordinator.
    pub(crate) async fn may_describe_group(&self, group: &str) -> Result<bool, Error> {
        let request = async {
            let mut response = self
                .any_broker()
                .await?
                .send_request(ApiKey::DescribeGroups, 0, |buffer| names(&[group], buffer))
                .await?;
            i32::decode(&mut response)?;
            Ok(ErrorCode::from_i16(i16::decode(&mut response)?) != ErrorCode::GroupAuthorizationFailed)
        };
        request.await.map_err(|error| failed("describe a consumer group", error))
    }
}

fn names(names: &[&str], buffer: &mut BytesMut) -> Result<(), KrafkaError> {
    i32::try_from(names.len()).unwrap_or(i32::MAX).encode(buffer);
    names.iter().try_for_each(|name| KafkaString::new(*name).try_encode(buffer))
}

fn metadata(response: &mut Bytes) -> Result<Authorized, KrafkaError> {
    let _throttle = i32::decode(response)?;
    let _brokers =
        list(response, |broker| Ok((i32::decode(broker)?, string(broker)?, i32::decode(broker)?, string(broker)?)))?;
    let (_cluster_id, _controller) = (string(response)?, i32::decode(response)?);
    let topics = list(response, |topic| {
        let (code, name, _is_internal) = (ErrorCode::from_i16(i16::decode(topic)?), string(topic)?, i8::decode(topic)?);
        list(topic, skip_partition)?;
        let operations = i32::decode(topic)?;
        Ok((name, (Operations(if code == ErrorCode::TopicAuthorizationFailed { 0 } else { operations }), code.is_ok())))
    })?;
    Ok(Authorized { topics: topics.into_iter().collect_map(), cluster: Operations(i32::decode(response)?) })
}

/// Skips the error code, then the index, leader and epoch, then three lists of replicas.
fn skip_partition(partition: &mut Bytes) -> Result<(), KrafkaError> {
    i16::decode(partition)?;
    (0..3).try_for_each(|_| i32::decode(partition).map(drop))?;
    (0..3).try_for_each(|_| list(partition, i32::decode).map(drop))
}
