//! Runs random sequences of edit, apply, undo, rename and destroy, and checks that no record disappears unless a plan
//! announced it.
//!
//! The oracle reads the topics with its own client, and knows only the text that a reviewer saw.
//! `TOPOLOGY_SEQUENCES=100..200` selects other seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use broker::Cluster;
use fastrand::Rng;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::{Message as _, Offset, TopicPartitionList};
use topology_tests::binary;
use topology_tests::scenarios::risks::ANCIENT;
use topology_tests::team::Team;

/// The default number of seeds. At least one of these sequences deletes records.
const SEEDS: u64 = 4;
const STEPS: usize = 14;
const TIMEOUT: Duration = Duration::from_secs(30);

const SETTINGS: [&str; 5] = [
    "retention: forever",
    "retention: 1d",
    "partitions: 1",
    "retention: forever, config: { retention.bytes: 1 }",
    "cleanup: compact",
];

/// The record values in each topic. Every record has a unique value.
type Contents = BTreeMap<String, BTreeSet<String>>;

struct Declared {
    settings: &'static str,
    was: Option<String>,
}

struct Sequence<'a> {
    cluster: &'a Cluster,
    team: Team<'a>,
    rng: Rng,
    declared: BTreeMap<String, Declared>,
    contents: Contents,
    /// For unique names and values.
    counter: u32,
    /// Everything that happened, for the failure message.
    log: String,
    announced_losses: usize,
}

#[test]
fn no_record_disappears_unless_a_plan_announced_it() {
    let seeds = std::env::var("TOPOLOGY_SEQUENCES").unwrap_or_else(|_| format!("0..{SEEDS}"));
    let (first, end) = seeds.split_once("..").expect("seeds are a range");
    let [first, end] = [first, end].map(|seed| seed.parse::<u64>().expect("a seed is a number"));
    let mut losses = 0;
    // A sequence mostly waits for the cluster, so a few run in parallel.
    for seeds in (first..end).collect::<Vec<_>>().chunks(4) {
        losses += std::thread::scope(|threads| {
            let running: Vec<_> = seeds.iter().map(|seed| threads.spawn(|| run_sequence(*seed))).collect();
            running.into_iter().map(|thread| thread.join().expect("the sequence passes its checks")).sum::<usize>()
        });
    }
    assert!(losses > 0 || first > 0 || end < SEEDS, "no sequence deleted a record, so nothing was checked");
}

/// Runs the sequence of a seed, and returns how many records were deleted as announced.
fn run_sequence(seed: u64) -> usize {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let mut sequence = Sequence {
        cluster: &cluster,
        team: Team::new("shop", &servers, ""),
        rng: Rng::with_seed(seed),
        declared: BTreeMap::new(),
        contents: Contents::new(),
        counter: 0,
        log: format!("seed {seed}\n"),
        announced_losses: 0,
    };
    for _ in 0..STEPS {
        sequence.step();
    }
    sequence.announced_losses
}

