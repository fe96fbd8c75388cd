//! Reads durations.

use std::time::Duration;

use super::fields::Field;
use super::topic::no_duration;
use super::unit;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;

/// Reads a positive duration.
pub(super) fn duration(field: &Field<'_>, findings: &mut Findings) -> Option<Duration> {
    let length = length(field, findings)?;
    if length.is_zero() {
        let message = format!("`{}` of {} is 0", field.key_name(), field.subject);
        findings.push(
            field
                .point(Diagnostic::error("manifest::empty-range", message), "the duration must be positive")
                .help("write a duration such as `1m`"),
        );
        return None;
    }
    Some(length)
}

/// Reads a positive duration of at most `max`, which is written as in a manifest. `why` explains that limit.
pub(super) fn at_most(field: &Field<'_>, max: &str, why: &str, findings: &mut Findings) -> Option<Duration> {
    let length = duration(field, findings)?;
    if unit::duration(max).is_ok_and(|max| length > max) {
        let message = format!("`{}` of {} is longer than {max}", field.key_name(), field.subject);
        let finding = field.point(Diagnostic::error("manifest::out-of-range", message), "too long");
        findings.push(finding.note(why).help(format!("write a duration of at most `{max}`, such as `10s`")));
        return None;
    }
    Some(length)
}

/// Reads a duration that may be 0.
pub(super) fn length(field: &Field<'_>, findings: &mut Findings) -> Option<Duration> {
    let text = field.text("a duration such as `1m`", findings)?.value;
    unit::duration(text).map_err(|error| findings.push(no_duration(field, text, &error))).ok()
}
