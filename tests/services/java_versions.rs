//! Runs one JAR of `tests/fixtures/java-versions` with the libraries that different applications select.
//!
//! Each selection is a POM in `tests/peers/java`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use broker::{Cluster, Listener, Protocol};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::json;
use topology_tests::registry::Registry;
use topology_tests::{binary, jars, poll, project};

use crate::process::Service;
use crate::{admin, executables};

const GROUP: &str = "shop-shipping";
const TIMEOUT: Duration = Duration::from_mins(1);
const REGISTRY_URL: &str = "TOPOLOGY_SCHEMA_REGISTRY_URL";

/// The runtime's own tests, except those that need the mock clients of Kafka 4 or a directory of classes.
const UNIT_TESTS: [&str; 8] =
    ["Connection", "FetchWait", "Harness", "KeyVersion", "Tls", "codec/Avro", "codec/BoundClass", "codec/Json"];

/// An application with the library on its class path, and a cluster to which the manifest is applied.
struct Application {
    /// The directory of `java` and `javac`; empty for those on the `PATH`.
    jdk: PathBuf,
    project: PathBuf,
    libraries: PathBuf,
    class_path: String,
    /// The working directory, which has the application's classes.
    folder: tempfile::TempDir,
    registry: Registry,
    cluster: Cluster,
}

pub(crate) fn the_oldest_libraries_work() {
    let jdk = std::env::var_os("TOPOLOGY_TEST_OLDEST_JAVA").expect("`cargo xtask test` installs it").into();
    let application = Application { jdk, ..Application::with("oldest") };
    application.pass_junit_tests(&test_libraries());
    application.consume_as_a_static_member();
}

pub(crate) fn the_newest_libraries_work() {
    let application = Application::with("newest");
    application.pass_junit_tests(&application.libraries);
    application.consume_as_a_static_member();
}

pub(crate) fn spring_boot_3_consumes_and_produces() {
    Application::with("spring-boot-3").run_spring_boot();
}

pub(crate) fn spring_boot_4_consumes_and_produces() {
    Application::with("spring-boot-4").run_spring_boot();
}

pub(crate) fn fixture() -> PathBuf {
    let name = "services-java-versions";
    project::once(name, || executables::build(project::fixture("java-versions", name), &[]))
}

