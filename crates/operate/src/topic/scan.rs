//! Reads a topic from a start position, up to its current end or indefinitely.

mod omissions;

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use monitoring::omission::Omission;
use monitoring::search::{Isolation, TRANSACTION, TransactionState};
use records::decode::Decoder;
use records::filter::{Filter, Part};
use records::internal::{Deserializers, Match, RecordFilter, Tally};
use records::{Point, Record};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tokio::time::timeout;

use self::omissions::{ReportedOmissions, is_routine};
use crate::failure::Failure;
use crate::interrupt;
use crate::log::scan::{Extent, TopicReader};
use crate::operations::context::{ClusterContext, Decoded, RegistrySchemas};

/// How long a scan that follows a topic tolerates a filter that fits no record, before it reports that.
const REPORT_DELAY: Duration = Duration::from_secs(1);

/// The interval at which a scan reports what it does not read.
const REFRESH_INTERVAL: Duration = Duration::from_millis(250);

/// How long a scan with an end waits for unavailable partitions, after it has read the others.
const LEADER_TIMEOUT: Duration = Duration::from_secs(15);

/// How long an interrupted scan waits to learn whether its last records came from a recreated topic.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// The offset ranges to read in the partitions of a topic.
#[derive(Debug)]
pub struct TopicScan<'a> {
    context: &'a ClusterContext,
    reader: TopicReader,
    /// The runtime of the reader's connections.
    runtime: Runtime,
    extent: Extent,
    deserializers: Deserializers,
}

/// The result of a scan.
#[derive(Debug)]
pub struct ScanSummary {
    /// The number of records that were read.
    pub read: u64,
    /// The number of records that matched the filter.
    pub matched: u64,
    /// The fields in the filter that no record had.
    pub missing_fields: Vec<Part>,
}

/// What a scan has read so far.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct ScanProgress {
    /// The number of records that were read.
    pub read: u64,
    /// The number of records that matched the filter.
    pub matched: u64,
    /// The number of records that did not match, but might if they could be decoded.
    pub undecodable: u64,
    /// Whether the filter could be applied.
    pub tally: Tally,
}

/// What a scan reports while it runs.
#[doc(hidden)]
#[derive(Debug)]
pub enum ScanEvent<'a> {
    /// A matching record, with its JSON. That has the field `transaction` if `read_committed` would not return it.
    Record(&'a Record, &'a Decoded, &'a Value),
    /// Why the filter has fitted no record so far. A scan that follows a topic continues, since a later one may fit.
    Inapplicable(&'a str),
    /// Offsets that are not read, for now or at all.
    Omitted(&'a Omission),
    /// An unavailable partition is read again.
    Resumed {
        /// Its number.
        partition: i32,
        /// The offset at which reading continues.
        offset: i64,
    },
}

/// Tests and decodes the records of a scan.
struct Matcher<'a> {
    context: &'a ClusterContext,
    decoder: Decoder<RegistrySchemas>,
    filter: Option<RecordFilter>,
    limit: u64,
    progress: &'a mut ScanProgress,
    each: &'a mut dyn FnMut(ScanEvent<'_>) -> ControlFlow<()>,
}

impl<'a> TopicScan<'a> {
    /// A scan from `from` to the current log end offsets. An empty `partitions` selects all partitions.
    pub fn new(context: &'a ClusterContext, topic: &'a str, partitions: &[i32], from: Point) -> Result<Self, Failure> {
        Self::with_isolation(context, (topic, partitions), from, Isolation::ReadCommitted)
    }

    /// Like [`Self::new`], at any isolation level.
    #[doc(hidden)]
    pub fn with_isolation(
        context: &'a ClusterContext,
        partitions: (&str, &[i32]),
        from: Point,
        isolation: Isolation,
    ) -> Result<Self, Failure> {
        let runtime = interrupt::runtime()?;
        let reader = runtime.block_on(TopicReader::look_up(context, partitions, from, isolation))?;
        Ok(Self { context, reader, runtime, extent: Extent::UntilEnd, deserializers: Deserializers::default() })
    }

    /// Continues past the log end. A scan of all partitions also reads those that are added later.
    pub fn follow(self) -> Self {
        Self { extent: Extent::Follow, ..self }
    }

    /// Overrides the declared or detected types.
    #[doc(hidden)]
    pub fn with_deserializers(self, deserializers: Deserializers) -> Self {
        Self { deserializers, ..self }
    }

    /// The number of partitions at the start of the scan.
    pub fn partition_count(&self) -> usize {
        self.reader.positions().count()
    }

    /// Calls `each` with at most `limit` matching records and their JSON. Stops early on `Break` or a signal.
    ///
    /// An unavailable partition is read when it returns; a scan with an end fails if it does not. Any scan fails if
    /// the topic is deleted or recreated.
    pub fn run(
        self,
        filter: Option<&Filter>,
        limit: Option<u64>,
        mut each: impl FnMut(&Record, &Decoded, &Value) -> ControlFlow<()>,
    ) -> Result<ScanSummary, Failure> {
        let mut progress = ScanProgress::default();
        self.run_with_progress(filter, limit, &mut progress, &mut |event| match event {
            ScanEvent::Record(record, decoded, document) => each(record, decoded, document),
            _ => ControlFlow::Continue(()),
        })?;
        Ok(ScanSummary {
            read: progress.read,
            matched: progress.matched,
            missing_fields: progress.tally.missing_fields(),
        })
    }

