//! Compares the stream operators with those of Kafka Streams, on random records.
//!
//! * Each operator has a module, with flows written as generated code is, and the topologies that they must agree with.
//! * `compare` runs both sides and shrinks an input on which they differ. `oracle` runs Kafka Streams'
//!   `TopologyTestDriver`.
//! * `records` defines the input and output records, and `aggregates` adapts the aggregate functions to them.
//! * `updates` compares whole generated flows with batch computations instead.
//!
//! Intentional differences:
//!
//! | Kafka Streams | this runtime | how the tests allow for it |
//! |---|---|---|
//! | every record retracts its session, even if the window stays the same | a session is retracted only when another replaces it | `Equivalence::AsSessions` |
//! | a session that was emitted as final can be merged and emitted again while its store retains it | a final session stays closed | lateness is at most the grace period |
//! | each side of a stream join retains records for the length of the window, by its own stream time | records are retained while a match can still arrive, by the stream time of both sides | lateness is at most the grace period, and windows extend in both directions |
//! | a late record without a match is emitted at once, and again if a match arrives | it is emitted once, when the grace period ends | lateness is at most the window |
//! | a versioned table discards every row that is older than its history retention | it discards such a row only if a later row of its key had replaced it by then | lateness is at most the history retention |
//! | a table emits a tombstone for a row that never existed | it emits nothing | `Equivalence::AsTables` |
//! | when a row loses its foreign key, the tombstone has the later timestamp of the two joined rows | it has the timestamp of that row | records arrive in order |
//! | the first record of a sliding window can be emitted twice | it is emitted once | `Equivalence::AsTables` |

#![expect(clippy::ref_option, clippy::unnecessary_wraps, reason = "all flow steps share one signature")]

mod aggregates;
mod compare;
mod foreign_key_join;
mod oracle;
mod records;
mod sessions;
mod sliding;
mod stream_join;
mod suppress;
mod tables;
mod updates;
mod versioned_table;
mod windows;
