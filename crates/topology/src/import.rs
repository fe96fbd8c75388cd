//! Generates a readable manifest for an existing cluster.
//!
//! [`import`] is a pure function of the contents of a cluster and its registry. An item that a manifest cannot express
//! is skipped with a reason if omitting it changes nothing on the cluster, and is otherwise marked as unresolved.
//!
//! * `catalog`: the subjects of a registry; `sample`: what the records of a topic show.
//! * `standalone`: a project for one key schema.
//! * `tools`: the topics of other tools; `selection`: what is imported.
//! * `inference`: the types of a topic; `schemas`: schemas and their files; `payloads`: both, for a whole manifest.
//! * `settings`: converts topic configs to manifest keys.
//! * `services`: the known producers and consumers; `connectors`: sources and sinks.
//! * `clients`: users and quotas; `acls`: grants and ACLs.
//! * `unresolved`: values that could not be read.

mod clients;
mod acls;
mod unresolved;
mod catalog;
mod sample;
mod standalone;
mod tools;
mod selection;
mod inference;
pub(crate) mod schemas;
pub(crate) mod payloads;
mod settings;
mod services;
mod connectors;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use ::schema::Format;
use ::schema::compatibility::Level;

pub use self::clients::FoundAccess;
pub use self::connectors::FoundConnector;
pub(crate) use self::unresolved::{Gaps, OTHER_SETTINGS};

use self::catalog::Catalog;
use self::payloads::{Payloads, Remarks, Survey};
use self::schemas::Existing;
use crate::grammar::version::ManifestVersion;
use crate::internal::access::Acl;
use crate::name::TopologyName;
use crate::yaml::{Style, Yaml};

/// What only the other crates of this workspace use. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use glob::Pattern;

    pub use crate::import::catalog::{Catalog, CatalogSubject, CatalogVersion, VersionKey};
    pub use crate::import::payloads::{Remarks, Survey};
    pub use crate::import::sample::{HeaderSample, KeyPlacement, SideSample, TopicSample, WriterSchema};
    pub use crate::import::selection::{Omission, Omissions, Patterns};
    pub use crate::import::settings::setting_text;
    pub use crate::import::standalone::json_key_project;
    pub use crate::import::tools::resembles_internal;
    use crate::import::{Details, Found, Imported, Place, TopologyName, project, unreadable_settings};

    /// Like [`import_detailed`](super::import_detailed), with the subjects and the samples of a survey.
    pub fn import_surveyed(
        name: &TopologyName,
        place: &Place,
        (found, details): (&Found, &Details),
        survey: &Survey,
    ) -> (Imported, Remarks) {
        project(name, place, (found, details, survey), &unreadable_settings(details))
    }
}

/// The contents of a cluster and its registry, or the declarations of another tool.
#[derive(Clone, Debug, Default)]
pub struct Found {
    /// The topics by name.
    pub topics: BTreeMap<String, FoundTopic>,
    /// The newest version of each subject.
    pub subjects: BTreeMap<String, FoundSubject>,
    /// The services. Only other tools' files declare any.
    pub services: Vec<FoundService>,
    /// The ACLs, users and quotas.
    pub access: FoundAccess,
}

/// An existing topic.
#[derive(Clone, Debug, Default)]
pub struct FoundTopic {
    /// The number of partitions.
    pub partitions: u32,
    /// The replication factor.
    pub replication_factor: u32,
    /// Its config overrides, in Kafka's notation.
    pub config: BTreeMap<String, String>,
    /// The primitive type of keys without a schema; `bytes` if unknown.
    pub key: Option<String>,
    /// The primitive type of values without a schema; `bytes` if unknown.
    pub value: Option<String>,
    /// Its description.
    pub doc: Option<String>,
    /// Its owner.
    pub owner: Option<String>,
    /// Whether it is protected from deletion.
    pub protected: bool,
}

impl FoundTopic {
    fn is_compacted(&self) -> bool {
        self.config.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"))
    }
}

/// A service that consumes or produces topics.
#[derive(Clone, Debug)]
pub struct FoundService {
    /// The name.
    pub name: String,
    /// Its description.
    pub doc: Option<String>,
    /// The topics that it reads.
    pub reads: Vec<String>,
    /// The topics that it writes.
    pub writes: Vec<String>,
    /// Its consumer group.
    pub group: Option<String>,
}

