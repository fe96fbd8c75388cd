//! Rebuilds a processor's state from its sources while the service keeps running, for `topology replay`.
//!
//! The process runs the flow that it was built with. It reads the sources from the log start offset to the group's
//! committed offsets, without joining the group, committing or producing. It then compares the rebuilt state with the
//! state on the cluster. It replaces that state only on request.
//!
//! * [`flow`]: runs a whole flow in one process.
//! * [`merging_reader`]: reads many partitions in timestamp order.
//! * [`diff`]: compares rebuilt and stored rows; [`sorter`] spills them to disk.
//! * [`swap`]: replaces the stored rows, while [`group_lock`] keeps instances out of the group.
//!
//! The variable `TOPOLOGY_REPLAY` holds the request, `{"tables": [TOPIC], "swap": BOOL}`: the output topics that are
//! tables, and whether to replace the state. Each line of stdout is a JSON object:
//!
//! | fields | meaning |
//! |---|---|
//! | `read`, `of` | progress through the sources, in offsets |
//! | `compared`, `of` | progress through the changelogs and tables, in offsets |
//! | `topics`, `left_out` | the differences in each changelog and table, and the number of failed records that were skipped |
//! | `ready` | the process waits for a line on stdin, which confirms that all instances have stopped |
//! | `replaced` | the number of rows that were replaced |

mod flow;
mod sorter;
mod merging_reader;
mod diff;
mod swap;
mod group_lock;

use std::collections::HashMap;
use std::env::temp_dir;
use std::io;
use std::io::Write as _;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use rdkafka::config::{ClientConfig, FromClientConfigAndContext as _};
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaError;
use serde_json::{Value, json};
use tokio::task::block_in_place;

use crate::client::config;
use crate::client::producer::Producer;
use crate::engine::Failure;
use crate::engine::group::checkpointer::GroupOffset;
use crate::engine::offline::SpillConfig;
use crate::processor::Processor;
use crate::processor::stateful::offline::OfflineConfig;
use crate::record::time::MaxClockSkew;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::{self, Service, ServiceError, Shutdown};
use crate::streams::checkpoint::{Recovery, Rewrite};
use crate::streams::operator::global_table::follow::learn;
use crate::streams::state::restore::{QuietContext, StandaloneConsumer, reading_whole};
use crate::streams::watermark::ends::Offsets;
use diff::{Difference, StateDiff};
use flow::{Flow, ReplayFailure};
use merging_reader::MergingReader;

/// The environment variable that holds the request.
const REQUEST_VARIABLE: &str = "TOPOLOGY_REPLAY";
/// The maximum number of comparison rounds. Running instances cause transient differences.
const MAX_ROUNDS: usize = 10;
/// No further round starts after this time, because comparing many rows is slow.
const COMPARE_TIMEOUT: Duration = Duration::from_mins(1);
/// The pause between rounds, in which the service commits what it had read before the previous round.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// The interval between progress reports.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout of one request to the cluster.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How many source records are queued before the tasks run.
const RECORDS_PER_RUN: usize = 1000;
/// The number of records between flushes of state changes, which must fit in memory until then.
const RECORDS_PER_FLUSH: usize = 100_000;
/// The number of values that a stage holds in memory, across all partitions.
const MAX_CACHED_VALUES: usize = 500_000;

/// The request from the CLI, if any.
pub(crate) fn asked() -> Option<Value> {
    serde_json::from_str(&std::env::var(REQUEST_VARIABLE).ok()?).ok()
}

