//! Provides the run-time library of `languages/java`, as a copy in a generated library or as a Maven project.

use topology::internal::ir::Topology;

use super::source::with_header;
use super::{SOURCES, maven};
use crate::file::File;
use crate::internal::languages::description::Description;

pub(super) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The Maven project of `topology:topology-runtime`, with paths relative to its directory.
pub fn project() -> Vec<File> {
    let sources = sources().map(|(path, text)| File::generated(format!("src/main/java/topology/runtime/{path}"), text));
    sources.chain([File::generated("pom.xml", maven::runtime_pom())]).collect()
}

/// The version that the generated library depends on; `None` if it has a copy. Maven cannot depend on a Git revision.
pub(super) fn required_version(topology: &Topology) -> Option<&str> {
    topology.runtime_dependency()?.version.as_deref()
}

/// The copy, which needs protobuf-java only if a schema does.
pub(super) fn files(description: &Description<'_>) -> impl Iterator<Item = File> {
    let has_protobuf = !description.proto_files.is_empty();
    let needed = sources().filter(move |(_, text)| has_protobuf || !text.contains("import com.google.protobuf"));
    needed.map(|(path, text)| File::generated(format!("{SOURCES}/topology/runtime/{path}"), with_header(text)))
}

#[expect(clippy::too_many_lines, reason = "it lists one file on each line")]
fn sources() -> impl Iterator<Item = (&'static str, &'static str)> {
    let sources = runtime_sources!(
        "java/src/main/java/topology/runtime",
        [
            "AsyncSends.java",
            "Backoff.java",
            "Backpressure.java",
            "Broadcast.java",
            "CircuitBreaker.java",
            "ClientProperties.java",
            "ClusterWatch.java",
            "Codec.java",
            "Commits.java",
            "Connection.java",
            "ConsumerService.java",
            "Context.java",
            "Crc32Partitioner.java",
            "Deadline.java",
            "ExitFlush.java",
            "Failure.java",
            "FailureHeaders.java",
            "FetchWait.java",
            "Format.java",
            "FramedCodec.java",
            "GroupMember.java",
            "HandlerClock.java",
            "HandlerCost.java",
            "Harness.java",
            "Http.java",
            "HttpPort.java",
            "IdHeader.java",
            "KafkaTransport.java",
            "KeyEncoding.java",
            "Logging.java",
            "Losses.java",
            "Message.java",
            "Metric.java",
            "Metrics.java",
            "MetricsText.java",
            "OnError.java",
            "Outcome.java",
            "Outgoing.java",
            "OutputBuffer.java",
            "OutputWatch.java",
            "Outputs.java",
            "Outstanding.java",
            "OwnerWatch.java",
            "PartitionTask.java",
            "PartitionWorker.java",
            "Pipeline.java",
            "PollLoop.java",
            "Positions.java",
            "Probes.java",
            "ProducerService.java",
            "Progress.java",
            "Readiness.java",
            "RecordProcessor.java",
            "Refetcher.java",
            "Registry.java",
            "RegistryClient.java",
            "RegistryException.java",
            "RejectException.java",
            "RunningService.java",
            "Secret.java",
            "Security.java",
            "Segment.java",
            "SendException.java",
            "Sender.java",
            "ServiceException.java",
            "ServiceProcess.java",
            "SettingsReader.java",
            "Threads.java",
            "Tls.java",
            "TokenSource.java",
            "Topic.java",
            "TopicBinding.java",
            "TypeFilter.java",
            "TypeHeaderCodec.java",
            "UnreadableBatches.java",
            "Variables.java",
            "Versions.java",
            "Waiter.java",
            "WorkQueues.java",
            "Written.java",
            "package-info.java",
            "codec/AvroComparison.java",
            "codec/AvroDefaults.java",
            "codec/AvroDuration.java",
            "codec/AvroReader.java",
            "codec/AvroResolver.java",
            "codec/AvroSchemas.java",
            "codec/AvroWriter.java",
            "codec/BytesRoot.java",
            "codec/ClassCheck.java",
            "codec/Contract.java",
            "codec/DecodeException.java",
            "codec/EncodeException.java",
            "codec/JacksonType.java",
            "codec/Json.java",
            "codec/JsonLogical.java",
            "codec/JsonNullable.java",
            "codec/JsonReader.java",
            "codec/JsonWriter.java",
            "codec/ProtobufComparison.java",
            "codec/ProtobufOutline.java",
            "codec/ProtobufType.java",
            "codec/SchemaType.java",
            "codec/SpecificType.java",
            "codec/Utf8.java",
            "codec/package-info.java"
        ]
    );
    sources.into_iter()
}
