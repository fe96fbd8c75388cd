//! Tests what a real worker does not do on demand: it masks passwords, rebalances, loses responses, hangs or is down.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use broker::Cluster;
use provision::{Connection, Parallelism, Plan, Timeouts};
use serde_json::{Value, json};
use topology_tests::admin::block_on;
use topology_tests::binary::assert_contains;
use topology_tests::mock_server::{MockServer, Request, Response};
use topology_tests::ports;

use super::project::{Project, SECRET};

const DECLARED: &str = "topics: { lines: { value: bytes } }
connectors: { copy: { class: Copy, reads: [lines], config: { password: '${SECRET}' } } }";

const MAX_BLOCK: &str = "producer.override.max.block.ms";

/// What happens to a write.
#[derive(Clone, Copy)]
enum Fault {
    /// It is refused because of a rebalance.
    Rebalance,
    /// It is made, and reported as failed.
    ErrorAfterwards,
    /// It is made, and the connection is closed.
    LostResponse,
    /// Another client creates the connector first.
    Race,
    /// It is made, and the worker never responds again.
    Hang,
}

/// A worker that masks the key `password`, and adds a key of its own.
#[derive(Default)]
struct Worker {
    connectors: BTreeMap<String, Value>,
    faults: VecDeque<Fault>,
    writes: usize,
    is_hung: bool,
    forbids_overrides: bool,
    /// The trace of a task that has failed.
    trace: Option<String>,
    kafka_cluster_id: Option<&'static str>,
}

impl Worker {
    fn info(config: &Value) -> Value {
        let mut config = config.clone();
        config["password"] = json!("••••••••••••");
        config["__internal.config.version"] = json!("1");
        json!({ "config": config, "type": "sink", "tasks": [{ "task": 0 }] })
    }

    fn respond(&mut self, request: &Request) -> Option<Response> {
        let ok = |body: Value| Some(Response::new(200, body.to_string()));
        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        match request.route().as_str() {
            "GET /" => ok(json!({ "kafka_cluster_id": self.kafka_cluster_id })),
            "GET /connector-plugins" => {
                ok(json!([{ "class": "a.CopyConnector", "type": "sink" }, { "class": "Feed" }]))
            }
            "GET /connector-plugins/Copy/config" => ok(json!([{ "name": "login", "type": "PASSWORD" }])),
            "PUT /connector-plugins/Copy/config/validate" | "PUT /connector-plugins/Feed/config/validate" => {
                let keys = ["connector.class", "tasks.max", "topics", "password"];
                ok(json!({ "configs": keys.map(|name| json!({ "definition": { "name": name, "type": "STRING" } })) }))
            }
            "GET /connectors" if !request.head.contains("expand") => {
                ok(json!(self.connectors.keys().collect::<Vec<_>>()))
            }
            "GET /connectors" => {
                let task = json!({ "id": 0, "state": if self.trace.is_some() { "FAILED" } else { "RUNNING" }, "trace": self.trace });
                let status = json!({ "connector": { "state": "RUNNING" }, "tasks": [task] });
                let entry = |(name, config): (&String, &Value)| {
                    (name.clone(), json!({ "info": Self::info(config), "status": status }))
                };
                ok(Value::Object(self.connectors.iter().map(entry).collect()))
            }
            "GET /connectors/copy" if self.connectors.contains_key("copy") => ok(Self::info(&self.connectors["copy"])),
            "POST /connectors" => self.write(body["config"].clone()),
            "PUT /connectors/copy/config" => self.write(body),
            _ => Some(error(404, "not found")),
        }
    }

    fn write(&mut self, config: Value) -> Option<Response> {
        if self.forbids_overrides && !config[MAX_BLOCK].is_null() {
            return Some(error(400, "The 'None' policy does not allow 'max.block.ms' to be overridden"));
        }
        let fault = self.faults.pop_front();
        match fault {
            Some(Fault::Rebalance) => {
                return Some(error(409, "Cannot complete request momentarily due to stale configuration"));
            }
            Some(Fault::Race) => {
                self.connectors.insert("copy".into(), config);
                return Some(error(409, "Connector copy already exists"));
            }
            _ => {}
        }
        self.connectors.insert("copy".into(), config);
        (self.writes, self.is_hung) = (self.writes + 1, matches!(fault, Some(Fault::Hang)));
        match fault {
            Some(Fault::ErrorAfterwards) => {
                Some(error(500, "Request cannot be completed because a rebalance is expected"))
            }
            Some(Fault::LostResponse) => None,
            _ => Some(Response::new(201, "{}")),
        }
    }
}

