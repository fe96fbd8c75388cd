//! Resolves `key_version`, of a topic or of its override.

use std::num::NonZeroU32;

use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{Payload, Topic};
use crate::resolve::fields::Fields;
use crate::source::Spanned;

/// A registry stores a version as an `int32`.
const MAX_VERSION: u32 = i32::MAX.unsigned_abs();

/// The version, if `fields` has a valid one.
pub(in crate::resolve) fn key_version(
    fields: &Fields<'_>,
    topic: &Topic,
    findings: &mut Findings,
) -> Option<Spanned<NonZeroU32>> {
    let version = fields.get("key_version")?.count(MAX_VERSION, findings)?;
    let label = match topic.key.value {
        Payload::Schema(_) => return Some(version),
        Payload::OneOf(_) => "each of these schemas has its own versions",
        _ => "the keys have no schema",
    };
    let message = format!("`key_version` of topic `{}` needs exactly one key schema", topic.name);
    findings.push(
        Diagnostic::error("topic::key-version", message)
            .label(version.location, "a version of the key subject")
            .label(topic.key.location, label)
            .help("remove `key_version`, or name one schema in `key`"),
    );
    None
}
