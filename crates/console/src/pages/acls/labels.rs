//! Renders the parts of an ACL with the names that `kafka-acls` uses.

use maud::{Html as Markup, html};
use topology::internal::access::{Acl, Operation, Pattern, Resource};

use super::PARAMETERS;
use crate::acls::AclStatus;
use crate::ui::{self, Tone};

/// A resource type, a name and a pattern type.
pub(super) type ResourcePattern<'a> = (Resource, &'a str, Pattern);

pub(super) fn pattern_of(acl: &Acl) -> ResourcePattern<'_> {
    (acl.right.resource, &acl.right.name, acl.right.pattern)
}

/// Renders a pattern. A literal name links to that resource's access page, and a prefix to a search of the ACLs.
pub(super) fn pattern((resource, name, pattern): ResourcePattern<'_>) -> Markup {
    let parameter = PARAMETERS.into_iter().find(|(_, known)| *known == resource).map_or("search", |(key, _)| key);
    let link = |parameter: &str| format!("/acls?{parameter}={}", ui::encode(name));
    html! {
        @match pattern {
            Pattern::Prefixed => { a .pattern href=(link("search")) { (name) "*" } " " small { "prefix" } },
            Pattern::Literal if name == "*" => { "* " small { "any" } },
            Pattern::Literal => { a .pattern href=(link(parameter)) { (name) } },
        }
    }
}

pub(super) fn principal(name: &str) -> Markup {
    html! {
        a .principal href={ "/acls?principal=" (ui::encode(name)) } { (name) }
        @if name == Acl::ANY_PRINCIPAL { " " small { "everyone" } }
    }
}

pub(super) fn operation(operation: Operation) -> &'static str {
    match operation {
        Operation::All => "All",
        Operation::Read => "Read",
        Operation::Write => "Write",
        Operation::Create => "Create",
        Operation::Delete => "Delete",
        Operation::Alter => "Alter",
        Operation::Describe => "Describe",
        Operation::ClusterAction => "ClusterAction",
        Operation::DescribeConfigs => "DescribeConfigs",
        Operation::AlterConfigs => "AlterConfigs",
        Operation::IdempotentWrite => "IdempotentWrite",
        Operation::CreateTokens => "CreateTokens",
        Operation::DescribeTokens => "DescribeTokens",
        Operation::TwoPhaseCommit => "TwoPhaseCommit",
    }
}

/// The permission type and the operation, with the host if it is restricted.
pub(super) fn permission(acl: &Acl) -> Markup {
    html! {
        @if acl.is_denial { (ui::badge(Tone::Bad, "DENY")) " " } @else { "Allow " }
        (operation(acl.right.operation))
        @if acl.host != Acl::ANY_HOST { " from " (acl.host) }
    }
}

pub(super) fn status_style(status: AclStatus) -> (&'static str, Tone) {
    match status {
        AclStatus::Missing => ("Missing", Tone::Bad),
        AclStatus::Undeclared => ("Undeclared", Tone::Warning),
        AclStatus::Unmanaged => ("Not managed", Tone::Neutral),
        AclStatus::Applied => ("Applied", Tone::Good),
        AclStatus::Present => ("Present", Tone::Neutral),
        AclStatus::Declared => ("Declared", Tone::Neutral),
    }
}

pub(super) fn status(status: AclStatus) -> Markup {
    let (name, tone) = status_style(status);
    ui::badge(tone, name)
}

/// Renders the reasons why the manifest needs an ACL.
pub(super) fn reasons(reasons: &[String]) -> Markup {
    crate::pages::drift::with_code(&reasons.join("; "))
}
