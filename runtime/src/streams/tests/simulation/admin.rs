//! Connects an admin operation on this thread to the simulated cluster, and makes it fail at a chosen step.
//!
//! `consumer` and `producer` stand in for the clients of `streams::admin_io`. `probe`, `connection` and `group_lock` are
//! compiled in place of the modules with those names.

pub(crate) mod consumer;
pub(crate) mod producer;

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::sync::Arc;

use tokio::sync::oneshot;

use super::world::World;
use crate::librdkafka::{GroupMetadata, TopicId};
use crate::service::Shutdown;

/// No topic is ever recreated, so all can have the same id.
pub(crate) const TOPIC_ID: TopicId = (1, 2);
const MEMBER: &str = "admin";
const TRANSACTIONAL_ID: &str = "admin";

thread_local! {
    static CURRENT: RefCell<Option<Rc<AdminProcess>>> = RefCell::default();
}

/// What happens to an admin process at one of its steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Crash {
    /// No further request reaches the cluster, and its transaction stays open.
    Kill,
    /// Ctrl-C.
    Interrupt,
    /// It loses its lock on the group.
    Eviction,
    /// Its transaction times out.
    Expiry,
}

/// A process that runs an admin operation.
pub(crate) struct AdminProcess {
    world: Arc<World>,
    group: &'static str,
    pub(crate) topics: Vec<&'static str>,
    pub(super) shutdown: Shutdown,
    /// The crash that is still to come, and the number of steps before it.
    pub(super) crash: Cell<Option<(Crash, usize)>>,
    is_killed: Cell<bool>,
    pub(super) has_committed: Cell<bool>,
    pub(super) stdout: RefCell<Vec<u8>>,
    /// Set while it waits for the CLI.
    pub(super) confirmation: RefCell<Option<oneshot::Sender<()>>>,
}

impl Crash {
    pub(super) const ALL: [Self; 4] = [Self::Kill, Self::Interrupt, Self::Eviction, Self::Expiry];
}

impl AdminProcess {
    /// Starts the process to which the clients of this thread belong from now on.
    pub(super) fn start(
        world: &Arc<World>,
        group: &'static str,
        topics: Vec<&'static str>,
        shutdown: Shutdown,
    ) -> Rc<Self> {
        let process = Rc::new(Self {
            world: Arc::clone(world),
            group,
            topics,
            shutdown,
            crash: Cell::default(),
            is_killed: Cell::default(),
            has_committed: Cell::default(),
            stdout: RefCell::default(),
            confirmation: RefCell::default(),
        });
        CURRENT.set(Some(Rc::clone(&process)));
        process
    }

    pub(crate) fn current() -> Rc<Self> {
        CURRENT.with_borrow(Clone::clone).expect("in a unit test, admin clients reach only the simulated cluster")
    }

    /// Times out the transaction that a killed process has left open.
    pub(super) fn expire(world: &World) {
        world.broker().expire(TRANSACTIONAL_ID);
    }

    pub(crate) fn partition_count(&self) -> i32 {
        self.world.partitions
    }

    /// The last stable offset, so that no read has to wait for a running instance.
    pub(crate) fn end_of(&self, topic: &str, partition: i32) -> i64 {
        let mut broker = self.world.broker();
        broker.write_all_markers();
        broker.stable_end_of((self.topic(topic), partition))
    }

    /// Becomes the only member of the group.
    pub(crate) fn lock_group(&self) -> GroupMetadata {
        self.step();
        let mut broker = self.world.broker();
        broker.regroup(self.group, [MEMBER.to_owned()]);
        GroupMetadata::of_member(MEMBER, broker.generation(MEMBER).expect("it has just joined"))
    }

    fn topic(&self, name: &str) -> &'static str {
        self.topics.iter().copied().find(|topic| *topic == name).expect("the cluster has the topic")
    }

    /// Precedes each read of a set of partitions, each written record, and each request of a transaction.
    fn step(&self) {
        match self.crash.take() {
            Some((Crash::Kill, 0)) => {
                self.is_killed.set(true);
                self.shutdown.stop();
            }
            Some((Crash::Interrupt, 0)) => self.shutdown.stop(),
            Some((Crash::Eviction, 0)) if self.world.broker().generation(MEMBER).is_none() => {}
            Some((Crash::Eviction, 0)) => self.world.broker().regroup(self.group, []),
            Some((Crash::Expiry, 0)) => Self::expire(&self.world),
            later => self.crash.set(later.map(|(crash, steps)| (crash, steps - 1))),
        }
    }
}

/// Waits for the test, which plays the CLI.
pub(crate) fn await_confirmation(_: Shutdown) -> oneshot::Receiver<()> {
    let (sender, receiver) = oneshot::channel();
    AdminProcess::current().confirmation.replace(Some(sender));
    receiver
}

/// Collects the replies to the CLI.
pub(crate) struct Stdout(Rc<AdminProcess>);

pub(crate) fn stdout() -> Stdout {
    Stdout(AdminProcess::current())
}

impl io::Write for Stdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.stdout.borrow_mut().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
