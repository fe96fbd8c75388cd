//! The keys of the manifest, with their types and descriptions.
//!
//! The resolver accepts exactly these keys, and the JSON Schema and the language server are derived from them, so the three
//! cannot disagree. Types describe only the form of a value; the resolver checks the rest.
//!
//! [`MANIFEST`] is the root. The submodules define one section each.

pub(crate) mod access;
pub(crate) mod connector;
pub(crate) mod delegation;
pub(crate) mod environment;
pub(crate) mod internal;
pub(crate) mod kubernetes;
pub(crate) mod package;
pub(crate) mod policy;
pub(crate) mod schema;
pub(crate) mod service;
pub(crate) mod stage;
pub(crate) mod test;
pub(crate) mod topic;
pub(crate) mod version;
pub(crate) mod word;
pub(crate) mod workload;

use crate::alias;
use word::Word;

/// The keys that a kind of mapping may have.
#[derive(Debug)]
pub struct Shape {
    /// The noun that messages use for the mapping, such as `topic` in ``topic `orders` ``.
    pub noun: &'static str,
    /// Its keys.
    pub keys: &'static [Key],
    /// Keys that are reserved for a later version.
    pub later: &'static [&'static str],
}

/// A key of a mapping.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// Its name.
    pub name: &'static str,
    /// The type of its value.
    pub value: Type,
    /// Its description, in Markdown.
    pub doc: &'static str,
}

/// The form of a value.
#[derive(Clone, Copy, Debug)]
pub enum Type {
    /// Any YAML value.
    Any,
    /// Any scalar except `null`.
    Text,
    /// The path of a file, relative to the file that contains it.
    Path,
    /// A Rust expression.
    Expression,
    /// A duration, such as `1h30m`.
    Duration,
    /// An integer.
    Integer,
    /// A number, which may have a fraction.
    Number,
    /// `true` or `false`.
    Flag,
    /// One of the words that the function returns.
    Word(fn() -> Vec<&'static str>),
    /// The name of something that is declared elsewhere.
    Reference(Symbol),
    /// A list of values of one type.
    List(&'static Type),
    /// A mapping with fixed keys. `null` is an empty mapping.
    Mapping(&'static Shape),
    /// A mapping whose keys the user chooses. `null` is an empty mapping.
    Map(MapKey, &'static Type),
    /// A value of any of these types.
    Either(&'static [Type]),
}

/// What the keys of a [`Type::Map`] are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MapKey {
    /// Any string.
    Text,
    /// Each key declares a name.
    Declaration(Symbol),
    /// Each key refers to a name that is declared elsewhere.
    Reference(Symbol),
    /// A field of the type that the stage's `into` names.
    Field,
    /// A Kafka topic configuration key; see [`topic_configs`].
    TopicConfig,
    /// A lint code.
    LintCode,
}

/// A kind of name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Symbol {
    /// An environment. Several files may have an entry for the same environment.
    Environment,
    /// A schema.
    Schema,
    /// A topic.
    Topic,
    /// A producer, consumer, processor or aggregate.
    Service,
    /// A stage. Its name is visible only in its processor.
    Stage,
    /// A policy.
    Policy,
    /// A connector.
    Connector,
}

impl Shape {
    /// The names of its keys.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.keys.iter().map(|key| key.name)
    }

    /// The key with this name, or with this old name.
    pub fn key(&self, name: &str) -> Option<&'static Key> {
        let name = alias::current_key(self.noun, name);
        self.keys.iter().find(|key| key.name == name)
    }

    /// The old key names that are still accepted, each with the current key.
    pub fn aliases(&self) -> impl Iterator<Item = (&'static str, &'static Key)> {
        alias::old_keys(self.noun).filter_map(|old| Some((old, self.key(old)?)))
    }
}

impl Type {
    /// The alternatives of a [`Type::Either`]. Any other type is its own only alternative.
    pub(crate) fn alternatives(self) -> Vec<Self> {
        match self {
            Self::Either(types) => types.iter().copied().flat_map(Self::alternatives).collect(),
            single => vec![single],
        }
    }

    /// The type of the value under `key`, or the type of a list item if `key` is `None`.
    pub(crate) fn child(self, key: Option<&str>) -> Option<Self> {
        match (self, key) {
            (Self::List(inner), None) | (Self::Map(_, inner), Some(_)) => Some(*inner),
            (Self::Mapping(shape), Some(key)) => shape.key(key).map(|key| key.value),
            _ => None,
        }
    }
}

impl Symbol {
    /// The noun for this kind of name in messages.
    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::Environment => "environment",
            Self::Schema => "schema",
            Self::Topic => "topic",
            Self::Service => "service",
            Self::Stage => "stage",
            Self::Policy => "policy",
            Self::Connector => "connector",
        }
    }
}

/// The names of Kafka's topic configuration keys.
pub fn topic_configs() -> impl Iterator<Item = &'static str> {
    crate::kafka::topic_config::keys()
}

pub(crate) const fn key(name: &'static str, value: Type, doc: &'static str) -> Key {
    Key { name, value, doc }
}

