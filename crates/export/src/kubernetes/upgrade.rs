//! Compares the resources of two exports, and lists the steps that `kubectl apply` does not take.
//!
//! `apply` deletes nothing, so a workload whose kind or name has changed would run beside its successor. It also cannot
//! change immutable fields.
//!
//! * `object`: a resource, and the commands that address it.
//! * `volumes`: claim templates and their volumes.

mod object;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde_json::Value as Json;
use topology::internal::ir::{Service, Topology};
use topology::yaml;

use self::object::{ACTIVE, Object, PASSIVE, of_kinds};
use super::kustomization::{self, is_kustomization};
use super::{Content, Namespace, System};
use crate::connect::DELETION;
use crate::deployment::Deployment;
use crate::resources::Resources;
use crate::upgrade::{Inventory, Steps, TopicChanges, listed, outboxes, rename_warning, unreadable, unrecognised};
use crate::{Error, Upgrade, image, login, name};

/// The resources of the previous export.
#[derive(Default)]
pub(super) struct Previous {
    documents: Vec<Json>,
    /// The previous topics, from inventory comments or `KafkaTopic` resources.
    inventory: Inventory,
    /// Warnings about previous files that were not read or not compared.
    pub(super) warnings: Vec<String>,
}

/// The resources of both exports.
struct Comparison<'a> {
    system: &'a System<'a>,
    old: Vec<Object<'a>>,
    new: Vec<Object<'a>>,
    /// The old resources that the new export does not have.
    removed: Vec<Object<'a>>,
    /// The resources that exist in both exports, as `[old, new]`.
    pairs: Vec<[Object<'a>; 2]>,
}

impl Previous {
    pub(super) fn read(upgrade: Upgrade<'_>, deployment: Deployment<'_>, namespace: Option<&Namespace>) -> Self {
        let listing = upgrade
            .previous
            .iter()
            .find(|file| is_kustomization(&file.name) && kustomization::is_generated(&file.text));
        let environment = listing.and_then(|file| kustomization::environment(&file.text));
        let mut previous = Self::default();
        // A file that the previous kustomization does not list is a leftover of an older export.
        let is_listed = |name: &str| listing.is_none_or(|file| file.text.contains(&format!("- {name}")));
        let files = upgrade.previous.iter().filter(|file| !is_kustomization(&file.name) && is_listed(&file.name));
        for file in files.clone() {
            match yaml::read(&file.text) {
                Some(documents) => previous.documents.extend(documents),
                None => previous.warnings.push(unreadable(file)),
            }
        }
        let mut inventory = Inventory::read(files);
        inventory.partitions.extend(previous.objects().filter_map(|object| object.topic()));
        previous.inventory = inventory;
        let namespace = namespace.map(Namespace::as_str);
        let part_of = name::label(&name::system(deployment.topology));
        let is_own = |object: &Object<'_>| object.may_be_in(namespace) && object.labels[0] == part_of;
        let is_elsewhere = previous.objects().any(|object| object.has_pods() && !is_own(&object));
        if let Some(other) = environment.filter(|other| is_elsewhere && *other != deployment.environment.name.as_str())
        {
            let warning = format!(
                "the previous export is that of environment `{}` in another namespace or with other names, so it is not compared\n    \
                 help: give each environment its own directory",
                other.escape_default()
            );
            return Self { warnings: vec![warning], ..Self::default() };
        }
        previous
    }

    fn objects(&self) -> impl Iterator<Item = Object<'_>> {
        self.documents.iter().filter_map(Object::of)
    }

    /// Returns `resources` with the previous partition counts for the internal topics that must not grow. `topology
    /// apply` does not grow them either, because keys would move to partitions that lack their state.
    pub(super) fn keep_partitions(&self, topology: &Topology, resources: &Resources) -> Resources {
        let internal = topology.services.iter().flat_map(|service| topology.flow_topics(service));
        let fixed: BTreeSet<String> =
            internal.filter(|topic| topic.keeps_partitions).map(|topic| topic.name.to_string()).collect();
        let (previous, mut resources) = (&self.inventory.partitions, resources.clone());
        for topic in resources.topics.iter_mut().filter(|topic| fixed.contains(&topic.name)) {
            topic.partitions = previous.get(&topic.name).copied().unwrap_or(topic.partitions);
        }
        resources
    }
}

