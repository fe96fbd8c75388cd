//! The ACLs that JulieOps 4 creates for each kind of client, platform component and custom role.

use super::properties::{CONNECT_CREATES, CONTROL_CENTER_TOPICS, Properties};
use super::template::render;
use super::{NO_EQUIVALENT, RBAC, UNKNOWN};
use crate::convert::acls::{self, Grantee, Rule, Target};
use crate::convert::draft::Draft;
use crate::convert::node::{Node, Part, Section};
use crate::internal::access::Operation::{All, Create, Describe, DescribeConfigs, IdempotentWrite, Read, Write};
use crate::internal::access::Resource::{self, Group, Topic, TransactionalId};

/// A consumer or producer, whose ACLs are created for each of its topics.
#[derive(Clone, Debug)]
pub(super) struct Client {
    grantee: Grantee,
    role: Role,
}

#[derive(Clone, Debug)]
enum Role {
    Consumer { group: Part },
    Producer { transactional_id: Option<Part>, is_idempotent: bool },
}

impl Client {
    /// The consumers and producers of a project or a topic.
    pub(super) fn all(section: &mut Section, draft: &mut Draft) -> Vec<Self> {
        let mut clients = Vec::new();
        each(section.items("consumers"), draft, |consumer, grantee, _| {
            clients.push(Self { grantee, role: Role::Consumer { group: consumer.or("group", "*") } });
        });
        each(section.items("producers"), draft, |producer, grantee, _| {
            // JulieOps checks only whether `idempotence` is present, and ignores its value.
            let is_idempotent = producer.take("idempotence").is_some();
            let role = Role::Producer { transactional_id: producer.optional("transactionId"), is_idempotent };
            clients.push(Self { grantee, role });
        });
        clients
    }

    /// Grants clients access to `topics`. If several producers have the same principal, JulieOps uses only the first.
    pub(super) fn allow<'c>(clients: impl Iterator<Item = &'c Self>, topics: &Target, draft: &mut Draft) {
        let mut producers = Vec::new();
        for Self { grantee, role } in clients {
            match role {
                Role::Consumer { group } => {
                    grantee.allow(&[Describe, Read], topics, draft);
                    grantee.allow(&[Read], &starred(Group, group), draft);
                }
                Role::Producer { .. } if producers.contains(&&grantee.principal) => {}
                Role::Producer { transactional_id, is_idempotent } => {
                    producers.push(&grantee.principal);
                    grantee.allow(&[Describe, Write], topics, draft);
                    if let Some(id) = transactional_id {
                        grantee.allow(&[Describe, Write], &starred(TransactionalId, id), draft);
                    }
                    if transactional_id.is_some() || *is_idempotent {
                        grantee.allow(&[IdempotentWrite], &Target::cluster(), draft);
                    }
                }
            }
        }
    }
}

/// The resource pattern for a name: prefixed if the name ends with `*`, and otherwise literal.
fn starred(resource: Resource, name: &Part) -> Target {
    match name.as_ref().ok().and_then(|name| name.strip_suffix('*')).filter(|prefix| !prefix.is_empty()) {
        Some(prefix) => Target::prefixed(resource, Ok(prefix.to_owned())),
        None => Target::literal(resource, name.clone()),
    }
}

/// Reads each entry of a list of principals.
fn each(nodes: Vec<Node>, draft: &mut Draft, mut read: impl FnMut(&mut Section, Grantee, &mut Draft)) {
    for node in nodes {
        let named = node.get("principal").and_then(Node::as_text).unwrap_or("a client").to_owned();
        let mut section = Section::of(format!("`{named}`"), node, draft);
        let grantee =
            Grantee { place: section.place, of: section.of.clone(), principal: section.required("principal") };
        section.skip("metadata", NO_EQUIVALENT, draft);
        read(&mut section, grantee, draft);
        section.end(UNKNOWN, draft);
    }
}

/// Grants an application read or write access to the topics that it lists under `topics`.
fn listed_topics(application: &mut Section, grantee: &Grantee, draft: &mut Draft) {
    let mut topics = application.inner("topics", draft);
    for operation in [Read, Write] {
        for topic in topics.parts(operation.key()) {
            grantee.allow(&[operation], &Target::literal(Topic, topic), draft);
        }
    }
    topics.end(UNKNOWN, draft);
}

/// The entries of `connectors` or `ksql`. The value is either a list of entries, or a mapping that has the list under
/// `access_control`.
fn access_control(project: &mut Section, key: &str, draft: &mut Draft) -> Vec<Node> {
    let Some(node) = project.take(key) else { return Vec::new() };
    if !["access_control", "artefacts", "artifacts"].iter().any(|key| node.get(key).is_some()) {
        return node.into_items();
    }
    let mut section = Section::of(project.of.clone(), node, draft);
    let entries = section.items("access_control");
    section.end("connectors and ksqlDB statements are not part of a manifest", draft);
    entries
}

