//! The command lines of nodes. Kafka's shell scripts are not used; their defaults (1 GiB heaps, G1) suit servers.

use std::path::Path;

use super::properties;
use crate::distribution::Distribution;

/// The memory limits of a broker. A heap of 256 MiB is enough with the small log cleaner buffer that is configured.
const BROKER: &[&str] = &["-Xms128m", "-Xmx256m", "-XX:MaxDirectMemorySize=128m"];

const ZOOKEEPER: &[&str] = &["-Xms32m", "-Xmx64m"];

/// Connectors buffer records on the heap, which grows only on demand.
const WORKER: &[&str] = &["-Xms128m", "-Xmx1g"];

const TOOL: &[&str] = &["-Xmx128m"];

/// Favours startup time over peak throughput. A JVM that runs out of memory exits, so the supervisor restarts it.
const FAST_STARTUP: &[&str] = &[
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Xshare:auto",
    "-XX:+ExitOnOutOfMemoryError",
    "-Djava.awt.headless=true",
];

pub(super) fn broker(distribution: &Distribution, config: &Path) -> Vec<String> {
    command(distribution, BROKER, &["kafka.Kafka", &config.to_string_lossy()])
}

pub(super) fn zookeeper(distribution: &Distribution, config: &Path) -> Vec<String> {
    let main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
    command(distribution, ZOOKEEPER, &[main, &config.to_string_lossy()])
}

pub(super) fn format(distribution: &Distribution, config: &Path, cluster_id: &str) -> Vec<String> {
    let config = config.to_string_lossy();
    let main = ["kafka.tools.StorageTool", "format", "-t", cluster_id, "-c", &config, "--ignore-formatted"];
    command(distribution, TOOL, &main)
}

/// `logging` is the path of the logging configuration.
pub(super) fn worker(distribution: &Distribution, config: &Path, logging: &str) -> Vec<String> {
    let main = "org.apache.kafka.connect.cli.ConnectDistributed";
    command_with(distribution, WORKER, logging, &[main, &config.to_string_lossy()])
}

fn command(distribution: &Distribution, memory: &[&str], main: &[&str]) -> Vec<String> {
    command_with(distribution, memory, properties::logging(&distribution.version).0, main)
}

fn command_with(distribution: &Distribution, memory: &[&str], logging: &str, main: &[&str]) -> Vec<String> {
    // The path is relative to the working directory, because Log4j 1 takes a URL, in which some absolute paths need
    // escaping.
    let logging = if distribution.version.has_zookeeper() {
        format!("-Dlog4j.configuration=file:{logging}")
    } else {
        format!("-Dlog4j2.configurationFile={logging}")
    };
    let mut arguments: Vec<String> = memory.iter().chain(FAST_STARTUP).map(ToString::to_string).collect();
    arguments.extend([logging, "-cp".to_owned(), distribution.class_path()]);
    arguments.extend(main.iter().map(ToString::to_string));
    arguments
}
