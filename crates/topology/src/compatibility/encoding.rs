//! Finds topics whose keys get other bytes than in an earlier revision, or whose values lose their schema id or a
//! Protobuf message.
//!
//! The finding does not depend on who reads the topic. It is a warning, because only `plan` knows whether the topic has
//! records. `formats` reports the changes from a primitive format, which are errors.

use std::collections::{BTreeMap, BTreeSet};

use codec::SchemaFormat;
use codec::internal::{SchemaText, encode_identically};
use schema::internal::CollectMap as _;
use schema::{Document, Format};

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Metadata, Payload, RuleSet, Schema, SchemaId, SchemaKind, Service, Side, Topic, TopicId, Topology, subject_context,
};
use crate::rule::Rule;

/// The code for keys that get other bytes, and for values that get another framing or message.
pub const ENCODING_CHANGED: &str = "topic::encoding-changed";

pub(super) const RULE: Rule = Rule {
    code: ENCODING_CHANGED,
    severity: Severity::Warning,
    summary: "A topic whose keys get other bytes than before, or whose values lose their schema id or a message.",
    why: "The bytes of a key, including its schema id, decide its partition. If they change, per-key ordering breaks, \
          and compaction and tombstones no longer match the existing records.",
    example: "",
    fix: "",
};

const PIN: &str = "set `key_version` to the version that the keys have now, which `topology plan` prints";
const REVERT: &str = "revert the change, or write to a new topic";

/// The declared version of each reference, by its name and its subject.
type ReferenceVersions<'t> = BTreeMap<(&'t str, String), Option<u32>>;

/// Why keys move, and the remedy.
type KeyChange = (&'static str, &'static str);

/// A topic in one revision.
type TopicRevision<'t> = (&'t Topology, &'t Topic);

/// Whether the manifest allows [`ENCODING_CHANGED`] for a topic.
pub fn allows_encoding_change(topology: &Topology, topic: &Topic) -> bool {
    let finding = RULE.finding(String::new()).label(topic.declared, "");
    crate::allowance::remove_allowed(topology.as_declared(), vec![finding], |_| false).is_empty()
}

/// Whether a schema gives every value the same bytes as another version of it, apart from the schema id.
pub fn encodes_like(schema: &Schema, other: &Document) -> bool {
    let format = match other.format() {
        Format::Avro => SchemaFormat::Avro,
        Format::Protobuf => SchemaFormat::Protobuf,
        Format::Json => SchemaFormat::Json,
    };
    let all = [texts(&schema.document), texts(other)];
    let [own, theirs] = all.each_ref().map(|(text, references)| SchemaText { text, references });
    schema.format() == other.format() && encode_identically(format, message(schema), own, theirs)
}

/// The text of a schema, and those of its references.
fn texts(document: &Document) -> (String, Vec<String>) {
    if let Some(inlined) = document.formatted("resolved") {
        return (inlined, Vec::new());
    }
    let source = document.source();
    (source.text.to_string(), source.references.iter().map(|reference| reference.text.to_string()).collect())
}

/// The Protobuf message of a schema; empty for other formats.
fn message(schema: &Schema) -> &str {
    if let SchemaKind::Protobuf { message, .. } = &schema.kind { message } else { "" }
}

/// Compares two revisions that have corresponding environments selected.
pub(super) fn changes(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let existing = old.topics().filter(|(_, topic)| topic.exists);
    let earlier: BTreeMap<_, _> = existing.map(|(id, topic)| (&topic.name, id)).collect_map();
    let written: BTreeSet<_> = new.services.iter().flat_map(Service::writes).map(|topic| topic.value).collect();
    let mut found = Vec::new();
    for (id, topic) in new.topics().filter(|(_, topic)| topic.exists) {
        let Some(&old_id) = earlier.get(&topic.name).or_else(|| earlier.get(&topic.was.as_ref()?.value)) else {
            continue;
        };
        let (now, before) = (&new.as_declared()[id], &old.as_declared()[old_id]);
        let keys = ["key", "key_version", "partitioner", "value", "subject_name_strategy", "external"];
        let is_intact = new.damage.is_intact(now, &keys) && old.damage.is_intact(before, &keys);
        if is_intact && (now.external.is_none() || written.contains(&id)) {
            let change = partitioner_change(now, (old, old_id)).or_else(|| {
                key_change((new.as_declared(), now), (old.as_declared(), before), || new.has_stock_writer(id))
            });
            found.extend(change.map(|change| moved_keys(now, change)));
            found.extend(unframed_values(now, before));
            found.extend(lost_message((new.as_declared(), now), (old.as_declared(), before)));
        }
    }
    found
}

