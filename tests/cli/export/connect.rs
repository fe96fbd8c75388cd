//! The workers and the connectors of Kafka Connect in each export.

use std::fs;

use serde_json::{Value, json};
use topology_tests::binary::{assert_contains, run};
use topology_tests::project::{edit, manifest};

use super::deployments::find;
use super::{exported, kubernetes};

pub(super) const CONNECTORS: &str = include_str!("../../fixtures/connect/topology.yaml");

fn kinds(resources: &[Value]) -> Vec<&str> {
    resources
        .iter()
        .filter_map(|resource| resource["kind"].as_str())
        .filter(|kind| kind.starts_with("KafkaConnect"))
        .collect()
}

fn variable<'a>(variables: &'a Value, name: &str) -> &'a Value {
    let mut variables = variables.as_array().expect("a list").iter();
    variables.find(|variable| variable["name"] == name).unwrap_or(&Value::Null)
}

#[test]
fn strimzi_runs_the_workers_and_the_connectors() {
    let folder = manifest(CONNECTORS);
    let all = kubernetes(folder.path(), &["--env", "strimzi", "--namespace", "shop", "--console"]);
    let workers = find(&all, "KafkaConnect", "shop");
    assert_eq!(workers["metadata"]["annotations"]["strimzi.io/use-connector-resources"], "true");
    let spec = &workers["spec"];
    assert_eq!([&spec["replicas"], &spec["groupId"]], [&json!(2), &json!("shop-connect")]);
    let password = json!({ "secretName": "shop-connect", "password": "password" });
    assert_eq!(
        spec["authentication"],
        json!({ "type": "scram-sha-512", "username": "shop-connect", "passwordSecret": password })
    );
    assert_eq!(spec["tls"]["trustedCertificates"][0]["secretName"], "shop-cluster-ca-cert");
    find(&all, "KafkaUser", "shop-connect");
    for name in ["DB_PORT", "DB_PASSWORD"] {
        let source = &variable(&spec["template"]["connectContainer"]["env"], name)["valueFrom"]["secretKeyRef"];
        assert_eq!(source, &json!({ "name": "shop-connect-settings", "key": name }));
    }

    let source = find(&all, "KafkaConnector", "orders-in");
    assert_eq!(source["metadata"]["labels"]["strimzi.io/cluster"], "shop");
    let values = ["port", "password", "history", "table"].map(|key| &source["spec"]["config"][key]);
    assert_eq!(values, ["${env:DB_PORT}", "${env:DB_PASSWORD}", "shop-kafka-bootstrap:9093", "${topic}"]);
    let sink = &find(&all, "KafkaConnector", "archive")["spec"];
    assert!(sink["tasksMax"] == 2 && sink["config"]["topics"] == "orders" && sink["config"]["tasks.max"].is_null());

    let console = &find(&all, "Deployment", "shop-console")["spec"]["template"]["spec"]["containers"][0]["env"];
    assert_eq!(variable(console, "TOPOLOGY_CONNECT_URL")["value"], "http://shop-connect-api:8083");
    assert_contains(&find(&all, "KafkaUser", "shop-console").to_string(), &["connect-archive"]);
    assert_contains(&find(&all, "NetworkPolicy", "shop-connect-clients").to_string(), &["cluster-operator", "console"]);
}

#[test]
fn an_export_creates_connectors_only_where_it_creates_topics() {
    let folder = manifest(CONNECTORS);
    let report = |args: &[&str]| run(folder.path(), &[&["export"], args].concat()).expect_code(0);
    let shared = kubernetes(folder.path(), &["--env", "shared"]);
    assert_eq!(kinds(&shared), ["KafkaConnector"; 2]);
    let metadata = &find(&shared, "KafkaConnector", "archive")["metadata"];
    assert_eq!([&metadata["namespace"], &metadata["labels"]["strimzi.io/cluster"]], ["kafka", "main"]);
    assert_contains(&report(&["kubernetes", "--env", "shared"]).stderr, &["the variables `DB_PASSWORD`, `DB_PORT`"]);

    let mtls = kubernetes(folder.path(), &["--env", "mtls"]);
    let workers = find(&mtls, "KafkaConnect", "shop");
    assert!(kinds(&mtls) == ["KafkaConnect"] && workers["metadata"]["annotations"].is_null());
    assert_eq!(workers["spec"]["bootstrapServers"], "${env:TOPOLOGY_BOOTSTRAP_SERVERS}");
    assert_eq!(workers["spec"]["authentication"]["certificateAndKey"]["key"], "tls.key");
    assert!(variable(&workers["spec"]["template"]["connectContainer"]["env"], "DB_PORT").is_null());
    assert_contains(&report(&["kubernetes", "--env", "mtls"]).stdout, &["create secret generic shop-connect-kafka-ca"]);

    for format in ["kubernetes", "compose", "systemd"] {
        let outcome = report(&[format, "--env", "managed", "--console"]);
        assert_contains(&outcome.stderr, &["skipped: the connectors", "`topology apply`"]);
        let variables = ["TOPOLOGY_CONNECT_URL", "TOPOLOGY_CONNECT_PASSWORD", "TOPOLOGY_CONNECT_SSL_CA_FILE"];
        assert_contains(&outcome.stdout, &variables);
        assert!(!outcome.stdout.contains("OrderSource"), "{format}");
    }
    let token = manifest(
        &CONNECTORS.replace("protocol: ssl,", "protocol: sasl_ssl, mechanism: oauthbearer, token: { file: a },"),
    );
    let outcome = run(token.path(), &["export", "compose", "--env", "mtls"]).expect_code(0);
    assert_contains(&outcome.stderr, &["skipped: the Connect workers", "a token"]);

    let api: Value = serde_json::from_str(&report(&["asyncapi", "--format", "json"]).stdout).expect("valid JSON");
    assert_eq!(api["operations"]["orders-in.send.orders"]["action"], "send");
    assert_eq!(
        api["operations"]["archive.receive.orders"]["bindings"]["kafka"]["groupId"]["enum"][0],
        "connect-archive"
    );
}

