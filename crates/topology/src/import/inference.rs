//! Infers the types of a topic's keys or values, and their subject name strategy.
//!
//! The schema ids of the sampled records decide. Without records, the names of the subjects do. If neither gives one
//! answer, the type is `bytes`, which is true of any record, and a warning says why.

use std::collections::{BTreeMap, BTreeSet};

use schema::compatibility::{self, Level, Older, Policy};
use schema::internal::CollectMap as _;
use schema::protobuf::{self, Kind, MessageDescriptor};
use schema::{Document, Format};

use super::catalog::{Catalog, VersionKey, record_name};
use super::sample::{TopicSample, WriterSchema};
use crate::internal::ir::{Side, SubjectNameStrategy, subject_context};

/// The strategies, most specific first.
const STRATEGIES: [SubjectNameStrategy; 3] =
    [SubjectNameStrategy::Topic, SubjectNameStrategy::TopicRecord, SubjectNameStrategy::Record];

/// A subject, and for Protobuf one of its messages.
pub(super) type RecordType<'a> = (&'a str, Option<String>);

/// The declaration of a topic's keys or values.
#[derive(Default)]
pub(super) struct Inferred<'a> {
    pub(super) strategy: SubjectNameStrategy,
    /// The types, each with the version that the topic needs; empty for `bytes`.
    pub(super) types: BTreeMap<RecordType<'a>, u32>,
    pub(super) is_unframed: bool,
    /// Whether the type is a union with null.
    pub(super) is_nullable: bool,
    pub(super) warnings: Vec<String>,
}

/// One side of a topic, and what is known about it.
pub(super) struct Evidence<'a> {
    pub(super) catalog: &'a Catalog,
    pub(super) topic: &'a str,
    pub(super) side: Side,
    /// `None` if the import reads no cluster.
    pub(super) sample: Option<&'a TopicSample>,
}

/// A schema of the sampled records.
struct Written<'a> {
    key: VersionKey<'a>,
    document: Document,
    record: Option<String>,
    times: [i64; 2],
}

impl Inferred<'_> {
    /// No type, with a warning that has the reason and the remedy.
    pub(super) fn bytes(side: Side, why: &str) -> Self {
        Self { warnings: vec![format!("`{}` is `bytes`, because {why}", side.as_str())], ..Self::default() }
    }
}

impl<'a> Evidence<'a> {
    /// Infers the declaration. `keys` is that of the topic's keys, whose subjects are not those of its values.
    pub(super) fn infer(&self, keys: &Inferred<'a>) -> Inferred<'a> {
        let mut named = self.topic_record_types();
        named.retain(|(subject, _), _| keys.types.keys().all(|(known, _)| known != subject));
        let inferred = match self.sample {
            Some(sample) if !sample.side(self.side).is_empty() => self.by_records(sample, named),
            _ => self.by_names(named),
        };
        inferred.unwrap_or_else(|why| Inferred::bytes(self.side, &why))
    }

    fn by_records(
        &self,
        sample: &'a TopicSample,
        named: BTreeMap<RecordType<'a>, u32>,
    ) -> Result<Inferred<'a>, String> {
        let seen = sample.side(self.side);
        let side = self.side.as_str();
        let own = self.topic_subjects().into_iter().next();
        // Among binary keys, some start like the wire format by chance.
        if seen.certainly_framed == 0 && seen.unframed.is_some() && own.is_none() && named.is_empty() {
            return Ok(Inferred::default());
        }
        let remedy = "declare a schema only if the consumers may reject such records";
        if let Some(unreadable) = &seen.unreadable {
            return Err(format!("a record is unreadable: the {side} at {unreadable}; {remedy}"));
        }
        if let Some(place) = &seen.unframed {
            if !seen.writers.is_empty() {
                return Err(format!(
                    "its records are mixed: some {side}s have a schema id, and the one at {place} has none; {remedy}"
                ));
            }
            let is_json = self.side == Side::Value && !seen.has_non_json;
            let json = own.filter(|key| is_json && self.catalog.version(*key).format == Format::Json);
            let (subject, version) = json.ok_or_else(|| {
                format!("no sampled {side} has a schema id, although the topic has a subject; {remedy}")
            })?;
            return Ok(Inferred {
                types: [((subject, None), version)].into(),
                is_unframed: true,
                ..Inferred::default()
            });
        }
        let written = seen.writers.iter().map(|(writer, times)| self.written(writer, *times));
        let mut inferred = self.of_schemas(written.collect::<Result<Vec<_>, _>>()?)?;
        match inferred.strategy {
            // Unless the keys have their type, a subject may be theirs.
            SubjectNameStrategy::TopicRecord => {
                inferred.types.extend(named.into_iter().filter(|((subject, _), _)| !self.has_keys_of(sample, subject)));
            }
            SubjectNameStrategy::Record if sample.is_partial && self.side == Side::Value => {
                inferred
                    .warnings
                    .push("`value` has the types in a sample of its records; add any rarer ones".to_owned());
            }
            _ => {}
        }
        if self.side == Side::Key && seen.has_header_ids {
            inferred.warnings.push(
                "its keys have their schema id in a header; generated services read them, but write the id as a \
                 prefix, which gives a key other bytes and another partition, so do not produce to it with both"
                    .to_owned(),
            );
        }
        Ok(inferred)
    }

