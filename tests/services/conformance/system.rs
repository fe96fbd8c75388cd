//! The fixture's topology on a cluster, and the steps that scenarios share.

use std::fmt::Debug;
use std::fs;
use std::time::{Duration, Instant};

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::TopicPartitionList;
use rustix::process::Signal;
use tempfile::TempDir;
use topology_tests::binary::assert_contains;
use topology_tests::registry::{self, Registry};
use topology_tests::{binary, poll, project};

use super::subject::{self, Form, Subject};
use crate::admin::{self, Servers};
use crate::process::Service;

pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const DEAD_LETTERS: &str = "contract-worker-dead-letters";

/// The applied topology with a registry of its own, and the one consumer that a scenario runs.
pub(super) struct System {
    pub(super) subject: Subject,
    pub(super) command: String,
    pub(super) registry: Registry,
    pub(super) group: String,
    consumer: &'static str,
    servers: String,
    folder: TempDir,
    offsets: BaseConsumer,
}

/// The consumer and the producer, in one process or in two.
pub(super) struct Services {
    pub(super) consumer: Service,
    producer: Option<Service>,
}

impl Servers for System {
    fn servers(&self) -> String {
        self.servers.clone()
    }
}

impl System {
    pub(super) fn on(cluster: &dyn Servers, subject: Subject, consumer: &'static str) -> Self {
        Self::with_command(cluster, subject, consumer, subject.command())
    }

    pub(super) fn with_command(
        cluster: &dyn Servers,
        subject: Subject,
        consumer: &'static str,
        command: String,
    ) -> Self {
        let servers = cluster.servers();
        let registry = Registry::spawn(&servers, &["--topic", &format!("_schemas_{}", fastrand::u64(..))]);
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        project::copy(&subject::fixture(), folder.path());
        let group = format!("contract-{consumer}");
        let offsets = admin::client(cluster, &[("reconnect.backoff.max.ms", "200"), ("group.id", group.as_str())]);
        registry.wait_ready();
        let system = Self { subject, command, registry, group, consumer, servers, folder, offsets };
        system.run("apply --yes");
        system
    }

    /// Runs the CLI, and returns its standard output.
    #[track_caller]
    pub(super) fn run(&self, line: &str) -> String {
        let arguments: Vec<&str> = line.split(' ').collect();
        let variables = [
            ("TOPOLOGY_BOOTSTRAP_SERVERS", self.servers.as_str()),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", self.registry.url.as_str()),
        ];
        binary::run_with(self.folder.path(), &arguments, &variables).expect_code(0).stdout
    }

