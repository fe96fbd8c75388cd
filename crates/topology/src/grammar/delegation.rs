//! The keys of `delegations`.

use super::{DOC, Key, Shape, Symbol, TEXTS, Type, key, word};
use crate::internal::ir::Action;

pub(super) const DELEGATIONS: Key = key(
    "delegations",
    Type::List(&Type::Mapping(&DELEGATION)),
    "What included files may do to topics and services that they do not declare.",
);

pub(crate) const DELEGATION: Shape = Shape {
    noun: "a delegation",
    keys: &[
        key("to", TEXTS, "The included files that get the permission: paths or glob patterns. Required."),
        key("may", Type::Either(&[word::<Action>(), Type::List(&word::<Action>())]), "What they may do. Required."),
        key(
            "topics",
            Type::List(&Type::Reference(Symbol::Topic)),
            "The topics that it covers: names, or prefixes such as `orders-*`.",
        ),
        key(
            "services",
            Type::List(&Type::Reference(Symbol::Service)),
            "The services that it covers, with their groups, principals and internal topics: names or prefixes.",
        ),
        key("declared_in", TEXTS, "The files whose declarations it covers: paths or glob patterns."),
        key(
            "environments",
            Type::List(&Type::Reference(Symbol::Environment)),
            "The environments in which it applies. Default: all.",
        ),
        DOC,
    ],
    later: &[],
};
