//! Finds the captured tables that a sink reads, and the fields that a change of the sink adds.
//!
//! A sink drops the fields that its schema lacks, so only a snapshot gives a new field to the rows that it has written.

use std::collections::BTreeMap;

use serde_json::Value;
use topology::internal::ir::{Connector, Topology};

use super::model::{ConnectorDefinition, SetConnector};

pub(super) const VALUE_SCHEMA: &str = "value.converter.schema.content";

/// Captured tables, by the name of their source.
pub(super) type SourceTables = BTreeMap<String, Vec<String>>;

/// The tables whose topics a sink reads.
pub(super) fn source_tables(topology: &Topology, sink: &Connector) -> SourceTables {
    let mut sources = SourceTables::new();
    for source in topology.existing_connectors() {
        let tables = source.capture.iter().flat_map(|capture| &capture.tables);
        for table in tables.filter(|table| sink.reads().any(|topic| topic.value == table.topic)) {
            sources.entry(source.name.to_string()).or_default().push(table.name.to_string());
        }
    }
    sources
}

pub(super) fn adds_field(before: &ConnectorDefinition, after: &ConnectorDefinition) -> bool {
    let known = fields(before).unwrap_or_default();
    fields(after).is_some_and(|fields| fields.keys().any(|name| !known.contains_key(name)))
}

/// The added, changed and removed fields, if both schemas can be read and there are any.
pub(super) fn changed_fields(before: &ConnectorDefinition, after: &ConnectorDefinition) -> Option<String> {
    let old = fields(before)?;
    let new = fields(after)?;
    let written = new.iter().filter(|(name, field)| old.get(*name) != Some(*field));
    let written = written.map(|(name, _)| (if old.contains_key(name) { "changes" } else { "adds" }, name));
    let removed = old.keys().filter(|name| !new.contains_key(*name)).map(|name| ("removes", name));
    let all: Vec<_> = written.chain(removed).map(|(verb, name)| format!("{verb} `{}`", name.escape_debug())).collect();
    (!all.is_empty()).then(|| all.join(", "))
}

fn fields(definition: &ConnectorDefinition) -> Option<BTreeMap<String, Value>> {
    let schema: Value = serde_json::from_str(definition.setting(VALUE_SCHEMA)?).ok()?;
    schema["fields"].as_array()?.iter().map(|it| Some((it["field"].as_str()?.to_owned(), it.clone()))).collect()
}

impl SetConnector {
    /// Whether its `source_tables` need a snapshot afterwards.
    pub(super) fn needs_snapshot(&self) -> bool {
        !self.source_tables.is_empty()
            && self.before.as_ref().zip(self.after.as_ref()).is_some_and(|(before, after)| adds_field(before, after))
    }
}
