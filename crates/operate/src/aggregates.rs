//! Lists the history of an event-sourced aggregate, and verifies or rebuilds the state of all aggregates of a service.
//!
//! The service's executable replays the events. Each `progress` function receives `None` when the executable exits.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
pub use codec::admin::{AggregateDiff, TimelineEvent};
use codec::admin::{HistoryOutput, HistoryRequest, Reply, TimelineRequest, VersionedState};
use serde::Serialize;
use topology::internal::ir::{Service, Side};

use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Encoders};
use crate::operations::program::{Progress, ServiceProgram};
use crate::pause::{ChangeOptions, require_no_supervised_members, while_inactive};
use crate::text::harmless;
use crate::{FORMAT_VERSION, interrupt};

/// The last event that a history includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// The event that creates this version.
    Version(u64),
    /// The last event up to this timestamp, in milliseconds.
    Time(i64),
}

/// A query for the events of one aggregate.
#[derive(Debug)]
pub struct HistoryQuery<'a> {
    context: &'a ClusterContext,
    id: &'a str,
    request: TimelineRequest,
}

/// The events of one aggregate.
#[derive(Debug, Serialize)]
pub struct HistoryReport {
    format_version: u32,
    aggregate: String,
    id: String,
    /// The events, each with the state after it.
    pub events: Vec<TimelineEvent>,
    /// The number of earlier events that the limit omits.
    #[serde(skip)]
    pub hidden: u64,
    /// Why the list ends early, such as an event that cannot be applied.
    #[serde(skip)]
    pub failure: Option<Failure>,
}

/// The aggregates whose stored state does not match their events.
#[derive(Debug, Serialize)]
pub struct VerifyReport {
    format_version: u32,
    aggregate: String,
    /// The numbers of replayed events and aggregates.
    #[serde(flatten)]
    pub totals: ReplayTotals,
    /// The aggregates that differ.
    pub differences: Vec<AggregateReport>,
}

/// An aggregate whose stored state does not match its events.
#[derive(Debug, Serialize)]
pub struct AggregateReport {
    /// The two states.
    #[serde(flatten)]
    pub diff: AggregateDiff,
    /// The stored state. `diff` serializes it again under the earlier name `kept`.
    state: VersionedState,
}

/// The size of a replayed event log.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct ReplayTotals {
    /// The number of events.
    pub events: u64,
    /// The number of aggregates.
    pub aggregates: u64,
}

impl<'a> HistoryQuery<'a> {
    /// Selects the last `limit` events up to `until`. Fails if `id` is not a key of the service's event topic.
    pub fn new(
        context: &'a ClusterContext,
        service: &Service,
        id: &'a str,
        until: Option<Moment>,
        limit: usize,
    ) -> Result<Self, Failure> {
        let topics = context.manifest().zip(service.writes().next());
        let events = topics.map(|(topology, events)| topology[events.value].name.as_str());
        let encoders = Encoders::find(context, events.unwrap_or_default(), Side::Key)?;
        let key =
            encoders.parse(id).and_then(|key| encoders.require_one_type(&key).and_then(|()| encoders.write(&key)));
        let key =
            key.map_err(|error| Failure::usage(format!("`{}` is not a valid key", harmless(id))).because(&error))?;
        let (version, time) = match until {
            None => (None, None),
            Some(Moment::Version(version)) => (Some(version), None),
            Some(Moment::Time(time)) => (None, Some(time)),
        };
        let key = BASE64.encode(key.unwrap_or_default());
        Ok(Self { context, id, request: TimelineRequest { key, version, time, limit: Some(limit) } })
    }

    /// Runs the query. A failure after the first event is part of the report.
    pub fn run(
        self,
        program: &ServiceProgram<'_>,
        progress: impl FnMut(Option<Progress>),
    ) -> Result<HistoryReport, Failure> {
        let (mut events, mut hidden, request) = (Vec::new(), 0, HistoryRequest::Timeline(self.request));
        let outcome = execute(self.context, program, request, progress, |output| match output {
            HistoryOutput::Event(event) => events.push(event),
            HistoryOutput::Hidden { hidden: count } => hidden = count,
            HistoryOutput::Difference(_) | HistoryOutput::Totals { .. } => {}
        });
        let failure = match outcome {
            Err(failure) if events.is_empty() => return Err(failure),
            outcome => outcome.err(),
        };
        let (aggregate, id) = (program.service.name.to_string(), self.id.to_owned());
        Ok(HistoryReport { format_version: FORMAT_VERSION, aggregate, id, events, hidden, failure })
    }
}

/// Compares the stored state of every aggregate with the state that its events produce.
pub fn verify(
    context: &ClusterContext,
    program: &ServiceProgram<'_>,
    progress: impl FnMut(Option<Progress>),
) -> Result<VerifyReport, Failure> {
    let (mut totals, mut differences) = (ReplayTotals::default(), Vec::new());
    execute(context, program, HistoryRequest::Verify { verify: true }, progress, |output| match output {
        HistoryOutput::Difference(diff) => differences.push(AggregateReport { state: diff.stored.clone(), diff }),
        HistoryOutput::Totals { events, aggregates, .. } => totals = ReplayTotals { events, aggregates },
        HistoryOutput::Event(_) | HistoryOutput::Hidden { .. } => {}
    })?;
    let aggregate = program.service.name.to_string();
    Ok(VerifyReport { format_version: FORMAT_VERSION, aggregate, totals, differences })
}

/// Replaces the stored state of every aggregate with the state that its events produce. `build` provides the
/// executable, and is called before any instance is stopped.
pub fn rebuild<'p>(
    context: &ClusterContext,
    service: &Service,
    options: ChangeOptions<'_>,
    build: impl FnOnce() -> Result<ServiceProgram<'p>, Failure>,
    progress: impl FnMut(Option<Progress>) + Send,
) -> Result<ReplayTotals, Failure> {
    // Checked first, because the service would wait for a missing changelog instead of failing.
    for topic in context.manifest().into_iter().flat_map(|topology| topology.flow_topics(service)) {
        context.partitions(topic.name.as_str()).map_err(|failure| failure.help("run `topology apply` first"))?;
    }
    let group = || context.group(service.name.as_str());
    if !options.restart {
        require_no_supervised_members(context, &group()?)?;
    }
    // Build before stopping the instances, so that they are not down during the build.
    let program = build()?;
    let mut totals = ReplayTotals::default();
    while_inactive(context, &group()?, options, || {
        execute(context, &program, HistoryRequest::Rebuild { rebuild: true }, progress, |output| {
            if let HistoryOutput::Totals { events, aggregates, .. } = output {
                totals = ReplayTotals { events, aggregates };
            }
        })
    })?;
    Ok(totals)
}

fn execute(
    context: &ClusterContext,
    program: &ServiceProgram<'_>,
    request: HistoryRequest,
    mut progress: impl FnMut(Option<Progress>),
    mut each: impl FnMut(HistoryOutput),
) -> Result<(), Failure> {
    let process = program.admin_process(&context.connection, request);
    let outcome = interrupt::block_on(program.wait::<HistoryOutput>(process, |reply| match reply {
        Reply::Progress(current) => progress(Some(current)),
        Reply::Output(output) => each(output),
    }));
    progress(None);
    outcome
}
