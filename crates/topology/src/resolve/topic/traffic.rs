//! Resolves `traffic`, the expected load of a topic.

use super::super::fields::{Field, Fields, Shortened};
use super::super::unit::{self, UnitError};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::topic::TRAFFIC;
use crate::internal::ir::Traffic;

/// Kafka stores the size of a record as an `int32`.
const MAX_RECORD_BYTES: u32 = i32::MAX.unsigned_abs();
const MAX_READERS: u32 = 1000;

/// Reads `traffic` of a topic. An override inherits the keys that it omits from `base`.
pub(super) fn resolve<'t>(
    topic: &'t str,
    field: &Field<'t>,
    base: Option<&Traffic>,
    findings: &mut Findings,
) -> Option<Traffic> {
    let fields = Fields::read(&TRAFFIC, Some(topic), field.key, field.value, findings)?;
    let inherited = base.filter(|_| fields.get("rate").is_none()).map(|base| base.rate);
    let rate = inherited.or_else(|| fields.require("rate", "100/s", findings).and_then(|field| rate(&field, findings)));
    let size = fields.get("size").and_then(|field| size(&field, findings)).or_else(|| base?.size);
    let factor = |name: &str, default: f64, findings: &mut Findings| {
        let field = fields.get(name);
        field.and_then(|field| field.decimal(1.0..=1000.0, findings)).unwrap_or(default)
    };
    let count = |name: &str, range, findings: &mut Findings| {
        let number = fields.get(name)?.number(range, findings)?;
        Some(number.value)
    };
    Some(Traffic {
        declared: field.key.location(),
        peak: factor("peak", base.map_or(2.0, |base| base.peak), findings),
        size,
        compression: factor("compression", base.map_or(1.0, |base| base.compression), findings),
        readers: count("readers", 0..=MAX_READERS, findings).unwrap_or(base.map_or(0, |base| base.readers)),
        keys: count("keys", 1..=u32::MAX, findings).or_else(|| base?.keys),
        rate: rate?,
    })
}

fn rate(field: &Field<'_>, findings: &mut Findings) -> Option<f64> {
    let text = field.text("a rate such as `100/s`", findings)?;
    match unit::rate(text.value) {
        Ok(rate) if rate > 0.0 => Some(rate),
        Ok(_) => {
            let message = format!("`{}` of {} is 0", field.key_name(), field.subject);
            let finding =
                field.point(Diagnostic::error("manifest::out-of-range", message), "the rate must be positive");
            let finding = finding.note("Cost estimates are based on the record rate.");
            findings.push(finding.help("write the expected rate, such as `10/m`, or remove `traffic`"));
            None
        }
        Err(error) => {
            findings.push(
                quantity(field, text.value, &error, "not a rate")
                    .note("A rate is a number, a `/` and a unit: `s`, `m`, `h` or `d`.")
                    .help("write a rate such as `500/s` or `20/m`"),
            );
            None
        }
    }
}

fn size(field: &Field<'_>, findings: &mut Findings) -> Option<u32> {
    let text = field.text("a size such as `300B`", findings)?;
    let bytes = match unit::bytes(text.value) {
        Ok(bytes) => bytes,
        Err(error) => {
            findings.push(
                quantity(field, text.value, &error, "not a size")
                    .note("A size is a number and a unit: `B`, `kB`, `MB`, `KiB` or `MiB`.")
                    .help("write a size such as `300B` or `2kB`"),
            );
            return None;
        }
    };
    let size = u32::try_from(bytes).ok().filter(|size| (1..=MAX_RECORD_BYTES).contains(size));
    if size.is_none() {
        let message = format!("`{}` of {} is `{}`", field.key_name(), field.subject, Shortened(text.value));
        let finding = field.point(Diagnostic::error("manifest::out-of-range", message), "not a possible record size");
        let finding = finding.note("A Kafka record has 1 byte to 2 GiB, and the default limit is 1 MiB.");
        findings.push(finding.help("write the size of one record, such as `300B`"));
    }
    size
}

fn quantity(field: &Field<'_>, text: &str, error: &UnitError, label: &str) -> Diagnostic {
    let message = format!("`{}` of {} is `{}`, which {error}", field.key_name(), field.subject, Shortened(text));
    field.point(Diagnostic::error("manifest::unit", message), label)
}