/// Grants the ACLs of a project's Kafka Streams, ksqlDB and Kafka Connect applications. `prefix` is the project's topic
/// prefix, which is also the default application id.
pub(super) fn applications(project: &mut Section, prefix: &Part, properties: &Properties, draft: &mut Draft) {
    each(project.items("streams"), draft, |stream, grantee, draft| {
        listed_topics(stream, &grantee, draft);
        let id = stream.optional("applicationId").unwrap_or_else(|| prefix.clone());
        grantee.allow(&[All], &Target::prefixed(Topic, id.clone()), draft);
        grantee.allow(&[Read], &Target::prefixed(Group, id.clone()), draft);
        if stream.flag("exactlyOnce", draft) {
            grantee.allow(&[Write, Describe], &Target::prefixed(TransactionalId, id), draft);
        }
    });
    each(access_control(project, "ksql", draft), draft, |application, grantee, draft| {
        listed_topics(application, &grantee, draft);
        let id = application.optional("applicationId").unwrap_or_else(|| prefix.clone());
        grantee.allow(&[All], &Target::prefixed(Topic, id.clone()), draft);
        grantee.allow(&[All], &Target::prefixed(Group, id), draft);
        application.skip("ksqlDbId", RBAC, draft);
    });
    each(access_control(project, "connectors", draft), draft, |connect, grantee, draft| {
        listed_topics(connect, &grantee, draft);
        for (key, default) in [("status", "status"), ("offset", "offsets"), ("configs", "configs")] {
            let topic = connect.or(&format!("{key}_topic"), &format!("connect-{default}"));
            grantee.allow(&[Read, Write], &Target::literal(Topic, topic), draft);
        }
        grantee.allow(&[Read], &Target::literal(Group, connect.or("group", "connect-cluster")), draft);
        if properties.is_on(CONNECT_CREATES) {
            grantee.allow(&[Create], &Target::cluster(), draft);
        }
        connect.skip("cluster_id", RBAC, draft);
        connect.skip("connectors", RBAC, draft);
    });
}

/// Grants the ACLs of the platform components: Schema Registry, Control Center and ksqlDB servers.
pub(super) fn components(platform: &mut Section, properties: &Properties, draft: &mut Draft) {
    each(instances(platform, "schema_registry", draft), draft, |registry, grantee, draft| {
        let schemas = Target::literal(Topic, registry.or("topic", "_schemas"));
        grantee.allow(&[Create, DescribeConfigs, Describe, Write, Read], &schemas, draft);
        let offsets = registry.or("consumer_offsets_topic", "__consumer_offsets");
        grantee.allow(&[Describe], &Target::literal(Topic, offsets), draft);
        grantee.allow(&[Read], &Target::literal(Group, registry.or("group", "schema-registry")), draft);
    });
    each(instances(platform, "control_center", draft), draft, |center, grantee, draft| {
        let id = center.required("appId");
        grantee.allow(&[Read], &Target::prefixed(Group, id.clone()), draft);
        grantee.allow(&[Read], &Target::prefixed(Group, id.map(|id| id + "-command")), draft);
        grantee.allow(&[Describe], &Target::all(Group), draft);
        let named = CONTROL_CENTER_TOPICS.map(|key| Target::literal(Topic, Ok(properties.get(key).to_owned())));
        for topics in named.into_iter().chain([Target::prefixed(Topic, Ok("_confluent-controlcenter".to_owned()))]) {
            grantee.allow(&[Write, Read, Create, Describe], &topics, draft);
        }
        grantee.allow(&[Create], &Target::all(Topic), draft);
        grantee.allow(&[Describe, DescribeConfigs], &Target::cluster(), draft);
    });
    each(instances(platform, "ksql", draft), draft, |server, grantee, draft| {
        let id = server.required("ksqlDbId");
        let internal = id.clone().map(|id| format!("_confluent-ksql-{id}"));
        grantee.allow(&[DescribeConfigs], &Target::cluster(), draft);
        grantee.allow(&[All], &Target::prefixed(Topic, internal.clone()), draft);
        grantee.allow(&[All], &Target::literal(Topic, id.map(|id| id + "ksql_processing_log")), draft);
        grantee.allow(&[All], &Target::prefixed(Group, internal), draft);
        server.skip("owner", RBAC, draft);
    });
}

/// The instances of a component. Early versions of JulieOps list them without the `instances` key.
fn instances(platform: &mut Section, key: &str, draft: &mut Draft) -> Vec<Node> {
    let Some(node) = platform.take(key) else { return Vec::new() };
    if !["instances", "rbac"].iter().any(|key| node.get(key).is_some()) {
        return node.into_items();
    }
    let mut component = Section::of(format!("`{key}`"), node, draft);
    let instances = component.items("instances");
    component.skip("rbac", RBAC, draft);
    component.end(UNKNOWN, draft);
    instances
}

/// Derives the ACLs for the holders of a custom role from the role's templates.
pub(super) fn custom(holders: Vec<Node>, templates: &[Node], draft: &mut Draft) {
    each(holders, draft, |holder, grantee, draft| {
        let mut variables = vec![("group".to_owned(), "*".to_owned())];
        for key in ["topic", "group", "subject", "connector", "transactionId"] {
            variables.extend(holder.text(key, draft).map(|value| (key.to_owned(), value)));
        }
        drop(holder.take("idempotence"));
        for template in templates {
            let mut acl = Section::of(grantee.of.clone(), template.clone(), draft);
            let permission = if acls::is(&acl.or("permissionType", "allow"), "deny") {
                Err("the role says `DENY`, but JulieOps creates every ACL of a role as `ALLOW`".to_owned())
            } else {
                Ok("allow".to_owned())
            };
            let one = Rule {
                place: grantee.place,
                of: grantee.of.clone(),
                principal: grantee.principal.clone(),
                permission,
                host: acl.or("host", "*"),
                resource: acl.required("resourceType"),
                name: acl.required("resourceName").and_then(|name| render(&name, &variables)),
                pattern: acl.required("patternType"),
                operation: acl.optional("role").unwrap_or_else(|| acl.required("operation")),
            };
            draft.acls.push(Rule { host: acl.end_strictly().and(one.host), ..one });
        }
    });
}
