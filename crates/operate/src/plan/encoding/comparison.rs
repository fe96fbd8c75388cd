//! Compares the declared encoding of a topic's keys or values with its last records.
//!
//! If no record can be read, the registry is the evidence: the records are assumed to have its latest version.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use provision::internal::{Observed, SubjectNames};
use provision::observed::ObservedSubject;
use provision::plan::RegisterSchema;
use provision::registry::Client;
use records::frame::Frame;
use records::internal::message_name;
use topology::internal::ir::{Payload, SchemaId, SchemaKind, Side, Topic, Topology};
use topology::internal::rust::record;

use super::recent::{PayloadOutline, RecordOutline};
use crate::operations::context::schemas;
use crate::operations::plan::key_versions::PinnedIds;

/// The state of the registry before and after a plan.
pub(super) struct EncodingComparison<'a> {
    pub(super) topology: &'a Topology,
    pub(super) observed: &'a Observed,
    pub(super) pinned: &'a PinnedIds,
    /// The index and the change of the step that registers each subject.
    pub(super) registrations: BTreeMap<&'a str, (usize, &'a RegisterSchema)>,
    pub(super) client: Option<Client>,
    /// The names of all subjects, once they are needed.
    pub(super) subjects: OnceLock<SubjectNames>,
}

/// A difference between the existing records and the new ones.
pub(super) struct EncodingChange {
    /// A clause that describes it.
    pub(super) cause: String,
    /// The schema id of the existing keys, if only their id may differ.
    pub(super) id: Option<u32>,
    /// The index of the step that causes it.
    pub(super) step: Option<usize>,
}

impl EncodingChange {
    fn new(cause: impl Into<String>) -> Self {
        Self { cause: cause.into(), id: None, step: None }
    }
}

