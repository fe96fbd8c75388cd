//! The event-time declarations of generated code, and their resolved form for one kind of task.

use std::fmt;
use std::hash::Hasher as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use crate::engine::flow_settings::FlowSettings;
use crate::engine::{Failure, RawRecord, header};
use crate::record::time;
use crate::schema::format::Format;
use crate::schema::prefix;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::streams::erased::{AnyTick, any_tick};
use crate::streams::operator::aggregate::Fnv;
use crate::streams::sub_topology::{State, Tick};

/// Extracts the event time of a record, in milliseconds since 1970. The last argument is its Kafka timestamp. A record without an
/// event time, such as a tombstone, does not advance the watermark.
pub type EventTime<K, V> = fn(&<K as Format>::Borrowed, &<V as Format>::Borrowed, i64) -> Option<i64>;

/// A stage that follows a watermark.
#[derive(Debug)]
pub struct Watermark<S> {
    /// The name of the stage.
    pub stage: &'static str,
    /// The changelog of its state store, if that store has a clock.
    pub changelog: Option<&'static str>,
    /// The topics of its sub-topology whose records reach it. Its watermark is the minimum over them.
    pub inputs: &'static [&'static str],
    /// How far the watermark trails the inputs, in milliseconds: the longest delay of a record in upstream stages.
    pub delay: i64,
    /// The upstream stages of its sub-topology that delay records.
    pub after: &'static [&'static str],
    /// Whether it drops late records.
    pub drops_late: bool,
    /// Emits the results that are due at a watermark, if the stage delays records.
    pub fire: Option<Tick<S>>,
}

/// A [`Watermark`] without the type of its state.
pub(crate) struct WatermarkStage {
    pub(crate) stage: &'static str,
    changelog: Option<&'static str>,
    inputs: &'static [&'static str],
    delay: i64,
    after: &'static [&'static str],
    pub(crate) drops_late: bool,
    pub(crate) fire: Option<AnyTick>,
}

impl<S: State> From<Watermark<S>> for WatermarkStage {
    fn from(Watermark { stage, changelog, inputs, delay, after, drops_late, fire }: Watermark<S>) -> Self {
        let (changelog, inputs) = (changelog.map(prefix::topic), prefix::topics(inputs));
        Self { stage, changelog, inputs, delay, after, drops_late, fire: fire.map(any_tick) }
    }
}

/// An internal topic that carries watermarks.
#[derive(Clone, Copy, Debug)]
pub struct Shuffle {
    /// Its name.
    pub topic: &'static str,
    /// The kinds of tasks that write it.
    pub writers: &'static [Writer],
    /// Whether a downstream stage has a clock. A timestamp far in the future then fails its record before it is written.
    pub is_timed: bool,
}

impl Shuffle {
    /// The same shuffle with the names of its topics on the cluster.
    pub(crate) fn on_cluster(self) -> Self {
        let writers = prefix::each(self.writers, |writer| Writer { inputs: prefix::topics(writer.inputs), ..writer });
        Self { topic: prefix::topic(self.topic), writers, ..self }
    }
}

/// A kind of task that writes a [`Shuffle`]: there is one for each partition of its inputs.
#[derive(Clone, Copy, Debug)]
pub struct Writer {
    /// The input topics from which these tasks write to the shuffle; not empty.
    pub inputs: &'static [&'static str],
    /// The stages of these tasks that delay records on the way to the shuffle.
    pub after: &'static [&'static str],
}

impl Writer {
    /// Identifies the writer in stamps. The id is a hash of a topic name, so it survives edits elsewhere in the flow.
    pub(super) fn id(&self) -> u32 {
        let mut hasher = Fnv::default();
        hasher.write(self.topic().as_bytes());
        hasher.finish() as u32
    }

    /// The first input topic, which names the writer in reports.
    pub(super) fn topic(&self) -> &'static str {
        self.inputs.first().copied().unwrap_or_default()
    }
}

