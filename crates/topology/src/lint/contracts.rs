//! Checks subject names, registry settings and schema validation.

use std::collections::BTreeMap;

use schema::Format;
use schema::compatibility::Level;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Cluster, Mode, Payload, RuleMode, Schema, SchemaId, Side, SubjectNameStrategy, Topic, Topology,
};
use crate::rule::Rule;
use crate::source::Location;

const SEVERAL_TYPES: Rule = Rule {
    code: "topic::one-subject-for-several",
    severity: Severity::Error,
    summary: "A topic with several schemas that uses the subject name strategy `topic`.",
    why: "That strategy gives the topic one subject, `<topic>-value`, whose versions are the evolution of one schema. \
          The registry would check the schemas against each other and reject them.",
    example: "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics: { events: { key: string, value: [order, payment] } }
producers: { checkout: { topics: [events] } }
consumers: { billing: { topics: [events] } }
",
    fix: "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics: { events: { key: string, value: [order, payment], subject_name_strategy: record } }
producers: { checkout: { topics: [events] } }
consumers: { billing: { topics: [events] } }
",
};

pub(super) const CLAIMED_TWICE: Rule = Rule {
    code: "subject::claimed-twice",
    severity: Severity::Error,
    summary: "A subject under which two different schemas would be registered.",
    why: "The versions of a subject are the evolution of one schema. Each of the two schemas would become a new \
          version and be checked against the other.",
    example: "\
schemas: { note: titled.json, memo: titled_too.json }
topics: { a: { key: string, value: [note, memo], subject_name_strategy: record } }
producers: { checkout: { topics: [a] } }
consumers: { billing: { topics: [a] } }
",
    fix: "\
schemas: { note: titled.json, page: refers.json }
topics: { a: { key: string, value: [note, page], subject_name_strategy: record } }
producers: { checkout: { topics: [a] } }
consumers: { billing: { topics: [a] } }
",
};

const VALIDATE_NOTHING: Rule = Rule {
    code: "topic::nothing-to-validate",
    severity: Severity::Error,
    summary: "`validate: true` for a topic whose keys and values have no schema.",
    why: "Broker-side validation checks that the schema id of a record belongs to the topic's subject, and a \
          primitive value has no schema id.",
    example: "\
topics: { clicks: { value: string, validate: true } }
producers: { web: { topics: [clicks] } }
consumers: { counter: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { counter: { topics: [clicks] } }
",
};

const NOT_ENFORCED: Rule = Rule {
    code: "topic::not-enforced",
    severity: Severity::Warning,
    summary: "`validate: true` in an environment whose brokers do not validate schemas.",
    why: "The embedded cluster rejects records that do not match the topic's schema. Apache Kafka does not inspect \
          records, so any client can write arbitrary bytes. Confluent Server validates them with \
          `confluent.value.schema.validation`.",
    example: "\
environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 3 } } }
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order, validate: true } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
environments: { local: { cluster: { provider: embedded } } }
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order, validate: true } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

