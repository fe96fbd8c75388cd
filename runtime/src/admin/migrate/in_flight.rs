//! Checks that the new flow can read what the old one has left in the internal topics, so that a migration does not
//! depend on a version that may be unable to drain them.
//!
//! A record is readable if the new flow decodes it, and has not changed its type. A partial aggregate of other functions is
//! readable if it has each field that the migration keeps.

use std::collections::BTreeMap;

use topology_codec::internal::description::changes_input_types;
use topology_codec::internal::migration::{MigrateRequest, Verb, compares, retracts};
use topology_codec::internal::reported::{LATE_RECORDS, PARTIALS, steps};
use topology_codec::state_identity::StateIdentity;

use super::partition::{DeclaredStore, PartitionMigration};
use super::survey::Survey;
use crate::admin::driver::{Driver, Phase, ProcessError, blocking, error};
use crate::admin::reader::MergingReader;
use crate::engine::pack::ConsumedPack;
use crate::engine::watermark::Framing;
use crate::engine::{Failure, RawRecord};
use crate::processor::Processor;
use crate::record::partial_aggregate::is_subtotal;
use crate::service::ServiceError;
use crate::streams::checkpoint::Recovery;
use crate::streams::operator::partial_aggregate::Envelope;
use crate::streams::state::evolution::partials::{PartialConversion, PartialLayout, PartialType};

const OTHER_FUNCTIONS: &str = "it is a partial aggregate whose functions the new flow cannot convert";

/// What the stores must know about the partial aggregates in flight.
#[derive(Default)]
pub(super) struct InFlight {
    /// The conversions for each changelog partition.
    conversions: BTreeMap<(&'static str, i32), Vec<PartialConversion>>,
    /// The latest timestamp of a partial aggregate for each changelog. Its records were combined by the old windows.
    latest: BTreeMap<&'static str, i64>,
}

/// The refusal of a record in flight.
pub(super) struct Unreadable(pub(super) ServiceError);

enum Rejection {
    Unreadable(String),
    Retry(ProcessError),
}

/// Checks the records of the internal topics, one at a time.
struct RecordCheck<'m> {
    processor: &'m Processor,
    survey: &'m Survey,
    found: InFlight,
}

impl InFlight {
    /// Reads the unprocessed records, except those that the migration skips. The partitions of `survey` must have been read.
    pub(super) async fn check(
        processor: &Processor,
        survey: &Survey,
        driver: &Driver<MigrateRequest>,
    ) -> Result<Result<Self, Unreadable>, ServiceError> {
        let Some(layout) = processor.layout() else { return Ok(Ok(Self::default())) };
        let mut partitions = driver.partitions(&layout.inputs)?;
        partitions.retain(|(topic, _)| layout.internal.contains(topic) && !survey.missed.skips(topic));
        if partitions.is_empty() {
            return Ok(Ok(Self::default()));
        }
        let Driver { config, service, .. } = driver;
        let offsets = blocking(|| Recovery::new(layout, config, service.shutdown())?.offsets())?;
        let mut unread = blocking(|| MergingReader::open_unread(config, &partitions, &offsets))?;
        let mut check = RecordCheck { processor, survey, found: Self::default() };
        let mut is_refused = false;
        let observe = |topic: &'static str, raw: &RawRecord<'_>| match check.stored(topic, raw) {
            Ok(()) => Ok(()),
            Err(Rejection::Retry(error)) => Err(error),
            Err(Rejection::Unreadable(reason)) => {
                is_refused = true;
                Err(ProcessError::Fatal(refusal(topic, raw, &reason)))
            }
        };
        match driver.read(&mut unread, Phase::Comparing, observe).await {
            Ok(()) => Ok(Ok(check.found)),
            Err(error) if is_refused => Ok(Err(Unreadable(error))),
            Err(error) => Err(error),
        }
    }

    /// Tells the partitions what to record. Returns those that need no migration but such a record.
    pub(super) fn prepare(mut self, survey: &mut Survey) -> Vec<PartitionMigration> {
        let layouts = |all: Vec<PartialConversion>| all.iter().map(|one| one.layout().clone()).collect::<Vec<_>>();
        for one in &mut survey.outdated {
            let changelog = one.store.changelog;
            one.earlier_partials = layouts(self.conversions.remove(&(changelog, one.partition)).unwrap_or_default());
            one.latest_in_flight = self.latest.get(changelog).copied();
        }
        let others = self.conversions.into_iter().filter_map(|(id, conversions)| {
            let store = survey.stores.iter().find(|store| store.changelog == id.0)?;
            let mut one = PartitionMigration::unchanged(store.clone(), id.1, survey.recorded.get(&id).cloned());
            one.earlier_partials = layouts(conversions);
            Some(one)
        });
        others.collect()
    }
}

impl<'m> RecordCheck<'m> {
    /// Checks a Kafka record, which may be a pack.
    fn stored(&mut self, topic: &'static str, raw: &RawRecord<'_>) -> Result<(), Rejection> {
        match ConsumedPack::read(raw) {
            _ if matches!(Framing::of(raw), Framing::Marker(_)) => Ok(()),
            None => self.record(topic, raw),
            Some(Err(cause)) => Err(Rejection::Unreadable(cause.to_string())),
            Some(Ok(pack)) => {
                (0..pack.records.count()).try_for_each(|index| self.record(topic, &RawRecord::packed(&pack, index)))
            }
        }
    }

