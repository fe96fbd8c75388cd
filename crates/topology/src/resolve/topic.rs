//! Resolves topics and their defaults.

mod headers;
mod implied;
mod key_version;
mod payload;
mod traffic;

use indexmap::IndexMap;

use super::contract::Contracts;
use super::declared::Declared;
use super::fields::{Field, Fields, Shortened, name};
use super::presence::OnlyIn;
use super::section::Section;
use super::tables::{self, ImpliedTopic, TableSources};
use super::unit::{self, UnitError};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::topic::{TOPIC, TOPIC_DEFAULTS};
use crate::grammar::word::{Cleanup, Word};
use crate::internal::ir::{Choice, Layer, Payload, Replicas, Side, Topic, TopicId, TopicSettings, Traffic};
use crate::name::TopicName;
use crate::source::{Location, Spanned};
use crate::syntax::{Kind, Value};

pub(super) use key_version::key_version;
pub(super) use payload::Payloads;
use payload::{strategies, unframed, validate};

/// Kafka stores the partition count as an `int32`, and the replication factor as an `int16`.
const MAX_PARTITIONS: u32 = i32::MAX.unsigned_abs();
const MAX_REPLICAS: u32 = i16::MAX.unsigned_abs() as u32;

type Config = IndexMap<String, Spanned<String>>;

/// The keys that an external topic cannot have, because only its owner can set them.
const OWNER_KEYS: [&str; 5] = ["was", "validate", "protected", "replication_factor", "retention"];

pub(super) struct Topics<'t> {
    pub(super) list: Vec<Topic>,
    /// The settings that each topic declares itself.
    pub(super) settings: Vec<TopicSettings>,
    pub(super) declared: Declared<'t, TopicId>,
    pub(super) only_in: OnlyIn<'t, TopicId>,
}

pub(super) fn defaults(defaults: Option<&Fields<'_>>, findings: &mut Findings) -> TopicSettings {
    let field = defaults.and_then(|fields| fields.get("topics"));
    let fields = field.and_then(|field| Fields::read(&TOPIC_DEFAULTS, None, field.key, field.value, findings));
    fields.map_or_default(|fields| settings(&fields, findings))
}

/// Reads `topics`, and adds those that tables imply. `fallback` replaces a key or value type that has an error.
pub(super) fn resolve<'t>(
    (section, sources): (&Section<'t>, &'t TableSources<'t>),
    (defaults, fallback): (&TopicSettings, Option<Payload>),
    contracts: &Contracts<'t>,
    choices: &mut Vec<Choice>,
    findings: &mut Findings,
) -> Topics<'t> {
    let count = section.entries.len();
    let mut found = Topics {
        list: Vec::with_capacity(count),
        settings: Vec::with_capacity(count),
        declared: section.declarations(),
        only_in: Vec::new(),
    };
    let mut implied: IndexMap<&str, &ImpliedTopic<'t>> =
        tables::topics(sources).map(|it| (it.name.as_str(), it)).collect();
    let mut entries = Vec::with_capacity(count);
    for entry in &section.entries {
        found.declared.declare(entry.key, None);
        let name = name("topic", entry.key.text(), entry.key.location(), findings);
        let implied = implied.shift_remove(entry.key.text());
        entries
            .extend(Fields::of_named(&TOPIC, entry.key, entry.value, findings).map(|fields| (name, fields, implied)));
    }
    for (name, topic) in implied {
        entries.push((Some(topic.name.clone()), Fields::implied(&TOPIC, name, topic.location), Some(topic)));
    }
    for (name, fields, implied) in entries {
        let resolved = topic((name, fields, implied), &mut Payloads { contracts, choices }, fallback, findings);
        let Some((mut topic, mut own)) = resolved else { continue };
        let id = TopicId(found.list.len());
        found.declared.declare_at(fields.subject.name.unwrap_or_default(), fields.place, Some(id));
        if let Some(implied) = implied {
            implied.complete((&mut topic, &mut own), &fields, contracts);
        }
        own.key_version = key_version(&fields, &topic, findings);
        super::contract::double::apply(&mut topic, &contracts.schemas, findings);
        topic.unframed_keys = match fields.get("key_framing") {
            Some(field) => unframed(&field, findings),
            None => implied.and_then(|implied| implied.unframed(topic.key.value, contracts)),
        };
        let only_in = fields.get("environments").or_else(|| implied?.connector.get("environments"));
        found.only_in.extend(only_in.map(|field| (id, field)));
        topic.configure(&[(Layer::Defaults, defaults), (Layer::Declaration, &own)]);
        found.list.push(topic);
        found.settings.push(own);
    }
    found
}

