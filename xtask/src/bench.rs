//! The figures of the README: each benchmark prints ours, and the peer's from the same run where there is one.
//!
//! * `lint`: `lint`, the language server and `plan` on 10,000 topics: time and peak memory.
//! * `codec`: encode and decode of the example's order against `apache-avro`.
//! * `broker`: the embedded cluster beside Apache Kafka.
//! * `schema`: schemas read, written and compared, beside `apache-avro` and Java's Avro; `lint --against` of 5,000.
//! * `services`: generated services beside the same work by hand on rdkafka.
//! * `send`: awaited sends with many calls in flight, beside rdkafka's `FutureProducer`; a part of `services`.
//! * `streams`: generated stream processors beside Kafka Streams.
//! * `aggregates`: accounts that decide about commands, beside Axon and the same by hand; a part of `streams`.
//! * `nexmark-disk`: five Nexmark queries with their state on disk, beside Flink with `RocksDB`.
//! * `disk`: state stores on disk with ten million keys; a part of `streams`.
//! * `nexmark`: the queries of `examples/nexmark` beside Flink SQL.
//! * `registry`: the registry's start, memory, lookups and registrations.
//! * `console`: the console beside 10,000 topics and 1,000 groups; with `kafka` on Apache Kafka.
//! * `provision`: a large cluster planned, applied and imported, beside the same one resource at a time; with `kafka` on Apache Kafka.
//! * `up`: the phases of a cold and a warm start, and the time from a saved edit to the service running again.

mod lint;
mod keystroke;
mod against;
mod measure;
mod plan;
mod up;

use crate::shell;

pub(crate) use measure::child as measured_child;

const ALL: [&str; 11] =
    ["lint", "codec", "broker", "services", "streams", "nexmark", "schema", "registry", "console", "provision", "up"];
/// What can be run alone of them.
const PARTS: [(&str, &str); 4] =
    [("send", "services"), ("aggregates", "streams"), ("disk", "streams"), ("nexmark-disk", "nexmark")];

pub(crate) fn run(names: &[&str]) -> Result<(), String> {
    let is_known = |name: &str| ALL.contains(&name) || PARTS.iter().any(|(part, _)| *part == name);
    if let Some(other) = names.iter().find(|name| !is_known(name)) {
        return Err(format!(
            "no benchmark `{other}`; there are {}, send, aggregates, disk and nexmark-disk",
            ALL.join(", ")
        ));
    }
    let names = if names.is_empty() { &ALL[..] } else { names };
    let cli = ["build", "--release", "--package", "topology-cli"];
    shell::step("release build", shell::cargo().args(cli))?;
    for name in names {
        match *name {
            "lint" => {
                lint::run()?;
                plan::run()?;
            }
            "codec" | "broker" | "services" | "streams" | "nexmark" | "registry" | "console" | "provision" => {
                program(name, &[])?;
            }
            "send" => program("services", &["--", "send"])?,
            "nexmark-disk" => program("nexmark", &["--", "--disk"])?,
            "aggregates" | "disk" => program("streams", &["--", name])?,
            "schema" => {
                program(name, &[])?;
                against::run()?;
            }
            _ => up::run()?,
        }
    }
    Ok(())
}

/// A benchmark that is a program of its own.
fn program(name: &str, arguments: &[&str]) -> Result<(), String> {
    let words = ["run", "--quiet", "--release", "--package", "topology-bench", "--bin", name];
    shell::step(name, shell::cargo().args(words).args(arguments))
}
