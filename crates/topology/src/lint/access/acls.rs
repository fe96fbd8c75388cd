//! Finds entries of `access.acls` that lock a service out, or that brokers store but never match.

use std::net::IpAddr;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::access::{Acl, Need, Operation, Resource};
use crate::name::TopicName;
use crate::rule::Rule;
use crate::source::Spanned;

pub(super) const DENIED: Rule = Rule {
    code: "access::denied-service",
    severity: Severity::Error,
    summary: "An ACL denies an operation that a service of the manifest needs.",
    why: "A denial takes precedence over every ACL that allows the operation, so the service fails with an authorization error.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
access: { acls: [{ principal: \"User:*\", deny: read, topic: clicks }] }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
access: { acls: [{ principal: \"User:guest\", deny: read, topic: clicks }] }
",
};

pub(super) const INEFFECTIVE: Rule = Rule {
    code: "access::ineffective-acl",
    severity: Severity::Warning,
    summary: "An ACL that Kafka's authorizer stores but never matches.",
    why: "Brokers compare principals and IP addresses as strings, and check only some operations on each resource type. An ACL that \
          never matches allows nothing and denies nothing.",
    example: "access: { acls: [{ principal: \"User:guest\", deny: write, group: billing }] }\n",
    fix: "access: { acls: [{ principal: \"User:guest\", deny: read, group: billing }] }\n",
};

pub(super) fn check(acls: &[Spanned<Acl>], needs: &[Need], findings: &mut Vec<Diagnostic>) {
    for Spanned { value: acl, location } in acls {
        if let Some((note, help)) = mismatch(acl) {
            let finding = INEFFECTIVE.finding(format!("the ACL `{}` has no effect", acl.to_string().escape_debug()));
            findings.push(finding.label(*location, "declared here").note(note).help(help));
        }
        if !acl.is_denial {
            continue;
        }
        let mut of_services = needs.iter().filter(|need| !need.is_grant());
        if let Some(need) = of_services.find(|need| acl.keeps(need.principal.as_str(), &need.right)) {
            findings.push(
                DENIED
                    .finding(format!("`{}` must {}, which an ACL denies", need.principal, need.right))
                    .label(*location, "denied here")
                    .label(need.place, need.reason.clone())
                    .help("narrow the denial to other principals, operations or names"),
            );
        }
    }
}

/// Why no request matches an ACL, and how to correct it.
fn mismatch(acl: &Acl) -> Option<(String, &'static str)> {
    let (resource, operation, name) = (acl.right.resource, acl.right.operation, &acl.right.name);
    if operation != Operation::All && !resource.operations().contains(&operation) {
        let checked: Vec<&str> = resource.operations().iter().map(|operation| operation.key()).collect();
        let note = format!("On a {resource}, brokers check only `{}`.", checked.join("`, `"));
        return Some((note, "use one of these operations, or remove the ACL"));
    }
    if resource == Resource::Topic && name != "*" && name.parse::<TopicName>().is_err() {
        let note = "A topic name has only letters, digits, `.`, `_` and `-`.".to_owned();
        return Some((note, "correct the name; for a prefix, end it with `*` and omit `pattern`"));
    }
    // Brokers compare addresses as Java prints them, with all eight groups of an IPv6 address, so `::` never matches.
    let is_address = acl.host.parse::<IpAddr>().is_ok() && !acl.host.contains("::");
    if acl.host != Acl::ANY_HOST && !is_address {
        let note = "Brokers compare `host` with the client's IP address as a string.".to_owned();
        return Some((note, "write an IP address such as `10.0.0.7` or `0:0:0:0:0:0:0:1`"));
    }
    let (kind, user) = acl.principal.split_once(':')?;
    if kind != "User" && kind.eq_ignore_ascii_case("User") {
        return Some(("Principal types are case-sensitive.".to_owned(), "write `User:`"));
    }
    (user != "*" && user.ends_with('*'))
        .then(|| ("The only principal with a wildcard is `User:*`.".to_owned(), "write an ACL for each principal"))
}
