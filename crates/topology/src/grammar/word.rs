//! The enumerated values of manifest keys.

use schema::Format;
use schema::compatibility::{Level, Policy};

use crate::diagnostic::Severity;
use crate::internal::ir::{
    Action, Assignor, Compression, Coordination, Database, DatabaseKind, Emit, Guarantee, InternalKind, JoinKind,
    JsonTypeStyle, Language, Lateness, LintLevel, Medium, Mode, NewerVersions, OnProblem, Partitioner, ProtobufForm,
    RemovedAccess, Required, RuleKind, RuleMode, SaslMechanism, ScramMechanism, SecurityProtocol, SettingKind, Start,
    SubjectNameStrategy, TaintEffect, TestPartitions, Then, UnknownFields,
};
use crate::kafka::acl::{Operation, Pattern, Resource};
use crate::platform::Platform;

/// The primitive formats that `key` and `value` of a topic accept. No schema can have one of these names.
pub(crate) const PAYLOAD_WORDS: [&str; 5] = ["string", "bytes", "int", "long", "none"];

/// An enumerated value, which the manifest writes as one of a fixed set of words.
pub(crate) trait Word: Clone + 'static {
    /// The noun for a value in messages, with its article.
    const NOUN: &'static str;
    /// Each word with its value.
    const WORDS: &'static [(&'static str, Self)];
    /// The words that are reserved for a later version.
    const LATER: &'static [&'static str] = &[];
    /// An alternative to all words, as the end of the help that lists them.
    const OTHERWISE: &'static str = "";
}

pub(crate) fn value_of<W: Word>(text: &str) -> Option<W> {
    W::WORDS.iter().find(|(word, _)| *word == text).map(|(_, value)| value.clone())
}

pub(crate) fn text_of<W: Word + PartialEq>(value: &W) -> &'static str {
    W::WORDS.iter().find(|(_, known)| known == value).expect("every value has a word").0
}

/// The `provider` of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Provider {
    Embedded,
    Kafka,
    External,
}

/// The `mechanism` of a cluster's `security`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Password(SaslMechanism),
    OAuthBearer,
    AwsMskIam,
}

/// Kafka's `cleanup.policy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cleanup {
    Delete,
    Compact,
}

/// The framing of a topic's keys or values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Framing {
    Confluent,
    None,
}

/// The `version` of a price file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PriceFileVersion;

impl Word for Provider {
    const NOUN: &'static str = "a cluster provider";
    const WORDS: &'static [(&'static str, Self)] =
        &[("embedded", Self::Embedded), ("kafka", Self::Kafka), ("external", Self::External)];
    const LATER: &'static [&'static str] = &["docker"];
}

impl Word for Platform {
    const NOUN: &'static str = "a platform";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("msk", Self::Msk),
        ("msk-serverless", Self::MskServerless),
        ("confluent-cloud", Self::ConfluentCloud),
        ("aiven", Self::Aiven),
        ("redpanda", Self::Redpanda),
        ("strimzi", Self::Strimzi),
    ];
}

impl Word for Framing {
    const NOUN: &'static str = "a framing";
    const WORDS: &'static [(&'static str, Self)] = &[("confluent", Self::Confluent), ("none", Self::None)];
}

impl Word for Partitioner {
    const NOUN: &'static str = "a partitioner";
    const WORDS: &'static [(&'static str, Self)] =
        &[(Self::Murmur2.as_str(), Self::Murmur2), (Self::Crc32.as_str(), Self::Crc32)];
}

impl Word for Compression {
    const NOUN: &'static str = "a compression codec";
    const WORDS: &'static [(&'static str, Self)] = &[
        (Self::None.as_str(), Self::None),
        (Self::Gzip.as_str(), Self::Gzip),
        (Self::Snappy.as_str(), Self::Snappy),
        (Self::Lz4.as_str(), Self::Lz4),
        (Self::Zstd.as_str(), Self::Zstd),
    ];
}

impl Word for Assignor {
    const NOUN: &'static str = "a partition assignment strategy";
    const WORDS: &'static [(&'static str, Self)] = &[
        (Self::CooperativeSticky.as_str(), Self::CooperativeSticky),
        (Self::Range.as_str(), Self::Range),
        (Self::RoundRobin.as_str(), Self::RoundRobin),
    ];
}

impl Word for UnknownFields {
    const NOUN: &'static str = "a treatment of unknown fields";
    const WORDS: &'static [(&'static str, Self)] = &[("keep", Self::Keep), ("drop", Self::Drop)];
}

impl Word for JsonTypeStyle {
    const NOUN: &'static str = "a style of JSON types";
    const WORDS: &'static [(&'static str, Self)] = &[("annotated", Self::Annotated), ("structural", Self::Structural)];
}

/// The `unknown_types` of a consumer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnknownTypes {
    Fail,
    Ignore,
}

impl Word for UnknownTypes {
    const NOUN: &'static str = "a treatment of unknown types";
    const WORDS: &'static [(&'static str, Self)] = &[("fail", Self::Fail), ("ignore", Self::Ignore)];
}

