//! Summarises the dead-letter queue of every service.

use std::collections::VecDeque;
use std::time::Duration;

use monitoring::DlqSummary;
use monitoring::messages::DlqQuery;
use serde_json::json;
use tokio::time::timeout;

use super::decoding::RecordDecoder;
use super::unread::unreadable_dead_letters;
use crate::context::ClusterContext;
use crate::dlq::{DeadLetterQueue, DlqFilter};
use crate::failure::Failure;
use crate::interrupt;

/// How many of the latest dead letters of each service are decoded.
const MAX_SHOWN: usize = 20;

/// The time limit for counting the dead letters of one service.
const COUNT_TIMEOUT: Duration = Duration::from_secs(3);

/// The number of dead letters of each service, and the latest ones.
pub fn dead_letters(context: &ClusterContext) -> Result<Vec<DlqSummary>, Failure> {
    let mut decoder = RecordDecoder::new(context)?;
    let omissions = unreadable_dead_letters(context, &DlqQuery::default())?;
    let summarize = |queue: &DeadLetterQueue<'_>| {
        let (summary, topic) = (summary(&mut decoder, queue)?, queue.owner.dead_letter_topic());
        let is_hidden = omissions.iter().any(|omission| omission.topic == topic && omission.may_hide_matches);
        Ok(DlqSummary { is_whole: summary.is_whole && !is_hidden, ..summary })
    };
    DeadLetterQueue::existing(context)?.iter().map(summarize).collect()
}

fn summary(decoder: &mut RecordDecoder<'_>, queue: &DeadLetterQueue<'_>) -> Result<DlqSummary, Failure> {
    let (mut last, mut count, mut waiting) = (VecDeque::new(), 0, 0);
    let reading = queue.read(DlqFilter::default(), |record, letter| {
        count += 1;
        waiting += usize::from(!queue.is_replayed(&record));
        last.push_front((record, letter));
        last.truncate(MAX_SHOWN);
        Ok(())
    });
    let read = interrupt::runtime()?.block_on(async { timeout(COUNT_TIMEOUT, reading).await });
    let is_whole = read.ok().transpose()?.is_some();
    let last = last.into_iter().map(|(record, letter)| {
        let mut document = json!(queue.decode(&mut decoder.decoder, &record, letter)?);
        decoder.add_attempts(&record, &mut document);
        Ok(document)
    });
    let last = last.collect::<Result<_, Failure>>()?;
    Ok(DlqSummary { service: queue.owner.name().to_owned(), count, waiting, is_whole, last })
}
