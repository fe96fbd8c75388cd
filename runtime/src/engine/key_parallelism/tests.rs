//! Tests of concurrent processing within a partition.

use std::collections::{BTreeSet, HashMap};
use std::sync::Mutex;

use tokio::sync::Semaphore;
use tokio::task::yield_now;

use super::*;
use crate::client::producer::AckTracker;
use crate::engine::Task;
use crate::engine::task::SimpleTask;
use crate::engine::{Failure, RawRecord};
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Bytes, Nothing};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::{Context, ServiceInfo};
use crate::service::metrics::Metrics;

/// A task that yields for a time that depends on the record, and checks the invariants meanwhile.
struct Watched {
    schemas: TopicSchemas,
    partition_state: Arc<PartitionState>,
    log: Mutex<Log>,
}

#[derive(Default)]
struct Log {
    in_flight: BTreeSet<i64>,
    max_in_flight: usize,
    last: HashMap<Vec<u8>, i64>,
    done: usize,
}

impl SimpleTask for Watched {}

impl Task for Watched {
    type State = ();

    fn new_state(&self) {}

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    async fn process(&self, raw: &RawRecord<'_>, _: &Context, (): &mut (), _: &mut AckTracker) -> Result<(), Failure> {
        let key = raw.key.unwrap_or_default().to_vec();
        {
            let mut log = self.log.lock().unwrap();
            log.in_flight.insert(raw.offset);
            log.max_in_flight = log.max_in_flight.max(log.in_flight.len());
            let before = log.last.insert(key, raw.offset);
            assert!(before.is_none_or(|before| before < raw.offset), "records of one key come in order");
        }
        for _ in 0..raw.offset.unsigned_abs().wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 58 {
            yield_now().await;
        }
        let mut log = self.log.lock().unwrap();
        let committed = self.partition_state.next().unwrap_or_default();
        assert!(log.in_flight.first().is_none_or(|first| committed <= *first), "no record in flight is committed");
        log.in_flight.remove(&raw.offset);
        log.done += 1;
        Ok(())
    }
}

#[tokio::test]
async fn keeps_the_order_of_each_key_and_commits_without_gaps() {
    let partition_state = Arc::new(PartitionState::new(0));
    let schemas = TopicSchemas::of(Topic::<Nothing, Bytes>::new("source"));
    let watched = Arc::new(Watched { schemas, partition_state: Arc::clone(&partition_state), log: Mutex::default() });
    let context = crate::testing::context(ServiceInfo { topology: "t", name: "s" });
    let task_context = TaskContext {
        width: 8,
        permits: Some(Arc::new(Semaphore::new(5))),
        ..TaskContext::with_defaults(context, Metrics::new().consumed("source"))
    };
    let (queue, records) = unbounded_channel();
    let parallelism = KeyParallelism::new(
        Arc::clone(&watched),
        Arc::clone(&partition_state),
        RecordQueue::Given(records, None),
        Arc::new(task_context),
        8,
    );
    let task = tokio::spawn(parallelism.run());
    // Offsets have gaps, as with transactions and compaction, and restart once.
    for offset in (0..3000).map(|number| number * 2).chain(0..500) {
        if offset == 0 {
            watched.log.lock().unwrap().last.clear();
        }
        let key = (offset % 7 != 0).then(|| (offset % 37).to_string().into_bytes());
        if key.is_none() {
            continue;
        }
        queue.send(OwnedRecord { offset, key, ..OwnedRecord::default() }).unwrap();
        if offset == 5998 {
            while watched.log.lock().unwrap().done < 2571 {
                yield_now().await;
            }
        }
    }
    while watched.log.lock().unwrap().done < 2571 + 428 {
        yield_now().await;
    }
    partition_state.halt();
    task.await.unwrap();
    assert_eq!(partition_state.next(), Some(500));
    let max_in_flight = watched.log.lock().unwrap().max_in_flight;
    assert!((2..=5).contains(&max_in_flight), "{max_in_flight} at a time");
}