/// Executes the request and returns the exit code.
pub(crate) fn run(processor: Processor, question: &Value) -> ExitCode {
    let tables: Vec<&str> = question["tables"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    service::run(processor.application.info, async move |service| {
        let mut replay = Replay::begin(processor, &tables, &service).await?;
        let difference = replay.compare().await?;
        if question["swap"] == true && (difference.others() > 0 || replay.needs_checkpoints()?) {
            return replay.swap(difference).await;
        }
        Ok(())
    })
}

fn print(line: &Value) -> Result<(), ServiceError> {
    writeln!(io::stdout(), "{line}").map_err(ServiceError::client)
}

struct Replay<'s> {
    service: &'s Service,
    group: &'static str,
    config: ClientConfig,
    written: Vec<TopicSchemas>,
    /// The partitions of the flow's repartition topics.
    own: Vec<(&'static str, i32)>,
    flow: Flow,
    sources: MergingReader,
    rows: StateDiff,
    kept: MergingReader,
    recovery: Recovery,
    /// The offsets at which the service would resume if it started now.
    recovered: Vec<GroupOffset>,
}

impl<'s> Replay<'s> {
    async fn begin(processor: Processor, tables: &[&str], service: &'s Service) -> Result<Self, ServiceError> {
        let group = processor.application.group;
        let config = config(service, group);
        let layout = processor.layout().ok_or_else(stateless)?;
        let recovery = Recovery::new(layout, &config, service.ending()).map_err(|error| unread(&error))?;
        let parts = processor
            .into_offline(Producer::in_memory, OfflineConfig { horizon: MaxClockSkew::ONE_DAY, ..OfflineConfig::TEST });
        service.look_up(&parts.application.written).await?;
        service.look_up_optional(&parts.application.schemas).await?;
        parts.state.globals.follow(&config, service).await;
        let counts = block_in_place(|| partitions(&config))?;
        let all = |topics: &[&'static str]| -> Result<Vec<(&'static str, i32)>, ServiceError> {
            let mut all = Vec::new();
            for topic in topics {
                let count = counts.get(*topic).copied().ok_or_else(|| missing(topic))?;
                all.extend((0..count).map(|partition| (*topic, partition)));
            }
            Ok(all)
        };
        let written = parts.application.written.iter().map(|schemas| schemas.topic);
        let tables: Vec<&'static str> = written.filter(|topic| tables.contains(topic)).collect();
        let folder = service.settings().state_dir().map_or_else(temp_dir, Path::to_owned);
        let rows = StateDiff::of(&parts.state.changelogs, &tables, folder.join(format!("{group}-replay")));
        let read = parts.application.routes.iter().map(|route| route.schemas().topic);
        let (own, sources): (Vec<_>, Vec<_>) = read.partition(|topic| parts.application.own_topics.contains(topic));
        let merging_reader = |topics: &[&'static str]| {
            let partitions = all(topics)?;
            block_in_place(|| MergingReader::open(&config, &partitions)).map_err(|error| unread(&error))
        };
        let (sources, kept) = (merging_reader(&sources)?, merging_reader(&rows.topics().collect::<Vec<_>>())?);
        let own = all(&own)?;
        let most = sources.ends().count().max(own.len()).max(1);
        let room = SpillConfig { folder, values: MAX_CACHED_VALUES / most };
        let flow = Flow::of(&parts, service.context(), counts, room);
        let recovered = block_in_place(|| recovery.offsets()).map_err(|error| unread(&error))?;
        Ok(Self {
            service,
            group,
            config,
            written: parts.application.written,
            own,
            flow,
            sources,
            rows,
            kept,
            recovery,
            recovered,
        })
    }

    /// Whether the service's checkpoints prevent it from starting. Only a swap replaces them.
    fn needs_checkpoints(&self) -> Result<bool, ServiceError> {
        block_in_place(|| Rewrite::new(&self.recovery)?.is_needed()).map_err(|error| unread(&error))
    }

    /// Prints the differences between the stored and the rebuilt state, and returns their total over all topics.
    async fn compare(&mut self) -> Result<Difference, ServiceError> {
        let (mut round, mut began) = (0, None);
        loop {
            round += 1;
            self.catch_up().await?;
            let is_enough = round == MAX_ROUNDS || began.get_or_insert_with(Instant::now).elapsed() > COMPARE_TIMEOUT;
            let differences = block_in_place(|| self.rows.differences()).map_err(|error| without_room(&error))?;
            let sum: Difference = differences.iter().map(|(_, difference)| *difference).sum();
            if sum.moving == 0 || is_enough {
                let topics = differences.iter().map(|(topic, difference)| difference.document(topic));
                print(&json!({ "topics": topics.collect::<Vec<_>>(), "left_out": self.flow.given_up }))?;
                return Ok(sum);
            }
            self.rows.next_round();
            self.service.pause(ROUND_INTERVAL).await;
        }
    }

    /// Processes the sources up to the group's committed offsets, then reads the stored state.
    async fn catch_up(&mut self) -> Result<(), ServiceError> {
        block_in_place(|| self.sources.go_to_positions(&self.recovered)).map_err(|error| unread(&error))?;
        let ends = block_in_place(|| self.cluster_ends()).map_err(|error| unread(&error))?;
        self.flow.set_cluster_ends(ends);
        let (ending, mut reports, mut count) = (self.service.ending(), Reports::of("read"), 0_usize);
        self.run().await?;
        while let Some(number) = self.sources.next(ending).await {
            if let Some((topic, raw)) = self.sources.record(number) {
                self.flow.push(topic, raw.to_given(""));
            }
            self.sources.pass(number);
            count += 1;
            if count.is_multiple_of(RECORDS_PER_RUN) {
                self.run().await?;
                reports.tell(&self.sources, ending)?;
            }
            if count.is_multiple_of(RECORDS_PER_FLUSH) {
                self.flow.flush(&mut self.rows).await?;
            }
        }
        if ending.is_set() {
            return Err(ended());
        }
        self.drain().await?;
        block_in_place(|| self.kept.go_to_ends()).map_err(|error| unread(&error))?;
        let mut reports = Reports::of("compared");
        while let Some(number) = self.kept.next(ending).await {
            if let Some((topic, raw)) = self.kept.record(number) {
                self.rows.keep(topic, &raw);
            }
            self.kept.pass(number);
            self.rows.take_fault().map_or(Ok(()), |fault| Err(without_room(&fault)))?;
            reports.tell(&self.kept, ending)?;
        }
        if ending.is_set() { Err(ended()) } else { Ok(()) }
    }

    /// The current end offsets of the source partitions.
    fn cluster_ends(&self) -> Result<Offsets, KafkaError> {
        let mut offsets = Offsets::new();
        for (topic, partition, _) in self.sources.ends() {
            offsets.entry(topic).or_default().push(Some(self.sources.end_of(topic, partition)?));
        }
        Ok(offsets)
    }

    /// Processes the queued records, and fetches the schemas that they need.
    async fn run(&mut self) -> Result<(), ServiceError> {
        self.sources.reached_ends().for_each(|(topic, partition, end)| self.flow.set_end(topic, partition, end));
        while let Err(failed) = self.flow.run(&mut self.rows).await {
            match &failed.failure {
                Failure::UnknownSchema { schemas, id } if !self.service.ending().is_set() => {
                    learn(self.service.registry(), self.service.ending(), schemas, *id).await;
                }
                _ => return Err(impossible(&failed)),
            }
        }
        self.rows.take_fault().map_or(Ok(()), |fault| Err(without_room(&fault)))
    }

    /// Processes as much as possible, up to the watermarks that the service had when its changelogs were last read. The
    /// sources were read after that, so this makes none of their records late.
    async fn drain(&mut self) -> Result<(), ServiceError> {
        loop {
            self.run().await?;
            if !self.flow.flush(&mut self.rows).await?
                && !self.flow.catch_up(&mut self.rows).await.map_err(|failed| impossible(&failed))?
            {
                return Ok(());
            }
        }
    }
}

/// Prints periodic progress reports.
struct Reports {
    what: &'static str,
    last: Instant,
}

impl Reports {
    fn of(what: &'static str) -> Self {
        Self { what, last: Instant::now() }
    }

    /// Prints a report if one is due. Fails if shutdown was requested or stdout is closed.
    fn tell(&mut self, merging_reader: &MergingReader, ending: &Shutdown) -> Result<(), ServiceError> {
        if self.last.elapsed() < REPORT_INTERVAL {
            return Ok(());
        }
        self.last = Instant::now();
        let (read, of) = merging_reader.progress();
        print(&json!({ self.what: read, "of": of }))?;
        if ending.is_set() { Err(ended()) } else { Ok(()) }
    }
}

/// The configuration of a consumer that reads many partitions at once.
fn config(service: &Service, group: &str) -> ClientConfig {
    let mut config = reading_whole(config::consumer_config(service, group));
    config.set("queued.min.messages", "10000").set("queued.max.messages.kbytes", "2048");
    config
}

/// The partition count of each topic on the cluster.
fn partitions(config: &ClientConfig) -> Result<HashMap<String, i32>, ServiceError> {
    let client = StandaloneConsumer::from_config_and_context(config, QuietContext).map_err(|error| unread(&error))?;
    let metadata = client.fetch_metadata(None, REQUEST_TIMEOUT).map_err(|error| unread(&error))?;
    let count = |partitions: usize| i32::try_from(partitions).unwrap_or(i32::MAX);
    let topics = metadata.topics().iter();
    Ok(topics.map(|topic| (topic.name().to_owned(), count(topic.partitions().len()))).collect())
}

fn ended() -> ServiceError {
    ServiceError::Record {
        record: "the replay was interrupted".to_owned(),
        help: "run the command again; nothing was changed".to_owned(),
    }
}

fn stateless() -> ServiceError {
    ServiceError::Record {
        record: "the processor has no state to rebuild".to_owned(),
        help: "use `topology replay --from` to reprocess records".to_owned(),
    }
}

fn without_room(error: &io::Error) -> ServiceError {
    ServiceError::Record {
        record: format!("cannot spill the rebuilt state to disk: {error}"),
        help: "free up space in TOPOLOGY_STATE_DIR, and run the command again; nothing was changed".to_owned(),
    }
}

fn missing(topic: &str) -> ServiceError {
    ServiceError::Record {
        record: format!("the cluster has no topic `{topic}`"),
        help: "run `topology apply` to create the project's topics".to_owned(),
    }
}

fn unread(error: &KafkaError) -> ServiceError {
    ServiceError::Record {
        record: format!("cannot read from the cluster: {error}"),
        help: "check the cluster, and run the command again; nothing was changed".to_owned(),
    }
}

fn impossible(ReplayFailure { topic, partition, offset, failure }: &ReplayFailure) -> ServiceError {
    ServiceError::Record {
        record: format!(
            "cannot process the record at offset {offset} of partition {partition} of `{topic}`: {failure}"
        ),
        help: "the flow must process, skip or dead-letter (`on_error`) every retained record; nothing was changed"
            .to_owned(),
    }
}

#[cfg(test)]
mod tests;
