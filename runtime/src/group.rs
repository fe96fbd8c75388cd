//! A member of a consumer group: one thread that owns the client, one task per assigned partition.
//!
//! The thread always polls, so that the group never takes a member with slow handlers for dead. It sees events only: each
//! partition's records go from the client straight to its task ([`worker`]), which takes no more than it can handle. The
//! thread hands what the tasks report as done to the client for committing. A task whose partition moved away cannot
//! commit anything.
//!
//! With a `concurrency`, a partition has several tasks, which divide its keys (`fan`).
//!
//! Consumers and processors share all of this; they differ in [`Handle`].

mod assignment;
#[cfg(feature = "streams")]
pub(crate) mod bench;
mod beside;
mod callbacks;
pub(crate) mod checkpointer;
mod committed;
mod failure;
mod fan;
mod fetch_watch;
pub(crate) mod lane;
mod laps;
mod member;
mod positions;
mod raw;
mod purge;
mod remade;
mod start;
pub(crate) mod supply;
pub(crate) mod worker;

use std::future::{Future, pending, ready};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use failure::Failure;
use fan::Fan;
pub(crate) use member::Membership;
pub(crate) use raw::{Given, Raw};
use tokio::runtime;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use worker::{Tools, Worker};

use crate::context::Context;
use crate::group::lane::Lane;
use crate::group::supply::{Records, Supply};
use crate::producer::{Handled, Tally};
use crate::schemas::TopicSchemas;
use crate::service::{Service, ServiceError, ShutdownDeadline};

/// Joins the group and processes records until the service shuts down.
///
/// The last commit and leaving the group wait for the coordinator without a timeout, so they are abandoned at a deadline.
pub(crate) async fn run(
    service: &Service,
    membership: Membership,
    routes: Vec<Arc<dyn Route>>,
) -> Result<(), ServiceError> {
    let (group, ending) = (membership.group, service.ending().clone());
    // Handlers may block the timers of their own runtime.
    let overdue = service.watch().spawn(async move {
        ending.wait().await;
        sleep(ShutdownDeadline::GROUP).await;
    });
    tokio::select! {
        outcome = member::run(service, membership, routes) => outcome,
        _ = overdue => {
            tracing::warn!(group, "the group coordinator does not answer; uncommitted records are processed again after a restart");
            Ok(())
        }
    }
}

