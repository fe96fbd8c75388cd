//! Finds where an included file gives access to, or takes over, the Kafka resources and principals of other files.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::{Checker, Effect, Target, written_topics};
use crate::internal::access::{Need, Operation, Pattern, Resource, Right, needs};
use crate::internal::ir::{
    Access, Action, Cluster, Connector, ConnectorId, Declaration, Environment, FailureRole, Reading, Service,
    ServiceId, ServiceKind, TopicId, Topology, Trait,
};
use crate::name::PrincipalName;
use crate::source::{Location, Spanned};

/// A topic, a group or a transactional id that the manifest uses.
struct Known {
    name: String,
    /// The transactional ids of a service are known only by their prefix.
    pattern: Pattern,
    target: Target,
}

/// The resources of all files, by type.
struct Resources(BTreeMap<Resource, Vec<Known>>);

pub(super) fn check(checker: &mut Checker<'_>) {
    let topology = checker.topology;
    let needs = if topology.access.is_some() { needs(topology) } else { Vec::new() };
    let resources = Resources::of(topology, &needs);
    renames(checker, &resources);
    prefixed_topics(checker, &resources);
    groups(checker, &resources);
    hosts(checker);
    let Some(access) = &topology.access else { return };
    for need in &needs {
        if need.is_grant() {
            acl(checker, &resources, &need.right, (need.place, "grants access to"));
        } else {
            transactional_ids(checker, &resources, need);
        }
    }
    for Spanned { value, location } in &access.acls {
        acl(checker, &resources, &value.right, (*location, if value.is_denial { DENIES } else { "grants access to" }));
    }
    external_readers(checker);
    principals(checker, access);
}

const DENIES: &str = "denies access to";

impl Resources {
    fn of(topology: &Topology, needs: &[Need]) -> Self {
        let mut all: BTreeMap<Resource, Vec<Known>> = BTreeMap::new();
        let prefix_extensions = prefix_extensions(topology);
        let mut add = |resource, name: String, pattern, target: Target| {
            let names: Vec<String> = prefix_extensions.iter().map(|rest| format!("{rest}{name}")).collect();
            let target = Target { topic: (resource == Resource::Topic).then_some(name), ..target };
            let known = names.into_iter().map(|name| Known { name, pattern, target: target.clone() });
            all.entry(resource).or_default().extend(known);
        };
        for (id, topic) in topology.topics() {
            let target = granted_topic(topology, id);
            if let Some(was) = &topic.was {
                let previous = target.clone().part(&format!("the previous name `{was}`"));
                add(Resource::Topic, was.to_string(), Pattern::Literal, previous);
            }
            add(Resource::Topic, topic.name.to_string(), Pattern::Literal, target);
        }
        let mut ids = BTreeMap::new();
        for (id, service) in topology.services() {
            ids.insert(&service.name, id);
            let topics = topology.internal_topics(service).into_iter().map(|it| (Resource::Topic, it.name.to_string()));
            let failures = service.reading().map_or_default(Reading::failure_names);
            let dead_letters = failures.iter().filter(|(_, role)| *role == FailureRole::DeadLetters);
            let has_outbox = matches!(&service.kind, ServiceKind::Producer(it) if it.outbox.is_some());
            let groups = (service.group().map(ToString::to_string).into_iter())
                .chain(dead_letters.map(|(topic, _)| format!("{topic}-replay")))
                .chain(crate::internal::access::savepoint_group(topology, service))
                .chain(has_outbox.then(|| topology.outbox_name(service)));
            for (resource, name) in topics.chain(groups.map(|name| (Resource::Group, name))) {
                let target = Target::service(topology, id).part(&format!("{resource} `{name}`"));
                add(resource, name, Pattern::Literal, target);
            }
        }
        for (id, connector) in topology.connectors() {
            let Some(group) = connector.consumer_group() else { continue };
            let target = Target::of(topology, Declaration::Connector(id)).part(&format!("group `{group}`"));
            add(Resource::Group, group.to_string(), Pattern::Literal, target);
        }
        for Need { right, service, .. } in needs.iter().filter(|it| it.right.resource == Resource::TransactionalId) {
            let Some(id) = service.as_ref().and_then(|name| ids.get(name)) else { continue };
            let target = Target::service(topology, *id).part("the transactional ids");
            add(right.resource, right.name.clone(), right.pattern, target);
        }
        Self(all)
    }

