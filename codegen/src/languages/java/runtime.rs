//! Copies the run-time library from `languages/java`.

use super::SOURCES;
use crate::file::File;
use crate::languages::description::Description;
use crate::render::HEADER;

/// The only file that depends on protobuf-java.
const PROTOBUF: &str = "codec/ProtobufType.java";

pub(super) fn files(description: &Description<'_>) -> impl Iterator<Item = File> {
    let sources = runtime_sources!(
        "java/src/main/java/topology/runtime",
        [
            "Backoff.java",
            "CircuitBreaker.java",
            "ClientProperties.java",
            "ClusterWatch.java",
            "Codec.java",
            "Connection.java",
            "ConsumerService.java",
            "Context.java",
            "Deadline.java",
            "Failure.java",
            "FailureHeaders.java",
            "Format.java",
            "FramedCodec.java",
            "GroupMember.java",
            "HandlerClock.java",
            "Harness.java",
            "Http.java",
            "HttpPort.java",
            "IdHeader.java",
            "KeyEncoding.java",
            "Logging.java",
            "Message.java",
            "Metrics.java",
            "OnError.java",
            "Outcome.java",
            "Outgoing.java",
            "OutputBuffer.java",
            "Outputs.java",
            "PartitionTask.java",
            "Pipeline.java",
            "Positions.java",
            "ProducerService.java",
            "Progress.java",
            "Readiness.java",
            "RecordProcessor.java",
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
            "Variables.java",
            "Versions.java",
            "Waiter.java",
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
            "codec/Json.java",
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
    let has_protobuf = !description.proto_files.is_empty();
    let needed = sources.into_iter().filter(move |(path, _)| has_protobuf || *path != PROTOBUF);
    needed.map(|(path, text)| {
        File::generated(format!("{SOURCES}/topology/runtime/{path}"), format!("// {HEADER}\n\n{text}"))
    })
}
