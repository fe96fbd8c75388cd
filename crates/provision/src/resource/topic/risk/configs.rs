//! Assesses how changed topic configs affect records, producers and consumers.
//!
//! Effective values are compared: the override, or else the cluster's default. False warnings teach reviewers to ignore
//! real ones, so each risk is reported only under the condition that makes it true. An unknown value is assumed to be
//! any value.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::model::config::{Limit, Override, limit, words};
use crate::model::risk::{Risk, RiskKind, Scope};
use crate::resource::topic::model::ObservedTopic;

const UNKNOWN: &str = "an unknown value";

/// The settings of a topic before and after a step.
pub(super) struct ConfigTransition<'a> {
    pub(crate) topic: &'a ObservedTopic,
    pub(crate) changed: &'a BTreeMap<String, Override>,
}

/// Describes each removed override whose removal can delete records.
pub(crate) fn destructive_resets(topic: &ObservedTopic, changed: &BTreeMap<String, Override>) -> Vec<String> {
    let values = ConfigTransition { topic, changed };
    let reset = changed.iter().filter(|(_, value)| value.after.is_none());
    let cause = |risk: Risk| if let RiskKind::DataLoss { cause, .. } = risk.kind { Some(cause) } else { None };
    reset.filter_map(|(key, _)| cause(risk(key, &values)?)).collect()
}

fn risk(key: &str, values: &ConfigTransition<'_>) -> Option<Risk> {
    let deletes = |scope, text: &str| Risk::data_loss(values.cause(key), scope, text);
    let rejects = |text: &str| Risk::lockout(values.cause(key), text);
    Some(match key {
        "retention.ms" | "retention.bytes" if values.has_policy_after("delete") && values.shrinks(key) => deletes(
            values.scope(key),
            &format!("Records beyond the new `{key}` are deleted soon afterwards and cannot be recovered."),
        ),
        "cleanup.policy" => return policy(values),
        "min.insync.replicas" => rejects(&in_sync(values)?),
        "max.message.bytes" if values.shrinks(key) => rejects("Larger batches are rejected from then on."),
        "message.timestamp.before.max.ms"
        | "message.timestamp.after.max.ms"
        | "message.timestamp.difference.max.ms"
            if values.shrinks(key) =>
        {
            rejects(
                "Records whose timestamp differs from the broker's clock by more than this are rejected from then on.",
            )
        }
        "delete.retention.ms" if values.has_policy_after("compact") && values.shrinks(key) => {
            deletes(Scope::Any, "Consumers that lag by more than this may miss tombstones.")
        }
        "min.compaction.lag.ms" | "max.compaction.lag.ms"
            if values.has_policy_after("compact") && values.shrinks(key) =>
        {
            deletes(Scope::Any, "Older records of a key may be compacted sooner, before slow consumers have read them.")
        }
        "message.timestamp.type" if values.becomes(key, "LogAppendTime") => Risk::disruption(
            "Records get the broker's append time from then on: windows and replays by time no longer see their \
             event time.",
        ),
        "message.timestamp.type" if values.becomes(key, "CreateTime") && values.has_policy_after("delete") => deletes(
            Scope::Unmeasured,
            "Records keep the producer's timestamp from then on: those with an old timestamp are deleted immediately.",
        ),
        "unclean.leader.election.enable" if values.becomes(key, "true") => {
            Risk::disruption("Acknowledged records are lost when an out-of-sync replica becomes the leader.")
        }
        "remote.storage.enable" if values.becomes(key, "false") => {
            deletes(Scope::Any, "Records that exist only in remote storage are deleted and cannot be recovered.")
        }
        _ => return None,
    })
}

