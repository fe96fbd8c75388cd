//! Checks that a flow is compatible with its state, using the [identity](topology_codec::state_identity) in each
//! changelog partition.
//!
//! A task compares identities after the restore and before it processes a record, and writes its own identity with its
//! first commit. State without an identity was written by an earlier release, and is adopted.
//!
//! The identity also fixes the order of the functions in stored accumulators, so every version of a manifest writes the
//! same bytes. A version with another order [translates](super::evolution) the accumulators. The last identity in a
//! changelog also applies to the values before it. So a restore first looks for it near the end, and starts again if it
//! has nevertheless read values in another order.

use std::sync::Once;

use topology_codec::internal::migration::{closed_until, earlier_windows, remedy, verdict_of_record};
pub(crate) use topology_codec::state_identity::KEY;
use topology_codec::state_identity::{FunctionIndex, IncompatibleEdit, SettingValue, StateIdentity};

use super::evolution::partials::{PartialConversion, PartialLayout, PartialType};
use super::evolution::{SchemaCatalog, is_schema_key};
use super::store::{ChangeSink, IncompatibleState};
use crate::engine::flow_settings::FlowSettings;
use crate::schema::prefix;
use crate::service::ServiceError;
use crate::streams::operator::partial_aggregate::PartialFunctions;
use crate::streams::watermark::checkpoint::Checkpointed;

/// The key of a record in local files whose accumulators are not in changelog order. Earlier releases cannot read this
/// record, and discard such files.
pub(crate) const LOCAL_ORDER_KEY: &[u8] = b"\xff\xfftopology-order\x01";

/// The identity is rewritten at this interval, in offsets, so that `plan` finds it near the end of the changelog.
const REPEAT_INTERVAL: usize = 100;
/// How many offsets at the end of a changelog are searched for the identity before a restore.
pub(crate) const TAIL_LENGTH: i64 = 1000;
/// The offsets that a commit uses in addition to its changes: checkpoints, the schema id, and the transaction marker.
const OFFSETS_PER_COMMIT: usize = 4;

/// A 16-bit digest does not help to guess a random secret of at least this length.
const MIN_SECRET_BYTES: usize = 16;

/// The identity of a state store: everything that its content depends on, as generated code declares it.
#[derive(Clone, Debug)]
pub struct StoreIdentity {
    pub(crate) changelog: &'static str,
    declared: StateIdentity,
    files: Vec<(&'static str, &'static str)>,
    settings: Vec<(&'static str, ReadSetting)>,
    pub(crate) partials: Option<PartialType>,
    /// The topics in which it gets partial aggregates.
    pub(crate) partial_topics: Vec<&'static str>,
}

type ReadSetting = fn() -> String;

/// The identity that a store declares, and the identity that one partition of its changelog has recorded.
#[derive(Debug)]
pub(crate) struct IdentityRecord {
    own: StoreIdentity,
    recorded: Option<Vec<u8>>,
    /// The manifest position of each function of a stored accumulator; empty if both orders are equal.
    recorded_order: Vec<usize>,
    /// The order in which the values were read. `is_order_known` is set if it was determined before the restore.
    order: Vec<usize>,
    is_order_known: bool,
    /// The identity that the task writes, set once it has verified the state.
    adopted: Option<StateIdentity>,
    offsets_since_record: usize,
}

/// Whether a changelog key belongs to a record that describes how to read the values: the identity or a schema.
pub(crate) fn describes_values(key: &[u8]) -> bool {
    key == KEY || is_schema_key(key)
}

impl StoreIdentity {
    /// Parses the identity of a changelog's store from the JSON that `topology generate` writes.
    ///
    /// # Panics
    ///
    /// If `json` is not an identity in that format.
    pub fn new(changelog: &'static str, json: &'static str) -> Self {
        let declared = serde_json::from_str(json).expect("`topology generate` has written the identity of a store");
        let changelog = prefix::topic(changelog);
        Self {
            changelog,
            declared,
            files: Vec::new(),
            settings: Vec::new(),
            partials: None,
            partial_topics: Vec::new(),
        }
    }

    /// Adds the `functions` source file, or a file that it includes.
    #[must_use]
    pub fn with_file(mut self, path: &'static str, text: &'static str) -> Self {
        self.files.push((path, text));
        self
    }

