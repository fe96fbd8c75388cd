//! Resolves `kubernetes` of a service or an environment, and validates the values as the Kubernetes API server does.

use super::fields::{Field, Fields, Shortened};
use super::workload::{amount, is_label, memory};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::Shape;
use crate::grammar::kubernetes::{AUTOSCALING, KUBERNETES, SPREAD, TOLERATION, VOLUME};
use crate::internal::ir::{KubernetesSettings, SpreadConstraint, Toleration};
use crate::source::Spanned;
use crate::syntax::Kind;

/// The largest number that Kubernetes accepts in these fields.
const MAX_NUMBER: u32 = i32::MAX.unsigned_abs();

/// A kind of name in Kubernetes.
struct NameRule {
    noun: &'static str,
    is_valid: fn(&str) -> bool,
    help: &'static str,
}

const RESOURCE_NAME: NameRule = NameRule {
    noun: "a Kubernetes resource name",
    is_valid: is_subdomain,
    help: "write lower-case letters and digits, with `-` and `.` between them",
};
const LABEL_KEY: NameRule = NameRule {
    noun: "a Kubernetes label key",
    is_valid: |key| match key.split_once('/') {
        Some((prefix, name)) => is_subdomain(prefix) && is_label_name(name),
        None => is_label_name(key),
    },
    help: "write a key such as `disktype` or `topology.kubernetes.io/zone`",
};
const LABEL_VALUE: NameRule = NameRule {
    noun: "a Kubernetes label value",
    is_valid: |value| value.is_empty() || is_label_name(value),
    help: "write up to 63 letters and digits, with `-`, `_` and `.` between them",
};

/// Reads the key `kubernetes` of a mapping.
pub(super) fn resolve(parent: &Fields<'_>, findings: &mut Findings) -> KubernetesSettings {
    let mut settings = KubernetesSettings::default();
    let Some(fields) = parent.get("kubernetes").and_then(|field| mapping(&KUBERNETES, &field, findings)) else {
        return settings;
    };
    if let Some(volume) = fields.get("volume").and_then(|field| mapping(&VOLUME, &field, findings)) {
        settings.volume_size = volume.get("size").and_then(|size| amount(&size, memory, "`50Gi` or `1Ti`", findings));
        settings.volume_class = volume.get("class").and_then(|field| RESOURCE_NAME.read(&field, findings));
    }
    if let Some(field) = fields.get("autoscaling") {
        read_autoscaling(&field, &mut settings, findings);
    }
    settings.image_pull_secrets = fields
        .get("image_pull_secrets")
        .map(|field| list(&field, |item| Some(RESOURCE_NAME.read(item, findings)?.value)));
    settings.node_selector = fields.get("node_selector").and_then(|field| node_selector(&field, findings));
    let tolerations = fields.get("tolerations").filter(|field| field.items("a list of taints", findings).is_some());
    settings.tolerations = tolerations.map(|field| list(&field, |item| toleration(item, findings)));
    settings.spread = fields.get("spread").map(|field| spread(&field, findings));
    settings.priority_class = fields.get("priority_class").and_then(|field| RESOURCE_NAME.read(&field, findings));
    settings
}

fn mapping<'t>(shape: &Shape, field: &Field<'t>, findings: &mut Findings) -> Option<Fields<'t>> {
    Fields::read(shape, None, field.key, field.value, findings)
}

fn list<T>(field: &Field<'_>, item: impl FnMut(&Field<'_>) -> Option<T>) -> Spanned<Vec<T>> {
    Spanned::new(field.one_or_many().iter().filter_map(item).collect(), field.location())
}

