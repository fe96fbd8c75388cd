//! Collects connectors, and reads a `KafkaConnector`, which Strimzi and Jikkou write alike, apart from the key of its class.
//!
//! `apply` leaves an undeclared connector alone. So one that cannot be converted whole is skipped rather than unresolved,
//! and the manifest has it as a comment.

use std::collections::{BTreeMap, BTreeSet};

use super::draft::Draft;
use super::node::{Kind, Node, Part, Section};
use crate::import::FoundConnector;
use crate::source::Location;
use crate::yaml::{Yaml, comment};

/// A connector of the files.
#[derive(Debug)]
pub(super) struct Drafted {
    name: String,
    pub(super) connector: FoundConnector,
    /// Identifies its Connect cluster.
    workers: String,
    place: Location,
    of: String,
    /// Why it cannot be declared.
    obstacle: Option<String>,
}

impl Drafted {
    pub(super) fn new((name, workers): (String, String), place: Location, of: &str) -> Self {
        Self { name, connector: FoundConnector::default(), workers, place, of: of.to_owned(), obstacle: None }
    }

    pub(super) fn set(&mut self, key: String, value: Part) {
        match value {
            Ok(value) => drop(self.connector.config.insert(key, value)),
            Err(why) => self.obstacle = Some(format!("`{key}`: {why}")),
        }
    }

    /// Marks it as paused or stopped.
    pub(super) fn suspend(&mut self) {
        self.obstacle = Some("it is not running, and `apply` starts a connector that it creates".to_owned());
    }

    /// Adds it to a draft, and reports what its declaration omits.
    pub(super) fn add_to(self, draft: &mut Draft) {
        for (variable, _) in self.connector.secrets(&self.name) {
            let why = "a manifest contains no secrets; set this variable, or refer to a config provider";
            draft.skip(self.place, &format!("the value of `${{{variable}}}`"), &self.of, why);
        }
        if self.connector.has_unknown_tables() {
            let why = "the configuration does not name them; declare them, and add them to `writes`";
            draft.skip(self.place, "some topics", &self.of, why);
        }
        draft.connectors.push(self);
    }
}

/// Reads the class, the tasks, the configuration and the state in a `spec`.
pub(super) fn take(names: (String, String), class_key: &str, spec: &mut Section, draft: &mut Draft) {
    let mut drafted = Drafted::new(names, spec.place, &spec.of);
    for (_, key, node) in spec.settings("config") {
        let value = match &node.kind {
            Kind::Null => continue,
            Kind::List(items) => {
                items.iter().map(Node::part).collect::<Result<Vec<_>, _>>().map(|items| items.join(","))
            }
            _ => node.part(),
        };
        drafted.set(key, value);
    }
    for (key, own) in
        [("connector.class", class_key), ("tasks.max", "tasksMax"), ("connector.plugin.version", "version")]
    {
        drafted.connector.config.extend(spec.text(own, draft).map(|value| (key.to_owned(), value)));
    }
    let state = spec.text("state", draft).filter(|state| !state.eq_ignore_ascii_case("running"));
    if spec.flag("pause", draft) || state.is_some() {
        drafted.suspend();
    }
    drafted.add_to(draft);
}

/// The connectors to declare, and the comment with the others, which are reported as skipped.
pub(super) fn select(draft: &mut Draft) -> (BTreeMap<String, FoundConnector>, String) {
    let all = std::mem::take(&mut draft.connectors);
    let names: Vec<String> = draft.found.topics.keys().cloned().collect();
    let topics: BTreeSet<&str> = names.iter().map(String::as_str).collect();
    let (mut declared, mut skipped) = (BTreeMap::new(), Vec::new());
    for Drafted { name, connector, workers, place, of, obstacle } in &all {
        let differs = |other: &Drafted| {
            (&other.name, &other.workers) == (name, workers) && other.connector.config != connector.config
        };
        let why = match obstacle {
            Some(why) => Some(why.as_str()),
            None if *workers != all[0].workers => Some("it is on another Connect cluster than the first connector"),
            None if all.iter().any(differs) => Some("it is declared twice, with other values"),
            None => connector.lack(&topics),
        };
        let Some(why) = why else {
            declared.insert(name.clone(), connector.clone());
            continue;
        };
        draft.skip(*place, of, "", &format!("{why}; the manifest has it as a comment"));
        skipped.push((name.clone(), connector.entry(name, &topics)));
    }
    if skipped.is_empty() {
        return (declared, String::new());
    }
    let lines: Vec<String> = Yaml::section(&skipped).lines().map(comment).collect();
    (declared, format!("\n# Complete these, and move them under `connectors`.\n{}\n", lines.join("\n")))
}