    /// Adds a function that returns the current value of a setting.
    #[must_use]
    pub fn with_setting(mut self, name: &'static str, read: fn() -> String) -> Self {
        self.settings.push((name, read));
        self
    }

    /// Declares the partial aggregates that the store merges, so that a migration can convert those of an earlier flow.
    #[doc(hidden)]
    #[must_use]
    pub fn with_partials<P: PartialFunctions>(self, topics: &[&'static str]) -> Self {
        let partial_topics = topics.iter().map(|topic| prefix::topic(topic)).collect();
        Self { partials: Some(PartialType::of::<P>()), partial_topics, ..self }
    }

    /// The identity with the functions of this build, and the settings of this process.
    pub(crate) fn resolve(&self, settings: &FlowSettings) -> StateIdentity {
        let mut identity = self.declared.clone();
        for setting in &mut identity.settings {
            let read = self.settings.iter().find(|(name, _)| *name == setting.name);
            setting.value = read.map(|(_, read)| settings.scope(read));
        }
        let is_short = |setting: &&SettingValue| {
            setting.is_secret && setting.value.as_ref().is_some_and(|value| value.len() < MIN_SECRET_BYTES)
        };
        let short: Vec<String> =
            identity.settings.iter().filter(is_short).map(|setting| setting.name.clone()).collect();
        let identity = identity.resolve(&FunctionIndex::new(self.files.iter().copied()));
        warn_of_short_secrets(&short, &identity);
        identity
    }
}

impl IdentityRecord {
    pub(crate) fn new(own: StoreIdentity) -> Self {
        let (recorded_order, order) = (Vec::new(), Vec::new());
        let offsets_since_record = REPEAT_INTERVAL;
        Self { own, recorded: None, recorded_order, order, is_order_known: false, adopted: None, offsets_since_record }
    }

    /// Applies an identity record. If the store `is_empty`, later values are read in the recorded function order.
    pub(crate) fn restore(&mut self, value: Option<&[u8]>, is_empty: bool, catalog: &mut Option<SchemaCatalog>) {
        if self.recorded.as_deref() == value {
            return;
        }
        self.recorded = value.map(<[u8]>::to_vec);
        let order = value.and_then(StateIdentity::read).and_then(|recorded| self.own.declared.order_of(&recorded));
        self.recorded_order = order.filter(|order| !order.is_sorted()).unwrap_or_default();
        if is_empty && !self.is_order_known {
            self.use_order(self.recorded_order.clone(), catalog);
        }
    }

    /// Applies the record with the [`LOCAL_ORDER_KEY`]. Fails if a version with other accumulator fields wrote it.
    pub(crate) fn restore_order(
        &mut self,
        value: &[u8],
        catalog: &mut Option<SchemaCatalog>,
    ) -> Result<(), IncompatibleState> {
        let (fields, order): (Vec<String>, Vec<usize>) =
            serde_json::from_slice(value).map_err(|_| IncompatibleState)?;
        if fields != self.field_names() {
            return Err(IncompatibleState);
        }
        self.use_order(order, catalog);
        Ok(())
    }

    /// Emits the order record and the identity record, for a snapshot or a checkpoint.
    pub(crate) fn emit_all(&self, sink: ChangeSink<'_>) {
        if !self.order.is_empty() {
            let value =
                serde_json::to_vec(&(self.field_names(), &self.order)).expect("it has only strings and numbers");
            sink(LOCAL_ORDER_KEY, Some(&value), 0);
        }
        self.recorded.iter().for_each(|recorded| sink(KEY, Some(recorded), 0));
    }

    /// The identity record to write after a commit of `changes` changes, if one is due.
    fn announce(&mut self, changes: usize, is_empty: bool) -> Option<&[u8]> {
        let adopted = self.adopted.as_mut()?;
        self.offsets_since_record += changes + OFFSETS_PER_COMMIT;
        if self.offsets_since_record < REPEAT_INTERVAL && adopted.is_empty == is_empty {
            return None;
        }
        (adopted.is_empty, self.offsets_since_record) = (is_empty, 0);
        Some(self.recorded.insert(adopted.to_bytes()))
    }

    fn migration_error(&self, service: &str, settings: &FlowSettings) -> Option<ServiceError> {
        let own = self.own.resolve(settings);
        let record = self.recorded.as_deref()?;
        let refused = || Some(refusal(service, &verdict_of_record(&own, record).err()?));
        migration_error(service, self.own.changelog, &own, record).or_else(refused)
    }