    fn record(&mut self, topic: &'static str, raw: &RawRecord<'_>) -> Result<(), Rejection> {
        let refuse = |reason: &str| Rejection::Unreadable(reason.to_owned());
        for store in self.readers(topic) {
            if self.migrations(store).any(|one| changes_input_types(&store.identity, &one.recorded)) {
                return Err(refuse("the type of its key or value has changed"));
            }
            if self.migrations(store).any(|one| one.migration.is_emptied) && retracts(&store.identity) {
                return Err(refuse("it may retract a row from an aggregation that starts empty"));
            }
        }
        if is_subtotal(topic, raw.value) {
            let envelope = raw.value.and_then(Envelope::read);
            return envelope.and_then(|it| self.partial(topic, raw, &it)).ok_or_else(|| refuse(OTHER_FUNCTIONS));
        }
        let mut formats = self.processor.streams.internal.iter().filter(|(schemas, _)| schemas.topic == topic);
        formats.try_for_each(|(schemas, decode)| decode(raw, schemas)).map_err(|failure| match *failure {
            Failure::UnknownSchema { schemas, id } => Rejection::Retry(ProcessError::UnknownSchema { schemas, id }),
            failure => Rejection::Unreadable(failure.to_string()),
        })
    }

    /// `None` unless exactly one store can merge the partial aggregate.
    fn partial(&mut self, topic: &'static str, raw: &RawRecord<'_>, envelope: &Envelope<'_>) -> Option<()> {
        let readers = self.readers(topic).filter(|store| store.partial_topics.contains(&topic));
        let mut stores: Vec<_> = readers.filter_map(|store| Some((store, store.partials?))).collect();
        // The id of a stage changes with its windows, and with the functions that compare values.
        if stores.iter().any(|(_, own)| own.stage == envelope.stage) {
            stores.retain(|(_, own)| own.stage == envelope.stage);
        }
        let is_converted = |store: &DeclaredStore| {
            let mut known = self.found.conversions.get(&(store.changelog, raw.partition)).into_iter().flatten();
            known.any(|conversion| conversion.apply(envelope).is_some())
        };
        let known = stores.iter().find(|(store, own)| {
            if own.reads(envelope) { !self.restarts_comparisons(store) } else { is_converted(store) }
        });
        let store = match known {
            Some((store, _)) => *store,
            None => {
                let convertible = stores.iter().filter_map(|&(store, own)| {
                    let layout = self.layout((store, own), raw.partition, envelope)?;
                    let layout = Some(layout).filter(|layout| stores.len() == 1 || !layout.keeps_nothing())?;
                    Some((store, PartialConversion::new(layout, own).filter(|it| it.apply(envelope).is_some())?))
                });
                let [(store, conversion)] = <[_; 1]>::try_from(convertible.collect::<Vec<_>>()).ok()?;
                self.found.conversions.entry((store.changelog, raw.partition)).or_default().push(conversion);
                store
            }
        };
        let latest = self.found.latest.entry(store.changelog).or_insert(i64::MIN);
        *latest = raw.timestamp.unwrap_or_default().max(*latest);
        let recorded = self.survey.recorded.get(&(store.changelog, raw.partition));
        (!needs_late_records(&store.identity) || recorded.is_some_and(needs_late_records)).then_some(())
    }

    /// The layout of a partial aggregate after this migration. An earlier one may have recorded it.
    fn layout(
        &self,
        (store, own): (&'m DeclaredStore, PartialType),
        partition: i32,
        envelope: &Envelope<'_>,
    ) -> Option<PartialLayout> {
        let recorded = self.survey.recorded.get(&(store.changelog, partition));
        let earlier = recorded.into_iter().flat_map(PartialLayout::recorded).find(|layout| layout.describes(envelope));
        // An empty partition needs no migration, and may never have recorded a schema.
        let with_entries = self.migrations(store).filter(|one| !one.recorded.is_empty);
        let Some(model) = with_entries.max_by_key(|one| one.partition == partition) else { return earlier };
        let layout = earlier.or_else(|| PartialLayout::of(envelope, &model.recorded, model.last_schema()))?;
        let successor = |old: &str| {
            let mut kept =
                model.migration.fields.iter().filter(|field| matches!(field.verb, Verb::Keep | Verb::Continue));
            kept.find(|field| field.was.as_ref().unwrap_or(&field.name) == old).map(|field| field.name.clone())
        };
        layout.migrated(successor, (own, &store.identity))
    }

    /// Whether a field starts empty because its hashes or ranks have changed, which its id does not always show.
    fn restarts_comparisons(&self, store: &'m DeclaredStore) -> bool {
        let mut fields = self.migrations(store).flat_map(|one| &one.migration.fields);
        fields.any(|field| field.verb == Verb::Restart && compares(&store.identity, &field.name))
    }

    /// The stores of the sub-topology that reads a topic.
    fn readers(&self, topic: &'static str) -> impl Iterator<Item = &'m DeclaredStore> + use<'m> {
        self.survey.stores.iter().filter(move |store| store.inputs.contains(&topic))
    }

    fn migrations(&self, store: &'m DeclaredStore) -> impl Iterator<Item = &'m PartitionMigration> + use<'m> {
        self.survey.outdated.iter().filter(|one| one.store.changelog == store.changelog)
    }
}

/// A partial aggregate lacks the records that a window would forward if they were late.
fn needs_late_records(identity: &StateIdentity) -> bool {
    steps(identity, PARTIALS).unwrap_or_default().iter().any(|(name, value)| name == LATE_RECORDS && value == "true")
}

fn refusal(topic: &str, raw: &RawRecord<'_>, reason: &str) -> ServiceError {
    error(
        format!(
            "partition {} of `{topic}` has records in flight, and the new flow cannot read offset {}: {reason}",
            raw.partition, raw.offset
        ),
        "start the previous flow, and run the command while it is running, which drains them. If that version fails, \
         correct its expressions or functions first; that needs no migration. Nothing was changed",
    )
}
