//! Changes the state schema, the partition count and a flow of `tests/fixtures/evolution` while its services run.

pub(crate) mod derive;
pub(crate) mod edits;
pub(crate) mod migrator;
pub(crate) mod partitions;
pub(crate) mod retractions;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use fastrand::Rng;
use rdkafka::message::{Message as _, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::binary::Outcome;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project};

use crate::admin::{self, Servers};
use crate::executables::{self, build};
use crate::fleet::{Fleet, SHORT_SESSION};
use crate::kills::number;
use crate::process::Service;

const GROUP: &str = "site-tracker";
const CHANGELOG: &str = "site-tracker-counts-changelog";
const HISTORIES: &str = "site-tracker-histories-changelog";
/// A field that is inserted before the only existing field, so that the old bytes cannot be read without conversion.
const OPTIONAL_FIELD: &str = r#"[{"name": "label", "type": "string", "default": "none"}, "#;

/// The fixture with one version of the schema, and the executables of that version.
pub(crate) struct Version(PathBuf);

/// The old and the new version.
pub(crate) fn versions() -> &'static [Version; 2] {
    static BUILT: OnceLock<[Version; 2]> = OnceLock::new();
    BUILT.get_or_init(|| {
        [("old", "["), ("new", OPTIONAL_FIELD)].map(|(name, fields)| {
            let create = || {
                let Version(folder) = Version::of(name, fields);
                for (before, after) in edits::REORDERED.iter().filter(|_| name == "new") {
                    project::edit(&folder.join("topology.yaml"), before, after);
                }
                build(folder, &["tracker", "counter", "ledger", "ballot"])
            };
            Version(project::once(&format!("services-evolution-{name}"), create))
        })
    })
}

impl Version {
    fn of(name: &str, fields: &str) -> Self {
        let folder = project::fixture("evolution", &format!("services-evolution-{name}"));
        project::edit(&folder.join("tally.avsc"), "[", fields);
        Self(folder)
    }

    fn program(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    fn run(&self, arguments: &[&str]) -> Outcome {
        executables::run(&self.0, arguments)
    }

    fn apply(&self, cluster: &dyn Servers) {
        self.run(&["apply", "--yes", "--bootstrap-servers", &cluster.servers()]).expect_code(0);
    }

    fn plan(&self, cluster: &dyn Servers) -> String {
        self.run(&["plan", "--bootstrap-servers", &cluster.servers()]).expect_code(0).stdout
    }

    /// Runs an admin command of a service, which must succeed. Returns its output.
    #[track_caller]
    fn admin(&self, cluster: &dyn Servers, name: &str, arguments: &[&str]) -> String {
        let (code, output) = self.try_admin(cluster, name, arguments);
        assert_eq!(code, 0, "{output}");
        output
    }

    fn try_admin(&self, cluster: &dyn Servers, name: &str, arguments: &[&str]) -> (i32, String) {
        let (mut command, state) =
            (Command::new(self.program(name)), tempfile::tempdir().expect("a temporary directory can be created"));
        let state = ("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"));
        let mut process = Service::start_command(
            command.arg("admin").args(arguments),
            cluster,
            &[SHORT_SESSION[0], SHORT_SESSION[1], state],
        );
        // A migration reads and writes all the state.
        (process.wait_exit_within(300), process.final_output())
    }
}

/// The visitors of each page so far, and the generator of further visits.
struct Visits(BTreeMap<String, Vec<u32>>, Rng);

impl Visits {
    fn new() -> Self {
        Self(BTreeMap::new(), Rng::with_seed(number("TOPOLOGY_TEST_SEED", 7) as u64))
    }

    /// A few pages get thousands of visitors, and most are rarely visited, so that their state stays in an old schema.
    fn write(&mut self, cluster: &dyn Servers, count: usize) {
        let mut visit = || {
            let pages = if self.1.u8(..4) == 0 { 1000 } else { 4 };
            (format!("page-{}", self.1.u32(..pages)), self.1.u32(..5000))
        };
        let visits = (0..count).map(|_| visit()).collect();
        self.write_visits(cluster, visits);
    }

    /// Writes visits, each a page and a visitor.
    fn write_visits(&mut self, cluster: &dyn Servers, visits: Vec<(String, u32)>) {
        let producer: BaseProducer =
            admin::client(cluster, &[("partitioner", "murmur2"), ("enable.idempotence", "true")]);
        for (page, visitor) in visits {
            producer
                .send(BaseRecord::to("visits").key(&page).payload(&visitor.to_string()))
                .expect("the queue has room");
            self.0.entry(page).or_default().push(visitor);
        }
        producer.flush(Duration::from_mins(1)).expect("the records are written");
    }

