//! Describes the internal topics of a stream processor, and resets or moves its state.
//!
//! * `watermarks`: the progress of event time in running instances; `reset`: deleting the state; `reset_effects`: its losses;
//!   `repartition`: moving the state; `placement`: the records that a reset must not read again.

mod watermarks;
pub(crate) mod reset;
pub(crate) mod reset_effects;
mod repartition;
mod placement;

use serde::{Serialize, Serializer};
use topology::internal::ir::{FlowRole, Service, Topology};

use crate::FORMAT_VERSION;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;

pub use self::repartition::{Repartition, RepartitionReport};
pub use self::reset::{ProcessorReset, ResetReport};
pub use self::watermarks::{
    EventTimeProgress, InputPartition, Instances, Wait, Watermark, event_time_progress, watermarks,
};

/// The report of `topology processors describe`.
#[derive(Debug, Serialize)]
pub struct ProcessorReport {
    format_version: u32,
    /// The name of the processor.
    pub processor: String,
    /// Its internal topics.
    pub topics: Vec<InternalTopic>,
    /// Its watermarks. `describe` leaves this empty, for the caller to fill from [`watermarks()`].
    pub watermarks: Vec<Watermark>,
}

/// An internal topic of a processor, and its size.
#[derive(Debug, Serialize)]
pub struct InternalTopic {
    /// The name.
    pub topic: String,
    /// The stage that it belongs to.
    pub stage: String,
    /// Its purpose.
    #[serde(serialize_with = "role_name")]
    pub role: FlowRole,
    /// The number of partitions; `None` if the topic does not exist yet.
    pub partitions: Option<usize>,
    /// The number of offsets between the log start and the log end, in all partitions.
    pub offsets: i64,
}

/// Measures the internal topics of a processor.
pub fn describe(context: &ClusterContext, topology: &Topology, service: &Service) -> Result<ProcessorReport, Failure> {
    let mut topics = Vec::new();
    if let Some(processor) = service.processor() {
        for topic in topology.flow_topics(service) {
            let numbers = context.client.of(topic.name.as_str())?;
            let partitions: Vec<_> = numbers.iter().flatten().map(|number| (topic.name.to_string(), *number)).collect();
            topics.push(InternalTopic {
                topic: topic.name.to_string(),
                stage: processor.stage(topic.role.stage()).name.to_string(),
                role: topic.role,
                partitions: numbers.map(|numbers| numbers.len()),
                offsets: context.client.bounds(&partitions)?.values().map(|bounds| bounds.end - bounds.first).sum(),
            });
        }
    }
    let processor = service.name.to_string();
    Ok(ProcessorReport { format_version: FORMAT_VERSION, processor, topics, watermarks: Vec::new() })
}

fn role_name<S: Serializer>(role: &FlowRole, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(match role {
        FlowRole::Changelog(_) | FlowRole::References(_) => "changelog",
        FlowRole::Repartition(_) => "repartition",
        FlowRole::Questions(_) => "questions",
        FlowRole::Answers(_) => "answers",
    })
}