/// The newest version of a subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundSubject {
    /// The schema format.
    pub format: Format,
    /// The schema definition.
    pub schema: String,
    /// The schema references: each name with its subject.
    pub references: Vec<(String, String)>,
    /// The subject-level settings, by their manifest keys.
    pub settings: Vec<(String, String)>,
}

/// The cluster to declare under `environments`.
#[derive(Clone, Debug)]
pub enum Place {
    /// YAML copied from another manifest.
    Written(String),
    /// An external cluster, by its addresses. Credentials are not included.
    At {
        /// The addresses of brokers.
        bootstrap_servers: Vec<String>,
        /// The number of brokers.
        brokers: u32,
        /// The registry, if there is one, and whether it requires basic authentication.
        registry: Option<(String, bool)>,
    },
    /// The embedded cluster, with as many brokers as topics need.
    Here {
        /// The highest replication factor of any topic.
        brokers: u32,
    },
}

/// An imported project.
#[derive(Clone, Debug)]
pub struct Imported {
    /// The manifest and the schemas, by their paths.
    pub files: BTreeMap<String, String>,
    /// The skipped subjects, each with the reason.
    pub left_out: Vec<(String, String)>,
    /// The skipped principals, users, quotas and connectors, each with the reason.
    pub unnamed: Vec<(String, String)>,
}

/// Additional input of an import, besides [`Found`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Details {
    /// ACLs of any kind.
    pub acls: Vec<Acl>,
    /// The topics whose settings could not be read. Each gets an `!unresolved` entry, which lint reports as an error.
    pub unreadable: Vec<String>,
    /// The connectors by name.
    pub connectors: BTreeMap<String, FoundConnector>,
    /// The URL of their Connect cluster, and whether it requires basic authentication. Used with [`Place::At`].
    pub connect: Option<(String, bool)>,
}

/// Generates a project from the contents of a cluster.
pub fn import(name: &TopologyName, place: &Place, found: &Found) -> Imported {
    import_detailed(name, place, found, &Details::default())
}

/// Like [`import()`], with [`Details`].
pub fn import_detailed(name: &TopologyName, place: &Place, found: &Found, details: &Details) -> Imported {
    import_with_gaps(name, place, (found, details), &unreadable_settings(details))
}

fn unreadable_settings(details: &Details) -> Gaps {
    let mut gaps = Gaps::default();
    for topic in &details.unreadable {
        let why = "the import needs DescribeConfigs on this topic to read its settings".to_owned();
        gaps.topics.entry(topic.clone()).or_default().settings.insert(OTHER_SETTINGS.to_owned(), why);
    }
    gaps
}

/// Writes a project in which some values are unresolved.
pub(crate) fn import_with_gaps(
    name: &TopologyName,
    place: &Place,
    (found, details): (&Found, &Details),
    gaps: &Gaps,
) -> Imported {
    let survey = Survey { catalog: Catalog::of_latest(&found.subjects), ..Survey::default() };
    project(name, place, (found, details, &survey), gaps).0
}