    fn of_type(&self, resource: Resource) -> &[Known] {
        self.0.get(&resource).map_or(&[], Vec::as_slice)
    }

    /// The resources that an ACL covers in whole or in part.
    fn covered<'r>(&'r self, right: &'r Right) -> impl Iterator<Item = &'r Known> {
        self.of_type(right.resource).iter().filter(|known| {
            right.is_wildcard()
                || known.name == right.name
                || (right.pattern == Pattern::Prefixed && known.name.starts_with(&right.name))
                || (known.pattern == Pattern::Prefixed && right.name.starts_with(&known.name))
        })
    }
}

/// The prefixes of the environments that may share a cluster. An environment without a prefix gives the empty string.
fn prefixes(topology: &Topology) -> BTreeSet<&str> {
    let external = topology.environments.iter().filter(|it| matches!(it.cluster, Cluster::External(_)));
    external.map(|environment| environment.overrides.namespace.prefix()).collect()
}

/// The strings by which one environment's prefix extends another's, such as `eu.` for `qa.` and `qa.eu.`. The name
/// `eu.orders` in the first environment is then the topic `orders` of the second. Always includes the empty string.
fn prefix_extensions(topology: &Topology) -> BTreeSet<&str> {
    let (prefixes, mut found) = (prefixes(topology), BTreeSet::from([""]));
    for own in &prefixes {
        found.extend(prefixes.iter().copied().filter_map(|other| other.strip_prefix(*own)));
    }
    found
}

/// A topic as the target of an ACL. No file owns an external topic.
fn granted_topic(topology: &Topology, id: TopicId) -> Target {
    let target = Target::topic(topology, id);
    if topology[id].external.is_none() {
        return target;
    }
    Target { description: format!("external {}", target.description), declared: None, ..target }
}

/// Checks for a `was` that names a topic of another file, whose records it would copy. If that topic is still declared,
/// another rule reports it.
fn renames(checker: &mut Checker<'_>, resources: &Resources) {
    let topology = checker.topology;
    for topic in &topology.topics {
        let Some(was) = &topic.was else { continue };
        let is_declared = || topology.topics.iter().any(|other| other.name == was.value);
        let verb = format!("makes topic `{}` the successor of", topic.name);
        for known in resources.of_type(Resource::Topic) {
            if known.name == was.value.as_str() && !is_declared() {
                checker.check(Effect::new(Action::Override, &verb, was.location), &known.target);
            }
        }
    }
}

/// Checks for a topic whose declared or previous name equals the prefixed name of another file's topic in some
/// environment.
fn prefixed_topics(checker: &mut Checker<'_>, resources: &Resources) {
    let topology = checker.topology;
    for prefix in prefixes(topology).into_iter().chain(prefix_extensions(topology)).filter(|prefix| !prefix.is_empty())
    {
        for (id, topic) in topology.topics() {
            let was = topic.was.iter().map(|was| (&was.value, was.location));
            for (name, location) in was.chain([(&topic.name, topic.declared)]) {
                let Some(rest) = name.as_str().strip_prefix(prefix) else { continue };
                let sources = topology.connectors.iter().flat_map(Connector::writes);
                let mut written = topology.services.iter().flat_map(written_topics).chain(sources);
                let (action, verb) = match topic.external {
                    None => (Action::Override, format!("declares `{name}`, a prefixed name of")),
                    Some(_) if written.any(|to| to.value == id) => {
                        (Action::Write, format!("writes to `{name}`, a prefixed name of"))
                    }
                    Some(_) => continue,
                };
                for known in resources.of_type(Resource::Topic) {
                    if known.name == rest && known.target.declared.is_some() {
                        checker.check(Effect::new(action, &verb, location), &known.target);
                    }
                }
            }
        }
    }
}

