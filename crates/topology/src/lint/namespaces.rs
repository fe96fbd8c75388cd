//! Checks the prefixes of environments, and the topics that exist only in some environments.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::environments::share_cluster;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::access::{self, Operation, Pattern, Resource, Right};
use crate::internal::ir::{
    Connector, Environment, Namespace, Service, Side, SubjectNameStrategy, Topic, TopicId, Topology,
};
use crate::name::TopicName;
use crate::rule::Rule;
use crate::source::{Location, Spanned};

const MISSING_TOPIC: Rule = Rule {
    code: "environment::missing-topic",
    severity: Severity::Error,
    summary: "A service or a connector that uses a topic which does not exist in one of its environments.",
    why: "One build of a service runs in all its environments, and it does not start until all its topics exist.",
    example: "\
environments: { dev: { cluster: {} }, prod: { cluster: {} } }
topics: { traces: { value: string, environments: [dev] } }
producers: { probe: { topics: [traces] } }
consumers: { viewer: { topics: [traces], environments: [dev] } }
",
    fix: "\
environments: { dev: { cluster: {} }, prod: { cluster: {} } }
topics: { traces: { value: string, environments: [dev] } }
producers: { probe: { topics: [traces], environments: [dev] } }
consumers: { viewer: { topics: [traces], environments: [dev] } }
",
};

const UNUSABLE_PREFIX: Rule = Rule {
    code: "environment::unusable-prefix",
    severity: Severity::Error,
    summary: "A prefix that makes a topic name too long or not unique, or that keeps clients from finding a subject.",
    why: "A topic name has at most 249 characters, and must be unique. With the subject name strategy `record`, \
          brokers and the serializers of other languages derive the subject from the record name alone, so they would \
          use the subject of another environment.",
    example: "\
environments: { dev: { cluster: {}, prefix: dev. } }
topics: { orders: { value: string }, dev.orders: { value: string, external: true } }
producers: { shop: { topics: [orders] } }
consumers: { audit: { topics: [orders, dev.orders] } }
",
    fix: "\
environments: { dev: { cluster: {}, prefix: shop-dev. } }
topics: { orders: { value: string }, dev.orders: { value: string, external: true } }
producers: { shop: { topics: [orders] } }
consumers: { audit: { topics: [orders, dev.orders] } }
",
};

const SHARED_TOPIC: Rule = Rule {
    code: "environment::shared-topic",
    severity: Severity::Warning,
    summary: "An environment with a prefix that writes to an external topic without one.",
    why: "An external topic keeps its name, so the records of this environment reach the consumers of every other \
          environment on the cluster.",
    example: "\
environments: { dev: { cluster: {}, prefix: dev. } }
topics: { charges: { value: string, external: true } }
producers: { shop: { topics: [charges] } }
",
    fix: "\
environments: { dev: { cluster: {}, prefix: dev., topics: { charges: { prefixed: true } } } }
topics: { charges: { value: string, external: true } }
producers: { shop: { topics: [charges] } }
",
};

pub(super) const OVERLAP: Rule = Rule {
    code: "environment::overlap",
    severity: Severity::Warning,
    summary: "Two environments on one cluster whose prefixes do not separate them.",
    why: "If one prefix begins with the other, or an environment has no prefix, their names can collide, and a \
          prefixed or wildcard ACL of one environment can match the names of the other. `prefixed: false` and `was` \
          can also name a topic of the other environment. Users and quotas never have a prefix.",
    example: "\
environments:
  dev: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, prefix: dev. }
  eu: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, prefix: dev.eu. }
topics: { orders: { value: string }, eu.orders: { value: string } }
producers: { shop: { topics: [orders, eu.orders] } }
consumers: { audit: { topics: [orders, eu.orders] } }
",
    fix: "\
environments:
  dev: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, prefix: dev. }
  eu: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, prefix: eu. }
topics: { orders: { value: string }, eu.orders: { value: string } }
producers: { shop: { topics: [orders, eu.orders] } }
consumers: { audit: { topics: [orders, eu.orders] } }
",
};

pub(super) const RULES: &[Rule] = &[MISSING_TOPIC, UNUSABLE_PREFIX, SHARED_TOPIC, OVERLAP];

/// An environment, and the topology with the names that it has on the environment's cluster.
struct Deployed<'t> {
    environment: &'t Environment,
    topology: Cow<'t, Topology>,
}

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    missing_topics(topology, findings);
    if topology.environments.iter().all(|environment| environment.overrides.namespace.prefix.is_none()) {
        return;
    }
    let all = topology.environments.iter().map(|environment| Deployed {
        environment,
        topology: topology.with_environment(Some(environment.name.as_str())),
    });
    let all: Vec<Deployed<'_>> = all.collect();
    for own in &all {
        if let Some(prefix) = &own.environment.overrides.namespace.prefix {
            findings.extend(own.unusable_name(prefix.location));
            findings.extend(own.hidden_subjects(prefix.location));
            findings.extend(own.shared_topics(prefix.location));
        }
        findings.extend(all.iter().filter_map(|other| own.overlap(other)));
        findings.extend(all.iter().flat_map(|other| own.foreign_topics(other)));
    }
}