const fn word<W: Word>() -> Type {
    Type::Word(|| W::WORDS.iter().map(|(word, _)| *word).collect())
}

const TEXTS: Type = Type::Either(&[Type::Text, Type::List(&Type::Text)]);
const TEXT_MAP: Type = Type::Map(MapKey::Text, &Type::Text);
const DOC: Key = key("doc", Type::Text, "A description.");
const ALLOW: Key = key(
    "allow",
    Type::Map(MapKey::LintCode, &Type::Text),
    "Lint warnings to suppress here: each code with the reason.",
);

const INCLUDE: Key = key(
    "include",
    Type::Either(&[Type::Path, Type::List(&Type::Path)]),
    "Other files of this manifest: paths or glob patterns, relative to this file.",
);
const ENVIRONMENTS: Key = key(
    "environments",
    Type::Map(MapKey::Declaration(Symbol::Environment), &Type::Mapping(&environment::ENVIRONMENT)),
    "The clusters that the system runs on, and the values that differ on each. The first is the default.",
);
const SCHEMAS: Key = key(
    "schemas",
    Type::Map(MapKey::Declaration(Symbol::Schema), &Type::Either(&[Type::Path, Type::Mapping(&schema::SCHEMA)])),
    "Avro, Protobuf and JSON Schema files, by name.",
);
const TOPICS: Key =
    key("topics", Type::Map(MapKey::Declaration(Symbol::Topic), &Type::Mapping(&topic::TOPIC)), "Topics, by name.");
const SERVICE: MapKey = MapKey::Declaration(Symbol::Service);
const PRODUCERS: Key =
    key("producers", Type::Map(SERVICE, &Type::Mapping(&service::PRODUCER)), "Services that write to topics.");
const CONSUMERS: Key =
    key("consumers", Type::Map(SERVICE, &Type::Mapping(&service::CONSUMER)), "Services that read from topics.");
const PROCESSORS: Key = key(
    "processors",
    Type::Map(SERVICE, &Type::Mapping(&service::PROCESSOR)),
    "Stream processors, each declared as a flow of stages.",
);
const AGGREGATES: Key =
    key("aggregates", Type::Map(SERVICE, &Type::Mapping(&service::AGGREGATE)), "Event-sourced aggregates.");
const CONNECTORS: Key = key(
    "connectors",
    Type::Map(MapKey::Declaration(Symbol::Connector), &Type::Mapping(&connector::CONNECTOR)),
    "Kafka Connect connectors, each with the topics that it writes or reads.",
);
const ACCESS: Key = key(
    "access",
    Type::Mapping(&access::ACCESS),
    "ACLs, SCRAM users and quotas. With this key, even if it is empty, `apply` creates the ACLs of all services.",
);
const POLICIES: Key = key(
    "policies",
    Type::Map(MapKey::Declaration(Symbol::Policy), &Type::Mapping(&policy::POLICY)),
    "Rules that topics, services, schemas, ACLs and included files must follow.",
);

/// The root of a manifest.
pub const MANIFEST: Shape = Shape {
    noun: "the manifest",
    keys: &[
        key("topology", Type::Text, "The name of the system, and the prefix of its crates and consumer groups."),
        key("version", word::<version::ManifestVersion>(), "The version of the manifest, which selects its defaults."),
        key(
            "runtime",
            Type::Either(&[Type::Word(|| vec!["vendored"]), Type::Mapping(&package::RUNTIME)]),
            "The source of the runtime. Default: `vendored`, which copies it to `generated/`.",
        ),
        INCLUDE,
        delegation::DELEGATIONS,
        ALLOW,
        key(
            "lints",
            Type::Map(MapKey::LintCode, &word::<crate::internal::ir::LintLevel>()),
            "The level of each lint code in all files: `allow`, `warn` or `deny`.",
        ),
        ENVIRONMENTS,
        key("defaults", Type::Mapping(&topic::DEFAULTS), "Default settings for the topics and services of all files."),
        SCHEMAS,
        TOPICS,
        PRODUCERS,
        CONSUMERS,
        PROCESSORS,
        AGGREGATES,
        CONNECTORS,
        ACCESS,
        POLICIES,
        key("cost", Type::Mapping(&COST), "The monthly budget, which `lint` compares with the cost estimate."),
        key("package", Type::Mapping(&package::PACKAGE), "The names and the version of the generated packages."),
    ],
    later: &["registry", "console"],
};

/// The root of an included file.
pub const INCLUDED: Shape = Shape {
    noun: "an included file",
    keys: &[
        INCLUDE,
        ALLOW,
        ENVIRONMENTS,
        SCHEMAS,
        TOPICS,
        PRODUCERS,
        CONSUMERS,
        PROCESSORS,
        AGGREGATES,
        CONNECTORS,
        ACCESS,
        POLICIES,
    ],
    later: &[],
};

pub(crate) const COST: Shape = Shape {
    noun: "`cost`",
    keys: &[
        key("provider", word::<crate::pricing::Provider>(), "The provider whose prices apply."),
        key("budget", Type::Number, "The budget, in US dollars per month."),
    ],
    later: &["region", "prices"],
};
