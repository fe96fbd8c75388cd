//! Runs the instances of a service step by step, assigns their partitions, and injects faults.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::task::yield_now;

use super::arrivals::{Arrivals, PRODUCER_DELAY};
use super::broker::TopicPartition;
use super::files::Files;
use super::instance::{self, Instance};
use super::sales::{input, of_sales};
use super::world::{Fault, World};
use crate::client::producer::transactor::WriterSlot;
use crate::processor::Processor;
use crate::record::owned::OwnedRecord;
use crate::service::ServiceError;

const INSTANCES: usize = 3;
/// The number of steps with faults, and the maximum number of fault-free steps after them.
pub(super) const FAULT_STEPS: usize = 3000;
pub(super) const MAX_RECOVERY_STEPS: usize = 100_000;

/// The number of steps between two checks of whether a run is done.
const CHECK_INTERVAL: usize = 8;
/// The milliseconds between two checks after the run is done.
const SETTLE_TICK: u64 = 75;

/// The instances of one service.
pub(super) struct Simulation {
    pub(super) world: Arc<World>,
    pub(super) runtime: Runtime,
    pub(super) files: Files,
    pub(super) service: fn() -> Processor,
    /// The partitions, and the instance that owns each.
    pub(super) assignment: BTreeMap<TopicPartition, Option<usize>>,
    pub(super) instances: Vec<Instance>,
    /// How many processes have been started.
    pub(super) processes: usize,
    pub(super) topics: Vec<&'static str>,
    /// The input that was not written yet.
    pub(super) input: Vec<(&'static str, OwnedRecord)>,
    /// The input that is written at scheduled times.
    pub(super) arrivals: Arrivals,
    /// The task that is stalled: it receives no records while faults are injected.
    pub(super) stalled: Option<TopicPartition>,
    /// How many steps are taken with faults.
    pub(super) fault_steps: usize,
    /// The maximum number of milliseconds by which a step advances the clock.
    pub(super) tick: u64,
    /// How long a run continues after all input is processed, because an idle partition can still follow its peers.
    pub(super) settle_time: Duration,
    /// The error of an instance that rejected its state or detected a [`Fault::Duplicate`]. It ends the run.
    pub(super) stopped: Option<String>,
}

impl Simulation {
    pub(super) fn new(seed: u64, service: fn() -> Processor, topics: &[&'static str]) -> Self {
        Self::of(Arc::new(World::new(seed)), service, topics)
    }

    pub(super) fn of(world: Arc<World>, service: fn() -> Processor, topics: &[&'static str]) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let runtime = runtime.expect("the test can start a Tokio runtime");
        let (assignment, instances, files) = (BTreeMap::new(), Vec::new(), Files::new());
        let (input, stalled, fault_steps) = (of_sales(input()), None, FAULT_STEPS);
        let mut new = Self {
            world,
            runtime,
            files,
            service,
            assignment,
            instances,
            processes: 0,
            topics: Vec::new(),
            input,
            arrivals: Arrivals::default(),
            stalled,
            fault_steps,
            tick: 15,
            settle_time: Duration::ZERO,
            stopped: None,
        };
        new.start(topics);
        new
    }

    /// Starts all instances, which read these topics. None may be running.
    pub(super) fn start(&mut self, topics: &[&'static str]) {
        self.topics = topics.to_vec();
        for slot in 0..INSTANCES {
            let instance = self.process(slot);
            self.instances.push(instance);
        }
        let tasks = self.partitions().filter(|(topic, _)| self.instances[0].together(topic)[0] == *topic);
        self.assignment = tasks.map(|tp| (tp, None)).collect();
        self.regroup();
    }

    /// A simulation of a service with watermarks, whose input is written by [`Arrivals`] or by another service.
    pub(super) fn without_input(world: &Arc<World>, service: fn() -> Processor, topics: &[&'static str]) -> Self {
        let (input, fault_steps, settle_time) = (Vec::new(), FAULT_STEPS / 2, 3 * PRODUCER_DELAY);
        Self { input, fault_steps, settle_time, ..Self::of(Arc::clone(world), service, topics) }
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.topics.iter().flat_map(|topic| (0..self.world.partitions).map(|partition| (*topic, partition)))
    }

    pub(super) fn process(&mut self, slot: usize) -> Instance {
        self.processes += 1;
        let read = self.topics.clone();
        Instance::begin((&self.world, &self.files), (self.service)(), read, (slot, self.processes))
    }

    /// Starts the next group generation, which each instance learns of later, and assigns the unowned partitions.
    fn regroup(&mut self) {
        let members = self.instances.iter().filter(|instance| !instance.is_evicted);
        self.world
            .broker()
            .regroup(self.instances[0].group, members.map(|instance| instance.membership.member.clone()));
        for (tp, owner) in self.assignment.iter_mut().filter(|(_, owner)| owner.is_none()) {
            let slot = self.world.below(self.instances.len());
            if !self.instances[slot].is_evicted {
                *owner = Some(slot);
                self.instances[slot].take(*tp, self.runtime.handle());
            }
        }
    }

    fn unassign(&mut self, slot: usize) {
        self.assignment.values_mut().filter(|owner| **owner == Some(slot)).for_each(|owner| *owner = None);
    }

    /// Runs all tasks, and waits for their snapshots.
    pub(super) fn work(&self) {
        self.runtime.block_on(async {
            yield_now().await;
            self.files.settle().await;
        });
    }

    fn kill(&mut self, slot: usize) {
        self.instances[slot].kill();
        // Let the aborted tasks end.
        self.work();
        self.unassign(slot);
        let next = self.process(slot);
        std::mem::replace(&mut self.instances[slot], next).join();
        self.regroup();
    }

    /// Replaces all instances with those of another version, one by one, with up to `pause` steps after each.
    pub(super) fn deploy(&mut self, service: fn() -> Processor, pause: usize) {
        (self.service, self.stopped) = (service, None);
        self.world.is_fault_free.store(false, Ordering::Relaxed);
        for slot in 0..INSTANCES {
            self.kill(slot);
            (0..self.world.below(pause)).for_each(|_| self.step());
        }
    }

    /// Updates an instance's view of its group. An evicted instance rejoins once it has released all partitions.
    fn catch_up(&mut self, slot: usize) {
        let instance = &mut self.instances[slot];
        instance.membership.catch_up();
        if instance.is_evicted {
            instance.lose_all();
            instance.is_evicted = !instance.assignment.is_empty();
            if !instance.is_evicted {
                self.regroup();
            }
        }
    }

    pub(super) fn step(&mut self) {
        if self.stopped.is_some() {
            return;
        }
        self.arrivals.write_due(&self.world);
        let slot = self.world.below(INSTANCES);
        match self.world.below(8) {
            0 | 1 => self.work(),
            // An idle commit thread seldom finds a request, and switching to it is the most expensive kind of step.
            2..=4 if self.instances[slot].is_idle() && self.world.below(3) > 0 => {}
            2..=4 => self.instances[slot].commit(),
            5 => {
                self.catch_up(slot);
                self.instances[slot].poll_ends();
            }
            6 => {
                self.world.advance_time(self.tick);
                self.world.broker().write_markers(self.world.below(3));
            }
            _ => {
                let written = self.input.len().min(self.world.below(2));
                let mut broker = self.world.broker();
                self.input.drain(..written).for_each(|(topic, record)| broker.append(topic, record, None));
            }
        }
        let assignment: Vec<TopicPartition> = self.instances[slot].assignment.keys().copied().collect();
        let stalled = self.stalled.filter(|_| !self.world.is_fault_free.load(Ordering::Relaxed));
        if let Some(tp) = assignment.get(self.world.below(assignment.len())).filter(|tp| Some(**tp) != stalled) {
            self.instances[slot].step(*tp);
        }
        for slot in 0..INSTANCES {
            let left = self.instances[slot].leave();
            let own = left.into_iter().filter(|tp| self.assignment[tp] == Some(slot));
            let own: Vec<TopicPartition> = own.collect();
            self.assignment.extend(own.into_iter().map(|tp| (tp, None)));
            if let Some(error) = self.instances[slot].shutdown.error() {
                let text = error.to_string();
                let is_torn =
                    text.contains("is torn") && instance::lock(&self.world.injected).contains(&Fault::Duplicate);
                if is_torn || text.contains("cannot migrate stage") || text.contains("has to be migrated") {
                    self.stopped = Some(text);
                    return;
                }
                let is_damage = matches!(error, ServiceError::Disk(_) | ServiceError::CorruptStore(_));
                assert!(is_damage || matches!(error, ServiceError::Fatal { .. }), "{error}");
                self.kill(slot);
            }
        }
        if self.assignment.values().any(Option::is_none) {
            self.regroup();
        }
        self.fail(slot);
    }

    /// Runs every task and thread once, which confirms in far fewer steps that a finished service stays idle.
    fn step_all(&mut self) {
        self.world.broker().write_all_markers();
        for slot in 0..INSTANCES {
            self.catch_up(slot);
            let instance = &mut self.instances[slot];
            instance.poll_ends();
            // Step each task twice, because a task can have two inputs.
            let assignment = Vec::from_iter(instance.assignment.keys().copied()).repeat(2);
            assignment.into_iter().for_each(|tp| instance.step(tp));
        }
        self.work();
        self.instances.iter().for_each(Instance::commit);
        self.step();
    }

    /// Lets some time pass, and runs every task and thread once.
    pub(super) fn advance(&mut self) {
        self.world.advance_time(SETTLE_TICK);
        self.arrivals.write_due(&self.world);
        self.step_all();
    }

    fn fail(&mut self, slot: usize) {
        if self.world.fails(Fault::Kill, 300) {
            self.kill(slot);
        } else if self.world.fails(Fault::Eviction, 200) {
            // The partitions are reassigned before the instance notices its eviction.
            self.instances[slot].is_evicted = true;
            self.unassign(slot);
            self.regroup();
        } else if self.world.fails(Fault::Revocation, 100) {
            let own: Vec<TopicPartition> =
                self.assignment.iter().filter(|(_, of)| **of == Some(slot)).map(|(tp, _)| *tp).collect();
            if let Some(tp) = own.first() {
                self.instances[slot].halt(*tp);
            }
        } else if self.world.fails(Fault::Damage, 20) {
            self.files.tear(&self.world);
        } else if self.world.fails(Fault::Compaction, 50) {
            self.world.broker().compact(self.world.below(100));
        } else if self.world.fails(Fault::Expiry, 500) {
            self.instances[slot].expire([WriterSlot::First, WriterSlot::Second][self.world.below(2)]);
        } else if self.topics.len() > 1 && self.world.fails(Fault::Stall, 1000) {
            self.stall();
        }
    }

    pub(super) fn stall(&mut self) {
        self.stalled = self.assignment.keys().nth(self.world.below(self.assignment.len())).copied();
    }

    /// Whether all input is processed and committed.
    pub(super) fn is_done(&self) -> bool {
        let broker = self.world.broker();
        self.input.is_empty()
            && self.arrivals.is_empty()
            && self.instances.iter().all(Instance::is_idle)
            && self.partitions().all(|tp| {
                let end = broker.end_of(tp);
                broker.stable_end_of(tp) == end
                    && broker.position(tp).is_some_and(|position| {
                        broker.committed(tp, position.unwrap_or_default(), end).next().is_none()
                    })
            })
    }

    pub(super) fn describe(&self) -> String {
        let broker = self.world.broker();
        let assignment = self.assignment.iter().map(|((topic, partition), owner)| {
            let tp = (*topic, *partition);
            let (position, end, stable) = (broker.position(tp), broker.end_of(tp), broker.stable_end_of(tp));
            let at = owner.and_then(|slot| self.instances[slot].assignment.get(&tp));
            format!("{topic}[{partition}] is at {position:?} of {end}, stable until {stable}, with {owner:?}: {at:?}")
        });
        assignment.collect::<Vec<_>>().join("; ")
    }

    /// Runs services with faults, and then without, until they have processed all input or one has stopped.
    pub(super) fn finish(all: &mut [Self]) {
        let (world, fault_steps, settle_time) = (Arc::clone(&all[0].world), all[0].fault_steps, all[0].settle_time);
        world.is_fault_free.store(false, Ordering::Relaxed);
        (0..fault_steps).for_each(|_| all.iter_mut().for_each(Self::step));
        world.is_fault_free.store(true, Ordering::Relaxed);
        let mut busy_at = world.elapsed();
        for _ in 0..MAX_RECOVERY_STEPS / CHECK_INTERVAL {
            if all.iter().any(|one| one.stopped.is_some()) {
                return;
            }
            if !all.iter().all(Self::is_done) {
                (0..CHECK_INTERVAL).for_each(|_| all.iter_mut().for_each(Self::step));
                busy_at = world.elapsed();
            } else if world.elapsed() < busy_at + settle_time {
                world.advance_time(SETTLE_TICK);
                all.iter_mut().for_each(Self::step_all);
            } else {
                return;
            }
        }
        panic!(
            "nothing fails any more, and still it does not get done: {:?}",
            Vec::from_iter(all.iter().map(Self::describe))
        );
    }

    /// Ends all processes, and lets their open transactions time out.
    pub(super) fn end(&mut self) {
        self.instances.iter_mut().for_each(Instance::kill);
        self.work();
        for instance in self.instances.drain(..) {
            instance.expire(WriterSlot::First);
            instance.expire(WriterSlot::Second);
            instance.join();
        }
    }

    /// Runs the simulation. Returns the committed records of each topic, partition by partition.
    pub(super) fn run(mut self, topics: &[&'static str]) -> BTreeMap<&'static str, Vec<OwnedRecord>> {
        Self::finish(std::slice::from_mut(&mut self));
        assert_eq!(self.stopped, None);
        self.into_committed(topics)
    }

    /// Ends the last service of a cluster. Returns the committed records of each topic, partition by partition.
    pub(super) fn into_committed(mut self, topics: &[&'static str]) -> BTreeMap<&'static str, Vec<OwnedRecord>> {
        self.end();
        let mut broker = self.world.broker();
        broker.end_all();
        let all = |topic| {
            (0..self.world.partitions)
                .flat_map(|number| broker.committed((topic, number), 0, i64::MAX))
                .cloned()
                .collect()
        };
        topics.iter().map(|topic| (*topic, all(*topic))).collect()
    }
}
