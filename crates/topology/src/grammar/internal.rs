//! The keys of `internal_topics`.

use super::{Key, Shape, Type, key};

const TOPIC: Type = Type::Mapping(&INTERNAL_TOPIC);

pub(super) const INTERNAL_TOPICS_KEY: Key = key(
    "internal_topics",
    Type::Mapping(&INTERNAL_TOPICS),
    "The retention of dead-letter, retry and repartition topics.",
);

pub(crate) const INTERNAL_TOPICS: Shape = Shape {
    noun: "`internal_topics`",
    keys: &[
        key("dead_letter", TOPIC, "The dead-letter topic. Default retention: 30 days."),
        key("retry", TOPIC, "The retry topics. Default retention: 7 days plus the delay."),
        key("repartition", TOPIC, "The repartition topics. Default: records are retained until they are processed."),
    ],
    later: &[],
};

pub(crate) const INTERNAL_TOPIC: Shape = Shape {
    noun: "the internal topic",
    keys: &[key(
        "retention",
        Type::Either(&[Type::Duration, Type::Word(|| vec!["forever"])]),
        "How long records are retained (`retention.ms`), such as `3d`, or `forever`.",
    )],
    later: &[],
};