fn moved_keys(topic: &Topic, (cause, remedy): KeyChange) -> Diagnostic {
    let finding = RULE.finding(format!("keys of topic `{}` can move to other partitions", topic.name));
    finding.label(topic.key.location, cause).note(RULE.why).help(or_allow(remedy))
}

/// The first `partitioner` of a topic that only stock clients have written states a fact, which `plan` verifies.
fn partitioner_change(now: &Topic, (old, id): (&Topology, TopicId)) -> Option<KeyChange> {
    let before = &old[id];
    let is_changed =
        now.partitioner() != before.partitioner() && (before.partitioner.is_some() || old.has_generated_writer(id));
    is_changed.then_some(("the keys had another partitioner", REVERT))
}

fn key_change(
    (new, now): TopicRevision<'_>,
    (old, before): TopicRevision<'_>,
    has_stock_writer: impl Fn() -> bool,
) -> Option<KeyChange> {
    if matches!(before.key.value, Payload::Nothing | Payload::Bytes) || now.key.value == Payload::Bytes {
        return None;
    }
    let earlier = old.schemas_of(before.key.value);
    let schemas = new.schemas_of(now.key.value);
    if earlier.is_empty() {
        // `formats` covers only managed topics.
        let is_changed = now.external.is_some() && now.key.value != before.key.value;
        return is_changed.then_some(("the keys had another format", REVERT));
    }
    let is_plain = now.is_unframed(Side::Key);
    if is_plain != before.is_unframed(Side::Key) {
        return now.external.map(|_| ("the keys had another framing", REVERT));
    }
    let all_remain = |is_same: &dyn Fn(SchemaId, SchemaId) -> bool| {
        let remains =
            |then: SchemaId| schemas.iter().any(|&id| message(&new[id]) == message(&old[then]) && is_same(id, then));
        earlier.iter().copied().all(remains)
    };
    if is_plain {
        let is_same = new.key_columns(now.key.value).is_some_and(|it| old.key_columns(before.key.value) == Some(it))
            || all_remain(&|id, then| encodes_like(&new[id], &old[then].document));
        return (!is_same).then_some(("the keys had other properties, or another order of them", REVERT));
    }
    let has_same_ids = all_remain(&|id, then| {
        registration(new, Payload::Schema(id)) == registration(old, Payload::Schema(then))
            && are_same_references(&key_references((new, now), id), &key_references((old, before), then))
    });
    if !has_same_ids && !all_remain(&|id, then| encodes_like(&new[id], &old[then].document)) {
        return Some(("the keys had another encoding", REVERT));
    }
    if now.strategy(Side::Key) != before.strategy(Side::Key) {
        return Some(("this schema gets another subject, in which it can have another id", REVERT));
    }
    if !all_remain(&|id, then| key_context((new, now), id) == key_context((old, before), then)) {
        return Some(("this schema moves to another registry context, which has its own ids", REVERT));
    }
    match (before.key_version(), now.key_version()) {
        (Some(then), version) if version != Some(then) => Some(("`key_version` has changed", PIN)),
        _ if !has_same_ids && has_stock_writer() => Some((
            "this schema or a reference has changed, so it gets another id in a serializer that is not generated",
            "revert the change, because only generated services obey `key_version`",
        )),
        (None, None) if !has_same_ids => Some((
            "this schema or a reference has changed, so it gets another id",
            if schemas.len() == 1 { PIN } else { REVERT },
        )),
        _ => None,
    }
}