/// Reads one topic. Returns the topic with built-in defaults, and the settings that it declares.
fn topic<'t>(
    (name, fields, implied): (Option<TopicName>, Fields<'t>, Option<&ImpliedTopic<'t>>),
    payloads: &mut Payloads<'_, 't>,
    fallback: Option<Payload>,
    findings: &mut Findings,
) -> Option<(Topic, TopicSettings)> {
    let declared = fields.place;
    let key = match (fields.get("key"), implied) {
        (Some(field), _) => payloads.read(&field, findings),
        (None, Some(implied)) => Some(implied.payload(Side::Key, payloads.contracts)),
        (None, None) => Some(Spanned::new(Payload::Nothing, declared)),
    };
    let external = fields.get("external").and_then(|field| field.flag(findings)?.then(|| field.key.location()));
    let help = match external {
        Some(_) => "run `topology schema pull` to fetch its types from a registry, or add `value: bytes`",
        None => "add `value: SCHEMA`",
    };
    let value = match implied.filter(|_| fields.get("value").is_none()) {
        Some(implied) => Some(implied.payload(Side::Value, payloads.contracts)),
        None => fields
            .require_with_help("value", || help.to_owned(), findings)
            .and_then(|field| payloads.read(&field, findings)),
    };
    let [key_strategy, value_strategy] = strategies(&fields, declared, findings);
    if external.is_none() && fields.subject.name == Some(Topic::OWNERSHIP_RECORDS) {
        findings.push(reserved_name(declared));
    }
    let own = own_settings(&fields, external, None, findings);
    let doc = fields.get("doc").and_then(|field| field.prose(findings));
    let owner = fields.get("owner").and_then(|field| owner(&field, findings));
    let was = fields.get("was").and_then(|field| field.name("topic", findings));
    let [key, value] = [key, value].map(|payload| payload.or_else(|| Some(Spanned::new(fallback?, declared))));
    let topic = Topic {
        name: name?,
        is_prefixed: false,
        exists: true,
        declared,
        doc,
        owner,
        external,
        was,
        key: key?,
        value: value?,
        key_strategy,
        value_strategy,
        unframed: fields.get("framing").and_then(|field| unframed(&field, findings)),
        unframed_keys: None,
        has_double_values: false,
        key_version: None,
        null_keys: fields.get("null_keys").and_then(|field| field.flag(findings)?.then(|| field.key.location())),
        headers: headers::resolve(fields.get("headers"), findings),
        partitioner: fields.get("partitioner").and_then(|field| field.word(findings)),
        compression: fields.get("compression").and_then(|field| field.word(findings)).map(|codec| codec.value),
        validate: fields.get("validate").and_then(|field| validate(&field, findings)),
        protected: false,
        tombstones: false,
        partitions: Spanned::new(Topic::PARTITIONS, declared),
        replication_factor: Spanned::new(Topic::REPLICATION_FACTOR, declared),
        config: Config::new(),
        traffic: None,
    };
    Some((topic, own))
}

/// Reads the settings of a topic or of its override. `external` is the location of the topic's `external: true`, if
/// any. `base` is the declared traffic, from which an override inherits omitted keys.
pub(super) fn own_settings(
    fields: &Fields<'_>,
    external: Option<Location>,
    base: Option<&Traffic>,
    findings: &mut Findings,
) -> TopicSettings {
    let protected =
        fields.get("protected").and_then(|field| Some(Spanned::new(field.flag(findings)?, field.location())));
    let name = fields.subject.name.unwrap_or_default();
    let traffic = fields.get("traffic").and_then(|field| traffic::resolve(name, &field, base, findings));
    let own = TopicSettings { protected, traffic, ..settings(fields, findings) };
    if let Some(external) = external {
        let keys = OWNER_KEYS.iter().filter_map(|key| fields.get(key));
        let config = fields.get("config").and_then(|field| field.named_entries(findings)).unwrap_or_default();
        let config = config.into_iter().filter(|entry| !Topic::CLIENT_CONFIG.contains(&entry.key_name()));
        keys.chain(config).for_each(|field| findings.push(owner_only_key(name, &field, external)));
    }
    own
}

fn reserved_name(declared: Location) -> Diagnostic {
    let message =
        format!("topic `{}` holds the ownership records, and no manifest manages it", Topic::OWNERSHIP_RECORDS);
    Diagnostic::warning("topic::reserved-name", message)
        .label(declared, "its settings are not applied")
        .note("Other settings could delete the records of every manifest on the cluster.")
        .help("declare it with `external: true` and `cleanup: compact` to read it, or use `access.acls` to give access to it")
}

fn owner_only_key(topic: &str, field: &Field<'_>, external: Location) -> Diagnostic {
    let message = format!("`{}` does not apply to the external topic `{}`", field.key_name(), Shortened(topic));
    Diagnostic::error("topic::external-setting", message)
        .label(field.key.location(), "only the topic's owner sets this")
        .label(external, "the topic is external")
        .note(
            "An external topic is never changed. It declares only what its clients rely on: `partitions`, `cleanup` and \
             `max.message.bytes`.",
        )
        .help("remove the key")
}

/// Reads the settings that both a topic and `defaults` can have.
fn settings(fields: &Fields<'_>, findings: &mut Findings) -> TopicSettings {
    TopicSettings {
        partitions: fields.get("partitions").and_then(|field| field.count(MAX_PARTITIONS, findings)),
        replication_factor: fields.get("replication_factor").and_then(|field| replicas(&field, findings)),
        config: config(fields, findings),
        ..TopicSettings::default()
    }
}

