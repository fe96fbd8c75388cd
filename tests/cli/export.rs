//! Tests the deployment files that `topology export` writes.

mod api_server;
mod connect;
mod console;
mod containers;
mod deployments;
mod environments;
mod hostile;
mod images;
mod logins;
mod settings;
mod upgrades;
mod workloads;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_tests::binary::{repository, run};
use topology_tests::jars;
use topology_tests::project::manifest;

use super::normalized;

/// A manifest with a secured Strimzi cluster, secrets, names that Kubernetes rejects, and strings that need escaping.
const SECURED: &str = r#"
topology: shop
version: 1
environments:
  prod:
    cluster:
      provider: external
      bootstrap_servers: "shop-kafka-bootstrap:9093"
      security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: "${KAFKA_USERNAME}", password: "${KAFKA_PASSWORD}" }
    settings: { billing: { api_key: "${API_KEY}", greeting: "it's \"$5\": 10 %" } }
  elsewhere:
    cluster:
      provider: external
      bootstrap_servers: "b1.example.com:9093"
      security: { protocol: sasl_ssl, mechanism: plain, username: me, password: hunter2, ca_file: /etc/kafka.pem }
    settings: { billing: { api_key: hunter2 } }
topics:
  Order_Events: { key: string, value: string, partitions: 6, retention: 7d }
  invoices: { key: string, value: long, partitions: 1 }
producers:
  checkout: { topics: [Order_Events], instances: 2 }
consumers:
  billing:
    doc: 'Sends "invoices": 1 for each order # not for $0.'
    topics: [Order_Events]
    produces: [invoices]
    settings: { api_key: { type: secret }, greeting: hello }
processors:
  counts:
    flow:
      orders: { source: Order_Events }
      count: { from: orders, aggregate: count(), into: long }
      out: { from: count, sink: invoices }
access:
  grants: [{ principal: "User:analytics", read: [invoices] }]
"#;

/// The environments of [`fixture`].
const LOGINS: [&str; 5] = ["strimzi-tls", "strimzi-token", "oidc", "command", "msk"];

/// A project with ports, resources and every kind of login.
fn fixture() -> PathBuf {
    repository().join("tests/fixtures/exports").canonicalize().expect("the fixture exists")
}

fn kubernetes(folder: &Path, args: &[&str]) -> Vec<serde_json::Value> {
    let all = exported(folder, &[&["kubernetes"], args].concat());
    all.split("\n---\n").skip(1).map(|document| serde_yaml::from_str(document).expect("valid YAML")).collect()
}

fn exported(folder: &Path, args: &[&str]) -> String {
    run(folder, &[&["export"], args].concat()).expect_code(0).stdout
}

#[test]
fn each_deployment_target_has_an_export() {
    let folder = manifest(SECURED);
    insta::assert_snapshot!("export_kubernetes", exported(folder.path(), &["kubernetes", "--namespace", "shop"]));
    insta::assert_snapshot!("export_systemd", exported(folder.path(), &["systemd"]));
    insta::assert_snapshot!("export_dockerfile", exported(folder.path(), &["dockerfile"]));
    let local = manifest(&SECURED.replace("elsewhere:", "elsewhere: { cluster: { provider: embedded } }\n  other:"));
    insta::assert_snapshot!("export_compose", exported(local.path(), &["compose", "--env", "elsewhere"]));
}

#[test]
fn exports_contain_no_secrets() {
    let folder = manifest(SECURED);
    for format in ["kubernetes", "compose", "systemd", "asyncapi", "dockerfile"] {
        let text = exported(folder.path(), &[format, "--env", "elsewhere"]);
        assert!(!text.contains("hunter2"), "{format}:\n{text}");
    }
}

