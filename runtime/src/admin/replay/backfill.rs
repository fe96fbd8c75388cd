//! Limits a replay to some stores and output tables, for `topology migrate --backfill`.
//!
//! The whole flow runs, but the other stores keep their rows, and all tasks keep their progress. So the swap needs a
//! savepoint, and the other stores must already fit this flow.

use std::collections::BTreeSet;
use std::fmt::Display;

use tokio::task::block_in_place;
use topology_codec::admin::ReplayRequest;
use topology_codec::admin::internal::BackfillRequest;

use super::diff::Difference;
use super::fields::FieldBackfill;
use super::{Consent, Replay, spill_error};
use crate::admin::driver::{Driver, blocking, error};
use crate::processor::Processor;
use crate::service::ServiceError;

pub(super) struct Backfill {
    shared_sources: BTreeSet<String>,
    fields: Option<FieldBackfill>,
}

pub(in crate::admin) async fn run(
    mut processor: Processor,
    (request, scope): (ReplayRequest, BackfillRequest),
    mut driver: Driver<ReplayRequest>,
    consent: Consent,
) -> Result<(), ServiceError> {
    driver.reports_progress = true;
    processor.streams.schemas.retain(|schema| scope.changelogs.contains_key(schema.changelog));
    let fields = FieldBackfill::new(&mut processor, &scope)?;
    let mut replay = Replay::open(processor, &request, &driver, consent).await?;
    blocking(|| replay.recovery.check_cluster())??;
    replay.rows.retain_changelogs(|changelog| scope.changelogs.contains_key(changelog));
    replay.recreated.retain(|source| scope.changelogs.get(source.changelog).is_some_and(BTreeSet::is_empty));
    replay.backfill = Some(Backfill { shared_sources: scope.shared_sources, fields });
    // The second round reads what has arrived during the first, which shortens the pause.
    for _ in 0..2 {
        replay.extend_sources().await?;
        replay.catch_up().await?;
    }
    if request.swap {
        replay.check_kept_state()?;
    }
    replay.check_shared_sources()?;
    let difference = replay.report_backfill().await?;
    if request.swap { replay.swap(difference).await } else { Ok(()) }
}

impl Replay<'_> {
    /// Makes the last checks, and leaves only the rows and identities that the backfill writes.
    pub(super) async fn finish_backfill(&mut self) -> Result<(), ServiceError> {
        if self.has_records_in_flight().await? {
            return Err(refusal("the instances stopped with records in flight", "start the processor"));
        }
        self.check_shared_sources()?;
        self.check_kept_state()?;
        if let Some(fields) = self.backfill.as_ref().and_then(|backfill| backfill.fields.as_ref()) {
            let rows = (&mut self.rows, &mut self.schemas, &self.identities);
            self.rows = block_in_place(|| fields.combine(rows, &self.flow, self.driver))?;
        }
        self.identities.retain(|changelog| self.rows.has(changelog));
        Ok(())
    }

    async fn report_backfill(&mut self) -> Result<Difference, ServiceError> {
        let fields = self.backfill.as_ref().and_then(|backfill| backfill.fields.as_ref());
        let differences = block_in_place(|| {
            let rows = (&mut self.rows, &mut self.schemas, &self.identities);
            let mut combined = fields.map(|fields| fields.combine(rows, &self.flow, self.driver)).transpose()?;
            let rows = combined.as_mut().unwrap_or(&mut self.rows);
            rows.next_round();
            rows.differences().map_err(|cause| spill_error(&cause))
        })?;
        self.report(&differences).await?;
        Ok(differences.iter().map(|(_, difference)| *difference).sum())
    }

    /// The swap declares all stores complete and current, so those that it does not rewrite must be.
    fn check_kept_state(&self) -> Result<(), ServiceError> {
        if let Some(setting) = self.identities.changed_setting() {
            let reason = format!("the state was computed with another value of {setting}");
            return Err(refusal(reason, "write the deployed value into the environment in the manifest"));
        }
        let edit = self.identities.refusals(|changelog| !self.rows.has(changelog)).pop_first();
        if let Some(reason) = edit.or_else(|| self.stranded.clone()) {
            return Err(refusal(reason, "name that stage with `--backfill` too, or migrate its edit separately"));
        }
        if self.placements.are_outdated() {
            return Err(refusal("the state is not in its added partitions", "run `topology processors repartition`"));
        }
        if self.needs_checkpoints()? {
            return Err(error(
                "cannot backfill: a changelog has lost records, or the group has lost its offsets",
                "rebuild all state with `topology replay`; nothing was backfilled",
            ));
        }
        Ok(())
    }

    /// A source without offsets is read to its end, so the stages that are not rewritten would miss those records.
    fn check_shared_sources(&self) -> Result<(), ServiceError> {
        let offsets = blocking(|| self.recovery.offsets())?;
        let mut shared = self.backfill.iter().flat_map(|backfill| &backfill.shared_sources);
        let unread = shared.find(|source| {
            self.sources.ends().any(|(topic, _, end)| topic == source.as_str() && end > 0)
                && !offsets.iter().any(|own| own.topic == **source && own.offset.is_some())
        });
        let Some(topic) = unread else { return Ok(()) };
        Err(refusal(format!("other stages have yet to read the new source `{topic}`"), "start the new version"))
    }
}

fn refusal(reason: impl Display, remedy: &str) -> ServiceError {
    error(format!("cannot backfill: {reason}"), &format!("{remedy}, and then backfill again; nothing was backfilled"))
}