fn missing_topics(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let is_intact = |declared: Location| !topology.damage.is_broken(declared, &["environments"]);
    for (id, service) in topology.services().filter(|(_, service)| is_intact(service.declared)) {
        let user = (service.noun(), service.name.as_str());
        let used = service.reads().chain(service.writes_with_dead_letters());
        findings.extend(missing_for(topology, user, used, |namespace| namespace.absent_services.contains_key(&id)));
    }
    for (id, connector) in topology.connectors().filter(|(_, connector)| is_intact(connector.declared)) {
        let (user, used) = (("connector", connector.name.as_str()), connector.reads().chain(connector.writes()));
        findings.extend(missing_for(topology, user, used, |namespace| namespace.absent_connectors.contains_key(&id)));
    }
}

/// Reports the topics of a service or a connector that one of its environments lacks.
fn missing_for<'t>(
    topology: &Topology,
    (noun, name): (&str, &str),
    used: impl Iterator<Item = &'t Spanned<TopicId>>,
    is_absent: impl Fn(&Namespace) -> bool,
) -> Vec<Diagnostic> {
    let (mut seen, mut findings) = (BTreeSet::new(), Vec::new());
    for used in used.filter(|topic| seen.insert(topic.value)) {
        let lacking = topology.environments.iter().filter_map(|environment| {
            let namespace = &environment.overrides.namespace;
            let list = namespace.absent_topics.get(&used.value)?;
            (!is_absent(namespace)).then(|| (format!("`{}`", environment.name), *list))
        });
        let (names, lists): (Vec<String>, Vec<Location>) = lacking.unzip();
        let Some(list) = lists.first() else { continue };
        let (topic, place) = (&topology[used.value].name, super::environments::suffix(&names));
        let kind = if noun == "connector" { noun } else { "service" };
        findings.push(
            MISSING_TOPIC
                .finding(format!("{noun} `{name}` uses topic `{topic}`, which does not exist{place}"))
                .label(used.location, "used here")
                .label(*list, "the topic exists only in these environments")
                .note(format!("The {kind} would wait for the topic, and never start."))
                .help(format!("give the {noun} the same `environments`, or add the environment to the topic's list")),
        );
    }
    findings
}

