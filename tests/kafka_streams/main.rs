//! The operators of stream processors beside those of Kafka Streams, over random records.
//!
//! * A module for each kind of operator has flows as generated code has them, and the topologies that they must agree with.
//! * `compare` runs both and shows the shortest input that tells them apart; `oracle` is Kafka Streams' own test driver.
//! * `records` are what goes in and comes out, and `aggregates` what they come to.
//! * `updates` compares whole generated flows with batch computations instead.
//!
//! Where we differ on purpose:
//!
//! | Kafka Streams | here | how that is compared |
//! |---|---|---|
//! | each record of a session retracts it, even if it stays the same | a session is retracted when another takes its place | `Alike::AsSessions` |
//! | a session that was told as final can be merged and told again while its store keeps it | it is over | no record is later than the grace |
//! | streams that are joined keep records for as long as the window is, each by its own clock | for as long as one can come for them, by the clock of both | no record is later than the grace, and windows have two sides |
//! | a late record that nothing has come for is told at once, and again if something comes | once, when the grace is over | no record is later than the window |
//! | a versioned table discards every row that is older than its history | only one that a later row of its key has replaced by then | no record is later than the history |
//! | a table tells that a row is gone which never was | nothing | `Alike::AsTables` |
//! | a row that refers to no other any more is gone at the later time of both | at its own | records come in order |
//! | the first record of a sliding window can be told twice | once | `Alike::AsTables` |

#![expect(clippy::ref_option, clippy::unnecessary_wraps, reason = "the steps of flows have one signature")]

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
