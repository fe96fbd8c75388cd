//! Schedules retention and compaction, like Kafka's `LogManager` and `LogCleaner`, or runs them on demand.
//!
//! The schedule follows the state machine's clock. Compaction runs in steps of about one megabyte, each of which holds
//! the state machine's lock for a few milliseconds. Requests are served between the steps.

use std::collections::HashMap;

use crate::api::machine::Machine;
use crate::protocol::Timestamp;
use crate::storage::config::TopicConfig;
use crate::storage::log::compaction::{Compaction, Progress};
use crate::storage::log::partition::RollConfig;
use crate::storage::metadata::change::Change;
use crate::storage::metadata::{ConfigResource, TopicPartition};

/// The delay of the first retention check after startup, in milliseconds, as in Kafka.
const INITIAL_DELAY_MS: i64 = 30_000;
/// The number of bytes that one step of a compaction reads.
const STEP_BYTES: u64 = 1024 * 1024;

/// The cleaner's schedule, and the compaction in progress.
#[derive(Debug, Default)]
pub(crate) struct Cleaner {
    next_check: Option<Timestamp>,
    next_compaction: Option<Timestamp>,
    in_progress: Option<Compaction>,
}

/// Runs the retention check and the compaction step that are due.
pub(crate) fn tick(machine: &mut Machine) {
    if !machine.logs.has_records() {
        return;
    }
    check_retention(machine);
    compact(machine);
    let cleaner = &machine.cleaner;
    let wakes = [cleaner.next_check, cleaner.next_compaction];
    for at in wakes.into_iter().flatten() {
        machine.wake_at(at);
    }
}

fn check_retention(machine: &mut Machine) {
    let now = machine.now();
    let interval = machine.config().broker_i64("log.retention.check.interval.ms").max(1);
    if machine.cleaner.next_check.is_some_and(|at| at <= now) {
        retain(machine);
        machine.cleaner.next_check = Some(now.saturating_add(interval));
    }
    // Setting the clock back must not postpone the next check.
    let first = now.saturating_add(INITIAL_DELAY_MS.min(interval));
    let latest = now.saturating_add(interval);
    let next = machine.cleaner.next_check.map_or(first, |at| at.min(latest));
    machine.cleaner.next_check = Some(next);
}

/// Deletes the segments that exceed their topic's retention limits.
fn retain(machine: &mut Machine) {
    for (key, settings) in logs(machine) {
        let now = machine.now();
        let Some(log) = machine.logs.get_mut(key).filter(|_| settings.cleanup_delete) else { continue };
        if let Err(error) = log.retain(settings.retention_ms, settings.retention_bytes, now) {
            tracing::warn!(%error, "cannot delete old segments");
        }
    }
}

fn compact(machine: &mut Machine) {
    let now = machine.now();
    let backoff = machine.config().broker_i64("log.cleaner.backoff.ms").max(1);
    if machine.cleaner.in_progress.is_none() {
        let due = machine.cleaner.next_compaction.is_none_or(|at| at <= now || at > now.saturating_add(backoff));
        if !due {
            return;
        }
        machine.cleaner.in_progress = filthiest(machine);
        if machine.cleaner.in_progress.is_none() {
            machine.cleaner.next_compaction = Some(now.saturating_add(backoff));
            return;
        }
    }
    machine.cleaner.next_compaction = Some(now);
    step(machine, STEP_BYTES);
}

/// Runs the next step of the compaction in progress.
fn step(machine: &mut Machine, budget: u64) {
    let Some(mut job) = machine.cleaner.in_progress.take() else { return };
    let Some(log) = machine.logs.get_mut(job.key()) else { return };
    match job.step(log, budget) {
        Ok(Progress::More) => machine.cleaner.in_progress = Some(job),
        Ok(Progress::Done) => {}
        Err(error) => tracing::warn!(%error, "cannot compact a log"),
    }
}

