//! Resolves `enrich`, which calls external systems for each record.

use std::num::NonZeroU32;

use super::super::fields::{Field, Fields};
use super::super::service::{MAX_CONCURRENCY, deadline};
use super::output::Output;
use crate::findings::Findings;
use crate::grammar::stage::ENRICH;
use crate::internal::ir::Enrich;

/// The default concurrency, which is enough to hide the round-trip time without overloading the called system.
const CONCURRENCY: NonZeroU32 = NonZeroU32::new(16).expect("it is not 0");

/// Reads `enrich` and `into` of a stage.
pub(super) fn resolve<'t>(
    fields: &Fields<'t>,
    operation: &Field<'t>,
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<Enrich> {
    let into = output.payload(fields, findings);
    let bounds = Fields::read(&ENRICH, operation.subject.name, operation.key, operation.value, findings)?;
    let concurrency = bounds.get("concurrency").and_then(|field| field.count(MAX_CONCURRENCY, findings));
    let deadline = bounds.get("deadline").and_then(|field| deadline(&field, findings));
    Some(Enrich { concurrency: concurrency.map_or(CONCURRENCY, |count| count.value), deadline, into: into? })
}
