//! Rebuilds the state of aggregates by replaying their events, without any commands.

use std::borrow::Borrow as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use super::gateway::select_contract;
use crate::engine::flow_settings::FlowSettings;
use crate::engine::output::Output;
use crate::engine::{Failure, RawRecord};
use crate::record::error::{Chain, HandlerError};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas, Undecodable};
use crate::service::panics;
use crate::streams::erased::{AnyState, StateType};
use crate::streams::query::dispatch::StoreCatalog;
use crate::streams::query::json::{JsonPrinter, Shape};
use crate::streams::query::{Keys, Query, QueryFilter};
use crate::streams::state::changelog::MemoryChangelogs;
use crate::streams::state::key::Key;
use crate::streams::sub_topology::{Input, State, Step, SubTopology, typed_input};

/// The event topic of an aggregate, and the functions that replay it.
pub(crate) struct EventLog {
    pub(crate) schemas: TopicSchemas,
    begin: Box<dyn Fn(FlowSettings) -> Box<dyn EventReplay> + Send + Sync>,
    settings: FlowSettings,
    /// Converts the key of a record to its state-store encoding.
    id: Read,
    /// Converts an event to its state-store encoding, which `shape` describes.
    event: Read,
    shape: Shape,
    state_type: StateType,
    record_key: fn(StateType, &str, &SideSchemas) -> Result<Vec<u8>, String>,
    printer: JsonPrinter,
}

type Read = Box<dyn Fn(&[u8], &SideSchemas) -> Result<Vec<u8>, Undecodable> + Send + Sync>;

pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&'static str, &[u8], &[u8], i64);

