//! Converts the evaluated resources of the providers `Mongey/kafka` and `confluentinc/confluent`.

use crate::convert::acls::Rule;
use crate::convert::draft::{Declared, DeclaredSubject, Draft, Text};
use crate::convert::node::{Kind, Node, Section};
use crate::convert::number::whole;
use crate::convert::{quotas, subjects};
use crate::internal::ir::{ScramMechanism, Trait};

pub(super) const NOT_READ: &str = "only topics, ACLs, users, quotas and schemas of the two Kafka providers are read";
const CONFIGURES_TERRAFORM: &str = "it configures Terraform itself";
const NO_EQUIVALENT: &str = "the manifest has no equivalent";

type Reader = fn(&mut Section, &mut Draft) -> Result<(), String>;

const READERS: [(&str, Reader); 7] = [
    ("kafka_topic", |resource, draft| topic(resource, ["name", "partitions"], draft)),
    ("confluent_kafka_topic", confluent_topic),
    ("kafka_acl", acl),
    ("confluent_kafka_acl", acl),
    ("kafka_quota", quota),
    ("kafka_user_scram_credential", user),
    ("confluent_schema", schema),
];

pub(super) fn is_read(kind: &str) -> bool {
    READERS.iter().any(|(known, _)| *known == kind)
}

pub(super) fn read(kind: &str, address: &str, arguments: Node, draft: &mut Draft) {
    let Some((_, reader)) = READERS.iter().find(|(known, _)| *known == kind) else { return };
    let mut resource = Section::of(format!("`{address}`"), arguments, draft);
    for cluster in resource.items("kafka_cluster") {
        // If the id is unknown, use the error text instead: it names the attribute that supplies the id, so it also
        // identifies the cluster.
        if let Some(Ok(id) | Err(id)) = cluster.get("id").map(Node::part) {
            draft.cluster(cluster.place, "kafka_cluster", &id);
        }
    }
    if let Err(why) = reader(&mut resource, draft) {
        return draft.unresolved(resource.place, &resource.of, "", &why);
    }
    if resource.has("dynamic") {
        draft.unresolved(resource.place, "a `dynamic` block", &resource.of, "the import does not expand it");
    }
    drop((resource.take("id"), resource.take("dynamic")));
    for key in ["lifecycle", "provisioner", "connection", "timeouts"] {
        resource.skip(key, CONFIGURES_TERRAFORM, draft);
    }
    for key in ["schema_registry_cluster", "rest_endpoint", "credentials"] {
        resource.skip(key, "cluster addresses belong in `environments`", draft);
    }
    let of = resource.of.clone();
    for (key, _) in resource.into_entries().into_iter().filter(|(_, value)| !matches!(value.kind, Kind::Null)) {
        draft.skip(key.place, &format!("`{}`", key.text), &of, NO_EQUIVALENT);
    }
}

fn topic(topic: &mut Section, [name, partitions]: [&str; 2], draft: &mut Draft) -> Result<(), String> {
    let declared = Declared {
        of: topic.of.clone(),
        place: topic.place,
        name: topic.required(name)?,
        partitions: topic.take(partitions),
        replication_factor: topic.take("replication_factor"),
        config: topic.settings("config"),
    };
    let mut protected = false;
    for lifecycle in topic.items("lifecycle") {
        let mut lifecycle = Section::of(topic.of.clone(), lifecycle, draft);
        protected = lifecycle.flag("prevent_destroy", draft);
        if !lifecycle.items("ignore_changes").is_empty() {
            let why = "Terraform does not enforce these values, but `apply` would; compare them with the cluster";
            draft.unresolved(lifecycle.place, "`ignore_changes`", &topic.of, why);
        }
        lifecycle.end(CONFIGURES_TERRAFORM, draft);
    }
    if let Some(found) = draft.topic(&declared) {
        found.protected = protected;
    }
    Ok(())
}