fn error(status: u16, message: &str) -> Response {
    Response::new(status, json!({ "error_code": status, "message": message }).to_string())
}

struct Fixture {
    cluster: Cluster,
    url: String,
    worker: Arc<Mutex<Worker>>,
    project: Project,
}

impl Fixture {
    fn new(faults: &[Fault]) -> Self {
        let worker = Arc::new(Mutex::new(Worker { faults: faults.iter().copied().collect(), ..Worker::default() }));
        let shared = Arc::clone(&worker);
        let MockServer { url, .. } = MockServer::start(move |request| {
            let mut worker = shared.lock().expect("no handler panics");
            let (response, is_hung) = (worker.respond(request), worker.is_hung);
            drop(worker);
            if is_hung {
                std::thread::sleep(Duration::from_mins(1));
            }
            response
        });
        let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
        let project = Project::new("shop", &cluster.bootstrap_servers(), &format!("connect: {{ url: \"{url}\" }}"));
        project.declare(DECLARED);
        Self { cluster, url, worker, project }
    }

    fn worker(&self) -> MutexGuard<'_, Worker> {
        self.worker.lock().expect("no handler panics")
    }
}

#[test]
fn a_write_is_retried_through_a_rebalance_and_made_once() {
    for last in [Fault::ErrorAfterwards, Fault::LostResponse] {
        let fixture = Fixture::new(&[Fault::Rebalance, Fault::Rebalance, last]);
        fixture.project.expect("apply --yes", 0, &["2 of 2 steps done"]);
        fixture.project.expect("drift --detailed-exitcode", 0, &["2 of 2"]);
        assert_eq!(fixture.worker().writes, 1);
    }
}

#[test]
fn a_likely_secret_reaches_the_worker_and_no_output() {
    let fixture = Fixture::new(&[]);
    let project = &fixture.project;
    let declare = |entries: &str| {
        project.declare(&DECLARED.replace("config: {", &format!("unchecked_keys: '*', config: {{ {entries},")));
    };
    let deployed = || fixture.worker().connectors["copy"]["db.pass"].clone();
    declare("db.pass: hunter2-a");
    project.expect("lint", 0, &["connector::likely-secret"]);
    project.expect("lint --emit resolved", 0, &["db.pass"]);
    project.expect("plan --format json", 0, &["db.pass"]);
    project.expect("plan --output saved.json", 0, &["<secret in the manifest>"]);
    assert!(!fs::read_to_string(project.path("saved.json")).unwrap().contains("hunter2"));
    project.expect("apply saved.json", 0, &[]);
    assert_eq!(deployed(), "hunter2-a");
    project.expect("plan --detailed-exitcode", 0, &[]);

    fixture.worker().connectors.get_mut("copy").unwrap()["db.pass"] = json!("hunter2-other");
    project.expect("drift --detailed-exitcode", 2, &["db.pass"]);
    fixture.worker().connectors.get_mut("copy").unwrap()["db.pass"] = json!("hunter2-a");
    declare("db.pass: hunter2-b");
    project.expect("apply --yes", 0, &["(it has another value)"]);
    project.expect(&project.undo(), 0, &["the manifest no longer has it"]);
    assert_eq!(deployed(), "hunter2-b");
    project.expect("topic tail __topology_claims --from earliest --until-end", 0, &["db.pass"]);
    fixture.worker().trace = Some("Denied: hunter2-b".to_owned());
    project.expect("drift", 0, &["Denied: <secret>"]);
}

#[test]
fn a_literal_is_not_shown_as_the_variable_of_another_connector() {
    let mut fixture = Fixture::new(&[]);
    fixture.project.secret = "db.test";
    let declared = "topics: { lines: { value: bytes } }\nconnectors:
  copy: { class: Copy, reads: [lines], config: { host: db.test } }
  other: { class: Copy, reads: [lines], config: { host: '${SECRET}' } }";
    fixture.project.declare(declared);
    for name in ["copy", "other"] {
        let config = json!({ "name": name, "topology.manifest": "shop", "host": "db.test" });
        fixture.worker().connectors.insert(name.to_owned(), config);
    }
    fixture.worker().trace = Some("cannot reach db.test".to_owned());
    fixture.project.expect("connectors status", 0, &["cannot reach db.test", "cannot reach ${SECRET}"]);
}