    /// Like [`Self::run`]. `progress` stays valid if the scan fails or is interrupted.
    #[doc(hidden)]
    pub fn run_with_progress(
        self,
        filter: Option<&Filter>,
        limit: Option<u64>,
        progress: &mut ScanProgress,
        each: &mut dyn FnMut(ScanEvent<'_>) -> ControlFlow<()>,
    ) -> Result<(), Failure> {
        let Self { context, mut reader, runtime, extent, deserializers } = self;
        let filter = filter.cloned().map(RecordFilter::new);
        progress.tally = filter.as_ref().map_or_default(RecordFilter::tally);
        let decoder = context.decoder(context.schemas()?).with_deserializers(deserializers);
        let mut matcher = Matcher { context, decoder, filter, limit: limit.unwrap_or(u64::MAX), progress, each };
        let result = runtime.block_on(interrupt::until_signal(async {
            if matcher.read(&mut reader, extent).await?.is_continue() {
                let mut totals = reader.omissions().into_iter().filter(is_routine);
                _ = totals.try_for_each(|omission| (matcher.each)(ScanEvent::Omitted(&omission)));
            }
            reader.check_topic().await
        }));
        if result.as_ref().is_err_and(Failure::is_interrupt) {
            runtime.block_on(async { timeout(EXIT_TIMEOUT, reader.check_topic()).await }).unwrap_or(Ok(()))?;
        }
        result
    }
}

impl Matcher<'_> {
    /// Returns `Continue` at the end of the ranges, and `Break` if the limit or the caller stops the scan before.
    async fn read(&mut self, reader: &mut TopicReader, extent: Extent) -> Result<ControlFlow<()>, Failure> {
        let (mut reported, mut active_at) = (ReportedOmissions::default(), Instant::now());
        let mut filter_check = (extent == Extent::Follow).then(|| active_at + REPORT_DELAY);
        // This comes first, because a reader that follows no longer says what retention had deleted before its start.
        let mut flow = reported.update(reader, self.each);
        reader.start(extent);
        while flow.is_continue() && self.progress.matched < self.limit {
            flow = self.read_for_interval(reader).await?;
            if flow.is_break() {
                break;
            }
            reader.refresh().await?;
            flow = reported.update(reader, self.each);
            if reader.is_finished() {
                return Ok(flow);
            }
            if extent == Extent::Follow || !reader.is_waiting() {
                active_at = Instant::now();
            } else if active_at.elapsed() >= LEADER_TIMEOUT {
                return Err(incomplete(reader));
            }
            if flow.is_continue()
                && self.progress.matched == 0
                && filter_check.is_some_and(|due| due <= Instant::now())
                && let Some(error) = self.progress.tally.error()
            {
                (flow, filter_check) = ((self.each)(ScanEvent::Inapplicable(&error)), None);
            }
        }
        Ok(ControlFlow::Break(()))
    }

    async fn read_for_interval(&mut self, reader: &mut TopicReader) -> Result<ControlFlow<()>, Failure> {
        let (deadline, mut result) = (Instant::now() + REFRESH_INTERVAL, Ok(ControlFlow::Continue(())));
        while let Some(limit) = deadline.checked_duration_since(Instant::now())
            && matches!(result, Ok(ControlFlow::Continue(())))
            && !reader.is_finished()
        {
            let visit = |record: &Record, transaction: Option<TransactionState>| {
                result = self.visit(record, transaction);
                *result.as_ref().unwrap_or(&ControlFlow::Break(()))
            };
            reader.poll(limit, visit).await;
        }
        result
    }

    fn visit(&mut self, record: &Record, transaction: Option<TransactionState>) -> Result<ControlFlow<()>, Failure> {
        let Self { context, decoder, filter, limit, progress, each } = self;
        progress.read += 1;
        let test = |filter: &RecordFilter| filter.test((record, context.types(record)), decoder, &mut progress.tally);
        match filter.as_ref().map_or(Ok(Match::Yes), test)? {
            Match::No => {}
            Match::Undecodable => progress.undecodable += 1,
            Match::Yes => {
                progress.matched += 1;
                let (decoded, mut document) = Decoded::with_document(context, decoder, record)?;
                if let Some(state) = transaction {
                    document[TRANSACTION] = json!(state);
                }
                if each(ScanEvent::Record(record, &decoded, &document)).is_break() || progress.matched >= *limit {
                    return Ok(ControlFlow::Break(()));
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}

fn incomplete(reader: &TopicReader) -> Failure {
    let failures = reader.omissions().into_iter().filter(Omission::is_failure);
    let why: Vec<_> = failures.map(|omission| omission.message).collect();
    Failure::environment(format!("the topic was not read to its end. {}", why.join(" ")))
        .help("check the brokers, and run the command again; `--partition` selects the available partitions")
}
