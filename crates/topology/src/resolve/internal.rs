//! Resolves `internal_topics`, and explains references to internal topics, which cannot be declared.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::fields::Fields;
use super::topic::retention_ms;
use crate::findings::Findings;
use crate::grammar::internal::{INTERNAL_TOPIC, INTERNAL_TOPICS};
use crate::grammar::word::Word;
use crate::internal::ir::{InternalKind, InternalRetention, Service, Topology};

/// Reads `internal_topics` of a service, of its override or of `defaults`.
pub(super) fn retention(owner: &Fields<'_>, findings: &mut Findings) -> InternalRetention {
    let field = owner.get("internal_topics");
    let kinds = field.and_then(|field| Fields::read(&INTERNAL_TOPICS, None, field.key, field.value, findings));
    let read = |(key, kind): &(&str, InternalKind)| {
        let field = kinds?.get(INTERNAL_TOPICS.key(key)?.name)?;
        if !field.is_mapping() {
            return field.mismatch("a mapping such as `{ retention: 3d }`", findings);
        }
        let fields = Fields::of_named(&INTERNAL_TOPIC, field.key, field.value, findings)?;
        Some((*kind, retention_ms(&fields.get("retention")?, findings)?))
    };
    InternalKind::WORDS.iter().filter_map(read).collect_map()
}

/// Rewrites each "topic is not declared" error that names an internal topic. Its usual advice, to declare the topic,
/// would cause another error.
pub(super) fn explain_references(topology: &Topology, findings: &mut Findings) {
    let mut unresolved = findings.with_code("reference::unresolved").peekable();
    if unresolved.peek().is_none() {
        return;
    }
    let mut internal: BTreeMap<String, (InternalKind, &Service)> = BTreeMap::new();
    for service in &topology.services {
        let topics = topology.internal_topics(service).into_iter();
        internal.extend(topics.map(|topic| (topic.name.to_string(), (topic.kind, service))));
    }
    for finding in unresolved {
        let name = finding.message.strip_prefix("topic `").and_then(|rest| rest.split('`').next());
        let Some((name, (kind, service))) = name.and_then(|name| internal.get_key_value(name)) else { continue };
        let owner = format!("{} `{}`", service.noun(), service.name);
        let retention = match kind {
            InternalKind::Changelog => String::new(),
            _ => format!(
                "for its retention, add `internal_topics: {{ {}: {{ retention: 3d }} }}` to the service; ",
                kind.key()
            ),
        };
        finding.message = format!("`{name}` is a {} of {owner}, not a declared topic", kind.noun());
        finding.labels.truncate(1);
        finding.fix = None;
        *finding = finding
            .clone()
            .label(service.declared, "the topic is created for this service")
            .note("An internal topic cannot be declared, overridden under `topics`, or used by other services.")
            .help(format!(
                "{retention}in an exemption, write `service: {}`; to give a client access, use `access.acls`",
                service.name
            ));
    }
}