#[test]
fn a_masked_password_differs_only_when_its_variable_does() {
    let mut fixture = Fixture::new(&[]);
    fixture.project.expect("plan --output saved.json", 0, &["password           ${SECRET}"]);
    assert!(!fs::read_to_string(fixture.project.path("saved.json")).unwrap().contains(SECRET));
    fixture.project.secret = "hunter2-second";
    fixture.project.expect("apply saved.json", 1, &["the plan is stale"]);
    fixture.project.expect("apply --yes", 0, &[]);
    fixture.project.expect("plan --detailed-exitcode", 0, &[]);

    fixture.project.secret = SECRET;
    fixture.project.expect("apply --yes", 0, &["password  ${SECRET} (the variable has another value)"]);
    fixture.project.expect("plan --detailed-exitcode", 0, &[]);
    fixture.project.expect(&fixture.project.undo(), 0, &["the variable has another value than it had"]);
    fixture.project.expect("topic tail __topology_claims --from earliest --until-end", 0, &["hash"]);
    let worker = fixture.worker();
    assert_eq!((worker.writes, &worker.connectors["copy"]["password"]), (2, &json!(SECRET)));
    drop(worker);

    fixture.worker().trace = Some(format!("Outer\n\tat a\nCaused by: Denied: {SECRET} at db://app:hunter2@db\n\tat b"));
    fixture.project.expect(
        "drift --detailed-exitcode",
        2,
        &["task 0 has failed: Denied: ${SECRET} at db://<secret>@db"],
    );
}

#[test]
fn a_source_waits_for_a_limited_time_unless_that_is_forbidden_or_would_drop_records() {
    let fixture = Fixture::new(&[]);
    let source = DECLARED.replace("Copy, reads", "Feed, writes");
    let limit_with = |keys: &str| {
        fixture.project.declare(&source.replace("config: {", &format!("config: {{ {keys},")));
        fixture.project.expect("apply --yes", 0, &["its class does not list them"]);
        fixture.project.expect("plan --detailed-exitcode", 0, &[]);
        fixture.project.expect("drift --detailed-exitcode", 0, &[]);
        fixture.worker().connectors["copy"][MAX_BLOCK].clone()
    };
    assert_eq!(limit_with("colour: red"), "60000");
    assert_eq!(limit_with("errors.tolerance: all"), Value::Null);
    assert_eq!(limit_with(&format!("{MAX_BLOCK}: 5")), "5");
    fixture.worker().forbids_overrides = true;
    assert_eq!(limit_with("colour: red"), Value::Null);
    assert_eq!(fixture.worker().writes, 4);
}

#[test]
fn an_adoption_stores_no_password_that_only_the_class_declares() {
    let fixture = Fixture::new(&[]);
    let existing = json!({ "connector.class": "Copy", "topics": "lines", "login": SECRET });
    fixture.worker().connectors.insert("copy".into(), existing);
    fixture.project.declare(&DECLARED.replace("config: {", &format!("config: {{ login: {SECRET},")));
    fixture.project.expect("adopt copy --yes", 0, &[]);
    fixture.project.expect("topic tail __topology_claims --from earliest --until-end", 0, &["login"]);
    fixture.project.expect("apply --yes", 1, &["`login` is a password in plain text"]);
}

#[test]
fn a_trace_is_shown_without_what_a_config_provider_has_resolved() {
    let fixture = Fixture::new(&[]);
    fixture.project.expect("apply --yes", 0, &[]);
    for (reference, trace, shown) in [
        ("${env:SECRET}", format!("Denied: {SECRET}"), "Denied: ${env:SECRET}"),
        ("${vault:db:login}", "Invalid value hunter2 for db.secret".to_owned(), "a message about `db.secret`"),
    ] {
        let mut worker = fixture.worker();
        worker.connectors.get_mut("copy").unwrap()["db.secret"] = json!(reference);
        worker.trace = Some(trace);
        drop(worker);
        fixture.project.expect("connectors status copy", 0, &[shown]);
    }
}

#[test]
fn a_connector_that_another_client_creates_meanwhile_stays_theirs() {
    let fixture = Fixture::new(&[Fault::Race]);
    fixture.project.expect("apply --yes", 3, &["another client has created it since the plan"]);
    let plan = fixture.project.expect("plan --destroy", 0, &["- topic lines"]);
    assert!(!plan.contains("connector copy") && fixture.worker().writes == 0, "{plan}");
}