    /// Kills one instance after another under load. `program` chooses the executable to start after each kill.
    fn write_with_kills(
        &mut self,
        cluster: &dyn Servers,
        fleet: &mut Fleet,
        kills: usize,
        program: impl Fn(usize) -> PathBuf,
    ) {
        self.write(cluster, 2000);
        admin::wait_caught_up(cluster, GROUP, "visits");
        for kill in 0..kills {
            fleet.deploy(&program(kill));
            let progress = || (0..4).map(|partition| admin::end_offset(cluster, "counts", partition)).sum::<i64>();
            let before = progress();
            self.write(cluster, 1000);
            poll::until("there are more results", 120, || {
                if progress() > before { Ok(()) } else { Err(fleet.output_tails()) }
            });
            fleet.kill(kill % fleet.count());
            if kill % 2 == 0 {
                admin::wait_caught_up(cluster, GROUP, "visits");
            }
        }
        self.write(cluster, 2000);
        self.expect_results(cluster, || fleet.output_tails());
    }

    /// Waits for the results of `tracker`.
    #[track_caller]
    fn expect_results(&self, cluster: &dyn Servers, log: impl Fn() -> String) {
        self.expect(cluster, ("counts", |all| Some(all.len())), &log);
        self.expect(cluster, ("visitors", |all| Some(BTreeSet::from_iter(all).len())), &log);
        self.expect(cluster, ("checks", checksum), &log);
    }

    #[track_caller]
    fn expect(&self, cluster: &dyn Servers, (topic, result): (&str, PageResult), log: impl Fn() -> String) {
        let row = |(page, all): (&String, &Vec<u32>)| {
            Some((page.clone().into_bytes(), (result(all)? as u64).to_be_bytes().to_vec()))
        };
        let expected: BTreeMap<_, _> = self.0.iter().filter_map(row).collect();
        poll::until(&format!("`{topic}` has the results of the batch computation"), 90, || {
            let found = BTreeMap::from_iter(admin::committed_pairs(cluster, topic));
            let wrong = expected.iter().filter(|(page, value)| found.get(*page) != Some(value)).count();
            if found == expected { Ok(()) } else { Err(format!("{wrong} rows differ\n{}", log())) }
        });
    }
}

/// Computes the result of a page from its visitors.
type PageResult = fn(&[u32]) -> Option<usize>;

/// The result of the stage `checks`, whose aggregation stores whole records.
fn checksum(visitors: &[u32]) -> Option<usize> {
    let sampled: Vec<usize> = visitors.iter().filter(|visitor| *visitor % 10 == 0).map(|one| *one as usize).collect();
    Some(sampled.iter().sum::<usize>() + sampled.iter().max()? + BTreeSet::from_iter(&sampled).len())
}

