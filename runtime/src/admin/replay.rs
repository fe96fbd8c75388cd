//! Handles everything again beside the running service, for `topology replay`: what would the flow keep if it began anew?
//!
//! The process has the flow that it was built with. It reads the sources from their first record up to where the group is, but
//! joins no group, commits nothing and writes nothing. What follows is with it, beside what the cluster has. Only if it is told to,
//! it then puts the one in the place of the other.
//!
//! * [`flow`]: a whole flow in one process.
//! * [`reel`]: the records of a cluster, the oldest first.
//! * [`rows`]: what is made, and what is kept; [`pile`] has room for more of that than memory.
//! * [`swap`]: the one in the place of the other, while [`tenant`] has the group to itself.
//!
//! The variable `TOPOLOGY_REPLAY` has the question, `{"tables": [TOPIC], "swap": BOOL}`: those topics that have a row for each
//! key, of those that the flow writes, and whether they are to be changed. Each line of stdout is a JSON object:
//!
//! | has | means |
//! |---|---|
//! | `read`, `of` | how many offsets of the sources are read, and of how many |
//! | `compared`, `of` | the same of what is kept |
//! | `topics`, `left_out` | how each changelog and table differs, and how many records have failed and were given up |
//! | `ready` | a line on stdin is waited for, which says that all instances have stopped |
//! | `replaced` | so many rows are others now |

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

/// The variable with the question.
const ASKED: &str = "TOPOLOGY_REPLAY";
/// How often both sides are looked at where they differ: instances go on meanwhile.
const ROUNDS: usize = 10;
/// For how long that is done at most: to look at very many rows takes a while.
const LONGEST: Duration = Duration::from_mins(1);
/// The time between two looks: what was read before the first is committed by the second.
const PAUSE: Duration = Duration::from_millis(500);
/// How often it is told how far the reading is.
const REPORTS: Duration = Duration::from_secs(1);
/// How long one question to the cluster may take.
const PATIENCE: Duration = Duration::from_secs(10);
/// How many source records are queued before the tasks run.
const QUEUED: usize = 1000;
/// After how many records it is looked at what they have changed: so much has to have room in memory.
const CHANGING: usize = 100_000;
/// How many values of a stage are in memory, in all partitions together.
const VALUES: usize = 500_000;

/// What somebody wants to know.
pub(crate) fn asked() -> Option<Value> {
    serde_json::from_str(&std::env::var(ASKED).ok()?).ok()
}

/// Answers, and ends.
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
    /// The partitions of the topics that the flow has for what it hands on to itself.
    own: Vec<(&'static str, i32)>,
    flow: Flow,
    sources: MergingReader,
    rows: StateDiff,
    kept: MergingReader,
    recovery: Recovery,
    /// Where the service would continue, were it started now.
    recovered: Vec<GroupOffset>,
}

