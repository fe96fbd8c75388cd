//! Encodes DescribeAcls, CreateAcls and DeleteAcls in the version that every Kafka since 2.0 supports.
//!
//! All three identify an ACL by the same seven fields. In a filter, each field can be a wildcard.

use bytes::Bytes;
use krafka::__private::protocol::{Decode as _, Encode as _, KafkaString, TryEncode as _};
use krafka::error::{ErrorCode, KrafkaError};
use topology::access::{Operation, Pattern, Resource, Right};

use crate::observed::ObservedRight;

#[cfg(test)]
mod tests;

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

/// The result of one ACL change.
pub(super) type Outcome = Result<(), KrafkaError>;
/// Decodes the result of each change from a response.
pub(super) type ReadOutcomes = fn(&mut Bytes) -> Result<Vec<Outcome>, KrafkaError>;

/// The DescribeAcls request for all ACLs.
pub(super) fn about_all() -> Vec<u8> {
    let any = ANY.cast_unsigned();
    // Null for names, principals and hosts.
    vec![any, 0xff, 0xff, any, 0xff, 0xff, 0xff, 0xff, any, any]
}

/// The DescribeAcls request for exactly this ACL.
pub(super) fn about(right: &ObservedRight) -> Result<Vec<u8>, KrafkaError> {
    let mut question = Vec::new();
    put(right, &mut question)?;
    Ok(question)
}

/// The list of ACLs in a CreateAcls or DeleteAcls request.
pub(super) fn about_each(rights: &[&ObservedRight]) -> Result<Vec<u8>, KrafkaError> {
    let mut question = Vec::new();
    i32::try_from(rights.len()).unwrap_or(i32::MAX).encode(&mut question);
    rights.iter().try_for_each(|right| put(right, &mut question))?;
    Ok(question)
}

fn put(right: &ObservedRight, question: &mut Vec<u8>) -> Result<(), KrafkaError> {
    let ObservedRight { principal, right, host, is_denial } = right;
    number(&RESOURCES, right.resource).encode(question);
    KafkaString::new(&*right.name).try_encode(question)?;
    number(&PATTERNS, right.pattern).encode(question);
    KafkaString::new(&**principal).try_encode(question)?;
    KafkaString::new(&**host).try_encode(question)?;
    number(&OPERATIONS, right.operation).encode(question);
    (if *is_denial { DENY } else { ALLOW }).encode(question);
    Ok(())
}

/// Decodes a DescribeAcls response. ACLs with codes from a newer Kafka version are skipped.
pub(super) fn told(answer: &mut Bytes) -> Result<Vec<ObservedRight>, KrafkaError> {
    i32::decode(answer)?;
    outcome(answer)??;
    let resources = list(answer, |answer| {
        let (resource, name, pattern) = (i8::decode(answer)?, text(answer)?, i8::decode(answer)?);
        list(answer, |answer| {
            let (principal, host) = (text(answer)?, text(answer)?);
            let (operation, permission) = (i8::decode(answer)?, i8::decode(answer)?);
            let right = || {
                let (resource, pattern) = (meaning(&RESOURCES, resource)?, meaning(&PATTERNS, pattern)?);
                Some(Right { resource, name: name.clone(), pattern, operation: meaning(&OPERATIONS, operation)? })
            };
            Ok(right().map(|right| ObservedRight { principal, right, host, is_denial: permission == DENY }))
        })
    })?;
    Ok(resources.into_iter().flatten().flatten().collect())
}

/// Decodes a CreateAcls response.
pub(super) fn granted(answer: &mut Bytes) -> Result<Vec<Outcome>, KrafkaError> {
    i32::decode(answer)?;
    list(answer, outcome)
}

/// Decodes a DeleteAcls response.
pub(super) fn revoked(answer: &mut Bytes) -> Result<Vec<Outcome>, KrafkaError> {
    i32::decode(answer)?;
    list(answer, |answer| {
        let whole = outcome(answer)?;
        let each = list(answer, |answer| {
            let one = outcome(answer)?;
            // Skips the fields of the deleted ACL, which the request already has.
            let (_, _, _) = (i8::decode(answer)?, text(answer)?, i8::decode(answer)?);
            let (_, _, _, _) = (text(answer)?, text(answer)?, i8::decode(answer)?, i8::decode(answer)?);
            Ok(one)
        })?;
        Ok(whole.and(each.into_iter().collect()))
    })
}

fn outcome(answer: &mut Bytes) -> Result<Outcome, KrafkaError> {
    let (code, message) = (ErrorCode::from_i16(i16::decode(answer)?), KafkaString::decode(answer)?.0);
    Ok(if code.is_ok() { Ok(()) } else { Err(KrafkaError::broker(code, message.unwrap_or_default())) })
}

pub(super) fn text(answer: &mut Bytes) -> Result<String, KrafkaError> {
    Ok(KafkaString::decode(answer)?.0.unwrap_or_default())
}

pub(super) fn list<T>(
    answer: &mut Bytes,
    read: impl Fn(&mut Bytes) -> Result<T, KrafkaError>,
) -> Result<Vec<T>, KrafkaError> {
    let count = i32::decode(answer)?;
    // Each item consumes at least two bytes, so a wrong count fails at the end of the response.
    (0..count).map(|_| read(answer)).collect()
}

pub(super) fn number<T: Copy + PartialEq>(table: &[(T, i8)], value: T) -> i8 {
    table.iter().find(|(known, _)| *known == value).map_or(0, |(_, number)| *number)
}

fn meaning<T: Copy>(table: &[(T, i8)], number: i8) -> Option<T> {
    table.iter().find(|(_, known)| *known == number).map(|(value, _)| *value)
}
