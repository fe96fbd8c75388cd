//! The subpackage `runtime`: a private copy of `languages/python`, or modules that re-export its distribution.

use topology::internal::ir::Topology;

use super::names::Names;
use crate::file::File;
use crate::internal::languages::template::fill;
use crate::render::HEADER;

const SOURCES: [(&str, &str); 68] = runtime_sources!(
    "python/src/topology_runtime",
    [
        "__init__.py",
        "async_producer.py",
        "avro/__init__.py",
        "avro/binary.py",
        "avro/classes.py",
        "avro/logical.py",
        "avro/model.py",
        "avro/read.py",
        "avro/write.py",
        "backpressure.py",
        "batch.py",
        "broadcast.py",
        "channel.py",
        "cluster.py",
        "config.py",
        "consumer.py",
        "deadline.py",
        "delivery.py",
        "errors.py",
        "failure.py",
        "fetch_watch.py",
        "first_batch.py",
        "forks.py",
        "gaps.py",
        "group.py",
        "handler_context.py",
        "host.py",
        "http.py",
        "id_header.py",
        "json_logical.py",
        "json_schema.py",
        "key_version.py",
        "lifetime.py",
        "listener.py",
        "logs.py",
        "loop_sender.py",
        "losses.py",
        "message.py",
        "metrics.py",
        "model_schema.py",
        "offsets.py",
        "output.py",
        "owner_watch.py",
        "partition.py",
        "partitioner.py",
        "probes.py",
        "process.py",
        "processor.py",
        "producer.py",
        "progress.py",
        "registry.py",
        "renewal.py",
        "running.py",
        "schema.py",
        "sender.py",
        "service.py",
        "session.py",
        "signals.py",
        "status.py",
        "testing.py",
        "tokens.py",
        "topic.py",
        "tuning.py",
        "unknown_types.py",
        "values.py",
        "variables.py",
        "workers.py",
        "write_watch.py",
    ]
);
const PROTOBUF: [(&str, &str); 2] =
    runtime_sources!("python/src/topology_runtime", ["protobuf.py", "protobuf_files.py"]);
/// The files that a private copy does not need.
const DISTRIBUTION: [(&str, &str); 3] =
    runtime_sources!("python", ["pyproject.toml", "src/topology_runtime/py.typed", "src/topology_runtime/version.py"]);

/// The files of the distribution `topology-runtime`, relative to its own directory.
pub fn project() -> Vec<File> {
    let sources = SOURCES.into_iter().chain(PROTOBUF);
    let sources = sources.map(|(path, text)| File::generated(format!("src/topology_runtime/{path}"), text));
    DISTRIBUTION.into_iter().map(|(path, text)| File::generated(path, text)).chain(sources).collect()
}

/// The path in the package and the content of each module.
pub(super) fn modules(topology: &Topology, names: &Names<'_>) -> Vec<(String, String)> {
    let protobuf = PROTOBUF.into_iter().filter(|_| !names.description.proto_files.is_empty());
    let is_shared = topology.runtime_dependency().is_some();
    let modules = SOURCES.into_iter().chain(protobuf).map(|(path, text)| {
        let text = if is_shared { reexport(&names.package, path) } else { text.to_owned() };
        (format!("runtime/{path}"), format!("# {HEADER}\n{text}"))
    });
    modules.collect()
}

fn reexport(package: &str, path: &str) -> String {
    if path == "__init__.py" {
        return fill!(include_str!("templates/runtime.py.txt"), package, version = env!("CARGO_PKG_VERSION"));
    }
    let module = path.trim_end_matches(".py").trim_end_matches("/__init__").replace('/', ".");
    format!("from topology_runtime.{module} import *  # noqa: F403\n")
}
