//! Derives the subjects of the external topics and schemas, and selects those that the user has named.

use heck::ToKebabCase as _;

use super::declarations::{Declarations, ExternalTopic, PullError};
use crate::internal::ir::{Side, SubjectNameStrategy, subject_context};

/// The schemas that a project copies: those of topics, and then the external subjects.
#[derive(Debug)]
pub struct Targets<'d> {
    pub(super) declarations: &'d Declarations<'d>,
    pub(super) list: Vec<Target<'d>>,
    pub(super) warnings: Vec<String>,
}

#[derive(Debug)]
pub(super) struct Target<'d> {
    pub(super) subject: String,
    /// The name of its entry, which may not exist yet; `None` if the topic names no type.
    pub(super) schema: Option<String>,
    /// The record name, if the subject is named after it.
    pub(super) record: Option<String>,
    pub(super) topic: Option<(&'d ExternalTopic, Side)>,
    pub(super) selection: Selection,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Selection {
    /// The user has named nothing.
    All,
    Named,
    /// It stays on its version, even if a type that it shares with a selected schema changes.
    Omitted,
}

impl Declarations<'_> {
    /// Whether anything external has a schema, or may have one.
    pub fn needs_registry(&self) -> bool {
        let has_schema =
            |topic: &ExternalTopic| [Side::Key, Side::Value].iter().any(|side| topic.schemas(*side).next().is_some());
        self.entries.values().any(|entry| entry.is_external)
            || self.topics.iter().any(|it| it.values.is_empty() || has_schema(it))
    }

    /// Whether [`Targets::find`] needs the names of all subjects.
    pub fn needs_listing(&self) -> bool {
        let mut sides =
            self.topics.iter().flat_map(|it| [Side::Key, Side::Value].map(|side| it.resolved.strategy(side)));
        sides.any(|strategy| strategy != SubjectNameStrategy::Topic)
    }

    /// The names that can select something: those of the external topics and schemas.
    pub fn names(&self) -> Vec<&str> {
        let schemas = self.entries.iter().filter(|(_, it)| it.is_external).map(|(name, _)| name.as_str());
        self.topics.iter().map(|topic| topic.name.as_str()).chain(schemas).collect()
    }
}

impl<'d> Targets<'d> {
    /// Selects the topics and schemas with these names, or all if there are none. `listing` has the registry's subjects.
    pub fn find(declarations: &'d Declarations<'d>, names: &[String], listing: &[String]) -> Result<Self, PullError> {
        let select = |name: &String| match names {
            [] => Selection::All,
            _ if names.contains(name) => Selection::Named,
            _ => Selection::Omitted,
        };
        let mut targets = Self { declarations, list: Vec::new(), warnings: Vec::new() };
        for topic in &declarations.topics {
            let selection = select(&topic.name);
            for side in [Side::Key, Side::Value] {
                let added = targets.add_side((topic, side), selection, listing);
                if selection != Selection::Omitted {
                    added?;
                }
            }
        }
        for target in &mut targets.list {
            let mut external =
                target.schema.iter().filter(|it| declarations.entries.get(*it).is_some_and(|it| it.is_external));
            if external.any(|schema| names.contains(schema)) {
                target.selection = Selection::Named;
            }
        }
        let topology = &declarations.topology;
        let absent = topology.schemas().filter(|(id, _)| topology.subject_excluded_by(*id).is_some());
        let absent: Vec<&str> = absent.map(|(_, schema)| schema.name.as_str()).collect();
        for (name, entry) in &declarations.entries {
            let is_listed = targets.list.iter().any(|target| target.schema.as_ref() == Some(name));
            let is_target = entry.is_external && !is_listed && !absent.contains(&name.as_str());
            if let Some(subject) = entry.subject_with(topology.prefix()).filter(|_| is_target) {
                let schema = Some(name.clone());
                targets.list.push(Target { subject, schema, record: None, topic: None, selection: select(name) });
            }
        }
        Ok(targets)
    }

    /// The subjects to read, each with whether the pull is impossible without it.
    pub fn subjects(&self) -> Vec<(String, bool)> {
        self.list
            .iter()
            .map(|it| (it.subject.clone(), it.selection != Selection::Omitted && !it.may_be_absent()))
            .collect()
    }

