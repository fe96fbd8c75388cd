//! Encodes DescribeAcls, CreateAcls and DeleteAcls in the version that every Kafka since 2.0 supports.
//!
//! The client library numbers pattern types differently from Kafka, and would change the wrong ACLs, so it only frames
//! these requests. All three identify an ACL by the same seven fields. In a filter, each field can be a wildcard.

#[cfg(test)]
mod tests;

use bytes::Bytes;
use krafka::__private::protocol::{Decode as _, Encode as _, KafkaString, TryEncode as _};
use krafka::error::{ErrorCode, KrafkaError};
use topology::internal::access::{Acl, Operation, Pattern, Resource, Right};

pub(super) const VERSION: i16 = 1;

/// Kafka's codes for permission types, pattern types, resource types and operations.
const ANY: i8 = 1;
const DENY: i8 = 2;
const ALLOW: i8 = 3;
const PATTERNS: [(Pattern, i8); 2] = [(Pattern::Literal, 3), (Pattern::Prefixed, 4)];

const RESOURCES: [(Resource, i8); 6] = [
    (Resource::Topic, 2),
    (Resource::Group, 3),
    (Resource::Cluster, 4),
    (Resource::TransactionalId, 5),
    (Resource::DelegationToken, 6),
    (Resource::User, 7),
];

pub(super) const OPERATIONS: [(Operation, i8); 14] = [
    (Operation::All, 2),
    (Operation::Read, 3),
    (Operation::Write, 4),
    (Operation::Create, 5),
    (Operation::Delete, 6),
    (Operation::Alter, 7),
    (Operation::Describe, 8),
    (Operation::ClusterAction, 9),
    (Operation::DescribeConfigs, 10),
    (Operation::AlterConfigs, 11),
    (Operation::IdempotentWrite, 12),
    (Operation::CreateTokens, 13),
    (Operation::DescribeTokens, 14),
    (Operation::TwoPhaseCommit, 15),
];

pub(crate) type AclResult = Result<(), KrafkaError>;

/// Decodes the result of each change from a response.
pub(super) type DecodeResults = fn(&mut Bytes) -> Result<Vec<AclResult>, KrafkaError>;

pub(super) fn describe_all() -> Vec<u8> {
    let any = ANY.cast_unsigned();
    // Null for names, principals and hosts.
    vec![any, 0xff, 0xff, any, 0xff, 0xff, 0xff, 0xff, any, any]
}

/// The DescribeAcls request for exactly this ACL.
pub(super) fn describe_one(acl: &Acl) -> Result<Vec<u8>, KrafkaError> {
    let mut request = Vec::new();
    encode_acl(acl, &mut request)?;
    Ok(request)
}

/// The list of ACLs in a CreateAcls or DeleteAcls request.
pub(super) fn encode_acls(acls: &[&Acl]) -> Result<Vec<u8>, KrafkaError> {
    let mut request = Vec::new();
    i32::try_from(acls.len()).unwrap_or(i32::MAX).encode(&mut request);
    acls.iter().try_for_each(|acl| encode_acl(acl, &mut request))?;
    Ok(request)
}

fn encode_acl(acl: &Acl, request: &mut Vec<u8>) -> Result<(), KrafkaError> {
    let Acl { principal, right, host, is_denial } = acl;
    to_code(&RESOURCES, right.resource).encode(request);
    KafkaString::new(&*right.name).try_encode(request)?;
    to_code(&PATTERNS, right.pattern).encode(request);
    KafkaString::new(&**principal).try_encode(request)?;
    KafkaString::new(&**host).try_encode(request)?;
    to_code(&OPERATIONS, right.operation).encode(request);
    (if *is_denial { DENY } else { ALLOW }).encode(request);
    Ok(())
}

/// Decodes a DescribeAcls response. ACLs with codes from a newer Kafka version are skipped.
pub(super) fn decode_described(response: &mut Bytes) -> Result<Vec<Acl>, KrafkaError> {
    i32::decode(response)?;
    outcome(response)??;
    let resources = list(response, |response| {
        let (resource, name, pattern) = (i8::decode(response)?, string(response)?, i8::decode(response)?);
        list(response, |response| {
            let (principal, host) = (string(response)?, string(response)?);
            let (operation, permission) = (i8::decode(response)?, i8::decode(response)?);
            let right = || {
                let (resource, pattern) = (from_code(&RESOURCES, resource)?, from_code(&PATTERNS, pattern)?);
                Some(Right { resource, name: name.clone(), pattern, operation: from_code(&OPERATIONS, operation)? })
            };
            Ok(right().map(|right| Acl { principal, right, host, is_denial: permission == DENY }))
        })
    })?;
    Ok(resources.into_iter().flatten().flatten().collect())
}

pub(super) fn decode_created(response: &mut Bytes) -> Result<Vec<AclResult>, KrafkaError> {
    i32::decode(response)?;
    list(response, outcome)
}

pub(super) fn decode_deleted(response: &mut Bytes) -> Result<Vec<AclResult>, KrafkaError> {
    i32::decode(response)?;
    list(response, |response| {
        let filter_result = outcome(response)?;
        let each = list(response, |response| {
            let one = outcome(response)?;
            // Skips the fields of the deleted ACL, which the request already has.
            let (_, _, _) = (i8::decode(response)?, string(response)?, i8::decode(response)?);
            let (_, _, _, _) = (string(response)?, string(response)?, i8::decode(response)?, i8::decode(response)?);
            Ok(one)
        })?;
        Ok(filter_result.and(each.into_iter().collect()))
    })
}

fn outcome(response: &mut Bytes) -> Result<AclResult, KrafkaError> {
    let (code, message) = (ErrorCode::from_i16(i16::decode(response)?), KafkaString::decode(response)?.0);
    Ok(if code.is_ok() { Ok(()) } else { Err(KrafkaError::broker(code, message.unwrap_or_default())) })
}

pub(super) fn string(response: &mut Bytes) -> Result<String, KrafkaError> {
    Ok(KafkaString::decode(response)?.0.unwrap_or_default())
}

pub(crate) fn list<T>(
    response: &mut Bytes,
    read: impl Fn(&mut Bytes) -> Result<T, KrafkaError>,
) -> Result<Vec<T>, KrafkaError> {
    let count = i32::decode(response)?;
    // Each item consumes at least two bytes, so a wrong count fails at the end of the response.
    (0..count).map(|_| read(response)).collect()
}

pub(super) fn to_code<T: Copy + PartialEq>(table: &[(T, i8)], value: T) -> i8 {
    table.iter().find(|(known, _)| *known == value).map_or(0, |(_, number)| *number)
}

fn from_code<T: Copy>(table: &[(T, i8)], number: i8) -> Option<T> {
    table.iter().find(|(_, known)| *known == number).map(|(value, _)| *value)
}
