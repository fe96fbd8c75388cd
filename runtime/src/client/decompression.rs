//! Makes a service unready while a partition has a batch that cannot be decompressed.
//!
//! The client fetches such a batch again and again, and reports an error each time. It skips nothing, and a new client
//! would fail in the same way, so the service waits.

use std::sync::Arc;
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use crate::librdkafka::{Batch, Fetched};
use crate::service::readiness::{Readiness, Stall};

/// Without another error for this long, the batch is gone, as after retention.
const ERROR_LIFETIME: Duration = Duration::from_secs(10);

/// The state of one partition.
#[derive(Debug, Default)]
pub(crate) struct DecompressionWatch {
    /// The offset of the batch, and the time of its latest error.
    stall: Option<(i64, Instant, Stall)>,
}

impl DecompressionWatch {
    /// Removes the decompression errors from what was taken, and reports them.
    pub(crate) fn filter(&mut self, topic: &str, batch: &mut Batch, readiness: &Arc<Readiness>) {
        let mut has_errors = false;
        for fetched in (0..batch.len()).filter_map(|index| batch.get(index)) {
            let offset = fetched.offset();
            let Some(cause) = cause(fetched) else {
                self.stall.take_if(|(stalled, ..)| fetched.error().is_none() && offset >= *stalled);
                continue;
            };
            has_errors = true;
            let stall = self.stall.take().filter(|(stalled, ..)| *stalled == offset).map(|(.., stall)| stall);
            let stall = stall.unwrap_or_else(|| {
                let partition = fetched.partition();
                readiness.stall(format!(
                    "{topic}[{partition}] has a batch at offset {offset} that cannot be decompressed: {cause}"
                ))
            });
            self.stall = Some((offset, Instant::now(), stall));
        }
        self.stall.take_if(|(_, failed, _)| failed.elapsed() >= ERROR_LIFETIME);
        if has_errors {
            batch.retain(|fetched| cause(fetched).is_none());
        }
    }
}

#[inline]
fn cause(fetched: Fetched<'_>) -> Option<&'static str> {
    match fetched.error()? {
        RDKafkaErrorCode::NotImplemented | RDKafkaErrorCode::UnsupportedCompressionType => Some(
            "this build lacks its codec. For zstd, set `compression.type: zstd` in the topic's `config` and generate \
             the service again, or enable the feature `zstd` of `topology-runtime`",
        ),
        RDKafkaErrorCode::BadCompression => Some(
            "its data is corrupt. To skip its records, stop the service, and move its offset past the batch with \
             `topology offsets reset`",
        ),
        _ => None,
    }
}
