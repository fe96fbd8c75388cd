//! The sequencers and trackers of a whole flow, in a fixed schedule. Only markers travel between its tasks.

use std::collections::HashMap;
use std::sync::Arc;

use super::ends::{Ends, History};
use super::plan::{Declared, Plan, ProducerLimits};
use super::sequencer::Sequencer;
use super::tracker::Tracker;
use super::{Shuffle, UNKNOWN, Writer};
use crate::engine::application::TaskResources;
use crate::engine::output::Output;
use crate::engine::queue::merged::MergedInputs as _;
use crate::engine::queue::{MemoryPartition, RecordQueue};
use crate::record::owned::OwnedRecord;
use crate::record::time::{self, EventTimeLimit};
use crate::schema::format::{Long, Utf8};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::streams::erased::AnyState;
use crate::streams::resources::StreamResources;
use crate::streams::state::changelog::{Changelogs, MemoryChangelogs};

const PARTITIONS: i32 = 2;
/// `ROUND` is the milliseconds between two snapshots, and `DELAY` is `max_producer_delay` in rounds.
const ROUND: i64 = 100;
const DELAY: i64 = 5;

/// Each repartition topic, with the inputs of its writer. The stream `orders` looks up the last topic.
type Route = &'static [(&'static str, &'static [&'static str])];

const ONE_HOP: Route = &[("table", &["rows"])];
const TWO_HOPS: Route = &[("first", &["rows"]), ("table", &["first"])];
const ROUTES: [Route; 5] = [
    ONE_HOP,
    TWO_HOPS,
    &[("first", &["rows"]), ("second", &["first"]), ("table", &["second"])],
    &[("table", &["rows", "other-rows"])],
    &[("first", &["rows"]), ("second", &["first", "other-rows"]), ("table", &["second"])],
];

struct Flow {
    ends: Arc<Ends>,
    history: History,
    now: i64,
    /// Each partition with its end offset.
    topics: HashMap<&'static str, Vec<(MemoryPartition, i64)>>,
    /// Upstream tasks come first.
    tasks: Vec<(Sequencer, Tracker)>,
    /// The topic and the merge time of each source record that was processed.
    processed: Vec<(&'static str, i64)>,
}

impl Flow {
    fn new(route: Route) -> Self {
        let shuffle =
            |&(topic, inputs)| Shuffle { topic, writers: vec![Writer { inputs, after: &[] }].leak(), is_timed: false };
        let declared = Declared {
            limits: ProducerLimits { producer_delay: DELAY * ROUND, ..ProducerLimits::default() },
            shuffles: route.iter().map(shuffle).collect(),
            tables: vec!["table"],
            ..Declared::default()
        };
        let ends = Arc::new(Ends::new(declared, usize::MAX));
        let resources = StreamResources {
            engine: TaskResources::default(),
            changelogs: Changelogs::Memory(MemoryChangelogs::default()),
            ends: Arc::clone(&ends),
            horizon: EventTimeLimit::ONE_DAY,
            queries: Arc::default(),
            calls: None,
        };
        let (mut topics, mut tasks) = (HashMap::<_, Vec<_>>::new(), Vec::new());
        for inputs in route.iter().map(|(_, inputs)| *inputs).chain([&["orders", "table"][..]]) {
            let schemas: Vec<_> = inputs.iter().map(|name| TopicSchemas::of(Topic::<Utf8, Long>::new(name))).collect();
            let plan = Arc::new(Plan::new(&ends.declared, &schemas, &[], &[]));
            for partition in 0..PARTITIONS {
                let queue = |topic: &&'static str| {
                    let log = MemoryPartition::retained();
                    log.set_end(Some(0));
                    topics.entry(*topic).or_default().push((log.clone(), 0));
                    RecordQueue::Stored(log)
                };
                let tracker = Tracker::new(&plan, &resources, partition);
                tasks.push((Sequencer::new(inputs.iter().map(queue).collect(), &tracker, false), tracker));
            }
        }
        Self { history: History::new(&ends), ends, now: 0, topics, tasks, processed: Vec::new() }
    }

    fn append(&mut self, topic: &str, record: OwnedRecord) {
        let Some(partitions) = self.topics.get_mut(topic) else { return };
        let (log, end) = &mut partitions[record.partition as usize];
        log.push(OwnedRecord { offset: *end, ..record });
        *end += 1;
        log.set_end(Some(*end));
    }

    /// Writes a source record, if the flow has its topic.
    fn write(&mut self, topic: &str, partition: i32, time: i64) {
        let (key, value) = (Some(Vec::new()), Some(Vec::new()));
        self.append(topic, OwnedRecord { partition, timestamp: Some(time), key, value, ..OwnedRecord::default() });
    }

    fn take_snapshot(&mut self) {
        self.now += ROUND;
        let ends = |partitions: &[(MemoryPartition, i64)]| partitions.iter().map(|(_, end)| Some(*end)).collect();
        let offsets = self.topics.iter().map(|(topic, partitions)| (*topic, ends(partitions))).collect();
        self.ends.publish(self.history.push(offsets, [self.now; 2]));
    }

    fn take_snapshot_without_leaders(&mut self) {
        self.now += ROUND;
        let offsets = self.topics.iter().map(|(topic, partitions)| (*topic, vec![None; partitions.len()])).collect();
        self.ends.publish(self.history.push(offsets, [self.now; 2]));
    }