impl Word for ProtobufForm {
    const NOUN: &'static str = "a form of Protobuf files";
    const WORDS: &'static [(&'static str, Self)] = &[("compiled", Self::Compiled), ("source", Self::Source)];
}

impl Word for RemovedAccess {
    const NOUN: &'static str = "an action for removed access";
    const WORDS: &'static [(&'static str, Self)] = &[("revoke", Self::Revoke), ("keep", Self::Keep)];
}

impl Word for NewerVersions {
    const NOUN: &'static str = "an action for newer versions";
    const WORDS: &'static [(&'static str, Self)] = &[("delete", Self::Delete), ("keep", Self::Keep)];
}

impl Word for OnProblem {
    const NOUN: &'static str = "an action after a problem";
    const WORDS: &'static [(&'static str, Self)] = &[("continue", Self::Continue), ("stop", Self::Stop)];
}

impl Word for Cleanup {
    const NOUN: &'static str = "a cleanup policy";
    const WORDS: &'static [(&'static str, Self)] = &[("delete", Self::Delete), ("compact", Self::Compact)];
}

impl Word for crate::pricing::Provider {
    const NOUN: &'static str = "a provider with known prices";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("aws-msk", Self::AwsMsk),
        ("aws-msk-express", Self::AwsMskExpress),
        ("aws-msk-serverless", Self::AwsMskServerless),
        ("aws-self-managed", Self::AwsSelfManaged),
        ("confluent", Self::Confluent),
        ("aiven", Self::Aiven),
        ("google", Self::Google),
        ("warpstream", Self::WarpStream),
    ];
}

impl Word for LintLevel {
    const NOUN: &'static str = "a lint level";
    const WORDS: &'static [(&'static str, Self)] =
        &[("allow", Self::Allow), ("warn", Self::Warn), ("deny", Self::Deny)];
}

impl Word for PriceFileVersion {
    const NOUN: &'static str = "a version of the price file";
    const WORDS: &'static [(&'static str, Self)] = &[("1", Self)];
}

impl Word for Coordination {
    const NOUN: &'static str = "a coordination mode";
    const WORDS: &'static [(&'static str, Self)] = &[("kraft", Self::Kraft), ("zookeeper", Self::Zookeeper)];
}

impl Word for Level {
    const NOUN: &'static str = "a compatibility level";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("backward", Self::Backward),
        ("backward_transitive", Self::BackwardTransitive),
        ("forward", Self::Forward),
        ("forward_transitive", Self::ForwardTransitive),
        ("full", Self::Full),
        ("full_transitive", Self::FullTransitive),
        ("none", Self::None),
    ];
}

impl Word for Policy {
    const NOUN: &'static str = "a compatibility policy";
    const WORDS: &'static [(&'static str, Self)] = &[("strict", Self::Strict), ("lenient", Self::Lenient)];
    const LATER: &'static [&'static str] = &["logical"];
}

impl Word for Mode {
    const NOUN: &'static str = "a subject mode";
    const WORDS: &'static [(&'static str, Self)] =
        &[("readwrite", Self::ReadWrite), ("readonly", Self::ReadOnly), ("import", Self::Import)];
}

impl Word for Format {
    const NOUN: &'static str = "a schema format";
    const WORDS: &'static [(&'static str, Self)] =
        &[("avro", Self::Avro), ("protobuf", Self::Protobuf), ("json", Self::Json)];
}

impl Word for RuleKind {
    const NOUN: &'static str = "a rule kind";
    const WORDS: &'static [(&'static str, Self)] = &[("condition", Self::Condition), ("transform", Self::Transform)];
}

impl Word for RuleMode {
    const NOUN: &'static str = "a rule mode";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("write", Self::Write),
        ("read", Self::Read),
        ("writeread", Self::WriteRead),
        ("upgrade", Self::Upgrade),
        ("downgrade", Self::Downgrade),
        ("updown", Self::UpDown),
    ];
}

impl Word for SubjectNameStrategy {
    const NOUN: &'static str = "a subject name strategy";
    const WORDS: &'static [(&'static str, Self)] =
        &[("topic", Self::Topic), ("record", Self::Record), ("topic_record", Self::TopicRecord)];
}

impl Word for SecurityProtocol {
    const NOUN: &'static str = "a security protocol";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("plaintext", Self::Plaintext),
        ("ssl", Self::Ssl),
        ("sasl_plaintext", Self::SaslPlaintext),
        ("sasl_ssl", Self::SaslSsl),
    ];
}

impl Word for Mechanism {
    const NOUN: &'static str = "a SASL mechanism";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("plain", Self::Password(SaslMechanism::Plain)),
        ("scram-sha-256", Self::Password(SaslMechanism::ScramSha256)),
        ("scram-sha-512", Self::Password(SaslMechanism::ScramSha512)),
        ("oauthbearer", Self::OAuthBearer),
        ("aws-msk-iam", Self::AwsMskIam),
    ];
    const LATER: &'static [&'static str] = &["gssapi"];
}

impl Word for ScramMechanism {
    const NOUN: &'static str = "a SCRAM mechanism";
    const WORDS: &'static [(&'static str, Self)] = &[("scram-sha-256", Self::Sha256), ("scram-sha-512", Self::Sha512)];
}

