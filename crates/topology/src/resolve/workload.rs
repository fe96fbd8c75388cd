//! Resolves `ports` and `resources` of a service, and validates them as Kubernetes does.

use std::collections::BTreeMap;
use std::fmt::Display;

use super::fields::{Field, Fields, Shortened};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::workload::{AMOUNTS, PORT, RESOURCES};
use crate::internal::ir::{Allocation, MemorySize, Millicores, Port, Workload};
use crate::source::Spanned;
use crate::syntax::Kind;

/// Reads the values of a service or of its override.
pub(super) fn resolve(fields: &Fields<'_>, findings: &mut Findings) -> Workload {
    let entries = fields.get("ports").and_then(|field| field.named_entries(findings)).unwrap_or_default();
    let ports = entries.iter().filter_map(|entry| port_name(entry, findings).zip(port(entry, findings))).collect();
    let resources =
        fields.get("resources").and_then(|field| Fields::read(&RESOURCES, None, field.key, field.value, findings));
    let sections = ["requests", "limits"].map(|key| {
        let field = resources.as_ref()?.get(key)?;
        Fields::of_named(&AMOUNTS, field.key, field.value, findings)
    });
    let cpu = allocation(&sections, "cpu", |field| amount(field, cpu, "`2`, `0.5` or `500m`", findings));
    let memory = allocation(&sections, "memory", |field| amount(field, memory, "`512Mi` or `1.5GiB`", findings));
    Workload { ports, cpu, memory, kubernetes: super::kubernetes::resolve(fields, findings) }
}

/// Reports duplicate port numbers, and requests that exceed their limits, in the effective values of a service.
pub(super) fn check(workload: &Workload, findings: &mut Findings) {
    let mut numbers = BTreeMap::new();
    for (name, port) in &workload.ports {
        if let Some((other, location)) = numbers.insert(port.value.number, (name, port.location)) {
            findings.push(
                Diagnostic::error("name::declared-twice", format!("ports `{other}` and `{name}` have the same number"))
                    .label(port.location, "this number")
                    .label(location, "is also used here")
                    .help("change or remove one of the two ports"),
            );
        }
    }
    check_limit("CPU", &workload.cpu, findings);
    check_limit("memory", &workload.memory, findings);
}

fn check_limit<T: Ord + Display>(resource: &str, allocation: &Allocation<T>, findings: &mut Findings) {
    if let Allocation { request: Some(request), limit: Some(limit) } = allocation
        && request.value > limit.value
    {
        let message = format!("the {resource} request of {request} exceeds the limit of {limit}");
        findings.push(
            Diagnostic::error("manifest::empty-range", message)
                .label(request.location, "this request")
                .label(limit.location, "this limit")
                .note("Kubernetes rejects a container that requests more than its limit.")
                .help("lower the request, or raise the limit"),
        );
    }
}

fn port_name(entry: &Field<'_>, findings: &mut Findings) -> Option<String> {
    let name = entry.key_name();
    if is_label(name) && name.len() <= 15 && !name.contains("--") && name.contains(char::is_alphabetic) {
        return Some(name.to_owned());
    }
    findings.push(
        Diagnostic::error("name::rule", format!("`{}` is not a port name", Shortened(name)))
            .label(entry.key.location(), "this name")
            .note("A port name has up to 15 lower-case letters, digits and single inner hyphens, and at least one letter.")
            .help("write a name such as `api` or `grpc-web`"),
    );
    None
}

/// Reads a number, or a mapping with `port`.
fn port(entry: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Port>> {
    let (number, clients) = if let Kind::Scalar(_) = entry.value.kind() {
        (*entry, None)
    } else {
        let fields = Fields::of_named(&PORT, entry.key, entry.value, findings)?;
        (fields.require("port", "3000", findings)?, fields.get("allow_from"))
    };
    let allow_from =
        clients.map(|field| field.one_or_many().iter().filter_map(|item| namespace(item, findings)).collect());
    // Exported services run without the privilege to bind ports below 1024.
    let Spanned { value, location } = number.number(1024..=u32::from(u16::MAX), findings)?;
    Some(Spanned::new(Port { number: value.try_into().ok()?, allow_from }, location))
}

fn namespace(field: &Field<'_>, findings: &mut Findings) -> Option<String> {
    let name = field.text("a Kubernetes namespace", findings)?.value;
    if name == Port::ANY_CLIENT || is_label(name) {
        return Some(name.to_owned());
    }
    let finding = Diagnostic::error("name::rule", format!("`{}` is not a Kubernetes namespace", Shortened(name)));
    let help = "write up to 63 lower-case letters, digits and inner hyphens, or `\"*\"` for every client";
    findings.push(field.point(finding, "this name").help(help));
    None
}

/// Whether a name is a DNS label in lower case.
pub(super) fn is_label(name: &str) -> bool {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    (1..=63).contains(&name.len()) && name.bytes().all(is_allowed) && name.trim_matches('-') == name
}

/// Reads one resource from `requests` and `limits`.
fn allocation<T>(
    sections: &[Option<Fields<'_>>; 2],
    key: &str,
    mut read: impl FnMut(&Field<'_>) -> Option<Spanned<T>>,
) -> Allocation<T> {
    let [request, limit] = sections.each_ref().map(|fields| read(&fields.as_ref()?.get(key)?));
    Allocation { request, limit }
}

pub(super) fn amount<T>(
    field: &Field<'_>,
    parse: fn(&str) -> Option<T>,
    examples: &str,
    findings: &mut Findings,
) -> Option<Spanned<T>> {
    let text = field.text(&format!("an amount such as {examples}"), findings)?;
    let amount = parse(text.value);
    if amount.is_none() {
        let message = format!("`{}` is not an amount of `{}`", Shortened(text.value), field.key_name());
        let finding = field.point(Diagnostic::error("manifest::unit", message), "this amount");
        findings.push(finding.help(format!("write a positive amount such as {examples}")));
    }
    Some(Spanned::new(amount?, text.location))
}

fn cpu(text: &str) -> Option<Millicores> {
    text.strip_suffix('m').map_or_else(|| scaled(text, 1000), |number| scaled(number, 1)).map(Millicores)
}

/// Parses a memory size. A unit is required, because Kubernetes would read `512` as bytes and `512m` as half a byte.
pub(super) fn memory(text: &str) -> Option<MemorySize> {
    let text = text.strip_suffix('B').unwrap_or(text);
    MemorySize::UNITS.iter().find_map(|(unit, bytes)| scaled(text.strip_suffix(unit)?, *bytes)).map(MemorySize)
}

/// Multiplies a positive decimal number by a factor, and rounds up. `None` unless the result fits an `i64`.
fn scaled(number: &str, factor: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u64 = format!("0{whole}{fraction}").parse().ok()?;
    let divisor = 10_u64.checked_pow(fraction.len().try_into().ok()?)?;
    Some(digits.checked_mul(factor)?.div_ceil(divisor)).filter(|amount| (1..1 << 63).contains(amount))
}