/// Only a cleanup policy that the topic did not have before can delete records that were retained so far.
fn policy(values: &ConfigTransition<'_>) -> Option<Risk> {
    let is_new = |expected| {
        values.has_policy_after(expected)
            && !values.before("cleanup.policy").is_some_and(|old| words(old).contains(expected))
    };
    let mut texts = Vec::new();
    if is_new("compact") {
        texts.push(
            "Older records of a key are deleted by compaction from then on, and records without a key are rejected."
                .to_owned(),
        );
    }
    let is_limited = |key: &&str| values.after(key).and_then(|value| limit(key, value)) != Some(Limit::None);
    let limits: Vec<&str> = ["retention.ms", "retention.bytes"].into_iter().filter(is_limited).collect();
    if is_new("delete") && !limits.is_empty() {
        texts.push(format!(
            "Records beyond `{}` are deleted from then on, even the latest record of a key.",
            limits.join("` or `")
        ));
    }
    let scope =
        if limits == ["retention.ms"] && !is_new("compact") { values.scope("retention.ms") } else { Scope::Any };
    // The limits determine how much a new `delete` policy removes, so they are part of the reviewed cause.
    let limits = limits.iter().filter(|_| is_new("delete"));
    let limits = limits.map(|key| format!(", with `{key}` at {}", values.after(key).unwrap_or(UNKNOWN)));
    let cause = values.cause("cleanup.policy") + &limits.collect::<String>();
    (!texts.is_empty()).then(|| Risk::data_loss(cause, scope, texts.join(" ")))
}

/// The risk of raising `min.insync.replicas`. Brokers cap the value at the replication factor.
fn in_sync(values: &ConfigTransition<'_>) -> Option<String> {
    let replicas = i64::from(values.topic.replication_factor);
    let needed = |value: Option<&str>| value?.trim().parse::<i64>().ok().map(|value| value.min(replicas));
    let (before, after) = (needed(values.before("min.insync.replicas")), needed(values.after("min.insync.replicas"))?);
    (after > before.unwrap_or(1)).then(|| {
        format!("Producers with `acks=all` fail while fewer than {after} of the {replicas} replicas are in sync.")
    })
}

impl ConfigTransition<'_> {
    pub(crate) fn risks(&self) -> Vec<Risk> {
        self.changed.keys().filter_map(|key| risk(key, self)).collect()
    }

    fn cause(&self, key: &str) -> String {
        let [before, after] = [self.before(key), self.after(key)].map(|value| value.unwrap_or(UNKNOWN));
        format!("`{key}` changes from {before} to {after}")
    }

    /// The records that a retention setting can delete after the step.
    fn scope(&self, key: &str) -> Scope {
        match self.after(key).and_then(|value| limit(key, value)) {
            Some(Limit::Of(age)) if key == "retention.ms" => Scope::OlderThan(age),
            _ => Scope::Any,
        }
    }

    /// The effective value before the step.
    fn before(&self, key: &str) -> Option<&str> {
        self.topic.config.get(key).or_else(|| self.topic.defaults.get(key)).map(String::as_str)
    }

    /// The effective value after the step.
    fn after(&self, key: &str) -> Option<&str> {
        match self.changed.get(key) {
            Some(value) => value.after.as_ref().or_else(|| self.topic.defaults.get(key)).map(String::as_str),
            None => self.before(key),
        }
    }

    /// Whether `cleanup.policy` includes this policy after the step. Kafka's own default is `delete`.
    fn has_policy_after(&self, expected: &str) -> bool {
        words(self.after("cleanup.policy").unwrap_or("delete")).contains(expected)
    }

    fn becomes(&self, key: &str, expected: &str) -> bool {
        let is_expected = |value: Option<&str>| value.is_some_and(|value| value.trim().eq_ignore_ascii_case(expected));
        is_expected(self.after(key)) && !is_expected(self.before(key))
    }

    fn shrinks(&self, key: &str) -> bool {
        let limit = |value: Option<&str>| value.and_then(|value| limit(key, value));
        match (limit(self.before(key)), limit(self.after(key))) {
            (_, Some(Limit::None)) => false,
            (Some(before), Some(after)) => after < before,
            _ => true,
        }
    }
}