#[test]
fn unsupported_exports_are_reported() {
    let strimzi = |old: &str, new: &str| {
        let folder = manifest(&SECURED.replace(old, new));
        normalized(folder.path(), &run(folder.path(), &["export", "kubernetes"]))
    };
    let folder = manifest(SECURED);
    let reports = [
        strimzi("mechanism: scram-sha-512", "mechanism: plain"),
        strimzi("User:analytics", "User:Analytics_EU"),
        normalized(folder.path(), &run(folder.path(), &["export", "kubernetes", "--image", "shop:1"])),
        normalized(folder.path(), &run(folder.path(), &["export", "compose", "--env", "nowhere"])),
    ];
    insta::assert_snapshot!("export_refused", reports.join("\n"));
    let nothing = manifest("topology: empty\nversion: 1\n");
    for format in ["kubernetes", "compose", "systemd", "asyncapi", "dockerfile"] {
        run(nothing.path(), &["export", format]).expect_code(0);
    }
}

#[test]
fn access_rules_that_strimzi_cannot_express_are_reported() {
    let stderr_of = |text: &str| run(manifest(text).path(), &["export", "kubernetes"]).expect_code(0).stderr;
    let login =
        r#"protocol: sasl_ssl, mechanism: scram-sha-512, username: "${KAFKA_USERNAME}", password: "${KAFKA_PASSWORD}""#;
    let output = stderr_of(&SECURED.replace(login, "protocol: ssl"));
    assert!(output.contains("skipped: all of `access`"), "{output}");
    let output = stderr_of(&format!("{SECURED}{QUOTAS}"));
    assert!(output.contains("skipped: the quota of client id batch") && !output.contains("user analytics"), "{output}");
}

const QUOTAS: &str = "  quotas:
    - { user: analytics, consumer_byte_rate: 1MiB, request_percentage: 50, controller_mutation_rate: 2.5 }
    - { client_id: batch, producer_byte_rate: 1MiB }
";

/// Runs a command, asserts that it succeeds, and returns its stdout and stderr.
fn output_of(command: &mut Command) -> (String, String) {
    let output = command.output().expect("the program starts");
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    assert!(output.status.success(), "{command:?}: {stdout}{stderr}");
    (stdout, stderr)
}

fn node_modules() -> PathBuf {
    let packages = std::env::var("TOPOLOGY_TEST_NODE").expect("`cargo xtask test` sets TOPOLOGY_TEST_NODE");
    Path::new(&packages).join("node_modules")
}