/// Starts a compaction of the eligible log with the highest dirty ratio.
fn filthiest(machine: &Machine) -> Option<Compaction> {
    let mut best: Option<(f64, Compaction)> = None;
    for (key, settings) in logs(machine) {
        let Some(log) = machine.logs.get(key).filter(|_| settings.cleanup_compact) else { continue };
        let Some(dirty_range) = log.dirty_range(&settings, machine.now()) else { continue };
        let eligible = dirty_range.overdue || dirty_range.ratio > settings.min_cleanable_dirty_ratio;
        if eligible && best.as_ref().is_none_or(|(ratio, _)| dirty_range.ratio > *ratio) {
            best = Some((
                dirty_range.ratio,
                Compaction::new(key, log, dirty_range.until, settings.delete_retention_ms, machine.now()),
            ));
        }
    }
    best.map(|(_, job)| job)
}

/// Runs retention and compaction on all logs, regardless of the schedule. The active segments of compacted topics are
/// rolled first, so that the latest records are compacted too.
pub(crate) fn now(machine: &mut Machine) {
    retain(machine);
    let now = machine.now();
    for (key, settings) in logs(machine) {
        let Some(log) = machine.logs.get_mut(key).filter(|_| settings.cleanup_compact) else { continue };
        if let Err(error) = log.roll_for_cleaning() {
            tracing::warn!(%error, "cannot roll a segment");
        }
        let Some(dirty_range) = log.dirty_range(&settings, now) else { continue };
        let job = Compaction::new(key, log, dirty_range.until, settings.delete_retention_ms, now);
        machine.cleaner.in_progress = Some(job);
        while machine.cleaner.in_progress.is_some() {
            step(machine, u64::MAX);
        }
    }
}

/// Returns every log that has records, with its topic's configs.
fn logs(machine: &Machine) -> Vec<(TopicPartition, TopicConfig)> {
    // No topic has an empty name, so these are the configs of every topic without overrides.
    let defaults = machine.config().topic("");
    let mut overridden = HashMap::new();
    let mut out = Vec::new();
    for (key, _) in machine.logs.iter().filter(|(_, log)| !log.has_no_segments()) {
        let Some(topic) = machine.metadata.topic_by_id(key.topic) else { continue };
        let settings = if machine.metadata.configs.contains_key(&ConfigResource::topic(&topic.name)) {
            *overridden.entry(key.topic).or_insert_with(|| machine.config().topic(&topic.name))
        } else {
            defaults
        };
        out.push((key, settings));
    }
    out
}

/// Updates the segment roll settings of the logs that a metadata change creates or reconfigures.
pub(crate) fn on_metadata_change(machine: &mut Machine, change: &Change) {
    let names: Vec<String> = match change {
        Change::TopicCreated { name, .. } => vec![name.clone()],
        Change::PartitionsAdded { id, .. } => {
            machine.metadata.topic_by_id(*id).map(|topic| topic.name.clone()).into_iter().collect()
        }
        Change::ConfigChanged { resource, .. } if resource.kind == ConfigResource::TOPIC => vec![resource.name.clone()],
        Change::ConfigChanged { resource, .. } if resource.kind == ConfigResource::BROKER => every_topic(machine),
        _ => Vec::new(),
    };
    for name in &names {
        configure(machine, name);
    }
}

/// Sets the segment roll settings of all logs at startup.
pub(crate) fn recover(machine: &mut Machine) {
    for name in &every_topic(machine) {
        configure(machine, name);
    }
}

fn every_topic(machine: &Machine) -> Vec<String> {
    machine.metadata.topics().map(|topic| topic.name.clone()).collect()
}

fn configure(machine: &mut Machine, name: &str) {
    let Some(topic) = machine.metadata.topic(name) else { return };
    let settings = machine.config().topic(name);
    let (id, partitions) = (topic.id, topic.partitions.len());
    let overdue = if settings.cleanup_compact { settings.max_compaction_lag_ms } else { i64::MAX };
    let roll_config = RollConfig {
        bytes: u64::try_from(settings.segment_bytes).unwrap_or(u64::MAX),
        ms: settings.segment_ms.min(overdue),
    };
    for partition in 0..partitions {
        let key = TopicPartition { topic: id, partition: i32::try_from(partition).unwrap_or(i32::MAX) };
        if let Some(log) = machine.logs.get_mut(key) {
            log.set_roll_config(roll_config);
        }
    }
}