impl Deployed<'_> {
    /// The names of the internal topics, each with the location of its service.
    fn internal_topics(&self) -> impl Iterator<Item = (String, Location)> {
        self.topology.services.iter().flat_map(|service| {
            Topology::internal_topic_names(service).into_iter().map(|name| (name, service.declared))
        })
    }

    /// Reports the first topic whose prefixed name is too long, or equals the name of an unprefixed topic.
    fn unusable_name(&self, prefix: Location) -> Option<Diagnostic> {
        let (prefixed, plain): (Vec<&Topic>, Vec<&Topic>) =
            self.topology.existing_topics().partition(|topic| topic.is_prefixed);
        let declared = prefixed.iter().map(|topic| (topic.name.to_string(), topic.declared));
        declared.chain(self.internal_topics()).find_map(|(name, place)| {
            let own = &name[self.topology.prefix().len()..];
            let problem = match name.parse::<TopicName>() {
                Err(error) if own.parse::<TopicName>().is_ok() => error.to_string(),
                Ok(name) if plain.iter().any(|other| other.name == name) => {
                    format!("equals the name of topic `{name}`")
                }
                _ => return None,
            };
            let environment = &self.environment.name;
            let message =
                format!("with the prefix of environment `{environment}`, the name of topic `{own}` {problem}");
            let finding = UNUSABLE_PREFIX.finding(message).label(prefix, "this prefix");
            Some(finding.label(place, "the topic is declared here").help("choose another prefix, or another name"))
        })
    }

    /// Reports the prefixed topics with the subject name strategy `record`, if a validating broker or a writer that is
    /// not generated would look up their subjects without the prefix.
    fn hidden_subjects(&self, prefix: Location) -> impl Iterator<Item = Diagnostic> {
        let topology = &*self.topology;
        topology.topics().filter(|(_, topic)| topic.is_prefixed).filter_map(move |(id, topic)| {
            [Side::Key, Side::Value].into_iter().find(|side| {
                topic.strategy(*side) == SubjectNameStrategy::Record && !topology.named(topic, *side).is_empty()
            })?;
            let writes = |service: &&Service| {
                !service.has_generated_code() && service.writes().any(|written| written.value == id)
            };
            let source = topology.existing_connectors().find(|it| it.writes().any(|written| written.value == id));
            let writer = topology.services.iter().find(writes).map(|service| service.declared);
            let writer = writer.or(source.map(|connector| connector.declared));
            let (name, environment) = (&topology.as_declared()[id].name, &self.environment.name);
            let message =
                format!("the subjects of topic `{name}` cannot have the prefix of environment `{environment}`");
            Some(
                UNUSABLE_PREFIX
                    .finding(message)
                    .label(topic.validate.or(writer)?, "this looks for a subject that is named after the record alone")
                    .label(prefix, "this prefix")
                    .help("use `subject_name_strategy: topic_record`"),
            )
        })
    }

    /// Reports the external topics that the environment writes without an explicit `prefixed`.
    fn shared_topics(&self, prefix: Location) -> impl Iterator<Item = Diagnostic> {
        let Environment { name: environment, overrides, .. } = self.environment;
        let mut seen: BTreeSet<_> = overrides.namespace.prefixed.keys().copied().collect();
        let written = self.topology.services.iter().flat_map(Service::writes);
        let written = written.chain(self.topology.existing_connectors().flat_map(Connector::writes));
        written.filter(move |to| !self.topology[to.value].is_prefixed && seen.insert(to.value)).map(move |to| {
            let name = &self.topology[to.value].name;
            SHARED_TOPIC
                .finding(format!("environment `{environment}` writes to the external topic `{name}` without its prefix"))
                .label(to.location, "written here")
                .label(prefix, "an external topic does not get this prefix")
                .help(format!(
                    "add `topics: {{ {name}: {{ prefixed: true }} }}` to the environment, or `prefixed: false` if that is intended"
                ))
        })
    }

    /// The topics, consumer groups and transactional id prefixes of this environment, except the topics that it shares
    /// deliberately.
    fn resources(&self) -> BTreeSet<(Resource, String)> {
        let topics = self.topology.managed_topics();
        let topics = topics.filter(|topic| topic.is_prefixed || self.topology.prefix().is_empty());
        let topics = topics.map(|topic| topic.name.to_string()).chain(self.internal_topics().map(|(name, _)| name));
        let groups =
            self.topology.services.iter().filter_map(Service::group).flat_map(|group| {
                [(Resource::Group, group.to_string()), (Resource::TransactionalId, format!("{group}-"))]
            });
        topics.map(|name| (Resource::Topic, name)).chain(groups).collect()
    }

    /// Reports the topics of `other` that this environment names through `prefixed: false` or `was`.
    fn foreign_topics(&self, other: &Self) -> Vec<Diagnostic> {
        let (own_prefix, their_prefix) = (self.topology.prefix(), other.topology.prefix());
        if their_prefix.is_empty() || their_prefix == own_prefix || !share_cluster(self.environment, other.environment)
        {
            return Vec::new();
        }
        let (own, theirs, resources) = (&self.environment.name, &other.environment.name, other.resources());
        let mut found = Vec::new();
        for topic in self.topology.managed_topics() {
            let unprefixed =
                (!topic.is_prefixed && !own_prefix.is_empty()).then_some(("manages", &topic.name, topic.declared));
            let previous = topic.was.as_ref().map(|was| ("copies", &was.value, was.location));
            for (verb, name, location) in unprefixed.into_iter().chain(previous) {
                if resources.contains(&(Resource::Topic, name.to_string())) {
                    let message = format!("environment `{own}` {verb} topic `{name}` of environment `{theirs}`");
                    let finding =
                        OVERLAP.finding(message).label(location, "this is the name of that topic on the cluster");
                    found.push(finding.help(format!("use a name that does not begin with `{their_prefix}`")));
                }
            }
        }
        found
    }

    /// Reports the first resource of `other` that this environment also uses or grants access to.
    fn overlap(&self, other: &Self) -> Option<Diagnostic> {
        let prefix = other.environment.overrides.namespace.prefix.as_ref()?;
        let rest = prefix.value.as_str().strip_prefix(self.topology.prefix())?;
        if !share_cluster(self.environment, other.environment) || rest.is_empty() {
            return None;
        }
        let (names, resources) = ((&self.environment.name, &other.environment.name), other.resources());
        let same = self.resources().intersection(&resources).next().map(|(resource, name)| {
            let message = format!("environments `{}` and `{}` both have {resource} `{name}`", names.0, names.1);
            OVERLAP.finding(message).label(prefix.location, "this prefix")
        });
        let covered = || {
            self.topology.access.as_ref()?;
            let acls = access::declared(&self.topology).into_iter().filter(|declared| !declared.acl.is_denial);
            let mut patterns = acls.filter(|it| it.acl.right.pattern == Pattern::Prefixed || it.acl.right.name == "*");
            patterns.find_map(|declared| {
                let all = Right { operation: Operation::All, ..declared.acl.right };
                let (resource, name) = resources
                    .iter()
                    .find(|(resource, name)| all.allows(&Right::of(*resource, name, Operation::Read)))?;
                let message =
                    format!("an ACL of environment `{}` also matches {resource} `{name}` of `{}`", names.0, names.1);
                Some(
                    OVERLAP
                        .finding(message)
                        .label(declared.place, "this pattern")
                        .label(prefix.location, "this prefix"),
                )
            })
        };
        Some(same.or_else(covered)?.help(
            "give each environment on the cluster a prefix that does not overlap with another environment's prefix",
        ))
    }
}
