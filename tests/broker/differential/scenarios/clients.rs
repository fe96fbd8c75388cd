//! What whole clients do: each scenario is the same program on both clusters.

use crate::Scenario;

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("java: a topic from birth to death", |client| client.java("a topic from birth to death")),
    ("java: topics that are refused", |client| client.java("topics that are refused")),
    ("java: partitions are added", |client| client.java("partitions are added")),
    ("java: topic configs are altered", |client| client.java("topic configs are altered")),
    ("java: configs that are refused", |client| client.java("configs that are refused")),
    ("java: broker configs are altered", |client| client.java("broker configs are altered")),
    ("java: records are deleted", |client| client.java("records are deleted")),
    ("java: offsets by time", |client| client.java("offsets by time")),
    ("java: quotas are altered", |client| client.java("quotas are altered")),
    ("java: scram users are altered", |client| client.java("scram users are altered")),
    ("java: acls are altered", |client| client.java("acls are altered")),
    ("java: a partition is reassigned", |client| client.java("a partition is reassigned")),
    ("java: leaders are elected", |client| client.java("leaders are elected")),
    ("java: what the cluster says", |client| client.java("what the cluster says")),
    ("java: features", |client| client.java("features")),
    ("java: brokers and voters that are refused", |client| client.java("brokers and voters that are refused")),
    ("java: a share consumer holds a record for longer", |client| {
        client.java("a share consumer holds a record for longer");
    }),
    ("java: a share consumer wants one record at a time", |client| {
        client.java("a share consumer wants one record at a time");
    }),
    ("java: producing what is refused", |client| client.java("producing what is refused")),
    ("java: every codec", |client| client.java("every codec")),
    ("java: headers nulls and timestamps", |client| client.java("headers nulls and timestamps")),
    ("java: a compacted topic wants keys", |client| client.java("a compacted topic wants keys")),
    ("java: log append time", |client| client.java("log append time")),
    ("java: two consumers share a topic", |client| client.java("two consumers share a topic")),
    ("java: two cooperative consumers share a topic", |client| client.java("two cooperative consumers share a topic")),
    ("java: two consumers of the new protocol share a topic", |client| {
        client.java("two consumers of the new protocol share a topic");
    }),
    ("java: a static member comes back", |client| client.java("a static member comes back")),
    ("java: group offsets", |client| client.java("group offsets")),
    ("java: groups that are refused", |client| client.java("groups that are refused")),
    ("java: a transaction is committed and one is aborted", |client| {
        client.java("a transaction is committed and one is aborted");
    }),
    ("java: a fenced producer", |client| client.java("a fenced producer")),
    ("java: offsets in a transaction", |client| client.java("offsets in a transaction")),
    ("java: a transaction that times out", |client| client.java("a transaction that times out")),
    ("java: producers are described", |client| client.java("producers are described")),
];