fn replicas(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Replicas>> {
    if matches!(field.value.kind(), Kind::Scalar(scalar) if scalar.is_plain && scalar.text == "-1") {
        return Some(Spanned::new(Replicas::ClusterDefault, field.location()));
    }
    field.count(MAX_REPLICAS, findings).map(|count| Spanned::new(Replicas::Count(count.value), count.location))
}

pub(super) fn owner(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    let text = field.text("the name of a producer or team", findings)?;
    Some(Spanned::new(text.value.to_owned(), text.location))
}

/// `config`, with `retention` and `cleanup` under their Kafka names.
fn config(fields: &Fields<'_>, findings: &mut Findings) -> Config {
    let mut config = Config::new();
    let mut written: Vec<Field<'_>> = Vec::new();
    if let Some(field) = fields.get("config") {
        for entry in field.named_entries(findings).unwrap_or_default() {
            if let Some(value) = setting(&entry, findings) {
                config.insert(entry.key.text().to_owned(), value);
                written.push(entry);
            }
        }
    }
    let retention = fields.get("retention");
    let cleanup = fields.get("cleanup");
    for (field, key) in [(retention, "retention.ms"), (cleanup, "cleanup.policy")] {
        let Some(field) = field else { continue };
        if let Some(other) = written.iter().find(|entry| entry.key.text() == key) {
            findings.push(duplicate_setting(&field, other));
            continue;
        }
        let value = if key == "retention.ms" { retention_ms(&field, findings) } else { policy(&field, findings) };
        if let Some(value) = value {
            config.insert(key.to_owned(), value);
        }
    }
    config
}

fn duplicate_setting(field: &Field<'_>, other: &Field<'_>) -> Diagnostic {
    let message = format!(
        "`{}` and `config: {{ {} }}` of {} are the same setting",
        field.key_name(),
        other.key_name(),
        field.subject
    );
    Diagnostic::error("topic::setting-twice", message)
        .label(field.key.location(), "set here")
        .label(other.key.location(), "and here")
        .help("keep one of the two")
}

/// Reads one entry of `config`. Durations and sizes are converted for the settings that Kafka measures in milliseconds
/// or bytes.
fn setting(entry: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    let text = match entry.value.kind() {
        Kind::Sequence(items) => {
            let scalars: Option<Vec<_>> = items.iter().map(scalar_text).collect();
            let Some(scalars) = scalars else {
                return entry.mismatch("a number, a string, or a list of them", findings);
            };
            let text = scalars.join(",");
            entry.has_no_variable(&text, findings).then_some(text)?
        }
        _ => entry.text("a number, a string, or a list of them", findings)?.value.to_owned(),
    };
    let converted = match entry.key.text().rsplit_once('.') {
        Some((_, "ms")) => {
            unit::duration(&text).ok().map(|duration| duration.as_millis().to_string()).or_else(|| unit::whole(&text))
        }
        Some((_, "bytes")) => unit::bytes(&text).ok().map(|bytes| bytes.to_string()).or_else(|| unit::whole(&text)),
        Some((_, "replicas" | "messages" | "level")) => unit::whole(&text),
        _ => None,
    };
    Some(Spanned::new(converted.unwrap_or(text), entry.location()))
}

fn scalar_text(value: Value<'_>) -> Option<String> {
    match value.kind() {
        Kind::Scalar(scalar) => Some(scalar.text.to_string()),
        _ => None,
    }
}

pub(super) fn retention_ms(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    let text = field.text("a duration such as `7d`", findings)?;
    if text.value == "forever" {
        return Some(Spanned::new("-1".to_owned(), text.location));
    }
    match unit::duration(text.value) {
        Ok(duration) => Some(Spanned::new(duration.as_millis().to_string(), text.location)),
        Err(error) => {
            findings
                .push(no_duration(field, text.value, &error).help("write a value such as `7d`, `12h` or `forever`"));
            None
        }
    }
}

/// The finding for a value that is not a duration, without help.
pub(super) fn no_duration(field: &Field<'_>, text: &str, error: &UnitError) -> Diagnostic {
    let message = format!("`{}` of {} is `{}`, which {error}", field.key_name(), field.subject, Shortened(text));
    field.point(Diagnostic::error("manifest::unit", message), "not a duration").note(
        "A duration is a number and a unit (`ms`, `s`, `m`, `h`, `d` or `w`), or a sequence of them such as `1h30m`.",
    )
}

fn policy(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    let words = field.one_or_many();
    if words.is_empty() {
        return field.mismatch(Cleanup::NOUN, findings);
    }
    let policies: Vec<_> = words.iter().map(|word| word.word::<Cleanup>(findings)).collect();
    let text = |policy: Cleanup| if policy == Cleanup::Compact { "compact" } else { "delete" };
    let mut texts = Vec::new();
    for policy in policies {
        let text = text(policy?.value);
        if !texts.contains(&text) {
            texts.push(text);
        }
    }
    texts.sort_unstable();
    Some(Spanned::new(texts.join(","), field.location()))
}
