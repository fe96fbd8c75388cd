//! The keys of `policies`.

use schema::compatibility::Level;

use super::word::Cleanup;
use super::{Key, MapKey, Shape, Symbol, TEXTS, Type, key, word};
use crate::diagnostic::Severity;
use crate::internal::ir::{Guarantee, InternalKind, Medium, Required, Start, Then};
use crate::kafka::acl::{Operation, Resource};

const MATCHING: Key =
    key("matching", Type::Text, "A regular expression for the whole names to which these rules apply. Default: all.");
const NAME: Key = key("name", Type::Text, "A regular expression that the whole name must match.");
const REQUIRE: Key = key("require", Type::List(&word::<Required>()), "The keys that must be present.");
const RANGE: Type = Type::Mapping(&BOUNDS);
const CONDITIONS: Type = Type::Mapping(&VALUE_RULE);
/// One allowed value, a list of them, or conditions.
const VALUES: Type = Type::Either(&[TEXTS, CONDITIONS]);

/// Like `VALUES`, for enumerated values.
macro_rules! words {
    ($word:expr) => {
        Type::Either(&[$word, Type::List(&$word), CONDITIONS])
    };
}

/// The values of a policy's `pattern`: the ways in which an ACL can match resource names.
pub(crate) const PATTERN_WORDS: [&str; 3] = ["literal", "prefixed", "wildcard"];

pub(crate) const POLICY: Shape = Shape {
    noun: "policy",
    keys: &[
        key("reason", Type::Text, "Why the policy exists. It is shown with every violation. Required."),
        key("severity", word::<Severity>(), "The severity of a violation. Default: `error`."),
        key(
            "environments",
            Type::List(&Type::Reference(Symbol::Environment)),
            "The environments in which it applies. Default: all.",
        ),
        key("topics", Type::Mapping(&TOPICS), "Rules for topics, except external ones."),
        key("services", Type::Mapping(&SERVICES), "Rules for services, except external ones."),
        key("connectors", Type::Mapping(&CONNECTORS), "Rules for connectors."),
        key("schemas", Type::Mapping(&SCHEMAS), "Rules for schemas, except those that only external topics have."),
        key("acls", Type::Mapping(&ACLS), "Rules for the ACLs that allow something."),
        key("boundaries", Type::Flag, "Whether an included file that affects what it does not declare is a violation."),
        key("exemptions", Type::List(&Type::Mapping(&EXEMPTION)), "Declarations that need not follow the policy."),
    ],
    later: &[],
};

pub(crate) const TOPICS: Shape = Shape {
    noun: "`topics` of policy",
    keys: &[
        MATCHING,
        key("with_cleanup", word::<Cleanup>(), "Selects only the topics whose `cleanup` includes this policy."),
        key(
            "internal",
            Type::Either(&[Type::Flag, Type::List(&word::<InternalKind>())]),
            "The internal topics to which the rules also apply. Default: a warning about a longer retention.",
        ),
        NAME,
        REQUIRE,
        key("partitions", RANGE, "Bounds on the number of partitions."),
        key("replication_factor", RANGE, "Bounds on the replication factor."),
        key("retention", RANGE, "Bounds on the retention, as durations or `forever`."),
        key("cleanup", words!(word::<Cleanup>()), "The allowed cleanup policies."),
        key("config", Type::Map(MapKey::TopicConfig, &VALUES), "The allowed values of topic configuration."),
    ],
    later: &[],
};

pub(crate) const SERVICES: Shape = Shape {
    noun: "`services` of policy",
    keys: &[
        MATCHING,
        NAME,
        key("require", Type::List(&Type::Word(|| vec!["owner", "doc"])), "The keys that must be present."),
        key("instances", RANGE, "Bounds on the number of instances."),
        key("guarantee", words!(word::<Guarantee>()), "The allowed processing guarantees."),
        key("start", words!(word::<Start>()), "Where groups may start."),
        key("store", words!(word::<Medium>()), "The allowed state store types."),
        key("on_error", words!(word::<Then>()), "The allowed values of `on_error.then`."),
        key("group", VALUES, "The allowed consumer groups."),
        key("principal", VALUES, "The allowed principals."),
        key("image", VALUES, "The allowed images of services with `command`."),
        key("settings", Type::Map(MapKey::Text, &VALUES), "The allowed values of the services' own settings, by name."),
    ],
    later: &[],
};

pub(crate) const CONNECTORS: Shape = Shape {
    noun: "`connectors` of policy",
    keys: &[
        MATCHING,
        NAME,
        key("require", Type::List(&Type::Word(|| vec!["owner", "doc"])), "The keys that must be present."),
        key("class", VALUES, "The allowed classes, as they are written."),
        key("tasks", VALUES, "The allowed numbers of tasks."),
        key("principal", VALUES, "The allowed principals."),
        key(
            "config",
            Type::Map(MapKey::Text, &VALUES),
            "The allowed values of configuration keys, as they are written.",
        ),
    ],
    later: &[],
};

pub(crate) const ACLS: Shape = Shape {
    noun: "`acls` of policy",
    keys: &[
        key(
            "matching",
            Type::Text,
            "A regular expression. Selects only the ACLs that cover a resource of such a name.",
        ),
        key("with_operation", Type::List(&word::<Operation>()), "Selects only the ACLs that allow one of these."),
        key("principal", VALUES, "The allowed principals, also of services."),
        key("operation", words!(word::<Operation>()), "The allowed operations."),
        key("resource", words!(word::<Resource>()), "The allowed resource types."),
        key("pattern", words!(Type::Word(|| PATTERN_WORDS.to_vec())), "How ACLs may match names."),
        key("host", VALUES, "The allowed client addresses; `*` is any address."),
    ],
    later: &[],
};

pub(crate) const VALUE_RULE: Shape = Shape {
    noun: "a rule of policy",
    keys: &[
        key("one_of", TEXTS, "The allowed values."),
        key("not", TEXTS, "The forbidden values."),
        key("matching", Type::Text, "A regular expression that the whole value must match."),
        key("min", Type::Text, "The lowest allowed value."),
        key("max", Type::Text, "The highest allowed value."),
        key("optional", Type::Flag, "Whether the value may be left unset. Default: `false`."),
    ],
    later: &[],
};

pub(crate) const SCHEMAS: Shape = Shape {
    noun: "`schemas` of policy",
    keys: &[
        MATCHING,
        NAME,
        key("require", Type::List(&Type::Word(|| vec!["owner", "doc"])), "The keys that must be present."),
        key("compatibility", Type::List(&word::<Level>()), "The allowed compatibility levels."),
    ],
    later: &[],
};

pub(crate) const BOUNDS: Shape = Shape {
    noun: "a range of policy",
    keys: &[key("min", Type::Text, "The lowest allowed value."), key("max", Type::Text, "The highest allowed value.")],
    later: &[],
};

pub(crate) const EXEMPTION: Shape = Shape {
    noun: "an exemption from policy",
    keys: &[
        key("topic", Type::Reference(Symbol::Topic), "The exempt topic."),
        key("service", Type::Reference(Symbol::Service), "The exempt service."),
        key("connector", Type::Reference(Symbol::Connector), "The exempt connector."),
        key("schema", Type::Reference(Symbol::Schema), "The exempt schema."),
        key("principal", Type::Text, "The principal whose ACLs are exempt."),
        key("reason", Type::Text, "Why it is exempt. Required."),
        key("until", Type::Text, "The last day of the exemption in UTC, such as `2027-03-31`. Default: no expiry."),
    ],
    later: &[],
};
