//! Operators and tools cannot tell a Python or Java service from a Rust one.

use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, Instant};

use rdkafka::message::{Headers as _, Message as _, OwnedMessage};
use rustix::process::Signal;
use serde_json::{Value, json};
use topology_tests::binary::assert_contains;
use topology_tests::{poll, registry};

use super::versions::{bytes, profile};
use super::{LANGUAGES, Raw, System, group, header};
use crate::admin;
use crate::process::Service;

/// Longer than a service looks up a schema id that the registry does not know.
const OUTAGE: Duration = Duration::from_secs(7);

/// The metrics of aggregates, outboxes and processors, which every Rust service exports.
const RUST_ONLY_METRICS: [&str; 3] =
    ["topology_commands_refused_total", "topology_outbox_seconds", "topology_purges_failed_total"];

/// A copier in each language, in the order of [`LANGUAGES`].
struct Copiers {
    services: [Service; 3],
    system: System,
}

pub(crate) fn failures_look_the_same_in_every_language() {
    let (cluster, folder) = (admin::cluster(), tempfile::tempdir().expect("a temporary directory can be created"));
    let (mut system, gate) = (System::on(&cluster), folder.path().join("open"));
    let environment =
        [("TOPOLOGY_SETTING_GATE", gate.to_str().expect("the path is UTF-8")), ("TOPOLOGY_STUCK_AFTER", "1s")];
    system.registry.process.kill();
    let mut copiers =
        Copiers { services: LANGUAGES.map(|language| system.start(language, "copier", &environment)), system };
    copiers.wait_unready("registry");
    copiers.system.registry.restart();
    copiers.wait_ready();

    copiers.write_jobs(&["first", "reject", "throw", "second"]);
    copiers.wait_committed("jobs", Some(4));
    copiers.compare_dead_letters();
    copiers.compare_metrics();

    copiers.write_jobs(&["hang", "third"]);
    copiers.expect_stuck(4);
    fs::write(&gate, "").expect("the directory is writable");
    copiers.wait_committed("jobs", Some(6));
    copiers.wait_ready();
    copiers.replay_dead_letters();
    copiers.outlast_the_registry();

    // A shutdown does not wait for a handler forever, and does not commit its record.
    fs::remove_file(&gate).expect("the directory is writable");
    copiers.write_jobs(&["hang"]);
    copiers.expect_stuck(6);
    let signalled = Instant::now();
    copiers.services.iter().for_each(|service| service.signal(Signal::TERM));
    for service in &mut copiers.services {
        assert_eq!(service.wait_exit(), 0, "{}", service.output());
    }
    assert!(signalled.elapsed() < Duration::from_secs(30), "{:?}", signalled.elapsed());
    copiers.wait_committed("jobs", Some(6));
    refuse_to_start(&copiers.system);
}

/// Runs the Python and Java copiers with these variables on a secured listener, and then with a wrong password.
#[cfg(feature = "tls")]
pub(crate) fn assert_logins_work(cluster: &dyn admin::Servers, listener: &str, login: &[(&str, &str)]) {
    let system = System::on(cluster);
    admin::write(&system, "jobs", 0, &["secured"]);
    let start = |language, password: &[(&str, &str)]| {
        system.start(language, "copier", &[login, password, &[("TOPOLOGY_BOOTSTRAP_SERVERS", listener)]].concat())
    };
    for (language, copier) in ["python", "java"].map(|language| (language, start(language, &[]))) {
        copier.ready_until("the job is copied", |_| system.copied_jobs(language) == ["secured"]);
        copier.stop();
    }
    for intruder in ["python", "java"].map(|language| start(language, &[("TOPOLOGY_SASL_PASSWORD", "guessed")])) {
        intruder.ready_until("the failed login is reported", |ready| {
            ready["ready"] == false && ready["last_error"].to_string().to_lowercase().contains("authentication failed")
        });
        let output = intruder.stop();
        assert!(!output.contains("guessed"), "{output}");
    }
}

