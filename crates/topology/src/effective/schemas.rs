//! The effective registry settings of schemas in an environment.

use serde_json::{Value as Json, json};

use super::{Builder, Entry};
use crate::grammar::word::text_of;
use crate::internal::ir::{Layer, Schema, SchemaId, Settings};
use crate::source::Location;

impl Builder<'_> {
    /// The schemas that have a `subject` or a registry setting.
    pub(super) fn schemas(&self) -> Vec<Entry> {
        let entries = self.topology.schemas().map(|(id, schema)| self.schema(id, schema));
        entries.filter(|entry| !entry.values.is_empty()).collect()
    }

    fn schema(&self, id: SchemaId, schema: &Schema) -> Entry {
        let Settings { compatibility, policy, mode, normalize, compatibility_group, metadata, rules } =
            &schema.settings;
        let subject = self.topology.declared_subject(id).filter(|_| self.topology.subject_excluded_by(id).is_none());
        let values: [(&str, Option<(Json, Location)>); 8] = [
            ("subject", subject.map(|it| (it.with_prefix(self.topology.prefix()).0.into(), it.name.location))),
            ("compatibility", compatibility.as_ref().map(|it| (text_of(&it.value).into(), it.location))),
            ("policy", policy.as_ref().map(|it| (text_of(&it.value).into(), it.location))),
            ("compatibility_group", compatibility_group.as_ref().map(|it| (json!(it.value), it.location))),
            ("mode", mode.as_ref().map(|it| (text_of(&it.value).into(), it.location))),
            ("normalize", normalize.as_ref().map(|it| (json!(it.value), it.location))),
            // Properties and the parameters of rules can be sensitive.
            ("metadata", metadata.as_ref().map(|it| ("<set>".into(), it.location))),
            ("rules", rules.as_ref().map(|it| ("<set>".into(), it.location))),
        ];
        let overridden = self.environment.overrides.schemas.settings.get(&id);
        let values = values.into_iter().filter_map(|(key, found)| {
            let (value, location) = found?;
            let is_own = overridden.is_some_and(|entry| entry.location.contains(location));
            Some(self.setting(
                key,
                value,
                Some((if is_own { Layer::Environment } else { Layer::Declaration }, location)),
            ))
        });
        Entry { name: schema.name.to_string(), values: values.collect() }
    }
}
