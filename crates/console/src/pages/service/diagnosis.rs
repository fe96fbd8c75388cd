//! Explains why a service is behind or failing. It lists only observed evidence, and does not guess at causes.

use std::collections::BTreeMap;

use launch::state::Phase;
use maud::{Html as Markup, html};
use provision::lag::Quantity;

use super::output::{Log, is_error};
use super::{Snapshot, Tab};
use crate::clock::now;
use crate::events::EventKind;
use crate::history::Verdict;
use crate::scrape::Counter;
use crate::ui::{self, Tone, json, units};

/// The window in which restarts and rebalances are counted.
const RECENT_MS: u64 = 600_000;

/// The number of rebalances within `RECENT_MS` that is reported. A start or a deployment can explain fewer.
const MANY_REBALANCES: usize = 4;

/// The maximum number of instances named per kind of finding, and of quoted log lines.
const MAX_LISTED: usize = 3;

/// The diagnosis; empty for a service without problems.
pub(super) fn diagnosis(snapshot: &Snapshot<'_>, logs: &[Log]) -> Markup {
    let (tone, name) = (snapshot.status().0, snapshot.name());
    if tone < Tone::Warning {
        return html! {};
    }
    let lines = |log: &Log| {
        let errors = log.lines.iter().flatten().rev().filter(|line| is_error(line)).take(MAX_LISTED);
        errors.map(|line| json::clipped(line)).collect::<Vec<_>>()
    };
    let mut errors: Vec<String> = logs.iter().flat_map(lines).collect();
    // Log lines start with a timestamp, so this sorts them chronologically.
    errors.sort();
    let errors = &errors[errors.len().saturating_sub(MAX_LISTED)..];
    let body = html! {
        p { strong { (headline(snapshot)) } }
        ul { @for finding in findings(snapshot) { li { (finding) } } }
        @if !errors.is_empty() { p .muted { "Latest errors and warnings in the log:" } pre { (errors.join("\n")) } }
        p .diagnosis-links {
            a href=(Tab::Logs.href(name)) { "View logs" }
            a href=(Tab::Instances.href(name)) { "View instances" }
            @if let Some(group) = snapshot.service.group() {
                a href=(ui::path("/groups", group.as_str())) { "View consumer group" }
            }
            @if snapshot.has_dead_letter_queue() {
                a href={ "/dead-letters?service=" (ui::encode(name)) } { "View dead letters" }
            }
        }
    };
    ui::notice(tone, html! { div .diagnosis { (body) } })
}

fn headline(snapshot: &Snapshot<'_>) -> String {
    let (name, status) = (snapshot.name(), snapshot.status().1);
    let state = match status {
        "Errors" => "has errors".to_owned(),
        "Unreachable" => "has an unreachable instance".to_owned(),
        other => format!("is {}", other.to_lowercase()),
    };
    match snapshot.lag().zip(snapshot.time_lag()).filter(|_| snapshot.verdict().needs_attention()) {
        Some((lag, time)) => format!("{name} {state}: its lag is {}, and its time lag {time}.", units::measured(lag)),
        None => format!("{name} {state}."),
    }
}

/// The evidence, as sentences, the most direct causes first.
pub(crate) fn findings(snapshot: &Snapshot<'_>) -> Vec<String> {
    let mut findings = availability(snapshot);
    let explanation = snapshot.group.and_then(|group| snapshot.polled.explanation(&group.group));
    findings.extend(explanation.filter(|_| snapshot.verdict().needs_attention()).map(|why| format!("On {why}.")));
    findings.extend(errors(snapshot));
    findings.extend(disruptions(snapshot));
    if snapshot.verdict().needs_attention() {
        findings.extend(backlog(snapshot).into_iter().chain(latency(snapshot)));
        if snapshot.instances.is_empty() && snapshot.processes.is_empty() {
            findings.push("Errors and latency are unknown, because the console has no address of an instance.".into());
        }
    }
    findings
}

fn availability(snapshot: &Snapshot<'_>) -> Vec<String> {
    let records = snapshot.processes.iter().map(|process| &process.record);
    let down =
        records.filter(|record| !matches!(record.phase, Phase::Ready | Phase::Unready) && !record.has_finished());
    let mut findings = abridged(down.map(|record| {
        let exit = record.last_exit.as_ref().map_or_default(|exit| format!(" Last exit: {exit}."));
        format!("The process {} is {}.{exit}", record.name, record.phase)
    }));
    if snapshot.group.is_some_and(|group| group.members == 0 && group.problem.is_none()) {
        findings.push("Its consumer group has no members, so no instance is consuming.".to_owned());
    }
    findings.extend(abridged(snapshot.instances.iter().filter_map(|instance| match &instance.report {
        Err(why) => Some(format!("The instance {} is unreachable: {why}.", instance.name)),
        Ok(_) if instance.is_ready() => None,
        Ok(report) if report.reasons.is_empty() => Some(format!("The instance {} is not ready.", instance.name)),
        Ok(report) => Some(format!("The instance {} is not ready: {}.", instance.name, report.reasons.join("; "))),
    })));
    findings
}

