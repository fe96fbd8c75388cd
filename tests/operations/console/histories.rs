//! Generates random histories, and compares every figure of the console and of `status` with what plain consumers read.
//!
//! * [`records`], [`groups`], [`traffic`]: the generator.
//! * [`oracle`], [`expected`]: what is true. They share no code with the product, and ignore what the generator intended.
//! * [`lag`], [`cluster`], [`searches`]: the comparisons. [`page`] parses the responses, and [`mismatches`] collects the results.
//!
//! All seeds share one cluster, so that the 30 seconds until a group is stalled pass only once.
//! `TOPOLOGY_TEST_HISTORIES` selects them, such as `7` or `0..10`.

mod records;
mod groups;
mod traffic;
mod oracle;
mod expected;
mod lag;
mod cluster;
mod searches;
mod page;
mod mismatches;

use std::ops::Range;
use std::thread;

use fastrand::Rng;
use rdkafka::ClientConfig;
use serde_json::{Map, Value, json};
use tempfile::TempDir;
use topology_tests::cluster::Cluster;
use topology_tests::console::Console;
use topology_tests::up::Up;
use topology_tests::{binary, poll, ports, project};

use self::expected::{ExpectedGroup, Watched};
use self::groups::{Group, GroupState};
use self::mismatches::Mismatches;
use self::oracle::{Logs, Metadata, Oracle, PartitionId};
use self::page::Site;
use self::records::{Topic, TopicKind, Writer};
use self::traffic::Traffic;

/// The id of the broker that fails.
const DEAD_BROKER: i32 = 3;

#[test]
fn every_figure_matches_a_plain_consumer_on_the_embedded_cluster() {
    let data = tempfile::tempdir().expect("a temporary directory");
    let settings =
        ["group.initial.rebalance.delay.ms=0", "log.cleaner.backoff.ms=200", "log.retention.check.interval.ms=200"];
    let flags = settings.map(|setting| ["--config", setting]);
    let cluster = Cluster::serve(data.path(), &ports::free::<3>(), flags.as_flattened());
    compare_histories(&cluster.servers, || cluster.fault(&["stop", &DEAD_BROKER.to_string()]));
}

/// Compares a first history with a console that starts after it. Then the history continues under that console, a broker
/// fails, and a second console starts during the outage. `stop_broker` must stop the third of three brokers.
pub(crate) fn compare_histories(servers: &str, stop_broker: impl FnOnce()) {
    let config = ClientConfig::new().set("bootstrap.servers", servers).clone();
    let traffic = Traffic::start(&config);
    let mut history = History::generate(&config);
    let project = history.project(servers);
    let (mut up, site) = start_up(&project);
    let mut found = Mismatches::default();

    history.compare(&mut found, "searches", |found, truth| searches::compare(found, &site, truth));
    history.compare(&mut found, "the cluster", |found, truth| cluster::compare(found, &site, truth));
    let reported = history.compare_groups(&mut found, &site, Watched::Throughout);
    history.compare(&mut found, "rates", |found, truth| traffic::compare_rates(found, &site, truth));

    // A group needs longer than 30 seconds to count as falling behind, so the history continues in the meantime.
    history.proceed(&config);
    history.compare(&mut found, "moving groups", |found, truth| traffic::compare_groups(found, &site, truth));
    history.stop_traffic(&config, traffic);
    stop_broker();
    poll::until("the cluster has noticed the failure", 90, || {
        let metadata = history.oracle.metadata()?;
        let is_in_sync = metadata.partitions.values().any(|replicas| replicas.in_sync.contains(&DEAD_BROKER));
        if is_in_sync || metadata.live_brokers.contains(&DEAD_BROKER) { Err(format!("{metadata:?}")) } else { Ok(()) }
    });
    let empty = tempfile::tempdir().expect("a temporary directory");
    let late = Console::start(empty.path(), &["--bootstrap-servers", servers], &[]);
    let late = (Site { address: late.address.clone(), project: None }, late);
    history.compare(&mut found, "searches in the outage", |found, truth| searches::compare(found, &late.0, truth));
    for (site, watched) in [(&site, Watched::Since(&reported)), (&late.0, Watched::Briefly)] {
        history.compare(&mut found, "the outage", |found, truth| cluster::compare(found, site, truth));
        history.compare_groups(&mut found, site, watched);
    }
    up.interrupt();
    // Closing a client takes a tenth of a second.
    thread::scope(|scope| history.groups.into_iter().for_each(|group| drop(scope.spawn(move || drop(group)))));
    up.wait_exit(60);
    found.assert_none(&format!("the seeds {:?}", seeds()));
}

