//! Finds the changes that no exported file can perform: copying a renamed topic, repartitioning state, and preparing
//! the migration of an edited flow.

use topology::internal::ir::{Cluster, Environment, FlowTopic, Service, TopicId, Topology};

use super::flows::FlowEdits;
use super::{Inventory, Steps, listed};
use crate::resources::Resources;
use crate::service;

/// Returns a format's commands that stop services until the new export is applied.
type Stop<'a> = &'a dyn Fn(&[&Service]) -> Vec<String>;

/// The topics of a topology, compared with those of the previous export.
pub(crate) struct TopicChanges<'a> {
    topology: &'a Topology,
    /// The options that point a `topology` command at the deployed cluster.
    target: String,
    /// `None` without a previous export.
    previous: Option<&'a Inventory>,
    has_edited_flows: bool,
    edits: FlowEdits<'a>,
}

/// A renamed topic: one with `was` in the manifest.
struct Rename<'a> {
    id: TopicId,
    old: &'a str,
    new: &'a str,
}

impl<'a> TopicChanges<'a> {
    /// `brokers` and `registry` are the exported addresses, which are used if the environment's own are local.
    pub(crate) fn new(
        topology: &'a Topology,
        environment: &Environment,
        (brokers, registry): (&str, &str),
        previous: Option<&'a Inventory>,
    ) -> Self {
        let mut target = format!("--env {}", environment.name);
        if !matches!(environment.cluster, Cluster::External(_)) {
            target += &format!(" --bootstrap-servers {brokers}");
        }
        if service::has_local_registry(topology, environment) {
            target += &format!(" --registry-url {registry}");
        }
        let has_edited_flows = previous.is_some_and(|previous| previous.flows.are_edited(topology, environment));
        let edits = previous.map_or_default(|previous| previous.flows.edits(topology, environment));
        Self { topology, target, previous, has_edited_flows, edits }
    }

    /// A `topology` command for the deployed cluster. It skips the connectors: either the export creates them,
    /// or they may need the workers of the new export.
    pub(crate) fn command(&self, words: &str) -> String {
        let skips = matches!(words, "plan" | "apply") && self.topology.existing_connectors().next().is_some();
        format!("topology {words}{} {}", if skips { " --skip-connectors" } else { "" }, self.target)
    }

    /// Whether there is a previous export whose inventory differs from `new` or is missing.
    pub(crate) fn differ_from(&self, new: &Inventory) -> bool {
        self.has_edited_flows || self.previous.is_some_and(|previous| previous.digest != new.digest)
    }

    /// The processors that have an edited store.
    pub(crate) fn edited(&self) -> &[&'a Service] {
        &self.edits.edited
    }

    /// Whether a topic must be copied, or state moved.
    pub(crate) fn need_migration(&self) -> bool {
        self.pending_renames().next().is_some() || self.grown().next().is_some()
    }

    /// Adds the `topology apply` step, unless there is a migration, which runs `apply` itself after stopping services.
    pub(crate) fn apply(&self, steps: &mut Steps) {
        if !self.need_migration() {
            self.run_apply(format!("Create or update the topics, schemas and ACLs.{}", self.caveat()), steps);
        }
    }

    fn run_apply(&self, mut instruction: String, steps: &mut Steps) {
        let FlowEdits { in_rollout, by_command, refused, .. } = &self.edits;
        let consent = self.edits.consent();
        if !in_rollout.is_empty() {
            let names = listed(in_rollout.iter().map(|(service, _)| service.name.as_str()));
            instruction +=
                &format!("\nThis also lets the new version of {names} migrate its state during the rollout.");
        } else if self.has_edited_flows && by_command.is_empty() && refused.is_empty() {
            instruction += "\nIf it reports that an edit of a flow needs another command, run that next.";
        }
        if !consent.is_empty() {
            instruction +=
                "\nThat deletes the named values, and no rollback restores them. `topology migrate` would ask instead.";
        }
        steps.run(instruction, [self.command("apply") + &consent]);
        self.migrate(false, steps);
    }

    /// Adds the migrations that must precede the rollout. Without `topology apply`, a rollout deletes no values.
    pub(crate) fn migrate(&self, lacks_apply: bool, steps: &mut Steps) {
        let FlowEdits { in_rollout, by_command, refused, .. } = &self.edits;
        let lossy =
            in_rollout.iter().filter(|(_, values)| lacks_apply && !values.is_empty()).map(|(service, _)| service);
        let commands = by_command.iter().chain(lossy).map(|service| self.command(&format!("migrate {}", service.name)));
        steps.run("Migrate the state. The old instances then wait for the rollout.", commands);
        for Service { name, .. } in refused {
            let instruction =
                format!("The new version of `{name}` cannot use its state. Take one of the remedies that this prints.");
            steps.run(instruction, [self.command("plan")]);
        }
    }