/// Checks for a service whose consumer group is used by another service for something else, such as an outbox. Another
/// rule reports two services with the same consumer group.
fn groups(checker: &mut Checker<'_>, resources: &Resources) {
    let topology = checker.topology;
    for service in &topology.services {
        let Some(reading) = service.membership() else { continue };
        let is_shared = |known: &Known| matches!(known.target.declaration, Some(Declaration::Service(id)) if topology[id].group() == service.group());
        let effect = Effect::new(Action::Grant, "uses", reading.group_named.unwrap_or(service.declared));
        for known in resources.of_type(Resource::Group) {
            if known.name == reading.group.as_str() && !is_shared(known) {
                checker.check(effect, &known.target);
            }
        }
    }
}

/// Checks for a service that runs in the process of another file's service, and so shares its principal and its settings.
fn hosts(checker: &mut Checker<'_>) {
    let topology = checker.topology;
    for (id, host) in topology.services() {
        for guest in topology.guests(host) {
            let verb = format!("runs {} `{}` in", guest.noun(), guest.name);
            let location = guest.runs_in().map_or(guest.declared, |host| host.location);
            checker.check(Effect::new(Action::Override, &verb, location), &Target::service(topology, id));
        }
    }
}

/// Checks for a service whose prefixed ACL for transactional ids also covers the ids of another service, which it could
/// then fence.
fn transactional_ids(checker: &mut Checker<'_>, resources: &Resources, need: &Need) {
    if need.right.resource != Resource::TransactionalId || need.right.pattern != Pattern::Prefixed {
        return;
    }
    let verb = format!("has a group whose prefix `{}` gives access to", need.right.name);
    for known in resources.covered(&need.right).filter(|known| known.name.len() > need.right.name.len()) {
        checker.check(Effect::new(Action::Grant, &verb, need.place), &known.target);
    }
}

/// Checks an ACL that comes from a grant or from `access.acls`.
fn acl(checker: &mut Checker<'_>, resources: &Resources, right: &Right, (location, verb): (Location, &str)) {
    if location.file == checker.topology.root_file() {
        return;
    }
    let effect = Effect::new(Action::Grant, verb, location);
    // A client that may use a topic needs its own group or transactional id, so an ACL for one that no file declares is
    // not a crossing.
    let is_for_client = verb != DENIES
        && matches!(right.resource, Resource::Group | Resource::TransactionalId)
        && matches!(right.operation, Operation::Read | Operation::Write | Operation::Describe);
    if right.is_wildcard() || (!is_for_client && resources.covered(right).next().is_none()) {
        let name =
            format!("{}{}", right.name.escape_debug(), if right.pattern == Pattern::Prefixed { "*" } else { "" });
        let description = match right.resource {
            Resource::Cluster => "the cluster".to_owned(),
            resource if right.is_wildcard() => format!("every {resource}"),
            resource => format!("{resource} `{name}`"),
        };
        let topic = (right.resource == Resource::Topic).then_some(name);
        checker.check(effect, &Target { topic, ..Target::unowned(description) });
    }
    for known in resources.covered(right) {
        checker.check(effect, &known.target);
    }
}

/// Checks the topics that external services and sinks read. If an included file chooses their principal, that is
/// equivalent to a grant.
fn external_readers(checker: &mut Checker<'_>) {
    let topology = checker.topology;
    for (id, service) in topology.services().filter(|(_, service)| service.is_external()) {
        let mut written =
            topology.environments.iter().filter_map(|environment| written_principal(topology, id, environment));
        if written.all(|principal| principal.location.file == topology.root_file()) {
            continue;
        }
        let verb = format!("lets the principal of external {} `{}` read", service.noun(), service.name);
        for topic in topology.with_guests(service).flat_map(Service::reads) {
            checker.check(Effect::new(Action::Grant, &verb, topic.location), &granted_topic(topology, topic.value));
        }
    }
    for (id, sink) in topology.connectors() {
        let mut written = topology.environments.iter().filter_map(|it| connector_principal(topology, id, it));
        if written.all(|principal| principal.location.file == topology.root_file()) {
            continue;
        }
        let verb = format!("lets the principal of connector `{}` read", sink.name);
        for topic in sink.reads() {
            checker.check(Effect::new(Action::Grant, &verb, topic.location), &granted_topic(topology, topic.value));
        }
    }
}