fn unframed_values(now: &Topic, before: &Topic) -> Option<Diagnostic> {
    let was_framed = matches!(before.value.value, Payload::Schema(_) | Payload::OneOf(_)) && before.unframed.is_none();
    (was_framed && matches!(now.value.value, Payload::String | Payload::Int | Payload::Long)).then(|| {
        RULE.finding(format!("values of topic `{}` lose their schema id", now.name))
            .label(now.value.location, "the values had a schema")
            .note("No consumer can decode both the existing records and the new ones.")
            .help(or_allow(REVERT))
    })
}

/// A registry compares whole files, so it accepts a change from one message of a file to another.
fn lost_message((new, now): TopicRevision<'_>, (old, before): TopicRevision<'_>) -> Option<Diagnostic> {
    let current = value_messages(new, now);
    let lost = value_messages(old, before).into_iter().find(|name| !current.contains(name))?;
    (!current.is_empty()).then(|| {
        RULE.finding(format!("values of topic `{}` lose the message `{lost}`", now.name))
            .label(now.value.location, format!("the values are now `{}`", current.join("`, `")))
            .note("The existing records keep their message. A schema without `type` is the first message of its file.")
            .help(or_allow(&format!("give the topic a schema with `type: {lost}`")))
    })
}

fn value_messages<'t>(topology: &'t Topology, topic: &Topic) -> Vec<&'t str> {
    let schemas = topology.schemas_of(topic.value.value).into_iter();
    schemas.map(|id| message(&topology[id])).filter(|name| !name.is_empty()).collect()
}

fn key_context((topology, topic): TopicRevision<'_>, schema: SchemaId) -> String {
    let subject = topology.subject_name(topic, Side::Key, schema).unwrap_or_default();
    subject_context(&subject).0.to_owned()
}

/// The direct and indirect references of a key schema.
fn key_references((topology, topic): TopicRevision<'_>, schema: SchemaId) -> ReferenceVersions<'_> {
    let mut found = ReferenceVersions::new();
    let mut pending = vec![(topology[schema].source, key_context((topology, topic), schema))];
    while let Some((file, referrer)) = pending.pop() {
        for to in topology.subject_references(file, &referrer, "") {
            if found.insert((to.reference.name.as_str(), to.subject.clone()), to.version).is_none() {
                pending.push((to.reference.file, to.subject));
            }
        }
    }
    found
}

/// A reference without a declared version is found by its text, so adding the number changes nothing.
fn are_same_references<'t>(new: &ReferenceVersions<'t>, old: &ReferenceVersions<'t>) -> bool {
    new.keys().eq(old.keys())
        && new.values().zip(old.values()).all(|(now, then)| now.is_none() || then.is_none() || now == then)
}

fn or_allow(remedy: &str) -> String {
    format!("{remedy}; if the topic has no records that matter, add `allow: {{ {ENCODING_CHANGED}: REASON }}`")
}

/// The data that determines the registry ids of a key's schemas: the text with its references, the metadata and the
/// rules.
pub(super) fn registration(
    topology: &Topology,
    key: Payload,
) -> Vec<(Vec<String>, Option<&Metadata>, Option<&RuleSet>)> {
    let registration = |id: SchemaId| {
        let schema = &topology[id];
        let references = schema.document.source().references.iter().map(|reference| reference.text.to_string());
        // Registries parse Avro and JSON schemas, so formatting is irrelevant.
        let parsed =
            |text: String| serde_json::from_str::<serde_json::Value>(&text).map_or(text, |json| json.to_string());
        let texts = match &*schema.document {
            schema::Document::Protobuf(file) => file.resolved(),
            _ => references.chain([topology.registered_text(id).to_string()]).map(parsed).collect(),
        };
        let settings = &schema.settings;
        (texts, settings.metadata.as_ref().map(|it| &it.value), settings.rules.as_ref().map(|it| &it.value))
    };
    topology.schemas_of(key).into_iter().map(registration).collect()
}