impl EncodingComparison<'_> {
    /// Compares one side of a topic that is not empty. `records` is empty if none could be read.
    pub(super) fn change(&self, topic: &Topic, side: Side, records: &[RecordOutline]) -> Option<EncodingChange> {
        let payloads: Vec<&PayloadOutline> = records.iter().filter_map(|record| record.payload(side)).collect();
        let subjects = self.subjects_of(topic, side);
        if side == Side::Key
            && let Some(change) = self.new_key_version(topic, payloads.last().copied())
        {
            return Some(change);
        }
        let change = match payloads.last() {
            None if records.is_empty() => self.by_registry(topic, side),
            None => None,
            Some(newest) if side == Side::Key && !subjects.is_empty() => self.of_framed_key(topic, newest),
            Some(newest) => (!self.has_format(topic, side, &payloads)).then(|| {
                let found = described(newest);
                EncodingChange::new(format!(
                    "the newest {} has {found}, which is not the declared format",
                    side.as_str()
                ))
            }),
        };
        let step = subjects.iter().find_map(|(_, subject)| Some(self.registrations.get(subject.as_str())?.0));
        let change = match change {
            None if side == Side::Value => self.undeclared_message(topic, &subjects, &payloads),
            change => change,
        };
        Some(EncodingChange { step, ..change? })
    }

    /// Finds a newest value whose Protobuf message is not among those of a managed topic.
    fn undeclared_message(
        &self,
        topic: &Topic,
        subjects: &[(SchemaId, String)],
        values: &[&PayloadOutline],
    ) -> Option<EncodingChange> {
        let mut declared = Vec::new();
        for (schema, subject) in subjects {
            let SchemaKind::Protobuf { message, .. } = &self.topology[*schema].kind else { return None };
            let has_indexes = |value: &&PayloadOutline| {
                value.schema_id().is_some_and(|id| value.head.starts_with(&self.frame(*schema, id)))
            };
            // A new version can give the same indexes to another message.
            let is_confirmed = !self.registrations.contains_key(subject.as_str()) && values.iter().any(has_indexes);
            // The lookup below finds only the ids of the default context.
            if is_confirmed || subject.starts_with(':') {
                return None;
            }
            declared.push(message);
        }
        if declared.is_empty() || topic.external.is_some() {
            return None;
        }
        let newest = Frame::of(&values.last()?.head)?;
        let client = self.client.as_ref()?;
        let document = schemas::document(client, &client.schema(newest.schema).ok()??).ok()?.ok()?;
        let found = message_name(&document, newest.payload)?;
        let cause = format!("the newest value is the Protobuf message `{found}`, which is not the declared `type`");
        (!declared.contains(&&found)).then(|| EncodingChange::new(cause))
    }

    /// Whether the keys do not get the id of the latest version, so that one partition may not show the newest id.
    pub(super) fn has_earlier_key_version(&self, topic: &Topic) -> bool {
        self.subjects_of(topic, Side::Key).iter().filter_map(|(_, subject)| self.seen(subject)).any(|seen| {
            seen.latest.as_ref().is_some_and(|latest| match self.pinned.get(&topic.name) {
                Some(id) => *id != latest.id,
                None => seen.declared_version != Some(latest.version),
            })
        })
    }

    fn new_key_version(&self, topic: &Topic, newest: Option<&PayloadOutline>) -> Option<EncodingChange> {
        self.subjects_of(topic, Side::Key).iter().find_map(|(_, subject)| {
            let (step, _) = self.registrations.get(subject.as_str())?;
            let latest = self.seen(subject).filter(|seen| seen.declared_version.is_none())?.latest.as_ref()?;
            if topic.key_version().is_some() {
                let (id, _) = self.topology.topics().find(|(_, other)| other.name == topic.name)?;
                let cause = "the new version has another schema id, and only generated services obey `key_version`";
                return self.topology.has_stock_writer(id).then(|| EncodingChange::new(cause));
            }
            let id = newest.map_or(Some(latest.id), PayloadOutline::schema_id);
            let cause = "the new version has another schema id, which is part of every key".to_owned();
            Some(EncodingChange { cause, id, step: Some(*step) })
        })
    }

    fn of_framed_key(&self, topic: &Topic, newest: &PayloadOutline) -> Option<EncodingChange> {
        let Some(id) = newest.schema_id() else {
            let found = described(newest);
            return Some(EncodingChange::new(format!(
                "the newest key has {found}, but new keys start with a schema id"
            )));
        };
        let mut candidates = self.subjects_of(topic, Side::Key);
        // The plan reports separately that a subject cannot be read.
        candidates.retain(|(_, subject)| self.gets_id(topic, subject.as_str(), id).unwrap_or(true));
        if candidates.is_empty() {
            let cause = format!("the newest key has schema id {id}, but new keys get another id");
            return Some(EncodingChange { cause, id: Some(id), step: None });
        }
        let has_message = candidates.iter().any(|(schema, _)| newest.head.starts_with(&self.frame(*schema, id)));
        (!has_message).then(|| EncodingChange::new("the newest key is another Protobuf message than the declared one"))
    }

    /// Whether keys of this schema have this id after the plan; `None` if that is unknown.
    fn gets_id(&self, topic: &Topic, subject: &str, id: u32) -> Option<bool> {
        if let Some(pinned) = self.pinned.get(&topic.name) {
            return Some(*pinned == id);
        }
        let Some(version) = self.seen(subject).and_then(|seen| seen.declared_version) else {
            let (_, registration) = self.registrations.get(subject)?;
            return Some(self.reuses_id(registration, id) == Some(true));
        };
        let latest = self.seen(subject)?.latest.as_ref()?;
        if version == latest.version || id == latest.id {
            return Some(version == latest.version && id == latest.id);
        }
        Some(self.client.as_ref()?.version(subject, version, false).ok()??.id == id)
    }

    /// A registry gives an identical schema the same id in every subject, as after a rename of the topic.
    fn reuses_id(&self, registration: &RegisterSchema, id: u32) -> Option<bool> {
        let client = self.client.as_ref()?;
        let existing = client.schema(id).ok()??;
        let contract = &registration.contract;
        let references = existing.references.iter().map(|to| (to.subject.as_str(), u32::try_from(to.version).ok()));
        let document = schemas::document(client, &existing).ok()?.ok()?;
        let mut new = existing.clone();
        new.schema.clone_from(&registration.schema);
        let new = schemas::document(client, &new).ok()?.ok()?;
        let metadata = serde_json::from_value(existing.metadata.clone().unwrap_or_default()).ok();
        let rules = serde_json::from_value(existing.rule_set.clone().unwrap_or_default()).ok();
        Some(
            document.is_equivalent(&new)
                && references.eq(contract.references.iter().map(|to| (to.subject.as_str(), to.version)))
                && contract.metadata == metadata
                && contract.rules == rules,
        )
    }

    /// The bytes before the body of a key.
    fn frame(&self, schema: SchemaId, id: u32) -> Vec<u8> {
        let mut frame = vec![0];
        frame.extend(id.to_be_bytes());
        if let SchemaKind::Protobuf { indexes, .. } = &self.topology[schema].kind {
            if *indexes != [0] {
                codec::encode::index(indexes.len(), &mut frame);
            }
            for index in indexes {
                codec::encode::long(i64::from(*index), &mut frame);
            }
        }
        frame
    }

    /// Whether plain keys, or values, have the declared format. One value suffices, since others can be poison records.
    fn has_format(&self, topic: &Topic, side: Side, payloads: &[&PayloadOutline]) -> bool {
        let is_text = payloads.iter().flat_map(|payload| &payload.head).all(|byte| (b' '..=b'~').contains(byte));
        let matches = |payload: &&PayloadOutline| match topic.payload(side).value {
            Payload::Nothing => false,
            Payload::Int => payload.length == 4 && !is_text,
            Payload::Long => {
                let is_framed = || payload.schema_id().is_some_and(|id| self.undeclared_id(topic, side) == Some(id));
                payload.length == 8 && !is_text && !is_framed()
            }
            Payload::Schema(_) | Payload::OneOf(_) if !topic.is_unframed(side) => {
                payload.schema_id().is_some() || payload.has_id_header
            }
            _ if side == Side::Value && topic.has_double_values => payload.length == 8 && !is_text,
            // No Protobuf field has the number 0.
            _ if side == Side::Value && self.topology.plain_message(topic).is_some() => {
                !payload.head.starts_with(&[0]) && !payload.has_id_header
            }
            Payload::Schema(id)
                if side == Side::Key && record::fields(&self.topology[id], &self.topology.avro).is_some() =>
            {
                payload.head.starts_with(b"{") && !payload.has_id_header
            }
            _ => payload.is_utf8 && !payload.head.starts_with(&[0]) && !payload.has_id_header,
        };
        if side == Side::Key { payloads.last().is_some_and(matches) } else { payloads.iter().any(matches) }
    }

    fn by_registry(&self, topic: &Topic, side: Side) -> Option<EncodingChange> {
        let unread = |evidence: &str| EncodingChange::new(format!("its records could not be read, and {evidence}"));
        let subjects = self.subjects_of(topic, side);
        let latest = |subject: &str| self.seen(subject)?.latest.as_ref();
        if subjects.is_empty() {
            self.undeclared_id(topic, side).filter(|_| !topic.is_unframed(side))?;
            return Some(unread(&format!(
                "subject `{}-{}` has a schema that is not declared",
                topic.name,
                side.as_str()
            )));
        }
        let is_new = |subject: &str| self.registrations.contains_key(subject) && latest(subject).is_none();
        if !topic.is_unframed(side) && subjects.iter().all(|(_, subject)| is_new(subject)) {
            return Some(unread("were not written under this subject"));
        }
        if side == Side::Value || topic.key_version().is_some() {
            return None;
        }
        subjects.iter().find_map(|(_, subject)| {
            let latest = latest(subject)?;
            let declared = self.seen(subject)?.declared_version.filter(|declared| *declared != latest.version)?;
            let evidence = format!("the key schema is version {declared} of `{subject}`, not the latest");
            Some(EncodingChange { id: Some(latest.id), ..unread(&evidence) })
        })
    }

    /// The id of the latest version in the default subject of a side that is declared without a schema.
    fn undeclared_id(&self, topic: &Topic, side: Side) -> Option<u32> {
        let client = self.client.as_ref()?;
        let subject = format!("{}-{}", topic.name, side.as_str());
        let subjects = self.subjects.get_or_init(|| SubjectNames::read(client).unwrap_or_default());
        subjects.may_have(&subject).then_some(())?;
        Some(client.latest(&subject).ok()??.id)
    }

    /// The subjects of a side. Plain JSON keys have none here, because their bytes do not depend on the registry.
    fn subjects_of(&self, topic: &Topic, side: Side) -> Vec<(SchemaId, String)> {
        if side == Side::Key && topic.is_unframed(side) {
            return Vec::new();
        }
        let schemas = self.topology.schemas_of(topic.payload(side).value).into_iter();
        schemas.filter_map(|schema| Some((schema, self.topology.subject_name(topic, side, schema)?))).collect()
    }

    fn seen(&self, subject: &str) -> Option<&ObservedSubject> {
        self.observed.registry.as_ref()?.subjects.get(subject)
    }
}

fn described(payload: &PayloadOutline) -> String {
    match payload.schema_id() {
        _ if payload.has_id_header => "its schema id in a header".to_owned(),
        Some(id) => format!("schema id {id}"),
        None => format!("a length of {} and no schema id", payload.length),
    }
}
