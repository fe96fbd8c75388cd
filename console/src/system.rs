//! What the console asks, and who answers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use launch::status::Status;
use provision::observed::Controllers;
use provision::{Desired, GroupStatus, Layout, Observed, Plan, Pulse};
use serde::Serialize;
use serde_json::Value;
use topology::Topology;

use crate::action::Actor;

/// Knows a system that runs. Its functions may block: each is called on a thread that can wait.
pub trait System: Send + Sync + 'static {
    /// What is declared now; none where there is no manifest.
    fn topology(&self) -> Option<Arc<Topology>>;

    /// What people call the place where it runs, such as the name of an environment.
    fn place(&self) -> String;

    /// Who can act on it. Default: nobody, and pages only show.
    fn actor(&self) -> Option<&dyn Actor> {
        None
    }

    /// What changes from moment to moment.
    fn now(&self) -> Now;

    /// Which brokers answer. It is asked every second, so it should be quick.
    fn pulse(&self) -> Pulse {
        Pulse::default()
    }

    /// Keeps a line for later runs of the console, every few minutes. Default: nothing is kept.
    fn remember(&self, _line: &str) {}

    /// Gives the lines that were kept in the last day, the oldest first. Default: there are none.
    fn recall(&self, _each: &mut dyn FnMut(&str)) {}

    /// The cluster beside the manifest; or, for people, why it is not known.
    fn compare(&self) -> Result<Comparison, String>;

    /// Records of a topic; or, for people, why there are none.
    fn records(&self, topic: &str, wanted: &Wanted) -> Result<Records, String>;

    /// Gives records of a topic as they come, until `each` breaks off. It is called at least every second; or, for people, why
    /// there are none.
    fn follow(
        &self,
        topic: &str,
        wanted: &Wanted,
        each: &mut dyn FnMut(Coming) -> ControlFlow<()>,
    ) -> Result<(), String>;

    /// The dead letters of every service that keeps any; or, for people, why they are not known.
    fn dead_letters(&self) -> Result<Vec<Letters>, String>;

    /// The subjects of the schema registry; or, for people, why they are not known.
    fn subjects(&self) -> Result<Vec<Subject>, String>;

    /// The versions of a subject, and how `new` differs from `old`; without them, the last one from the one before.
    fn versions(&self, subject: &str, old: Option<u32>, new: Option<u32>) -> Result<Versions, String>;

    /// Which broker has what; or, for people, why it is not known.
    fn layout(&self) -> Result<Layout, String>;

    /// What a process that `topology up` runs says of itself.
    fn told(&self, process: &str) -> Told;

    /// What a processor keeps, as its `/state` answers; or, for people, why it is not known.
    fn kept(&self, service: &str, question: &Question) -> Result<Value, String>;
}

/// What changes from moment to moment.
#[derive(Clone, Debug)]
pub struct Now {
    /// The processes, where `topology up` runs them on this machine.
    pub processes: Option<Status>,
    /// How far consumer groups are; or, for people, why it is not known.
    pub groups: Result<Vec<GroupStatus>, String>,
    /// How many records were ever written to each declared topic that no group reads.
    pub written: BTreeMap<String, i64>,
    /// The topics in which records wait on purpose, until they are tried again.
    pub delayed: BTreeSet<String>,
    /// How long the cluster took to tell all this.
    pub took: Duration,
    /// For people, what went wrong with an action that has gone on after its page was shown.
    pub failure: Option<String>,
}

impl Now {
    /// These groups, and nothing else.
    pub(crate) fn of(groups: Vec<GroupStatus>) -> Self {
        Self {
            processes: None,
            groups: Ok(groups),
            written: BTreeMap::new(),
            delayed: BTreeSet::new(),
            took: Duration::ZERO,
            failure: None,
        }
    }
}

/// The cluster beside the manifest.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// What the manifest asks for; nothing where there is none.
    pub desired: Desired,
    /// What the cluster and the registry have.
    pub observed: Observed,
    /// The steps between the two.
    pub plan: Plan,
    /// Why schemas are not compared, where the registry does not answer: for people.
    pub registry_problem: Option<String>,
    /// Why the manifest is an earlier one than that in its file: for people.
    pub manifest_problem: Option<String>,
    /// Who controls the cluster, if it tells.
    pub controllers: Option<Controllers>,
}

/// What comes of a topic that is followed.
#[derive(Clone, Debug, PartialEq)]
pub enum Coming {
    /// A record.
    Record {
        /// As the object that `topology topic tail --format json` prints.
        record: Value,
        /// How large it is, about.
        bytes: usize,
    },
    /// Nothing new for a while.
    Nothing,
    /// Some records were left out, as there are too many.
    Skipped,
}

/// Which records somebody wants to see, as they typed it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wanted {
    /// Where to begin, such as `-50`, `10m` or `earliest`; empty for the last ones.
    pub from: String,
    /// The condition that they meet; empty for all.
    pub filter: String,
}

/// The dead letters of a service.
#[derive(Clone, Debug, Serialize)]
pub struct Letters {
    /// The service.
    pub service: String,
    /// How many there are.
    pub count: usize,
    /// How many of them were not replayed.
    pub waiting: usize,
    /// Whether there was time to count all.
    pub is_whole: bool,
    /// The last ones as the objects that `topology dlq show --format json` prints, the newest first.
    pub last: Vec<Value>,
}

/// A subject of the registry, and its latest version.
#[derive(Clone, Debug, Serialize)]
pub struct Subject {
    /// Its name.
    pub name: String,
    /// How its schema is written.
    pub format: String,
    /// The latest version.
    pub version: u32,
    /// The id of its schema, which records carry.
    pub id: u32,
    /// What its versions promise each other, if the registry has told that in time.
    pub level: Option<String>,
}

/// The versions of a subject, two of them compared.
#[derive(Clone, Debug, Serialize)]
pub struct Versions {
    /// The numbers of all.
    pub versions: Vec<u32>,
    /// What they promise each other, if the registry tells.
    pub level: Option<String>,
    /// The older one of the two; none where there is no other.
    pub old: Option<Version>,
    /// The newer one.
    pub new: Version,
    /// The document that `topology schema diff --format json` prints.
    pub differences: Option<Value>,
    /// The lines that are in one of the two only, with some around them: as `diff -u` writes them.
    pub lines: Option<String>,
    /// Why the two are not compared: for people.
    pub problem: Option<String>,
}

/// A version of a subject.
#[derive(Clone, Debug, Serialize)]
pub struct Version {
    /// Its number.
    pub version: u32,
    /// The id that records carry.
    pub id: u32,
    /// The schema.
    pub text: String,
}

/// What a process says of itself; or, for people, why it does not.
#[derive(Clone, Debug)]
pub struct Told {
    /// The last lines that it has written, the oldest first.
    pub log: Result<Vec<String>, String>,
    /// What it has counted, in Prometheus' text format.
    pub metrics: Result<String, String>,
}

/// What somebody wants to know of a processor, as they typed it: without a stage, which ones keep something.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Question {
    /// The stage.
    pub stage: String,
    /// The key; empty for all.
    pub key: String,
    /// What keys begin with.
    pub prefix: String,
}

/// Records of a topic.
#[derive(Clone, Debug, Default)]
pub struct Records {
    /// Each as the object that `topology topic tail --format json` prints, the oldest first.
    pub records: Vec<Arc<Value>>,
    /// What one should know about the choice, such as that there are more: a sentence.
    pub note: Option<String>,
}