    /// The services that a migration stops.
    pub(crate) fn stopped(&self) -> Vec<&'a Service> {
        let mut stopped: Vec<&'a Service> = self.grown().collect();
        for rename in self.pending_renames() {
            stopped.extend(self.clients(&rename));
        }
        stopped.sort_by_key(|service| &service.name);
        stopped.dedup_by_key(|service| service.name.clone());
        stopped
    }

    /// The steps of a migration. The services that were removed or renamed must have stopped before them.
    pub(crate) fn steps(&self, stop: Stop<'_>) -> Steps {
        let mut steps = Steps::default();
        if !self.need_migration() {
            return steps;
        }
        for service in self.grown() {
            steps.manual(format!(
                "A source of `{}` gets more partitions. If it uses event time or joins two inputs, pause the producers, and \
                 wait until it has no lag.",
                service.name
            ));
        }
        steps.run("Stop the services whose topics are copied or repartitioned.", stop(&self.stopped()));
        let copies = self.pending_renames().map(|Rename { old, new, .. }| {
            format!(
                "\nThis copies the records and offsets of `{old}` to `{new}`. Stop all other clients of `{old}` first."
            )
        });
        let instruction = format!("Change the topics.{}{}", copies.collect::<String>(), self.caveat());
        self.run_apply(instruction, &mut steps);
        let moves = self.grown().map(|service| self.command(&format!("processors repartition {}", service.name)));
        steps.run("Move the state to the new partitions.", moves);
        steps
    }

    /// Warnings about renames that get no upgrade step, and about partition counts that would have to shrink.
    pub(crate) fn warnings(&self, resources: &Resources, stop: Stop<'_>) -> Vec<String> {
        let renames = self.renames().filter(|rename| !self.is_pending(rename)).map(|rename| {
            let (Rename { old, new, .. }, mut steps) = (&rename, Steps::default());
            if self.previous.is_some() {
                return format!(
                    "topic `{new}` was `{old}`, but no step copies it, because the previous export has the new name or lacks \
                     the old one\n    help: if that export is not the deployed one, pass the deployed one with `--previous`"
                );
            }
            steps.run(format!("Stop the services that use `{old}`."), stop(&self.clients(&rename).collect::<Vec<_>>()));
            steps.run("Stop its other clients, and copy the topic.", [self.command("apply")]);
            steps.manual("Deploy this export and the new programs, and start the services again.");
            steps.below(&format!(
                "topic `{new}` was `{old}`, and no export copies records or offsets; unless they have been copied, do that \
                 before you deploy this export:"
            ))
        });
        let shrunk = resources.topics.iter().filter_map(|topic| {
            let (name, before) = (&topic.name, self.partitions(&topic.name)?);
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

    fn pending_renames(&self) -> impl Iterator<Item = Rename<'a>> {
        self.renames().filter(move |rename| self.is_pending(rename))
    }

    /// Whether a renamed topic still needs copying. Copying is idempotent, so unknown previous topics count as pending.
    fn is_pending(&self, rename: &Rename<'_>) -> bool {
        self.are_unlisted() || self.partitions(rename.old).is_some() && self.partitions(rename.new).is_none()
    }

    /// The partition count of a topic in the previous export.
    fn partitions(&self, topic: &str) -> Option<u32> {
        self.previous?.partitions.get(topic).copied()
    }

    /// Whether there is a previous export, and its topics are unknown.
    fn are_unlisted(&self) -> bool {
        self.previous.is_some_and(|previous| previous.partitions.is_empty() && previous.digest.is_none())
    }

    /// The caveat that is appended to the `topology apply` step if the previous topics are unknown.
    fn caveat(&self) -> &'static str {
        if self.are_unlisted() {
            "\nThe previous export lists no topics, so this may be done already. If it adds partitions, also move the state \
             that it reports."
        } else {
            ""
        }
    }

    fn grown(&self) -> impl Iterator<Item = &'a Service> {
        let topology = self.topology;
        topology.deployed_services().filter(move |service| self.has_grown(service))
    }

    fn clients(&self, rename: &Rename<'_>) -> impl Iterator<Item = &'a Service> + use<'a> {
        let id = rename.id;
        let services = self.topology.deployed_services();
        services.filter(move |service| service.reads().chain(service.writes()).any(|topic| topic.value == id))
    }

    /// Whether a processor's changelogs gain partitions, so its state must move. `plan` refuses that for aggregates.
    fn has_grown(&self, service: &Service) -> bool {
        let has_grown = |topic: &FlowTopic| {
            let before = self.partitions(topic.name.as_str());
            topic.role.is_changelog()
                && !topic.keeps_partitions
                && before.is_some_and(|count| count < topic.partitions.get())
        };
        !service.is_aggregate() && self.topology.flow_topics(service).iter().any(has_grown)
    }
}
