//! Resolves `join`, with its `kind`, `within`, `grace`, `map` and `into`.

use std::time::Duration;

use super::super::fields::{Field, Fields};
use super::super::time;
use super::mapping;
use super::output::Output;
use crate::findings::Findings;
use crate::grammar::stage::WITHIN;
use crate::internal::ir::{Join, JoinKind, Within};
use crate::source::Spanned;
use crate::syntax::Kind;

/// Reads the join's type, window and output mapping.
pub(super) fn resolve<'t>(fields: &Fields<'t>, output: &Output<'_, 't>, findings: &mut Findings) -> Option<Join> {
    let kind = fields.get("kind").map(|field| field.word(findings));
    let kind = kind.flatten().unwrap_or(Spanned::new(JoinKind::Inner, fields.place));
    let on = fields.get("on").map(|field| mapping::expression(&field, findings));
    let within = fields.get("within").map(|field| within(&field, findings));
    let grace =
        fields.get("grace").and_then(|field| Some(Spanned::new(time::duration(&field, findings)?, field.location())));
    let map = fields.require("map", "{ FIELD: EXPRESSION }", findings);
    let (mapping, into) = mapping::resolve(fields, &map?, output, findings)?;
    let within = match within {
        None => None,
        Some(within) => Some(within?),
    };
    let on = match on {
        None => None,
        Some(on) => Some(on?),
    };
    // `is_global` is set later, once the other stage is resolved.
    Some(Join { kind, on, is_global: false, within, grace, mapping, into })
}

/// Reads one duration for both directions, or a mapping with one for each.
fn within(field: &Field<'_>, findings: &mut Findings) -> Option<Within> {
    if let Kind::Scalar(_) = field.value.kind() {
        let both = time::duration(field, findings)?;
        return Some(Within { before: both, after: both, grace: Duration::ZERO });
    }
    let fields = Fields::read(&WITHIN, field.subject.name, field.key, field.value, findings)?;
    let mut time = |key: &str| fields.get(key).map_or(Some(Duration::ZERO), |field| time::length(&field, findings));
    let (before, after, grace) = (time("before"), time("after"), time("grace"));
    Some(Within { before: before?, after: after?, grace: grace? })
}
