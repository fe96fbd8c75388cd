//! Lists the events of one entity of an aggregate, and if possible the state after each event.
//!
//! Only the service's own `evolve` can compute a state. The console does not build services, so it runs the executable
//! of an instance that `topology up` has started. If no instance is running, the events are listed without states.

use std::collections::VecDeque;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use codec::admin::{HistoryOutput, HistoryRequest, Reply, TimelineEvent, TimelineRequest};
use launch::proc::identity::RunId;
use launch::state::State;
use monitoring::{EntityEvent, EntityHistory};
use records::Record;
use records::partitioner::partition_of;
use records::read::Range;
use schema::internal::CollectMap as _;
use serde_json::Value;
use tokio::time::timeout;
use topology::internal::ir::{Service, Side, Topology};

use super::decoding::RecordDecoder;
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Encoders, VALUE_TYPE};
use crate::operations::program::ServiceProgram;
use crate::{interrupt, log};

/// The maximum number of events in a history.
const MAX_EVENTS: usize = 100;

/// How long a replay, or a scan of the event topic, may take.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// An entity, identified by its key in the event topic.
struct Entity<'a> {
    context: &'a ClusterContext,
    topology: &'a Topology,
    service: &'a Service,
    topic: &'a str,
    key: Vec<u8>,
}

/// The latest events of the entity `id`. `state` is the supervisor's state, if `topology up` runs the environment.
pub fn entity_history(
    context: &ClusterContext,
    state: Option<&State>,
    aggregate: &str,
    id: &str,
) -> Result<EntityHistory, Failure> {
    let unknown = || Failure::usage(format!("the manifest has no aggregate `{aggregate}`"));
    let topology = context.manifest().ok_or_else(unknown)?;
    let service = topology.services.iter().find(|service| service.is_aggregate() && service.name.as_str() == aggregate);
    let service = service.ok_or_else(unknown)?;
    let topic = topology[service.writes().next().ok_or_else(unknown)?.value].name.as_str();
    let encoders = Encoders::find(context, topic, Side::Key)?;
    let key = encoders.parse(id).and_then(|key| encoders.require_one_type(&key).and_then(|()| encoders.write(&key)));
    let key = key.map_err(|error| Failure::usage(format!("`{id}` is not a key of `{topic}`")).because(&error))?;
    let entity = Entity { context, topology, service, topic, key: key.unwrap_or_default() };
    entity.replay(state).or_else(|why| Ok(EntityHistory { states_problem: Some(why.problem()), ..entity.scan()? }))
}

impl Entity<'_> {
    /// Replays the events with the code of a running instance.
    fn replay(&self, state: Option<&State>) -> Result<EntityHistory, Failure> {
        let Self { context, topology, service, .. } = *self;
        let absent = || {
            Failure::environment(
                "only the service's code can compute them, and it does not run under `topology up` here",
            )
        };
        let state = state.ok_or_else(absent)?;
        let pid = running_instance(state, service).ok_or_else(absent)?;
        let executable = &host::current().running_executable(pid).ok_or_else(absent)?;
        let environment = topology.environments.iter().find(|known| known.name.as_str() == state.environment);
        let root = &host::current().working_directory(pid).ok_or_else(absent)?;
        let run = &RunId::new().map_err(|error| Failure::environment("cannot start a replay").because(&error))?;
        let program =
            ServiceProgram { executable, root, topology, service, environment: environment.ok_or_else(absent)?, run };
        program.require_settings()?;
        let request =
            TimelineRequest { key: BASE64.encode(&self.key), version: None, time: None, limit: Some(MAX_EVENTS) };
        let process = program.admin_process(&context.connection, HistoryRequest::Timeline(request));
        let mut history = EntityHistory::default();
        let replay = program.wait::<HistoryOutput>(process, |reply| match reply {
            Reply::Output(HistoryOutput::Event(event)) => history.events.push(replayed(event)),
            Reply::Output(HistoryOutput::Hidden { hidden }) => history.omitted = hidden,
            Reply::Output(_) | Reply::Progress(_) => {}
        });
        let outcome = interrupt::runtime()?.block_on(async { timeout(READ_TIMEOUT, replay).await });
        let slow = || Failure::environment(format!("the replay took more than {} s", READ_TIMEOUT.as_secs()));
        match outcome.unwrap_or_else(|_| Err(slow())) {
            Err(failure) if history.events.is_empty() => Err(failure),
            outcome => Ok(EntityHistory { events_problem: outcome.err().map(|failure| failure.problem()), ..history }),
        }
    }

    /// Reads the events from the entity's partition.
    fn scan(&self) -> Result<EntityHistory, Failure> {
        let Self { context, topic, .. } = *self;
        let count = i32::try_from(context.partitions(topic)?.len()).unwrap_or(i32::MAX);
        let partition = partition_of(&self.key, count).unwrap_or_default();
        let bounds = context.client.bounds(&[(topic.to_owned(), partition)])?.into_iter();
        let ranges = bounds.map(|(id, bounds)| (id, Range { from: bounds.first, to: Some(bounds.end) })).collect_map();
        let (mut records, mut history, mut offset) = (VecDeque::new(), EntityHistory::default(), 0);
        let is_complete = interrupt::runtime()?.block_on(async {
            let mut reader = log::read(&context.cluster, ranges)?;
            let reading = async {
                while let Some(record) = reader.next().await? {
                    offset = record.place.offset;
                    records.extend(Some(record).filter(|record| record.key.as_ref() == Some(&self.key)));
                    if records.len() > MAX_EVENTS {
                        records.pop_front();
                        history.omitted += 1;
                    }
                    // Yield regularly: the timeout cannot fire while the reader always has a record ready.
                    tokio::task::consume_budget().await;
                }
                Ok::<_, Failure>(true)
            };
            timeout(READ_TIMEOUT, reading).await.unwrap_or(Ok(false))
        })?;
        history.events_problem = (!is_complete).then(|| {
            format!("the scan stopped after {} s, at offset {offset} of partition {partition}", READ_TIMEOUT.as_secs())
        });
        let mut decoder = RecordDecoder::new(context)?;
        for record in &records {
            history.events.push(stored(record, decoder.document(record)?));
        }
        Ok(history)
    }
}

/// The process id of a running instance of `service`, if it is a Rust service.
fn running_instance(state: &State, service: &Service) -> Option<u32> {
    let instances =
        state.processes.values().filter(|process| process.service.as_deref() == Some(service.name.as_str()));
    let running = instances.filter_map(|process| process.identity).find(|identity| identity.is_alive())?;
    service.is_rust().then_some(running.pid)
}

fn replayed(TimelineEvent { metadata, event, state }: TimelineEvent) -> EntityEvent {
    EntityEvent {
        version: metadata.version,
        time: metadata.time,
        name: metadata.name,
        partition: metadata.partition,
        offset: metadata.offset,
        event,
        state: Some(state),
    }
}

fn stored(record: &Record, mut document: Value) -> EntityEvent {
    let name = document[VALUE_TYPE].as_str().and_then(|name| name.rsplit('.').next());
    EntityEvent {
        version: document["headers"]["topology-version"].as_str().and_then(|version| version.parse().ok()),
        time: document["timestamp"].as_str().map(str::to_owned),
        name: name.unwrap_or_default().to_owned(),
        partition: record.place.partition,
        offset: record.place.offset,
        event: match document.pointer("/unreadable/value/reason") {
            Some(reason) => serde_json::json!({ "unreadable": reason }),
            None => document["value"].take(),
        },
        state: None,
    }
}