fn written_principal<'t>(
    topology: &'t Topology,
    id: ServiceId,
    environment: &'t Environment,
) -> Option<&'t Spanned<PrincipalName>> {
    let overridden = environment.overrides.services.get(&id).and_then(|entry| entry.value.principal.as_ref());
    overridden.or(topology[id].principal.as_ref())
}

fn connector_principal<'t>(
    topology: &'t Topology,
    id: ConnectorId,
    environment: &'t Environment,
) -> Option<&'t Spanned<PrincipalName>> {
    let overridden = environment.overrides.connectors.get(&id).and_then(|entry| entry.value.principal.as_ref());
    overridden.or(topology[id].principal.as_ref())
}

/// Checks the uses of other files' principals. A team that runs a service as a principal, or sets its password, gets
/// all ACLs of the principal. A team that sets its quota can stall the principal's clients.
fn principals(checker: &mut Checker<'_>, access: &Access) {
    let topology = checker.topology;
    let mut users: BTreeMap<String, Target> = BTreeMap::new();
    for user in &access.users {
        let target = Target { declared: Some(user.name.location), ..Target::unowned(format!("user `{}`", user.name)) };
        users.insert(format!("User:{}", user.name), target);
    }
    let mut holders: BTreeMap<String, Vec<Target>> =
        users.iter().map(|(principal, user)| (principal.clone(), vec![user.clone()])).collect_map();
    for (index, environment) in topology.environments.iter().enumerate() {
        let mut services: BTreeMap<String, Vec<Target>> = BTreeMap::new();
        for (id, service) in topology.services().filter(|(_, service)| topology.host(service).is_none()) {
            let written = written_principal(topology, id, environment);
            let principal = written.map_or_else(|| topology.principal(service).to_string(), ToString::to_string);
            let target = Target::service(topology, id).part(&format!("principal `{principal}`"));
            services.entry(principal).or_default().push(target);
        }
        let namespace = &environment.overrides.namespace;
        let mut chosen = Vec::new();
        for (id, _) in topology.services().filter(|(id, _)| !namespace.absent_services.contains_key(id)) {
            chosen.extend(
                written_principal(topology, id, environment).map(|written| (Declaration::Service(id), written)),
            );
        }
        for (id, _) in topology.connectors().filter(|(id, _)| !namespace.absent_connectors.contains_key(id)) {
            let (declaration, written) = (Declaration::Connector(id), connector_principal(topology, id, environment));
            chosen.extend(written.map(|written| (declaration, written)));
            // The workers' principal belongs to the root manifest, because all connectors share it.
            let workers = environment
                .connect
                .principal
                .as_ref()
                .map_or_else(|| topology.worker_principal(), |it| it.value.clone());
            let (principal, target) = match written {
                Some(written) => (written.value.clone(), Target::of(topology, declaration)),
                None => (workers, Target::unowned("the Connect workers".to_owned())),
            };
            let known = services.entry(principal.to_string()).or_default();
            if written.is_some() || known.iter().all(|other| other.declared.is_some()) {
                known.push(target.part(&format!("principal `{principal}`")));
            }
        }
        for (declaration, written) in chosen {
            let verb = format!("runs {} as", Target::of(topology, declaration).description);
            let others = services.get(written.value.as_str()).into_iter().flatten();
            let others = others.filter(|other| other.declaration != Some(declaration));
            for other in others.chain(users.get(written.value.as_str())) {
                checker.check(Effect::new(Action::Grant, &verb, written.location).only_in(index), other);
            }
        }
        for (principal, targets) in services {
            holders.entry(principal).or_default().extend(targets);
        }
    }
    for user in &access.users {
        for holder in &holders[&format!("User:{}", user.name)] {
            checker.check(Effect::new(Action::Grant, "sets the password of", user.name.location), holder);
        }
    }
    for Spanned { value: quota, location } in &access.quotas {
        let user = quota.clients.0.get(&Trait::User).and_then(Option::as_ref);
        let unowned = [Target::unowned(quota.clients.to_string())];
        for holder in user.and_then(|user| holders.get(&format!("User:{user}"))).map_or(&unowned[..], Vec::as_slice) {
            checker.check(Effect::new(Action::Grant, "sets a quota for", *location), holder);
        }
    }
}
