//! Finds resources that an environment has stopped using since an earlier revision, although the manifest still
//! declares them.
//!
//! A change of `prefix` or `prefixed` leaves the resources with the old names unused. A change of `environments`
//! removes a topic or a service from an environment.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Environment, Service, Topic, Topology};
use crate::name::TopicName;
use crate::rule::Rule;

/// The code for a changed prefix of an environment or of a topic.
pub const PREFIX_CHANGED: &str = "environment::prefix-changed";

/// The code for a topic or a service that is no longer deployed in an environment.
pub const NO_LONGER_DEPLOYED: &str = "environment::no-longer-deployed";

const PREFIX: Rule = Rule {
    code: PREFIX_CHANGED,
    severity: Severity::Warning,
    summary: "An environment, or a topic in it, whose prefix differs from an earlier revision.",
    why: "Nothing is copied to the new names, so new topics, consumer groups and state start empty. The records and the \
          committed offsets stay under the old names, which the services no longer use.",
    example: "",
    fix: "",
};

const EXCLUDED: Rule = Rule {
    code: NO_LONGER_DEPLOYED,
    severity: Severity::Warning,
    summary: "A declaration whose `environments` omits an environment in which it existed in an earlier \
              revision.",
    why: "In that environment it counts as removed from the manifest: a service is no longer launched or exported, \
          and `apply --delete` deletes the topics and ACLs.",
    example: "",
    fix: "",
};

pub(crate) const RULES: &[Rule] = &[PREFIX, EXCLUDED];

/// The keys that decide whether a topic exists on a cluster, and under which name.
const NAMING_KEYS: [&str; 4] = ["environments", "external", "prefixed", "was"];

/// A topology, and the environment that is selected in it.
type Selected<'t> = (&'t Topology, &'t Environment);

pub(super) fn changes((new, now): Selected<'_>, (old, before): Selected<'_>) -> Vec<Diagnostic> {
    if new.damage.is_total
        || old.damage.is_total
        || new.damage.covers(now.declared)
        || old.damage.covers(before.declared)
    {
        return Vec::new();
    }
    let mut found = Vec::from_iter((new.prefix() != old.prefix()).then(|| new_prefix(now, old.prefix())));
    let intact = old.topics().filter(|(_, topic)| !old.damage.is_broken(topic.declared, &NAMING_KEYS));
    let earlier: BTreeMap<&TopicName, &Topic> =
        intact.map(|(id, topic)| (&old.as_declared()[id].name, topic)).collect_map();
    let (declared, namespace) = (new.as_declared(), &now.overrides.namespace);
    for (id, topic) in new.topics().filter(|_| new.prefix() == old.prefix()) {
        let Some(previous) = predecessor(&declared[id], &earlier) else { continue };
        let is_continued =
            topic.name == previous.name || topic.was.as_ref().is_some_and(|was| was.value == previous.name);
        if !is_continued && !new.damage.is_broken(topic.declared, &NAMING_KEYS) {
            found.push(new_name(&declared[id], &previous.name, &topic.name));
        }
    }
    let topics = namespace.absent_topics.iter().filter_map(|(id, list)| {
        let topic = &declared[*id];
        (topic.external.is_none() && predecessor(topic, &earlier).is_some())
            .then(|| (format!("topic `{}`", topic.name), *list))
    });
    let services = namespace.absent_services.iter().filter_map(|(id, list)| {
        let service = &declared[*id];
        had_service(old, service).then(|| (format!("{} `{}`", service.noun(), service.name), *list))
    });
    let connectors = namespace.absent_connectors.iter().filter_map(|(id, list)| {
        let name = &declared[*id].name;
        let mut earlier = old.as_declared().existing_connectors();
        let existed = earlier.any(|it| it.name == *name && !old.damage.is_broken(it.declared, &["environments"]));
        existed.then(|| (format!("connector `{name}`"), *list))
    });
    let existing = old.schemas().filter(|(id, _)| old.subject_excluded_by(*id).is_none());
    let existing = existing.filter_map(|(id, _)| old.declared_subject(id));
    let existing: BTreeSet<_> = existing.map(|subject| (&subject.name.value, subject.version)).collect();
    let subjects = now.overrides.schemas.absent.iter().filter_map(|(id, list)| {
        let subject = new.declared_subject(*id).filter(|subject| !subject.is_external)?;
        existing
            .contains(&(&subject.name.value, subject.version))
            .then(|| (format!("schema `{}`", new[*id].name), *list))
    });
    found.extend(topics.chain(services).chain(connectors).chain(subjects).map(|(subject, list)| {
        EXCLUDED
            .finding(format!("{subject} is no longer deployed"))
            .label(list, "it now exists only in these environments")
            .note(EXCLUDED.why)
            .help(format!("add the environment to the list; if the removal is intended, add `allow: {{ {NO_LONGER_DEPLOYED}: REASON }}`"))
    }));
    found
}

/// The earlier topic that has the declared name of `topic`, or else the name in its `was`.
fn predecessor<'t>(topic: &Topic, earlier: &BTreeMap<&TopicName, &'t Topic>) -> Option<&'t Topic> {
    earlier.get(&topic.name).or_else(|| earlier.get(&topic.was.as_ref()?.value)).copied()
}

fn had_service(old: &Topology, service: &Service) -> bool {
    old.services.iter().any(|earlier| {
        (earlier.name == service.name || service.was.as_ref().is_some_and(|was| was.value == earlier.name))
            && !old.damage.is_broken(earlier.declared, &["environments"])
    })
}

fn new_prefix(environment: &Environment, earlier: &str) -> Diagnostic {
    let described =
        |prefix: &str| if prefix.is_empty() { "no prefix".to_owned() } else { format!("the prefix `{prefix}`") };
    let namespace = &environment.overrides.namespace;
    let (name, now, before) = (&environment.name, described(namespace.prefix()), described(earlier));
    let location = namespace.prefix.as_ref().map_or(environment.declared, |prefix| prefix.location);
    PREFIX
        .finding(format!("environment `{name}` had {before} and now has {now}"))
        .label(location, "this changes the names of its topics, groups and subjects")
        .note(PREFIX.why)
        .help(format!(
            "revert the change; if the environment should start empty, add `allow: {{ {PREFIX_CHANGED}: REASON }}`"
        ))
}

fn new_name(topic: &Topic, before: &TopicName, now: &TopicName) -> Diagnostic {
    PREFIX
        .finding(format!("the name of topic `{}` on the cluster changes from `{before}` to `{now}`", topic.name))
        .label(topic.declared, "`prefixed` or `external` of this topic has changed")
        .note(PREFIX.why)
        .help(format!(
            "revert the change; if the services should use `{now}`, add `allow: {{ {PREFIX_CHANGED}: REASON }}`"
        ))
}
