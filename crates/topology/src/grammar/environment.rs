//! The keys of `environments`.

use super::access::ACCESS;
use super::connector::CONNECTOR_OVERRIDE;
use super::internal::INTERNAL_TOPICS_KEY;
use super::kubernetes::KUBERNETES_KEY;
use super::schema::SCHEMA_OVERRIDE;
use super::service::{IMAGE, INSTANCES, PRINCIPAL};
use super::topic::{self, CLEANUP, CONFIG, PARTITIONS, PROTECTED, REPLICATION_FACTOR, RETENTION, TRAFFIC_KEY};
use super::word::{Mechanism, Provider};
use super::workload::{PORTS, RESOURCES_KEY};
use super::{ALLOW, Key, MapKey, Shape, Symbol, TEXT_MAP, TEXTS, Type, key, word};
use crate::internal::ir::{Coordination, SecurityProtocol};
use crate::platform::Platform;

pub(crate) const ENVIRONMENT: Shape = Shape {
    noun: "environment",
    keys: &[
        key("profile", word::<Platform>(), "The platform that hosts the cluster. `lint` checks its restrictions."),
        key("cluster", Type::Mapping(&CLUSTER), "The Kafka cluster."),
        key(
            "prefix",
            Type::Text,
            "Precedes its topics, groups, subjects and transactional ids, such as `dev.`, so that it can share a cluster.",
        ),
        key(
            "registry",
            Type::Either(&[Type::Word(|| vec!["local", "none"]), Type::Mapping(&REGISTRY)]),
            "The schema registry. Default: `local`, which `up` starts; `none` for an external cluster.",
        ),
        key(
            "connect",
            Type::Mapping(&CONNECT),
            "The Kafka Connect cluster. Default: a worker that `up` starts; none for an external cluster.",
        ),
        key(
            "defaults",
            Type::Mapping(&topic::ENVIRONMENT_DEFAULTS),
            "Replaces the manifest's `defaults` here. A value on a topic still takes precedence.",
        ),
        key(
            "topics",
            Type::Map(MapKey::Reference(Symbol::Topic), &Type::Mapping(&TOPIC_OVERRIDE)),
            "Topic settings that differ in this environment.",
        ),
        key(
            "services",
            Type::Map(MapKey::Reference(Symbol::Service), &Type::Mapping(&SERVICE_OVERRIDE)),
            "Instances, principals, images and settings that differ in this environment.",
        ),
        key(
            "connectors",
            Type::Map(MapKey::Reference(Symbol::Connector), &Type::Mapping(&CONNECTOR_OVERRIDE)),
            "Tasks, principals and configuration of connectors that differ in this environment.",
        ),
        key(
            "schemas",
            Type::Map(MapKey::Reference(Symbol::Schema), &Type::Mapping(&SCHEMA_OVERRIDE)),
            "Registry settings of schemas that differ in this environment.",
        ),
        key(
            "access",
            Type::Mapping(&ACCESS),
            "Grants and ACLs of only this environment, and users and quotas that differ in it.",
        ),
        key(
            "settings",
            Type::Map(MapKey::Reference(Symbol::Service), &TEXT_MAP),
            "Values for the settings of services, by service. They may contain `${VARIABLE}`.",
        ),
        KUBERNETES_KEY,
        ALLOW,
    ],
    later: &["set", "include"],
};

pub(crate) const TOPIC_OVERRIDE: Shape = Shape {
    noun: "the override of topic",
    keys: &[
        PARTITIONS,
        REPLICATION_FACTOR,
        RETENTION,
        CLEANUP,
        CONFIG,
        PROTECTED,
        TRAFFIC_KEY,
        PREFIXED,
        topic::KEY_VERSION,
    ],
    later: &[],
};

const PREFIXED: Key = key(
    "prefixed",
    Type::Flag,
    "Whether the topic has the environment's `prefix`. Default: `true`, or `false` for an external topic.",
);

/// The `environments` key of a declaration.
pub(super) const ONLY_IN: Key = key(
    "environments",
    Type::List(&Type::Reference(Symbol::Environment)),
    "The environments in which it exists. Default: all.",
);

pub(crate) const SERVICE_OVERRIDE: Shape = Shape {
    noun: "the override of service",
    keys: &[
        INSTANCES,
        INTERNAL_TOPICS_KEY,
        PRINCIPAL,
        IMAGE,
        PORTS,
        RESOURCES_KEY,
        KUBERNETES_KEY,
        key("settings", TEXT_MAP, "Values for the service's settings. They may contain `${VARIABLE}`."),
    ],
    later: &[],
};

const PROVIDER: Key = key(
    "provider",
    word::<Provider>(),
    "`embedded`: the built-in development cluster (default). `kafka`: Apache Kafka on this machine. `external`: an \
     existing cluster.",
);
const BROKERS: Key = key("brokers", Type::Integer, "The number of brokers. Default: 3, or unknown if external.");
const EPHEMERAL: Key = key("ephemeral", Type::Flag, "Whether the embedded cluster holds its data only in memory.");
const VERSION: Key = key("version", Type::Text, "The version of Apache Kafka, such as `\"4.3.1\"`.");
const COORDINATION: Key = key("coordination", word::<Coordination>(), "KRaft (default), or ZooKeeper for Kafka 3.");
const BOOTSTRAP_SERVERS: Key = key(
    "bootstrap_servers",
    TEXTS,
    "The `host:port` of at least one broker of an external cluster, or a `${VARIABLE}` that lists them.",
);
const SECURITY_KEY: Key = key("security", Type::Mapping(&SECURITY), "TLS and SASL for an external cluster.");