impl Sequence<'_> {
    fn step(&mut self) {
        let chosen = self.rng.choice(self.declared.keys().cloned().collect::<Vec<_>>());
        let settings = SETTINGS[if self.rng.bool() { 0 } else { self.rng.usize(..SETTINGS.len()) }];
        let accepted = self.contents.keys().cloned().chain(["none".to_owned()]).collect::<Vec<_>>().join(",");
        let accept = ["--accept-loss", &accepted];
        match (self.rng.u8(..10), chosen) {
            (0, _) | (_, None) => {
                let name = self.unique("topic");
                self.declared.insert(name, Declared { settings, was: None });
            }
            (1..=3, Some(name)) => self.declared.get_mut(&name).expect("a declared name").settings = settings,
            (4 | 5, Some(old)) => {
                self.declared.remove(&old);
                let name = self.unique("topic");
                self.declared.insert(name, Declared { settings, was: Some(old) });
            }
            (6, Some(name)) => drop(self.declared.remove(&name)),
            (7 | 8, _) => return self.undo(&accept),
            _ => return self.review_and_apply(&[&["--destroy"], &accept[..]].concat()),
        }
        self.write_manifest();
        let delete = [&["--delete"], &accept[..]].concat();
        let flags: &[&str] = if self.rng.bool() { &delete } else { &[] };
        self.review_and_apply(flags);
    }

    fn write_manifest(&mut self) {
        let mut text = String::from("topics:\n  anchor: { value: string }\n");
        for (name, Declared { settings, was }) in &self.declared {
            let was = was.as_ref().map_or_default(|was| format!(", was: {was}"));
            writeln!(text, "  {name}: {{ key: string, value: string, {settings}{was} }}")
                .expect("a String is writable");
        }
        self.log += &text;
        self.team.declare(&text);
    }

    /// Saves a plan, sometimes writes records during its review, and applies it.
    fn review_and_apply(&mut self, flags: &[&str]) {
        let plan = self.run(&[&["plan", "--output", "plan.json"], flags].concat());
        let reviewed = self.contents.clone();
        if self.rng.u8(..3) == 0 {
            self.produce();
        }
        let output = self.run(&["apply", "plan.json"]);
        self.check(&plan, &reviewed, &output);
        self.produce();
    }

    fn undo(&mut self, flags: &[&str]) {
        let runs = binary::run(self.team.folder(), &["runs", "--format", "json"]).expect_code(0).json();
        let Some(run) = runs["runs"][self.rng.usize(..2)]["id"].as_str() else { return };
        let reviewed = self.contents.clone();
        let output = self.run(&[&["undo", run, "--yes"], flags].concat());
        self.check(&output, &reviewed, &output);
    }

    /// Produces two records. Records that the topic's current settings delete at once do not count as a plan's loss.
    fn produce(&mut self) {
        let topics: Vec<String> = self.contents.keys().filter(|name| *name != "anchor").cloned().collect();
        let Some(topic) = self.rng.choice(topics) else { return };
        let (one, other) = (self.unique("record"), self.unique("record"));
        let time: &[&str] = if self.rng.u8(..3) > 0 { &ANCIENT } else { &[] };
        self.run(&[&["topic", "produce", &topic, "--key", "k", &one, &other], time].concat());
        self.contents = self.clean_and_read();
    }

    /// Checks the difference between the topics before and after a run against `plan`, which was shown while the topics
    /// had the contents `reviewed`.
    fn check(&mut self, plan: &str, reviewed: &Contents, output: &str) {
        let (after, warned, none) = (self.clean_and_read(), warned_topics(plan), BTreeSet::new());
        let log = &self.log;
        for (topic, before) in &self.contents {
            let lost = before - after.get(topic).unwrap_or(&none);
            assert!(lost.is_empty() || warned.contains(topic.as_str()), "{topic} lost {lost:?} unannounced:\n{log}");
            let unseen = &lost - reviewed.get(topic).unwrap_or(&none);
            assert!(after.contains_key(topic) || unseen.is_empty(), "{unseen:?} came after the review:\n{log}");
            self.announced_losses += lost.len();
        }
        for (new, old) in self.declared.iter().filter_map(|(new, topic)| Some((new, topic.was.as_ref()?))) {
            let missing = |contents: &Contents| contents.get(old).unwrap_or(&none) - contents.get(new).unwrap_or(&none);
            let is_first_copy = output.contains(&format!("Applied topic/{new}/records")) && !reviewed.contains_key(new);
            let is_silent = is_first_copy && !warned.contains(new.as_str());
            assert!(!is_silent || missing(&after).is_empty(), "{new} lacks records of {old}, unannounced:\n{log}");
            let is_promised = plan.contains(&format!("Topic {new} has all records of {old}"));
            assert!(!is_promised || missing(reviewed).is_empty(), "{new} does not have all of {old}:\n{log}");
        }
        self.contents = after;
    }

    /// Runs a command and logs its output. A refusal is a valid outcome; a usage error or a panic is not.
    fn run(&mut self, args: &[&str]) -> String {
        let outcome = binary::run(self.team.folder(), args);
        let output = outcome.transcript();
        writeln!(self.log, "$ topology {}\n{output}", args.join(" ")).expect("a String is writable");
        assert!([0, 1, 3].contains(&outcome.code) && !output.contains("the manifest has errors"), "{}", self.log);
        output
    }

    fn clean_and_read(&self) -> Contents {
        self.cluster.clean().expect("the logs can be cleaned");
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", self.cluster.bootstrap_servers()).set("group.id", "oracle");
        config.set("enable.auto.commit", "false").set("enable.partition.eof", "true").set("fetch.wait.max.ms", "5");
        let consumer: BaseConsumer = config.create().expect("a valid client config");
        let metadata = consumer.fetch_metadata(None, TIMEOUT).expect("the cluster responds");
        let names =
            metadata.topics().iter().map(rdkafka::metadata::MetadataTopic::name).filter(|name| !name.starts_with("__"));
        let mut contents: Contents = names.map(|name| (name.to_owned(), BTreeSet::new())).collect();
        let mut partitions = TopicPartitionList::new();
        for name in contents.keys() {
            partitions.add_partition_offset(name, 0, Offset::Beginning).expect("a valid offset");
        }
        consumer.assign(&partitions).expect("partitions can be assigned");
        let mut open = contents.len();
        while open > 0 {
            match consumer.poll(TIMEOUT).expect("the cluster responds") {
                Err(KafkaError::PartitionEOF(_)) => open -= 1,
                record => {
                    let record = record.expect("a record");
                    let value = String::from_utf8_lossy(record.payload().unwrap_or_default()).into_owned();
                    contents.entry(record.topic().to_owned()).or_default().insert(value);
                }
            }
        }
        contents
    }

    fn unique(&mut self, prefix: &str) -> String {
        self.counter += 1;
        format!("{prefix}{}", self.counter)
    }
}

/// The topics for which a plan warns that records are deleted.
fn warned_topics(plan: &str) -> BTreeSet<&str> {
    let (mut warned, mut topic) = (BTreeSet::new(), None);
    for line in plan.lines() {
        if !line.starts_with(' ') {
            topic = line.get(1..).and_then(|line| line.strip_prefix(" topic "));
        } else if line.contains("! risk:") && (line.contains("are deleted") || line.contains("is deleted permanently"))
        {
            warned.extend(topic);
        }
    }
    warned
}