impl System<'_> {
    /// The inventory to record in this export; `None` if the topics are Strimzi resources.
    pub(super) fn inventory(&self) -> Option<Inventory> {
        self.kafka.is_none().then(|| Inventory::of(self.topology, self.environment, self.resources))
    }

    /// The warnings about upgrading to these files from the previous export, which may be unavailable.
    pub(super) fn upgrade_warnings(
        &self,
        previous: &Previous,
        files: &[(&str, Content)],
        upgrade: Upgrade<'_>,
    ) -> Result<Vec<String>, Error> {
        let documents = files.iter().flat_map(|(_, content)| &content.documents);
        let comparison =
            Comparison::new(self, previous, documents.filter_map(|document| Object::of(document.value())).collect());
        let addresses = (&*self.bootstrap_servers(), &*self.registry_url());
        let inventory = (!comparison.old.is_empty()).then_some(&previous.inventory);
        let topics = TopicChanges::new(self.topology, self.environment, addresses, inventory);
        let mut warnings = topics.warnings(self.resources, &|services| stop(&comparison.new, services));
        warnings.extend(comparison.image_warning(&topics));
        if comparison.old.is_empty() {
            let delete = |old: &str| {
                format!("{} delete deployment,statefulset {} --ignore-not-found", self.kubectl(), self.name(old))
            };
            warnings.extend(unrecognised(upgrade).filter(|_| previous.warnings.is_empty()));
            warnings.extend(
                self.topology.deployed_services().filter_map(|service| rename_warning(self.topology, service, delete)),
            );
            return Ok(warnings);
        }
        warnings.extend(comparison.controller_warning());
        let (before, after) = (comparison.before(&topics)?, comparison.after()?);
        let mut steps = outboxes::drain(self.topology, upgrade.previous);
        steps.append(comparison.preparation(&topics, !before.is_empty()));
        if steps.is_empty() && before.is_empty() && after.is_empty() {
            return Ok(warnings);
        }
        steps.append(before);
        match upgrade.path("").filter(|_| !files.is_empty()) {
            Some(path) => steps.run("Apply this export, or your overlay of it.", [format!("kubectl apply -k {path}")]),
            None => steps.manual("Apply this export."),
        }
        steps.append(after);
        warnings.push(steps.upgrade_warning());
        Ok(warnings)
    }
}

impl<'a> Comparison<'a> {
    fn new(system: &'a System<'a>, previous: &'a Previous, new: Vec<Object<'a>>) -> Self {
        let by_name: BTreeMap<_, _> = new.iter().map(|object| ((object.kind, object.name), *object)).collect_map();
        let namespace = system.placement.namespace.map(Namespace::as_str);
        let (mut old, mut removed, mut pairs) = (Vec::new(), Vec::new(), Vec::new());
        for mut object in previous.objects() {
            let successor = by_name.get(&(object.kind, object.name)).filter(|new| object.is(new));
            object.namespace = object.namespace.or(successor.and_then(|new| new.namespace)).or(namespace);
            old.push(object);
            match successor {
                Some(successor) => pairs.push([object, *successor]),
                None => removed.push(object),
            }
        }
        Self { system, old, new, removed, pairs }
    }

    /// Kubernetes replaces pods only if their template changes, and a node does not fetch a tag again.
    fn image_warning(&self, topics: &TopicChanges<'_>) -> Option<String> {
        let System { topology, image: pattern, .. } = *self.system;
        let was_deployed = |name: &str| {
            self.old.iter().any(|old| old.json["spec"]["template"]["spec"]["containers"][0]["image"] == name)
        };
        let stale = topology.deployed_services().filter(|service| {
            let name = image::image(pattern, topology, service);
            let is_edited = topics.edited().iter().any(|edited| edited.name == service.name);
            (service.image.is_none() && image::is_latest(&name)) || (is_edited && was_deployed(&name))
        });
        let names = listed(stale.map(|service| service.name.as_str()));
        (!names.is_empty()).then(|| {
            format!(
                "a new build of {names} will not roll out, because its image keeps its tag\n    \
                 help: give each build its own tag, as in `--image registry.example.com/{{service}}:1.4.0`"
            )
        })
    }

