//! Submits exports to a real Kubernetes API server with the CRDs of Strimzi and KEDA, and loads them with Docker Compose.

mod upgrades;

use std::ops::Deref;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use topology_tests::binary::repository;
use topology_tests::deployed::{Specification, items, text};
use topology_tests::jars;
use topology_tests::kubernetes::ControlPlane;
use topology_tests::project::manifest;

use super::settings::{CONFIGURED, large_schemas};
use super::{LOGINS, QUOTAS, SECURED, exported, fixture, kubernetes, output_of};

/// A pod template that violates the namespace's security standard is only a warning.
const APPLY: &str = "kubectl apply --validate=strict --warnings-as-errors -f export.yaml";

struct ApiServer(ControlPlane);

impl Deref for ApiServer {
    type Target = ControlPlane;

    fn deref(&self) -> &ControlPlane {
        &self.0
    }
}

#[test]
fn an_api_server_and_compose_accept_every_export() {
    let server = ApiServer(ControlPlane::start());
    server.install_crds();
    let secured =
        manifest(&format!("{}{QUOTAS}", SECURED.replace("instances: 2", "outbox: sqlite, ports: { api: 3000 }")));
    let mut systems = Vec::from(LOGINS.map(|environment| (fixture(), environment)));
    let examples = [("shop", "kafka"), ("bank", "local"), ("parcels", "local"), ("fraud", "local")];
    systems.extend(examples.map(|(name, environment)| (repository().join("examples").join(name), environment)));
    systems.push((repository().join("tests/fixtures/commands"), "prod"));
    systems.extend(["elsewhere", "prod"].map(|environment| (secured.path().to_owned(), environment)));
    let (configured, large) = (manifest(CONFIGURED), large_schemas());
    systems.extend([(configured.path().to_owned(), "prod"), (large.path().to_owned(), "local")]);
    let connectors = manifest(super::connect::CONNECTORS);
    systems.extend(["local", "strimzi", "mtls"].map(|environment| (connectors.path().to_owned(), environment)));
    for (index, (project, environment)) in systems.iter().enumerate() {
        server.deploy(project, environment, &format!("system-{index}"));
        server.load_compose(&exported(project, &["compose", "--console", "--env", environment]));
    }
    // The validation is strict for Kubernetes, Strimzi and KEDA alike.
    let valid = exported(secured.path(), &["kubernetes", "--namespace", "default"]);
    for field in ["imagePullPolicy", "patternType", "maxReplicaCount", "containerName"] {
        server.write("export.yaml", &valid.replace(field, "misspelt"));
        let (_, errors) = output_of(&mut server.shell(&format!("! {APPLY} --dry-run=server")));
        assert!(errors.contains("unknown field") && errors.contains("misspelt"), "{field}: {errors}");
    }
}

impl ApiServer {
    fn install_crds(&self) {
        let mut python =
            Command::new(std::env::var_os("TOPOLOGY_TEST_PYTHON").expect("`cargo xtask test soak` sets it"));
        python.arg(repository().join("tests/peers/python/keda_crds.py")).env("PYTHONPATH", self.tools().join("keda"));
        self.write("keda.crd", &output_of(&mut python).0);
        let classes = [
            "kafka.Kafka",
            "nodepool.KafkaNodePool",
            "topic.KafkaTopic",
            "user.KafkaUser",
            "connect.KafkaConnect",
            "connector.KafkaConnector",
        ];
        let script = format!(
            "java -XX:TieredStopAtLevel=1 io.strimzi.crdgenerator.CrdGenerator --target-kube 1.16+ --crd-api-version v1 \
             --api-versions v1 --storage-version v1 --yaml {}
             for file in *.crd; do kubectl create -f $file; done
             kubectl wait --for condition=established --timeout 120s crd --all",
            classes.map(|class| format!("io.strimzi.api.kafka.model.{class}=./{class}.crd")).join(" ")
        );
        let libraries = jars::fetch("tests/peers/java/strimzi-crds/pom.xml", "strimzi-crd-libraries");
        output_of(self.shell(&script).env("CLASSPATH", libraries.join("*")));
    }

    /// Follows the instructions in an export, and applies it twice.
    fn deploy(&self, project: &Path, environment: &str, namespace: &str) {
        let args = ["--console", "--env", environment, "--namespace", namespace, "--allow-from", "monitoring"];
        let export = exported(project, &[&["kubernetes"][..], &args].concat());
        self.write("export.yaml", &export);
        for file in ["...", "ca.crt", "registry-ca.crt"] {
            self.write(file, "content");
        }
        let commands = |verb: &str| {
            let lines = export.lines().filter_map(|line| line.strip_prefix("#   ")).filter(|line| line.contains(verb));
            lines.collect::<Vec<_>>().join("\n").replace("/etc/kafka.pem", "ca.crt")
        };
        output_of(&mut self.shell(&format!(
            "kubectl create namespace {namespace}
             kubectl label namespace {namespace} pod-security.kubernetes.io/warn=restricted
             {}\n{APPLY}\n{}\n{APPLY}",
            commands(" create "),
            commands(" annotate ")
        )));
        let (stored, _) = output_of(&mut self.shell(&format!("kubectl -n {namespace} get secrets,configmaps -o json")));
        let stored: Value = serde_json::from_str(&stored).expect("valid JSON");
        assert_references_resolve(&kubernetes(project, &args), items(&stored["items"]));
    }

    fn load_compose(&self, file: &str) {
        self.write("compose.yaml", file);
        let required = file.split("${").filter_map(|rest| rest.split_once(":?")).map(|(name, _)| (name, "/value"));
        let (_, warnings) = output_of(self.shell("docker-compose config --quiet").envs(required));
        assert_eq!(warnings, "");
    }
}

/// Asserts that every key that a pod or KEDA reads is created by the instructions or by Strimzi.
fn assert_references_resolve(all: &[Value], stored: &[Value]) {
    let exists = |name: &str, key: &str| {
        let mut named = all.iter().chain(stored).filter(|resource| resource["metadata"]["name"] == name);
        let has_key = |resource: &Value| match text(&resource["spec"]["authentication"]["type"]) {
            "tls" => ["user.crt", "user.key"].contains(&key),
            "scram-sha-512" => key == "password",
            _ => resource["data"][key].is_string(),
        };
        assert!(name.ends_with("-cluster-ca-cert") || named.any(has_key), "nothing creates `{key}` of `{name}`");
        String::new()
    };
    for resource in all {
        Specification::of_workload(resource, all, &exists);
        for reference in
            ["secretTargetRef", "configMapTargetRef"].iter().flat_map(|list| items(&resource["spec"][list]))
        {
            exists(text(&reference["name"]), text(&reference["key"]));
        }
    }
}
