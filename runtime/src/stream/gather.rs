//! Begins the task of a part for a partition once all its inputs are there.
//!
//! A part that joins topics needs the same partition of each. They come together, but one after the other.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use tokio::runtime;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::changelog::Changelogs;
use super::copies::Copies;
use super::part::{Part, State};
use super::task::Stages;
use super::watermark::plan::Plan;
use crate::context::Context;
use crate::error::HandlerError;
use crate::group::bench::{Alone, Bench};
use crate::group::lane::Lane;
use crate::group::supply::Supply;
use crate::group::worker::{Tools, Worker};
use crate::group::{Failure, Handle, Raw, Route};
use crate::producer::Tally;
use crate::reader::Fittings;
use crate::schemas::TopicSchemas;

/// A part that waits for its partitions.
pub(crate) struct Gathering<S> {
    /// Its number among those of the processor.
    number: usize,
    part: Part<S>,
    stages: OnceLock<Arc<Stages<S>>>,
    waiting: Mutex<HashMap<i32, Partition>>,
}

/// A partition of one input, with its records.
type Taken = (Arc<Lane>, Arc<Tools>, Supply);

/// What has come of one partition: a place for each input.
struct Partition {
    seats: Vec<Option<Taken>>,
    /// Dropped when the task has ended.
    end: watch::Sender<()>,
}

impl<S: State> Gathering<S> {
    pub(crate) fn new(number: usize, part: Part<S>) -> Arc<Self> {
        Arc::new(Self { number, part, stages: OnceLock::new(), waiting: Mutex::default() })
    }

    /// Gives up a partition that was still waiting. Says whether it was.
    fn forget(&self, partition: i32) -> bool {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&partition).is_some()
    }

    /// The topics that the part reads.
    pub(crate) fn schemas(&self) -> impl Iterator<Item = &TopicSchemas> {
        self.part.inputs.iter().map(|input| input.schemas())
    }

    /// The route of one of its topics.
    pub(crate) fn route(self: &Arc<Self>, input: usize, fittings: Fittings) -> Arc<dyn Route> {
        self.stages.get_or_init(|| {
            let copies = match &fittings.changelogs {
                Changelogs::Cluster(cluster) => cluster.stands_by.as_ref().map(|ending| Copies::begin(cluster, ending)),
                Changelogs::Memory(_) => None,
            };
            let Part { inputs, watermarks, idle, events, .. } = &self.part;
            let schemas: Vec<TopicSchemas> = self.schemas().cloned().collect();
            let changelogs: Vec<&str> = Part::<S>::changelogs().iter().map(|topic| topic.name()).collect();
            watermarks
                .iter()
                .filter(|stage| stage.drops_late)
                .for_each(|stage| fittings.metrics.expect_late(stage.stage));
            let plan = Arc::new(Plan::new(&fittings.ends.declared, &schemas, &changelogs, watermarks));
            fittings.ends.is_needed.fetch_or(plan.needs_snapshots(), Ordering::Relaxed);
            Arc::new(Stages {
                part: self.number,
                inputs: inputs.clone(),
                plan,
                fires: watermarks.iter().map(|watermark| watermark.fire).collect(),
                idle: *idle,
                events: *events,
                fittings,
                copies,
            })
        });
        Arc::new(Seat { gathering: Arc::clone(self), input })
    }
}

/// The route of one topic of a part.
struct Seat<S> {
    gathering: Arc<Gathering<S>>,
    input: usize,
}

impl<S: State> Route for Seat<S> {
    fn schemas(&self) -> &TopicSchemas {
        self.gathering.part.inputs[self.input].schemas()
    }

    fn delay(&self) -> Duration {
        Duration::ZERO
    }

    fn together(&self) -> Vec<&'static str> {
        self.gathering.schemas().map(|schemas| schemas.topic).collect()
    }

    fn passes_time(&self) -> bool {
        self.gathering.part.idle.is_some()
    }

    fn needs_ends(&self) -> bool {
        self.gathering.stages.get().is_some_and(|stages| Handle::needs_ends(&**stages))
    }

    fn handle_once<'a>(
        &'a self,
        _: &'a Raw<'a>,
        _: &'a Context,
        _: &'a mut Tally,
    ) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send + 'a>> {
        let error = HandlerError::reject("a record that changes state cannot be handled out of its partition's order");
        Box::pin(async move { Err(Failure::Handler(error)) })
    }

    fn spawn(
        self: Arc<Self>,
        lane: Arc<Lane>,
        supply: Supply,
        tools: Arc<Tools>,
        runtime: &runtime::Handle,
    ) -> JoinHandle<()> {
        let Some(stages) = self.gathering.stages.get() else { return runtime.spawn(async {}) };
        let number = lane.partition();
        let mut waiting = self.gathering.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        let partition = waiting.entry(number).or_insert_with(|| Partition {
            seats: self.gathering.part.inputs.iter().map(|_| None).collect(),
            end: watch::Sender::new(()),
        });
        partition.seats[self.input] = Some((Arc::clone(&lane), tools, supply));
        let mut end = partition.end.subscribe();
        if partition.seats.iter().all(Option::is_some)
            && let Some(Partition { seats, end }) = waiting.remove(&number)
        {
            let seats = seats.into_iter().flatten().map(|(lane, tools, supply)| ((lane, tools), supply));
            let (partitions, supplies): (Vec<_>, Vec<_>) = seats.unzip();
            let worker = Worker::of(Arc::clone(stages), partitions, supplies);
            return runtime.spawn(async move {
                worker.run().await;
                drop(end);
            });
        }
        let gathering = Arc::clone(&self.gathering);
        // Lasts as long as the task that works for it: whoever gives up the partition waits for both, or marks both as lost.
        runtime.spawn(async move {
            tokio::select! {
                biased;
                _ = end.changed() => return,
                () = lane.halted() => {}
            }
            if !gathering.forget(number) {
                end.changed().await.ok();
            }
        })
    }

    fn bench(self: Arc<Self>) -> Box<dyn Bench> {
        let stages = self.gathering.stages.get().expect("whoever has made this route has set them");
        Box::new(Alone::new(Arc::clone(stages)))
    }
}
