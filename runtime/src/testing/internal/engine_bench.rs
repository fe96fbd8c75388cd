//! Runs the real task loop and commit thread of a processor on topics in memory, to measure them without a Kafka client.

mod cluster;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Runtime};

use crate::client::producer::Producer;
use crate::client::producer::packing::PACK_BYTES;
use crate::engine::application::OfflineApplication;
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::RecordQueue;
use crate::engine::transactions::{Sizing, Transactions};
use crate::engine::worker::TaskContext;
use crate::librdkafka::Outgoing;
use crate::processor::Processor;
use crate::processor::stateful::offline::{OfflineConfig, OfflineProcessor, OfflineState};
use crate::record::time::{EventTimeLimit, milliseconds};
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::Shutdown;
use crate::service::settings::WriteFormat;
use crate::streams::watermark::ends::History;
use crate::testing::{context, register};
use cluster::MemoryCluster;

/// Batches then end at their size and not at a time, so a profiler does not change what the engine does.
const SLOWDOWN: u32 = 1000;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A processor and its topics.
pub struct EngineBench {
    application: OfflineApplication,
    state: OfflineState,
    cluster: MemoryCluster,
    runtime: Runtime,
}

impl EngineBench {
    /// Every topic gets this many partitions. `schema_ids` has the id of each subject that the input records use.
    ///
    /// # Panics
    ///
    /// If no thread can be started.
    pub fn new(processor: Processor, partitions: i32, schema_ids: &BTreeMap<String, u32>) -> Self {
        let packed = processor.repartition_formats(WriteFormat::Automatic).packed;
        let inputs: Vec<&'static str> = processor.application.inputs.iter().map(|schemas| schemas.topic).collect();
        let cluster = MemoryCluster::new(&processor.application.outputs(), &inputs, partitions);
        let client = cluster.clone();
        let connect =
            |outputs: &[TopicSchemas]| Producer::simulated(outputs, Box::new(move |_| Box::new(client.clone())));
        let config = OfflineConfig { horizon: EventTimeLimit::ONE_DAY, ..OfflineConfig::TEST };
        let OfflineProcessor { application, state } =
            processor.max_producer_delay(POLL_INTERVAL).into_offline(connect, config);
        register(&application.schemas, schema_ids);
        application
            .written
            .iter()
            .for_each(|output| application.producer.set_partition_count(output.topic, partitions));
        packed.into_iter().for_each(|topic| application.producer.pack(topic, PACK_BYTES));
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        Self { application, state, cluster, runtime: runtime.expect("a thread can be started") }
    }

    /// Appends a record to a topic, if the processor reads it.
    pub fn add(&self, topic: &str, key: &[u8], value: &[u8], timestamp: i64) {
        let (key, value, timestamp) = (Some(key), Some(value), Some(timestamp));
        self.cluster.append(topic, &Outgoing { key, value, timestamp, ..Outgoing::default() });
    }

    /// Processes and commits all records. Returns how many records each topic has received from the processor.
    ///
    /// # Errors
    ///
    /// The error that has stopped the processor.
    #[inline(never)]
    pub fn run(&self) -> Result<Vec<(&'static str, u64)>, String> {
        let shutdown = Shutdown::new();
        self.cluster.publish_ends();
        let tasks = self.start_tasks(&shutdown)?;
        let (started, mut history) = (Instant::now(), History::new(&self.state.ends));
        loop {
            // A task commits after it has written its output, so the end offsets must be read last.
            let committed: Vec<i64> = tasks.iter().map(|(_, task)| task.next().unwrap_or_default()).collect();
            let ends = self.cluster.ends();
            let end_of =
                |(topic, task): &(&str, Arc<PartitionState>)| ends[topic][task.partition().unsigned_abs() as usize];
            if tasks.iter().map(end_of).eq(committed.into_iter().map(Some)) {
                return Ok(self.cluster.written());
            }
            if let Some(error) = shutdown.error() {
                return Err(error.to_string());
            }
            self.state.ends.publish(history.push(ends, [milliseconds(started.elapsed()); 2]));
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Starts the commit thread and the tasks. Returns the topic and the state of each input partition.
    fn start_tasks(&self, shutdown: &Shutdown) -> Result<Vec<(&'static str, Arc<PartitionState>)>, String> {
        let OfflineApplication { info, on_error, routes, producer, .. } = &self.application;
        let transactions = Transactions::begin(producer, shutdown, Arc::default(), Sizing::default());
        let transactions = Arc::new(transactions.map_err(|error| error.to_string())?);
        transactions.of(self.cluster.clone());
        let mut tasks = Vec::new();
        for route in routes {
            let topic = route.schemas().topic;
            let task_context = Arc::new(TaskContext {
                transactions: Some(Arc::clone(&transactions)),
                shutdown: shutdown.clone(),
                on_error: *on_error,
                slowdown: SLOWDOWN,
                ..TaskContext::with_defaults(context(*info), self.state.metrics.consumed(topic))
            });
            for (partition, records) in (0..).zip(self.cluster.partitions(topic)) {
                records.freeze();
                let (state, queue) = (Arc::new(PartitionState::new(partition)), RecordQueue::Stored(records));
                Arc::clone(route).spawn(Arc::clone(&state), queue, Arc::clone(&task_context), self.runtime.handle());
                tasks.push((topic, state));
            }
        }
        Ok(tasks)
    }
}

impl std::fmt::Debug for EngineBench {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EngineBench").field("service", &self.application.info).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::Utf8;
    use crate::{HandlerError, Output, ServiceInfo, Topic};

    const LINES: Topic<Utf8, Utf8> = Topic::new("lines");
    const BY_WORD: Topic<Utf8, Utf8> = Topic::new("by-word-repartition");
    const WORDS: Topic<Utf8, Utf8> = Topic::new("words");

    fn split(_: &str, line: &str, output: &mut Output) -> Result<(), HandlerError> {
        line.split(' ').try_for_each(|word| output.send(&BY_WORD, word, word))
    }

    fn forward(key: &str, word: &str, output: &mut Output) -> Result<(), HandlerError> {
        output.send(&WORDS, key, word)
    }

    #[test]
    fn a_run_ends_when_the_last_topic_has_all_records_or_a_record_fails() {
        let run = |line: &[u8]| {
            let processor = Processor::new(ServiceInfo { topology: "text", name: "words" }, "words").exactly_once();
            let processor = processor.flow(LINES, split).flow(BY_WORD, forward).repartition(BY_WORD).sink(WORDS);
            let bench = EngineBench::new(processor, 3, &BTreeMap::new());
            (1..=5000).for_each(|time| bench.add("lines", time.to_string().as_bytes(), line, time));
            bench.run().map(BTreeMap::from_iter)
        };
        assert_eq!(run(b"one two"), Ok([("by-word-repartition", 10_000), ("words", 10_000)].into()));
        assert!(run(b"\xff").is_err_and(|error| error.contains("lines[")));
    }
}