    fn add_side(
        &mut self,
        (topic, side): (&'d ExternalTopic, Side),
        selection: Selection,
        listing: &[String],
    ) -> Result<(), PullError> {
        let strategy = topic.resolved.strategy(side);
        let prefix = if topic.resolved.is_prefixed { self.declarations.topology.prefix() } else { "" };
        let stem = if strategy == SubjectNameStrategy::Record {
            prefix.to_owned()
        } else {
            format!("{}-", topic.resolved.name)
        };
        let records = listing.iter().filter_map(|subject| subject.strip_prefix(stem.as_str()));
        let records: Vec<&str> =
            records.filter(|it| !it.contains(['-', ':']) && !matches!(*it, "key" | "value")).collect();
        let target = |schema: Option<&String>, record: Option<String>| Target {
            subject: format!("{stem}{}", record.as_deref().unwrap_or(side.as_str())),
            schema: schema.cloned(),
            record,
            topic: Some((topic, side)),
            selection,
        };
        for name in topic.schemas(side) {
            let record = match strategy {
                SubjectNameStrategy::Topic => None,
                _ => Some(self.record(name, (&stem, prefix), &records).ok_or_else(|| unknown_record(topic, side))?),
            };
            self.add_named(target(Some(name), record), prefix);
        }
        // Only these subjects belong to one topic, and any that its keys do not use are those of its values.
        let is_enumerable = strategy == SubjectNameStrategy::TopicRecord && side == Side::Value;
        let others = records.iter().filter(|_| is_enumerable).map(|record| target(None, Some((*record).to_owned())));
        let others: Vec<_> = others.filter(|other| self.list.iter().all(|it| it.subject != other.subject)).collect();
        if topic.types(Side::Value).is_empty() && topic.types(side).is_empty() {
            match strategy {
                SubjectNameStrategy::Topic => self.list.push(target(None, None)),
                _ if others.is_empty() => return Err(unknown_record(topic, side)),
                _ => self.list.extend(others),
            }
        } else if selection != Selection::Omitted {
            self.warnings.extend(others.into_iter().filter_map(|other| other.record).map(|record| {
                format!(
                    "topic `{}` also has the type `{record}`, whose records your consumers cannot read; to fetch it, add `{}` \
                     to the list in `value`, and pull again",
                    topic.name,
                    schema_name(&record)
                )
            }));
        }
        Ok(())
    }

    /// Adds a schema of a topic. Its `subject` can select a registry context, and is what its `version` refers to.
    fn add_named(&mut self, mut target: Target<'d>, prefix: &str) {
        if let Some(entry) = target.schema.as_ref().and_then(|name| self.declarations.entries.get(name)) {
            if entry.is_own_subject() {
                let warning =
                    format!("`{}` is skipped, because it has a `subject` without `external: true`", entry.path);
                self.warnings.extend((target.selection != Selection::Omitted).then_some(warning));
                return;
            }
            let (context, name) = subject_context(entry.subject.as_deref().unwrap_or_default());
            if target.subject.strip_prefix(prefix) == Some(name) {
                target.subject.insert_str(0, context);
            } else if let Some(subject) = entry.version.and(entry.subject_with(self.declarations.topology.prefix())) {
                target.subject = subject;
            }
        }
        self.list.push(target);
    }

    /// The record name of a schema. Without a file, its keys or its own name select one of the registered `records`.
    fn record(&self, name: &str, (stem, prefix): (&str, &str), records: &[&str]) -> Option<String> {
        let entry = self.declarations.entries.get(name);
        let of_subject = || {
            let (_, subject) = subject_context(entry?.subject.as_ref()?);
            subject.strip_prefix(stem.strip_prefix(prefix)?).map(str::to_owned)
        };
        let of_name = || {
            let mut matching = records.iter().filter(|record| schema_name(record) == name.to_kebab_case());
            matching.next().filter(|_| matching.next().is_none()).map(|record| (*record).to_owned())
        };
        self.declarations.record_name(name).or_else(|| entry?.record.clone()).or_else(of_subject).or_else(of_name)
    }
}

impl Target<'_> {
    pub(super) fn is_key(&self) -> bool {
        matches!(self.topic, Some((_, Side::Key)))
    }

    /// Whether it is normal that the subject does not exist: for undeclared keys, and for plain JSON.
    pub(super) fn may_be_absent(&self) -> bool {
        let is_plain = self.topic.is_some_and(|(topic, side)| match side {
            Side::Key => topic.has_unframed_keys,
            Side::Value => topic.resolved.unframed.is_some(),
        });
        if self.schema.is_none() { self.is_key() } else { is_plain }
    }
}

fn schema_name(record: &str) -> String {
    record.rsplit('.').next().unwrap_or(record).to_kebab_case()
}

fn unknown_record(topic: &ExternalTopic, side: Side) -> PullError {
    let side = side.as_str();
    PullError::new(
        format!("the subject of a {side} of topic `{}` is unknown, because it is named after the record", topic.name),
        format!(
            "name each schema after its record, as in `{side}: [order-placed]` for `shop.OrderPlaced`; if several records have \
             that name, declare the schema with `file`, `subject` and `external: true`"
        ),
    )
}
