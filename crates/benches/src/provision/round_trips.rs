//! Counts the sequential round trips and the bytes of `plan` and `apply`, on a remote cluster that three teams share.

use std::fs;
use std::path::Path;

use serde_json::{Map, Value, json};
use tempfile::TempDir;
use topology_bench::cluster::ClusterUnderTest;
use topology_bench::{cli, options, remote};
use topology_tests::registry::Registry;

const APPLY: &[&str] = &["apply", "--yes", "--quiet"];
const SCHEMA_VERSIONS: usize = 3;

/// A manifest whose topics each have one subject and four ACLs.
struct Team {
    folder: TempDir,
    topics: usize,
    /// The retention of the first topic, which is the setting that the benchmark changes.
    retention_days: u32,
}

/// The addresses of the brokers and the registry.
struct Endpoints {
    servers: String,
    registry: String,
}

pub(crate) fn measure(cluster: &ClusterUnderTest) {
    let registry = Registry::start(&cluster.servers);
    let direct = Endpoints { servers: cluster.servers.clone(), registry: registry.url.clone() };
    let proxied = Endpoints { servers: remote::kafka(&cluster.servers), registry: remote::http(&registry.url) };
    let [mut other, mut large, small] = [100, 500, 10].map(|topics| Team::provision(topics, &direct));
    println!("\n{:<50} round trips  MB received  seconds  MB peak", cluster.name);
    report("plan of 500 topics and subjects", large.write(&proxied), &["plan", "--detailed-exitcode"]);
    report("plan of 10 topics and subjects", small.write(&proxied), &["plan", "--detailed-exitcode"]);

    large.retention_days += 1;
    report("apply of one change", large.write(&proxied), APPLY);

    large.retention_days += 1;
    report("plan of one change", large.write(&proxied), &["plan", "--output", "plan.json"]);
    report("apply of that plan", large.folder.path(), &["apply", "plan.json"]);

    large.retention_days += 1;
    other.retention_days += 1;
    cli::measure(large.write(&proxied), &["plan", "--output", "later.json"]);
    cli::measure(other.write(&direct), APPLY);
    report("apply of a saved plan, after another team's run", large.folder.path(), &["apply", "later.json"]);

    large.retention_days += 1;
    other.retention_days += 1;
    cli::measure(other.write(&direct), APPLY);
    report("apply of one change, after another team's run", large.write(&proxied), APPLY);
}

#[expect(clippy::cast_precision_loss, reason = "the byte counts are far below 2^52")]
fn report(what: &str, folder: &Path, args: &[&str]) {
    remote::take_traffic();
    let cost = cli::measure(folder, args);
    let traffic = remote::take_traffic();
    let received = traffic.received_bytes as f64 / 1e6;
    println!(
        "{what:<50} {:>11} {received:>12.2} {:>8.2} {:>8.0}",
        traffic.round_trips, cost.seconds, cost.peak_megabytes
    );
    if options::has("--traffic") {
        println!("    {traffic}");
    }
}

impl Team {
    /// Applies the manifest once for each schema version, which also gives the cluster a history of runs.
    fn provision(topics: usize, endpoints: &Endpoints) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let team = Self { folder, topics, retention_days: 3 };
        for version in 1..=SCHEMA_VERSIONS {
            let field =
                |field| json!({ "name": format!("field_{field}"), "type": ["null", "string"], "default": null });
            let fields: Vec<Value> = (0..12 + version).map(field).collect();
            for number in 0..topics {
                let schema = json!({ "type": "record", "name": format!("Event{number}"), "namespace": team.name(), "fields": fields });
                team.write_file(&format!("s{number}.avsc"), &schema);
            }
            cli::measure(team.write(endpoints), APPLY);
        }
        team
    }

    fn name(&self) -> String {
        format!("team{}", self.topics)
    }

    /// Writes the manifest, and returns its directory.
    fn write(&self, endpoints: &Endpoints) -> &Path {
        let name = self.name();
        let mut schemas = Map::new();
        let mut topics = Map::new();
        let mut grants = Vec::new();
        for number in 0..self.topics {
            let topic = format!("{name}.t{number:04}");
            let schema = format!("s{number}");
            let retention = format!("{}d", if number == 0 { self.retention_days } else { 3 });
            for (role, operation) in [("w", "write"), ("a", "read"), ("b", "read"), ("c", "read")] {
                grants.push(json!({ "principal": format!("User:{name}-{role}{}", number % 25), operation: [topic] }));
            }
            topics.insert(
                topic,
                json!({ "key": "string", "value": schema, "replication_factor": 1, "retention": retention }),
            );
            schemas.insert(schema, json!(format!("s{number}.avsc")));
        }
        let cluster = json!({ "provider": "external", "bootstrap_servers": endpoints.servers });
        let manifest = json!({
            "topology": name,
            "version": 1,
            "environments": { "prod": { "cluster": cluster, "registry": { "url": endpoints.registry } } },
            "schemas": schemas,
            "topics": topics,
            "access": { "grants": grants },
        });
        self.write_file("topology.yaml", &manifest);
        self.folder.path()
    }

    fn write_file(&self, name: &str, content: &Value) {
        fs::write(self.folder.path().join(name), format!("{content:#}\n")).expect("the directory is writable");
    }
}
