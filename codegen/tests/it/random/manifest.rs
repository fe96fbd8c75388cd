//! Writes random flows as a manifest, and loads it.

use std::collections::BTreeSet;
use std::path::PathBuf;

use topology::ir::RuntimeSource;
use topology::{Loaded, Severity};

use crate::workspace::repository;

/// The schemas by their names in the manifest. Their types and fields have names that generated code uses too.
const SCHEMAS: &str =
    "{ wide: wide.avsc, narrow: narrow.avsc, hiding: hiding.avsc, message: message.proto, object: object.json }";

/// One processor, and the topics that it needs.
#[derive(Clone)]
pub(super) struct Flow {
    seed: u64,
    /// The name and the body of each stage.
    stages: Vec<(String, String)>,
    topics: BTreeSet<String>,
}

impl Flow {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, stages: Vec::new(), topics: BTreeSet::new() }
    }

    pub(super) fn name(&self) -> String {
        format!("seed-{}", self.seed)
    }

    pub(super) fn has_stage(&self, name: &str) -> bool {
        self.stages.iter().any(|(own, _)| own == name)
    }

    pub(super) fn push(&mut self, name: String, body: String) {
        self.stages.push((name, body));
    }

    /// Declares a topic, and returns its name.
    pub(super) fn topic(&mut self, name: &str, [key, value]: [&str; 2], cleanup: &str) -> String {
        let letters = |text: &str| text.replace(|letter: char| !letter.is_ascii_alphabetic(), "");
        let name = format!("{name}.{}-{}-{cleanup}", letters(key), letters(value));
        let key = if key == "none" { String::new() } else { format!("key: {key}, ") };
        let strategy = if value.starts_with('[') { ", subject_name_strategy: topic_record" } else { "" };
        self.topics.insert(format!("  {name}: {{ {key}value: {value}, cleanup: {cleanup}{strategy} }}\n"));
        name
    }

    fn text(&self) -> String {
        let option = match self.seed % 3 {
            0 => "",
            1 => "    idle: 1m\n",
            _ => "    store: disk\n    on_error: { then: dead_letter }\n",
        };
        let stages: Vec<String> =
            self.stages.iter().map(|(name, body)| format!("      \"{name}\": {{ {body} }}\n")).collect();
        let option = if self.stages.iter().any(|(_, body)| body.starts_with("process")) { option } else { "" };
        format!("  {}:\n    functions: functions.rs\n{option}    flow:\n{}", self.name(), stages.concat())
    }
}

pub(super) fn folder() -> PathBuf {
    repository().join("codegen/tests/projects/random")
}

pub(super) fn text(flows: &[Flow]) -> String {
    let topics: BTreeSet<&str> = flows.iter().flat_map(|flow| &flow.topics).map(String::as_str).collect();
    let (topics, processors): (String, String) = (topics.into_iter().collect(), flows.iter().map(Flow::text).collect());
    format!("topology: random\nversion: 1\nschemas: {SCHEMAS}\ntopics:\n{topics}processors:\n{processors}")
}

pub(super) fn load(flows: &[Flow]) -> Loaded {
    let mut loaded = topology::load("topology.yaml", text(flows), &|path| std::fs::read(folder().join(path)));
    if let Some(topology) = &mut loaded.topology {
        topology.runtime = RuntimeSource::Path(repository().display().to_string());
    }
    loaded
}

pub(super) fn passes_lint(loaded: &Loaded) -> bool {
    loaded.is_whole() && topology::check(loaded).iter().all(|finding| finding.severity != Severity::Error)
}
