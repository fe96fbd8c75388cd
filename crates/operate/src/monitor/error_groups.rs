//! Groups the dead letters of each service by their error.
//!
//! Errors often contain an id or an amount, so words with digits are ignored when errors are compared.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use monitoring::messages::{DETAILS, DlqErrors, DlqQuery, ErrorGroup};
use records::dlq_headers::DeadLetterHeaders;
use records::{Record, timestamp};
use serde_json::json;
use tokio::time::timeout;
use topology::name::TopicName;

use super::decoding::{RecordDecoder, size};
use crate::dlq::DeadLetterQueue;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::{interrupt, log};

/// The time limits for reading one queue, in the overview of all services and on the page of one service.
const OVERVIEW_TIMEOUT: Duration = Duration::from_secs(3);
const SERVICE_TIMEOUT: Duration = Duration::from_secs(20);

/// The maximum number of error groups per queue. Further errors are collected in one extra group per error kind.
const MAX_GROUPS: usize = 50;
const OTHER_ERRORS: &str = "other errors";

/// The maximum number of decoded records per error group, in the overview and on the page of one group.
const OVERVIEW_RECORDS: usize = 5;
const GROUP_RECORDS: usize = 200;

/// The maximum size of a record that is shown with its value.
const MAX_RECORD_BYTES: usize = 64_000;

/// The maximum number of dead letters in a group that one console action replays.
const MAX_REPLAYABLE: usize = 5_000;

/// How many characters of an error are compared.
const MAX_ERROR_CHARACTERS: usize = 300;

/// The dead letters of one service or of all, grouped by error.
pub fn dead_letters_by_error(context: &ClusterContext, query: &DlqQuery) -> Result<Vec<DlqErrors>, Failure> {
    let queues = match query.service.as_str() {
        "" => DeadLetterQueue::existing(context)?,
        service => vec![DeadLetterQueue::open(context, service)?],
    };
    let mut decoder = RecordDecoder::new(context)?;
    queues.iter().map(|queue| read(context, queue, query, &mut decoder)).collect()
}

fn read(
    context: &ClusterContext,
    queue: &DeadLetterQueue<'_>,
    query: &DlqQuery,
    decoder: &mut RecordDecoder<'_>,
) -> Result<DlqErrors, Failure> {
    let (mut groups, mut unrecognized) = (BTreeMap::<String, PendingGroup>::new(), 0);
    let reading = async {
        let mut reader = log::read(&context.cluster, queue.ranges())?;
        while let Some(record) = reader.next().await? {
            let Some(headers) = queue.headers(&record) else {
                unrecognized += 1;
                continue;
            };
            let (mut error, is_replayed) = (first_line(&headers.error), queue.is_replayed(&record));
            if groups.len() >= MAX_GROUPS && !groups.contains_key(&group_id(&headers.kind, &error)) {
                OTHER_ERRORS.clone_into(&mut error);
            }
            let group = groups.entry(group_id(&headers.kind, &error));
            let group = group.or_insert_with_key(|id| PendingGroup::new(id, &headers.kind, query));
            group.count(queue, &headers, error, is_replayed);
            group.sample(record, headers);
            // Yield regularly: the timeout cannot fire while the reader always has a record ready.
            tokio::task::consume_budget().await;
        }
        Ok::<(), Failure>(())
    };
    let limit = if query.service.is_empty() { OVERVIEW_TIMEOUT } else { SERVICE_TIMEOUT };
    let read = interrupt::runtime()?.block_on(async { timeout(limit, reading).await });
    let is_complete = read.ok().transpose()?.is_some();
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|group| std::cmp::Reverse(group.last));
    let groups = groups.into_iter().map(|group| group.finish(queue, decoder)).collect::<Result<_, _>>()?;
    let (service, topic) = (queue.owner.name().to_owned(), queue.topic.clone());
    Ok(DlqErrors { service, topic, is_complete, unrecognized, groups })
}

