//! Evaluates the rules of a policy for ACLs.
//!
//! The rules apply to every ACL that allows something: those of grants, of `access.acls`, of services and of connectors. The last
//! two follow from their topics, so only their principal is checked. A denial never violates a policy.

use std::collections::BTreeSet;

use super::Violation;
use super::breach::Breach;
use super::value::{allows, conditions, key};
use crate::internal::access::{Acl, Operation, Pattern, Resource, Right, needs};
use crate::internal::ir::{Constraint, Declaration, Policy, PolicyRules, Property, TopicId, Topology, ValueRule};
use crate::name::{ServiceName, TopicName};
use crate::source::Location;

pub(super) fn violations(topology: &Topology, policy: &Policy, scope: &str) -> Vec<Violation> {
    let (Some(rules), Some(access)) = (&policy.acls, &topology.access) else { return Vec::new() };
    let needs = needs(&topology.without_prefix());
    let mut known: BTreeSet<(Resource, &str)> =
        needs.iter().map(|need| (need.right.resource, need.right.name.as_str())).collect();
    known.extend(topology.existing_topics().map(|topic| (Resource::Topic, topic.name.as_str())));
    let derived =
        needs.iter().map(|need| (Acl::granted(need.principal.as_str(), need.right.clone()), need.place, Some(need)));
    let listed = access.acls.iter().map(|acl| (acl.value.clone(), acl.location, None));
    let mut reported: BTreeSet<(Location, Location, Vec<Declaration>)> = BTreeSet::new();
    let mut found = Vec::new();
    let copies = copies(topology, rules);
    for (acl, location, need) in derived.chain(listed) {
        let (service, is_derived) =
            (need.and_then(|need| need.service.as_ref()), need.is_some_and(|need| !need.is_grant()));
        // The ACLs of a service are not matched against `copies`, because they cover only the service's own internal
        // topics, which it needs.
        let copies = if service.is_none() { copies.as_slice() } else { &[] };
        if !has_operation(&acl.right, &policy.acl_operations) || !is_selected(rules, &acl, &known, copies) {
            continue;
        }
        // A processor deletes only its own savepoint group, which a rule about who may delete does not mean.
        if is_derived && (acl.right.resource, acl.right.operation) == (Resource::Group, Operation::Delete) {
            continue;
        }
        for constraint in &rules.constraints {
            let Constraint::Value(property, rule) = &constraint.value else { continue };
            if (is_derived && *property != Property::Principal) || complies(&acl, property, rule) {
                continue;
            }
            let exempt_as = exempt_as(topology, &acl, service);
            // An entry with several operations or hosts is one finding.
            if !reported.insert((location, constraint.location, exempt_as.clone())) {
                continue;
            }
            let breach = Breach {
                subject: (format!("the ACL `{}`", acl.to_string().escape_debug()), location),
                what: format!("has `{}: {}`", key(property), value(&acl, property).escape_debug()),
                location,
                remedy: format!("limit the {} to {}", key(property), conditions(rule)),
            };
            found.push(Violation { exempt_as, rule: constraint.location, finding: breach.finding(policy, scope) });
        }
    }
    found
}

/// The internal topics that hold copies of the records of a topic that the policy's `matching` selects.
fn copies(topology: &Topology, rules: &PolicyRules) -> Vec<TopicName> {
    let Some(names) = &rules.matching else { return Vec::new() };
    let services = topology.services().filter(|(id, _)| topology.has_service(*id));
    let topics = services.flat_map(|(_, service)| topology.internal_topics(service));
    let is_match = |source: &TopicId| names.value.is_match(topology[*source].name.as_str());
    topics.filter(|topic| topic.sources.iter().any(is_match)).map(|topic| topic.name).collect()
}

/// Whether an ACL allows one of the operations of `with_operation`. An empty list selects every ACL.
fn has_operation(right: &Right, operations: &[Operation]) -> bool {
    let is_allowed = |operation: &Operation| right.allows(&Right { operation: *operation, ..right.clone() });
    operations.is_empty() || operations.iter().any(is_allowed)
}

/// Whether the rules apply to an ACL. `matching` selects an ACL that is a wildcard, has a matching name, is a prefix of
/// a matching `known` name, or covers one of the `copies`.
fn is_selected(rules: &PolicyRules, acl: &Acl, known: &BTreeSet<(Resource, &str)>, copies: &[TopicName]) -> bool {
    let right = &acl.right;
    let has_name = |names: &regex_lite::Regex| {
        let covered = known.range((right.resource, right.name.as_str())..);
        let mut covered = covered.take_while(|(kind, name)| *kind == right.resource && name.starts_with(&right.name));
        right.is_wildcard()
            || names.is_match(&right.name)
            || (right.pattern == Pattern::Prefixed && covered.any(|(_, name)| names.is_match(name)))
            || copies.iter().any(|copy| right.allows(&Right::topic(right.operation, copy)))
    };
    !acl.is_denial && rules.matching.as_ref().is_none_or(|names| has_name(&names.value))
}

/// Whether an ACL complies with a rule. A wildcard includes every value, so it violates a rule that excludes any value.
fn complies(acl: &Acl, property: &Property, rule: &ValueRule) -> bool {
    let value = value(acl, property);
    let includes_excluded = match property {
        Property::Principal => value == Acl::ANY_PRINCIPAL && !rule.excluded.is_empty(),
        Property::Host => value == Acl::ANY_HOST && !rule.excluded.is_empty(),
        Property::Operation if acl.right.operation == Operation::All => {
            acl.right.resource.operations().iter().any(|it| rule.excluded.iter().any(|other| other == it.key()))
        }
        _ => false,
    };
    !includes_excluded && allows(rule, property, value)
}

fn value<'a>(acl: &'a Acl, property: &Property) -> &'a str {
    match property {
        Property::Operation => acl.right.operation.key(),
        Property::Resource => acl.right.resource.key(),
        Property::Host => &acl.host,
        Property::Pattern if acl.right.is_wildcard() => "wildcard",
        Property::Pattern if acl.right.pattern == Pattern::Prefixed => "prefixed",
        Property::Pattern => "literal",
        _ => &acl.principal,
    }
}

/// The declarations whose exemption would cover an ACL: its principal, its topic and its service.
fn exempt_as(topology: &Topology, acl: &Acl, service: Option<&ServiceName>) -> Vec<Declaration> {
    let principal = topology.exempt_principals.iter().position(|principal| principal.value == acl.principal);
    let is_one_topic = acl.right.resource == Resource::Topic && acl.right.pattern == Pattern::Literal;
    let topic = topology.topics().find(|(_, topic)| is_one_topic && topic.name.as_str() == acl.right.name);
    let service = topology.services().find(|(_, known)| Some(&known.name) == service);
    let declarations = [
        principal.map(Declaration::Principal),
        topic.map(|(id, _)| Declaration::Topic(id)),
        service.map(|(id, _)| Declaration::Service(id)),
    ];
    declarations.into_iter().flatten().collect()
}