/// Starts `up`, which runs only a console, because the cluster and the services are external.
fn start_up(project: &TempDir) -> (Up, Site) {
    let mut up = Up::start_with(project.path(), &[], &[("TOPOLOGY_NO_CONSOLE", "0")]);
    up.wait_for("Ready console", 0, 60);
    let status = binary::run(project.path(), &["status", "--format", "json"]).expect_code(0).json();
    let address = status["endpoints"]["console"].as_str().expect("the console has a URL").to_owned();
    (up, Site { address, project: Some(project.path().to_owned()) })
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("TOPOLOGY_TEST_HISTORIES") else { return 0..2 };
    let number =
        |text: &str| text.parse::<u64>().expect("TOPOLOGY_TEST_HISTORIES is a number, or a range such as 0..10");
    text.split_once("..").map_or_else(|| number(&text)..number(&text) + 1, |(first, end)| number(first)..number(end))
}

/// The clients of all seeds.
struct History {
    oracle: Oracle,
    writers: Vec<Writer>,
    groups: Vec<Group>,
    is_quiet: bool,
}

/// The state of the cluster, as plain clients see it.
struct Truth {
    metadata: Metadata,
    logs: Logs,
    groups: Vec<GroupState>,
    /// Whether the steady traffic has stopped, and `groups` includes its groups.
    is_quiet: bool,
}

impl History {
    fn generate(config: &ClientConfig) -> Self {
        let writers = in_parallel(seeds(), |seed| {
            let mut writer = Writer::create(config, seed);
            writer.write_oldest();
            writer.write(70);
            writer
        });
        let mut history = Self { oracle: Oracle::connect(config), writers, groups: Vec::new(), is_quiet: false };
        history.delete_records(config);
        let logs = history.cleaned_logs();
        let groups =
            in_parallel(seeds().zip(&history.writers), |(seed, writer)| groups::create(config, seed, writer, &logs));
        history.groups = groups.into_iter().flatten().collect();
        history
    }

    /// Ends the open transactions, writes and deletes more records, and lets groups commit or leave.
    fn proceed(&mut self, config: &ClientConfig) {
        in_parallel(&mut self.writers, |writer| {
            writer.unblock();
            writer.write(25);
        });
        self.delete_records(config);
        let (logs, mut rng) = (self.cleaned_logs(), Rng::with_seed(seeds().start));
        let groups = self.groups.iter_mut().map(|group| (group, rng.fork()));
        in_parallel(groups, |(group, mut rng)| group.change(&logs, &mut rng));
    }

    fn stop_traffic(&mut self, config: &ClientConfig, traffic: Traffic) {
        traffic.stop();
        let steady = |(name, _): (&str, _)| Group::new(config, name.to_owned(), vec![traffic::partition()]);
        self.groups.extend(traffic::GROUPS.map(steady));
        self.is_quiet = true;
    }

    fn delete_records(&mut self, config: &ClientConfig) {
        let logs = poll::until("the logs can be read", 60, || self.oracle.logs(&self.partitions()));
        in_parallel(&mut self.writers, |writer| writer.delete_records(config, &logs));
    }