    fn has_keys_of(&self, sample: &TopicSample, subject: &str) -> bool {
        let mut ids = sample.keys.writers.keys().map(|it| self.catalog.version((&it.subject, it.version)).id);
        ids.any(|id| self.catalog.with_id(subject, id).is_some())
    }

    fn written(&self, writer: &'a WriterSchema, times: [i64; 2]) -> Result<Written<'a>, String> {
        let key = (writer.subject.as_str(), writer.version);
        let document = self.catalog.document(key)?;
        Ok(Written { key, record: record_name(&document, &writer.indexes), document, times })
    }

    /// Finds the strategy under which all these schemas are registered.
    fn of_schemas(&self, written: Vec<Written<'a>>) -> Result<Inferred<'a>, String> {
        let registered = |strategy: SubjectNameStrategy| {
            let keys: Option<Vec<_>> = written.iter().map(|one| self.registration(one, strategy)).collect();
            let context = subject_context(written[0].key.0).0;
            Some((strategy, keys.filter(|keys| keys.iter().all(|key| subject_context(key.0).0 == context))?))
        };
        let (strategy, keys) = STRATEGIES.into_iter().find_map(registered).ok_or_else(|| self.no_strategy(&written))?;
        let mut by_type: BTreeMap<RecordType<'a>, Vec<Written<'a>>> = BTreeMap::new();
        for (one, key) in written.into_iter().zip(keys) {
            let message = one.record.clone().filter(|_| one.document.format() == Format::Protobuf);
            by_type.entry((key.0, message)).or_default().push(Written { key, ..one });
        }
        let mut inferred = Inferred { strategy, ..Inferred::default() };
        for (record_type, mut written) in by_type {
            written.sort_by_key(|one| (one.times[1], one.key.1));
            let version = match self.side {
                Side::Key => self.key_version(&written, &mut inferred.warnings)?,
                Side::Value => self.catalog.latest(record_type.0).expect("a registration has a live subject").1,
            };
            for one in written.iter().filter(|one| one.key.1 != version) {
                inferred.warnings.extend(self.check_evolution(one, version)?);
            }
            inferred.types.insert(record_type, version);
        }
        Ok(inferred)
    }

    /// The version of a schema in the subject that a strategy gives it.
    fn registration(&self, written: &Written<'a>, strategy: SubjectNameStrategy) -> Option<VersionKey<'a>> {
        let subject = match strategy {
            SubjectNameStrategy::Topic => format!("{}-{}", self.topic, self.side.as_str()),
            SubjectNameStrategy::TopicRecord => format!("{}-{}", self.topic, written.record.as_ref()?),
            SubjectNameStrategy::Record => written.record.clone()?,
        };
        let subject = format!("{}{subject}", subject_context(written.key.0).0);
        self.catalog.latest(&subject)?;
        self.catalog.with_id(&subject, self.catalog.version(written.key).id)
    }

    fn no_strategy(&self, written: &[Written<'a>]) -> String {
        let subjects = written.iter().map(|one| {
            let (subject, _) = STRATEGIES.into_iter().find_map(|it| self.registration(one, it)).unwrap_or(one.key);
            format!("`{subject}`{}", if self.catalog.latest(subject).is_none() { " (deleted)" } else { "" })
        });
        let subjects = Vec::from_iter(subjects.collect::<BTreeSet<_>>()).join(", ");
        format!(
            "its records have the schemas of {subjects}, which no single subject name strategy gives this topic; if \
             you declare a schema, `apply` registers it for the topic"
        )
    }

    /// The version with which producers now write keys. `written` is sorted by its latest timestamps.
    fn key_version(&self, written: &[Written<'a>], warnings: &mut Vec<String>) -> Result<u32, String> {
        let (newest, earlier) = written.split_last().expect("a type comes from a record");
        let (subject, version) = newest.key;
        if self.catalog.version(newest.key).is_deleted {
            return Err(format!(
                "its keys have version {version} of `{subject}`, which was deleted; register that schema again"
            ));
        }
        if let Some(previous) = earlier.last() {
            let mixed =
                format!("its keys are mixed: they have versions {} and {version} of `{subject}`", previous.key.1);
            if previous.times[1] > newest.times[0] {
                return Err(format!("{mixed} at the same time; declare the schema, and choose a `key_version`"));
            }
            warnings.push(format!("{mixed}, so a key may be in two partitions; the manifest has version {version}, as the newest records do"));
        }
        Ok(version)
    }

    /// Checks that the declared version of a subject is an evolution of one that records have. Returns a warning if it
    /// is the same type, but cannot read them.
    fn check_evolution(&self, written: &Written<'a>, declared: u32) -> Result<Option<String>, String> {
        let (subject, version) = written.key;
        // A version that cannot be parsed is reported when it is declared.
        let Ok(reader) = self.catalog.document((subject, declared)) else { return Ok(None) };
        let older = [Older { version, document: &written.document }];
        let is_readable = match (&reader, &written.document) {
            (Document::Avro(_), Document::Avro(_)) => {
                compatibility::verdict(&reader, &older, Level::Backward, Policy::default()).is_compatible()
            }
            (Document::Protobuf(file), Document::Protobuf(_)) => {
                written.record.as_ref().is_some_and(|name| file.message_indexes(name).is_some())
            }
            (reader, writer) => reader.format() == writer.format(),
        };
        if is_readable {
            return Ok(None);
        }
        let what = format!("version {declared} of `{subject}` cannot read its records of version {version}");
        if reader.format() == written.document.format() && reader.record_name() == written.record {
            return Ok(Some(format!("{what}; give its consumers an `on_error`")));
        }
        Err(format!("{what}, which are of another type; register a version that reads all of them"))
    }

    fn by_names(&self, named: BTreeMap<RecordType<'a>, u32>) -> Result<Inferred<'a>, String> {
        let side = self.side.as_str();
        let is_unread = self.sample.is_some_and(|sample| sample.failure.is_some());
        let lack =
            if is_unread { "its records could not be read".to_owned() } else { format!("it has no {side}s to sample") };
        let mut warnings = Vec::new();
        let subjects = self.topic_subjects();
        if let [(one, _), (other, _), ..] = subjects[..]
            && !subject_context(one).0.is_empty()
        {
            return Err(format!("both `{one}` and `{other}` exist, and {lack}; declare the schema of one of them"));
        }
        let Some(key @ (subject, version)) = subjects.first().copied() else {
            if named.len() > 1 && self.catalog.latest(&format!("{}-key", self.topic)).is_none() {
                warnings.push(format!(
                    "`value` has the types of all its subjects, because {lack}; check whether one is the key"
                ));
            }
            return Ok(Inferred {
                strategy: SubjectNameStrategy::TopicRecord,
                types: named,
                warnings,
                ..Inferred::default()
            });
        };
        if let Some((other, _)) = named.keys().next() {
            warnings.push(format!("`value` is the schema of `{subject}`, because {lack}; check whether its producers use `{other}` instead"));
        }
        if self.side == Side::Key && self.catalog.subjects[subject].versions.len() > 1 {
            let why = format!("`{subject}` has several versions, and {lack}");
            if is_unread {
                return Err(format!("{why}; declare the schema, and the `key_version` that its producers use"));
            }
            warnings.push(format!("{why}; `key_version` is the latest, so check that its producers use that one"));
        }
        let mut message = None;
        let is_protobuf = self.sample.is_some() && self.catalog.version(key).format == Format::Protobuf;
        if is_protobuf
            && let Ok(Document::Protobuf(file)) = self.catalog.document(key)
            && file.file().messages().len() != 1
        {
            let names: Vec<String> = file.file().messages().map(|it| format!("`{}`", it.full_name())).collect();
            let why = format!("`{subject}` has {} messages ({}), and {lack}", names.len(), names.join(", "));
            let outermost = outermost(&file).filter(|_| !is_unread);
            let outermost =
                outermost.ok_or_else(|| format!("{why}; declare the schema, and select the message with `type`"))?;
            warnings.push(format!(
                "{why}; `{side}` is `{outermost}`, which contains the others; if that is wrong, set the schema's `type`"
            ));
            message = Some(outermost);
        }
        Ok(Inferred { types: [((subject, message), version)].into(), warnings, ..Inferred::default() })
    }

    /// The latest version of the subject that the topic name strategy gives, in each context that has it.
    fn topic_subjects(&self) -> Vec<VersionKey<'a>> {
        let names = self.catalog.contexts().map(|context| format!("{context}{}-{}", self.topic, self.side.as_str()));
        names.filter_map(|name| self.catalog.latest(&name)).collect()
    }

    /// The types whose subjects follow the topic-record name strategy, in the context of the records. Their names do
    /// not tell keys from values, so they count as values.
    fn topic_record_types(&self) -> BTreeMap<RecordType<'a>, u32> {
        let writer = self.sample.and_then(|sample| sample.values.writers.keys().next());
        let context = writer.map_or("", |writer| subject_context(&writer.subject).0);
        let named = self.catalog.named_after(context, self.topic).into_iter().filter(|_| self.side == Side::Value);
        let types =
            named.filter(|(name, record)| !matches!(*record, "key" | "value") && self.catalog.defines(name, record));
        let types = types.filter_map(|(name, record)| {
            let latest = self.catalog.latest(name)?;
            let message = (self.catalog.version(latest).format == Format::Protobuf).then(|| record.to_owned());
            Some(((name, message), latest.1))
        });
        types.collect_map()
    }
}

/// The only top-level message of a file that is not the type of a field in another message.
fn outermost(document: &protobuf::Document) -> Option<String> {
    let mut candidates: BTreeSet<String> = document.file().messages().map(|it| it.full_name().to_owned()).collect();
    let mut work: Vec<MessageDescriptor> = document.file().messages().collect();
    while let Some(message) = work.pop() {
        work.extend(message.child_messages());
        for field in message.fields() {
            if let Kind::Message(inner) = field.kind()
                && inner != message
            {
                candidates.remove(inner.full_name());
            }
        }
    }
    candidates.pop_first().filter(|_| candidates.is_empty())
}
