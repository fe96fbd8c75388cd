//! The settings that a connector gets whenever it is written, unless its manifest has the key.
//!
//! Neither their presence nor their absence is a difference. So they restart no existing connector, and workers that
//! refuse one get the connector without it.

use topology::internal::ir::ConnectorKind;

use super::model::ConnectorDefinition;

/// A key and its value.
pub(super) type Setting = (&'static str, &'static str);

/// Without it, a source waits forever for a topic that does not exist.
const MAX_BLOCK: Setting = ("producer.override.max.block.ms", "60000");
/// Without it, a dead letter has neither its origin nor its error.
const CONTEXT_HEADERS: Setting = ("errors.deadletterqueue.context.headers.enable", "true");

/// The settings to add to a connector.
pub(super) fn of(definition: &ConnectorDefinition) -> Vec<Setting> {
    let has = |key: &str| definition.config.contains_key(key);
    let is_source = definition.kind == ConnectorKind::Source;
    // A source that tolerates errors would drop the record whose wait has ended.
    let is_strict = !has("errors.tolerance") || definition.setting("errors.tolerance") == Some("none");
    let settings = [(MAX_BLOCK, is_source && is_strict), (CONTEXT_HEADERS, has("errors.deadletterqueue.topic.name"))];
    settings.into_iter().filter(|((key, _), applies)| *applies && !has(key)).map(|(setting, _)| setting).collect()
}

/// Whether a worker's refusal is about a setting. An override policy names a property without its prefix.
pub(super) fn is_named_in(message: &str, (key, _): Setting) -> bool {
    message.contains(key.trim_start_matches("producer.override."))
}

/// Whether an entry of a worker's configuration is such a setting, or one of the worker itself, such as
/// `__internal.config.version`.
pub(super) fn is_added(key: &str, value: &str) -> bool {
    key.starts_with("__") || [MAX_BLOCK, CONTEXT_HEADERS].contains(&(key, value))
}