    /// The preparatory steps, which do not affect running workloads.
    fn preparation(&self, topics: &TopicChanges<'_>, has_steps: bool) -> Steps {
        let mut steps = Steps::default();
        let is_unplaced = |object: &Object<'_>| object.has_pods() && object.json["metadata"]["namespace"].is_null();
        if let Some(namespace) = self.system.placement.namespace.filter(|_| self.old.iter().any(is_unplaced)) {
            steps.manual(format!(
                "The previous export names no namespace. Unless you applied it in `{}`, delete its workloads where they are.",
                namespace.as_str()
            ));
        }
        let is_changed = |[old, new]: &[Object<'_>; 2]| old.kind == "KafkaTopic" && old.spec() != new.spec();
        let needs_review =
            self.pairs.iter().any(is_changed) || !of_kinds(&self.removed, &["KafkaTopic", "Job"]).is_empty();
        // Skip the review for a migration. Its plan is refused while services run, and `apply` shows the plan once they
        // have stopped.
        if needs_review && !topics.need_migration() {
            let review = "Review the risks, and stop if the plan is refused: Strimzi and the schema Job check nothing.";
            steps.run(review, [topics.command("plan")]);
        }
        if self.system.inventory().is_some_and(|new| has_steps || topics.differ_from(&new)) {
            topics.apply(&mut steps);
        } else if !topics.need_migration() {
            topics.migrate(true, &mut steps);
        }
        steps
    }

    /// The steps before `kubectl apply`.
    fn before(&self, topics: &TopicChanges<'_>) -> Result<Steps, Error> {
        let mut steps = Steps::default();
        steps.run(
            "Provide the new secrets and files. Replace each `...` and <VARIABLE> with its value.",
            self.system.provide(&self.references())?,
        );
        if let Some(old) = self.old.iter().find_map(Object::prefix) {
            steps.change_prefix(old, self.system.topology.prefix());
        }
        self.remove_connectors(&mut steps);
        self.release_topics(&mut steps);
        self.remove_workloads(&mut steps);
        let running: Vec<Object<'a>> = self.pairs.iter().map(|[old, _]| *old).collect();
        steps.append(topics.steps(&|services| stop(&running, services)));
        // This must follow the steps that stop services: a volume expansion orphans the pods of a StatefulSet, which
        // then cannot be scaled down.
        self.replace_workloads(&mut steps);
        // Without Cruise Control, the Topic Operator rejects this change.
        let has_other_replicas =
            |[old, new]: &[Object<'_>; 2]| old.kind == "KafkaTopic" && old.spec()["replicas"] != new.spec()["replicas"];
        if self.pairs.iter().any(has_other_replicas) {
            steps.run("Change the replication factors, unless Strimzi runs Cruise Control.", [topics.command("apply")]);
        }
        Ok(steps)
    }

    /// The steps after `kubectl apply`.
    fn after(&self) -> Result<Steps, Error> {
        let mut steps = Steps::default();
        steps.run(
            "Copy the new Secrets of Strimzi, once it has created them.",
            self.system.copy_issued(&self.references())?,
        );
        let added =
            self.new.iter().filter(|new| new.kind == "ServiceAccount" && !self.old.iter().any(|old| old.is(new)));
        let roles = added.filter(|_| login::uses_iam(self.system.environment));
        steps.run(
            "Give each new ServiceAccount its IAM role, and restart its pods.",
            roles.map(|account| account.command("annotate", "eks.amazonaws.com/role-arn=...")),
        );
        let mut unused = of_kinds(&self.removed, &[&PASSIVE[..], &["KafkaTopic"]].concat());
        if let Some(kafka) = &self.system.kafka {
            unused.retain(|object| object.kind != "KafkaUser" || !kafka.is_shared_user(object.name));
        }
        steps.run("Delete the resources that are no longer exported.", unused.iter().flat_map(Object::delete));
        let cluster = of_kinds(&self.removed, &["Kafka", "KafkaNodePool"]);
        if !cluster.is_empty() {
            steps.manual(format!(
                "The Kafka resources {} are no longer exported. They keep running, and nothing copies their records; delete \
                 them yourself when you no longer need those.",
                listed(cluster.iter().map(|object| object.name))
            ));
        }
        Ok(steps)
    }

    /// The keys of Secrets and `ConfigMaps` that exist already, because the old pods read them.
    fn references(&self) -> BTreeSet<(&'a str, &'a str)> {
        let namespace = self.system.placement.namespace.map(Namespace::as_str);
        self.old.iter().filter(|object| object.may_be_in(namespace)).flat_map(Object::references).collect()
    }

    /// Deletes connectors before their successors start, which may need the same resources, and before their workers.
    fn remove_connectors(&self, steps: &mut Steps) {
        steps.run(DELETION, of_kinds(&self.removed, &["KafkaConnector"]).iter().flat_map(Object::delete));
        steps.run(
            "Delete the Connect workers that are no longer exported. They would keep running. Their topics remain.",
            of_kinds(&self.removed, &["KafkaConnect"]).iter().flat_map(Object::delete),
        );
    }

    /// Marks removed topics as unmanaged, because Strimzi otherwise deletes a topic along with its `KafkaTopic`.
    fn release_topics(&self, steps: &mut Steps) {
        let topics = of_kinds(&self.removed, &["KafkaTopic"]);
        steps.run(
            format!(
                "Keep the records of the topics that are no longer exported: {}.\nWithout this annotation, Strimzi deletes a topic \
                 when its resource is deleted or pruned.",
                listed(topics.iter().filter_map(|topic| Some(topic.topic()?.0)))
            ),
            topics.iter().map(|topic| topic.command("annotate", "strimzi.io/managed=false --overwrite")),
        );
    }

    /// Deletes the workloads that are no longer exported, and drains or moves their databases.
    fn remove_workloads(&self, steps: &mut Steps) {
        let databases = self.removed.iter().filter(|old| volumes::has_database(old));
        let databases: Vec<_> = databases.map(|old| (old, self.successor(old))).collect();
        for (old, _) in databases.iter().filter(|(_, successor)| successor.is_none()) {
            volumes::abandon(old, steps);
        }
        let has_workload = |name: &str| self.pairs.iter().any(|[old, _]| old.has_pods() && old.name == name);
        let (autoscalers, workloads): (Vec<Object<'a>>, Vec<Object<'a>>) = of_kinds(&self.removed, &ACTIVE)
            .into_iter()
            .partition(|old| old.kind == "ScaledObject" && has_workload(old.name));
        steps.run(
            "Delete the autoscalers that are no longer exported. They would override `replicas`.",
            autoscalers.iter().flat_map(Object::delete),
        );
        steps.run(
            "Delete the workloads that this export does not update. They would keep running.",
            workloads.iter().flat_map(Object::delete),
        );
        for (old, new) in databases.iter().filter_map(|(old, new)| Some((*old, (*new)?))) {
            volumes::rebind(old, new, steps);
        }
    }

    /// Deletes the resources that cannot be updated.
    fn replace_workloads(&self, steps: &mut Steps) {
        for [old, new] in &self.pairs {
            let has_other_volumes = volumes::differ(old, new);
            if has_other_volumes && volumes::grow(old, new) && !old.conflicts_with(new) {
                volumes::expand(old, new, steps);
            } else if has_other_volumes {
                volumes::replace(old, steps);
            } else if old.conflicts_with(new) {
                steps.run(
                    format!("Delete the {} `{}`, because an immutable field changes.", old.kind, old.name),
                    old.delete(),
                );
            }
        }
    }

    /// The new workload that takes over the database of a removed workload.
    fn successor(&self, old: &Object<'a>) -> Option<&Object<'a>> {
        let service = self.system.topology.deployed_services().find(|service| old.belongs_to(service))?;
        let is_new = |new: &Object<'a>| !self.old.iter().any(|other| other.is(new));
        let label = name::label(service.name.as_str());
        self.new.iter().find(|new| new.labels[1] == label && volumes::has_database(new) && is_new(new))
    }

    fn controller_warning(&self) -> Option<String> {
        let [old, _] = self.pairs.iter().find(|[old, new]| {
            old.spec()["roles"][0] == "controller" && old.spec()["replicas"] != new.spec()["replicas"]
        })?;
        Some(format!(
            "the node pool `{}` changes its size, and Strimzi cannot resize a controller quorum\n    \
             help: keep `replicas: {}` with a patch in an overlay",
            old.name,
            old.spec()["replicas"]
        ))
    }
}

/// The commands that stop the workloads of services.
fn stop(objects: &[Object<'_>], services: &[&Service]) -> Vec<String> {
    let mut workloads = of_kinds(objects, &["ScaledObject", "Deployment", "StatefulSet"]);
    workloads.retain(|object| services.iter().any(|service| object.belongs_to(service)));
    workloads.iter().flat_map(Object::stop).collect()
}