/// An [`EventTime`] over undecoded records.
pub(crate) type Extractor =
    Arc<dyn Fn(&RawRecord<'_>, &TopicSchemas, i64) -> Result<Option<i64>, Failure> + Send + Sync>;

/// The limits that a processor assumes for its producers, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProducerLimits {
    /// `max_producer_delay`: how much later than the records of other partitions a record may reach Kafka.
    pub(crate) producer_delay: i64,
    /// `max_clock_skew`: how far ahead of the wall clock a record may be, and still advance a watermark.
    pub(crate) clock_skew: i64,
}

impl Default for ProducerLimits {
    /// The delay covers batching, retries and a leader election. The skew is small, because a record within that limit
    /// advances the watermark and can make the following records late.
    fn default() -> Self {
        Self { producer_delay: 10_000, clock_skew: 2000 }
    }
}

/// The event-time declarations of a processor.
#[derive(Clone, Default)]
pub(crate) struct Declared {
    pub(crate) limits: ProducerLimits,
    pub(crate) shuffles: Vec<Shuffle>,
    pub(crate) extractors: Vec<(&'static str, Extractor)>,
    /// The topics that are read as tables.
    pub(crate) tables: Vec<&'static str>,
    /// The inputs that wait for only some inputs of their task, each with the inputs that it waits for.
    pub(crate) waits: Vec<(&'static str, &'static [&'static str])>,
}

impl Declared {
    pub(crate) fn extract<K: Format, V: Format>(
        &mut self,
        topic: Topic<K, V>,
        time: EventTime<K, V>,
        settings: FlowSettings,
    ) {
        let extractor = move |raw: &RawRecord<'_>, schemas: &TopicSchemas, timestamp: i64| {
            // An expression that panics here panics again in its stage, which fails the record.
            let lent = AssertUnwindSafe(|| {
                let mut found = None;
                raw.lend(&topic, schemas, |key, value| {
                    found = time(key, value, timestamp);
                    Ok(())
                })?;
                Ok(found)
            });
            settings.scope(|| catch_unwind(lent)).unwrap_or(Ok(None))
        };
        self.extractors.push((topic.cluster_name(), Arc::new(extractor)));
    }

    pub(super) fn shuffle(&self, topic: &str) -> Option<&Shuffle> {
        self.shuffles.iter().find(|shuffle| shuffle.topic == topic)
    }

    /// Whether the position of a writer is a sum of offsets, and not the offset of one source partition.
    pub(super) fn is_summing(&self, writer: &Writer) -> bool {
        !matches!(writer.inputs, [topic] if self.shuffle(topic).is_none())
    }

    /// The source topics whose records reach a topic, directly or through shuffles. `None` if a stage on the way delays
    /// records, and so can emit them without a new source record.
    pub(super) fn undelayed_sources(&self, topic: &'static str) -> Option<Vec<&'static str>> {
        let Some(shuffle) = self.shuffle(topic) else { return Some(vec![topic]) };
        if shuffle.writers.iter().any(|writer| !writer.after.is_empty()) {
            return None;
        }
        let inputs = shuffle.writers.iter().flat_map(|writer| writer.inputs);
        Some(inputs.map(|input| self.undelayed_sources(input)).collect::<Option<Vec<_>>>()?.concat())
    }

    /// Whether the records of a topic reach a table that is looked up, directly or through shuffles.
    fn feeds_table(&self, topic: &str) -> bool {
        let is_fed = |shuffle: &&Shuffle| shuffle.writers.iter().any(|writer| writer.inputs.contains(&topic));
        self.tables.contains(&topic)
            || self.shuffles.iter().filter(is_fed).any(|shuffle| self.feeds_table(shuffle.topic))
    }
}

impl fmt::Debug for Declared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Declared").field("shuffles", &self.shuffles).finish_non_exhaustive()
    }
}

/// The event-time declarations of one kind of task, with names resolved to indexes.
pub(crate) struct Plan {
    pub(super) inputs: Vec<InputPlan>,
    /// The stages in flow order.
    pub(super) stages: Vec<StagePlan>,
    pub(super) outputs: Vec<OutputPlan>,
    /// Whether all stages and outputs depend on all inputs.
    pub(super) has_one_target: bool,
    /// The idle timeout in milliseconds, or 0.
    pub(super) idle: i64,
}

pub(super) struct InputPlan {
    pub(super) schemas: TopicSchemas,
    /// The upstream tasks, if the topic carries watermarks.
    pub(super) writers: Option<&'static [Writer]>,
    pub(super) extractor: Option<Extractor>,
    /// Whether this input updates a table that records look up.
    pub(super) is_table: bool,
    /// Whether this input updates a table that is looked up in this task or downstream. False for a stream that itself
    /// looks up a table, because later rows must wait for that stream.
    pub(super) feeds_table: bool,
    /// Among records of the same event time, those of the lowest rank come first.
    pub(super) rank: usize,
    /// The inputs that must reach the event time of a record before the record is processed, including this input.
    pub(super) waits: Vec<usize>,
    /// Whether markers report the position of this input.
    pub(super) is_reported: bool,
    /// Whether its records advance the clock of a stage, in this task or downstream.
    pub(super) has_clock: bool,
    /// Whether its records advance any watermark. Those of a table that is only looked up do not.
    pub(super) advances_time: bool,
    /// Whether a stage delays its records on the way to a shuffle, which holds back downstream tasks.
    pub(super) has_hold: bool,
}

impl InputPlan {
    #[inline]
    pub(super) fn event_time(&self, raw: &RawRecord<'_>) -> Result<Option<i64>, Failure> {
        let timestamp = raw.timestamp.unwrap_or_else(time::now);
        let Some(extractor) = &self.extractor else { return Ok(Some(timestamp)) };
        header::set_current(raw);
        extractor(raw, &self.schemas, timestamp)
    }
}

pub(super) struct StagePlan {
    pub(super) name: &'static str,
    /// The position of its store among those of the task.
    pub(super) store: Option<usize>,
    pub(super) upstream: Upstream,
    pub(super) delay: i64,
    pub(super) is_delaying: bool,
}

pub(super) struct OutputPlan {
    pub(super) topic: &'static str,
    pub(super) writer: u32,
    /// The writer, if its position is a sum of offsets.
    pub(super) summing: Option<Writer>,
    pub(super) upstream: Upstream,
    pub(super) is_timed: bool,
}

/// The inputs and stages on which the watermark of a stage or an output depends.
pub(super) struct Upstream {
    pub(super) inputs: Vec<usize>,
    /// The stages that delay records.
    pub(super) after: Vec<usize>,
}

impl Plan {
    /// The plan of a task that reads `inputs`, and has the stores of `changelogs`.
    pub(crate) fn new(
        declared: &Declared,
        inputs: &[TopicSchemas],
        changelogs: &[&str],
        watermarks: &[WatermarkStage],
    ) -> Self {
        let topics: Vec<&str> = inputs.iter().map(|schemas| schemas.topic).collect();
        let names: Vec<&str> = watermarks.iter().map(|watermark| watermark.stage).collect();
        let upstream = |inputs: &[&str], after: &[&str]| Upstream {
            inputs: positions(inputs, &topics),
            after: positions(after, &names),
        };
        let stage = |watermark: &WatermarkStage| StagePlan {
            name: watermark.stage,
            store: changelogs.iter().position(|changelog| Some(*changelog) == watermark.changelog),
            upstream: upstream(watermark.inputs, watermark.after),
            delay: watermark.delay,
            is_delaying: watermark.fire.is_some(),
        };
        let output = |shuffle: &Shuffle| {
            let writer = shuffle.writers.iter().find(|writer| topics.contains(&writer.topic()))?;
            let upstream = upstream(writer.inputs, writer.after);
            let summing = declared.is_summing(writer).then_some(*writer);
            Some(OutputPlan {
                topic: shuffle.topic,
                writer: writer.id(),
                summing,
                upstream,
                is_timed: shuffle.is_timed,
            })
        };
        let outputs: Vec<OutputPlan> = declared.shuffles.iter().filter_map(output).collect();
        let stages: Vec<StagePlan> = watermarks.iter().map(stage).collect();
        let has_lookups = topics.iter().any(|topic| declared.tables.contains(topic));
        let input = |(index, schemas): (usize, &TopicSchemas)| {
            let (topic, is_table) = (schemas.topic, declared.tables.contains(&schemas.topic));
            let fed = || outputs.iter().filter(|output| output.upstream.inputs.contains(&index));
            let has_store = stages.iter().any(|stage| stage.store.is_some() && stage.upstream.inputs.contains(&index));
            let waits = declared.waits.iter().find(|(of, _)| *of == topic).map_or(&topics[..], |(_, waits)| waits);
            InputPlan {
                schemas: schemas.clone(),
                writers: declared.shuffle(topic).map(|shuffle| shuffle.writers),
                extractor: declared.extractors.iter().find(|(of, _)| *of == topic).map(|(_, time)| Arc::clone(time)),
                is_table,
                feeds_table: is_table || (!has_lookups && declared.feeds_table(topic)),
                rank: declared.tables.iter().position(|table| *table == topic).unwrap_or(usize::MAX),
                waits: positions(waits, &topics),
                is_reported: fed().next().is_some(),
                has_clock: has_store || fed().any(|output| output.is_timed),
                advances_time: !is_table || has_store || fed().next().is_some(),
                has_hold: fed().any(|output| !output.upstream.after.is_empty()),
            }
        };
        let inputs = inputs.iter().enumerate().map(input).collect();
        let mut upstreams = stages.iter().map(|it| &it.upstream).chain(outputs.iter().map(|it| &it.upstream));
        let has_one_target = upstreams.all(|upstream| (0..topics.len()).all(|input| upstream.inputs.contains(&input)));
        Self { inputs, stages, outputs, has_one_target, idle: 0 }
    }

