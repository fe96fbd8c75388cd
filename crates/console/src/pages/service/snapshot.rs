//! The current status of a service, from its consumer group, its processes and the metrics of its instances.

use launch::state::Phase;
use launch::status::ProcessStatus;
use maud::Html as Markup;
use provision::GroupStatus;
use provision::lag::Quantity;
use serde_json::{Value, json};
use topology::internal::ir::{Service, Then, Topology};

use crate::history::Verdict;
use crate::pages::groups;
use crate::poller::PolledState;
use crate::scrape::{Exposition, Instance, Period, Summary};
use crate::ui::{self, Tone, units};

/// Everything that is known about a service now. Rates are averages over the last minute.
#[derive(Debug)]
pub(crate) struct Snapshot<'a> {
    pub(crate) topology: &'a Topology,
    pub(crate) service: &'a Service,
    pub(crate) polled: &'a PolledState,
    pub(crate) group: Option<&'a GroupStatus>,
    /// The service's processes under `topology up`, including those that are not running.
    pub(crate) processes: Vec<&'a ProcessStatus>,
    /// The instances that are scraped.
    pub(crate) instances: &'a [Instance],
    pub(crate) summary: Summary,
}

impl<'a> Snapshot<'a> {
    pub(crate) fn new(topology: &'a Topology, service: &'a Service, polled: &'a PolledState) -> Self {
        let name = service.name.as_str();
        let host = topology.host(service).unwrap_or(service).name.as_str();
        let (instances, processes) =
            (polled.instances.of(name), polled.sample.processes.iter().flat_map(|it| &it.processes));
        Self {
            topology,
            service,
            polled,
            group: service.group().and_then(|group| polled.status(group.as_str())),
            processes: processes.filter(|process| process.record.service.as_deref() == Some(host)).collect(),
            instances,
            summary: Summary::of(topology, service, instances, Period::LastMinute),
        }
    }

    pub(crate) fn name(&self) -> &'a str {
        self.service.name.as_str()
    }

    pub(super) fn verdict(&self) -> Verdict {
        self.group.map_or(Verdict::Unknown, |group| self.polled.verdict(&group.group))
    }

    /// The most severe status that applies to the service.
    pub(crate) fn status(&self) -> (Tone, &'static str) {
        let records = || self.processes.iter().map(|process| &process.record);
        let is_down = !self.processes.is_empty() && records().all(|record| record.phase.is_over());
        let counts = self.ready_count();
        match self.verdict() {
            _ if records().any(|record| record.phase == Phase::CrashLooping) => (Tone::Bad, "Crash-looping"),
            verdict if verdict.is_critical() => groups::appearance(verdict),
            _ if is_down && records().all(launch::state::ProcessRecord::has_finished) => (Tone::Neutral, "Finished"),
            _ if is_down => (Tone::Warning, "Not running"),
            verdict if verdict.needs_attention() && verdict != Verdict::Rewound => groups::appearance(verdict),
            _ if self.instances.iter().any(|instance| instance.report.is_err()) => (Tone::Warning, "Unreachable"),
            _ if counts.is_some_and(|(ready, all)| ready < all) => (Tone::Warning, "Not ready"),
            _ if self.summary.error_rate.is_some_and(|rate| rate > 0.0) => (Tone::Warning, "Errors"),
            Verdict::Rewound => (Tone::Info, "Reprocessing"),
            _ if self.service.group().is_some() && self.polled.sample.groups.is_err() => (Tone::Neutral, "Unknown"),
            Verdict::Unknown if self.lag().is_some_and(|lag| lag != Quantity::exact(0)) => (Tone::Neutral, "Unknown"),
            _ if counts.is_some() => (Tone::Good, "Healthy"),
            _ if self.group.is_some_and(|group| group.members == 0 && group.problem.is_none()) => {
                (Tone::Neutral, "No members")
            }
            verdict => groups::appearance(verdict),
        }
    }

    pub(crate) fn badge(&self) -> Markup {
        let (tone, text) = self.status();
        ui::badge(tone, text)
    }

    /// The number of ready instances and the total; `None` if no instance is known.
    pub(super) fn ready_count(&self) -> Option<(usize, usize)> {
        if self.processes.is_empty() || self.instances.iter().any(|instance| instance.started_at.is_none()) {
            let ready = self.instances.iter().filter(|instance| instance.is_ready()).count();
            return (!self.instances.is_empty()).then_some((ready, self.instances.len()));
        }
        let ready = self.processes.iter().filter(|process| process.record.phase == Phase::Ready).count();
        Some((ready, self.processes.len()))
    }

    /// Formats `ready_count` as `2 / 3`.
    pub(crate) fn readiness(&self) -> Option<String> {
        self.ready_count().map(|(ready, all)| format!("{ready} / {all}"))
    }

    /// The input rate, or the output rate of a producer.
    pub(crate) fn rate(&self) -> Option<f64> {
        self.summary.input_rate.or(self.summary.output_rate)
    }

    pub(crate) fn lag(&self) -> Option<Quantity> {
        self.polled.lag(&self.group?.group)
    }

    pub(crate) fn time_lag_ms(&self) -> Option<Quantity> {
        self.polled.time_lag(&self.group?.group)
    }

    pub(crate) fn time_lag(&self) -> Option<String> {
        self.time_lag_ms().map(units::time_lag)
    }

    /// Formats a sum or a maximum over the instances, with `≥` if the metrics of an instance are missing.
    pub(crate) fn figure(&self, value: Option<f64>, format: fn(f64) -> String) -> Option<String> {
        value.map(|value| format!("{}{}", if self.summary.is_partial { "≥ " } else { "" }, format(value)))
    }

    pub(super) fn has_dead_letter_queue(&self) -> bool {
        self.service.reading().is_some_and(|reading| reading.on_error.then == Then::DeadLetter)
    }

    /// The instances that respond, with their metrics.
    pub(super) fn reachable(&self) -> impl Iterator<Item = (&'a Instance, &'a Exposition)> + use<'a> {
        self.instances.iter().filter_map(|instance| Some((instance, instance.metrics()?)))
    }

    /// The event subjects whose markers appear on the service's charts: its name and its group id.
    pub(super) fn subjects(&self) -> Vec<&'a str> {
        [self.name()].into_iter().chain(self.service.group().map(topology::name::GroupId::as_str)).collect()
    }

    /// The service in the JSON API.
    pub(crate) fn document(&self) -> Value {
        let instance = |instance: &Instance| {
            let report = instance.report.as_ref();
            json!({
                "name": instance.name,
                "address": instance.address,
                "ready": instance.metrics().map(|metrics| metrics.is_ready),
                "reasons": report.ok().map(|report| &report.reasons),
                "last_error": report.ok().and_then(|report| report.last_error.as_ref()),
                "problem": report.err(),
            })
        };
        json!({
            "name": self.name(),
            "kind": self.service.noun(),
            "status": self.status().1.to_lowercase().replace(' ', "-"),
            "lag": self.lag().map(|lag| lag.value),
            "lag_accuracy": self.lag().map(|lag| lag.accuracy),
            "behind_ms": self.time_lag_ms().map(|time| time.value),
            "behind_accuracy": self.time_lag_ms().map(|time| time.accuracy),
            "instances": self.instances.iter().map(instance).collect::<Value>(),
            "metrics": self.summary,
            "findings": super::findings(self),
        })
    }
}
