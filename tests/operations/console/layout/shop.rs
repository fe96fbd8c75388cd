//! The shop example as a healthy system, with a topic, a service and a group whose names are as long as names can be.
//!
//! Nothing is built: plain clients produce and consume in place of the services, and mock servers provide their metrics.

use std::fmt::Write as _;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime};

use rdkafka::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord};
use tempfile::TempDir;
use topology_tests::cluster::Cluster;
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::registry::Registry;
use topology_tests::{binary, poll, project};

use crate::console::Console;

const TOPICS: [&str; 4] = ["orders", "payments", "revenue-per-minute", "note-words"];
const STAGES: [&str; 9] =
    ["orders", "payments", "by-region", "minutes", "revenue", "words", "by-word", "counts", "count"];

/// The services of the shop that consume, with their topics.
const CONSUMERS: [(&str, &[&str]); 4] = [
    ("revenue", &["orders"]),
    ("report", &["orders", "payments"]),
    ("billing", &["payments"]),
    ("board", &["revenue-per-minute", "note-words"]),
];

pub(super) fn long_topic() -> String {
    "w".repeat(249)
}

pub(super) fn long_service() -> String {
    "m".repeat(64)
}

pub(super) fn long_group() -> String {
    "g".repeat(249)
}

pub(super) fn long_key() -> String {
    "k".repeat(200)
}

pub(super) struct HealthyShop {
    pub(super) console: Console,
    _traffic: Traffic,
    _servers: (Registry, Cluster, TempDir),
}

/// The thread of the clients. It is joined on drop, because a client that closes while the process exits can crash it.
struct Traffic(Option<(Sender<()>, JoinHandle<()>)>);

impl Drop for Traffic {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            drop(thread.join());
        }
    }
}

impl HealthyShop {
    pub(super) fn start() -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let config = ["--ephemeral", "--config", "group.initial.rebalance.delay.ms=0"];
        let cluster = Cluster::serve(&folder.path().join("data"), &topology_tests::ports::free::<3>(), &config);
        let (shop, registry) = (folder.path().join("shop"), Registry::start(&cluster.servers));
        project::copy(&binary::repository().join("examples/shop"), &shop);
        let (topic, service, group) = (long_topic(), long_service(), long_group());
        for (old, new) in [
            ("runtime: { path: ../.. }", String::new()),
            ("\ntopics:\n", format!("\ntopics:\n  {topic}: {{ key: string, value: string }}\n")),
            ("topics: [orders] }", format!("topics: [orders, {topic}] }}")),
            ("\nconsumers:\n", format!("\nconsumers:\n  {service}: {{ topics: [{topic}], group: {group} }}\n")),
        ] {
            project::edit(&shop.join("topology.yaml"), old, &new);
        }
        let variables =
            [("TOPOLOGY_BOOTSTRAP_SERVERS", cluster.servers.as_str()), ("TOPOLOGY_SCHEMA_REGISTRY_URL", &registry.url)];
        binary::run_with(&shop, &["apply", "--yes"], &variables).expect_code(0);
        let traffic = start_traffic(&cluster.client_config());
        let services = ["checkout", &service].into_iter().chain(CONSUMERS.map(|(name, _)| name));
        let instances = services.map(|name| format!("--service={name}={}", serve_metrics(name.to_owned())));
        let flags: Vec<String> = instances.chain(["--allow-writes".to_owned()]).collect();
        let console = Console::start_in(&shop, &flags.iter().map(String::as_str).collect::<Vec<_>>(), &variables);
        console.get("/", None);
        for topic in TOPICS {
            binary::run_with(&shop, &["topic", "produce", topic, "--sample", "60"], &variables).expect_code(0);
        }
        Self { console, _traffic: traffic, _servers: (registry, cluster, folder) }
    }

    /// Waits until every group is healthy, and the graph has rates to show.
    pub(super) fn wait_for_figures(&self) {
        poll::until("the console has rates, and reports no problem", 60, || {
            let (system, graph) = (self.console.document("/api/system"), self.console.document("/api/graph"));
            let groups = system["groups"].as_array().into_iter().flatten();
            let healthy = groups.filter(|group| group["verdict"] == "keeps-up").count();
            let edges = graph["edges"].as_array().into_iter().flatten();
            let rates = edges.filter(|edge| edge["amount"].as_str().is_some_and(|amount| amount.contains('/'))).count();
            let is_ready = healthy > CONSUMERS.len() && rates > TOPICS.len() * 2 && system["attention"][0].is_null();
            if is_ready {
                Ok(())
            } else {
                Err(format!("{healthy} healthy groups, {rates} rates, problems: {:#}", system["attention"]))
            }
        });
    }
}

/// Consumes with a member of each group, and produces to the long topic, until the result is dropped.
fn start_traffic(config: &ClientConfig) -> Traffic {
    let member = |group: &str, topics: &[&str]| {
        let mut config = config.clone();
        config.set("group.id", group).set("client.id", "c".repeat(120)).set("auto.offset.reset", "earliest");
        let consumer: BaseConsumer =
            config.set("auto.commit.interval.ms", "1000").create().expect("a valid client config");
        consumer.subscribe(topics).expect("a client can subscribe");
        consumer
    };
    let (topic, key) = (long_topic(), long_key());
    let mut members = Vec::from(CONSUMERS.map(|(service, topics)| member(&format!("shop-{service}"), topics)));
    members.push(member(&long_group(), &[&topic]));
    let producer: BaseProducer = config.create().expect("a valid client config");
    let (stop, stopped) = channel();
    let thread = thread::spawn(move || {
        let value = "v".repeat(500);
        while stopped.recv_timeout(Duration::from_millis(200)) == Err(RecvTimeoutError::Timeout) {
            producer.send(BaseRecord::to(&topic).key(&key).payload(&value)).expect("the queue has room");
            producer.poll(Duration::ZERO);
            for member in &members {
                while member.poll(Duration::ZERO).is_some() {}
            }
        }
    });
    Traffic(Some((stop, thread)))
}

/// Serves the metrics of a busy instance without errors, and returns its URL.
fn serve_metrics(service: String) -> String {
    let started = Instant::now();
    let server = MockServer::start(move |request| {
        let body = match request.route().as_str() {
            "GET /metrics" => metrics(&service, started.elapsed().as_secs_f64() * 12_345.0),
            "GET /ready" => r#"{"reasons":[]}"#.to_owned(),
            _ => "{}".to_owned(),
        };
        Some(Response::new(200, body))
    });
    server.url
}

fn metrics(service: &str, count: f64) -> String {
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970").as_secs();
    let mut text = format!("topology_service_ready{{topology=\"shop\",name=\"{service}\"}} 1\n");
    let mut add = |sample: String| writeln!(text, "topology_{sample}").expect("a string grows");
    for topic in TOPICS.into_iter().chain([long_topic().as_str()]) {
        add(format!("records_consumed_total{{topic=\"{topic}\"}} {count}"));
        add(format!("records_produced_total{{topic=\"{topic}\"}} {count}"));
        add(format!("handler_seconds_bucket{{topic=\"{topic}\",le=\"0.05\"}} {count}"));
        add(format!("handler_seconds_bucket{{topic=\"{topic}\",le=\"+Inf\"}} {count}"));
    }
    for stage in STAGES {
        add(format!("stage_records_total{{stage=\"{stage}\"}} {count}"));
        add(format!("watermark_seconds{{stage=\"{stage}\",partition=\"0\"}} {now}"));
    }
    text
}
