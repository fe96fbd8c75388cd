//! A cluster, a registry and a mock Connect worker that store everything in the directory of a project.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use rdkafka::admin::{NewTopic, TopicReplication};
use serde_json::{Value, json};
use topology_tests::admin::create_topics;
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::cluster::Cluster;
use topology_tests::console::Console;
use topology_tests::mock_server::{MockServer, Request, Response};
use topology_tests::project;
use topology_tests::registry::Registry;

use crate::compatibility::servers::{NOTHING_EXPIRES, start_registry};
use crate::folder::{git, write};

const AUTHORIZER: [&str; 2] = [
    "--config=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "--config=super.users=User:ANONYMOUS",
];
const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;

pub(super) struct Site {
    pub(super) folder: PathBuf,
    pub(super) cluster: Cluster,
    pub(super) registry: Registry,
    worker: MockServer,
    /// The password of the connector.
    pub(super) secret: &'static str,
}

impl Site {
    /// Writes the project into an empty directory, and creates only its external topic.
    pub(super) fn create(folder: &Path) -> Self {
        write(folder, "topology.yaml", include_str!("shop.yaml"));
        write(folder, "order.avsc", ORDER);
        let site = Self::open(folder);
        create_topics(&site.cluster.client_config(), &[NewTopic::new("rates", 1, TopicReplication::Fixed(1))]);
        site
    }

    pub(super) fn open(folder: &Path) -> Self {
        // The remote is never contacted. It gives every copy of the project the same origin.
        git(folder, &["init", "--quiet"]);
        git(folder, &["config", "remote.origin.url", "https://example.com/shop.git"]);
        let cluster = Cluster::up(&folder.join("cluster"), &[&NOTHING_EXPIRES[..], &AUTHORIZER].concat());
        let registry = start_registry(&cluster, "_schemas");
        let file = folder.join("connector.json");
        // Ownership records have the worker's URL, which must not change with its port. So it poses as the proxy too.
        let worker = MockServer::start_raw(move |mut stream| {
            Request::read(stream)?;
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
            respond(&file, &Request::read(stream)?).write(stream)
        });
        Self { folder: folder.to_owned(), cluster, registry, worker, secret: "the first password" }
    }

    pub(super) fn close(self) {
        drop(self.registry);
        self.cluster.stop();
        fs::remove_dir_all(self.folder.join(".git")).expect("the directory is writable");
    }

    pub(super) fn run(&self, command: &str) -> Outcome {
        binary::run_with(&self.folder, &command.split_whitespace().collect::<Vec<_>>(), &self.variables())
    }

    /// Asserts the exit code of a command, and that its output has each of `expected`.
    #[track_caller]
    pub(super) fn expect(&self, command: &str, code: i32, expected: &[&str]) {
        assert_contains(&self.run(command).expect_code(code).transcript(), expected);
    }

    pub(super) fn console(&self) -> Console {
        Console::start(&self.folder, &[], &self.variables())
    }

    #[track_caller]
    pub(super) fn edit(&self, old: &str, new: &str) {
        project::edit(&self.folder.join("topology.yaml"), old, new);
    }

    pub(super) fn newest_run(&self) -> String {
        let runs = self.run("runs --format json").expect_code(0).json();
        runs["runs"][0]["id"].as_str().expect("runs have ids").to_owned()
    }

    fn variables(&self) -> [(&str, &str); 7] {
        [
            ("SERVERS", &self.cluster.servers),
            ("REGISTRY", &self.registry.url),
            ("http_proxy", &self.worker.url),
            ("no_proxy", "localhost"),
            ("SECRET", self.secret),
            ("USER", "ada"),
            ("XDG_STATE_HOME", self.folder.to_str().expect("the path is UTF-8")),
        ]
    }
}

/// Responds as a worker that masks passwords, so that only the hash in the ownership record shows a change of one.
fn respond(file: &Path, request: &Request) -> Response {
    let route = request.route();
    if matches!(route.as_str(), "POST /connectors" | "PUT /connectors/copy/config") {
        let body: Value = serde_json::from_slice(&request.body).expect("valid JSON");
        let mut config = body.get("config").unwrap_or(&body).clone();
        config["password"] = json!("••••••••••••");
        fs::write(file, config.to_string()).expect("the directory is writable");
    }
    let config: Option<Value> = fs::read_to_string(file).ok().and_then(|text| text.parse().ok());
    let info = json!({ "config": config, "type": "sink", "tasks": [{ "task": 0 }] });
    let running = json!({ "id": 0, "state": "RUNNING", "worker_id": "localhost:8083" });
    let status = json!({ "connector": running, "tasks": [running], "type": "sink" });
    let body = match (route.as_str(), config.is_some()) {
        ("GET /connector-plugins", _) => json!([{ "class": "a.CopyConnector", "type": "sink" }]),
        ("GET /connector-plugins/Copy/config", _) => json!([]),
        ("PUT /connector-plugins/Copy/config/validate", _) => {
            let keys = ["connector.class", "tasks.max", "topics", "password", "value.converter"];
            json!({ "configs": keys.map(|name| json!({ "definition": { "name": name, "type": "STRING" } })) })
        }
        ("GET /connectors", exists) if !request.head.contains("expand") => json!(exists.then_some("copy").as_slice()),
        ("GET /", _) | ("GET /connectors", false) => json!({}),
        ("GET /connectors", true) => json!({ "copy": { "info": info, "status": status } }),
        ("GET /connectors/copy/status", true) => status,
        ("GET /connectors/copy/offsets", true) => {
            let partition = json!({ "kafka_topic": "notes", "kafka_partition": 0 });
            json!({ "offsets": [{ "partition": partition, "offset": { "kafka_offset": 0 } }] })
        }
        ("GET /connectors/copy" | "POST /connectors" | "PUT /connectors/copy/config", true) => info,
        _ => return Response::new(404, r#"{"error_code":404,"message":"not found"}"#),
    };
    Response::new(200, body.to_string())
}
