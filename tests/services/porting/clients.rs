//! Installs and starts the programs of `tests/peers/neighbours`, and implements the one on `rdkafka`.

use std::ffi::OsString;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;

use rdkafka::consumer::{Consumer as _, StreamConsumer};
use rdkafka::message::BorrowedMessage;
use rdkafka::producer::{FutureProducer, FutureRecord};
use rdkafka::{ClientConfig, Message as _};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};
use topology_tests::binary::repository;
use topology_tests::{jars, project};

use crate::admin::Servers;
use crate::process::{ROLE, Service};

/// The source of the Protobuf schema. Its names are not qualified, and its fields are not in the order of their numbers.
pub(super) const ORDER: &str = r#"syntax = "proto3";
package shop;
import "google/protobuf/timestamp.proto";
option java_package = "acme";
option java_multiple_files = true;

// An order, or its invoice.
message Order {
  string note = 2;
  int64 id = 1;
  State state = 3;
  map<string, Line> lines = 4;
  google.protobuf.Timestamp placed = 5;
  message Line { int32 count = 1; }
}
enum State { OPEN = 0; }
"#;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Client {
    ConfluentJson,
    ConfluentProtobuf,
    Aiokafka,
    KafkaJs,
    Spring,
    Rdkafka,
    FranzGo,
}

/// A client with its compiled files.
pub(super) struct Installed {
    client: Client,
    folder: TempDir,
}

impl Installed {
    pub(super) fn new(client: Client) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory");
        match client {
            Client::ConfluentProtobuf => return Self::with_schema(ORDER),
            Client::Spring => {
                let mut javac = Command::new("javac");
                javac.args(["-cp", &spring_libraries(), "-d"]).arg(folder.path());
                succeed(javac.arg(peer("SpringApplication.java")));
            }
            Client::FranzGo => {
                succeed(Command::new("go").arg("vet").current_dir(peer("franz")));
                succeed(Command::new("go").args(["build", "-o"]).arg(folder.path()).current_dir(peer("franz")));
            }
            Client::ConfluentJson | Client::Aiokafka | Client::KafkaJs | Client::Rdkafka => {}
        }
        Self { client, folder }
    }

    /// confluent-kafka, with the module that `protoc` generates from `source`.
    pub(super) fn with_schema(source: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory");
        fs::write(folder.path().join("order.proto"), source).expect("the directory is writable");
        succeed(
            python().args(["-m", "grpc_tools.protoc", "-I.", "--python_out=.", "order.proto"]).current_dir(&folder),
        );
        Self { client: Client::ConfluentProtobuf, folder }
    }

    pub(super) fn start(&self, role: &str, cluster: &dyn Servers, variables: &[(&str, &str)]) -> Service {
        let folder = self.folder.path();
        let (program, arguments): (OsString, Vec<OsString>) = match self.client {
            Client::ConfluentJson | Client::ConfluentProtobuf => {
                (variable("PYTHON"), vec![peer("confluent.py").into()])
            }
            Client::Aiokafka => (variable("PYTHON"), vec![peer("asynchronous.py").into()]),
            Client::KafkaJs => ("node".into(), vec![peer("kafkajs.cjs").into()]),
            Client::FranzGo => (folder.join("franz").into(), Vec::new()),
            Client::Rdkafka => (std::env::current_exe().expect("this binary has a path").into(), Vec::new()),
            Client::Spring => {
                let path = format!("{}:{}", folder.display(), spring_libraries());
                let arguments = project::JVM_OPTIONS.split(' ').chain(["-cp", &path, "acme.SpringApplication"]);
                ("java".into(), arguments.map(OsString::from).collect())
            }
        };
        let mut command = Command::new(program);
        command.args(arguments).arg(role).env("PYTHONPATH", folder);
        command.env("NODE_PATH", PathBuf::from(variable("NODE")).join("node_modules"));
        Service::start_command(&mut command, cluster, &[variables, &[(ROLE, "rdkafka")]].concat())
    }
}

pub(super) fn python() -> Command {
    Command::new(variable("PYTHON"))
}

fn variable(name: &str) -> OsString {
    std::env::var_os(format!("TOPOLOGY_TEST_{name}")).expect("`cargo xtask test` sets the variable")
}

fn peer(name: &str) -> PathBuf {
    repository().join("tests/peers/neighbours").join(name)
}

fn spring_libraries() -> String {
    format!("{}/*", jars::fetch("tests/peers/java/spring-boot-3/pom.xml", "spring-kafka-libraries").display())
}

fn succeed(command: &mut Command) {
    let output = command.output().expect("the program starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// The program on `rdkafka` with its defaults.
#[tokio::main(flavor = "current_thread")]
pub(crate) async fn rdkafka() -> ExitCode {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", std::env::var("TOPOLOGY_BOOTSTRAP_SERVERS").expect("the test sets it"));
    let producer: FutureProducer = config.create().expect("the settings are valid");
    let send = async |topic: &str, key: &[u8], id: u64| {
        let value = json!({ "id": id, "note": "n".repeat(500) }).to_string();
        producer.send(FutureRecord::to(topic).key(key).payload(&value), None).await.expect("the record is written");
    };
    match std::env::args().nth(1).as_deref() {
        Some("produce") => {
            let mut pace = tokio::time::interval(Duration::from_millis(20));
            for id in 1..u64::MAX {
                pace.tick().await;
                send("orders", format!("key-{}", id % 40).as_bytes(), id).await;
                println!("sent {id}");
            }
        }
        Some("relay") => {
            let relay =
                async |record: &BorrowedMessage<'_>, id| send("invoices", record.key().unwrap_or_default(), id).await;
            consume(config, ("orders", "billing"), relay).await;
        }
        _ => {
            let print = async |record: &BorrowedMessage<'_>, id| {
                println!(
                    "read {id} {} {}",
                    String::from_utf8_lossy(record.key().unwrap_or_default()),
                    record.partition()
                );
            };
            consume(config, ("invoices", "ledger"), print).await;
        }
    }
    ExitCode::SUCCESS
}

/// Handles each record with its number, until the process receives SIGTERM.
async fn consume(
    mut config: ClientConfig,
    (topic, group): (&str, &str),
    handle: impl AsyncFn(&BorrowedMessage<'_>, u64),
) {
    // While it closes, the client discards records, whose offsets it must not commit.
    config.set("group.id", group).set("auto.offset.reset", "earliest").set("enable.auto.offset.store", "false");
    let consumer: StreamConsumer = config.create().expect("the settings are valid");
    consumer.subscribe(&[topic]).expect("a client can subscribe");
    let mut terminated = signal(SignalKind::terminate()).expect("the signal can be handled");
    loop {
        let record = tokio::select! {
            record = consumer.recv() => record.expect("the record can be fetched"),
            _ = terminated.recv() => return,
        };
        let value: Value = serde_json::from_slice(record.payload().unwrap_or_default()).expect("the value is JSON");
        handle(&record, value["id"].as_u64().expect("it has a number")).await;
        consumer.store_offset_from_message(&record).expect("the partition is still assigned");
    }
}
