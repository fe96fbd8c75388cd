//! Checks topics, services, connectors, schemas, ACLs and the boundaries of files against the manifest's policies.
//!
//! Only an exemption in the policy itself suppresses a violation, so that the team that owns the policy reviews every
//! exemption.

mod breach;
mod value;
mod internal;
mod acls;
mod boundaries;
mod shared;

use std::collections::BTreeSet;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Capture, Constraint, Date, Declaration, Exemption, Policy, PolicyRules, Property, SchemaId, Topic, Topology,
};
use crate::rule::{POLICY_VIOLATION, Rule};
use crate::source::Location;
use breach::Breach;
pub(super) use breach::describe;

const VIOLATION: Rule = Rule {
    code: POLICY_VIOLATION,
    severity: Severity::Error,
    summary: "A topic, service, connector, schema, ACL or included file that violates a policy of the manifest.",
    why: "The finding shows the policy's own reason. An error stops `plan`, `apply`, `up` and `export`. `allow` does not \
          suppress it; an entry in the policy's `exemptions` does.",
    example: "\
policies: { owners: { reason: On-call needs a contact., topics: { require: [owner] } } }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
policies: { owners: { reason: On-call needs a contact., topics: { require: [owner] } } }
topics: { clicks: { value: string, owner: web } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const EXEMPTION: Rule = Rule {
    code: "policy::exemption",
    severity: Severity::Warning,
    summary: "An exemption that is not needed, or that expires within 14 days.",
    why: "An unneeded exemption would hide a future violation. After an exemption expires, the violation is reported.",
    example: "\
policies:
  owners:
    reason: On-call needs a contact.
    topics: { require: [owner] }
    exemptions: [{ topic: clicks, reason: Its team is being formed. }]
topics: { clicks: { value: string, owner: web } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
policies: { owners: { reason: On-call needs a contact., topics: { require: [owner] } } }
topics: { clicks: { value: string, owner: web } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const NO_MATCH: Rule = Rule {
    code: "policy::no-match",
    severity: Severity::Warning,
    summary: "A `matching` or a setting in a policy that selects nothing.",
    why: "The rules have no effect. The expression must match a whole name, not only its beginning.",
    example: "\
policies: { owners: { reason: On-call needs a contact., topics: { matching: click, require: [owner] } } }
topics: { clicks: { value: string, owner: web } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
policies: { owners: { reason: On-call needs a contact., topics: { matching: click.*, require: [owner] } } }
topics: { clicks: { value: string, owner: web } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

pub(super) const RULES: &[Rule] = &[VIOLATION, EXEMPTION, NO_MATCH];

/// How many days before its expiry an exemption starts to get a warning.
const NOTICE_DAYS: i64 = 14;

/// Checks the environments one by one, and records which exemptions were needed.
pub(super) struct Policies {
    /// The current date; without it, no exemption expires.
    today: Option<Date>,
    /// Each declaration that violates a policy, with the index of that policy.
    violating: BTreeSet<(usize, Declaration)>,
}

/// A finding that an exemption can suppress.
struct Violation {
    /// An exemption for any of these declarations suppresses the violation.
    exempt_as: Vec<Declaration>,
    /// The location of the rule.
    rule: Location,
    finding: Diagnostic,
}

impl Policies {
    pub(super) fn new(today: Option<Date>) -> Self {
        Self { today, violating: BTreeSet::new() }
    }

    /// Reports the violations in the current environments of a topology.
    pub(super) fn check(&mut self, topology: &Topology, findings: &mut Vec<Diagnostic>) {
        for (index, policy) in topology.policies.iter().enumerate() {
            let violations = match scope(topology, policy) {
                Some(scope) => all_violations(topology, policy, &scope),
                None => shared::violations(topology, policy),
            };
            findings.extend(violations.into_iter().filter_map(|found| self.unless_exempt((index, policy), found)));
        }
    }

    /// The finding of a violation, unless the policy has a valid exemption for it.
    fn unless_exempt(&mut self, (index, policy): (usize, &Policy), violation: Violation) -> Option<Diagnostic> {
        let Violation { exempt_as, rule, finding } = violation;
        self.violating.extend(exempt_as.iter().map(|declaration| (index, *declaration)));
        let mut exemptions = policy.exemptions.iter().filter(|it| exempt_as.contains(&it.declaration.value));
        if exemptions.clone().any(|exemption| !self.has_expired(exemption)) {
            return None;
        }
        let finding = finding.label(rule, "the rule of the policy");
        Some(match exemptions.next_back().and_then(|exemption| exemption.until.as_ref()) {
            Some(until) => finding.label(until.location, format!("its exemption expired after {until}")),
            None => finding,
        })
    }

    /// Reports the exemptions that no environment needs, and those that expire soon.
    pub(super) fn finish(self, topology: &Topology, findings: &mut Vec<Diagnostic>) {
        for (index, policy) in topology.policies.iter().enumerate() {
            selects_nothing(topology, policy, findings);
            unknown_settings(topology, policy, findings);
            for Exemption { declaration, until, .. } in &policy.exemptions {
                let (noun, name, _) = breach::describe(topology, declaration.value);
                let subject = format!("the exemption of {noun} `{name}` from policy `{}`", policy.name);
                let days_left = until.as_ref().zip(self.today).map(|(until, today)| until.value.days_since(today));
                if !self.violating.contains(&(index, declaration.value)) {
                    let finding = EXEMPTION.finding(format!("{subject} is not needed"));
                    findings
                        .push(finding.label(declaration.location, "this complies with the policy").help("remove it"));
                } else if let Some(until) = until.as_ref().filter(|_| matches!(days_left, Some(0..=NOTICE_DAYS))) {
                    let finding = EXEMPTION.finding(format!("{subject} expires after {until}"));
                    findings.push(finding.label(until.location, "the last day").help("fix the violation before then"));
                }
            }
        }
    }

    fn has_expired(&self, exemption: &Exemption) -> bool {
        exemption.until.as_ref().zip(self.today).is_some_and(|(until, today)| until.value < today)
    }
}

/// All violations of a policy in the current environments, including the exempted ones.
fn all_violations(topology: &Topology, policy: &Policy, scope: &str) -> Vec<Violation> {
    let mut all = Vec::new();
    for (declaration, rules) in selected(topology, policy) {
        for constraint in &rules.constraints {
            let violation = |finding| Violation { exempt_as: vec![declaration], rule: constraint.location, finding };
            if let Constraint::Value(property, rule) = &constraint.value {
                let found = value::violations(topology, (policy, scope), declaration, (property, rule));
                all.extend(found.into_iter().map(violation));
            }
            let Some(breach) = Breach::of(topology, declaration, &constraint.value) else { continue };
            all.push(violation(breach.finding(policy, scope)));
        }
    }
    all.extend(internal::violations(topology, policy, scope));
    all.extend(acls::violations(topology, policy, scope));
    all
}

/// The message suffix that names the current environments in which a policy applies: empty if the policy has no
/// `environments`, and `None` if it applies in none of them.
fn scope(topology: &Topology, policy: &Policy) -> Option<String> {
    let Some(environments) = &policy.environments else { return Some(String::new()) };
    let current = topology.current_environments().filter(|(index, _)| environments.contains(index));
    let names: Vec<String> = current.map(|(_, environment)| format!("`{}`", environment.name)).collect();
    (!names.is_empty()).then(|| super::environments::suffix(&names))
}

/// The declarations to which a policy applies, each with its rules.
pub(super) fn selected<'t>(topology: &Topology, policy: &'t Policy) -> Vec<(Declaration, &'t PolicyRules)> {
    let mut selected = Vec::new();
    if let Some(rules) = &policy.topics {
        // Debezium dictates the settings of its helper topics. One with an entry under `topics` is checked like any other.
        let implied = topology.connectors.iter().flat_map(|source| {
            let is_helper = move |id| source.capture.iter().flat_map(Capture::helpers).any(|helper| helper == id);
            source.topics.iter().filter(move |it| is_helper(it.value) && topology[it.value].declared == it.location)
        });
        let helpers: BTreeSet<_> = implied.map(|topic| topic.value).collect();
        let topics = topology.topics().filter(|(id, topic)| topic.external.is_none() && !helpers.contains(id));
        let topics = topics.filter(|(_, topic)| rules.cleanup.is_none_or(|wanted| cleanup(topic).contains(wanted)));
        selected.extend(topics.map(|(id, _)| (Declaration::Topic(id), rules)));
    }
    if let Some(rules) = &policy.services {
        let services = topology.services().filter(|(id, service)| {
            !topology.host(service).unwrap_or(service).is_external() && topology.has_service(*id)
        });
        selected.extend(services.map(|(id, _)| (Declaration::Service(id), rules)));
    }
    if let Some(rules) = &policy.connectors {
        selected.extend(topology.connectors().map(|(id, _)| (Declaration::Connector(id), rules)));
    }
    if let Some(rules) = &policy.schemas {
        let foreign = external_schemas(topology);
        let schemas = topology.schemas().filter(|(id, _)| !foreign.contains(id) && is_registered(topology, *id));
        selected.extend(schemas.map(|(id, _)| (Declaration::Schema(id), rules)));
    }
    selected.retain(|(declaration, rules)| {
        rules.matching.as_ref().is_none_or(|names| names.value.is_match(breach::describe(topology, *declaration).1))
    });
    selected
}

/// Whether a schema has a subject in the selected environment, as far as its `environments` decide that.
fn is_registered(topology: &Topology, schema: SchemaId) -> bool {
    let mut payloads = topology.managed_topics().flat_map(|topic| [topic.key.value, topic.value.value]);
    topology.subject_excluded_by(schema).is_none() || payloads.any(|it| topology.schemas_of(it).contains(&schema))
}

fn cleanup(topic: &Topic) -> &str {
    topic.config.get("cleanup.policy").map_or("delete", |policy| &policy.value)
}

/// Reports each `matching` of a policy that no name matches.
fn selects_nothing(topology: &Topology, policy: &Policy, findings: &mut Vec<Diagnostic>) {
    let kinds: [(&str, _, Vec<&str>); 4] = [
        ("topic", &policy.topics, topology.topics.iter().map(|topic| topic.name.as_str()).collect()),
        ("service", &policy.services, topology.services.iter().map(|service| service.name.as_str()).collect()),
        ("connector", &policy.connectors, topology.connectors.iter().map(|it| it.name.as_str()).collect()),
        ("schema", &policy.schemas, topology.schemas.iter().map(|schema| schema.name.as_str()).collect()),
    ];
    for (noun, rules, names) in kinds {
        let Some(matching) = rules.as_ref().and_then(|rules| rules.matching.as_ref()) else { continue };
        let mut internal =
            topology.services.iter().filter(|_| noun == "topic").flat_map(|it| topology.internal_topics(it));
        let is_match = |name: &str| matching.value.is_match(name);
        if !names.into_iter().any(is_match) && !internal.any(|topic| is_match(topic.name.as_str())) {
            let finding = NO_MATCH.finding(format!("policy `{}` selects no {noun}", policy.name));
            let finding = finding.label(matching.location, "no name matches this as a whole");
            findings.push(finding.help("write an expression for the whole name, such as `pii\\..*` for a prefix"));
        }
    }
}

fn unknown_settings(topology: &Topology, policy: &Policy, findings: &mut Vec<Diagnostic>) {
    for constraint in policy.services.iter().flat_map(|rules| &rules.constraints) {
        let Constraint::Value(Property::Setting(name), _) = &constraint.value else { continue };
        if topology.services.iter().flat_map(|service| &service.settings).all(|known| known.name.as_str() != name) {
            let name = name.escape_debug();
            let finding =
                NO_MATCH.finding(format!("policy `{}` has a rule for the unknown setting `{name}`", policy.name));
            let finding = finding.label(constraint.location, "no service has this setting");
            findings.push(finding.help("correct the name, or remove the rule"));
        }
    }
}

/// The schemas that only external topics use.
fn external_schemas(topology: &Topology) -> BTreeSet<SchemaId> {
    let of = |is_external: bool| -> BTreeSet<SchemaId> {
        let topics = topology.topics.iter().filter(|topic| topic.external.is_some() == is_external);
        topics
            .flat_map(|topic| [topic.key.value, topic.value.value])
            .flat_map(|side| topology.schemas_of(side))
            .collect()
    };
    &of(true) - &of(false)
}