fn read_autoscaling(field: &Field<'_>, settings: &mut KubernetesSettings, findings: &mut Findings) {
    if let Kind::Scalar(_) = field.value.kind() {
        settings.autoscaling = field.flag(findings).map(|is_on| Spanned::new(is_on, field.location()));
        return;
    }
    let Some(fields) = mapping(&AUTOSCALING, field, findings) else { return };
    let [min, max, threshold] =
        ["min", "max", "lag_threshold"].map(|key| fields.get(key)?.number(1..=MAX_NUMBER, findings));
    if let (Some(min), Some(max)) = (&min, &max)
        && min.value > max.value
    {
        findings.push(
            Diagnostic::error(
                "manifest::empty-range",
                format!("the minimum of {min} replicas exceeds the maximum of {max}"),
            )
            .label(min.location, "this minimum")
            .label(max.location, "this maximum")
            .help("lower `min`, or raise `max`"),
        );
        return;
    }
    settings.autoscaling = Some(Spanned::new(true, field.key.location()));
    (settings.min_replicas, settings.max_replicas, settings.lag_threshold) = (min, max, threshold);
}

fn node_selector(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Vec<(String, String)>>> {
    let entries = field.named_entries(findings)?;
    let labels = entries.iter().filter_map(|entry| {
        let key = LABEL_KEY.read(&Field { value: entry.key, ..*entry }, findings);
        let value = LABEL_VALUE.read(entry, findings);
        Some((key?.value, value?.value))
    });
    Some(Spanned::new(labels.collect(), field.location()))
}

fn toleration(item: &Field<'_>, findings: &mut Findings) -> Option<Toleration> {
    let fields = mapping(&TOLERATION, item, findings)?;
    let key = fields.require("key", "dedicated", findings).and_then(|field| LABEL_KEY.read(&field, findings));
    let value = fields.get("value").and_then(|field| LABEL_VALUE.read(&field, findings)).map(|value| value.value);
    let effect = fields.get("effect").and_then(|field| field.word(findings)).map(|effect| effect.value);
    Some(Toleration { key: key?.value, value, effect })
}

fn spread(field: &Field<'_>, findings: &mut Findings) -> Spanned<Vec<SpreadConstraint>> {
    let mut constraints: Vec<SpreadConstraint> = Vec::new();
    for item in field.one_or_many() {
        let Some(new) = constraint(&item, findings) else { continue };
        if constraints.iter().any(|old| (&old.topology_key, old.is_required) == (&new.topology_key, new.is_required)) {
            let finding =
                Diagnostic::error("name::declared-twice", format!("`spread` has `{}` twice", new.topology_key));
            findings.push(item.point(finding, "the second constraint").help("remove one of the two"));
        } else {
            constraints.push(new);
        }
    }
    Spanned::new(constraints, field.location())
}

/// Reads a label, or a mapping with `topology_key`.
fn constraint(item: &Field<'_>, findings: &mut Findings) -> Option<SpreadConstraint> {
    if let Kind::Scalar(_) = item.value.kind() {
        let topology_key = LABEL_KEY.read(item, findings)?.value;
        return Some(SpreadConstraint { topology_key, max_skew: 1, is_required: false });
    }
    let fields = mapping(&SPREAD, item, findings)?;
    let key = fields.require("topology_key", "topology.kubernetes.io/zone", findings);
    let key = key.and_then(|field| LABEL_KEY.read(&field, findings));
    let max_skew = fields.get("max_skew").and_then(|field| field.number(1..=MAX_NUMBER, findings));
    let is_required = fields.get("required").and_then(|field| field.flag(findings)).unwrap_or(false);
    Some(SpreadConstraint { topology_key: key?.value, max_skew: max_skew.map_or(1, |skew| skew.value), is_required })
}

impl NameRule {
    fn read(&self, field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
        let text = field.text(self.noun, findings)?;
        if (self.is_valid)(text.value) {
            return Some(Spanned::new(text.value.to_owned(), text.location));
        }
        let finding = Diagnostic::error("name::rule", format!("`{}` is not {}", Shortened(text.value), self.noun));
        findings.push(field.point(finding, "this name").help(self.help));
        None
    }
}

fn is_subdomain(name: &str) -> bool {
    name.len() <= 253 && name.split('.').all(is_label)
}

fn is_label_name(name: &str) -> bool {
    let is_end = |character: char| character.is_ascii_alphanumeric();
    let has_only_allowed = name.chars().all(|character| is_end(character) || "-_.".contains(character));
    name.len() <= 63 && name.starts_with(is_end) && name.ends_with(is_end) && has_only_allowed
}
