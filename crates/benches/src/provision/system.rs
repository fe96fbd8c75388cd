//! Generates the manifest of a large system: topics, schemas, and services whose access needs a given number of ACLs.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use serde_json::json;

/// The number of topics that each producer writes, with one ACL each.
const TOPICS_PER_PRODUCER: usize = 10;

/// The number of topics that each consumer reads, with one ACL each. A consumer has one more ACL for its group.
const TOPICS_PER_CONSUMER: usize = 19;

/// The size of a generated system.
#[derive(Clone, Copy, Debug)]
pub(crate) struct System {
    pub(crate) topics: usize,
    pub(crate) acls: usize,
    /// How many topics have a schema. All schemas are different.
    pub(crate) subjects: usize,
}

/// The large system of the published results.
pub(crate) const LARGE: System = System { topics: 10_000, acls: 20_000, subjects: 5_000 };

impl System {
    /// Writes a manifest with its schemas, for a cluster and a registry.
    pub(crate) fn write(self, folder: &Path, servers: &str, registry: Option<&str>) {
        let write = |name: &str, text: &str| fs::write(folder.join(name), text).expect("the directory is writable");
        fs::create_dir_all(folder.join("schemas")).expect("the directory is writable");
        for number in 0..self.subjects {
            write(&format!("schemas/event-{number}.avsc"), &schema(number));
        }
        write("topology.yaml", &self.manifest(servers, registry));
    }

    fn manifest(self, servers: &str, registry: Option<&str>) -> String {
        let servers: Vec<&str> = servers.split(',').collect();
        let cluster = json!({ "provider": "external", "bootstrap_servers": servers, "brokers": servers.len() });
        let registry = registry.map_or(json!("none"), |url| json!({ "url": url }));
        let mut text = String::from("topology: large\nversion: 1\naccess: {}\n");
        let mut line = |line: String| writeln!(text, "{line}").expect("writing to a String cannot fail");
        line(format!("environments: {{ bench: {{ cluster: {cluster}, registry: {registry} }} }}"));
        line("defaults: { topics: { partitions: 3, replication_factor: 3, retention: 3d } }".to_owned());
        if self.subjects > 0 {
            line("schemas:".to_owned());
        }
        for number in 0..self.subjects {
            line(format!("  event-{number}: {{ file: schemas/event-{number}.avsc }}"));
        }
        line("topics:".to_owned());
        for number in 0..self.topics {
            let value = if number < self.subjects { format!("event-{number}") } else { "string".to_owned() };
            line(format!("  {}: {{ key: string, value: {value} }}", topic(number)));
        }
        self.services("producers", "writer", self.topics / TOPICS_PER_PRODUCER, TOPICS_PER_PRODUCER, &mut line);
        self.services(
            "consumers",
            "reader",
            (self.acls - self.topics) / (TOPICS_PER_CONSUMER + 1),
            TOPICS_PER_CONSUMER,
            &mut line,
        );
        text
    }

    /// Writes `count` services with `each` topics. The topics are assigned round-robin.
    fn services(self, section: &str, name: &str, count: usize, each: usize, line: &mut impl FnMut(String)) {
        line(format!("{section}:"));
        for service in 0..count {
            let topics = (service * each..(service + 1) * each).map(|number| topic(number % self.topics));
            line(format!("  {name}-{service}: {{ topics: [{}] }}", topics.collect::<Vec<_>>().join(", ")));
        }
    }
}

fn topic(number: usize) -> String {
    format!("team-{}.orders-{number}", number % 97)
}

/// A schema of twelve fields, 0.8 kB.
fn schema(number: usize) -> String {
    let field =
        |field: usize| json!({ "name": format!("field_{field}"), "type": "string", "doc": format!("No. {field}.") });
    let fields: Vec<_> = (0..12).map(field).collect();
    json!({ "type": "record", "name": format!("Event{number}"), "namespace": "shop", "fields": fields }).to_string()
}
