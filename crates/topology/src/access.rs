//! Derives the ACLs that a manifest needs, each with the line that causes it.
//!
//! The ACLs cover exactly the operations that the clients of generated services request. Read, Write and Delete imply
//! Describe, so Describe is listed only where it is the only operation. Write on any topic implies idempotent writes,
//! which needed a separate ACL before Kafka 3.0. [`declared`] adds the ACLs that `access.acls` lists.
//! `provision` compares the result with the ACLs of a cluster.

use std::time::Duration;

use crate::internal::ir::{
    FailureRole, Granted, Guarantee, Processor, Producer, Reading, Service, ServiceKind, Topology,
};
use crate::name::{PrincipalName, ServiceName};
use crate::source::Location;

mod connectors;
#[cfg(test)]
mod tests;

pub use crate::kafka::acl::{Acl, Operation, Pattern, Resource, Right};

/// An ACL that a principal needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Need {
    /// The principal.
    pub principal: PrincipalName,
    /// The operation and the resource.
    pub right: Right,
    /// The service that needs the ACL; `None` if the ACL comes from a grant or from Kafka Connect.
    pub service: Option<ServiceName>,
    /// Why the ACL is needed, as a phrase for messages.
    pub reason: String,
    /// The location in the manifest that causes the ACL.
    pub place: Location,
}

/// The [`reason`](Need::reason) of every ACL of a grant, and of no other.
pub const GRANTED: &str = "declared in the manifest";

impl Need {
    /// Whether the ACL comes from a grant.
    pub fn is_grant(&self) -> bool {
        self.reason == GRANTED
    }
}

/// An ACL with the manifest location that causes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredAcl {
    /// The ACL binding.
    pub acl: Acl,
    /// Why the ACL exists, as a phrase for messages.
    pub reason: String,
    /// The location in the manifest that causes the ACL.
    pub place: Location,
}

/// Every ACL of a topology: those that services and grants need, then those of `access.acls`.
pub fn declared(topology: &Topology) -> Vec<DeclaredAcl> {
    let needed = needs(topology).into_iter().map(|Need { principal, right, reason, place, .. }| DeclaredAcl {
        acl: Acl::granted(principal.as_str(), right),
        reason,
        place,
    });
    needed.chain(listed(topology)).collect()
}

/// The ACLs of `access.acls`, one for each operation and name of an entry.
pub fn listed(topology: &Topology) -> impl Iterator<Item = DeclaredAcl> {
    topology.access.iter().flat_map(|access| &access.acls).map(|acl| {
        let verb = if acl.value.is_denial { "denies" } else { "allows" };
        DeclaredAcl { acl: acl.value.clone(), reason: format!("an ACL {verb} it"), place: acl.location }
    })
}

/// The ACLs that the services, connectors and grants of a topology need, in manifest order. An ACL appears once for each location
/// that causes it.
pub fn needs(topology: &Topology) -> Vec<Need> {
    let mut needs = Vec::new();
    for service in &topology.services {
        add_service(&mut Collector { topology, service, principal: topology.principal(service), needs: &mut needs });
    }
    connectors::add(topology, &mut needs);
    for grant in topology.access.iter().flat_map(|access| &access.grants) {
        let mut grants = |right, place| {
            let principal = grant.principal.value.clone();
            needs.push(Need { principal, right, service: None, reason: GRANTED.to_owned(), place });
        };
        for (topics, operation) in [(&grant.read, Operation::Read), (&grant.write, Operation::Write)] {
            for topic in topics {
                let right = match &topic.value {
                    Granted::One(id) => Right::topic(operation, &topology[*id].name),
                    Granted::Beginning(start) => Right::topic(operation, start).prefixed(),
                };
                grants(right, topic.location);
            }
        }
        if let Some(group) = &grant.group {
            let right = match &group.value {
                Granted::One(id) => Right::group(Operation::Read, id),
                Granted::Beginning(start) => Right::group(Operation::Read, start).prefixed(),
            };
            grants(right, group.location);
        }
    }
    needs
}

struct Collector<'t, 'n> {
    topology: &'t Topology,
    service: &'t Service,
    principal: PrincipalName,
    needs: &'n mut Vec<Need>,
}

impl Collector<'_, '_> {
    /// Adds an ACL. `activity` describes what the service does that requires the ACL.
    fn needs(&mut self, right: Right, activity: &str, place: Location) {
        let Self { service, principal, .. } = self;
        let reason = format!("{} `{}` {activity}", service.noun(), service.name);
        let (principal, service) = (principal.clone(), Some(service.name.clone()));
        self.needs.push(Need { principal, right, service, reason, place });
    }
}

fn add_service(collector: &mut Collector<'_, '_>) {
    let (topology, service) = (collector.topology, collector.service);
    for topic in service.reads() {
        collector.needs(
            Right::topic(Operation::Read, &topology[topic.value].name),
            "consumes the topic",
            topic.location,
        );
    }
    for topic in service.writes() {
        collector.needs(
            Right::topic(Operation::Write, &topology[topic.value].name),
            "produces to the topic",
            topic.location,
        );
    }
    match &service.kind {
        ServiceKind::Producer(producer) if producer.outbox.is_some() => add_outbox_relay(collector, producer),
        // Only Rust producers wait for the result of a command.
        ServiceKind::Producer(_) if service.package_language().is_some() => {}
        ServiceKind::Producer(producer) => add_command_sender(collector, producer),
        ServiceKind::Processor(processor) => reads(collector, &processor.reading),
        // librdkafka looks up the coordinator of its `group.id` even if it joins no group.
        ServiceKind::Consumer(consumer) if consumer.is_broadcast => {
            let right = Right::group(Operation::Describe, &consumer.reading.group);
            collector.needs(right, "looks up a coordinator, but joins no group", service.declared);
        }
        ServiceKind::Consumer(consumer) => reads(collector, &consumer.reading),
    }
}

