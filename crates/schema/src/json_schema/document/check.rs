//! Validates a new schema after it has been parsed.
//!
//! * [`metaschema`]: invalid keyword values.
//! * `reference` and [`reference_cycles`]: unresolved and circular references.
//! * [`ignored`]: keywords that have no effect.
//! * [`bounds`], [`pattern`] and [`required`]: schemas that probably do not mean what their author intended.

mod metaschema;
mod reference;
mod reference_cycles;
mod ignored;
mod bounds;
mod pattern;
mod required;

use super::{Document, walk};
use crate::{Finding, Severity};

/// Adds the findings in source order, and returns whether none of them is an error.
pub(super) fn check(document: &Document, findings: &mut Vec<Finding>) -> bool {
    let schemas = walk::schemas(document);
    metaschema::check(document, findings);
    reference::check(document, &schemas, findings);
    reference_cycles::check(&schemas, findings);
    for node in schemas.into_iter().filter(|node| node.own_place().file == 0) {
        ignored::check(node, findings);
        bounds::check(node, findings);
        pattern::check(node, findings);
        required::check(node, findings);
    }
    findings.sort_by_key(|finding| (finding.place.file, finding.place.span));
    findings.iter().all(|finding| finding.severity < Severity::Error)
}
