//! Rights that the manifest gives twice or that reach too far, and principals that nothing comes of.

mod acls;

use std::collections::BTreeMap;

use crate::access::{Need, Pattern, Resource, needs};
use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{Granted, Topology};
use crate::name::PrincipalName;

const HELD: Rule = Rule {
    code: "access::already-held",
    severity: Severity::Warning,
    summary: "A grant of what the principal may do already.",
    why: "What services need follows from what they read and write. A grant beside it stays when that changes, and then somebody \
          may do what nobody needs.",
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
    why: "Without `access` nobody gets any rights: whoever wrote the principal believes that it has some.",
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
    summary: "A grant to all topics that begin in some way, where no topic of the manifest does.",
    why: "A typing error in such a beginning gives nobody a right, or one to topics of others.",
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
    summary: "A service whose right to its own transactional ids covers those of another principal.",
    why: "Each instance has a transactional id that begins with its group and `-`, so the right is to all that begin so. Whoever may \
          use the id of another service can end its transactions.",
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
    &[HELD, UNUSED_PRINCIPAL, UNMATCHED, COVERED_TRANSACTIONS, acls::DENIED, acls::INEFFECTIVE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let Some(access) = &topology.access else { return unused_principals(topology, findings) };
    unmatched_patterns(topology, findings);
    let needs = needs(topology);
    acls::check(&access.acls, &needs, findings);
    covered_transactions(&needs, findings);
    let mut held: BTreeMap<&PrincipalName, Vec<&Need>> = BTreeMap::new();
    for need in &needs {
        let held = held.entry(&need.principal).or_default();
        if need.service.is_none()
            && let Some(earlier) = held.iter().find(|earlier| earlier.right.allows(&need.right))
        {
            findings.push(
                HELD.finding(format!("`{}` may {} already", need.principal, need.right))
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
        // Services that share a group share its ids on purpose.
        let mut others = covered.filter(|other| other.principal != wide.principal && other.right != wide.right);
        let Some(other) = others.next() else { continue };
        findings.push(
            COVERED_TRANSACTIONS
                .finding(format!("`{}` may use the transactional ids of `{}`", wide.principal, other.principal))
                .label(wide.place, format!("its ids begin with `{}`", wide.right.name))
                .label(other.place, format!("and so does `{}`", other.right.name))
                .help("name one of the two, or its `group`, so that neither begins with the other and `-`"),
        );
    }
}

fn unused_principals(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for service in &topology.services {
        let Some(principal) = &service.principal else { continue };
        let (noun, name) = (service.noun(), &service.name);
        findings.push(
            UNUSED_PRINCIPAL
                .finding(format!("the principal of {noun} `{name}` gets no rights"))
                .label(principal.location, "nothing comes of it")
                .help("add `access: {}` to the manifest, and `plan` shows the rights that services need"),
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
                    .finding(format!("no topic of the manifest begins with `{start}`"))
                    .label(topics.location, "granted here")
                    .help(
                        "write how their names begin; if they are those of others, `allow` this finding with a reason",
                    ),
            );
        }
    }
}