/// A misspelt variable, and a schema that is not registered, stop a service with code 1 and the remedy.
fn refuse_to_start(system: &System) {
    system.registry.send("DELETE", "/subjects/samples-value", None);
    let cases: [(&[(&str, &str)], &str); 2] =
        [(&[("TOPOLOGY_LOGS", "info")], "did you mean `TOPOLOGY_LOG`?"), (&[], "topology apply")];
    for (environment, remedy) in cases {
        for mut writer in LANGUAGES.map(|language| system.start(language, "writer", environment)) {
            assert_eq!(writer.wait_exit(), 1, "{}", writer.output());
            assert_contains(&writer.output(), &[remedy]);
        }
    }
    assert_eq!(system.registry.send("GET", "/subjects", None).to_string().matches("\"samples-value\"").count(), 0);
}

impl Copiers {
    fn each(&self) -> impl Iterator<Item = (&'static str, &Service)> {
        LANGUAGES.into_iter().zip(&self.services)
    }

    fn write_jobs(&self, jobs: &[&str]) {
        let record = |job: &&str| Raw { topic: "jobs", key: Some("key".into()), value: Some((*job).into()) };
        self.system.write(&jobs.iter().map(record).collect::<Vec<_>>());
    }

    /// Asserts that something is equal in all languages, and returns it.
    #[track_caller]
    fn same<T: PartialEq + std::fmt::Debug>(&self, of: impl Fn(&str, &Service) -> T) -> T {
        let expected = of(LANGUAGES[0], &self.services[0]);
        for (language, service) in self.each().skip(1) {
            assert_eq!(of(language, service), expected, "{language} differs from Rust:\n{}", service.output());
        }
        expected
    }

    #[track_caller]
    fn wait_ready(&self) {
        self.services.iter().for_each(Service::wait_ready);
        assert_eq!(self.same(|_, service| statuses(service)), [200, 200]);
    }

    #[track_caller]
    fn wait_unready(&self, reason: &str) {
        for (language, service) in self.each() {
            let what = format!("{language} is not ready because of {reason:?}");
            service
                .ready_until(&what, |ready| ready["ready"] == false && ready["reasons"].to_string().contains(reason));
        }
        assert_eq!(self.same(|_, service| statuses(service)), [200, 503]);
    }

    /// Waits until each group has this offset in partition 0.
    #[track_caller]
    fn wait_committed(&self, topic: &str, offset: Option<i64>) {
        for (language, service) in self.each() {
            poll::until(&format!("{language} commits {offset:?} of `{topic}`"), 60, || {
                let committed = admin::committed_offset(&self.system, &group(language), topic, 0);
                let committed = committed.filter(|offset| *offset > 0);
                if committed == offset { Ok(()) } else { Err(format!("{committed:?}\n{}", service.output())) }
            });
        }
    }

    fn compare_dead_letters(&self) {
        let letters = self.same(|language, _| {
            let mut letters: Vec<_> =
                self.system.dead_letters(language).iter().map(|letter| describe(letter, language)).collect();
            letters.sort();
            letters
        });
        assert_eq!(letters.len(), 2, "{letters:?}");
        let listed = self.same(|language, _| {
            let mut letters = self.system.json(&["dlq", "list", &format!("{language}-copier")]);
            letters.sort_by_key(|letter| letter["offset"].as_u64());
            // The error of an exception may also name its class.
            for (letter, error) in letters.iter().zip(["not this job", "the gate is closed"]) {
                assert_contains(&letter["error"].to_string(), &[error]);
            }
            letters.iter().map(|letter| json!([letter["offset"], letter["kind"], letter["tries"]])).collect::<Value>()
        });
        assert_eq!(listed, json!([[1, "rejected", 1], [2, "failed", 3]]));
        assert_eq!(self.same(|language, _| self.system.copied_jobs(language)), ["first", "second"]);
    }