/// An error group that is still being filled from its queue.
struct PendingGroup {
    summary: ErrorGroup,
    first: Option<i64>,
    last: Option<i64>,
    max_records: usize,
    /// The newest records, each with its original size.
    records: VecDeque<(Record, DeadLetterHeaders, usize)>,
}

impl PendingGroup {
    fn new(id: &str, kind: &str, query: &DlqQuery) -> Self {
        let max_records = match query.error.as_str() {
            "" => OVERVIEW_RECORDS,
            selected if selected == id => GROUP_RECORDS,
            _ => 0,
        };
        let summary = ErrorGroup { id: id.to_owned(), kind: kind.to_owned(), ..ErrorGroup::default() };
        Self { summary, first: None, last: None, max_records, records: VecDeque::new() }
    }

    fn count(&mut self, queue: &DeadLetterQueue<'_>, headers: &DeadLetterHeaders, error: String, is_replayed: bool) {
        let summary = &mut self.summary;
        summary.error = if summary.count == 0 || summary.error == error { error } else { pattern(&error) };
        summary.count += 1;
        summary.waiting += usize::from(!is_replayed);
        self.first = self.first.into_iter().chain(headers.failed_at).min();
        self.last = self.last.max(headers.failed_at);
        if !is_replayed && is_replayable(queue, headers) && summary.replayable.len() < MAX_REPLAYABLE {
            summary.replayable.push(headers.origin.to_string());
        }
    }

    fn sample(&mut self, mut record: Record, headers: DeadLetterHeaders) {
        let bytes = size(&record);
        if bytes > MAX_RECORD_BYTES {
            record.value = None;
        }
        self.records.push_front((record, headers, bytes));
        self.records.truncate(self.max_records);
    }

    fn finish(self, queue: &DeadLetterQueue<'_>, decoder: &mut RecordDecoder<'_>) -> Result<ErrorGroup, Failure> {
        let records = self.records.into_iter().map(|(record, headers, bytes)| {
            let mut document = decoder.detailed(&record)?;
            document[DETAILS]["bytes"] = bytes.into();
            document[DETAILS]["is_value_omitted"] = (bytes > MAX_RECORD_BYTES).into();
            document[DETAILS]["is_replayable"] = (is_replayable(queue, &headers) && !queue.is_replayed(&record)).into();
            document["dead_letter"] = json!(queue.summary(&record, headers));
            Ok(document)
        });
        Ok(ErrorGroup {
            first_failed_at: self.first.map(timestamp::text),
            last_failed_at: self.last.map(timestamp::text),
            records: records.collect::<Result<_, Failure>>()?,
            ..self.summary
        })
    }
}

/// Whether a dead letter can be replayed. Its origin must be validated, because the origin comes from headers that any
/// producer can write, and is shown as part of a command line.
fn is_replayable(queue: &DeadLetterQueue<'_>, headers: &DeadLetterHeaders) -> bool {
    let origin = &headers.origin;
    !headers.lacks_value()
        && !queue.needs_state(headers)
        && origin.topic.parse::<TopicName>().is_ok()
        && origin.partition >= 0
        && origin.offset >= 0
}

fn first_line(error: &str) -> String {
    error.lines().next().unwrap_or_default().chars().take(MAX_ERROR_CHARACTERS).collect()
}

fn group_id(kind: &str, error: &str) -> String {
    let mut hasher = DefaultHasher::new();
    (kind, pattern(error)).hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

/// Replaces each word that contains a digit with `*`.
fn pattern(error: &str) -> String {
    let is_separator = |character: char| !character.is_alphanumeric() && !matches!(character, '-' | '_');
    let mut pattern = String::new();
    for piece in error.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        pattern.push_str(if word.contains(|character: char| character.is_ascii_digit()) { "*" } else { word });
        pattern.push_str(&piece[word.len()..]);
    }
    pattern
}