    /// Waits until compaction and retention have removed records, and only the intended transactions are open.
    fn cleaned_logs(&self) -> Logs {
        poll::until("the brokers have cleaned the logs", 90, || {
            let logs = self.oracle.logs(&self.partitions())?;
            for topic in self.topics() {
                let log = &logs[&(topic.name.clone(), 0)];
                let is_ready = match topic.kind {
                    TopicKind::Compacted => {
                        log.uncommitted.iter().filter(|record| record.offset <= records::KEYS.into()).count()
                            <= records::KEYS as usize
                    }
                    TopicKind::Expiring | TopicKind::Truncated => log.start > 0,
                    TopicKind::Transactional | TopicKind::Blocked => true,
                };
                if !is_ready || (log.stable < log.end) != (topic.kind == TopicKind::Blocked) {
                    return Err(format!("{}: {log:?}", topic.name));
                }
            }
            Ok(logs)
        })
    }

    fn topics(&self) -> impl Iterator<Item = &Topic> {
        self.writers.iter().flat_map(|writer| &writer.topics)
    }

    fn partitions(&self) -> Vec<PartitionId> {
        self.topics().flat_map(Topic::partition_ids).chain([traffic::partition()]).collect()
    }

    /// A project that declares all generated topics, and about half of the groups.
    fn project(&self, servers: &str) -> TempDir {
        let topic = |topic: &Topic| {
            let mut declared = json!({ "external": true, "key": "string", "value": "string" });
            if topic.kind == TopicKind::Compacted {
                declared["cleanup"] = "compact".into();
            }
            (topic.name.clone(), declared)
        };
        let consumer = |group: &Group| -> (String, Value) {
            (group.name.clone(), json!({ "external": true, "group": group.name, "topics": group.topics() }))
        };
        let manifest = json!({
            "topology": "histories",
            "version": 1,
            "environments": { "test": { "cluster": { "provider": "external", "bootstrap_servers": servers } } },
            "topics": self.topics().map(topic).collect::<Map<_, _>>(),
            "consumers": self.groups.iter().filter(|group| group.is_declared).map(consumer).collect::<Map<_, _>>(),
        });
        project::manifest(&format!("{manifest:#}"))
    }

    fn truth(&self) -> Truth {
        poll::until("plain clients can read the cluster", 90, || {
            let groups = in_parallel(&self.groups, Group::state).into_iter().collect::<Result<_, _>>()?;
            let (metadata, logs) = (self.oracle.metadata()?, self.oracle.logs(&self.partitions())?);
            Ok(Truth { metadata, logs, groups, is_quiet: self.is_quiet })
        })
    }

    /// Repeats a comparison until it finds nothing, because the console polls, and the brokers clean logs at any time.
    fn compare(&self, found: &mut Mismatches, what: &str, mut comparison: impl FnMut(&mut Mismatches, &Truth)) {
        found.eventually(what, |found| comparison(found, &self.truth()));
    }

    /// Compares the groups in every place that shows them, and returns what was expected.
    fn compare_groups(&self, found: &mut Mismatches, site: &Site, watched: Watched<'_>) -> Vec<ExpectedGroup> {
        let mut groups = Vec::new();
        for (what, comparison) in lag::COMPARISONS {
            self.compare(found, what, |found, truth| {
                let expected = |group: &GroupState| {
                    let is_declared = group.is_declared && site.project.is_some();
                    ExpectedGroup::of(&GroupState { is_declared, ..group.clone() }, &truth.logs, watched)
                };
                groups = truth.groups.iter().map(expected).collect();
                comparison(found, site, &groups);
                if truth.is_quiet && what == lag::PAGES {
                    lag::compare_total(found, site, &groups);
                }
            });
        }
        groups
    }
}

fn in_parallel<I: Send, O: Send>(inputs: impl IntoIterator<Item = I>, work: impl Fn(I) -> O + Sync) -> Vec<O> {
    thread::scope(|scope| {
        let threads: Vec<_> = inputs.into_iter().map(|input| scope.spawn(|| work(input))).collect();
        threads.into_iter().map(|thread| thread.join().expect("the thread has not panicked")).collect()
    })
}