const POINTLESS_SETTING: Rule = Rule {
    code: "schema::pointless-setting",
    severity: Severity::Warning,
    summary: "A `policy` or `compatibility_group` on a schema with compatibility level `none`, or a group that names \
              an undefined property.",
    why: "Level `none` disables compatibility checks, and all versions that lack the group's property form a single \
          group.",
    example: "\
schemas: { order: { file: schemas/order.avsc, compatibility: none, compatibility_group: major } }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
schemas:
  order:
    file: schemas/order.avsc
    compatibility: backward
    compatibility_group: major
    metadata: { properties: { major: \"1\" } }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

const UNCHECKED: Rule = Rule {
    code: "schema::unchecked-import",
    severity: Severity::Warning,
    summary: "A schema whose subject is in mode `import` and has a compatibility level.",
    why: "A registry does not check imported schemas, so the compatibility level is not enforced.",
    example: "\
schemas: { order: { file: schemas/order.avsc, compatibility: full, mode: import } }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
schemas: { order: { file: schemas/order.avsc, compatibility: full, mode: readwrite } }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

const UNKNOWN_SENSITIVE: Rule = Rule {
    code: "schema::unknown-property",
    severity: Severity::Warning,
    summary: "A name under `sensitive` that is not a metadata property.",
    why: "If the name is misspelled, the real property is not treated as sensitive and is visible to all clients.",
    example: "\
schemas: { order: { file: schemas/order.avsc, metadata: { properties: { token: x }, sensitive: [tokn] } } }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
schemas: { order: { file: schemas/order.avsc, metadata: { properties: { token: x }, sensitive: [token] } } }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

const RULE_MODE: Rule = Rule {
    code: "schema::rule-mode",
    severity: Severity::Error,
    summary: "A rule under `migration` without an upgrade or downgrade mode, or a rule elsewhere with such a mode.",
    why: "Registries reject such a rule set. Migration rules run between schema versions; all other rules run when \
          records are written or read.",
    example: "\
schemas:
  order:
    file: schemas/order.avsc
    rules: { domain: [{ name: a, kind: condition, mode: upgrade, type: CEL, expr: \"true\" }] }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
schemas:
  order:
    file: schemas/order.avsc
    rules: { domain: [{ name: a, kind: condition, mode: write, type: CEL, expr: \"true\" }] }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

const NO_RECORD_NAME: Rule = Rule {
    code: "subject::no-record-name",
    severity: Severity::Error,
    summary: "A record-based subject name strategy for an unnamed Avro root, or a JSON Schema without a `title`.",
    why: "Serializers derive the subject from the record name, which for a JSON Schema is its title.",
    example: "\
schemas: { note: untitled.json }
topics: { notes: { key: string, value: note, subject_name_strategy: record } }
producers: { web: { topics: [notes] } }
consumers: { log: { topics: [notes] } }
",
    fix: "\
schemas: { note: untitled.json }
topics: { notes: { key: string, value: note } }
producers: { web: { topics: [notes] } }
consumers: { log: { topics: [notes] } }
",
};

pub(super) const RULES: &[Rule] = &[
    SEVERAL_TYPES,
    CLAIMED_TWICE,
    NO_RECORD_NAME,
    VALIDATE_NOTHING,
    NOT_ENFORCED,
    POINTLESS_SETTING,
    UNCHECKED,
    UNKNOWN_SENSITIVE,
    RULE_MODE,
];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut claims = Claims { topology, first: BTreeMap::new(), findings };
    for topic in &topology.topics {
        for side in [Side::Key, Side::Value] {
            claims.side(topic, side);
        }
    }
    for topic in &topology.topics {
        validation(topology, topic, findings);
    }
    for schema in &topology.schemas {
        settings(schema, findings);
        rules(schema, findings);
    }
    for (id, entry) in topology.environments.iter().flat_map(|it| &it.overrides.schemas.settings) {
        let schema = Schema { settings: entry.value.clone(), ..topology[*id].clone() };
        let mut found = Vec::new();
        settings(&schema, &mut found);
        rules(&schema, &mut found);
        // A declared setting that an override disables still has an effect in the other environments.
        found.retain(|finding| finding.labels.first().is_some_and(|label| entry.location.contains(label.location)));
        findings.extend(found);
    }
}

/// Records the first schema that is registered under each subject.
struct Claims<'t, 'f> {
    topology: &'t Topology,
    first: BTreeMap<String, (SchemaId, Location)>,
    findings: &'f mut Vec<Diagnostic>,
}

impl Claims<'_, '_> {
    fn side(&mut self, topic: &Topic, side: Side) {
        let payload = topic.payload(side);
        // The messages of one Protobuf file are one registered schema; the indexes in a record select the message.
        let is_one_file = self.topology.schemas_of(payload.value).windows(2).all(|pair| {
            let [one, other] = [pair[0], pair[1]].map(|id| &self.topology[id]);
            one.format() == Format::Protobuf && one.source == other.source && one.kind != other.kind
        });
        if let (Payload::OneOf(_), SubjectNameStrategy::Topic, false) =
            (payload.value, topic.strategy(side), is_one_file)
        {
            self.findings.push(several(topic, side));
            return;
        }
        for (schema, location) in self.topology.named(topic, side) {
            match self.topology.subject_name(topic, side, schema) {
                Some(subject) => self.claim(subject, schema, location),
                None if side == Side::Value && topic.has_double_values => {}
                None => self.findings.push(no_record_name(&self.topology[schema], location)),
            }
        }
    }

    fn claim(&mut self, subject: String, schema: SchemaId, location: Location) {
        let Some((first, place)) = self.first.get(&subject) else {
            self.first.insert(subject, (schema, location));
            return;
        };
        let text = |id: SchemaId| self.topology.registered_text(id);
        if *first == schema || text(*first) == text(schema) {
            return;
        }
        let (one, other) = (&self.topology[*first].name, &self.topology[schema].name);
        self.findings.push(
            CLAIMED_TWICE
                .finding(format!(
                    "schemas `{one}` and `{other}` would be registered under the same subject, `{subject}`"
                ))
                .label(location, format!("`{other}` is registered as `{subject}`"))
                .label(*place, format!("`{one}` has the same subject"))
                .help("change the `subject_name_strategy` of one of the topics, or rename the record"),
        );
    }
}

fn several(topic: &Topic, side: Side) -> Diagnostic {
    let (name, side) = (&topic.name, side.as_str());
    let help = if side == "value" {
        "add `subject_name_strategy: record` (or `topic_record`) to the topic, or combine the schemas in a union or a \
         `oneof`"
    } else {
        "add `subject_name_strategy: { key: record }` to the topic"
    };
    let location = if side == "value" { topic.value.location } else { topic.key.location };
    SEVERAL_TYPES
        .finding(format!("topic `{name}` has several schemas but only one subject, `{name}-{side}`"))
        .label(location, "several schemas")
        .note(
            "The versions of a subject are the evolution of one schema, so the registry would check the schemas \
             against each other.",
        )
        .help(help)
}

fn no_record_name(schema: &Schema, location: Location) -> Diagnostic {
    let (label, help) = match schema.avro_root() {
        Some(_) => ("the root of this file has no name", "use the subject name strategy `topic`"),
        None => {
            ("this file has no `title`", "give the JSON Schema a `title`, or use the subject name strategy `topic`")
        }
    };
    NO_RECORD_NAME
        .finding(format!("schema `{}` has no record name to derive a subject from", schema.name))
        .label(location, "a record-based subject name strategy applies here")
        .label(schema.file.location, label)
        .help(help)
}

fn validation(topology: &Topology, topic: &Topic, findings: &mut Vec<Diagnostic>) {
    let Some(location) = topic.validate else { return };
    if [Side::Key, Side::Value].into_iter().all(|side| topology.named(topic, side).is_empty()) {
        findings.push(
            VALIDATE_NOTHING
                .finding(format!("topic `{}` has no schema to validate", topic.name))
                .label(location, "validation is enabled here")
                .label(topic.value.location, "a primitive type")
                .help("remove `validate`, or give the value a schema"),
        );
        return;
    }
    for environment in &topology.environments {
        if matches!(environment.cluster, Cluster::Embedded(_)) {
            continue;
        }
        let (name, environment_name) = (&topic.name, &environment.name);
        findings.push(
            NOT_ENFORCED
                .finding(format!("environment `{environment_name}` does not enforce the schema of topic `{name}`"))
                .label(location, "validation is enabled here")
                .label(environment.declared, "its brokers accept any bytes")
                .note("Only the embedded cluster rejects records that do not match the topic's schema.")
                .help("on Confluent Server, set `confluent.value.schema.validation` under `config` of the topic"),
        );
    }
}

fn settings(schema: &Schema, findings: &mut Vec<Diagnostic>) {
    let settings = &schema.settings;
    let name = &schema.name;
    let level = settings.compatibility.as_ref();
    if let Some(level) = level.filter(|level| level.value == Level::None) {
        let group = settings.compatibility_group.as_ref().map(|group| ("compatibility_group", group.location));
        let policy = settings.policy.as_ref().filter(|_| schema.format() == Format::Json);
        let policy = policy.map(|policy| ("policy", policy.location));
        for (key, location) in [group, policy].into_iter().flatten() {
            findings.push(
                POINTLESS_SETTING
                    .finding(format!("`{key}` of schema `{name}` has no effect"))
                    .label(location, "this configures compatibility checks")
                    .label(level.location, "but checks are disabled here")
                    .help("remove the key, or choose a compatibility level"),
            );
        }
    } else if let Some(group) = &settings.compatibility_group {
        let has =
            settings.metadata.as_ref().is_some_and(|metadata| metadata.value.properties.contains_key(&group.value));
        if !has {
            findings.push(
                POINTLESS_SETTING
                    .finding(format!("schema `{name}` has no property `{}` to group its versions by", group.value))
                    .label(group.location, "no such property in its `metadata`")
                    .note("All versions that lack the property form a single group, so the setting has no effect.")
                    .help(format!("add `metadata: {{ properties: {{ {}: \"1\" }} }}`", group.value)),
            );
        }
    }
    if let (Some(mode), Some(level)) = (settings.mode.as_ref().filter(|mode| mode.value == Mode::Import), level) {
        findings.push(
            UNCHECKED
                .finding(format!("the compatibility level of schema `{name}` is not enforced"))
                .label(mode.location, "a registry accepts any schema in this mode")
                .label(level.location, "this level is ignored")
                .help("write `mode: readwrite` when the import is complete"),
        );
    }
    if let Some(metadata) = &settings.metadata {
        let properties = &metadata.value.properties;
        for unknown in metadata.value.sensitive.iter().filter(|name| !properties.contains_key(*name)) {
            findings.push(
                UNKNOWN_SENSITIVE
                    .finding(format!("`sensitive` of schema `{name}` lists `{unknown}`, which is not a property"))
                    .label(metadata.location, "in this metadata")
                    .help("use a name that is declared under `properties`"),
            );
        }
    }
}

fn rules(schema: &Schema, findings: &mut Vec<Diagnostic>) {
    let Some(rules) = &schema.settings.rules else { return };
    let is_migration =
        |mode: &Option<RuleMode>| matches!(mode, Some(RuleMode::Upgrade | RuleMode::Downgrade | RuleMode::UpDown));
    let migration = rules.value.migration_rules.iter().map(|rule| (rule, true));
    let others = rules.value.domain_rules.iter().chain(&rules.value.encoding_rules).map(|rule| (rule, false));
    for (rule, wanted) in migration.chain(others) {
        if is_migration(&rule.mode) == wanted {
            continue;
        }
        let help = if wanted {
            "write `mode: upgrade`, `downgrade` or `updown`, or move the rule to `domain`"
        } else {
            "write `mode: write`, `read` or `writeread`, or move the rule to `migration`"
        };
        findings.push(
            RULE_MODE
                .finding(format!(
                    "rule `{}` of schema `{}` has a mode in which it never runs",
                    rule.name.as_deref().unwrap_or_default(),
                    schema.name
                ))
                .label(rules.location, "in these rules")
                .note(
                    "Migration rules run between schema versions; all other rules run when records are written or \
                     read.",
                )
                .help(help),
        );
    }
}
