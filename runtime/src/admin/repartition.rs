//! Moves state into added partitions, for `topology processors repartition`.
//!
//! The new partition count is a multiple of the old count, so each added partition takes its keys and watermarks from
//! exactly one old partition. Each old partition is split in one transaction, which also records the new [`Placement`].
//! An interrupted run therefore leaves no partition half split, and the next run splits the remaining partitions.
//!
//! * [`split`]: copies the changelog records of one old partition.

mod split;

use std::collections::BTreeMap;
use std::fmt::Display;

use tokio::task::block_in_place;
use topology_codec::admin::{MovedState, RepartitionRequest};

use super::driver::{Driver, Phase, ProcessError, blocking, error};
use super::group_lock::GroupLock;
use super::reader::MergingReader;
use super::writer::StateWriter;
use crate::client::config;
use crate::client::producer::TransactionWriter;
use crate::engine::RawRecord;
use crate::engine::group::checkpointer::GroupOffset;
use crate::engine::pack::ConsumedPack;
use crate::processor::Processor;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::streams::checkpoint::Recovery;
use crate::streams::checkpoint::placement::{Placement, StateTopics};
use split::Split;

/// The timeout of one split in milliseconds. By default brokers allow 15 minutes (`transaction.max.timeout.ms`).
const TRANSACTION_TIMEOUT: &str = "600000";

/// A sub-topology whose inputs have a different partition count from its state.
struct Growth {
    topics: StateTopics,
    /// The schemas of the inputs. For a topic that the processor writes itself, these are the writer schemas.
    inputs: Vec<TopicSchemas>,
    count: i32,
    /// The partitions that still have an old placement.
    pending: BTreeMap<i32, Placement>,
}

/// Writes splits while no instance can run.
struct Transactions {
    writer: StateWriter,
    transaction: TransactionWriter,
    lock: GroupLock,
}

pub(super) async fn run(
    processor: Processor,
    request: RepartitionRequest,
    driver: Driver<RepartitionRequest>,
) -> Result<(), ServiceError> {
    let layout = processor.layout().filter(|layout| !layout.repair.is_aggregate);
    let layout = layout.ok_or_else(|| error("the service has no state that can move", "name a stateful processor"))?;
    let inputs = layout.inputs.clone();
    let recovery = blocking(|| Recovery::new(layout, &driver.config, driver.service.shutdown()))?;
    // Lock the group first, because the offsets and placements that are read next must not change.
    let mut transactions =
        if request.dry_run { None } else { Some(Transactions::begin(&processor, &inputs, &driver)?) };
    blocking(|| recovery.check_cluster())??;
    let (offsets, mut grown) = (blocking(|| recovery.offsets())?, Vec::new());
    for topics in &processor.streams.topics {
        grown.extend(Growth::find(&processor, topics, &recovery, &driver)?);
    }
    for growth in grown.iter().filter(|_| !request.no_move) {
        growth.check(&processor, &offsets, &driver).await?;
    }
    for growth in &grown {
        let mut entries = vec![0; growth.topics.changelogs.len()];
        for (&partition, &placement) in &growth.pending {
            if let Some(open) = transactions.as_mut().filter(|open| open.transaction.needs_new_epoch()) {
                (open.writer, open.transaction) = Transactions::connect(&processor, &driver)?;
            }
            let split = Split { growth, partition, placement, writer: transactions.as_ref().map(|open| &open.writer) };
            let write = async || if request.no_move { split.accept() } else { split.copy(&driver, &mut entries).await };
            Transactions::run(transactions.as_ref(), &offsets, write).await?;
        }
        let before = growth.pending.values().map(|placement| placement.count).min().unwrap_or_default();
        for ((topic, _), entries) in growth.topics.changelogs.iter().zip(entries) {
            driver.send(&MovedState { topic: (*topic).to_owned(), before, after: growth.count, entries })?;
        }
    }
    Ok(())
}

impl Growth {
    fn find(
        processor: &Processor,
        topics: &StateTopics,
        recovery: &Recovery,
        driver: &Driver<RepartitionRequest>,
    ) -> Result<Option<Self>, ServiceError> {
        let mut counts = Vec::new();
        for topic in topics.inputs.iter().copied().chain(topics.changelog_names()) {
            counts.push((driver.partition_count(topic)?, topic));
        }
        let (count, widest) = counts[..topics.inputs.len()].iter().copied().max().unwrap_or_default();
        if let Some((other, topic)) = counts.iter().find(|(other, _)| *other < count) {
            let message = format!("`{widest}` has {count} partitions, but `{topic}` has {other}");
            return Err(error(message, "declare the new count, and run `topology apply` first; nothing was changed"));
        }
        let mut pending = blocking(|| recovery.placements(topics))?;
        // A partition whose last commit predates placement records has no placement, but may have state.
        if let Some(oldest) = pending.values().min().copied() {
            (0..oldest.count).for_each(|partition| _ = pending.entry(partition).or_insert(oldest));
        }
        pending.retain(|_, placement| placement.count != count);
        let (written, read) = (processor.application.outputs(), &processor.application.inputs);
        let schemas = |input: &&str| written.iter().chain(read).find(|schemas| schemas.topic == *input).cloned();
        let inputs = topics.inputs.iter().filter_map(schemas).collect();
        Ok((!pending.is_empty()).then(|| Self { topics: topics.clone(), inputs, count, pending }))
    }