    fn compare_metrics(&self) {
        let is_exact = |line: &str| line.starts_with("topology_records_") || line.starts_with("topology_service_");
        let samples = |language: &str, service: &Service| -> BTreeSet<String> {
            let metrics = service.get("/metrics").unwrap_or_default().replace(&format!("{language}-copier"), "copier");
            let samples = metrics
                .lines()
                .filter(|line| !line.starts_with('#') && !RUST_ONLY_METRICS.iter().any(|name| line.starts_with(name)));
            samples
                .filter_map(|line| if is_exact(line) { Some(line) } else { Some(line.rsplit_once(' ')?.0) })
                .map(str::to_owned)
                .collect()
        };
        for (language, service) in self.each().skip(1) {
            poll::until(&format!("{language} has the metrics of Rust"), 90, || {
                let (expected, found) = (samples(LANGUAGES[0], &self.services[0]), samples(language, service));
                let (missing, extra) = (&expected - &found, &found - &expected);
                let is_equal = expected == found && found.contains("topology_records_dead_total{topic=\"jobs\"} 2");
                if is_equal { Ok(()) } else { Err(format!("missing: {missing:#?}, unexpected: {extra:#?}")) }
            });
        }
    }

    /// Waits until the job at this offset is reported as stuck, and asserts that it is not committed.
    fn expect_stuck(&self, offset: i64) {
        self.wait_unready(&format!("the record at jobs[0] offset {offset} has been in flight for "));
        let (_, stuck) = self.same(|_, service| {
            let mut ready = service.ready_until("the handler is stuck", |ready| ready["stuck"][0].is_object());
            assert!(ready["stuck"][0]["seconds"].take().is_u64(), "{ready}");
            let fields: BTreeSet<String> =
                ready.as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect();
            (fields, ready["stuck"].take())
        });
        assert_eq!(stuck, json!([{ "topic": "jobs", "partition": 0, "offset": offset, "seconds": null }]));
        self.wait_committed("jobs", Some(offset));
    }

    fn replay_dead_letters(&self) {
        for (language, service) in self.each() {
            self.system.run(&["dlq", "replay", &format!("{language}-copier"), "--kind", "failed"]);
            service.ready_until("the dead letter is handled", |_| self.system.copied_jobs(language).len() >= 5);
        }
        // A copy inherits the headers and the timestamp of the original record, and none of the dead letter's headers.
        let copies = self.same(|language, _| {
            let copies = admin::committed_messages(&self.system, "jobs-copies");
            let copies = copies.iter().filter(|copy| header(copy, "copier") == language);
            copies
                .map(|copy| (describe(copy, language), copy.timestamp().to_millis()))
                .map(|(text, time)| format!("{text} {time:?}"))
                .collect::<BTreeSet<_>>()
        });
        assert_eq!(copies.len(), 5, "{copies:#?}");
    }

    /// A record whose schema cannot be fetched waits, and is neither committed nor dead-lettered.
    fn outlast_the_registry(&mut self) {
        let record = profile(&self.system, "older", &json!([{ "name": "name", "type": "string" }]), &bytes("Ada"));
        self.system.registry.process.kill();
        self.system.write(&[record]);
        let written = Instant::now();
        self.wait_unready("registry");
        while written.elapsed() < OUTAGE {
            self.wait_committed("profiles", None);
            std::thread::sleep(Duration::from_secs(1));
        }
        self.system.registry.restart();
        self.wait_committed("profiles", Some(1));
        self.wait_ready();
        assert_eq!(admin::committed_messages(&self.system, "profiles-copies").len(), LANGUAGES.len());
        assert_eq!(self.same(|language, _| self.system.dead_letters(language).len()), 2);
    }
}

/// The status codes of `/health` and `/ready`.
fn statuses(service: &Service) -> [u16; 2] {
    let address = service.address().expect("the service listens");
    ["health", "ready"].map(|path| {
        registry::request("GET", &format!("http://{address}/{path}"), None).expect("the service responds").0
    })
}

/// The key, value and headers of a record, without what depends on the language or the clock.
fn describe(record: &OwnedMessage, language: &str) -> String {
    let show = |bytes: Option<&[u8]>| bytes.map(|bytes| bytes.escape_ascii().to_string().replace(language, "*"));
    let headers = record.headers().into_iter().flat_map(|headers| headers.iter()).map(|header| match header.key {
        "topology-error" => (header.key, None),
        "topology-failed-at" => (header.key, show(header.value).map(|time| time.replace(char::is_numeric, "0"))),
        name => (name, show(header.value)),
    });
    format!("{:?} {:?} {:?}", show(record.key()), show(record.payload()), headers.collect::<Vec<_>>())
}
