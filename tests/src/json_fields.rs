//! The fields of JSON documents, exit codes and metrics, for comparison with those that a release printed.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::binary::Outcome;

/// The observed JSON fields, exit codes, routes and metrics, one line for each.
#[derive(Debug, Default)]
pub struct JsonSurface(pub BTreeSet<String>);

impl JsonSurface {
    /// Runs a command with `--format json`, and adds its output.
    pub fn run(&mut self, folder: &Path, name: &str, args: &[&str]) {
        self.add(name, &crate::binary::run(folder, &[args, &["--format", "json"]].concat()));
    }

    /// Adds the exit code and the output of a command that has printed one document, or one per line.
    pub fn add(&mut self, name: &str, outcome: &Outcome) {
        assert!(!outcome.stdout.is_empty(), "{name}: {}", outcome.transcript());
        for document in serde_json::Deserializer::from_str(&outcome.stdout).into_iter() {
            self.read(name, &document.unwrap_or_else(|error| panic!("{name}: {error}: {}", outcome.transcript())));
        }
        self.0.insert(format!("{name} can end with {}", outcome.code));
    }

    /// Adds every nested field of a value, with its type. A null may stand for any type.
    pub fn read(&mut self, place: &str, value: &Value) {
        collect(place, value, &mut self.0);
    }

    /// Adds the status of each route of the server at `url`, and its JSON fields or metrics.
    pub fn get(&mut self, server: &str, url: &str, routes: &str) {
        let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).build().into();
        for route in routes.split_whitespace() {
            let mut response = agent.get(format!("{url}{route}")).call().expect("the server responds");
            let body = response.body_mut().read_to_string().expect("the body is UTF-8");
            self.0.insert(format!("GET {route}: {}", response.status().as_u16()));
            if route == "/metrics" {
                self.read_metrics(server, &body);
            } else if let Ok(document) = serde_json::from_str(&body) {
                self.read(route, &document);
            }
        }
    }

    /// Adds the name of each sample in a Prometheus exposition, and each of its labels.
    fn read_metrics(&mut self, server: &str, metrics: &str) {
        for sample in metrics.lines().filter(|line| !line.starts_with('#')) {
            let (name, rest) = sample.split_once(['{', ' ']).unwrap_or((sample, ""));
            self.0.insert(format!("{server} metric {name}"));
            let labels = rest.split("\",").filter_map(|label| label.split_once("=\""));
            self.0.extend(labels.map(|(label, _)| format!("{server} metric {name} {{{label}}}")));
        }
    }
}

/// Adds a line to `fields` for every field below `value`, with its type. A null has no type, and is skipped.
fn collect(path: &str, value: &Value, fields: &mut BTreeSet<String>) {
    let kind = match value {
        Value::Null => return,
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => return items.iter().for_each(|item| collect(&format!("{path}[]"), item, fields)),
        Value::Object(members) => {
            return members.iter().for_each(|(name, member)| collect(&format!("{path} .{name}"), member, fields));
        }
    };
    fields.insert(format!("{path}: {kind}"));
}