fn project(
    name: &TopologyName,
    place: &Place,
    (found, details, survey): (&Found, &Details, &Survey),
    gaps: &Gaps,
) -> (Imported, Remarks) {
    let Payloads { topics: mut payloads, mut schemas, skipped, mut remarks } =
        Payloads::of(&found.topics, survey, &Existing::default());
    remarks.warnings.retain(|(topic, _)| survey.samples.contains_key(topic));
    let defaults = Defaults::of(found, gaps);
    let mut topics: Vec<(String, Yaml)> = found
        .topics
        .iter()
        .map(|(name, topic)| {
            let mut fields = about(topic);
            fields.extend(payloads.remove(name.as_str()).unwrap_or_default());
            fields.extend(defaults.others(topic));
            if let Some(gaps) = gaps.topics.get(name) {
                gaps.mark(&mut fields);
            }
            (name.clone(), Yaml::Map(fields))
        })
        .collect();
    let names: BTreeSet<&str> = found.topics.keys().map(String::as_str).collect();
    let mut unnamed = Vec::new();
    let access = clients::section((&found.access, &details.acls), &names, &gaps.acls, &mut unnamed);
    let [connectors, external] = connectors::sections(&details.connectors, &names, &mut unnamed);
    topics.extend(external);
    let mut text = format!("topology: {name}\nversion: {}\n", ManifestVersion::NEWEST.0);
    let allowances = services::allowances(found, details.connectors.values().map(|it| it.uses(&names)));
    if !allowances.is_empty() {
        text += "\n# Remove these once the services are declared.\nallow:\n";
        text.extend(allowances.iter().map(|(code, why)| format!("  {code}: {why}\n")));
    }
    let environments = gaps.cluster.as_deref().map_or_else(|| place.text(details.connect.as_ref()), unknown_cluster);
    if !environments.is_empty() {
        text += "\n";
        text += &environments;
    }
    let [producers, consumers] = services::entries(&found.services);
    let sections = [
        ("defaults", defaults.section().into_iter().chain(global_level(&survey.catalog)).collect()),
        ("schemas", std::mem::take(&mut schemas.entries)),
        ("topics", topics),
        ("producers", producers),
        ("consumers", consumers),
        ("connectors", connectors),
        ("access", access),
    ];
    let notes: Vec<_> = remarks
        .warnings
        .iter()
        .map(|(topic, text)| (format!("/{topic}"), wrapped(&format!("Review: {text}"))))
        .collect();
    for (key, section) in sections.iter().filter(|(_, section)| !section.is_empty()) {
        let section = Yaml::commented_section(section, if *key == "topics" { &notes } else { &[] });
        write!(text, "\n{key}:\n{section}").expect("writing to a string cannot fail");
    }
    if !gaps.others.is_empty() {
        text += "\n# Declare each of these above, or delete its line if it is not needed.\n";
        text.extend(gaps.others.iter().map(|why| format!("{}:\n", Yaml::unresolved(why).flow(Style::Manifest))));
    }
    let mut files = schemas.files;
    files.insert("topology.yaml".to_owned(), text);
    (Imported { files, left_out: skipped.into_iter().collect(), unnamed }, remarks)
}

/// Breaks a comment into lines that fit beside the indentation of a topic.
fn wrapped(text: &str) -> String {
    const WIDTH: usize = 115;
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        match lines.last_mut().filter(|line| line.len() + word.len() <= WIDTH) {
            Some(line) => *line += &format!("{word} "),
            None => lines.push(format!("{word} ")),
        }
    }
    lines.iter().map(|line| line.trim_end()).collect::<Vec<_>>().join("\n")
}

/// The entry of `defaults` for a global compatibility level other than the usual one.
fn global_level(catalog: &Catalog) -> Option<(String, Yaml)> {
    let level = catalog.level.filter(|level| *level != Level::Backward)?;
    let entry = ("global_compatibility".to_owned(), Yaml::Text(level.to_string().to_lowercase()));
    Some(("schemas".to_owned(), Yaml::Map(vec![entry])))
}

/// Writes an environment whose address the user must fill in.
///
/// The `!unresolved` tag is a separate key rather than the address. An environment with an unresolved address would be
/// dropped, and lint would then check the topics against the embedded cluster.
fn unknown_cluster(why: &str) -> String {
    let cluster = "provider: external\n      bootstrap_servers: [\"broker.invalid:9092\"]";
    format!(
        "environments:\n  live:\n    cluster:\n      {cluster}\n      {}:\n",
        Yaml::unresolved(why).flow(Style::Manifest)
    )
}

/// The `doc`, `owner` and `protected` keys of a topic, as far as they are known.
fn about(topic: &FoundTopic) -> Vec<(String, Yaml)> {
    let text = |key: &str, text: &Option<String>| text.as_ref().map(|text| (key.to_owned(), Yaml::text(&**text)));
    let protected = topic.protected.then(|| ("protected".to_owned(), Yaml::Literal(true.into())));
    [text("doc", &topic.doc), text("owner", &topic.owner), protected].into_iter().flatten().collect()
}

/// The topic `defaults`: the most common values among the topics. A count is 0 if any topic uses the broker default.
struct Defaults {
    partitions: u32,
    replication_factor: u32,
    /// The settings that every topic has with the same value.
    config: BTreeMap<String, String>,
}

impl Defaults {
    fn of(found: &Found, gaps: &Gaps) -> Self {
        let topics = || found.topics.values();
        let mut config = BTreeMap::new();
        if let Some(first) = topics().next().filter(|_| found.topics.len() > 1) {
            config.clone_from(&first.config);
            config.retain(|key, value| topics().all(|topic| topic.config.get(key) == Some(value)));
        }
        let common = |key: &str, count: fn(&FoundTopic) -> u32| {
            let is_read = |name: &String| gaps.topics.get(name).is_none_or(|gaps| !gaps.fields.contains_key(key));
            let counts = || found.topics.iter().filter(|(name, _)| is_read(name)).map(|(_, topic)| count(topic));
            counts().find(|count| *count == 0).or_else(|| most_frequent(counts()))
        };
        Self {
            partitions: common("partitions", |topic| topic.partitions).unwrap_or(1),
            replication_factor: common("replication_factor", |topic| topic.replication_factor).unwrap_or(3),
            config,
        }
    }

