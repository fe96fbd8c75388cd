//! Reads ACLs from Confluent Cloud under the principals that they were created with.
//!
//! An unfiltered DescribeAcls request there returns internal numeric IDs (`User:1234`) for ACLs that were created with resource
//! IDs (`User:sa-…`). The principal filter `UserV2:*` returns resource IDs. Other clusters take that filter literally and return
//! nothing, so no profile is needed to choose between the two.

use std::collections::BTreeSet;

use topology::internal::access::Acl;

const EVERY_RESOURCE_ID: &str = "UserV2:*";

/// The DescribeAcls request for every ACL, with resource IDs as principals.
pub(super) fn request() -> Vec<u8> {
    const ANY: u8 = 1;
    const NULL: [u8; 2] = [0xff, 0xff];
    let length = u16::try_from(EVERY_RESOURCE_ID.len()).expect("the filter is short").to_be_bytes();
    // Resource type, resource name, pattern type, principal, host, operation, permission.
    [&[ANY][..], &NULL, &[ANY], &length, EVERY_RESOURCE_ID.as_bytes(), &NULL, &[ANY, ANY]].concat()
}

pub(super) fn has_numeric_id(acl: &Acl) -> bool {
    acl.principal.strip_prefix("User:").is_some_and(|id| !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Merges both listings. A numeric principal is replaced by its resource ID unless `is_named` says that the caller
/// refers to it.
pub(super) fn merged(unfiltered: Vec<Acl>, by_resource_id: Vec<Acl>, is_named: impl Fn(&str) -> bool) -> Vec<Acl> {
    let translated = by_resource_id.into_iter().filter(|acl| acl.principal != EVERY_RESOURCE_ID);
    let translated: BTreeSet<Acl> =
        translated.map(|acl| Acl { principal: acl.principal.replacen("UserV2:", "User:", 1), ..acl }).collect();
    if translated.is_empty() {
        return unfiltered;
    }
    let others = unfiltered.into_iter().filter(|acl| !has_numeric_id(acl) || is_named(&acl.principal));
    others.chain(translated).collect::<BTreeSet<_>>().into_iter().collect()
}

#[cfg(test)]
mod tests {
    use topology::internal::access::{Operation, Right};

    use super::*;

    fn acls(principals: &[&str]) -> Vec<Acl> {
        let read = || Right::topic(Operation::Read, &"orders");
        principals.iter().map(|principal| Acl::granted(principal, read())).collect()
    }

    #[test]
    fn numeric_ids_are_replaced_by_resource_ids() {
        let unfiltered = || acls(&["User:1234", "User:77", "User:pool-x", "User:*"]);
        let translated = || acls(&["User:sa-abc", "UserV2:u-def", "User:pool-x"]);
        let expected = ["User:*", "User:pool-x", "User:sa-abc", "User:u-def"];
        assert_eq!(merged(unfiltered(), translated(), |_| false), acls(&expected));
        assert!(merged(unfiltered(), translated(), |name| name == "User:77").contains(&acls(&["User:77"])[0]));
    }

    #[test]
    fn numeric_user_names_of_other_clusters_are_unchanged() {
        assert_eq!(merged(acls(&["User:1234"]), Vec::new(), |_| false), acls(&["User:1234"]));
    }

    #[test]
    fn the_request_filters_by_principal_only() {
        assert_eq!(request(), b"\x01\xff\xff\x01\x00\x08UserV2:*\xff\xff\x01\x01");
    }
}