impl Application {
    fn with(selection: &str) -> Self {
        let project = fixture();
        let libraries = jars::fetch(&format!("tests/peers/java/{selection}/pom.xml"), &format!("java-{selection}"));
        let mut class_path = vec![PathBuf::from("."), libraries.join("*")];
        class_path.extend(files(&project.join("services/shipping/target/lib"), &["shop-topology", "jspecify"]));
        class_path.extend(files(&test_libraries(), &["junit", "open", "apiguardian"]));
        let class_path = class_path.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(":");

        let builder = Cluster::builder().brokers(1).config("group.initial.rebalance.delay.ms", "0");
        let builder =
            builder.listener(Listener::new(Protocol::Plaintext)).listener(Listener::new(Protocol::SaslPlaintext));
        let cluster = builder.user("alice", "secret").start().expect("the cluster starts");
        let servers = cluster.bootstrap_servers();
        let registry = Registry::start(&servers);
        let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str()), (REGISTRY_URL, registry.url.as_str())];
        binary::run_with(&project, &["apply", "--yes"], &variables).expect_code(0);
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        Self { jdk: PathBuf::new(), project, libraries, class_path, folder, registry, cluster }
    }

    fn source(&self, class: &str) -> PathBuf {
        self.project.join(format!("sources/{class}.java"))
    }

    /// `java` or `javac`.
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(self.jdk.join(program));
        command.args(["-cp", &self.class_path]).current_dir(self.folder.path());
        command.env("JAVA_TOOL_OPTIONS", project::JVM_OPTIONS);
        command
    }

    fn compile(&self, sources: &[PathBuf]) {
        let options = ["-proc:none", "-encoding", "UTF-8", "-d", "."];
        run(self.command("javac").args(options).arg(self.source("Shipping")).args(sources));
    }

    fn start(&self, arguments: &[&str], variables: &[(&str, &str)]) -> Service {
        let variables = [variables, &[(REGISTRY_URL, self.registry.url.as_str())]].concat();
        Service::start_command(self.command("java").args(arguments), &self.cluster, &variables)
    }

    /// Generates the application's own classes, with the protoc in `tools` and with both usual string types of Avro.
    fn pass_junit_tests(&self, tools: &Path) {
        let schemas = self.project.join("schemas");
        let protoc = files(tools, &["protoc-"]).remove(0);
        fs::set_permissions(&protoc, fs::Permissions::from_mode(0o755)).expect("the file is ours");
        let well_known = files(tools, &["protobuf-java-"]);
        run(Command::new("jar").arg("xf").args(well_known).arg("google").current_dir(&self.folder));
        fs::create_dir(self.folder.path().join("own")).expect("the directory is writable");
        let options = ["--java_out=own", "parcel.proto", "-I.", "-I"];
        run(Command::new(protoc).args(options).arg(&schemas).current_dir(&self.folder));

        let older =
            json!({ "type": "record", "name": "com.acme.Order", "fields": [{ "name": "id", "type": "string" }] });
        let older = self.registry.register("older-value", &older.to_string()).to_string();
        let unit_tests = binary::repository().join("languages/java/src/test/java/topology/runtime");
        for strings in ["CharSequence", "String"] {
            let inputs = [self.source("CompileSchema"), schemas.join("order.avsc")];
            run(self.command("java").args(inputs).args(["own", strings]));
            let mut sources = files(&self.folder.path().join("own/com/acme"), &[""]);
            sources.push(self.source("ExistingClassesTest"));
            sources.extend(UNIT_TESTS.map(|name| unit_tests.join(format!("{name}Test.java"))));
            self.compile(&sources);
            let launcher = "org.junit.platform.console.ConsoleLauncher";
            let arguments = [launcher, "execute", "--scan-classpath", "--fail-if-no-tests", "--disable-ansi-colors"];
            let mut junit = self.start(&arguments, &[("OLDER_SCHEMA_ID", &older)]);
            assert_eq!(junit.wait_exit_within(300), 0, "{strings}: {}", junit.output());
        }
    }

    /// The service logs in, commits the offset after the last marker, and is still in its group when it has stopped.
    fn consume_as_a_static_member(&self) {
        let listener = self.cluster.bootstrap_servers_of("SASL_PLAINTEXT");
        let variables = [
            ("TOPOLOGY_BOOTSTRAP_SERVERS", listener.as_str()),
            ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext"),
            ("TOPOLOGY_SASL_MECHANISM", "SCRAM-SHA-512"),
            ("TOPOLOGY_SASL_USERNAME", "alice"),
            ("TOPOLOGY_SASL_PASSWORD", "secret"),
            ("TOPOLOGY_REJOIN_WITHIN", "5m"),
        ];
        let service = self.start(&["com.acme.Shipping"], &variables);
        let producer: BaseProducer = admin::client(&self.cluster, &[("transactional.id", "jobs")]);
        producer.init_transactions(TIMEOUT).expect("the cluster responds");
        for (job, end) in [("committed", 2), ("aborted", 4)] {
            producer.begin_transaction().expect("no transaction is open");
            producer.send(BaseRecord::<str, str>::to("jobs").payload(job)).expect("the queue has room");
            producer.flush(TIMEOUT).expect("the record is written");
            let ended = if job == "aborted" {
                producer.abort_transaction(TIMEOUT)
            } else {
                producer.commit_transaction(TIMEOUT)
            };
            ended.expect("the cluster responds");
            poll::until(&format!("offset {end} is committed"), 120, || {
                let offset = admin::committed_offset(&self.cluster, GROUP, "jobs", 0);
                if offset == Some(end) { Ok(()) } else { Err(format!("{offset:?}\n{}", service.output())) }
            });
        }
        let output = service.stop();
        assert!(output.contains("job committed") && !output.contains("job aborted"), "{output}");
        let client: BaseConsumer = admin::client(&self.cluster, &[]);
        let listed = client.fetch_group_list(Some(GROUP), TIMEOUT).expect("the cluster responds");
        assert_eq!(listed.groups()[0].state(), "Stable");
    }

    fn run_spring_boot(&self) {
        self.compile(&[self.source("Application")]);
        let servers = self.cluster.bootstrap_servers();
        let application = self.start(&["com.acme.Application"], &[("SPRING_KAFKA_BOOTSTRAP_SERVERS", &servers)]);
        application.wait_for("parcel p-1 of the producer", 1);
        application.wait_for("parcel p-1 of the template", 1);
        admin::wait_caught_up(&self.cluster, GROUP, "orders");
    }
}

/// The directory with the test framework and the oldest protoc.
fn test_libraries() -> PathBuf {
    jars::fetch_scope("languages/java/pom.xml", "java-runtime-libraries", "test")
}

/// The files of a directory whose names have one of these prefixes.
fn files(folder: &Path, prefixes: &[&str]) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the directory exists").flatten();
    let has_prefix = |name: &str| prefixes.iter().any(|prefix| name.starts_with(prefix));
    entries.filter(|entry| has_prefix(&entry.file_name().to_string_lossy())).map(|entry| entry.path()).collect()
}

#[track_caller]
fn run(command: &mut Command) {
    let output = command.output().expect("the program starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