    fn section(&self) -> Vec<(String, Yaml)> {
        let mut fields = Vec::new();
        fields.extend(number("partitions", self.partitions, 1));
        fields.extend(number("replication_factor", self.replication_factor, 3));
        fields.extend(settings(self.config.iter()));
        if fields.is_empty() { Vec::new() } else { vec![("topics".to_owned(), Yaml::Map(fields))] }
    }

    /// The values in which a topic differs from the defaults.
    fn others(&self, topic: &FoundTopic) -> Vec<(String, Yaml)> {
        let mut fields = Vec::new();
        fields.extend(number("partitions", topic.partitions, self.partitions));
        fields.extend(number("replication_factor", topic.replication_factor, self.replication_factor));
        fields.extend(settings(topic.config.iter().filter(|(key, _)| !self.config.contains_key(*key))));
        fields
    }
}

fn number(key: &str, value: u32, default: u32) -> Option<(String, Yaml)> {
    let written = match value {
        0 => Yaml::unresolved(&format!("some topics use the broker default for `{key}`; enter that default here")),
        _ => Yaml::Text(value.to_string()),
    };
    (value != default).then(|| (key.to_owned(), written))
}

pub(crate) fn settings<'a>(config: impl Iterator<Item = (&'a String, &'a String)>) -> Vec<(String, Yaml)> {
    let (mut fields, mut others) = (Vec::new(), Vec::new());
    for (key, value) in config {
        let (key, value, has_place) = settings::written(key, value);
        if has_place { &mut fields } else { &mut others }.push((key, value));
    }
    if !others.is_empty() {
        fields.push(("config".to_owned(), Yaml::Map(others)));
    }
    fields
}

/// The most frequent number; the smallest one if there is a tie.
pub(crate) fn most_frequent(numbers: impl Iterator<Item = u32>) -> Option<u32> {
    let mut counts: BTreeMap<u32, usize> = BTreeMap::new();
    numbers.for_each(|number| *counts.entry(number).or_default() += 1);
    counts.into_iter().rev().max_by_key(|(_, count)| *count).map(|(number, _)| number)
}

impl Place {
    fn text(&self, connect: Option<&(String, bool)>) -> String {
        match self {
            Self::Written(text) => text.clone(),
            Self::At { .. } => {
                format!("environments:\n{}", Yaml::section(&[("live".to_owned(), self.environment(connect))]))
            }
            Self::Here { brokers: ..=3 } => String::new(),
            Self::Here { brokers } => {
                format!("environments:\n  local: {{ cluster: {{ provider: embedded, brokers: {brokers} }} }}\n")
            }
        }
    }

    /// The entry of an environment at these addresses. It is empty for any other kind of place.
    pub(crate) fn environment(&self, connect: Option<&(String, bool)>) -> Yaml {
        let Self::At { bootstrap_servers, brokers, registry } = self else { return Yaml::Map(Vec::new()) };
        let text = |key: &str, value: &str| (key.to_owned(), Yaml::text(value));
        let servers = Yaml::List(bootstrap_servers.iter().map(Yaml::text).collect());
        let cluster = vec![
            text("provider", "external"),
            ("bootstrap_servers".to_owned(), servers),
            text("brokers", &brokers.to_string()),
        ];
        let mut environment = vec![("cluster".to_owned(), Yaml::Map(cluster))];
        let servers = [("registry", "SCHEMA_REGISTRY", registry.as_ref()), ("connect", "CONNECT", connect)];
        for (key, variable, server) in servers {
            let Some((url, has_password)) = server else { continue };
            let mut fields = vec![text("url", url)];
            if *has_password {
                fields.push(text("username", &format!("${{TOPOLOGY_{variable}_USERNAME}}")));
                fields.push(text("password", &format!("${{TOPOLOGY_{variable}_PASSWORD}}")));
            }
            environment.push((key.to_owned(), Yaml::Map(fields)));
        }
        Yaml::Map(environment)
    }
}
