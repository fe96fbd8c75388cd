//! Declares the keys and values of all topics, and then the subjects that no topic uses.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::FoundTopic;
use super::catalog::Catalog;
use super::inference::{Evidence, Inferred};
use super::sample::TopicSample;
use super::schemas::{Existing, Schemas};
use super::selection::Omission;
use crate::internal::ir::{Side, SubjectNameStrategy};
use crate::yaml::Yaml;

/// What an import has read from the registry and from the records of a cluster.
#[derive(Debug, Default)]
pub struct Survey {
    /// The contents of the registry.
    pub catalog: Catalog,
    /// The samples by topic.
    pub samples: BTreeMap<String, TopicSample>,
    /// The subjects that are declared only if something else needs them.
    pub omitted: BTreeMap<String, Omission>,
}

/// What the user must know about an import, besides the subjects that cannot be declared.
#[derive(Debug, Default)]
pub struct Remarks {
    /// The declarations to review: each topic with a warning.
    pub warnings: Vec<(String, String)>,
    /// The subjects that the manifest does not manage.
    pub omitted: BTreeMap<String, Omission>,
}

/// The part of a manifest that concerns schemas.
pub(crate) struct Payloads<'a> {
    /// The keys of each topic's entry that describe its records.
    pub(crate) topics: BTreeMap<&'a str, Vec<(String, Yaml)>>,
    pub(crate) schemas: Schemas<'a>,
    /// The subjects that cannot be declared, each with the reason.
    pub(crate) skipped: BTreeMap<String, String>,
    pub(crate) remarks: Remarks,
}

impl<'a> Payloads<'a> {
    pub(crate) fn of(topics: &'a BTreeMap<String, FoundTopic>, survey: &'a Survey, existing: &Existing) -> Self {
        let mut skipped = BTreeMap::new();
        // A schema that cannot be declared takes the other types from its topic, whose subjects then need own entries.
        loop {
            let payloads = Self::without(skipped.clone(), topics, survey, existing);
            if payloads.skipped == skipped {
                return payloads;
            }
            skipped = payloads.skipped;
        }
    }

    fn without(
        skipped: BTreeMap<String, String>,
        topics: &'a BTreeMap<String, FoundTopic>,
        survey: &'a Survey,
        existing: &Existing,
    ) -> Self {
        let inferred: Vec<_> = topics.keys().map(|topic| infer(topic, survey, &skipped)).collect();
        let mut used: BTreeMap<&str, u32> = BTreeMap::new();
        for ((subject, _), version) in inferred.iter().flatten().flat_map(|side| &side.types) {
            let current = used.entry(subject).or_default();
            *current = (*version).max(*current);
        }
        let mut omitted: BTreeMap<&str, Omission> =
            survey.omitted.iter().map(|(name, why)| (name.as_str(), *why)).collect_map();
        omitted.retain(|subject, _| !used.contains_key(subject));
        let external = omitted.iter().filter(|(_, why)| **why != Omission::Unneeded).map(|(subject, _)| *subject);
        let schemas = Schemas::new(&survey.catalog, used.clone(), external.collect(), existing.clone());
        let mut payloads = Self { topics: BTreeMap::new(), schemas, skipped, remarks: Remarks::default() };
        for ((name, topic), sides) in topics.iter().zip(inferred) {
            payloads.topic((name, topic), sides, survey.samples.get(name));
        }
        let subjects = survey.catalog.subjects.iter().filter(|(_, subject)| !subject.is_alias);
        let subjects = subjects.filter_map(|(name, _)| Some(survey.catalog.latest(name)?.0));
        let mut pending: BTreeSet<&str> =
            subjects.filter(|it| !used.contains_key(it) && !omitted.contains_key(it)).collect();
        loop {
            for subject in pending {
                payloads.declare(subject, None);
                omitted.remove(subject);
            }
            pending = payloads.schemas.dependencies();
            pending.retain(|subject| omitted.get(subject) == Some(&Omission::Unneeded));
            if pending.is_empty() {
                break;
            }
        }
        payloads.remarks.omitted = omitted.into_iter().map(|(name, why)| (name.to_owned(), why)).collect_map();
        payloads
    }

