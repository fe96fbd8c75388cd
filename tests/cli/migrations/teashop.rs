//! Makes everyday edits to two chained processors under traffic, and compares all outputs with a batch computation.
//!
//! * [`edits`]: the edits of the fixture.
//! * [`reference`]: the orders, and the results that they must have.
//! * [`production`]: the same on Apache Kafka, after retention.

mod edits;
mod production;
mod reference;

use std::fs;
use std::ops::Range;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::binary::{self, Outcome};
use topology_tests::up::Up;
use topology_tests::{poll, project};

use reference::{CUSTOMERS, OPEN_ORDERS, Order, Reference};

struct Teashop {
    folder: PathBuf,
    producer: BaseProducer,
    /// The event time of the first order, in milliseconds.
    opened: i64,
    /// The number of orders so far.
    orders: i64,
}

impl Teashop {
    fn open(folder: PathBuf, servers: &str) -> Self {
        let opened = UNIX_EPOCH.elapsed().expect("the clock is set").saturating_sub(Duration::from_hours(6 * 24));
        let opened = i64::try_from(opened.as_millis()).expect("the time fits");
        let shop = Self { folder, producer: super::producer(servers), opened, orders: 0 };
        for customer in 0..CUSTOMERS {
            shop.send("customers", (&format!("c{customer}"), &format!("r{}", customer % 4)), opened);
        }
        shop
    }

    fn send(&self, topic: &str, (key, value): (&str, &str), time: i64) {
        self.producer.send(BaseRecord::to(topic).key(key).payload(value).timestamp(time)).expect("the queue has room");
    }

    fn send_orders(&mut self, count: i64) {
        self.producer.flush(Duration::from_mins(1)).expect("the cluster is running");
        for id in self.orders..self.orders + count {
            let Order { customer, product, cents, time, .. } = Order::new(id, self.opened);
            self.send("orders", (&id.to_string(), &format!("{customer} {product} {cents}")), time);
        }
        self.orders += count;
    }

    /// Runs a command under traffic.
    fn run(&mut self, arguments: &'static [&'static str]) -> Outcome {
        let folder = self.folder.clone();
        let command = thread::spawn(move || {
            binary::run_with(&folder, arguments, &[("TOPOLOGY_ANY_PORT", "1"), ("CARGO_TARGET_DIR", &binary::target())])
        });
        while !command.is_finished() {
            self.send_orders(1);
            self.producer.poll(Duration::from_millis(100));
        }
        command.join().expect("the command is not killed")
    }

    fn manifest(&self) -> String {
        fs::read_to_string(self.folder.join("topology.yaml")).expect("the manifest is readable")
    }

    fn records(&self, topic: &str) -> Vec<Value> {
        let tail = ["topic", "tail", topic, "--from", "earliest", "--until-end", "--format", "json"];
        let output = binary::run(&self.folder, &tail).expect_code(0).stdout;
        output.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
    }

    /// Closes the windows that are open, and waits for the results of [`Reference`].
    fn check(&mut self, step: &str, first_large: Range<i64>, log: &dyn Fn() -> String) {
        self.send_orders(OPEN_ORDERS);
        let orders = (0..self.orders).map(|id| Order::new(id, self.opened)).collect();
        let reference = Reference { manifest: self.manifest(), orders, first_large };
        poll::until(&format!("the results are right after: {step}"), 90, || {
            reference.compare(&|topic| self.records(topic)).map_err(|difference| format!("{}\n{difference}", log()))
        });
    }
}

#[test]
fn each_edit_of_the_first_half_takes_one_up_and_gives_the_results_of_the_edited_flow() {
    deploy(0..14);
}

#[test]
fn each_edit_of_the_second_half_takes_one_up_and_gives_the_results_of_the_edited_flow() {
    deploy(14..28);
}

/// Starts a shop that has all earlier edits, and deploys these one by one. Each check reads all orders so far, so one run
/// for all edits would cost more.
fn deploy(deployed: Range<usize>) {
    let folder = project::fixture("teashop", "teashop");
    let edits = edits::read(&folder);
    assert_eq!(edits.len(), 28);
    for edit in &edits[..deployed.start] {
        edit.apply(&folder);
    }
    let mut up = Up::start(&folder, &[]);
    up.wait_for("Services ready", 0, 900);
    let state = operate::local::state(&launch::folder::Project::new(&folder)).ok().flatten().expect("`up` is running");
    let mut shop = Teashop::open(folder, &state.endpoints["bootstrap_servers"]);
    shop.check("the start", 0..0, &|| up.text());
    for edit in &edits[deployed] {
        let started = Instant::now();
        let seen = up.lines().len();
        edit.apply(&shop.folder);
        let outcome = shop.run(&["up"]);
        println!("{} ({:.0?})\n{}", edit.name, started.elapsed(), outcome.stderr);
        outcome.expect_code(0);
        shop.check(&edit.name, 0..0, &|| up.lines()[seen..].join("\n"));
    }
    up.stop();
}