#[test]
fn compose_builds_and_configures_the_workers() {
    let folder = manifest(CONNECTORS);
    let compose = |environment| -> Value {
        serde_yaml::from_str(&exported(folder.path(), &["compose", "--env", environment])).expect("valid YAML")
    };
    let content =
        |file: &Value, name: &str| file["configs"][name]["content"].as_str().expect("a string").replace("$$", "$");
    let local = compose("local");
    let workers = &local["services"]["connect"];
    assert_eq!(workers["build"]["dockerfile"], "connect.Dockerfile");
    assert_contains(&workers["environment"].to_string(), &["${CONNECT_DB_PORT:?", "${CONNECT_DB_PASSWORD:?"]);
    let properties = ["group.id=shop-connect\n", "offset.flush.interval.ms=5000\n", "odd\\ key\\==\\u00e9\\\\\n"];
    assert_contains(&content(&local, "connect"), &properties);
    let source: Value = serde_json::from_str(&content(&local, "connectors-orders-in.json")).expect("valid JSON");
    assert_eq!([&source["port"], &source["history"]], ["${env:DB_PORT}", "kafka-1:9092,kafka-2:9092,kafka-3:9092"]);

    let (strimzi, mtls) = (compose("strimzi"), compose("mtls"));
    assert!(strimzi["services"]["connect"]["build"].is_null() && strimzi["services"]["connectors"].is_null());
    let login = ["\nconsumer.security.protocol=SASL_SSL\n", "password=\"${env:TOPOLOGY_SASL_PASSWORD}\";\n"];
    assert_contains(&content(&strimzi, "connect"), &login);
    assert_contains(
        &content(&mtls, "connect"),
        &["\nproducer.ssl.keystore.key=${directory:/etc/topology/kafka-tls:tls.key}\n"],
    );

    exported(folder.path(), &["dockerfile", "--connect", "-o", "."]);
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).expect("part of the export");
    let plugins = "archive /plugins/1 io.debezium:debezium-connector-postgres:3.6.0.Final:tar.gz:plugin\n\
                   library /plugins/2 org.apache.kafka connect-file 4.3.1\ncopy /plugins/3 '/context/target/my plugin.jar'\n";
    assert_contains(&read("connect.Dockerfile"), &[plugins]);
    assert_eq!(read("connect.Dockerfile.dockerignore"), "*\n!**/target/my plugin.jar\n");
}

#[test]
fn what_the_workers_would_ignore_is_refused() {
    for (old, new, args, problem) in [
        ("  archive:", "  Archive_1:", &["kubernetes"][..], "not a valid Kubernetes resource name"),
        (
            "offset.flush.interval.ms",
            "rest.port",
            &["kubernetes"],
            "Strimzi would ignore the worker property `rest.port`",
        ),
        ("offset.flush.interval.ms", "group.id", &["compose"], "derives `group.id`"),
        ("${env:DB_PASSWORD}", "${vault:db:password}", &["compose"], "no config provider `vault`"),
        ("${env:DB_PASSWORD}", "${env:db_port}", &["compose"], "cannot have the variable `db_port`"),
        ("shop-connect-api:", "shop-connect-api.other:", &["kubernetes", "--env", "strimzi"], "the namespace `other`"),
        ("target/my plugin", "/opt/plugin", &["dockerfile", "--connect"], "its path is absolute"),
    ] {
        let outcome = run(manifest(&CONNECTORS.replace(old, new)).path(), &[&["export"], args].concat()).expect_code(1);
        assert_contains(&outcome.stderr, &[problem]);
    }
}

#[test]
fn an_upgrade_deletes_a_renamed_connector_first() {
    for (args, deletion, start) in [
        (["kubernetes", "--env", "strimzi"], "kubectl delete kafkaconnector archive ", "kubectl apply"),
        (["compose", "--env", "local"], "/connectors/archive\"", "up --build"),
    ] {
        let folder = manifest(CONNECTORS);
        let export = || run(folder.path(), &[&["export"], &args[..], &["-o", "deploy"]].concat()).expect_code(0).stderr;
        export();
        assert!(!export().contains("to upgrade"), "{args:?}");
        edit(&folder.path().join("topology.yaml"), "  archive:", "  backup:");
        let steps = export();
        assert_contains(&steps, &["reads everything again", deletion, start]);
        assert!(steps.find(deletion) < steps.find(start) && !steps.contains("create secret"), "{steps}");
    }
}

