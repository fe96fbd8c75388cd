//! The keys of `policies`.

use schema::compatibility::Level;

use super::{Key, MapKey, Shape, Symbol, Type, key, word};
use crate::diagnostic::Severity;
use crate::ir::Required;
use crate::resolve::word::Cleanup;

const MATCHING: Key =
    key("matching", Type::Text, "A regular expression for the whole names to which these rules apply. Default: all.");
const NAME: Key = key("name", Type::Text, "A regular expression that the whole name must match.");
const REQUIRE: Key = key("require", Type::List(&word::<Required>()), "The keys that must be present.");
const RANGE: Type = Type::Mapping(&BOUNDS);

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
        key("schemas", Type::Mapping(&SCHEMAS), "Rules for schemas, except those that only external topics have."),
        key("exemptions", Type::List(&Type::Mapping(&EXEMPTION)), "Declarations that need not follow the policy."),
    ],
    later: &[],
};

pub(crate) const TOPICS: Shape = Shape {
    noun: "`topics` of policy",
    keys: &[
        MATCHING,
        key("with_cleanup", word::<Cleanup>(), "Selects only the topics whose `cleanup` includes this policy."),
        NAME,
        REQUIRE,
        key("partitions", RANGE, "Bounds on the number of partitions."),
        key("replication_factor", RANGE, "Bounds on the replication factor."),
        key("retention", RANGE, "Bounds on the retention, as durations or `forever`."),
        key("config", Type::Map(MapKey::TopicConfig, &RANGE), "Bounds on numeric topic configuration."),
    ],
    later: &[],
};

pub(crate) const SERVICES: Shape = Shape {
    noun: "`services` of policy",
    keys: &[MATCHING, NAME, REQUIRE, key("instances", RANGE, "Bounds on the number of instances.")],
    later: &[],
};

pub(crate) const SCHEMAS: Shape = Shape {
    noun: "`schemas` of policy",
    keys: &[
        MATCHING,
        NAME,
        key("require", Type::List(&Type::Word(|| vec!["doc"])), "The keys that must be present."),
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
        key("schema", Type::Reference(Symbol::Schema), "The exempt schema."),
        key("reason", Type::Text, "Why it is exempt. Required."),
        key("until", Type::Text, "The last day of the exemption in UTC, such as `2027-03-31`. Default: no expiry."),
    ],
    later: &[],
};