/// Instances of both versions take partitions from each other. `TOPOLOGY_TEST_KILLS` makes the run longer.
pub(crate) fn a_rolling_upgrade_converts_state_on_apache_kafka() {
    let ([old, new], kills) = (versions(), number("TOPOLOGY_TEST_KILLS", 6));
    let (kafka, mut visits) = (Kafka::shared_exclusively(SharedCluster::Single), Visits::new());
    old.apply(&kafka);
    let mut fleet = Fleet::start_program(&old.program("tracker"), 3, &kafka);
    visits.write(&kafka, 4000);
    visits.expect_results(&kafka, || fleet.output_tails());
    let plan = new.plan(&kafka);
    for stage in ["counts", "histories"] {
        assert!(
            plan.contains(&format!("Processor tracker will convert the state of stage {stage} to the new")),
            "{plan}"
        );
    }
    let required = Version::of("required", r#"[{"name": "label", "type": "string"}, "#);
    let plan = required.run(&["plan", "--bootstrap-servers", &kafka.servers()]).expect_code(1).stdout;
    assert!(
        plan.contains("Processor tracker cannot read the state of stage counts: `Tally` has changed incompatibly"),
        "{plan}"
    );
    let narrower = Version::of("narrower", "[");
    project::edit(&narrower.0.join("tally.avsc"), "long", "int");
    project::edit(
        &narrower.0.join("topology.yaml"),
        "one.total).sum::<i64>() + largest.total",
        "i64::from(one.total)).sum::<i64>()",
    );
    let plan = narrower.run(&["plan", "--bootstrap-servers", &kafka.servers()]).expect_code(1).stdout;
    assert!(plan.contains("cannot read the state of stage histories: `event.total` has another type"), "{plan}");

    // Every third start is a rollback, until the last instances are replaced.
    let version = |kill| if kill % 3 == 2 && kill + 3 < kills { old } else { new }.program("tracker");
    visits.write_with_kills(&kafka, &mut fleet, kills, version);
    (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
    let log = fleet.stop();
    assert!(log.contains("converting state that was written with another schema"), "{log}");
    assert!(log.contains("the state has fields that this version does not know"), "{log}");
    assert!(!log.contains("stopped standby replicas"), "{log}");
    assert!(!new.plan(&kafka).contains("the state of stage"));

    new.admin(&kafka, "tracker", &["replay"]);
    let compared = new.admin(&kafka, "tracker", &["replay", "--dry-run", "--format", "json"]);
    assert_eq!(compared.matches(r#""changed":0,"added":0,"removed":0"#).count(), 6, "{compared}");
}

/// This order arises when a release that records schemas starts on a changelog from a release that recorded none.
pub(crate) fn values_that_precede_their_schema_are_converted() {
    let ([old, new], [first, second], mut visits) = (versions(), [cluster(), cluster()], Visits::new());
    old.apply(&first);
    old.apply(&second);
    let fleet = Fleet::start_program(&old.program("tracker"), 1, &first);
    visits.write(&first, 3000);
    visits.expect_results(&first, || fleet.output_tails());
    fleet.stop();
    let copy = |topic: &str, is_chosen: &dyn Fn(&[u8]) -> bool| {
        let mut records = admin::committed_messages(&first, topic);
        records.retain(|record: &OwnedMessage| is_chosen(record.key().unwrap_or_default()));
        admin::copy(&second, &records, topic);
    };
    let is_state = |key: &[u8]| !key.starts_with(b"\xff\xfftopology-") || key.starts_with(b"\xff\xfftopology-item");
    for topic in [CHANGELOG, HISTORIES, "site-tracker-visitors-changelog", "counts", "visitors", "checks"] {
        copy(topic, &is_state);
    }

    assert!(new.plan(&second).contains("Processor tracker will not start"));
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let state = ("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"));
    let mut refused =
        Service::start_program(&new.program("tracker"), &second, &[SHORT_SESSION[0], SHORT_SESSION[1], state]);
    let (code, log) = (refused.wait_exit(), refused.final_output());
    assert!(code == 1 && log.contains("holds the state of another version of this flow"), "{code}: {log}");

    for topic in [CHANGELOG, HISTORIES] {
        copy(topic, &|key| key.starts_with(b"\xff\xfftopology-schema"));
    }
    let mut fleet = Fleet::start_program(&new.program("tracker"), 2, &second);
    (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
    for instance in 0..fleet.count() {
        visits.write(&second, 2000);
        visits.expect_results(&second, || fleet.output_tails());
        fleet.restart(instance);
    }
    (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
    let log = fleet.stop();
    assert!(log.contains("from a standby replica") && !log.contains("stopped standby replicas"), "{log}");
}

/// The first version that finds chunks of format 1 assumes its own schema for them, and records that schema.
pub(crate) fn chunks_without_a_fingerprint_have_the_initial_schema() {
    let ([old, new], [first, second], mut visits) = (versions(), [cluster(), cluster()], Visits::new());
    old.apply(&first);
    old.apply(&second);
    let fleet = Fleet::start_program(&old.program("tracker"), 1, &first);
    visits.write(&first, 4000);
    visits.expect_results(&first, || fleet.output_tails());
    fleet.stop();
    let mut chunks = 0;
    for topic in [CHANGELOG, HISTORIES, "site-tracker-visitors-changelog", "counts", "visitors", "checks"] {
        let records = admin::committed_messages(&first, topic).into_iter().filter_map(|record| {
            let is_element = record.key()?.starts_with(b"\xff\xfftopology-item");
            match record.payload() {
                Some([0, _, _, _, _, values @ ..]) if is_element => {
                    chunks += 1;
                    Some(record.clone().set_payload(Some(values.to_vec())))
                }
                _ => (is_element || !record.key()?.starts_with(b"\xff\xfftopology-")).then_some(record),
            }
        });
        admin::copy(&second, &records.collect::<Vec<_>>(), topic);
    }
    assert!(chunks > 0);
    for version in [old, new] {
        let fleet = Fleet::start_program(&version.program("tracker"), 2, &second);
        (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
        visits.write(&second, 1000);
        visits.expect_results(&second, || fleet.output_tails());
        let log = fleet.stop();
        assert!(!log.contains("stopped standby replicas"), "{log}");
    }
}

pub(crate) fn an_aggregate_continues_with_a_new_schema() {
    let ([old, new], cluster) = (versions(), cluster());
    old.apply(&cluster);
    let vote = |version: &Version, votes: &[(&str, i64)]| {
        let instance = Service::start_program(&version.program("ballot"), &cluster, &SHORT_SESSION);
        instance.wait_ready();
        for (key, vote) in votes {
            assert_eq!(instance.post(&format!("/commands?key={key}"), &(*vote).into()).0, 200);
        }
        instance.stop();
    };
    vote(old, &[("ada", 3), ("bob", 4)]);
    assert!(new.plan(&cluster).contains("Aggregate ballot will convert its state to the new schema"));
    vote(new, &[("ada", 5)]);
    poll::until("the second vote is added to the first", 60, || {
        let scores = admin::committed_pairs(&cluster, "scores");
        if scores.contains(&(b"ada".to_vec(), 8_i64.to_be_bytes().to_vec())) {
            Ok(())
        } else {
            Err(format!("{scores:?}"))
        }
    });
    assert!(new.admin(&cluster, "ballot", &["verify"]).contains("all 2 aggregates matches their 3 events"));
    new.admin(&cluster, "ballot", &["rebuild"]);
    assert!(old.plan(&cluster).contains("Aggregate ballot will convert its state"));
}

fn cluster() -> broker::Cluster {
    admin::cluster_with(&[("group.min.session.timeout.ms", "1000")])
}