    /// The variables with which the subject runs the consumer.
    pub(super) fn environment(&self) -> [(&'static str, &str); 5] {
        [
            ("SUBJECT_SERVICE", self.consumer),
            ("SUBJECT_FORM", self.subject.form.name()),
            ("SUBJECT_DIR", self.folder.path().to_str().expect("the path is UTF-8")),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", self.registry.url.as_str()),
            ("TOPOLOGY_HTTP_LISTEN", "127.0.0.1:0"),
        ]
    }

    /// Starts the process of the consumer.
    pub(super) fn start(&self, variables: &[(&str, &str)]) -> Service {
        Service::start_shell(&self.command, self, &[&self.environment()[..], variables].concat())
    }

    /// Starts the process of the producer.
    pub(super) fn start_producer(&self, variables: &[(&str, &str)]) -> Service {
        match self.subject.form {
            Form::Standalone => self.start(&[variables, &[("SUBJECT_SERVICE", "source")]].concat()),
            Form::Embedded => self.start(variables),
        }
    }

    pub(super) fn start_both(&self, variables: &[(&str, &str)]) -> Services {
        let producer = (self.subject.form == Form::Standalone).then(|| self.start_producer(variables));
        Services { consumer: self.start(variables), producer }
    }

    /// Creates or replaces a file in the subject's directory at once, and returns its path.
    pub(super) fn put(&self, name: &str, content: &str) -> String {
        let file = self.folder.path().join(name);
        let partial = file.with_extension("partial");
        fs::write(&partial, content).and_then(|()| fs::rename(&partial, &file)).expect("the directory is writable");
        file.display().to_string()
    }

    /// Writes keys and values, each with the header `trace`.
    pub(super) fn write(&self, topic: &str, partition: i32, records: &[(&str, impl AsRef<[u8]>)]) {
        let writer: BaseProducer = admin::client(self, &[("linger.ms", "50"), ("max.in.flight", "1")]);
        for (key, value) in records {
            let headers = OwnedHeaders::new().insert(Header { key: "trace", value: Some(&[0xff_u8][..]) });
            let record = BaseRecord::<str, [u8]>::to(topic).partition(partition).headers(headers);
            writer.send(record.key(*key).payload(value.as_ref())).expect("the queue has room");
        }
        writer.flush(TIMEOUT).expect("the records are written");
    }

    pub(super) fn write_jobs(&self, partition: i32, jobs: &[impl AsRef<[u8]>]) {
        let records: Vec<(&str, &[u8])> = jobs.iter().map(|job| ("key", job.as_ref())).collect();
        self.write("jobs", partition, &records);
    }

    pub(super) fn results(&self) -> Vec<String> {
        admin::committed_values(self, "results")
    }

    /// The group's offset and its metadata. The offset is 0 if there is none.
    pub(super) fn committed(&self, topic: &str, partition: i32) -> (i64, String) {
        poll::until("the cluster responds", 60, || {
            let mut request = TopicPartitionList::new();
            request.add_partition(topic, partition);
            let response = self.offsets.committed_offsets(request, TIMEOUT).map_err(|error| error.to_string())?;
            let found = response.find_partition(topic, partition).expect("the response has the partition");
            Ok((found.offset().to_raw().unwrap_or(0).max(0), found.metadata().to_owned()))
        })
    }

    /// Waits until the group has this offset in a partition of `jobs`.
    #[track_caller]
    pub(super) fn wait_committed(&self, service: &Service, partition: i32, offset: i64) {
        let what = format!("the committed offset of jobs[{partition}]");
        wait_equal(service, &what, &offset, || self.committed("jobs", partition).0);
    }

    /// Asserts that a service stops with an error that has all these texts.
    ///
    /// A stand-alone service exits with 1. An embedded one logs the error and fails the probes while its host keeps
    /// running, and reports it again when it is closed.
    #[track_caller]
    pub(super) fn expect_failure(&self, mut service: Service, texts: &[&str]) {
        if self.subject.form == Form::Embedded {
            for text in texts {
                service.wait_for(text, 1);
            }
            wait_equal(&service, "the status of the probes", &[503, 503], || statuses(&service));
            assert_contains(&service.get("/health").expect("the host responds"), &texts[..1]);
            service.signal(Signal::TERM);
        }
        assert_eq!(service.wait_exit(), 1, "{}", service.output());
        assert_contains(&service.output(), texts);
    }
}

impl Services {
    pub(super) fn producer(&self) -> &Service {
        self.producer.as_ref().unwrap_or(&self.consumer)
    }

    pub(super) fn each(&self) -> impl Iterator<Item = &Service> {
        std::iter::once(&self.consumer).chain(&self.producer)
    }

    /// Shuts both down, and returns their output.
    #[track_caller]
    pub(super) fn stop(self) -> String {
        std::iter::once(self.consumer).chain(self.producer).map(Service::stop).collect()
    }
}

/// `PREFIX-0`, `PREFIX-1` and so on.
pub(super) fn numbered(prefix: &str, count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{prefix}-{number}")).collect()
}

/// Makes the Produce requests of all clients fail with this error, until the faults are lifted.
pub(super) fn refuse_writes(cluster: &Cluster, error: &str) {
    let fault = RequestFault::api("Produce", FaultEffect::Fail { error: error.to_owned() });
    cluster.inject(Fault::Requests(fault)).expect("a fault can be injected");
}

#[track_caller]
pub(super) fn wait_equal<T: PartialEq + Debug>(service: &Service, what: &str, expected: &T, probe: impl Fn() -> T) {
    poll::until(&format!("{what} is {expected:?}"), 60, || {
        let found = probe();
        if found == *expected { Ok(()) } else { Err(format!("{found:?}\n{}", service.output())) }
    });
}

/// Repeats assertions for some time, to show that something does not happen.
pub(super) fn throughout(time: Duration, mut check: impl FnMut()) {
    let start = Instant::now();
    poll::until("the time has passed", time.as_secs() + 60, || {
        check();
        if start.elapsed() >= time { Ok(()) } else { Err(String::new()) }
    });
}

#[track_caller]
pub(super) fn wait_ready(service: &Service) {
    service.wait_ready();
    wait_equal(service, "the status of the probes", &[200, 200], || statuses(service));
}

/// Waits until a service is alive but not ready, and has this text in a reason.
#[track_caller]
pub(super) fn wait_unready(service: &Service, reason: &str) {
    let what = format!("the service is not ready because of {reason:?}");
    service.ready_until(&what, |ready| ready["ready"] == false && ready["reasons"].to_string().contains(reason));
    wait_equal(service, "the status of the probes", &[200, 503], || statuses(service));
}

/// The status codes of `/health` and `/ready`; 0 without a response.
pub(super) fn statuses(service: &Service) -> [u16; 2] {
    ["health", "ready"].map(|path| {
        let url = service.address().map(|address| format!("http://{address}/{path}"));
        url.and_then(|url| registry::request("GET", &url, None)).map_or(0, |(status, _)| status)
    })
}