const CLUSTER_NOUN: &str = "the cluster of environment";

/// The keys of all providers.
pub(crate) const CLUSTER: Shape = Shape {
    noun: CLUSTER_NOUN,
    keys: &[PROVIDER, BROKERS, EPHEMERAL, VERSION, COORDINATION, BOOTSTRAP_SERVERS, SECURITY_KEY],
    later: &[],
};
pub(crate) const EMBEDDED: Shape = Shape { noun: CLUSTER_NOUN, keys: &[PROVIDER, BROKERS, EPHEMERAL], later: &[] };
pub(crate) const KAFKA: Shape =
    Shape { noun: CLUSTER_NOUN, keys: &[PROVIDER, VERSION, BROKERS, COORDINATION], later: &[] };
pub(crate) const EXTERNAL: Shape =
    Shape { noun: CLUSTER_NOUN, keys: &[PROVIDER, BOOTSTRAP_SERVERS, BROKERS, SECURITY_KEY], later: &[] };
/// Each `provider` with the keys of its cluster.
pub(crate) const PROVIDERS: [(&str, &Shape); 3] = [("embedded", &EMBEDDED), ("kafka", &KAFKA), ("external", &EXTERNAL)];

const USERNAME: Key = key("username", Type::Text, "The user name. It may contain `${VARIABLE}`.");
const PASSWORD: Key = key("password", Type::Text, "The password, as `${VARIABLE}`.");
const CA_FILE: Key =
    key("ca_file", Type::Path, "A PEM file with CA certificates, relative to this file. Default: the system's.");
const CERT_FILE: Key = key("cert_file", Type::Path, "A PEM file with the client certificate, relative to this file.");
const KEY_FILE: Key = key("key_file", Type::Path, "A PEM file with the client's private key, relative to this file.");
const KEY_PASSWORD: Key = key("key_password", Type::Text, "The password of an encrypted key, as `${VARIABLE}`.");
const TOKEN_KEY: Key = key(
    "token",
    Type::Either(&[Type::Text, Type::Mapping(&TOKEN)]),
    "The source of bearer tokens, or a fixed token as `${VARIABLE}`.",
);

pub(crate) const SECURITY: Shape = Shape {
    noun: "the security of environment",
    keys: &[
        key("protocol", word::<SecurityProtocol>(), "Kafka's `security.protocol`. Default: `plaintext`."),
        key("mechanism", word::<Mechanism>(), "Kafka's `sasl.mechanism`."),
        USERNAME,
        PASSWORD,
        TOKEN_KEY,
        key("extensions", TEXT_MAP, "SASL extensions for `oauthbearer`, such as `logicalCluster`."),
        key("region", Type::Text, "The AWS region of the cluster, for `aws-msk-iam`."),
        CA_FILE,
        CERT_FILE,
        KEY_FILE,
        KEY_PASSWORD,
    ],
    later: &[],
};

pub(crate) const TOKEN: Shape = Shape {
    noun: "the token of environment",
    keys: &[
        key("endpoint", Type::Text, "The URL of an OIDC token endpoint, for the client credentials grant."),
        key("client_id", Type::Text, "The client id at the `endpoint`."),
        key("client_secret", Type::Text, "The client secret, as `${VARIABLE}`."),
        key("scope", Type::Text, "The scopes to request from the `endpoint`, separated by spaces."),
        key("audience", Type::Text, "The audience to request from the `endpoint`."),
        key("file", Type::Path, "A file that contains the current token, relative to this file."),
        key("command", Type::List(&Type::Text), "A program, with its arguments, that prints a token."),
    ],
    later: &[],
};

pub(crate) const REGISTRY: Shape = Shape {
    noun: "the registry of environment",
    keys: &[
        key("url", Type::Text, "The base URL. It may contain `${VARIABLE}`."),
        USERNAME,
        PASSWORD,
        TOKEN_KEY,
        key("headers", TEXT_MAP, "HTTP headers to send with the token, such as `target-sr-cluster`."),
        CA_FILE,
        CERT_FILE,
        KEY_FILE,
        KEY_PASSWORD,
    ],
    later: &[],
};

pub(crate) const CONNECT: Shape = Shape {
    noun: "the Connect cluster of environment",
    keys: &[
        key("url", Type::Text, "The base URL of workers that `up` does not start. It may contain `${VARIABLE}`."),
        USERNAME,
        PASSWORD,
        TOKEN_KEY,
        key("headers", TEXT_MAP, "HTTP headers to send with every request."),
        CA_FILE,
        CERT_FILE,
        KEY_FILE,
        KEY_PASSWORD,
        key("principal", Type::Text, "The principal of the workers. Default: `User:<topology>-connect`."),
        key("config", TEXT_MAP, "Worker properties, such as `value.converter`."),
        key("version", Type::Text, "The Apache Kafka version of the workers, such as `\"4.3.1\"`."),
        key("image", Type::Text, "The container image of the workers, if the exports are to deploy them."),
        key("workers", Type::Integer, "The number of workers that the exports deploy. Default: 1."),
        RESOURCES_KEY,
    ],
    later: &[],
};