/// The AsyncAPI documents of the examples, each with the name of its example.
fn asyncapi_documents() -> [(&'static str, serde_json::Value); 5] {
    ["shop", "parcels", "warehouse", "bank", "../tests/fixtures/exports"].map(|example| {
        let text = exported(&repository().join("examples").join(example), &["asyncapi", "--format", "json"]);
        (example, serde_json::from_str(&text).expect("valid JSON"))
    })
}

#[test]
fn asyncapi_exports_declare_their_version() {
    for (example, document) in asyncapi_documents() {
        assert!(document["asyncapi"].is_string(), "{example}: {document}");
    }
    insta::assert_snapshot!("export_asyncapi", exported(&repository().join("examples/parcels"), &["asyncapi"]));
}

#[cfg(test)]
mod validated {
    use super::*;

    /// AsyncAPI publishes its schema as an npm package, which `cargo xtask test` fetches.
    #[test]
    fn asyncapi_documents_match_the_published_schema() {
        let text =
            fs::read(node_modules().join("@asyncapi/specs/schemas/3.0.0.json")).expect("the package is installed");
        let specification =
            jsonschema::validator_for(&serde_json::from_slice(&text).expect("valid JSON")).expect("a valid schema");
        for (example, document) in asyncapi_documents() {
            let errors = specification.iter_errors(&document);
            let errors: Vec<String> = errors.map(|error| format!("{}: {error}", error.instance_path())).collect();
            assert!(errors.is_empty(), "{example}: {errors:#?}");
        }
    }

    #[test]
    fn systemd_finds_no_problem_in_the_units() {
        let with_outbox = SECURED.replace(
            "instances: 2",
            "instances: 2, outbox: sqlite, resources: { requests: &r { cpu: 1, memory: 1Gi }, limits: *r }",
        );
        let with_outbox = with_outbox.replace("sasl_ssl,", "sasl_ssl, cert_file: a.crt, key_file: a.key,");
        let (folder, units) = (manifest(&with_outbox), tempfile::tempdir().expect("a temporary directory"));
        exported(folder.path(), &["systemd", "--console", "-o", &units.path().to_string_lossy()]);
        let files: Vec<_> =
            fs::read_dir(units.path()).expect("the export exists").flatten().map(|file| file.path()).collect();
        for file in &files {
            // `systemd-analyze` checks that the program is installed.
            let text = fs::read_to_string(file).expect("the file was written");
            let line = |line: &str| {
                if line.starts_with("ExecStart=/") { "ExecStart=/bin/true\n".to_owned() } else { format!("{line}\n") }
            };
            fs::write(file, text.lines().map(line).collect::<String>()).expect("the directory is writable");
        }
        let (_, warnings) = output_of(Command::new("systemd-analyze").args(["verify", "--man=no"]).args(&files));
        assert!(files.len() == 6 && !warnings.contains("shop"), "{files:?}: {warnings}");
    }

    /// `cargo xtask test` fetches the schemas of Kubernetes, Compose and KEDA.
    #[test]
    fn kubernetes_compose_keda_and_strimzi_schemas_accept_the_exports() {
        let python = std::env::var("TOPOLOGY_TEST_PYTHON").expect("`cargo xtask test` sets TOPOLOGY_TEST_PYTHON");
        let (secured, exports) =
            (manifest(&format!("{SECURED}{QUOTAS}")), tempfile::tempdir().expect("a temporary directory"));
        let [shop, bank] = ["examples/shop", "examples/bank"].map(|example| repository().join(example));
        let systems = [(secured.path(), "prod"), (secured.path(), "elsewhere"), (&*shop, "kafka"), (&*bank, "local")];
        let (logins, connectors) = (fixture(), manifest(connect::CONNECTORS));
        let of_connectors = ["local", "strimzi", "mtls"].map(|environment| (connectors.path(), environment));
        for (index, (folder, environment)) in
            systems.into_iter().chain([(&*logins, "strimzi-tls")]).chain(of_connectors).enumerate()
        {
            let to = exports.path().join(format!("{index}-{environment}"));
            for format in [&["kubernetes", "--namespace", "shop", "--allow-from", "monitoring"][..], &["compose"]] {
                exported(folder, &[format, &["--env", environment, "-o", &to.to_string_lossy()]].concat());
            }
        }
        let tests = repository().join("tests/peers");
        let (others, checked) =
            output_of(Command::new(python).arg(tests.join("python/exports.py")).arg(exports.path()));
        let list = exports.path().join("others.json");
        fs::write(&list, others).expect("the directory is writable");
        let (keda, _) = output_of(
            Command::new("node").arg(tests.join("node/keda.mjs")).arg(&list).env("NODE_PATH", node_modules()),
        );
        let mut java = Command::new("java");
        java.args(["-XX:TieredStopAtLevel=1", "-cp"]).arg(jars::strimzi().join("*"));
        let (strimzi, _) = output_of(java.arg(tests.join("java/strimzi/Resources.java")).arg(&list));
        let kinds = [
            (
                checked,
                &["Deployment", "StatefulSet", "Service", "Job", "NetworkPolicy", "PodDisruptionBudget", "compose"][..],
            ),
            (keda, &["ScaledObject", "TriggerAuthentication"]),
            (strimzi, &["Kafka", "KafkaNodePool", "KafkaTopic", "KafkaUser", "KafkaConnect", "KafkaConnector"]),
        ];
        for (output, kinds) in kinds {
            assert!(
                kinds.iter().all(|kind| output.split_whitespace().any(|word| word == *kind)),
                "{kinds:?}: {output}"
            );
        }
    }
}
