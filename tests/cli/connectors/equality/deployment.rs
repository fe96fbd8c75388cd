//! Deploys the fixture `capture` on Apache Kafka, where the worker and the processor have only their derived ACLs.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use topology_tests::connect::Connect;
use topology_tests::deployed::Process;
use topology_tests::kafka::Kafka;
use topology_tests::registry::Registry;
use topology_tests::{binary, project};

const MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SECRETS: &str = "secrets.properties";

pub(super) struct Deployment {
    pub(super) folder: PathBuf,
    variables: BTreeMap<&'static str, String>,
    pub(super) instances: Vec<Process>,
    worker: Option<Connect>,
    registry: Registry,
    kafka: Kafka,
}

impl Deployment {
    pub(super) fn new(database_user: &str, database_port: &str) -> Self {
        let users = ["deployer", "mirror-connect", "mirror-tiers"].map(|name| format!("user_{name}=\"secret\""));
        let kafka = Kafka::single(&[
            ("allow.everyone.if.no.acl.found", "false"),
            ("super.users", "User:ANONYMOUS;User:deployer"),
            ("listener.name.sasl.plain.sasl.jaas.config", &format!("{MODULE} {};", users.join(" "))),
        ]);
        let registry = Registry::start(&kafka.addresses()[0]);
        let variables = [
            ("TOPOLOGY_ENV", "production"),
            ("BROKERS", &kafka.sasl_addresses()[0]),
            ("KAFKA_PASSWORD", "secret"),
            ("REGISTRY", &registry.url),
            ("WORKERS", "http://connect.invalid"),
            ("DB_USER", database_user),
            ("DB_PORT", database_port),
            ("CARGO_TARGET_DIR", &binary::target()),
        ];
        let variables = variables.map(|(name, value)| (name, value.to_owned())).into();
        let folder = project::fixture("capture", "capture");
        let deployment = Self { folder, variables, instances: Vec::new(), worker: None, registry, kafka };
        deployment.edit("SECRETS", &deployment.folder.join(SECRETS).to_string_lossy());
        deployment
    }

    /// Replaces every occurrence in the manifest.
    pub(super) fn edit(&self, old: &str, new: &str) {
        let path = self.folder.join("topology.yaml");
        let manifest = fs::read_to_string(&path).expect("the manifest exists");
        assert!(manifest.contains(old), "{old}");
        fs::write(path, manifest.replace(old, new)).expect("the manifest is writable");
    }

    /// Removes a column from `required` in the schema of its table.
    pub(super) fn make_optional(&self, table: &str, column: &str) {
        let path = self.folder.join(format!("schemas/db/{table}.json"));
        let mut schema: Value = fs::read_to_string(&path).expect("the schema exists").parse().expect("it is JSON");
        schema["required"].as_array_mut().expect("the key is required").retain(|name| name != column);
        fs::write(path, schema.to_string()).expect("the schema is writable");
    }

    pub(super) fn store_password(&self, password: &str) {
        let secrets = format!("password={password}\njaas={}\n", worker_login());
        fs::write(self.folder.join(SECRETS), secrets).expect("the directory is writable");
    }

    #[track_caller]
    pub(super) fn run(&self, command: &str) {
        let variables: Vec<_> = self.variables.iter().map(|(name, value)| (*name, value.as_str())).collect();
        let outcome = binary::run_with(&self.folder, &command.split(' ').collect::<Vec<_>>(), &variables);
        assert_eq!(outcome.code, 0, "{}\n$ topology {command}\n{}", self.log(), outcome.transcript());
    }

    pub(super) fn kill_worker(&mut self) {
        self.worker.as_mut().expect("the worker was started").kill_and_restart();
    }

    pub(super) fn start_worker(&mut self, plugins: &[(&str, &str)]) {
        let login = [
            ("security.protocol", "SASL_PLAINTEXT".to_owned()),
            ("sasl.mechanism", "PLAIN".to_owned()),
            ("sasl.jaas.config", worker_login()),
        ];
        let clients = ["", "producer.", "consumer.", "admin."].into_iter();
        let logins = clients.flat_map(|client| login.clone().map(|(key, value)| (format!("{client}{key}"), value)));
        let worker = Connect::with_debezium(&self.kafka.sasl_addresses()[0], logins.collect(), plugins);
        self.variables.insert("WORKERS", worker.url());
        self.worker = Some(worker);
    }

    /// Builds the processor, starts two instances, and kills the old ones when those are ready.
    pub(super) fn deploy_processor(&mut self) {
        self.run("build");
        let instances = vec![self.instance(), self.instance()];
        instances.iter().for_each(Process::wait_until_ready);
        self.instances = instances;
    }

    pub(super) fn log(&self) -> String {
        self.instances.iter().map(Process::log).chain(self.worker.iter().map(Connect::log)).collect()
    }

    fn instance(&self) -> Process {
        Process::instance("tiers", "mirror-tiers", &self.kafka, &self.registry)
    }
}

fn worker_login() -> String {
    format!(r#"{MODULE} username="mirror-connect" password="secret";"#)
}
