//! Converts the ACLs of other tools to Kafka ACL bindings.
//!
//! An ACL is converted exactly or marked as unresolved. No part of one is ever guessed, because a default host, pattern
//! or permission could widen access, and so could a dropped denial.

use std::collections::BTreeSet;

use super::draft::{Draft, Slot};
use super::node::Part;
use crate::internal::access::{Acl, Operation, Pattern, Resource, Right};
use crate::source::Location;

/// One ACL as a file declares it. Tools use Kafka's keywords, but differ in letter case and separators.
#[derive(Clone, Debug)]
pub(super) struct Rule {
    pub(super) place: Location,
    /// The declaration that contains the ACL, for messages.
    pub(super) of: String,
    pub(super) principal: Part,
    pub(super) permission: Part,
    pub(super) host: Part,
    pub(super) resource: Part,
    pub(super) name: Part,
    pub(super) pattern: Part,
    pub(super) operation: Part,
}

/// A principal for which a tool derives ACLs from a role.
#[derive(Clone, Debug)]
pub(super) struct Grantee {
    pub(super) place: Location,
    pub(super) of: String,
    pub(super) principal: Part,
}

/// The resource pattern of derived ACLs.
#[derive(Clone, Debug)]
pub(super) struct Target {
    resource: Resource,
    name: Part,
    pattern: Pattern,
}

impl Target {
    pub(super) fn literal(resource: Resource, name: Part) -> Self {
        Self { resource, name, pattern: Pattern::Literal }
    }

    pub(super) fn prefixed(resource: Resource, name: Part) -> Self {
        Self { resource, name, pattern: Pattern::Prefixed }
    }

    /// Every resource of a type.
    pub(super) fn all(resource: Resource) -> Self {
        Self::literal(resource, Ok("*".to_owned()))
    }

    pub(super) fn cluster() -> Self {
        Self::literal(Resource::Cluster, Ok(Resource::CLUSTER_NAME.to_owned()))
    }
}

impl Grantee {
    /// Allows operations from every host.
    pub(super) fn allow(&self, operations: &[Operation], target: &Target, draft: &mut Draft) {
        let pattern = if target.pattern == Pattern::Literal { "literal" } else { "prefixed" };
        draft.acls.extend(operations.iter().map(|operation| Rule {
            place: self.place,
            of: self.of.clone(),
            principal: self.principal.clone(),
            permission: Ok("allow".to_owned()),
            host: Ok(Acl::ANY_HOST.to_owned()),
            resource: Ok(target.resource.key().to_owned()),
            name: target.name.clone(),
            pattern: Ok(pattern.to_owned()),
            operation: Ok(operation.key().to_owned()),
        }));
    }
}

impl Rule {
    /// The ACL binding, or the reason why the rule cannot be converted.
    pub(super) fn binding(&self) -> Result<Acl, String> {
        let principal = verbatim(&self.principal, "principal")?;
        if !Acl::is_principal(&principal) {
            return Err(format!("Kafka requires a principal of the form `User:NAME`, not `{principal}`"));
        }
        let patterns = [("literal", Pattern::Literal), ("prefixed", Pattern::Prefixed), ("prefix", Pattern::Prefixed)];
        let right = Right {
            resource: parse_keyword(&self.resource, Resource::KEYS, "resource type")?,
            name: verbatim(&self.name, "resource name")?,
            pattern: parse_keyword(&self.pattern, &patterns, "pattern type")?,
            operation: parse_keyword(&self.operation, Operation::KEYS, "operation")?,
        };
        if right.resource == Resource::Cluster && right.name != Resource::CLUSTER_NAME {
            return Err(format!("Kafka accepts only the name `{}` for the cluster", Resource::CLUSTER_NAME));
        }
        let is_denial = parse_keyword(&self.permission, &[("allow", false), ("deny", true)], "permission")?;
        Ok(Acl { principal, right, host: verbatim(&self.host, "host")?, is_denial })
    }

    /// Describes the known parts of the rule, for messages.
    pub(super) fn phrase(&self) -> String {
        let Self { principal, permission, host, resource, name, pattern, operation, .. } = self;
        let known = |part: &Part| part.clone().unwrap_or_else(|_| "?".to_owned());
        let [permission, operation, pattern, resource] =
            [permission, operation, pattern, resource].map(|part| known(part).to_lowercase());
        let [principal, name, host] = [principal, name, host].map(known);
        let from = if host == Acl::ANY_HOST { String::new() } else { format!(" from {host}") };
        format!("the ACL `{principal} {permission} {operation} on {pattern} {resource} {name}{from}`")
    }
}

/// Converts the collected rules to ACL bindings.
pub(super) fn to_bindings(draft: &mut Draft) -> Vec<Acl> {
    let mut bindings = BTreeSet::new();
    for rule in std::mem::take(&mut draft.acls) {
        match rule.binding() {
            Ok(acl) => drop(bindings.insert(acl)),
            Err(why) => draft.mark(Slot::Acl, rule.place, (&rule.phrase(), &rule.of), &why),
        }
    }
    bindings.into_iter().collect()
}

/// Whether a field of a rule is the given Kafka keyword, ignoring case, `_` and `-`.
pub(super) fn is(part: &Part, word: &str) -> bool {
    part.as_ref().is_ok_and(|text| normalized(text).eq(normalized(word)))
}

fn verbatim(part: &Part, noun: &str) -> Part {
    let text = part.clone()?;
    if text.is_empty() {
        return Err(format!("its {noun} is empty"));
    }
    if text.contains("${") || text.contains("{{") {
        return Err(format!("its {noun} contains a placeholder that another program fills in"));
    }
    Ok(text)
}

fn parse_keyword<T: Copy>(part: &Part, words: &[(&str, T)], noun: &str) -> Result<T, String> {
    let text = part.as_ref().map_err(String::clone)?;
    let found = words.iter().find(|(word, _)| is(part, word));
    found.map(|(_, value)| *value).ok_or_else(|| format!("Kafka stores no ACL with the {noun} `{text}`"))
}

fn normalized(text: &str) -> impl Iterator<Item = char> {
    text.chars().filter(|letter| !matches!(letter, '_' | '-')).map(|letter| letter.to_ascii_lowercase())
}
