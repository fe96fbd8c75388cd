//! A processor on a simulated cluster, and the steps with which the command replaces its flow.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::build::Build;
use super::engine::{GROUPS_SINK, SINGLE_SINK, SOURCE, Sink, TOTALS_SINK, WINDOWS_SINK, install, processor};
use super::flow::Flow;
use super::migrator::{Migrator, check_start};
use super::reference::{Processed, Reference, Rows};
use super::traffic::{Records, Traffic};
use crate::streams::tests::simulation::admin::AdminProcess;
use crate::streams::tests::simulation::arrivals::{Arrivals, Retries};
use crate::streams::tests::simulation::driver::Simulation;
use crate::streams::tests::simulation::files::Files;
use crate::streams::tests::simulation::world::World;

/// Without faults, a savepoint takes fewer looks than this, and so does the processing of all input.
const MAX_POLLS: usize = 300;

pub(super) struct Deployment {
    pub(super) world: Arc<World>,
    pub(super) simulation: Simulation,
    pub(super) reference: Reference,
    /// Whether the last edit has taken effect even if its build never starts.
    pub(super) is_in_effect: bool,
    traffic: Traffic,
}

impl Deployment {
    pub(super) fn new(mut world: World, flow: Flow) -> Self {
        // A derivation places rows with Kafka's partitioner, which only such a world has.
        world.has_packs = true;
        let world = Arc::new(world);
        install(&Build::new(0, flow.clone()));
        check_start(&world);
        let simulation = Simulation::without_input(&world, processor, &inputs());
        let reference = Reference { flows: vec![flow], records: Vec::new() };
        Self { world, simulation, reference, is_in_effect: false, traffic: Traffic::default() }
    }

    /// Schedules more records, which arrive whatever the processor does.
    pub(super) fn produce(&mut self, count: usize) {
        let records = self.traffic.draw(&self.world, count);
        self.schedule(records);
    }

    /// Runs the instances with faults, after starting them if none runs.
    pub(super) fn run(&mut self, steps: usize) {
        if self.simulation.instances.is_empty() {
            AdminProcess::expire(&self.world);
            check_start(&self.world);
            self.simulation.start(&inputs());
        }
        self.world.is_fault_free.store(false, Ordering::Relaxed);
        (0..steps).for_each(|_| self.simulation.step());
        assert_eq!(self.simulation.stopped, None);
    }

    /// Replaces any running instances by new ones, which have no faults.
    pub(super) fn restart(&mut self) {
        self.stop();
        self.run(0);
        self.world.is_fault_free.store(true, Ordering::Relaxed);
    }

    /// Runs the instances without faults, until they have processed all records.
    pub(super) fn catch_up(&mut self) {
        self.run(0);
        self.world.is_fault_free.store(true, Ordering::Relaxed);
        let is_done = (0..MAX_POLLS).any(|_| {
            self.simulation.advance();
            assert_eq!(self.simulation.stopped, None);
            self.simulation.is_done()
        });
        assert!(is_done, "the processor does not catch up: {}", self.simulation.describe());
    }

    /// Stops the instances at a savepoint, if any runs.
    pub(super) fn stop_at_savepoint(&mut self) {
        if self.simulation.instances.is_empty() {
            return;
        }
        let is_fault_free = self.world.is_fault_free.load(Ordering::Relaxed);
        // The answer of an evicted instance can replace that of its successor. The command then times out, and is run again.
        let is_reached = self.simulation.drain(MAX_POLLS) || (!is_fault_free && self.simulation.drain(MAX_POLLS));
        assert!(is_reached, "no savepoint is reached: {}", self.simulation.describe());
        let offsets = self.source_offsets();
        if self.simulation.arrivals.is_empty() {
            self.produce(1);
        }
        (0..self.world.below(12)).for_each(|_| self.simulation.advance());
        self.stop();
        // An instance that has just started reads its sources until it sees the request.
        if is_fault_free {
            assert_eq!(self.source_offsets(), offsets, "the sources are read after the savepoint");
            assert!(!self.simulation.has_records_in_flight(), "a savepoint has records in flight");
        }
    }

