//! Six producers that write the input in the background: librdkafka and the Java client, each with three values of
//! `linger.ms`.
//!
//! Each producer writes one partition of both source topics, so every partition is in event-time order. All records of
//! a round have the same timestamp.
//!
//! Event time follows the wall clock around the end of each minute, and skips the rest of the minute. A batch can then
//! arrive after later records have passed the end of its window.

use std::io::{BufRead as _, BufReader, Write as _};
use std::ops::Range;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use records::partitioner::partition_of;
use topology_tests::binary::repository;
use topology_tests::{jars, poll};

use crate::admin::Servers;
use crate::watermarks::batch::{HOUR, Input, MINUTE, SECOND, START};
use crate::watermarks::producers::producer_with;

const LINGER_MS: [&str; 3] = ["5", "200", "1000"];
const PARTITIONS: i32 = 6;
/// The duration of a round, in event time and on the wall clock.
const ROUND: i64 = 50;
/// The part of each minute that the producers skip.
const SKIPPED: Range<i64> = SECOND..58 * SECOND;

/// The running producers, which are stopped on drop.
pub(super) struct Feed {
    control: Arc<Control>,
    thread: Option<JoinHandle<Input>>,
    java: Child,
}

/// The state that the test shares with the sending thread.
struct Control {
    /// An upper bound on the timestamps of the records sent so far.
    time: AtomicI64,
    is_stopped: AtomicBool,
}

struct Producers {
    librdkafka: [BaseProducer; 3],
    to_java: ChildStdin,
    from_java: BufReader<ChildStdout>,
}

impl Feed {
    pub(super) fn start(cluster: &dyn Servers) -> Self {
        let mut java = Command::new("java");
        java.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"]).arg(jars::folder().join("*"));
        java.arg(repository().join("tests/peers/java/LingeringProducers.java")).arg(cluster.servers()).args(LINGER_MS);
        let mut java = java.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("a JDK is needed");
        let producers = Producers {
            librdkafka: LINGER_MS.map(|linger| producer_with(cluster, ("linger.ms", linger))),
            to_java: java.stdin.take().expect("stdin is piped"),
            from_java: BufReader::new(java.stdout.take().expect("stdout is piped")),
        };
        let control = Arc::new(Control { time: START.into(), is_stopped: false.into() });
        let shared = Arc::clone(&control);
        Self { control, thread: Some(thread::spawn(move || producers.run(&shared))), java }
    }

    /// An event time that no record has exceeded yet.
    pub(super) fn time(&self) -> i64 {
        self.control.time.load(Ordering::SeqCst)
    }

    /// Ends the input with an order that closes every window. Returns all records, once they are acknowledged.
    pub(super) fn finish(mut self) -> Input {
        self.control.is_stopped.store(true, Ordering::SeqCst);
        self.thread.take().expect("the thread is running").join().expect("the producers have written every record")
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        self.control.is_stopped.store(true, Ordering::SeqCst);
        drop(self.java.kill());
        drop(self.java.wait());
    }
}

impl Producers {
    fn run(mut self, control: &Control) -> Input {
        let (input, mut sent) = (Input::generate(12 * HOUR, SECOND, 200), Input::default());
        let (mut generated_until, mut time) = (START, START);
        while !control.is_stopped.load(Ordering::SeqCst) {
            // The generated input has one order for each second.
            let generated = generated_until..generated_until + 2 * SECOND;
            let mut round = input.during(&generated);
            generated_until = generated.end;
            round.orders.iter_mut().for_each(|order| order.time = time);
            round.payments.iter_mut().for_each(|payment| payment.time = time);
            control.time.store(time, Ordering::SeqCst);
            self.send_all(&round);
            sent.orders.extend(round.orders);
            sent.payments.extend(round.payments);
            // This sleep only paces the input.
            thread::sleep(Duration::from_millis(ROUND.unsigned_abs()));
            time += if SKIPPED.contains(&(time % MINUTE)) { SKIPPED.end - time % MINUTE } else { ROUND };
        }
        let sent = sent.closed();
        self.send_all(&sent.during(&(time..)));
        self.wait_for_acknowledgements();
        sent
    }

    fn send_all(&mut self, input: &Input) {
        for order in &input.orders {
            self.send(("orders", order.partition), order.time, "order", order.customer.as_bytes());
        }
        for payment in &input.payments {
            let partition = partition_of(payment.customer.as_bytes(), PARTITIONS).expect("there are partitions");
            self.send(("payments", partition), payment.time, &payment.customer, &payment.receipt.to_be_bytes());
        }
    }

    fn send(&mut self, (topic, partition): (&str, i32), time: i64, key: &str, value: &[u8]) {
        let index = usize::try_from(partition).expect("the partition is not negative");
        if let Some(producer) = self.librdkafka.get(index) {
            let record = BaseRecord::to(topic).partition(partition).timestamp(time).key(key).payload(value);
            producer.send(record).expect("the queue has room");
        } else {
            let value: String = value.iter().map(|byte| format!("{byte:02x}")).collect();
            let line = format!("{} {topic} {partition} {time} {key} {value}\n", index - self.librdkafka.len());
            self.to_java.write_all(line.as_bytes()).expect("the Java producers run");
        }
    }

    /// Waits without flushing, because a flush would send the batches early.
    fn wait_for_acknowledgements(&mut self) {
        writeln!(self.to_java).expect("the Java producers run");
        let bytes_read = self.from_java.read_line(&mut String::new()).expect("the pipe can be read");
        assert!(bytes_read > 0, "the Java producers have failed");
        for producer in &self.librdkafka {
            poll::until("librdkafka has delivered its records", 60, || {
                // Each call serves at least one delivery report.
                (0..producer.in_flight_count()).for_each(|_| producer.poll(Duration::ZERO));
                let pending = producer.in_flight_count();
                if pending == 0 { Ok(()) } else { Err(format!("{pending} are pending")) }
            });
        }
    }
}