#[test]
fn a_value_is_exported_unless_its_key_clearly_names_a_secret() {
    let config = json!({
        "behavior.on.null.key": "ignore",
        "jira.project.key": "ABC",
        "redis.list.key": "orders",
        "transforms.t.target.key": "id",
        "sse.kms.key": "arn:aws:kms:eu-west-1:123456789012:alias/foo",
        "pipeline": r#"[{"$match": {"customer_key":"abc", "pass":"gold"}}]"#,
        "http.offset.initial": "nextPageToken=0",
        "http.authorization": "basic",
        "keyfile": "key.json",
        "ssl.client.key": "client.pem",
        "use.default.credentials": "yes",
    });
    let folder = manifest(&CONNECTORS.replace("    tasks: 2\n", &format!("    config: {config}\n")));
    let all = kubernetes(folder.path(), &["--env", "strimzi"]);
    for (key, value) in config.as_object().expect("an object") {
        assert_eq!(&find(&all, "KafkaConnector", "archive")["spec"]["config"][key], value, "{key}");
    }
    let output = run(folder.path(), &["export", "compose"]).expect_code(0).transcript();
    assert_contains(&output, &["the export contains the value of `pipeline`"]);
    assert!(!output.contains("env:ARCHIVE_") && !output.contains("`jira.project.key`"), "{output}");
}

#[test]
fn a_likely_secret_becomes_a_variable_unless_it_is_allowed() {
    let text = CONNECTORS.replace("    tasks: 2\n", "    config: { db.pass: hunter2 }\n");
    let folder = manifest(&text.replace("offset.flush.interval.ms: 5000", "vault.creds: hunter2"));
    let allowed = manifest(&format!("{text}    allow: {{ connector::likely-secret: a mountain pass }}\n"));
    for (format, source) in [("compose", "${CONNECT_ARCHIVE_DB_PASS:?"), ("kubernetes", "key: ARCHIVE_DB_PASS")] {
        let output = run(folder.path(), &["export", format]).expect_code(0).transcript();
        assert_contains(&output, &["${env:ARCHIVE_DB_PASS}", "${env:WORKER_VAULT_CREDS}", source, "set that variable"]);
        assert!(!output.contains("hunter2"), "{output}");
        assert_contains(&exported(allowed.path(), &[format]), &["hunter2"]);
    }
    assert!(!run(allowed.path(), &["lint"]).expect_code(0).transcript().contains("likely-secret"));
}

#[test]
fn the_workers_have_their_version_resources_metrics_and_restarts() {
    let text = CONNECTORS.replace("version: \"4.3.1\"", "version: \"4.1.0\", resources: { limits: { memory: 4Gi } }");
    let folder = manifest(&text);
    let all = kubernetes(folder.path(), &["--env", "strimzi"]);
    let spec = &find(&all, "KafkaConnect", "shop")["spec"];
    assert_eq!(spec["resources"], json!({ "requests": { "cpu": "100m" }, "limits": { "memory": "4Gi" } }));
    assert_eq!(spec["metricsConfig"]["type"], "strimziMetricsReporter");
    assert_eq!(find(&all, "KafkaConnector", "archive")["spec"]["autoRestart"]["enabled"], true);
    assert_contains(&exported(folder.path(), &["compose", "--env", "strimzi"]), &["4294967296b"]);
    assert_contains(&exported(folder.path(), &["dockerfile", "--connect"]), &["kafka:1.0.1-kafka-4.1.0\n"]);
    assert_contains(&exported(folder.path(), &["dockerfile", "--connect", "--env", "mtls"]), &["1.2.0-kafka-4.3.1\n"]);
    edit(&folder.path().join("topology.yaml"), "svc:8083\"", "svc:8083\", version: \"4.2.1\"");
    assert_contains(
        &exported(folder.path(), &["dockerfile", "--connect", "--env", "shared"]),
        &["1.2.0-kafka-4.2.1\n"],
    );
}

#[test]
fn the_workers_have_no_default_for_memory() {
    let all = kubernetes(manifest(CONNECTORS).path(), &["--env", "strimzi"]);
    assert_eq!(find(&all, "KafkaConnect", "shop")["spec"]["resources"], json!({ "requests": { "cpu": "100m" } }));
}

#[test]
fn a_version_that_strimzi_does_not_run_is_reported() {
    let folder = manifest(&CONNECTORS.replace("version: \"4.3.1\"", "version: \"3.9.1\""));
    let warnings = || run(folder.path(), &["export", "kubernetes", "--env", "strimzi"]).expect_code(0).stderr;
    assert_contains(&warnings(), &["does not run Connect workers of Kafka 3.9.1"]);
    assert_contains(&exported(folder.path(), &["dockerfile", "--connect"]), &["1.2.0-kafka-4.3.1\n"]);
    edit(&folder.path().join("topology.yaml"), ", version: \"3.9.1\"", "");
    assert!(!warnings().contains("does not run Connect workers"));
}
