//! Compares two Compose files, and lists the steps that `docker compose up` does not take.
//!
//! `up` leaves the containers of removed services running, gives a renamed service a new volume, and the exported script
//! creates only missing topics.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde_json::Value as Json;
use topology::internal::ir::{Connect, Namespace, Service};
use topology::name::ConnectorName;
use topology::yaml;

use super::connect::SCRIPT;
use super::{FILE, FIRST_BROKER_PORT, KAFKA, REGISTRY};
use crate::Upgrade;
use crate::connect::{DELETION, PORT};
use crate::deployment::Deployment;
use crate::service::{self, STATE};
use crate::text::is_variable_name;
use crate::upgrade::{Inventory, Steps, TopicChanges, listed, outboxes, rename_warning, unreadable, unrecognised};

/// The image that copies a volume.
const COPY_IMAGE: &str = "busybox:1.37";

/// An exported Compose file.
#[derive(Clone, Copy)]
struct Project<'a> {
    name: &'a str,
    json: &'a Json,
}

/// The warnings about replacing the previous export, which may be unknown, with `document`. `inventory` is `None` if
/// the new export creates all topics and schemas itself.
pub(super) fn warnings(
    deployment: Deployment<'_>,
    document: &Json,
    inventory: Option<&Inventory>,
    upgrade: Upgrade<'_>,
) -> Vec<String> {
    let (mut warnings, mut documents) = (Vec::new(), Vec::new());
    for file in upgrade.previous {
        match yaml::read(&file.text) {
            Some(read) if file.text.starts_with("# Runs the system in containers.") => documents.extend(read),
            Some(_) => {}
            None => warnings.push(unreadable(file)),
        }
    }
    let (old, new) = (
        documents.iter().find_map(Project::of),
        Project { name: deployment.topology.name.value.as_str(), json: document },
    );
    let addresses = (&*format!("localhost:{FIRST_BROKER_PORT}"), &*format!("http://localhost:{REGISTRY}"));
    // If the brokers are new, they have no topics yet, so the previous topics are irrelevant.
    let previous = old.filter(|old| new.brokers() == 0 || old.name == new.name && old.brokers() > 0).map(|old| {
        let mut previous = Inventory::read(upgrade.previous);
        previous.partitions.extend(old.partitions());
        previous
    });
    let topics = TopicChanges::new(deployment.topology, deployment.environment, addresses, previous.as_ref());
    warnings.extend(topics.warnings(deployment.resources, &|services| old.unwrap_or(new).stop(services)));
    let Some(old) = old else {
        let stop = |old: &str| format!("docker compose -p {} stop {old}", new.name);
        let services = deployment.topology.deployed_services();
        warnings.extend(unrecognised(upgrade));
        warnings.extend(services.filter_map(|service| rename_warning(deployment.topology, service, stop)));
        return warnings;
    };
    let brokers = [old, new].map(Project::brokers);
    if brokers[0] != brokers[1] && !brokers.contains(&0) {
        warnings.push(format!(
            "the previous export has {} brokers, and Compose cannot move their replicas or resize the controller quorum\n    \
             help: keep that number, or delete all records with `docker compose -p {} down --volumes`",
            brokers[0], old.name
        ));
    }
    let mut steps = outboxes::drain(deployment.topology, upgrade.previous);
    steps.append(before(deployment, [old, new], &topics, inventory));
    let caches = old.services().filter(|name| old.has_cache(name) && !(old.name == new.name && new.has_volume(name)));
    let caches: Vec<String> = caches.map(|name| format!("docker volume rm --force {}_{name}", old.name)).collect();
    if !steps.is_empty() || !caches.is_empty() {
        let file = upgrade.path(FILE).filter(|_| upgrade.output != Some(".")).map(|path| format!(" -f {path}"));
        let up = format!("docker compose{} up --build --detach --remove-orphans", file.unwrap_or_default());
        steps.run("Start this export.", [up]);
        steps.run("Delete the volumes with state that is no longer used. The changelogs remain.", caches);
        warnings.push(steps.upgrade_warning());
    }
    warnings
}