#[test]
fn a_connector_that_another_client_has_recreated_is_theirs() {
    let fixture = Fixture::new(&[]);
    fixture.project.expect("apply --yes", 0, &[]);
    fixture.worker().connectors.insert("copy".into(), json!({ "connector.class": "Copy", "topics": "theirs" }));
    fixture.project.expect("drift --detailed-exitcode", 2, &["deleted and recreated"]);
    fixture.project.expect("apply --yes", 1, &["this manifest does not own it"]);
    assert!(!fixture.project.expect("plan --destroy", 0, &["- topic lines"]).contains("- connector copy"));
}

#[test]
fn a_worker_that_hangs_leaves_a_connector_that_the_next_plan_owns() {
    let fixture = Fixture::new(&[Fault::Hang]);
    fixture.project.expect("plan --output saved.json", 0, &[]);
    let plan = Plan::from_json(&fs::read_to_string(fixture.project.path("saved.json")).unwrap()).unwrap();
    let timeouts = Timeouts { request: Duration::from_secs(5), call: Duration::from_secs(6) };
    let connection = Connection::local(vec![fixture.cluster.bootstrap_servers()], None).with_timeouts(timeouts);
    let connection =
        connection.with_connect_at(fixture.url.as_str(), |name| (name == "SECRET").then(|| SECRET.to_owned()));
    let report = block_on(provision::apply(&connection, &plan, Parallelism::default(), |_| {})).unwrap();
    assert_contains(&report.to_text(false), &["timed out; the change may have been made"]);
    fixture.worker().is_hung = false;
    fixture.project.expect("plan --destroy", 0, &["- connector copy"]);
}

#[test]
fn workers_that_are_down_or_use_another_cluster_are_refused() {
    let fixture = Fixture::new(&[]);
    fixture.worker().kafka_cluster_id = Some("other");
    fixture.project.expect("apply --yes", 1, &["the Connect workers use Kafka cluster `other`"]);

    let [port] = ports::free();
    let connect = format!("connect: {{ url: \"http://127.0.0.1:{port}\", username: app, password: \"${{SECRET}}\" }}");
    let project = Project::new("shop", &fixture.cluster.bootstrap_servers(), &connect);
    project.declare(DECLARED);
    project.expect("apply --yes", 3, &["Kafka Connect at http://127.0.0.1:", "refused", "--skip-connectors"]);
    project.expect("apply --yes --skip-connectors", 0, &["+ topic lines", "1 of 1 steps done"]);
    project.expect("plan --detailed-exitcode --skip-connectors", 0, &["neither compared nor changed"]);
    project.expect("doctor", 3, &["Kafka Connect at http://127.0.0.1:"]);
    project.declare("topics: { lines: { value: bytes } }");
    project.expect("plan --detailed-exitcode", 0, &[]);
}

#[test]
fn destroy_without_workers_changes_nothing_unless_connectors_are_skipped() {
    let fixture = Fixture::new(&[]);
    fixture.project.expect("apply --yes", 0, &[]);
    fixture.project.expect("doctor", 0, &["has every declared class"]);
    let cluster = format!("{{ provider: external, bootstrap_servers: \"{}\" }}", fixture.cluster.bootstrap_servers());
    let manifest = format!("topology: shop\nversion: 1\nenvironments: {{ one: {{ cluster: {cluster} }} }}\n");
    fs::write(
        fixture.project.path("topology.yaml"),
        manifest + "topics: { lines: { value: bytes, replication_factor: 1 } }",
    )
    .unwrap();
    fixture.project.expect("destroy --yes", 1, &["connector `copy` cannot be deleted", "--skip-connectors"]);
    fixture.project.expect("destroy --yes --skip-connectors", 0, &["- topic lines", "1 of 1 steps done"]);
}

#[test]
fn a_source_has_the_digest_of_the_plans_that_earlier_versions_saved() {
    let fixture = Fixture::new(&[]);
    fixture
        .project
        .declare("topics: { lines: { value: bytes } }\nconnectors: { copy: { class: Feed, writes: [lines] } }");
    fixture.project.expect(
        "plan --format json",
        0,
        &["38e332f522e68eb0c2694d2019ee6fbff5c17ce3fd48f953ae5ba99a62a1a31d"],
    );
}
