//! Finds the changes of topics that no exported file can make: copying a renamed topic, and moving state to new partitions.

use std::collections::BTreeMap;

use topology::Topology;
use topology::ir::{Cluster, Environment, FlowTopic, Service, TopicId};

use super::Steps;
use crate::resources::Resources;
use crate::service;

/// The commands of a format that stop services until the new export is applied.
type Stop<'a> = &'a dyn Fn(&[&Service]) -> Vec<String>;

/// The topics of a topology, compared with those of the previous export.
pub(crate) struct TopicChanges<'a> {
    topology: &'a Topology,
    /// The options that point a `topology` command at the deployed cluster.
    target: String,
    /// The partition counts in the previous export; empty if it has no topics.
    previous: BTreeMap<String, u32>,
}

/// A topic with `was`.
struct Rename<'a> {
    id: TopicId,
    old: &'a str,
    new: &'a str,
}

impl<'a> TopicChanges<'a> {
    /// The addresses are those of the brokers and the registry that replace local ones in this format.
    pub(crate) fn new(
        topology: &'a Topology,
        environment: &Environment,
        (brokers, registry): (&str, &str),
        previous: BTreeMap<String, u32>,
    ) -> Self {
        let mut target = format!("--env {}", environment.name);
        if !matches!(environment.cluster, Cluster::External(_)) {
            target += &format!(" --bootstrap-servers {brokers}");
        }
        if service::has_local_registry(topology, environment) {
            target += &format!(" --registry-url {registry}");
        }
        Self { topology, target, previous }
    }

    /// A `topology` command for the deployed cluster.
    pub(crate) fn command(&self, words: &str) -> String {
        format!("topology {words} {}", self.target)
    }

    /// The steps for the changes that the previous export proves to be pending.
    pub(crate) fn steps(&self, stop: Stop<'_>) -> Steps {
        let mut steps = Steps::default();
        let renames: Vec<Rename<'_>> = self.renames().filter(|rename| self.is_pending(rename)).collect();
        let grown: Vec<&Service> =
            self.topology.deployed_services().filter(|service| self.has_grown(service)).collect();
        if renames.is_empty() && grown.is_empty() {
            return steps;
        }
        for service in &grown {
            steps.manual(format!(
                "A source of `{}` gets more partitions. If it uses event time or joins two inputs, pause the producers, and \
                 wait until it has no lag.",
                service.name
            ));
        }
        let mut stopped: Vec<&Service> =
            renames.iter().flat_map(|rename| self.clients(rename)).chain(grown.clone()).collect();
        stopped.sort_by_key(|service| &service.name);
        stopped.dedup_by_key(|service| service.name.clone());
        steps.run("Stop the services whose topics are copied or repartitioned.", stop(&stopped));
        let copies = renames.iter().map(|Rename { old, new, .. }| {
            format!(
                "\nThis copies the records and offsets of `{old}` to `{new}`. Stop all other clients of `{old}` first."
            )
        });
        steps.run(format!("Change the topics.{}", copies.collect::<String>()), [self.command("apply")]);
        let moves = grown.iter().map(|service| self.command(&format!("processors repartition {}", service.name)));
        steps.run("Move the state to the new partitions.", moves);
        steps
    }

    /// The renames that may or may not be done, and the partition counts that cannot be reached.
    pub(crate) fn warnings(&self, resources: &Resources, stop: Stop<'_>) -> Vec<String> {
        let renames = self.renames().filter(|rename| !self.is_pending(rename)).map(|rename| {
            let (Rename { old, new, .. }, mut steps) = (&rename, Steps::default());
            steps.run(format!("Stop the services that use `{old}`."), stop(&self.clients(&rename).collect::<Vec<_>>()));
            steps.run("Stop its other clients, and copy the topic.", [self.command("apply")]);
            steps.manual("Deploy this export and the new programs, and start the services again.");
            steps.below(&format!(
                "topic `{new}` was `{old}`, and no export copies records or offsets; unless they have been copied, do that \
                 before you deploy this export:"
            ))
        });
        let shrunk = resources.topics.iter().filter_map(|topic| {
            let (name, before) = (&topic.name, *self.previous.get(&topic.name)?);
            let is_declared = self.topology.topics.iter().any(|declared| declared.name.as_str() == name);
            (is_declared && before > topic.partitions).then(|| {
                format!(
                    "topic `{name}` has {before} partitions in the previous export, and Kafka cannot remove partitions\n    \
                     help: set `partitions: {before}` again, or declare a new topic"
                )
            })
        });
        renames.chain(shrunk).collect()
    }

    fn renames(&self) -> impl Iterator<Item = Rename<'a>> + use<'a> {
        let managed = self.topology.topics().filter(|(_, topic)| topic.external.is_none());
        managed.filter_map(|(id, topic)| {
            Some(Rename { id, old: topic.was.as_ref()?.value.as_str(), new: topic.name.as_str() })
        })
    }

    fn is_pending(&self, rename: &Rename<'_>) -> bool {
        self.previous.contains_key(rename.old) && !self.previous.contains_key(rename.new)
    }

    fn clients(&self, rename: &Rename<'_>) -> impl Iterator<Item = &'a Service> + use<'a> {
        let id = rename.id;
        let services = self.topology.deployed_services();
        services.filter(move |service| service.reads().chain(service.writes()).any(|topic| topic.value == id))
    }

    /// Whether a processor has state that must follow its source into new partitions. `plan` refuses that for an aggregate.
    fn has_grown(&self, service: &Service) -> bool {
        let has_grown = |topic: &FlowTopic| {
            let before = self.previous.get(topic.name.as_str());
            topic.role.is_changelog()
                && !topic.keeps_partitions
                && before.is_some_and(|count| *count < topic.partitions.get())
        };
        !service.is_aggregate() && self.topology.flow_topics(service).iter().any(has_grown)
    }
}