    fn topic(&mut self, (name, topic): (&'a str, &FoundTopic), sides: [Inferred<'a>; 2], sample: Option<&TopicSample>) {
        let [mut keys, mut values] = sides;
        let is_undisputed = keys.warnings.is_empty();
        for ((subject, _), version) in &keys.types {
            if let Some((_, current)) = self.schemas.current(subject).filter(|(_, current)| current != version) {
                keys.warnings.push(format!(
                    "its keys have version {version} of `{subject}`, but another topic or a reference needs version \
                     {current}; unless `key_version` applies, generated producers give the keys other partitions"
                ));
            }
        }
        if let Some(sample) = sample {
            let is_typed = !keys.types.is_empty();
            keys.warnings.extend(sample.keys.encoding_warning().filter(|_| is_typed));
            keys.warnings.extend(sample.placement.warning());
        }
        let has_null_keys = sample.is_some_and(|sample| sample.keys.has_nulls);
        let is_keyless = has_null_keys && sample.is_some_and(|sample| lacks_keys(sample) && !topic.is_compacted());
        let is_text = is_undisputed && sample.is_some_and(|sample| sample.keys.is_text() && sample.failure.is_none());
        let plain_key = topic.key.as_deref().or(is_keyless.then_some("none")).or(is_text.then_some("string"));
        let mut fields = vec![("key", self.payload(&keys, plain_key))];
        let version = keys.types.values().next().filter(|_| keys.types.len() == 1 && sample.is_some());
        fields.extend(version.map(|version| ("key_version", Yaml::Literal((*version).into()))));
        let is_optional = has_null_keys && !keys.is_nullable && !(is_keyless && keys.types.is_empty());
        fields.extend((is_optional && !topic.is_compacted()).then(|| ("null_keys", Yaml::Literal(true.into()))));
        let is_crc32 = sample.is_some_and(|sample| sample.placement.proves_crc32());
        fields.extend(is_crc32.then(|| ("partitioner", Yaml::text("crc32"))));
        let codec = sample.filter(|sample| sample.codecs.len() == 1).and_then(|sample| sample.codecs.first());
        fields.extend(codec.map(|codec| ("compression", Yaml::text(*codec))));
        fields.push(("value", self.payload(&values, topic.value.as_deref())));
        fields.extend(values.is_unframed.then(|| ("framing", Yaml::text("none"))));
        let headers = sample.into_iter().flat_map(TopicSample::constant_headers);
        let headers: Vec<_> = headers.map(|(name, text)| (name.to_owned(), Yaml::text(text))).collect();
        fields.extend((!headers.is_empty()).then_some(("headers", Yaml::Map(headers))));
        values.warnings.extend(sample.into_iter().flat_map(TopicSample::header_warnings));
        fields.extend(strategies(&keys, &values).map(|it| ("subject_name_strategy", it)));
        self.topics.insert(name, fields.into_iter().map(|(key, value)| (key.to_owned(), value)).collect());

        let has_null_values = sample.is_some_and(|sample| sample.values.has_nulls) && !topic.is_compacted();
        let nulls = [("keys", &keys, is_optional && topic.is_compacted()), ("values", &values, has_null_values)];
        let nulls = nulls.into_iter().filter(|(_, side, has_nulls)| *has_nulls && !side.is_nullable);
        let nulls: Vec<String> = nulls
            .map(|(what, ..)| format!("it has null {what}, which generated consumers reject; give them an `on_error`"))
            .collect();
        let warnings = keys.warnings.into_iter().chain(values.warnings).chain(nulls);
        self.remarks.warnings.extend(warnings.map(|warning| (name.to_owned(), warning)));
    }

    fn payload(&mut self, inferred: &Inferred<'a>, plain: Option<&str>) -> Yaml {
        let names = inferred.types.keys().filter_map(|(subject, message)| self.declare(subject, message.as_deref()));
        let mut names: Vec<Yaml> = names.map(Yaml::Text).collect();
        match names.len() {
            0 => Yaml::text(plain.unwrap_or("bytes")),
            1 => names.remove(0),
            _ => Yaml::List(names),
        }
    }

    fn declare(&mut self, subject: &'a str, message: Option<&str>) -> Option<String> {
        if self.skipped.contains_key(subject) {
            return None;
        }
        self.schemas.declare(subject, message).map_err(|why| self.skipped.insert(subject.to_owned(), why)).ok()
    }
}

/// Whether every partition was read, and no record has a key.
fn lacks_keys(sample: &TopicSample) -> bool {
    sample.keys.is_empty() && sample.failure.is_none()
}

/// The declarations of a topic's keys and values.
fn infer<'a>(topic: &'a str, survey: &'a Survey, skipped: &BTreeMap<String, String>) -> [Inferred<'a>; 2] {
    let catalog = &survey.catalog;
    let side = |side: Side, keys: &Inferred<'a>| {
        let inferred = Evidence { catalog, topic, side, sample: survey.samples.get(topic) }.infer(keys);
        if let Some((subject, why)) = inferred.types.keys().find_map(|(subject, _)| skipped.get_key_value(*subject)) {
            let why = format!("subject `{subject}` is skipped: {why}; register a corrected version, and import again");
            return Inferred::bytes(side, &why);
        }
        let is_nullable = inferred.types.iter().any(|((subject, _), version)| {
            let branches = serde_json::from_str::<Vec<serde_json::Value>>(&catalog.version((subject, *version)).schema);
            branches.is_ok_and(|branches| branches.iter().any(|branch| branch == "null"))
        });
        Inferred { is_nullable, ..inferred }
    };
    let keys = side(Side::Key, &Inferred::default());
    let values = side(Side::Value, &keys);
    [keys, values]
}

/// The value of `subject_name_strategy`; `None` if both sides have the default.
fn strategies(keys: &Inferred<'_>, values: &Inferred<'_>) -> Option<Yaml> {
    let word = |side: &Inferred<'_>| match side.strategy {
        _ if side.types.is_empty() => None,
        SubjectNameStrategy::Topic => None,
        SubjectNameStrategy::Record => Some(Yaml::text("record")),
        SubjectNameStrategy::TopicRecord => Some(Yaml::text("topic_record")),
    };
    let Some(key) = word(keys) else { return word(values) };
    let value = word(values).map(|word| ("value".to_owned(), word));
    Some(Yaml::Map([("key".to_owned(), key)].into_iter().chain(value).collect()))
}