    /// Lets each of these tasks process the items that its sequencer releases, and commit.
    fn run(&mut self, tasks: impl Iterator<Item = usize>) {
        for task in tasks {
            let (sequencer, tracker) = &mut self.tasks[task];
            let (batch, mut state) = (sequencer.take(usize::MAX), AnyState::stateless());
            for (raw, (item, _)) in (0..batch.len()).filter_map(|index| batch.get(index)?.ok()).zip(&batch.items) {
                tracker.set_item_targets(&raw, UNKNOWN);
                tracker.stamp(0, &mut Output::new(None)).expect("there is no output");
                tracker.commit(&mut state);
                tracker.consume(&raw);
                self.processed
                    .extend(raw.is_record().then(|| (tracker.plan.inputs[item.input].schemas.topic, item.time)));
            }
            for marker in tracker.markers(&mut state) {
                let headers = marker.headers().into_iter();
                let headers: Vec<_> = headers.map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect();
                for partition in marker.partitions.clone() {
                    self.append(
                        marker.topic,
                        OwnedRecord { partition, headers: headers.clone(), ..OwnedRecord::default() },
                    );
                }
            }
        }
    }

    fn has_looked_up(&self) -> bool {
        self.processed.iter().any(|(topic, _)| *topic == "orders")
    }
}

#[test]
fn a_busy_table_with_old_times_delays_a_lookup_by_a_bounded_time_on_any_route() {
    let stalls = |route: &Route| {
        let mut flow = Flow::new(route);
        flow.write("orders", 0, 1000);
        // Downstream tasks run first, so none ever sees the latest rows. One partition of `other-rows` stays empty.
        for _ in 0..5 * DELAY {
            for (topic, partition, time) in [("rows", 0, 1), ("rows", 1, 2), ("other-rows", 0, 3)] {
                flow.write(topic, partition, time);
            }
            flow.take_snapshot();
            flow.run((0..flow.tasks.len()).rev());
        }
        !flow.has_looked_up()
    };
    assert_eq!(ROUTES.into_iter().filter(stalls).collect::<Vec<_>>(), Vec::<Route>::new());
}

#[test]
fn the_rows_of_one_partition_do_not_make_up_for_an_unread_row_of_another() {
    const STALLED: usize = 1;
    for route in ROUTES {
        let mut flow = Flow::new(route);
        let tasks = 0..flow.tasks.len();
        (0..PARTITIONS).for_each(|partition| flow.write("rows", partition, 1));
        for _ in 0..5 * DELAY {
            flow.take_snapshot();
            flow.run(tasks.clone());
        }
        flow.write("rows", 1, 1);
        flow.write("orders", 0, 1000);
        // The extra row in partition 0 makes the processed offsets add up to the sum of the end offsets.
        let round = |flow: &mut Flow, stalled: Option<usize>| {
            flow.take_snapshot();
            flow.write("rows", 0, 1);
            flow.run(tasks.clone().filter(|task| Some(*task) != stalled));
        };
        (0..20 * DELAY).for_each(|_| round(&mut flow, Some(STALLED)));
        assert!(!flow.has_looked_up(), "{route:?}");
        (0..5 * DELAY).for_each(|_| round(&mut flow, None));
        assert!(flow.has_looked_up(), "{route:?}");
    }
}

/// If it did, the later rows of its partition would wait for an hour, and lookups would overtake them.
#[test]
fn a_first_row_that_is_ahead_does_not_advance_the_time_of_a_repartitioned_table() {
    for route in [ONE_HOP, TWO_HOPS] {
        let mut flow = Flow::new(route);
        flow.write("rows", 0, time::now() + 3_600_000);
        flow.write("rows", 0, 5);
        flow.take_snapshot();
        flow.run(0..1);
        assert_eq!(flow.processed, [("rows", UNKNOWN), ("rows", 5)]);
    }
}

#[test]
fn a_first_lookup_that_is_ahead_gets_the_time_of_the_next_one() {
    let mut flow = Flow::new(ONE_HOP);
    flow.write("orders", 0, time::now() + 3_600_000);
    for round in 0..5 * DELAY {
        if round == DELAY - 2 {
            flow.write("orders", 0, 1000);
        }
        flow.take_snapshot();
        flow.run(0..flow.tasks.len());
    }
    assert_eq!(flow.processed, [("orders", 1000); 2]);
}

#[test]
fn a_lookup_that_is_ahead_and_alone_gets_the_time_of_the_wall_clock() {
    let (mut flow, start) = (Flow::new(ONE_HOP), time::now());
    flow.write("orders", 0, start + 3_600_000);
    for _ in 0..5 * DELAY {
        flow.take_snapshot();
        flow.run(0..flow.tasks.len());
    }
    let [("orders", time)] = flow.processed[..] else { panic!("{:?}", flow.processed) };
    assert!((start..=time::now()).contains(&time));
}

#[test]
fn producers_get_their_whole_delay_after_an_outage() {
    for outage in 1..3 * DELAY {
        let mut flow = Flow::new(ONE_HOP);
        let tasks = 0..flow.tasks.len();
        let rounds = |flow: &mut Flow, count: i64| {
            for _ in 0..count {
                flow.take_snapshot();
                flow.run(tasks.clone());
            }
        };
        rounds(&mut flow, 2 * DELAY);
        flow.write("orders", 0, 1000);
        rounds(&mut flow, 1);
        (0..outage).for_each(|_| flow.take_snapshot_without_leaders());
        rounds(&mut flow, DELAY);
        assert!(!flow.has_looked_up(), "after an outage of {outage} rounds");
        rounds(&mut flow, 2);
        assert!(flow.has_looked_up(), "after an outage of {outage} rounds");
    }
}
