//! The keys of `access`.

use super::environment::ONLY_IN;
use super::{Key, MapKey, Shape, Symbol, TEXTS, Type, key, word};
use crate::internal::ir::ScramMechanism;
use crate::kafka::acl::{Operation, Pattern};

const PRINCIPAL: Key = key("principal", Type::Text, "The principal, such as `User:analytics`. Required.");
/// Names of topics, or prefixes such as `orders-*`.
const TOPICS: Type = Type::List(&Type::Reference(Symbol::Topic));
const OPERATIONS: Type = Type::Either(&[word::<Operation>(), Type::List(&word::<Operation>())]);

pub(crate) const ACCESS: Shape = Shape {
    noun: "`access`",
    keys: &[
        key("grants", Type::List(&Type::Mapping(&GRANT)), "Access for clients that are not services of this manifest."),
        key("acls", Type::List(&Type::Mapping(&ACL)), "Any other Kafka ACL."),
        key("users", Type::Map(MapKey::Text, &Type::Mapping(&USER)), "SCRAM users, by name."),
        key("quotas", Type::List(&Type::Mapping(&QUOTA)), "Client quotas."),
    ],
    later: &[],
};

pub(crate) const GRANT: Shape = Shape {
    noun: "the grant to",
    keys: &[
        PRINCIPAL,
        key("read", TOPICS, "The topics that it may read: names, or prefixes such as `orders-*`."),
        key("write", TOPICS, "The topics that it may write: names, or prefixes such as `orders-*`."),
        key("group", Type::Text, "The consumer group that it may use: a name or a prefix."),
        ONLY_IN,
    ],
    later: &["host"],
};

pub(crate) const ACL: Shape = Shape {
    noun: "the ACL of",
    keys: &[
        PRINCIPAL,
        key("allow", OPERATIONS, "The operations to allow."),
        key("deny", OPERATIONS, "The operations to deny."),
        key("topic", TEXTS, "Topic names or prefixes, which need not be declared."),
        key("group", TEXTS, "Consumer group names or prefixes."),
        key("transactional_id", TEXTS, "Transactional ids or prefixes."),
        key("cluster", Type::Flag, "With `true`, the resource is the cluster."),
        key("delegation_token", TEXTS, "Delegation token ids."),
        key("user", TEXTS, "User resources, for delegation tokens."),
        key("pattern", word::<Pattern>(), "The pattern type. Default: `prefixed` if the name ends with `*`."),
        key("host", TEXTS, "Client IP addresses. Default: any."),
        ONLY_IN,
    ],
    later: &[],
};

pub(crate) const USER: Shape = Shape {
    noun: "user",
    keys: &[
        key("password", Type::Text, "The variable that has the password, as `${VARIABLE}`."),
        key("password_file", Type::Text, "The file that has the password."),
        key(
            "mechanism",
            Type::Either(&[word::<ScramMechanism>(), Type::List(&word::<ScramMechanism>())]),
            "The SCRAM mechanisms. Default: `scram-sha-512`.",
        ),
        key("iterations", Type::Integer, "The SCRAM iteration count. Default: 4096."),
        key("revision", Type::Integer, "Increase this number to make `apply` set the password again."),
        ONLY_IN,
    ],
    later: &["certificate"],
};

pub(crate) const QUOTA: Shape = Shape {
    noun: "the quota",
    keys: &[
        key("user", Type::Text, "The user, or `*` for the default quota of each user."),
        key("client_id", Type::Text, "The client id, or `*` for the default quota of each client id."),
        key("producer_byte_rate", Type::Text, "Produced bytes per second and broker, such as `10MiB`."),
        key("consumer_byte_rate", Type::Text, "Fetched bytes per second and broker, such as `10MiB`."),
        key("request_percentage", Type::Text, "The share of a broker's request threads, in percent of one thread."),
        key("controller_mutation_rate", Type::Text, "Partitions that may be created or deleted per second."),
        ONLY_IN,
    ],
    later: &["ip"],
};