/// What happens to the records of one topic.
pub(crate) trait Handle: Send + Sync + 'static {
    /// What the task of a partition keeps from record to record.
    type Scratch: Send + Sync;

    /// The scratch of a task that begins.
    fn scratch(&self) -> Self::Scratch;

    /// The topic and its schemas; the first one, if several are read together.
    fn schemas(&self) -> &TopicSchemas;

    /// The name of one of the topics that are read together.
    fn topic(&self, _input: usize) -> &'static str {
        self.schemas().topic
    }

    /// Whether the scratch is state, which is committed with the records that have changed it.
    fn keeps(&self) -> bool {
        false
    }

    /// Lets `/metrics` say what the scratch has counted. Called after every batch of records.
    fn publish(&self, _scratch: &mut Self::Scratch) {}

    /// Brings state to where the last commit left the partition of `lane`. Called before the first record.
    fn begin(
        &self,
        _scratch: &mut Self::Scratch,
        _lane: &Lane,
        _tools: &Tools,
    ) -> impl Future<Output = Result<(), ServiceError>> + Send {
        ready(Ok(()))
    }

    /// Combines the inputs of a task whose state is restored.
    fn open(&self, _scratch: &mut Self::Scratch, _partition: i32, inputs: Vec<Supply>) -> Supply {
        inputs.into_iter().next().unwrap_or_else(Supply::closed)
    }

    /// Whether its tasks have to be told where their partitions end.
    fn needs_ends(&self) -> bool {
        false
    }

    /// A record is done with, whether it succeeded or not.
    fn consume(&self, _raw: &Raw<'_>, _scratch: &mut Self::Scratch) {}

    /// Whether [`finish`](Self::finish) has something to write although no record was processed.
    fn owes_commit(&self, _scratch: &mut Self::Scratch) -> bool {
        false
    }

    /// Emits what is due up to the watermarks of another task of this partition, which `reached` gives by changelog. Returns whether
    /// anything was due.
    #[cfg(feature = "streams")]
    fn catch_up(
        &self,
        _reached: bench::Reached<'_>,
        _scratch: &mut Self::Scratch,
        _tally: &mut Tally,
    ) -> impl Future<Output = Result<bool, Failure>> + Send {
        ready(Ok(false))
    }

    /// Has as much as possible of a state outside any group on disk. Called before the first record.
    #[cfg(feature = "streams")]
    fn move_out(&self, _scratch: &mut Self::Scratch, _partition: i32, _room: &bench::Room) {}

    /// Writes what has changed of the state of a partition since this was last called.
    fn finish(
        &self,
        _scratch: &mut Self::Scratch,
        _partition: i32,
        _tally: &mut Tally,
    ) -> impl Future<Output = Result<(), ServiceError>> + Send {
        ready(Ok(()))
    }

    /// Adds a checkpoint of `ends` to the transaction that commits them. Called after [`finish`](Self::finish).
    fn checkpoint(&self, _scratch: &mut Self::Scratch, ends: &[Handled], tally: &mut Tally) {
        for end in ends {
            if let Some(checkpointer) = &end.lane.checkpointer {
                checkpointer.record(end, tally);
            }
        }
    }

    /// Takes state when its partition is given up. Called only where all that has changed it is committed.
    fn leave(&self, _scratch: Self::Scratch, _partition: i32) {}

    /// Resolves when somebody asks what the scratch has. Cancel-safe.
    fn asked(&self, _scratch: &mut Self::Scratch) -> impl Future<Output = ()> + Send {
        pending()
    }

    /// Answers all who ask what the scratch has. Called between two records.
    fn answer(&self, _scratch: &mut Self::Scratch) {}

    /// Tells whoever waits for a record that it was given up, once that is committed.
    fn given_up(&self, _raw: &Raw<'_>, _failure: &Failure, _tally: &mut Tally) {}

    /// How long after it was written a record is handled.
    fn delay(&self) -> Duration {
        Duration::ZERO
    }

    /// Whether handling a record can take a while.
    fn may_wait(&self) -> bool {
        true
    }

    /// How many records are handled by one call at most.
    fn together(&self) -> usize {
        1
    }

    /// Handles several records at once. Called where [`together`](Self::together) says so.
    fn handle_all(
        &self,
        raws: &[Raw<'_>],
        context: &Context,
        scratch: &mut Self::Scratch,
        tally: &mut Tally,
    ) -> impl Future<Output = Result<(), Failure>> + Send {
        async move {
            for raw in raws {
                self.handle(raw, context, scratch, tally).await?;
            }
            Ok(())
        }
    }

    /// Is shown the records that are handled next.
    fn look_ahead(&self, _records: &Records, _scratch: &mut Self::Scratch) {}

    /// Whether time passes for the scratch without records.
    fn passes_time(&self) -> bool {
        false
    }

    /// Does what is due when no record has come for so long. Says whether anything was.
    fn pass_time(
        &self,
        _quiet: Duration,
        _scratch: &mut Self::Scratch,
        _tally: &mut Tally,
    ) -> impl Future<Output = Result<bool, Failure>> + Send {
        ready(Ok(false))
    }

    /// Handles one record once. It is done with when all that `tally` has counted is acknowledged.
    fn handle(
        &self,
        raw: &Raw<'_>,
        context: &Context,
        scratch: &mut Self::Scratch,
        tally: &mut Tally,
    ) -> impl Future<Output = Result<(), Failure>> + Send;
}

/// A [`Handle`] of any type.
pub(crate) trait Route: Send + Sync {
    fn schemas(&self) -> &TopicSchemas;

    fn delay(&self) -> Duration;

    /// The topics that are read together with this one, itself included: a task begins with a partition of each.
    fn together(&self) -> Vec<&'static str> {
        vec![self.schemas().topic]
    }

    /// Whether time passes for its tasks without records.
    fn passes_time(&self) -> bool {
        false
    }

    /// Whether its tasks have to be told where their partitions end.
    fn needs_ends(&self) -> bool;

    /// Handles one record that was read elsewhere.
    fn handle_once<'a>(
        &'a self,
        raw: &'a Raw<'a>,
        context: &'a Context,
        tally: &'a mut Tally,
    ) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send + 'a>>;

    /// Begins the task of one partition on `runtime`.
    fn spawn(
        self: Arc<Self>,
        lane: Arc<Lane>,
        supply: Supply,
        tools: Arc<Tools>,
        runtime: &runtime::Handle,
    ) -> JoinHandle<()>;

    /// One partition, and those that are read together with it, for whoever handles their records without a group.
    #[cfg(feature = "streams")]
    fn bench(self: Arc<Self>) -> Box<dyn bench::Bench>;
}

impl<H: Handle> Route for H {
    fn schemas(&self) -> &TopicSchemas {
        Handle::schemas(self)
    }

    fn delay(&self) -> Duration {
        Handle::delay(self)
    }

    fn needs_ends(&self) -> bool {
        Handle::needs_ends(self)
    }

    fn handle_once<'a>(
        &'a self,
        raw: &'a Raw<'a>,
        context: &'a Context,
        tally: &'a mut Tally,
    ) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send + 'a>> {
        Box::pin(async move { self.handle(raw, context, &mut self.scratch(), tally).await })
    }

    fn spawn(
        self: Arc<Self>,
        lane: Arc<Lane>,
        supply: Supply,
        tools: Arc<Tools>,
        runtime: &runtime::Handle,
    ) -> JoinHandle<()> {
        match tools.width {
            1 => runtime.spawn(Worker::new(self, lane, supply, tools).run()),
            // What calls this is a thread of the client, on which no task can be begun.
            width => runtime.spawn(async move { Fan::new(self, lane, supply, tools, width).run().await }),
        }
    }

    #[cfg(feature = "streams")]
    fn bench(self: Arc<Self>) -> Box<dyn bench::Bench> {
        Box::new(bench::Alone::new(self))
    }
}