/// Adds the ACLs of an outbox relay, which writes in transactions and stores its progress as a committed offset of the
/// producer's first topic.
fn add_outbox_relay(collector: &mut Collector<'_, '_>, producer: &Producer) {
    let (name, place) = (collector.topology.outbox_name(collector.service), collector.service.declared);
    collector.needs(
        Right::of(Resource::TransactionalId, &name, Operation::Write),
        "relays its outbox in transactions",
        place,
    );
    collector.needs(Right::group(Operation::Read, &name), "commits the progress of its outbox", place);
    if let Some(first) = producer.topics.first() {
        let topic = &collector.topology[first.value].name;
        collector.needs(Right::topic(Operation::Read, topic), "commits the progress of its outbox", first.location);
    }
}

/// Adds the ACLs of a producer that sends commands to aggregates. To wait for the result of a command, the producer
/// finds the aggregate's instances in the offset metadata of the aggregate's consumer group.
fn add_command_sender(collector: &mut Collector<'_, '_>, producer: &Producer) {
    for (topic, aggregate) in collector.topology.asked(producer) {
        if let Some(group) = aggregate.group() {
            let activity = format!("discovers the instances of aggregate `{}`", aggregate.name);
            collector.needs(Right::group(Operation::Describe, group), &activity, topic.location);
        }
    }
}

fn reads(collector: &mut Collector<'_, '_>, reading: &Reading) {
    let (topology, service) = (collector.topology, collector.service);
    let place = reading.group_named.unwrap_or(service.declared);
    collector.needs(Right::group(Operation::Read, &reading.group), "uses the consumer group", place);
    let (failures, own) = (topology.failure_topics(service), topology.flow_topics(service));
    let is_stateful = service.processor().is_some_and(Processor::has_state);
    let writes = service.writes().next().is_some() || !failures.is_empty() || !own.is_empty();
    if writes && (is_stateful || reading.guarantee == Guarantee::ExactlyOnce) {
        // Each instance has its own transactional id, which consists of the group, the host and the instance number.
        let prefix = format!("{}-", reading.group);
        let right = Right::of(Resource::TransactionalId, &prefix, Operation::Write).prefixed();
        collector.needs(right, "uses transactions", service.declared);
    }
    if let Some(topic) = service.dead_letters() {
        let right = Right::topic(Operation::Write, &topology[topic.value].name);
        collector.needs(right, "writes to its dead-letter topic", topic.location);
    }
    for topic in failures {
        let (operations, activity) = match topic.role {
            FailureRole::DeadLetters => (&[Operation::Write][..], "writes to its dead-letter topic"),
            // The retry topic without a delay holds replayed dead letters, which only an administrator writes.
            FailureRole::Retry(Duration::ZERO) => (&[Operation::Read][..], "consumes replayed dead letters"),
            FailureRole::Retry(_) => (&[Operation::Read, Operation::Write][..], "uses the retry topic"),
        };
        for operation in operations {
            collector.needs(Right::topic(*operation, &topic.name), activity, service.declared);
        }
    }
    if let Some(group) = savepoint_group(topology, service) {
        collector.needs(Right::group(Operation::Read, &group), "answers requests for a savepoint", place);
        collector.needs(Right::group(Operation::Delete, &group), "deletes the messages of a savepoint", place);
    }
    for topic in own {
        let place =
            service.processor().map_or(service.declared, |processor| processor.stage(topic.role.stage()).declared);
        for operation in [Operation::Read, Operation::Write] {
            collector.needs(Right::topic(operation, &topic.name), "owns the internal topic", place);
        }
        if !topic.role.is_changelog() {
            collector.needs(Right::topic(Operation::Delete, &topic.name), "purges consumed repartition records", place);
        }
    }
    if service.is_aggregate() {
        add_aggregate(collector);
    }
}

/// The group through which commands pause a processor that has state, or whose output may reach the state of another.
pub(crate) fn savepoint_group(topology: &Topology, service: &Service) -> Option<String> {
    let processor = service.processor().filter(|_| !service.is_aggregate())?;
    let feeds = |(reader, _): (&Service, &Processor)| {
        reader.reads().any(|source| service.writes().any(|sink| sink.value == source.value))
    };
    (processor.has_state() || topology.processors().any(feeds))
        .then(|| codec::internal::savepoint::group(processor.reading.group.as_str()))
}

/// Adds the extra ACLs of an aggregate. It writes the commands that it receives over HTTP, and reads its own events to
/// detect that its state is lost.
fn add_aggregate(collector: &mut Collector<'_, '_>) {
    let (topology, service) = (collector.topology, collector.service);
    if let Some(commands) = service.reads().next() {
        let right = Right::topic(Operation::Write, &topology[commands.value].name);
        collector.needs(right, "accepts commands over HTTP", commands.location);
    }
    if let Some(events) = service.writes().next() {
        let right = Right::topic(Operation::Read, &topology[events.value].name);
        collector.needs(right, "checks for existing events before it starts with empty state", events.location);
    }
}
