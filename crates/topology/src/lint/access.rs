//! Checks for redundant or overly broad grants, and for principals that get no ACLs.

mod acls;

use std::collections::BTreeMap;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::access::{Need, Pattern, Resource, needs};
use crate::internal::ir::{Granted, Topology};
use crate::name::PrincipalName;
use crate::rule::Rule;
use crate::source::Location;

const ALREADY_HELD: Rule = Rule {
    code: "access::already-held",
    severity: Severity::Warning,
    summary: "A grant that duplicates an ACL that the principal already has.",
    why: "The ACLs of a service are derived from the topics that it reads and writes. A redundant grant remains when \
          those change, and leaves the principal with more access than it needs.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
access: { grants: [{ principal: \"User:shop-log\", read: [clicks] }] }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
access: { grants: [{ principal: \"User:analytics\", read: [clicks] }] }
",
};

const UNUSED_PRINCIPAL: Rule = Rule {
    code: "access::unused-principal",
    severity: Severity::Warning,
    summary: "A service with a `principal` in a manifest without `access`.",
    why: "Without `access` no ACLs are created, so the principal is not granted anything.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks], principal: \"User:web\" } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks], principal: \"User:web\" } }
consumers: { log: { topics: [clicks] } }
access: {}
",
};

const UNMATCHED: Rule = Rule {
    code: "access::unmatched-pattern",
    severity: Severity::Warning,
    summary: "A grant for a topic prefix that matches no topic in the manifest.",
    why: "A mistyped prefix grants nothing, or grants access to the topics of another team.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
access: { grants: [{ principal: \"User:analytics\", read: [\"click-*\"] }] }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
access: { grants: [{ principal: \"User:analytics\", read: [\"click*\"] }] }
",
};

const COVERED_TRANSACTIONS: Rule = Rule {
    code: "access::covered-transactions",
    severity: Severity::Warning,
    summary: "A service whose transactional id prefix also matches the ids of another principal.",
    why: "The transactional id of each instance starts with the group and `-`, so the service gets a prefixed ACL. A \
          principal that may use the transactional id of another service can fence that service and abort its \
          transactions.",
    example: "\
topics: { clicks: { value: string }, bills: { value: string } }
producers: { web: { topics: [clicks] } }
consumers:
  billing: { topics: [clicks], produces: [bills], guarantee: exactly_once }
  billing-eu: { topics: [clicks], produces: [bills], guarantee: exactly_once }
  log: { topics: [bills] }
access: {}
",
    fix: "\
topics: { clicks: { value: string }, bills: { value: string } }
producers: { web: { topics: [clicks] } }
consumers:
  billing-us: { topics: [clicks], produces: [bills], guarantee: exactly_once }
  billing-eu: { topics: [clicks], produces: [bills], guarantee: exactly_once }
  log: { topics: [bills] }
access: {}
",
};

pub(super) const RULES: &[Rule] =
    &[ALREADY_HELD, UNUSED_PRINCIPAL, UNMATCHED, COVERED_TRANSACTIONS, acls::DENIED, acls::INEFFECTIVE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let Some(access) = &topology.access else { return unused_principals(topology, findings) };
    unmatched_patterns(topology, findings);
    let needs = needs(topology);
    acls::check(&access.acls, &needs, findings);
    covered_transactions(&needs, findings);
    let mut held: BTreeMap<&PrincipalName, Vec<&Need>> = BTreeMap::new();
    for need in &needs {
        let held = held.entry(&need.principal).or_default();
        if need.is_grant()
            && let Some(earlier) = held.iter().find(|earlier| earlier.right.allows(&need.right))
        {
            findings.push(
                ALREADY_HELD
                    .finding(format!("`{}` may already {}", need.principal, need.right))
                    .label(need.place, "granted here")
                    .label(earlier.place, earlier.reason.clone())
                    .help("remove the grant"),
            );
        }
        held.push(need);
    }
}

fn covered_transactions(needs: &[Need], findings: &mut Vec<Diagnostic>) {
    let mut ids: Vec<&Need> = needs.iter().filter(|need| need.right.resource == Resource::TransactionalId).collect();
    ids.sort_by_key(|need| &need.right.name);
    for (index, wide) in ids.iter().enumerate().filter(|(_, need)| need.right.pattern == Pattern::Prefixed) {
        let covered = ids[index + 1..].iter().take_while(|other| other.right.name.starts_with(&wide.right.name));
        // Services in the same consumer group have the same prefix on purpose, so an equal ACL is not reported.
        let mut others = covered.filter(|other| other.principal != wide.principal && other.right != wide.right);
        let Some(other) = others.next() else { continue };
        findings.push(
            COVERED_TRANSACTIONS
                .finding(format!("`{}` may use the transactional ids of `{}`", wide.principal, other.principal))
                .label(wide.place, format!("its transactional ids start with `{}`", wide.right.name))
                .label(other.place, format!("that prefix also matches `{}`", other.right.name))
                .help(
                    "rename one of the services or change its `group`, so that neither name starts with the other \
                     followed by `-`",
                ),
        );
    }
}

fn unused_principals(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let services = topology.services.iter().map(|it| (it.noun(), it.name.as_str(), &it.principal));
    let connectors = topology.existing_connectors().map(|it| ("connector", it.name.as_str(), &it.principal));
    // A principal that no override sets is also that of the environments which have their own `access`.
    let is_used_elsewhere = |principal: Location| {
        topology.has_access_by_environment()
            && topology.current_environments().all(|(_, environment)| {
                let services = environment.overrides.services.values().map(|entry| entry.location);
                let connectors = environment.overrides.connectors.values().map(|entry| entry.location);
                !services.chain(connectors).any(|entry| entry.contains(principal))
            })
    };
    for (noun, name, principal) in services.chain(connectors) {
        let Some(principal) = principal.as_ref().filter(|it| !is_used_elsewhere(it.location)) else { continue };
        findings.push(
            UNUSED_PRINCIPAL
                .finding(format!("the principal of {noun} `{name}` gets no ACLs"))
                .label(principal.location, "this has no effect")
                .help("add `access: {}` to the manifest; `plan` then shows the ACLs that the services need"),
        );
    }
}

fn unmatched_patterns(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let grants = topology.access.iter().flat_map(|access| &access.grants);
    for topics in grants.flat_map(|grant| grant.read.iter().chain(&grant.write)) {
        let Granted::Beginning(start) = &topics.value else { continue };
        if !topology.topics.iter().any(|topic| topic.name.as_str().starts_with(start)) {
            findings.push(
                UNMATCHED
                    .finding(format!("no topic in the manifest has the prefix `{start}`"))
                    .label(topics.location, "granted here")
                    .help(
                        "correct the prefix; if it is for topics outside this manifest, `allow` this finding with a \
                         reason",
                    ),
            );
        }
    }
}
