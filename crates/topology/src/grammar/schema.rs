//! The keys of `schemas`.

use schema::Format;
use schema::compatibility::{Level, Policy};

use super::environment::ONLY_IN;
use super::{ALLOW, DOC, Key, MapKey, Shape, Symbol, TEXT_MAP, TEXTS, Type, key, word};
use crate::internal::ir::{JsonTypeStyle, Mode, ProtobufForm, RuleKind, RuleMode};

const COMPATIBILITY: Key =
    key("compatibility", word::<Level>(), "The compatibility level of its subjects. Default: the registry's.");
const POLICY: Key =
    key("policy", word::<Policy>(), "How JSON Schemas are checked for compatibility. Default: the registry's.");
const GROUP: Key =
    key("compatibility_group", Type::Text, "A `metadata` property. Only versions that agree in it are compared.");
const MODE: Key = key("mode", word::<Mode>(), "The mode of its subjects. Default: unchanged.");
const NORMALIZE: Key =
    key("normalize", Type::Flag, "Whether schemas that differ only in notation count as one version.");
const METADATA_KEY: Key = key("metadata", Type::Mapping(&METADATA), "Metadata that is stored with the schema.");
const RULES_KEY: Key = key("rules", Type::Mapping(&RULES), "Data contract rules that are stored with the schema.");

pub(crate) const SCHEMA: Shape = Shape {
    noun: "schema",
    keys: &[
        key("file", Type::Path, "The schema file, relative to this file. Required."),
        key("format", word::<Format>(), "The schema format. Default: derived from the file extension."),
        key("type", Type::Text, "The full name of one of several types in an Avro or Protobuf file."),
        key("message", Type::Text, "For Protobuf, a synonym of `type`."),
        key(
            "references",
            Type::Map(MapKey::Text, &Type::Reference(Symbol::Schema)),
            "Schema references: each name with the schema that defines it. Default: resolved automatically.",
        ),
        key("subject", Type::Text, "A subject for the schema, with or without a topic. References to it use this one."),
        key("version", Type::Integer, "Makes it an earlier version of `subject`, to which references can be pinned."),
        key("external", Type::Flag, "Whether another team manages `subject`. It is then verified, and never changed."),
        key("prefixed", Type::Flag, "Whether an external `subject` has the prefix of the environment. Default: false."),
        key("owner", Type::Text, "The team that is responsible for the schema."),
        COMPATIBILITY,
        POLICY,
        GROUP,
        MODE,
        NORMALIZE,
        METADATA_KEY,
        RULES_KEY,
        Key { doc: "The environments in which its `subject` exists. Default: all.", ..ONLY_IN },
        DOC,
        ALLOW,
    ],
    later: &[],
};

pub(crate) const SCHEMA_OVERRIDE: Shape = Shape {
    noun: "the override of schema",
    keys: &[COMPATIBILITY, POLICY, GROUP, MODE, NORMALIZE, METADATA_KEY, RULES_KEY],
    later: &[],
};

pub(crate) const METADATA: Shape = Shape {
    noun: "`metadata`",
    keys: &[
        key("tags", Type::Map(MapKey::Text, &TEXTS), "Tags, by field path."),
        key("properties", TEXT_MAP, "Names with string values."),
        key("sensitive", TEXTS, "The names of sensitive properties."),
    ],
    later: &[],
};

const RULE_LIST: Type = Type::List(&Type::Mapping(&RULE));

pub(crate) const RULES: Shape = Shape {
    noun: "`rules`",
    keys: &[
        key("migration", RULE_LIST, "Rules that convert records between schema versions."),
        key("domain", RULE_LIST, "Rules that validate or transform records."),
        key("encoding", RULE_LIST, "Rules that apply to serialized records."),
    ],
    later: &[],
};

pub(crate) const RULE: Shape = Shape {
    noun: "rule",
    keys: &[
        key("name", Type::Text, "The rule's name, which is unique in the schema. Required."),
        DOC,
        key("kind", word::<RuleKind>(), "Whether the rule checks or transforms a record. Required."),
        key("mode", word::<RuleMode>(), "When the rule runs. Required."),
        key("type", Type::Text, "The rule executor, such as `CEL`. Required."),
        key("tags", TEXTS, "The tags of the fields that the rule applies to."),
        key("params", TEXT_MAP, "Parameters for the executor."),
        key("expr", Type::Text, "The rule's expression."),
        key("on_success", Type::Text, "The action if the rule succeeds."),
        key("on_failure", Type::Text, "The action if the rule fails."),
        key("disabled", Type::Flag, "Whether the rule is skipped."),
    ],
    later: &[],
};

pub(crate) const SCHEMA_DEFAULTS: Shape = Shape {
    noun: "`defaults: schemas`",
    keys: &[
        key(
            "protobuf",
            word::<ProtobufForm>(),
            "Whether Protobuf files are registered as a serializer would, or as written. Default: `compiled`, or `source` in \
             version 1.",
        ),
        key(
            "json_types",
            word::<JsonTypeStyle>(),
            "Whether the generated types of JSON Schemas follow their defaults and tags. Default: `annotated`, or \
             `structural` in version 1.",
        ),
        key(
            "global_compatibility",
            word::<Level>(),
            "The global level of the registry, which `lint --against REV` assumes. `apply` never changes it. Default: `backward`.",
        ),
    ],
    later: &[],
};
