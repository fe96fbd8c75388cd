//! Adopts state that was copied from another cluster, for `topology processors adopt`.
//!
//! One transaction replaces the checkpoints, records this cluster and commits the group's offsets. The operator states
//! those offsets, because a mirror translates offsets only approximately. The other cluster is never contacted.
//!
//! * [`offsets`]: resolves the stated offsets, and looks for signs that they skip records.

mod offsets;

use std::fmt::Display;

use tokio::task::block_in_place;
use topology_codec::internal::adoption::{AdoptRequest, AdoptedOffset, Adoption};

use super::driver::{Driver, Phase, ProcessError, blocking, error};
use super::group_lock::GroupLock;
use super::reader::MergingReader;
use super::terminal::Printable;
use super::writer::StateWriter;
use crate::client::config;
use crate::client::producer::TransactionWriter;
use crate::engine::RawRecord;
use crate::processor::Processor;
use crate::service::ServiceError;
use crate::streams::checkpoint::{CopiedCheckpoints, Layout, Recovery, Rewrite};

/// The transaction of an adoption, during which no instance can run.
struct AdoptionWriter {
    writer: StateWriter,
    transaction: TransactionWriter,
    lock: GroupLock,
}

pub(super) async fn run(
    processor: Processor,
    request: AdoptRequest,
    driver: Driver<AdoptRequest>,
) -> Result<(), ServiceError> {
    let layout = processor.layout().ok_or_else(|| {
        error("the service has no state to adopt", "set its offsets with `topology offsets reset` instead")
    })?;
    let dry_run = request.dry_run;
    // Lock the group first, because the checkpoints that are read next must not change.
    let writer = if dry_run { None } else { Some(AdoptionWriter::begin(&processor, &layout, &driver)?) };
    let copied = read_checkpoints(&layout, &driver).await?;
    let recovery = blocking(|| Recovery::new(layout.clone(), &driver.config, driver.service.shutdown()))?;
    if blocking(|| recovery.check_cluster())?.is_ok() {
        return driver.send(&Adoption { dry_run, ..Adoption::default() });
    }
    if !copied.are_of_flow(&layout) {
        return Err(error(
            "the copied state was written by a flow with other state stores or input topics",
            "adopt it with the version that last ran on the old cluster, and change the flow afterwards; nothing was changed",
        ));
    }
    let (mut partitions, mut warnings) = offsets::resolve(&request, &layout, &copied, &driver)?;
    warnings.extend(processor.streams.topics.iter().filter_map(|topics| copied.disagreement(topics)));
    if let Some(writer) = writer {
        if !warnings.is_empty() && !request.force {
            return Err(error(
                format!("the copied state may lack records that would be skipped: {}", warnings.join("; ")),
                "let the service and the mirror catch up on the old cluster, or name the first unprocessed record of a source \
                 with `--offset TOPIC:PARTITION:OFFSET`. `--force` adopts the state anyway; nothing was changed",
            ));
        }
        driver.check_interrupt()?;
        writer.commit((&recovery, &layout), copied, &partitions)?;
    }
    partitions.retain(|adopted| !layout.internal.contains(&adopted.topic.as_str()));
    driver.send(&Adoption { dry_run, partitions, warnings })
}

async fn read_checkpoints(layout: &Layout, driver: &Driver<AdoptRequest>) -> Result<CopiedCheckpoints, ServiceError> {
    let partitions = driver.partitions(&layout.changelogs)?;
    let mut reader = blocking(|| MergingReader::open_unread(&driver.config, &partitions, &[]))?;
    let mut copied = CopiedCheckpoints::default();
    let observe = |topic: &'static str, raw: &RawRecord<'_>| {
        copied.observe(topic, raw).map_err(|_| ProcessError::Fatal(ServiceError::Foreign { topic: topic.to_owned() }))
    };
    driver.read(&mut reader, Phase::Comparing, observe).await?;
    let Some(changelog) = copied.missing_changelog(layout) else { return Ok(copied) };
    Err(error(
        format!("changelog `{changelog}` has no checkpoint on this cluster, so its state would be lost"),
        "mirror all changelogs, and adopt them with the version that last ran on the old cluster. A service that has \
         never processed a record needs no adoption; nothing was changed",
    ))
}

impl AdoptionWriter {
    fn begin(processor: &Processor, layout: &Layout, driver: &Driver<AdoptRequest>) -> Result<Self, ServiceError> {
        driver.require_inactive_group()?;
        let count = driver.partitions(&layout.inputs)?.len();
        let outputs = processor.application.outputs();
        let config = config::transactional_config(&driver.service, &outputs, driver.group);
        let writer = StateWriter::connect(&config, &outputs, &driver.service)?;
        let transaction = block_in_place(|| TransactionWriter::begin(writer.producer.clone())).map_err(not_adopted)?;
        let lock =
            block_in_place(|| GroupLock::join(&driver.config, &layout.inputs, count, driver.service.shutdown()))?;
        Ok(Self { writer, transaction, lock })
    }

    fn commit(
        &self,
        (recovery, layout): (&Recovery, &Layout),
        copied: CopiedCheckpoints,
        partitions: &[AdoptedOffset],
    ) -> Result<(), ServiceError> {
        let Self { writer, transaction, lock } = self;
        let offsets: Vec<_> = partitions.iter().map(|own| (own.topic.as_str(), own.partition, own.after)).collect();
        let rewrite = blocking(|| Rewrite::new(recovery))?;
        // The old ids of the sources remain, so that a replay warns: a copy does not show what retention had deleted.
        let records = copied.replace_with(blocking(|| rewrite.at(&offsets, &[]))?, &offsets);
        // Clients read the offset metadata of an aggregate as an address.
        let metadata = if layout.repair.is_aggregate { String::new() } else { blocking(|| rewrite.metadata())? };
        block_in_place(|| {
            transaction.open().map_err(not_adopted)?;
            let written = writer.write_checkpoints(&records).and_then(|()| transaction.flush()).map_err(not_adopted);
            written
                .and_then(|()| transaction.commit(&offsets, &metadata, &lock.metadata).map_err(not_adopted))
                .inspect_err(|_| drop(transaction.abort()))
        })
    }
}

impl Printable for Adoption {
    fn text(&self) -> String {
        self.to_string()
    }
}

fn not_adopted(cause: impl Display) -> ServiceError {
    error(
        format!("cannot adopt the state: {cause}"),
        "run the command again; state is adopted completely or not at all",
    )
}
