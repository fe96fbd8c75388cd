//! Matches ACLs against the filters of `DescribeAcls` and `DeleteAcls`.

use kafka_protocol::messages::DescribeAclsRequest;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;

use crate::storage::metadata::acl::{AclBinding, PREFIXED, WILDCARD};

/// The code that matches every value.
const ANY: i8 = 1;
/// The pattern type that matches every ACL that applies to the name: literal, prefixed or wildcard.
const MATCH: i8 = 2;

/// An ACL filter, like Kafka's `AclBindingFilter`. `ANY` and `None` match everything; unassigned codes match nothing.
#[derive(Debug)]
pub(super) struct Filter {
    resource_type: i8,
    name: Option<String>,
    pattern_type: i8,
    principal: Option<String>,
    host: Option<String>,
    operation: i8,
    permission: i8,
}

impl Filter {
    pub(super) fn describe(request: DescribeAclsRequest) -> Result<Self, UnknownCode> {
        Ok(Self {
            resource_type: code(request.resource_type_filter)?,
            name: request.resource_name_filter.map(|text| text.to_string()),
            pattern_type: code(request.pattern_type_filter)?,
            principal: request.principal_filter.map(|text| text.to_string()),
            host: request.host_filter.map(|text| text.to_string()),
            operation: code(request.operation)?,
            permission: code(request.permission_type)?,
        })
    }

    pub(super) fn delete(filter: DeleteAclsFilter) -> Result<Self, UnknownCode> {
        Ok(Self {
            resource_type: code(filter.resource_type_filter)?,
            name: filter.resource_name_filter.map(|text| text.to_string()),
            pattern_type: code(filter.pattern_type_filter)?,
            principal: filter.principal_filter.map(|text| text.to_string()),
            host: filter.host_filter.map(|text| text.to_string()),
            operation: code(filter.operation)?,
            permission: code(filter.permission_type)?,
        })
    }

    pub(super) fn matches(&self, acl: &AclBinding) -> bool {
        self.matches_resource(acl)
            && self.principal.as_ref().is_none_or(|principal| *principal == acl.principal)
            && self.host.as_ref().is_none_or(|host| *host == acl.host)
            && [ANY, acl.operation as i8].contains(&self.operation)
            && [ANY, acl.permission].contains(&self.permission)
    }

    fn matches_resource(&self, acl: &AclBinding) -> bool {
        if ![ANY, acl.resource_type as i8].contains(&self.resource_type) {
            return false;
        }
        if ![ANY, MATCH, acl.pattern_type].contains(&self.pattern_type) {
            return false;
        }
        let Some(name) = &self.name else { return true };
        *name == acl.name
            || self.pattern_type == MATCH
                && match acl.pattern_type {
                    PREFIXED => name.starts_with(&acl.name),
                    _ => acl.name == WILDCARD,
                }
    }
}

/// A filter has the code 0 (`UNKNOWN`), for which Kafka closes the connection without a response.
#[derive(Debug)]
pub(super) struct UnknownCode;

fn code(code: i8) -> Result<i8, UnknownCode> {
    if code == 0 { Err(UnknownCode) } else { Ok(code) }
}
