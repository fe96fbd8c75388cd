//! The keys of a processor's `tests`.

use super::{Key, MapKey, Shape, Symbol, TEXT_MAP, Type, key, word};
use crate::internal::ir::TestPartitions;

const IN: Key = key("in", Type::Reference(Symbol::Topic), "The input topic.");
const KEY: Key = key("key", Type::Any, "The record key.");
const VALUE: Key = key("value", Type::Any, "The record value; `null` is a tombstone.");
const AT: Key = key("at", Type::Text, "The timestamp: a duration since the start of the test, or an RFC 3339 time.");
const HEADERS: Key = key("headers", TEXT_MAP, "The record headers.");
const ERROR: Key = key("error", Type::Text, "A substring of the reason.");

pub(crate) const TEST: Shape = Shape {
    noun: "test",
    keys: &[
        key(
            "given",
            Type::List(&Type::Either(&[Type::Mapping(&GIVEN), Type::Mapping(&WAIT), Type::Word(|| vec!["crash"])])),
            "The input: records, `{ wait: DURATION }` and `crash`. Required.",
        ),
        key(
            "expect",
            Type::Map(
                MapKey::Reference(Symbol::Topic),
                &Type::Either(&[Type::List(&Type::Mapping(&EXPECTED)), Type::Map(MapKey::Text, &Type::Any)]),
            ),
            "The output of each topic: a list of all its records, or the latest value of some keys.",
        ),
        key(
            "stubs",
            Type::Map(MapKey::Reference(Symbol::Stage), &Type::List(&Type::Mapping(&STUB))),
            "For an `enrich` stage, the answers that replace its calls. The first that matches applies.",
        ),
        key("dead_letters", Type::List(&Type::Mapping(&DEAD_LETTER)), "All records that are dead-lettered."),
        key("rejected", Type::List(&Type::Mapping(&REJECTED)), "All commands that an aggregate rejects."),
        key("partitions", word::<TestPartitions>(), "With `1`, every topic has one partition. Default: `declared`."),
        key("backlog", Type::Flag, "Whether the records are all written before the first is processed."),
    ],
    later: &["tables"],
};

pub(crate) const GIVEN: Shape = Shape {
    noun: "a record of test",
    keys: &[IN, KEY, VALUE, AT, key("partition", Type::Integer, "The partition. Default: that of the key."), HEADERS],
    later: &[],
};
pub(crate) const WAIT: Shape =
    Shape { noun: "a step of test", keys: &[key("wait", Type::Duration, "Advances the wall clock.")], later: &[] };
pub(crate) const EXPECTED: Shape = Shape { noun: "a record of test", keys: &[KEY, VALUE, AT, HEADERS], later: &[] };
pub(crate) const REJECTED: Shape = Shape { noun: "a rejected command of test", keys: &[KEY, VALUE, ERROR], later: &[] };
pub(crate) const DEAD_LETTER: Shape =
    Shape { noun: "a dead letter of test", keys: &[IN, KEY, VALUE, ERROR], later: &[] };
pub(crate) const STUB: Shape = Shape {
    noun: "a stub of test",
    keys: &[
        key("key", Type::Any, "The key of the records that it answers. Default: any key."),
        key("value", Type::Any, "The value that the call returns."),
        key("error", Type::Text, "The reason with which the call rejects its record, in place of `value`."),
    ],
    later: &[],
};
