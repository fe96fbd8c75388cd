//! Resolves `broadcast`, and refuses the keys that need a consumer group.

use super::fields::Fields;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::source::Location;
use crate::syntax::Kind;

const NO_GROUP: &str = "A broadcast consumer joins no group and commits no offsets.";
const REPEATED: &str = "Every instance gets all records, so each would write the same output.";

/// The keys of a consumer that `broadcast` excludes, each with the reason.
const EXCLUDED: [(&str, &str); 7] = [
    ("group", NO_GROUP),
    ("assignor", NO_GROUP),
    ("guarantee", NO_GROUP),
    ("downtime", NO_GROUP),
    ("produces", REPEATED),
    ("dead_letters", REPEATED),
    ("internal_topics", "A broadcast consumer has no retry or dead-letter topics."),
];

/// Whether a consumer has `broadcast: true`.
pub(super) fn resolve(fields: &Fields<'_>, findings: &mut Findings) -> bool {
    let Some(broadcast) = fields.get("broadcast").filter(|field| field.flag(findings).unwrap_or(false)) else {
        return false;
    };
    let mut refuse = |what: &str, location: Location, why: &str| {
        let message = format!("`{what}` of {} cannot be used with `broadcast`", fields.subject);
        findings.push(
            Diagnostic::error("service::misplaced-key", message)
                .label(location, "this key")
                .label(broadcast.key.location(), "every instance reads all partitions")
                .note(why)
                .help(format!("remove `{what}`, or move that work to a consumer without `broadcast`")),
        );
    };
    for (key, why) in EXCLUDED {
        fields.get(key).into_iter().for_each(|field| refuse(key, field.key.location(), why));
    }
    if let Some(Kind::Mapping(entries)) = fields.get("on_error").map(|field| field.value.kind()) {
        for (key, value) in entries.iter() {
            match (key.text(), value.text()) {
                ("retry_topics", _) => refuse("retry_topics", key.location(), REPEATED),
                ("then", "dead_letter") => refuse("then: dead_letter", key.location(), REPEATED),
                _ => {}
            }
        }
    }
    true
}
