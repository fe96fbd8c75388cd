//! A system as a large company has it: topics with their settings and schemas, and services that may do what they need.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use serde_json::json;

/// Each producer writes so many topics.
const WRITTEN: usize = 10;

/// Each consumer reads so many; with its group, that is one right more.
const READ: usize = 19;

/// How large it is.
#[derive(Clone, Copy, Debug)]
pub(crate) struct System {
    pub(crate) topics: usize,
    pub(crate) rights: usize,
    /// So many of the topics have a schema, each another one.
    pub(crate) subjects: usize,
}

impl System {
    /// Writes a manifest with its schemas, for a cluster and a registry.
    pub(crate) fn write(self, folder: &Path, servers: &str, registry: Option<&str>) {
        let write = |name: &str, text: &str| fs::write(folder.join(name), text).expect("the folder is writable");
        fs::create_dir_all(folder.join("schemas")).expect("the folder is writable");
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
        let mut line = |line: String| writeln!(text, "{line}").expect("a String takes every write");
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
        self.services("producers", "writer", self.topics / WRITTEN, WRITTEN, &mut line);
        self.services("consumers", "reader", (self.rights - self.topics) / (READ + 1), READ, &mut line);
        text
    }

    /// Services that take turns with the topics.
    fn services(self, section: &str, name: &str, count: usize, each: usize, line: &mut impl FnMut(String)) {
        line(format!("{section}:"));
        for service in 0..count {
            let topics = (service * each..(service + 1) * each).map(|number| topic(number % self.topics));
            line(format!("  {name}-{service}: {{ topics: [{}] }}", topics.collect::<Vec<_>>().join(", ")));
        }
    }
}

pub(crate) fn topic(number: usize) -> String {
    format!("team-{}.orders-{number}", number % 97)
}

/// A schema of twelve fields, 0.8 kB.
fn schema(number: usize) -> String {
    let field =
        |field: usize| json!({ "name": format!("field_{field}"), "type": "string", "doc": format!("No. {field}.") });
    let fields: Vec<_> = (0..12).map(field).collect();
    json!({ "type": "record", "name": format!("Event{number}"), "namespace": "shop", "fields": fields }).to_string()
}
