//! The layers of `operate`.

use super::{Layered, Restriction};

pub(super) const CRATE: Layered = Layered {
    source: "crates/operate/src",
    layers: &[
        &["FORMAT_VERSION", "event", "failure", "text"],
        &["aliases", "files", "git", "instance", "interrupt", "schema_diff"],
        &["context", "databases", "processes", "replicas"],
        &["log", "settings"],
        &["connectors", "dlq", "flow_records", "program", "topic"],
        &["monitor", "pause", "testing"],
        &["aggregates", "offsets", "savepoint"],
        &["plan", "processor", "replay"],
        &["migrate"],
        &["rebuild"],
        &["facade", "internal"],
    ],
    restrictions: &[Restriction {
        code: "Reader::open(",
        modules: &["log"],
        problem: "records are read with `log::read`",
    }],
};