    /// Kills the instances. Retention then deletes every record that they have processed.
    pub(super) fn stop(&mut self) {
        self.simulation.end();
        let mut broker = self.world.broker();
        broker.write_all_markers();
        let flow = self.reference.last();
        for tp in self.simulation.partitions() {
            for record in broker.delete_processed(tp).into_iter().filter(|_| tp.0 == SOURCE.name()) {
                let value = i64::from_be_bytes(record.value.unwrap_or_default().try_into().expect("it is a long"));
                let time = record.timestamp.unwrap_or_default();
                let processed = |key| Processed { flow, key, value, time, lateness: self.traffic.lateness(value) };
                self.reference.records.extend(self.reference.flows[flow].key(value).map(processed));
            }
        }
    }

    /// Compacts all changelogs and compacted sinks, and removes their tombstones. Local files are then too old to be used.
    pub(super) fn compact(&mut self) {
        let sinks = [TOTALS_SINK, SINGLE_SINK, GROUPS_SINK].map(|sink| sink.name());
        self.world.broker().clean(|topic| topic.ends_with("-changelog") || sinks.contains(&topic));
        self.simulation.files = Files::new();
    }

    pub(super) fn build(&self, flow: Flow) -> Rc<Build> {
        Build::new(self.reference.flows.len(), flow)
    }

    /// Lets a migrator convert the state. If it commits, its build is the one that starts next, whatever it reports.
    pub(super) fn convert(&mut self, migrator: &mut Migrator, build: &Rc<Build>) -> Result<(), String> {
        let is_drained = !self.simulation.has_records_in_flight();
        let has_same_stages = build.flow.stages() == self.reference.flows[self.reference.last()].stages();
        // The reference knows only records that one flow has processed from the source to the sinks.
        if !is_drained {
            return Err("there are records in flight".to_owned());
        }
        let outcome = migrator.proceed();
        let has_committed = migrator.process.has_committed.get();
        if (outcome.is_ok() || has_committed) && build.number > self.reference.last() {
            self.is_in_effect = has_committed && has_same_stages;
            self.reference.flows.push(build.flow.clone());
            install(build);
            if outcome.is_ok() {
                self.reference.check_reports(&migrator.reports());
            }
        }
        self.check_tables();
        outcome
    }

    /// Updates every row and closes every window, and checks all results.
    pub(super) fn finish(mut self) {
        let records = self.traffic.closing(&self.world);
        self.schedule(records);
        self.catch_up();
        self.stop_at_savepoint();
        self.check_tables();
        self.reference.check_windows(&self.rows(&WINDOWS_SINK));
    }

    fn schedule(&mut self, records: Records) {
        while !self.simulation.arrivals.is_empty() {
            self.world.advance_time(self.simulation.tick);
            self.simulation.arrivals.write_due(&self.world);
        }
        self.simulation.arrivals = Arrivals::draw(&self.world, &self.world, records, Retries::InTime);
    }

    fn source_offsets(&self) -> Vec<Option<i64>> {
        let broker = self.world.broker();
        (0..self.world.partitions).map(|number| Some(broker.last_commit((SOURCE.name(), number))?.0)).collect()
    }

    fn check_tables(&self) {
        self.reference.check_totals(self.rows(&TOTALS_SINK));
        self.reference.check_groups(self.rows(&GROUPS_SINK));
        self.reference.check_single(self.rows(&SINGLE_SINK));
    }

    fn rows(&self, sink: &Sink) -> Rows {
        let mut broker = self.world.broker();
        broker.write_all_markers();
        let records =
            (0..self.world.partitions).flat_map(|number| broker.committed((sink.name(), number), 0, i64::MAX));
        let rows = records.map(|record| {
            let numbers = serde_json::from_slice(record.value.as_deref().unwrap_or(b"[]")).expect("it is a list");
            (String::from_utf8_lossy(record.key.as_deref().unwrap_or_default()).into_owned(), numbers)
        });
        rows.collect()
    }
}

impl Drop for Deployment {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.reference.flows.iter().for_each(|flow| println!("deployed: {flow:?}"));
        }
    }
}

fn inputs() -> Vec<&'static str> {
    processor().application.inputs.iter().map(|schemas| schemas.topic).collect()
}