    fn use_order(&mut self, order: Vec<usize>, catalog: &mut Option<SchemaCatalog>) {
        if order != self.order {
            catalog.iter_mut().for_each(|catalog| catalog.reorder(&order));
            self.order = order;
        }
    }

    fn field_names(&self) -> Vec<&str> {
        self.own.declared.fields.iter().map(|field| field.name.as_str()).collect()
    }
}

impl Checkpointed {
    /// Checks that the flow is compatible with the restored state. Later commits record its identity.
    pub(crate) fn verify_identities(&mut self, service: &str, settings: &FlowSettings) -> Result<(), ServiceError> {
        let mut sizes = Vec::new();
        self.state.each(&mut |_, store| sizes.push(store.logged_len()));
        for (identity, size) in self.identities.iter_mut().zip(sizes) {
            let Some(identity) = identity else { continue };
            let (own, topic) = (identity.own.resolve(settings), identity.own.changelog);
            let adopted = if let Some(recorded) = &identity.recorded {
                let refuse =
                    |edit| identity.migration_error(service, settings).unwrap_or_else(|| refusal(service, &edit));
                own.adopt_record(recorded, Some(size == 0)).map_err(refuse)?
            } else {
                if size > 0 {
                    warn_of_adoption(service, topic, &own);
                }
                own
            };
            (identity.adopted, identity.offsets_since_record) = (Some(adopted), REPEAT_INTERVAL);
        }
        let mut adopted = self.identities.iter().map(|identity| identity.as_ref()?.adopted.as_ref());
        self.state.each(&mut |_, store| {
            let identity = adopted.next().flatten();
            store.close_until(identity.map_or(i64::MIN, closed_until));
            store.set_earlier_windows(&identity.map(earlier_windows).unwrap_or_default());
        });
        Ok(())
    }

    /// The conversions of the partial aggregates that were in flight during the last migration of each store.
    pub(crate) fn partial_conversions(&self) -> Vec<PartialConversion> {
        let stores = self.identities.iter().flatten().filter_map(|one| one.adopted.as_ref().zip(one.own.partials));
        let of_store = |(identity, own)| {
            PartialLayout::recorded(identity).into_iter().filter_map(move |layout| PartialConversion::new(layout, own))
        };
        stores.flat_map(of_store).collect()
    }

    /// Replaces the error of a restore that found the values of another flow, if their identity shows the cause.
    pub(crate) fn explain(&self, error: ServiceError, service: &str, settings: &FlowSettings) -> ServiceError {
        let ServiceError::Foreign { topic } = &error else { return error };
        let identity = self.identities.iter().flatten().find(|one| one.own.changelog == topic.as_str());
        identity.and_then(|identity| identity.migration_error(service, settings)).unwrap_or(error)
    }

    /// Emits the changes of each store in changelog form, with the index of the store.
    pub(crate) fn emit_changes(&mut self, mut sink: impl FnMut(usize, &[u8], Option<&[u8]>, i64)) {
        let mut stores = self.catalogs.iter().zip(&mut self.identities).enumerate();
        self.state.each(&mut |_, store| {
            let Some((index, (catalog, identity))) = stores.next() else { return };
            let (order, mut count) = (catalog.as_ref().and_then(SchemaCatalog::order), 0);
            store.changes(&mut |key, value, time| {
                count += 1;
                match order {
                    None => sink(index, key, value, time),
                    Some(order) => {
                        let (key, value) = order.to_stored(key, value);
                        sink(index, &key, value.as_deref(), time);
                    }
                }
            });
            if let Some(record) =
                identity.as_mut().and_then(|identity| identity.announce(count, store.logged_len() == 0))
            {
                sink(index, KEY, Some(record), crate::record::time::now());
            }
        });
    }

    /// Whether the store of a changelog declares an identity, but the restore has found none.
    pub(crate) fn lacks_identity(&self, changelog: &str) -> bool {
        self.identities.iter().flatten().any(|one| one.own.changelog == changelog && one.recorded.is_none())
    }

