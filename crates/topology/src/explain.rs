//! The explanation of each finding: what it detects, why it matters, an example and the fix.
//!
//! Every code that any check reports has a [`Rule`] here, which a test verifies against the sources. The rules of
//! `lint` are defined beside their checks. The rules of loading and of the compiler are in the submodules.

mod compiler;
mod composition;
mod connectors;
mod environments;
mod flows;
mod import;
mod json_schema;
mod manifest;
mod package;
mod protobuf;
mod references;
mod retired;
mod revisions;
mod schema;
mod service_tests;
mod sql;
mod topics;
mod yaml;
#[cfg(test)]
mod tests;

use crate::{alias, allowance, lint};

pub use crate::rule::Rule;

/// The rule of a code, or of an old name of that code.
pub fn explain(code: &str) -> Option<&'static Rule> {
    let code = alias::current_code(code);
    rules().find(|rule| rule.code == code)
}

/// Every rule, in the order in which a manifest is checked.
pub fn rules() -> impl Iterator<Item = &'static Rule> {
    yaml::RULES
        .iter()
        .chain(manifest::RULES)
        .chain(composition::RULES)
        .chain(package::RULES)
        .chain(environments::RULES)
        .chain(topics::RULES)
        .chain(connectors::RULES)
        .chain(revisions::RULES)
        .chain(flows::RULES)
        .chain(sql::RULES)
        .chain(service_tests::RULES)
        .chain(schema::RULES)
        .chain(crate::internal::compatibility::BRANCH_RULES)
        .chain(crate::internal::compatibility::TOPIC_RULES)
        .chain(crate::internal::compatibility::NAMESPACE_RULES)
        .chain(crate::internal::compatibility::PACKAGE_RULES)
        .chain(references::RULES)
        .chain(protobuf::RULES)
        .chain(json_schema::RULES)
        .chain(lint::rules())
        .chain(allowance::RULES)
        .chain(compiler::RULES)
        .chain(import::RULES)
        .chain(retired::RULES)
}