    /// Checks that the state can move, and that no unread record would be separated from its state.
    async fn check(
        &self,
        processor: &Processor,
        offsets: &[GroupOffset],
        driver: &Driver<RepartitionRequest>,
    ) -> Result<(), ServiceError> {
        let (count, first) = (self.count, self.topics.inputs[0]);
        if let Some(Placement { count: before, .. }) = self.pending.values().find(|old| count % old.count != 0) {
            let message =
                format!("`{first}` has {count} partitions, which is not a multiple of the {before} that its state has");
            let help = format!(
                "declare `partitions: {}`, and run `topology apply`; nothing was changed",
                (count / before + 1) * before
            );
            return Err(error(message, &help));
        }
        if self.inputs.windows(2).any(|pair| pair[0].partitioner != pair[1].partitioner) {
            return Err(error(
                format!(
                    "`{first}` shares its tasks with a topic that has another partitioner, so their state cannot move"
                ),
                "add a stage `key_by: key` after each source with `partitioner: crc32`; nothing was changed",
            ));
        }
        for input in self.inputs.iter().filter(|input| !input.key.registered().is_empty()) {
            // Only internal topics can pin a schema id for partitioning, and only `look_up` fetches the pin.
            if processor.application.own_topics.contains(&input.topic) {
                driver.service.look_up(std::slice::from_ref(input)).await?;
            } else {
                driver.service.look_up_optional(std::slice::from_ref(input)).await?;
            }
        }
        // Check the added partitions too: after two increases, they can have records placed by an earlier count.
        let all = self.topics.inputs.iter().flat_map(|input| (0..count).map(|partition| (*input, partition)));
        let mut unread = blocking(|| MergingReader::open_unread(&driver.config, &all.collect::<Vec<_>>(), offsets))?;
        let check = |topic: &str, raw: &RawRecord<'_>| {
            let input = self.inputs.iter().find(|input| input.topic == topic);
            let pack = ConsumedPack::read(raw).and_then(Result::ok);
            let packed =
                pack.iter().flat_map(|pack| (0..pack.records.count()).map(|index| pack.records.record(index).key));
            let keys = packed.chain([raw.key]).flatten();
            let mut targets = keys.filter_map(|key| Some(input?.partitioning.partition_among(key, count)));
            match targets.find(|target| *target != raw.partition) {
                Some(target) => Err(ProcessError::Fatal(unread_record(topic, raw, target))),
                None => Ok(()),
            }
        };
        driver.read(&mut unread, Phase::Comparing, check).await
    }
}

fn unread_record(topic: &str, raw: &RawRecord<'_>, target: i32) -> ServiceError {
    error(
        format!(
            "the unread record at offset {} of partition {} of `{topic}` needs state that would move to partition {target}",
            raw.offset, raw.partition
        ),
        "let the processor catch up until all producers use the new partition count, and run the command again. If it \
         does not process that partition, add a stage `key_by: key` between that source and the stateful stages, and run `topology apply` first. Nothing was changed",
    )
}

impl Transactions {
    fn begin(
        processor: &Processor,
        inputs: &[&'static str],
        driver: &Driver<RepartitionRequest>,
    ) -> Result<Self, ServiceError> {
        driver.require_inactive_group()?;
        let partitions = driver.partitions(inputs)?.len();
        let (writer, transaction) = Self::connect(processor, driver)?;
        let lock = block_in_place(|| GroupLock::join(&driver.config, inputs, partitions, driver.service.shutdown()))?;
        Ok(Self { writer, transaction, lock })
    }

    /// Creates a producer with a new epoch. This also aborts the transaction of a run that was killed.
    fn connect(
        processor: &Processor,
        driver: &Driver<RepartitionRequest>,
    ) -> Result<(StateWriter, TransactionWriter), ServiceError> {
        let outputs = processor.application.outputs();
        let mut config = config::transactional_config(&driver.service, &outputs, driver.group);
        config.set("transaction.timeout.ms", TRANSACTION_TIMEOUT).set("message.timeout.ms", TRANSACTION_TIMEOUT);
        let writer = StateWriter::connect(&config, &outputs, &driver.service)?;
        let transaction = block_in_place(|| TransactionWriter::begin(writer.producer.clone())).map_err(not_moved)?;
        Ok((writer, transaction))
    }

    /// Runs `write` in a transaction and commits it. In a dry run, `transactions` is `None` and `write` just runs.
    async fn run(
        transactions: Option<&Self>,
        offsets: &[GroupOffset],
        write: impl AsyncFnOnce() -> Result<(), ServiceError>,
    ) -> Result<(), ServiceError> {
        let Some(Self { transaction, lock, .. }) = transactions else { return write().await };
        transaction.open().map_err(not_moved)?;
        let committed = write().await.and_then(|()| {
            // Recommit one offset unchanged, so that brokers reject the transaction if an instance joined the group.
            let fence = offsets
                .iter()
                .find_map(|one| Some(([(one.topic.as_str(), one.partition, one.offset?)], &one.metadata)));
            let (offset, metadata) =
                fence.ok_or_else(|| error("the group has no offsets", "start the processor once to recover them"))?;
            block_in_place(|| transaction.flush()).map_err(not_moved)?;
            block_in_place(|| transaction.commit(&offset, metadata, &lock.metadata)).map_err(not_moved)
        });
        committed.inspect_err(|_| block_in_place(|| drop(transaction.abort())))
    }
}

fn not_moved(cause: impl Display) -> ServiceError {
    error(
        format!("cannot move the state: {cause}"),
        "run the command again; it continues with the partitions that have not moved",
    )
}