fn confluent_topic(resource: &mut Section, draft: &mut Draft) -> Result<(), String> {
    // The provider defaults to 6 partitions, and Confluent Cloud always uses 3 replicas.
    resource.fill("partitions_count", "6");
    resource.fill("replication_factor", "3");
    topic(resource, ["topic_name", "partitions_count"], draft)
}

#[expect(clippy::unnecessary_wraps, reason = "all readers have one signature")]
fn acl(rule: &mut Section, draft: &mut Draft) -> Result<(), String> {
    let (of, place) = (rule.of.clone(), rule.place);
    // The two providers name most arguments differently.
    let mut part = |mongey: &str, confluent: &str| rule.optional(mongey).unwrap_or_else(|| rule.required(confluent));
    let (principal, permission) = (part("acl_principal", "principal"), part("acl_permission_type", "permission"));
    let (operation, host) = (part("acl_operation", "operation"), part("acl_host", "host"));
    let pattern = rule.optional("pattern_type").unwrap_or_else(|| rule.or("resource_pattern_type_filter", "literal"));
    let (resource, name) = (rule.required("resource_type"), rule.required("resource_name"));
    draft.acls.push(Rule { place, of, principal, permission, host, resource, name, pattern, operation });
    Ok(())
}

fn quota(quota: &mut Section, draft: &mut Draft) -> Result<(), String> {
    let name = quota.optional("entity_name").transpose()?.filter(|name| !name.is_empty());
    let entity = match quota.required("entity_type")?.as_str() {
        "user" => Trait::User,
        "client-id" => Trait::ClientId,
        "ip" => {
            quota.skip("config", "a manifest has no quotas for IP addresses, and never changes them", draft);
            return Ok(());
        }
        other => return Err(format!("`{other}` is not an entity type of quotas")),
    };
    let mut limits = quota.inner("config", draft);
    quotas::take(&[(entity, name)], &mut limits, draft);
    limits.end(NO_EQUIVALENT, draft);
    Ok(())
}

fn user(user: &mut Section, draft: &mut Draft) -> Result<(), String> {
    let (name, word) = (user.required("username")?, user.required("scram_mechanism")?);
    let known = [ScramMechanism::Sha256, ScramMechanism::Sha512].into_iter();
    let mechanism = known.into_iter().find(|mechanism| mechanism.as_str().eq_ignore_ascii_case(&word));
    let mechanism = mechanism.ok_or_else(|| format!("`{word}` is not a SCRAM mechanism"))?;
    let iterations = whole(&user.or("scram_iterations", "4096")?).and_then(|count| count.try_into().ok());
    let iterations = iterations.ok_or("`scram_iterations` is not an integer")?;
    let credentials = draft.found.access.users.entry(name).or_default();
    credentials.insert(mechanism, iterations);
    if credentials.values().any(|other| *other != iterations) {
        let why = "a manifest has one iteration count for both mechanisms of a user; the higher one is used";
        draft.skip(user.place, "the lower `scram_iterations`", &user.of, why);
    }
    for key in ["password", "password_wo"] {
        user.skip(key, "a manifest refers to a password by its environment variable", draft);
    }
    Ok(())
}

fn schema(subject: &mut Section, draft: &mut Draft) -> Result<(), String> {
    let (place, name) = (subject.place, subject.required("subject_name")?);
    let format = subjects::format(subject.optional("format"));
    let text = subject.required("schema").map_or_else(Text::Unknown, Text::Written);
    let mut references = Vec::new();
    for node in subject.items("schema_reference") {
        let mut reference = Section::of(subject.of.clone(), node, draft);
        references.push((reference.required("name")?, reference.required("subject_name")?));
        reference.skip("version", "a manifest always references the latest version", draft);
        reference.end(NO_EQUIVALENT, draft);
    }
    draft.schemas.push(DeclaredSubject { place, name, format, text, references, settings: Vec::new() });
    Ok(())
}