    /// Whether the store of a changelog has several functions, whose stored order is unknown.
    pub(super) fn lacks_order(&self, changelog: &str) -> bool {
        let mut identities = self.identities.iter().flatten();
        identities.any(|one| one.own.changelog == changelog && one.own.declared.fields.len() > 1 && !one.is_order_known)
    }

    /// Reads all values of a changelog in the order of the identity that was applied last, if there is one.
    pub(crate) fn fix_order(&mut self, changelog: &str) {
        for identity in self.identities.iter_mut().flatten().filter(|one| one.own.changelog == changelog) {
            identity.is_order_known = identity.recorded.is_some();
        }
    }

    /// Whether the manifest lists the functions of an aggregation in another order than its changelog.
    pub(crate) fn has_reordered_functions(&self) -> bool {
        self.identities.iter().flatten().any(|one| !one.order.is_empty())
    }

    /// Whether later records of a changelog show that its earlier values were read incorrectly.
    pub(crate) fn is_misread(&self, changelog: &str) -> bool {
        self.identities.iter().flatten().any(|one| one.own.changelog == changelog && one.order != one.recorded_order)
            || self.catalogs.iter().flatten().any(|one| one.changelog() == changelog && one.has_lost_fields())
    }

    /// An empty state for a second restore, with the schemas and identities that this state found in `changelog`.
    pub(crate) fn restarted(&self, changelog: &str) -> Self {
        let mut state = Self::new(self.state_type);
        for (catalog, known) in state.catalogs.iter_mut().flatten().zip(self.catalogs.iter().flatten()) {
            catalog.inherit_history(known);
        }
        for ((identity, catalog), known) in state.identities.iter_mut().zip(&mut state.catalogs).zip(&self.identities) {
            let Some((identity, known)) = identity.as_mut().zip(known.as_ref()) else { continue };
            let is_misread = known.own.changelog == changelog;
            if is_misread || known.is_order_known {
                identity.is_order_known = true;
                identity.use_order(if is_misread { &known.recorded_order } else { &known.order }.clone(), catalog);
            }
        }
        state
    }
}

/// Warns about short secrets: the digest that detects a changed secret also lets a changelog reader test guesses.
fn warn_of_short_secrets(short: &[String], identity: &StateIdentity) {
    static WARNING: Once = Once::new();
    let recorded = || identity.dependencies.values().flat_map(|dependency| dependency.properties.keys());
    let mut exposed = short.iter().filter(|name| recorded().any(|what| what.ends_with(&format!("setting `{name}`"))));
    if let Some(name) = exposed.next() {
        WARNING.call_once(|| {
            tracing::warn!(
                stage = identity.stage.as_str(),
                "the state depends on the secret setting `{name}`, so its changelog records a 16-bit digest of it, against which a \
                 reader can test guesses; use a random secret of at least {MIN_SECRET_BYTES} characters"
            );
        });
    }
}

fn warn_of_adoption(service: &str, topic: &str, own: &StateIdentity) {
    tracing::warn!(
        topic,
        "adopting the state of an earlier release, which has no identity and cannot be checked. If the flow, its functions, its \
         settings or a processor upstream were edited together with the upgrade, results can be wrong: `topology lint --against \
         REV` finds such edits, and `topology replay {service}` rebuilds the state"
    );
    if own.deletes_empty_groups() {
        tracing::warn!(
            stage = own.stage.as_str(),
            "an existing group may keep a result although it has no rows; run `topology replay {service}` to delete such groups"
        );
    }
}

/// The error for state with this identity `record`, if it needs a migration.
pub(crate) fn migration_error(
    service: &str,
    changelog: &str,
    own: &StateIdentity,
    record: &[u8],
) -> Option<ServiceError> {
    // Neither a new sink nor an empty partition with the windows of an earlier flow stops a service.
    own.adopt_record(record, None).err()?;
    let migration = verdict_of_record(own, record).ok()??;
    Some(ServiceError::Record {
        record: format!(
            "stage `{}` has to be migrated: its state was written with other stages, functions or settings",
            migration.stage
        ),
        help: format!(
            "run `topology migrate {service}` with this version, or run this binary with the arguments \
             `admin migrate`; or roll back to the flow that wrote `{changelog}`"
        ),
    })
}

fn refusal(service: &str, edit: &IncompatibleEdit) -> ServiceError {
    ServiceError::Record { record: edit.to_string(), help: remedy(service) }
}

#[cfg(test)]
mod tests;