impl Word for Start {
    const NOUN: &'static str = "a start position";
    const WORDS: &'static [(&'static str, Self)] = &[("earliest", Self::Earliest), ("latest", Self::Latest)];
}

impl Word for SettingKind {
    const NOUN: &'static str = "a setting type";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("string", Self::String),
        ("int", Self::Int),
        ("float", Self::Float),
        ("bool", Self::Bool),
        ("duration", Self::Duration),
        ("secret", Self::Secret),
    ];
}

impl Word for Guarantee {
    const NOUN: &'static str = "a processing guarantee";
    const WORDS: &'static [(&'static str, Self)] =
        &[("at_least_once", Self::AtLeastOnce), ("exactly_once", Self::ExactlyOnce)];
}

impl Word for DatabaseKind {
    const NOUN: &'static str = "a supported database";
    const WORDS: &'static [(&'static str, Self)] =
        &[("postgresql", Self::PostgreSql), ("mysql", Self::MySql), ("mariadb", Self::MariaDb)];
}

impl Word for Database {
    const NOUN: &'static str = "an outbox database";
    const WORDS: &'static [(&'static str, Self)] = &[("postgres", Self::Postgres), ("sqlite", Self::Sqlite)];
}

/// `None` is Rust.
impl Word for Option<Language> {
    const NOUN: &'static str = "a supported language";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("rust", None),
        (Language::Python.as_str(), Some(Language::Python)),
        (Language::Java.as_str(), Some(Language::Java)),
    ];
    const OTHERWISE: &'static str = ", or replace `language` with `command: [PROGRAM, ARGUMENT]`";
}

impl Word for Medium {
    const NOUN: &'static str = "a state store type";
    const WORDS: &'static [(&'static str, Self)] = &[("memory", Self::Memory), ("disk", Self::Disk)];
}

impl Word for Emit {
    const NOUN: &'static str = "an emit strategy";
    const WORDS: &'static [(&'static str, Self)] = &[("eager", Self::Eager), ("final", Self::Final)];
}

impl Word for Lateness {
    const NOUN: &'static str = "an action for late records";
    const WORDS: &'static [(&'static str, Self)] = &[("drop", Self::Drop), ("dead_letter", Self::DeadLetter)];
}

impl Word for JoinKind {
    const NOUN: &'static str = "a join type";
    const WORDS: &'static [(&'static str, Self)] =
        &[("inner", Self::Inner), ("left", Self::Left), ("outer", Self::Outer)];
}

impl Word for Then {
    const NOUN: &'static str = "an action for failed records";
    const WORDS: &'static [(&'static str, Self)] =
        &[("stop", Self::Stop), ("skip", Self::Skip), ("dead_letter", Self::DeadLetter)];
}

impl Word for Severity {
    const NOUN: &'static str = "a severity";
    const WORDS: &'static [(&'static str, Self)] = &[("error", Self::Error), ("warning", Self::Warning)];
}

impl Word for Required {
    const NOUN: &'static str = "a key that a policy can require";
    const WORDS: &'static [(&'static str, Self)] =
        &[("owner", Self::Owner), ("doc", Self::Doc), ("protected", Self::Protected)];
}

impl Word for TestPartitions {
    const NOUN: &'static str = "a test partitioning mode";
    const WORDS: &'static [(&'static str, Self)] = &[("1", Self::One), ("declared", Self::Declared)];
}

impl Word for Resource {
    const NOUN: &'static str = "a resource type";
    const WORDS: &'static [(&'static str, Self)] = Self::KEYS;
}

impl Word for Operation {
    const NOUN: &'static str = "an ACL operation";
    const WORDS: &'static [(&'static str, Self)] = Self::KEYS;
}

impl Word for Pattern {
    const NOUN: &'static str = "a pattern type";
    const WORDS: &'static [(&'static str, Self)] = &[("literal", Self::Literal), ("prefixed", Self::Prefixed)];
}

impl Word for Action {
    const NOUN: &'static str = "an action that can be delegated";
    const WORDS: &'static [(&'static str, Self)] = &[
        ("override", Self::Override),
        ("grant", Self::Grant),
        ("write", Self::Write),
        ("define_environments", Self::DefineEnvironments),
        ("set_policies", Self::SetPolicies),
    ];
}

impl Word for InternalKind {
    const NOUN: &'static str = "a kind of internal topic";
    const WORDS: &'static [(&'static str, Self)] = &[
        (Self::DeadLetter.key(), Self::DeadLetter),
        (Self::Retry.key(), Self::Retry),
        (Self::Repartition.key(), Self::Repartition),
        (Self::Changelog.key(), Self::Changelog),
    ];
}

impl Word for TaintEffect {
    const NOUN: &'static str = "a taint effect";
    const WORDS: &'static [(&'static str, Self)] = &[
        (Self::NoSchedule.as_str(), Self::NoSchedule),
        (Self::PreferNoSchedule.as_str(), Self::PreferNoSchedule),
        (Self::NoExecute.as_str(), Self::NoExecute),
    ];
}
