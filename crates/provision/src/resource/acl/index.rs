//! Finds and evaluates the ACLs of a resource, without scanning all of them for each check.

use std::collections::HashMap;

use topology::internal::access::{Acl, Operation, Pattern, Resource, Right};

use super::authorization::Authorization;

/// The wildcard for resource names.
const WILDCARD: &str = "*";

/// A principal at an address. The host `*` is an address that no ACL names.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Requester<'a> {
    pub(crate) principal: &'a str,
    pub(crate) host: &'a str,
}

/// ACLs by their resource pattern.
#[derive(Clone, Debug)]
pub(crate) struct AclIndex<'a>(HashMap<(Resource, Pattern), HashMap<&'a str, Vec<&'a Acl>>>);

impl<'a> AclIndex<'a> {
    pub(crate) fn of(acls: impl IntoIterator<Item = &'a Acl>) -> Self {
        let mut index = Self(HashMap::new());
        acls.into_iter().for_each(|acl| index.insert(acl));
        index
    }

    pub(crate) fn insert(&mut self, acl: &'a Acl) {
        self.entry(acl).push(acl);
    }

    pub(crate) fn remove(&mut self, acl: &'a Acl) {
        self.entry(acl).retain(|known| *known != acl);
    }

    /// The literal, prefixed and wildcard ACLs that apply to a topic, for any operation.
    pub(crate) fn on_topic(&self, name: &str) -> Vec<&'a Acl> {
        if self.0.is_empty() { Vec::new() } else { self.matching(&Right::topic(Operation::Describe, &name)) }
    }

    /// Whether any ACL applies to every resource that `target` names, so that `allow.everyone.if.no.acl.found` does not.
    pub(super) fn covers(&self, target: &Right) -> bool {
        !self.matching(target).is_empty()
    }

    /// Whether the ACLs allow a client the operation `target`; `None` if no ACL covers the resource.
    pub(super) fn allows(&self, client: Requester<'_>, target: &Right) -> Option<bool> {
        let matching = self.matching(target);
        (!matching.is_empty())
            .then(|| Authorization::of(matching, client.principal, target).is_allowed_from(client.host))
    }

    /// Like [`Self::allows`], for a principal whose address is unknown.
    pub(super) fn allows_from_some_host(&self, principal: &str, target: &Right) -> Option<bool> {
        let matching = self.matching(target);
        (!matching.is_empty()).then(|| Authorization::of(matching, principal, target).is_allowed())
    }

    fn entry(&mut self, acl: &'a Acl) -> &mut Vec<&'a Acl> {
        let Right { resource, pattern, name, .. } = &acl.right;
        self.0.entry((*resource, *pattern)).or_default().entry(name).or_default()
    }

    fn matching(&self, target: &Right) -> Vec<&'a Acl> {
        let name = target.name.as_str();
        let exact = (target.pattern == Pattern::Literal && name != WILDCARD).then_some(name);
        let literals = exact.into_iter().chain([WILDCARD]).map(|name| (Pattern::Literal, name));
        let prefixes = (1..=name.len()).filter_map(|end| Some((Pattern::Prefixed, name.get(..end)?)));
        let found = |(pattern, name): (Pattern, &str)| self.0.get(&(target.resource, pattern))?.get(name);
        literals.chain(prefixes).filter_map(found).flatten().copied().collect()
    }
}