    pub(crate) fn with_idle_timeout(self, timeout: Option<Duration>) -> Self {
        Self { idle: timeout.map_or(0, time::milliseconds), ..self }
    }

    /// Whether a record of an input restarts the idle timeout.
    pub(crate) fn advances_time(&self, input: usize) -> bool {
        self.inputs[input].advances_time
    }

    /// Whether the task reads or writes a topic that carries watermarks.
    pub(crate) fn has_shuffles(&self) -> bool {
        !self.outputs.is_empty() || self.inputs.iter().any(|input| input.writers.is_some())
    }

    /// Whether the task waits for end offsets. Joins of tables do not, as order cannot change their final result.
    pub(crate) fn needs_snapshots(&self) -> bool {
        let is_ordered = !self.stages.is_empty() || self.inputs.iter().any(|input| input.is_table);
        self.has_shuffles() || (self.inputs.len() > 1 && is_ordered)
    }

    /// Whether the task has to track event time.
    pub(crate) fn is_tracked(&self) -> bool {
        !self.stages.is_empty() || self.has_shuffles()
    }

    /// Whether its records need a [`Sequencer`](super::sequencer::Sequencer). One partition with Kafka timestamps does not.
    pub(crate) fn is_sequenced(&self) -> bool {
        let has_extractor = self.inputs.iter().any(|input| input.extractor.is_some());
        self.inputs.len() > 1 || self.has_shuffles() || (has_extractor && self.is_tracked())
    }
}

fn positions(wanted: &[&str], all: &[&str]) -> Vec<usize> {
    wanted.iter().filter_map(|name| all.iter().position(|other| other == name)).collect()
}
