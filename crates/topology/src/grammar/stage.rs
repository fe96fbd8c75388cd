//! The keys of the stages of a flow.

use super::topic::PAYLOAD;
use super::{ALLOW, MapKey, Shape, Symbol, Type, key, word};
use crate::internal::ir::{Emit, JoinKind, Lateness};

const TOPIC: Type = Type::Reference(Symbol::Topic);
const INPUT: Type = Type::Reference(Symbol::Stage);
/// One expression for a whole value, or one for each field.
const MAPPING: Type = Type::Either(&[Type::Expression, Type::Map(MapKey::Field, &FIELD_VALUE)]);
const FIELD_VALUE: Type = Type::Either(&[Type::Expression, Type::Mapping(&TYPED_FIELD)]);

pub(crate) const STAGE: Shape = Shape {
    noun: "stage",
    keys: &[
        key("source", TOPIC, "Reads a topic as a stream."),
        key("table", TOPIC, "Reads a topic as a table, which has the latest value of each key."),
        key("global", TOPIC, "Reads a topic as a global table, of which every instance has a full copy."),
        key("to_table", INPUT, "Converts a stream to a table."),
        key("to_stream", INPUT, "Converts the updates of a table to a stream."),
        key("history", Type::Duration, "Makes a table versioned: how long it retains old values."),
        key(
            "ttl",
            Type::Duration,
            "Deletes a row of a table, an `aggregate` or a query this long after its last update.",
        ),
        key("time", Type::Expression, "The event time of a source's records. Default: the record timestamp."),
        key("from", INPUT, "The input stage."),
        key("filter", Type::Expression, "Passes the records for which the expression is true."),
        key("else", INPUT, "Receives the records that this `filter` stage does not pass."),
        key("peek", Type::Expression, "Evaluates an expression for each record, such as a log statement."),
        key("map", MAPPING, "Computes a value of the type `into`: one expression, or one for each field."),
        key("flat_map", Type::Expression, "Computes any number of values of the type `into` from each record."),
        key("enrich", Type::Mapping(&ENRICH), "Calls an asynchronous method of the service for each record."),
        key("key_by", MAPPING, "Gives each record a new key. A stateful stage downstream causes a repartition."),
        key("merge", Type::List(&INPUT), "Merges at least two stages of the same type."),
        key("dedupe", Type::Duration, "Drops a record if its key has occurred within this time."),
        key("suppress", Type::Duration, "Delays the updates of a key for this time, and emits only the latest."),
        key("aggregate", MAPPING, "Aggregates by key: a function such as `count()`, or one for each field of `into`."),
        key("cogroup", Type::List(&INPUT), "The input stages of an `aggregate` over several inputs."),
        key("window", Type::Mapping(&WINDOW), "The window of an `aggregate`."),
        key("late", INPUT, "Receives the records that arrive too late for this stage."),
        key("join", INPUT, "Joins `from` with this stream, table or global table."),
        key("kind", word::<JoinKind>(), "The join type. Default: `inner`."),
        key("on", Type::Expression, "The key to look up, for a foreign-key join or a global table."),
        key(
            "within",
            Type::Either(&[Type::Duration, Type::Mapping(&WITHIN)]),
            "The maximum time between the two records of a stream-stream join.",
        ),
        key(
            "grace",
            Type::Duration,
            "How long a `process`, a `dedupe`, a query, or a join with a versioned table waits for out-of-order records.",
        ),
        key("sql", Type::Text, "A query over other stages, or the path of a `.sql` file."),
        key("emit", word::<Emit>(), "When the windows of a query emit their results. Default: `eager`."),
        key("process", Type::Expression, "Custom logic with per-key state and timers."),
        key("state", PAYLOAD, "The state type of a `process`."),
        key(
            "into",
            PAYLOAD,
            "The output type. A `process` can list several schemas. Default: the sink's, or inferred.",
        ),
        key(
            "carry",
            Type::Either(&[Type::Word(|| vec!["all"]), Type::List(&Type::Text)]),
            "The fields of the input that a `map` or a `join` copies to its output.",
        ),
        key(
            "sink",
            Type::Either(&[TOPIC, Type::List(&TOPIC)]),
            "Writes to a topic, or to one of several by `choose` or by the type of each record.",
        ),
        key("choose", Type::Expression, "The name of the topic, among those of `sink`, that a record is written to."),
        key("partition", Type::Expression, "The partition that a sink writes to, modulo the partition count."),
        key("headers", Type::Map(MapKey::Text, &Type::Expression), "The headers that a sink adds to each record."),
        key("was", Type::Text, "The stage's previous name, whose state and internal topics it keeps."),
        ALLOW,
    ],
    later: &["doc"],
};

pub(crate) const TYPED_FIELD: Shape = Shape {
    noun: "field",
    keys: &[
        key("value", Type::Expression, "The expression."),
        key("type", Type::Text, "Its Rust type, such as `Option<String>`, if that cannot be inferred."),
    ],
    later: &[],
};

pub(crate) const WINDOW: Shape = Shape {
    noun: "the window of stage",
    keys: &[
        key("tumbling", Type::Duration, "The size of fixed windows that do not overlap."),
        key("hopping", Type::Duration, "The size of overlapping windows, which advance by `every`."),
        key("every", Type::Duration, "The advance interval of a hopping window."),
        key("offset", Type::Duration, "Shifts the starts of tumbling or hopping windows. Default: 0."),
        key(
            "time_zone",
            Type::Text,
            "Aligns tumbling or hopping windows with a zone such as `Europe/Berlin`. Default: UTC.",
        ),
        key("sliding", Type::Duration, "The size of a sliding window."),
        key("session", Type::Duration, "The inactivity gap that ends a session window."),
        key("grace", Type::Duration, "How long a window accepts out-of-order records after its end. Default: 0."),
        key("emit", word::<Emit>(), "Whether every update is emitted, or only the final result. Default: `eager`."),
        key("late", word::<Lateness>(), "What happens to a record whose window has closed. Default: `drop`."),
    ],
    later: &["on_late"],
};

pub(crate) const WITHIN: Shape = Shape {
    noun: "`within` of stage",
    keys: &[
        key("before", Type::Duration, "How much earlier the other record may be. Default: 0."),
        key("after", Type::Duration, "How much later the other record may be. Default: 0."),
        key("grace", Type::Duration, "How long out-of-order records are accepted. Default: 0."),
    ],
    later: &[],
};

pub(crate) const ENRICH: Shape = Shape {
    noun: "the `enrich` of stage",
    keys: &[
        key("concurrency", Type::Integer, "The number of concurrent calls. Default: 16."),
        key("deadline", Type::Duration, "The timeout of one call."),
    ],
    later: &[],
};