/// The steps before `docker compose up`.
fn before(
    deployment: Deployment<'_>,
    [old, new]: [Project<'_>; 2],
    topics: &TopicChanges<'_>,
    inventory: Option<&Inventory>,
) -> Steps {
    let mut steps = Steps::default();
    let (known, required) = (old.variables(), new.variables());
    if !required.is_subset(&known) {
        steps.manual(format!("Set {} in the environment or in .env.", listed(required.difference(&known))));
    }
    steps.change_prefix(old.prefix(), new.prefix());
    let is_same = old.name == new.name;
    // The workers store their connectors in Kafka, and would run them again even if they are removed now and added later.
    let (workers, declared) = (Connect::PROCESS, new.connectors());
    let deletions = old.connectors().into_iter().filter(|name| is_same && !declared.contains(name)).map(|name| {
        let address = format!("$(docker compose -p {} port {workers} {PORT})", old.name);
        format!("curl --request DELETE \"http://{address}/connectors/{name}\"")
    });
    steps.run(DELETION, deletions);
    let removed: Vec<&str> = old.services().filter(|name| !is_same || new.service(name).is_null()).collect();
    let successor = |name: &str| {
        let is_it = |service: &&Service| {
            service.name.as_str() == name || service.was.as_ref().is_some_and(|was| was.value.as_str() == name)
        };
        let is_new = |service: &&Service| !is_same || !old.has_volume(service.name.as_str());
        deployment
            .topology
            .deployed_services()
            .filter(|service| service::has_sqlite(service))
            .filter(is_new)
            .find(is_it)
    };
    let databases = old.services().filter(|name| old.has_database(name) && !(is_same && new.has_database(name)));
    let databases: Vec<_> = databases.map(|name| (name, successor(name))).collect();
    for (name, _) in databases.iter().filter(|(_, successor)| successor.is_none()) {
        steps.manual(format!(
            "Stop the writes to the SQLite outbox of `{name}`, and wait until the metric topology_outbox_seconds is 0. Its volume \
             will remain."
        ));
    }
    steps.run(
        "Stop the services that were removed or renamed. They would keep running beside the new ones.",
        (!removed.is_empty()).then(|| format!("docker compose -p {} stop {}", old.name, removed.join(" "))),
    );
    let copies = databases.iter().filter_map(|(name, successor)| {
        let (from, to) = (format!("{}_{name}", old.name), format!("{}_{}", new.name, (*successor)?.name));
        Some(format!("docker run --rm -v {from}:/from:ro -v {to}:/to {COPY_IMAGE} cp -a /from/. /to"))
    });
    steps.run("Copy the SQLite databases to the volumes of the new names.", copies);
    if !is_same && old.brokers() > 0 {
        steps.manual(format!(
            "The project `{}` starts with empty brokers. The records stay in the volumes of `{}`.",
            new.name, old.name
        ));
    }
    let (old_topics, new_topics) = (old.topics(), new.topics());
    let is_changed =
        is_same && old_topics.iter().any(|(name, options)| new_topics.get(name).is_some_and(|new| new != options));
    if is_changed || inventory.is_some_and(|new| topics.differ_from(new)) || new.brokers() == 0 && !steps.is_empty() {
        topics.apply(&mut steps);
    } else if !topics.need_migration() {
        topics.migrate(true, &mut steps);
    }
    steps.append(topics.steps(&|services| old.stop(services)));
    steps
}

impl<'a> Project<'a> {
    fn of(json: &'a Json) -> Option<Self> {
        Some(Self { name: json["name"].as_str().filter(|name| is_name(name))?, json })
    }

    fn services(self) -> impl Iterator<Item = &'a str> {
        let services = self.json["services"].as_object().into_iter().flatten();
        services.map(|(name, _)| name.as_str()).filter(|name| is_name(name))
    }

    fn service(self, name: &str) -> &'a Json {
        &self.json["services"][name]
    }

    /// The name prefix that the project's services use; empty if they have none.
    fn prefix(self) -> &'a str {
        let prefix = |name: &str| self.service(name)["environment"][Namespace::PREFIX_VARIABLE].as_str();
        self.services().find_map(prefix).unwrap_or_default()
    }

    fn brokers(self) -> usize {
        self.services().filter(|name| !self.service(name)["environment"]["KAFKA_NODE_ID"].is_null()).count()
    }

    /// The connectors that the project's script creates. Their names are safe in a command without quoting.
    fn connectors(self) -> Vec<&'a str> {
        let commands = self.services().filter_map(|name| self.service(name)["command"].as_array());
        let scripts = commands.filter(|words| words.get(1).is_some_and(|word| word == SCRIPT));
        let names = scripts.flat_map(|words| words.iter().skip(2)).filter_map(Json::as_str);
        names.filter(|name| name.parse::<ConnectorName>().is_ok()).collect()
    }

    fn has_volume(self, name: &str) -> bool {
        self.service(name)["volumes"][0] == format!("{name}:{STATE}")
    }

    fn has_database(self, name: &str) -> bool {
        self.has_volume(name) && self.service(name)["working_dir"] == STATE
    }

    fn has_cache(self, name: &str) -> bool {
        self.has_volume(name) && !self.has_database(name)
    }

    /// The options of each topic that the project's script creates.
    fn topics(self) -> BTreeMap<&'a str, &'a str> {
        let repository = KAFKA.split(':').next().unwrap_or(KAFKA);
        let is_kafka =
            |name: &&str| self.service(name)["image"].as_str().is_some_and(|image| image.starts_with(repository));
        let scripts =
            self.services().filter(is_kafka).filter_map(|name| self.json["configs"][name]["content"].as_str());
        scripts
            .flat_map(str::lines)
            .filter_map(|line| line.strip_prefix("create ")?.split_once(" --partitions "))
            .collect_map()
    }

    fn partitions(self) -> BTreeMap<String, u32> {
        let count = |(name, options): (&str, &str)| Some((name.to_owned(), options.split(' ').next()?.parse().ok()?));
        self.topics().into_iter().filter_map(count).collect_map()
    }

    /// The variables that Compose requires.
    fn variables(self) -> BTreeSet<String> {
        let text = self.json["services"].to_string().replace("$$", "");
        let names = text.split("${").skip(1).filter_map(|rest| Some(rest.split_once(":?")?.0));
        names.filter(|name| is_variable_name(name)).map(str::to_owned).collect()
    }

    fn stop(self, services: &[&Service]) -> Vec<String> {
        let names: Vec<&str> =
            self.services().filter(|name| services.iter().any(|service| service.name.as_str() == *name)).collect();
        Vec::from_iter((!names.is_empty()).then(|| format!("docker compose -p {} stop {}", self.name, names.join(" "))))
    }
}

/// Whether this is a name that an export could have written. Such names are safe in a command without quoting.
fn is_name(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.chars().all(|character| character.is_ascii_alphanumeric() || character == '-')
}