/// The aggregates of one partition during a replay. They start empty.
pub(crate) trait EventReplay: Send {
    /// Applies the next event of an aggregate.
    fn apply(&mut self, raw: &RawRecord<'_>) -> Result<(), Failure>;

    /// Visits the state of each aggregate as a changelog record: topic, key, value and timestamp.
    fn each(&mut self, visit: Visitor<'_>);

    /// The state of an aggregate as JSON.
    fn state_json(&self, key: &[u8]) -> String;

    fn key_json(&self, key: &[u8]) -> String;

    /// Whether stored keys equal the record keys, so that the partition can be computed from them.
    fn keys_determine_partition(&self) -> bool;

    /// Restores the state from in-memory changelogs.
    fn resume(&mut self, memory: &MemoryChangelogs, partition: i32);
}

impl EventLog {
    pub(super) fn of<K: Key, V: Key>(
        state_type: StateType,
        input: Arc<dyn Input>,
        today: fn(V::Value) -> V::Value,
    ) -> Self {
        let schemas = input.schemas().clone();
        let begin = move |settings| -> Box<dyn EventReplay> {
            Box::new(Replayed::of(state_type, Arc::clone(&input), settings))
        };
        let id = |key: &[u8], schemas: &SideSchemas| {
            let mut id = Vec::new();
            K::write(K::decode(Some(key), schemas)?.borrow(), &mut id);
            Ok(id)
        };
        let event = move |value: &[u8], schemas: &SideSchemas| {
            let (event, mut bytes) = (today(V::decode(Some(value), schemas)?), Vec::new());
            V::write(event.borrow(), &mut bytes);
            Ok(bytes)
        };
        let shape = Shape::of::<V>();
        Self {
            schemas,
            begin: Box::new(begin),
            settings: FlowSettings::default(),
            id: Box::new(id),
            event: Box::new(event),
            shape,
            state_type,
            record_key: record_key::<K>,
            printer: shape.printer(&[]),
        }
    }

    /// Sets the settings that `evolve` and upcasts see.
    pub(crate) fn with_settings(self, settings: FlowSettings) -> Self {
        Self { settings, ..self }
    }

    pub(crate) fn begin(&self) -> Box<dyn EventReplay> {
        (self.begin)(self.settings.clone())
    }

    /// The id of an event's aggregate. Empty if the key cannot be decoded; the aggregate never writes such a key.
    pub(crate) fn id(&self, raw: &RawRecord<'_>) -> Vec<u8> {
        (self.id)(raw.key.unwrap_or_default(), &self.schemas.key).unwrap_or_default()
    }

    /// The record key for an aggregate id that an operator has typed. The error describes the expected format.
    pub(crate) fn record_key(&self, id: &str) -> Result<Vec<u8>, String> {
        (self.record_key)(self.state_type, id, &self.schemas.key)
    }

    /// An event as JSON, and the name of its record type.
    pub(crate) fn event(&self, value: &[u8]) -> Result<(String, &'static str), Undecodable> {
        let bytes = self.settings.scope(|| (self.event)(value, &self.schemas.value))?;
        let contract = bytes.first().and_then(|number| self.shape.contracts().get(usize::from(*number)));
        let name = contract.map_or("", |contract| contract.name.rsplit('.').next().unwrap_or_default());
        Ok((self.printer.json(&bytes), name))
    }

    /// Applies an event to the in-memory state of a test.
    pub(crate) fn apply_in(&self, memory: &MemoryChangelogs, raw: &RawRecord<'_>) -> Result<(), Failure> {
        let mut replay = self.begin();
        replay.resume(memory, raw.partition);
        replay.apply(raw)?;
        replay.each(&mut |changelog, key, value, time| {
            memory.put(changelog, raw.partition, key.to_vec(), (Some(value.to_vec()), time));
        });
        Ok(())
    }
}

fn record_key<K: Key>(state_type: StateType, id: &str, schemas: &SideSchemas) -> Result<Vec<u8>, String> {
    let shape = Shape::of::<K>();
    if shape.is_partitionable() {
        return shape.parse(id).map_err(|expected| format!("expected {expected}"));
    }
    let printer = shape.printer(&StoreCatalog::of(state_type, Vec::new()).described);
    let json = shape.parse_json(&printer, id).map_err(|cause| format!("expected JSON: {cause}"))?;
    let (number, json) = select_contract(shape.contracts(), &json)?;
    let encoded = printer.bytes(number, json)?;
    let mut key = schemas.framed(number, &encoded);
    // Keys are compared as bytes, so their fields must be in the order in which the service writes them.
    let decoded = K::decode(Some(&key), schemas).map_err(|cause| Chain(&cause).to_string())?;
    key.clear();
    K::encode(decoded.borrow(), schemas, &mut key);
    Ok(key)
}

struct Replayed {
    state: AnyState,
    input: Arc<dyn Input>,
    output: Output,
    settings: FlowSettings,
    stage: &'static str,
    keys: JsonPrinter,
    is_partitionable: bool,
    printer: JsonPrinter,
}

impl Replayed {
    fn of(state_type: StateType, input: Arc<dyn Input>, settings: FlowSettings) -> Self {
        let catalog = StoreCatalog::of(state_type, Vec::new());
        let stage = catalog.stages.iter().find_map(|stage| Some((stage.name, stage.rows?)));
        let (stage, rows) = stage.expect("an aggregate has a queryable state store");
        let [keys, printer] = [rows.key, rows.value].map(|shape| shape.printer(&catalog.described));
        let is_partitionable = rows.key.is_partitionable();
        Self {
            state: state_type.create(),
            input,
            output: Output::new(None),
            settings,
            stage,
            keys,
            is_partitionable,
            printer,
        }
    }
}

impl EventReplay for Replayed {
    fn apply(&mut self, raw: &RawRecord<'_>) -> Result<(), Failure> {
        let Self { state, input, output, settings, .. } = self;
        output.begin(raw);
        output.command(raw);
        let apply = || settings.scope(|| input.apply(raw, state, output)).map_err(Failure::from);
        let happened = catch_unwind(AssertUnwindSafe(apply));
        let happened =
            happened.unwrap_or_else(|payload| Err(Failure::Handler(HandlerError::reject(panics::message(&*payload)))));
        state.each(&mut |_, store| if happened.is_ok() { store.keep() } else { store.undo() });
        happened
    }

    fn each(&mut self, visit: Visitor<'_>) {
        self.state.each(&mut |changelog, store| {
            store.all(&mut |key, value, time| visit(changelog, key, value.unwrap_or_default(), time));
        });
    }

    fn state_json(&self, key: &[u8]) -> String {
        let wanted = QueryFilter { stage: self.stage, keys: Keys::One(key.to_vec()), time: (i64::MIN, i64::MAX) };
        let mut query = Query::new(Some(wanted));
        self.state.show(&mut query);
        let (_, rows) = query.into_results();
        let value = rows.first().and_then(|row| row.value.as_deref());
        value.map_or_else(|| "null".to_owned(), |value| self.printer.json(value))
    }

    fn key_json(&self, key: &[u8]) -> String {
        self.keys.json(key)
    }

    fn keys_determine_partition(&self) -> bool {
        self.is_partitionable
    }

    fn resume(&mut self, memory: &MemoryChangelogs, partition: i32) {
        let state = &mut self.state;
        let put = |topic: &str, key: &[u8], value: Option<&[u8]>, time| {
            state.each(&mut |own, store| {
                if own == topic {
                    store.restore(key, value, time).ok();
                }
            });
            Ok::<(), std::convert::Infallible>(())
        };
        let Ok(()) = memory.each(partition, put);
    }
}

impl<S: State> SubTopology<S> {
    /// Registers `step`, which applies an aggregate's events during a replay. A running service does not read `topic`.
    #[must_use]
    pub fn past<K: Key, V: Key>(self, topic: Topic<K, V>, step: Step<K, V, S>) -> Self {
        self.past_as(topic, step, |event| event)
    }

    /// As [`past`](Self::past), for events that are upcast: `today` converts each event before it is displayed.
    #[must_use]
    pub fn past_as<K: Key, V: Key>(
        mut self,
        topic: Topic<K, V>,
        step: Step<K, V, S>,
        today: fn(V::Value) -> V::Value,
    ) -> Self {
        self.stages.events = Some(topic.cluster_name());
        self.stages.past =
            Some(Box::new(EventLog::of::<K, V>(self.stages.state_type, typed_input(topic, step), today)));
        self
    }
}
