//! The records of a topic that somebody wants to see.

use std::time::Duration;

use console::{Records, Wanted};
use records::decode::Decoder;
use records::filter::Filter;
use records::partitions::PartitionId;
use records::{Point, Reader, Record};
use serde_json::Value;
use tokio::time::timeout;

use super::schemas::{self, PageSchemas};
use super::tried;
use crate::failure::Failure;
use crate::interrupt;
use crate::site::{Decoded, Site};

/// So many records are shown at most.
const MOST: usize = 100;

/// They have at most so many bytes, or are a single one.
const ROOM: usize = 32_000_000;

/// Where to begin if nobody says: so many records before the end of each partition.
const LAST: i64 = -50;

/// For so long is looked for them.
const PATIENCE: Duration = Duration::from_secs(5);

/// What was found so far.
#[derive(Default)]
struct Found {
    /// Each with its bytes.
    records: Vec<(usize, Value)>,
    /// How many there were, with those that are not kept.
    count: usize,
}

enum Ended {
    /// All records were seen.
    Whole,
    /// There may be more.
    Full,
    /// Time was up.
    Late,
}

pub(super) fn records(site: &Site, topic: &str, wanted: &Wanted) -> Result<Records, String> {
    let (from, filter) = (point(wanted)?, filter(wanted)?);
    let (mut found, ended) = find(site, topic, from, filter.as_ref()).map_err(|failure| failure.sentence())?;
    // The last records of each partition are more than the last ones of the topic.
    found.keep_last();
    let Found { records, count } = found;
    let note = match ended {
        Ended::Late => Some(format!("After {} s of reading there may be more.", PATIENCE.as_secs())),
        Ended::Full => Some(format!("Only the first {count} were looked at; there may be more.")),
        Ended::Whole if count > records.len() => Some(format!("These are the last {} of {count}.", records.len())),
        Ended::Whole => None,
    };
    Ok(Records { records: records.into_iter().map(|(_, record)| record.into()).collect(), note })
}

/// Where somebody wants to begin.
pub(super) fn point(wanted: &Wanted) -> Result<Point, String> {
    match wanted.from.trim() {
        "" => Ok(Point::Relative(LAST)),
        from => from.parse().map_err(|error| format!("`{from}` is no place in a topic: {error}")),
    }
}

/// The condition that somebody has typed.
pub(super) fn filter(wanted: &Wanted) -> Result<Option<Filter>, String> {
    match wanted.filter.trim() {
        "" => Ok(None),
        filter => filter.parse().map(Some).map_err(|error| format!("the condition cannot be understood: {error}")),
    }
}

/// A record as pages have it, and its bytes.
pub(super) fn shown(
    site: &Site,
    decoder: &mut Decoder<PageSchemas>,
    record: &Record,
) -> Result<(usize, Value), Failure> {
    let bytes = [&record.key, &record.value].into_iter().flatten().map(Vec::len).sum();
    let mut document = Decoded::of(site, decoder, record)?.document(record);
    tried::add(site, record, &mut document);
    Ok((bytes, document))
}

fn find(site: &Site, topic: &str, from: Point, filter: Option<&Filter>) -> Result<(Found, Ended), Failure> {
    let partitions: Vec<PartitionId> =
        site.partitions(topic)?.into_iter().map(|number| (topic.to_owned(), number)).collect();
    let ranges = site.ranges(&partitions, from)?;
    let wants_last = matches!(from, Point::Relative(_));
    let mut decoder = schemas::decoder(site)?;
    let mut found = Found::default();
    let ended = interrupt::runtime()?.block_on(async {
        let mut reader = Reader::open(&site.cluster, ranges)?;
        let reading = async {
            while wants_last || !found.is_full() {
                let Some(record) = reader.next().await? else { return Ok::<Ended, Failure>(Ended::Whole) };
                let record = shown(site, &mut decoder, &record)?;
                if filter.is_none_or(|filter| filter.admits(&record.1)) {
                    found.records.push(record);
                    found.count += 1;
                }
                if wants_last && (found.records.len() >= 4 * MOST || found.bytes() >= 2 * ROOM) {
                    found.keep_last();
                }
            }
            Ok(Ended::Full)
        };
        timeout(PATIENCE, reading).await.unwrap_or(Ok(Ended::Late))
    })?;
    Ok((found, ended))
}

impl Found {
    fn is_full(&self) -> bool {
        self.records.len() >= MOST || self.bytes() >= ROOM
    }

    fn bytes(&self) -> usize {
        self.records.iter().map(|(bytes, _)| bytes).sum()
    }

    /// Leaves the last ones, the oldest first.
    fn keep_last(&mut self) {
        self.records.sort_by(|(_, one), (_, other)| one["timestamp"].as_str().cmp(&other["timestamp"].as_str()));
        let mut room = ROOM;
        let fits = |(bytes, _): &&(usize, Value)| {
            let fits = *bytes <= room;
            room = room.saturating_sub(*bytes);
            fits
        };
        let kept = self.records.iter().rev().take(MOST).take_while(fits).count().max(1);
        self.records.drain(..self.records.len().saturating_sub(kept));
    }
}