impl<'s> Replay<'s> {
    async fn begin(processor: Processor, tables: &[&str], service: &'s Service) -> Result<Self, ServiceError> {
        let group = processor.application.group;
        let config = config(service, group);
        let layout = processor.layout().ok_or_else(stateless)?;
        let recovery = Recovery::new(layout, &config, service.ending()).map_err(|error| unread(&error))?;
        let parts = processor.into_offline(
            Producer::in_memory,
            OfflineConfig { horizon: MaxClockSkew::TOMORROW, ..OfflineConfig::TEST },
        );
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
        let folder = service.settings().state_folder().map_or_else(temp_dir, Path::to_owned);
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
        let room = SpillConfig { folder, values: VALUES / most };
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

    /// Whether the service stops for its checkpoints, which only a swap replaces.
    fn needs_checkpoints(&self) -> Result<bool, ServiceError> {
        block_in_place(|| Rewrite::new(&self.recovery)?.is_needed()).map_err(|error| unread(&error))
    }

    /// Says how what is kept differs from what it would be. Gives the same of all topics together.
    async fn compare(&mut self) -> Result<Difference, ServiceError> {
        let (mut round, mut began) = (0, None);
        loop {
            round += 1;
            self.catch_up().await?;
            let is_enough = round == ROUNDS || began.get_or_insert_with(Instant::now).elapsed() > LONGEST;
            let differences = block_in_place(|| self.rows.differences()).map_err(|error| without_room(&error))?;
            let sum: Difference = differences.iter().map(|(_, difference)| *difference).sum();
            if sum.moving == 0 || is_enough {
                let topics = differences.iter().map(|(topic, difference)| difference.document(topic));
                print(&json!({ "topics": topics.collect::<Vec<_>>(), "left_out": self.flow.given_up }))?;
                return Ok(sum);
            }
            self.rows.next_round();
            self.service.pause(PAUSE).await;
        }
    }

    /// Handles what the group has handled by now, and then looks at what it keeps.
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
            if count.is_multiple_of(QUEUED) {
                self.run().await?;
                reports.tell(&self.sources, ending)?;
            }
            if count.is_multiple_of(CHANGING) {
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

    /// Where the source partitions end now.
    fn cluster_ends(&self) -> Result<Offsets, KafkaError> {
        let mut offsets = Offsets::new();
        for (topic, partition, _) in self.sources.ends() {
            offsets.entry(topic).or_default().push(Some(self.sources.end_of(topic, partition)?));
        }
        Ok(offsets)
    }

    /// Processes what is queued, and fetches the schemas that it needs.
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

    /// Processes all that can be, up to the watermarks that the service had when its changelogs were last read. The sources were
    /// read after that, so none of their records becomes late by it.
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

/// Tells now and then how far a reading is.
struct Reports {
    what: &'static str,
    last: Instant,
}

impl Reports {
    fn of(what: &'static str) -> Self {
        Self { what, last: Instant::now() }
    }

    /// Tells it if that is due. An error ends the reading: somebody has asked for that, or nobody hears it any more.
    fn tell(&mut self, merging_reader: &MergingReader, ending: &Shutdown) -> Result<(), ServiceError> {
        if self.last.elapsed() < REPORTS {
            return Ok(());
        }
        self.last = Instant::now();
        let (read, of) = merging_reader.progress();
        print(&json!({ self.what: read, "of": of }))?;
        if ending.is_set() { Err(ended()) } else { Ok(()) }
    }
}

/// The settings of a client that reads many partitions at the same time.
fn config(service: &Service, group: &str) -> ClientConfig {
    let mut config = reading_whole(config::consumer_config(service, group));
    config.set("queued.min.messages", "10000").set("queued.max.messages.kbytes", "2048");
    config
}

/// How many partitions each topic of the cluster has.
fn partitions(config: &ClientConfig) -> Result<HashMap<String, i32>, ServiceError> {
    let client = StandaloneConsumer::from_config_and_context(config, QuietContext).map_err(|error| unread(&error))?;
    let metadata = client.fetch_metadata(None, PATIENCE).map_err(|error| unread(&error))?;
    let count = |partitions: usize| i32::try_from(partitions).unwrap_or(i32::MAX);
    let topics = metadata.topics().iter();
    Ok(topics.map(|topic| (topic.name().to_owned(), count(topic.partitions().len()))).collect())
}

fn ended() -> ServiceError {
    ServiceError::Record {
        record: "the replay was ended before it was done".to_owned(),
        help: "run the command again; nothing was changed".to_owned(),
    }
}

fn stateless() -> ServiceError {
    ServiceError::Record {
        record: "the processor has no state to rebuild".to_owned(),
        help: "`topology replay --from` lets it process records again".to_owned(),
    }
}

fn without_room(error: &io::Error) -> ServiceError {
    ServiceError::Record {
        record: format!("the rows have no room on disk: {error}"),
        help: "make some in the folder TOPOLOGY_STATE_FOLDER, and run the command again; nothing was changed"
            .to_owned(),
    }
}

fn missing(topic: &str) -> ServiceError {
    ServiceError::Record {
        record: format!("the cluster has no topic `{topic}`"),
        help: "`topology apply` makes the topics of a project".to_owned(),
    }
}

fn unread(error: &KafkaError) -> ServiceError {
    ServiceError::Record {
        record: format!("the cluster cannot be read: {error}"),
        help: "check it, and run the command again; nothing was changed".to_owned(),
    }
}

fn impossible(ReplayFailure { topic, partition, offset, failure }: &ReplayFailure) -> ServiceError {
    ServiceError::Record {
        record: format!("the record at offset {offset} of partition {partition} of `{topic}` fails: {failure}"),
        help: "the flow has to take every record that is still there, or give it up (`on_error`); nothing was changed"
            .to_owned(),
    }
}

#[cfg(test)]
mod tests;