fn errors(snapshot: &Snapshot<'_>) -> Vec<String> {
    let summary = &snapshot.summary;
    let rate = |value: f64| snapshot.figure(Some(value).filter(|value| *value > 0.0), units::rate);
    let of = |counter| rate(summary.rates.sum(counter, |_| true));
    let mut findings = Vec::new();
    if let Some(rate) = summary.error_rate.and_then(rate) {
        let last = snapshot.instances.iter().find_map(|instance| instance.report.as_ref().ok()?.last_error.as_ref());
        let last = last.map_or_default(|error| format!(" Last error: {}", json::clipped(error)));
        findings.push(format!("Attempts failed at {rate} in the last minute.{last}"));
    }
    findings.extend(of(Counter::DeadLettered).map(|rate| format!("Records were dead-lettered at {rate}.")));
    findings.extend(of(Counter::Skipped).map(|rate| format!("Records were skipped at {rate}.")));
    findings.extend(of(Counter::FailedCommits).map(|rate| format!("Commits failed at {rate}.")));
    findings
}

fn disruptions(snapshot: &Snapshot<'_>) -> impl Iterator<Item = String> {
    let subjects = snapshot.subjects();
    let kinds =
        [(EventKind::Restart, 1, "It restarted"), (EventKind::Rebalance, MANY_REBALANCES, "Its group rebalanced")];
    let findings = kinds.map(|(kind, least, phrase)| {
        let recent = snapshot.polled.events.since(now().saturating_sub(RECENT_MS));
        let own: Vec<_> = recent.filter(|event| event.kind == kind && subjects.contains(&&*event.subject)).collect();
        let last = units::clock(own.last().filter(|_| own.len() >= least)?.at_ms);
        Some(format!("{phrase} {} in the last 10 minutes, last at {last} UTC.", units::plural(own.len(), "time")))
    });
    findings.into_iter().flatten()
}

/// Findings about the topic with the most lag: its produce and consume rates, and a partition with most of the lag.
fn backlog(snapshot: &Snapshot<'_>) -> Vec<String> {
    let polled = snapshot.polled;
    let Some((group, backlog)) = snapshot.group.and_then(|group| Some((group, polled.backlog(&group.group)?))) else {
        return Vec::new();
    };
    let due = backlog.of(group).filter(|(partition, _)| !polled.sample.delayed.contains(&partition.topic));
    let mut lags: BTreeMap<&str, Vec<(Quantity, i32)>> = BTreeMap::new();
    for (partition, backlog) in due {
        lags.entry(&partition.topic).or_default().extend(backlog.lag(partition).map(|lag| (lag, partition.partition)));
    }
    let total = |partitions: &[(Quantity, i32)]| partitions.iter().map(|(lag, _)| *lag).sum::<Quantity>();
    let Some((topic, partitions)) = lags.into_iter().max_by_key(|(_, partitions)| total(partitions)) else {
        return Vec::new();
    };
    let rates = polled.throughput.rate(topic, now()).zip(polled.history(&group.group).consume_rate(topic, now()));
    let mut findings =
        Vec::from_iter(rates.map(|(written, consumed)| {
            format!("{topic} receives {written}, and the service consumes {consumed} of it.")
        }));
    let (total, worst) = (total(&partitions), partitions.iter().max());
    if let Some((lag, partition)) =
        worst.filter(|(lag, _)| partitions.len() > 1 && lag.value.saturating_mul(10) > total.value.saturating_mul(9))
    {
        let (lag, total) = (units::measured(*lag), units::measured(total));
        findings.push(format!("Partition {partition} has {lag} of the {total} records of lag on {topic}."));
    }
    findings
}

/// A finding about the handler's latency, if handlers are busy at least half of the time.
fn latency(snapshot: &Snapshot<'_>) -> Option<String> {
    let summary = &snapshot.summary;
    let is_busy = summary.rates.sum(Counter::HandlerSeconds, |_| true) >= 0.5 && snapshot.verdict() != Verdict::Stopped;
    let (median, tail) = summary.latency_p50_seconds.zip(summary.latency_p99_seconds).filter(|_| is_busy)?;
    let (median, tail) = (units::latency(median), units::latency(tail));
    Some(format!("Its handler is busy: one attempt takes about {median} at the median, and {tail} at p99."))
}

/// Keeps the first `MAX_LISTED` findings, and replaces the rest with their count.
fn abridged(mut findings: impl Iterator<Item = String>) -> Vec<String> {
    let mut listed: Vec<String> = findings.by_ref().take(MAX_LISTED).collect();
    let others = findings.count();
    listed.extend((others > 0).then(|| format!("See the instances tab for {others} more.")));
    listed
}
