//! Streams the records of a topic as they arrive.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use monitoring::{RecordQuery, TailEvent};
use records::Point;
use tokio::time::timeout;

use super::decoding::{RecordDecoder, size};
use super::scan::{parse_filter, parse_start};
use crate::context::ClusterContext;
use crate::failure::Failure;
use crate::interrupt;
use crate::topic::TopicScan;

const DEFAULT_START: Point = Point::Relative(-50);

/// The rate limit. When it is reached, the tail skips to the end of the topic and notifies the viewer.
const MAX_RECORDS_PER_SECOND: usize = 2_000;

/// The window of the rate limit, and the interval of the heartbeat that lets the viewer stop the tail.
const INTERVAL: Duration = Duration::from_secs(1);

/// How long schemas and registry errors are cached.
const SCHEMA_CACHE_TTL: Duration = Duration::from_secs(30);

/// Calls `each` with every matching record, and with a heartbeat every second, until `each` returns `Break`.
pub fn tail(
    context: &ClusterContext,
    topic: &str,
    query: &RecordQuery,
    each: &mut dyn FnMut(TailEvent) -> ControlFlow<()>,
) -> Result<(), String> {
    let filter = parse_filter(&query.filter)?;
    let mut from = Some(parse_start(&query.from)?.unwrap_or(DEFAULT_START));
    while let Some(point) = from {
        let mut each = |event: TailEvent| match &event {
            TailEvent::Record { record, .. } if filter.as_ref().is_some_and(|filter| !filter.admits(record)) => {
                ControlFlow::Continue(())
            }
            _ => each(event),
        };
        from = read(context, topic, point, &mut each).map_err(|failure| failure.sentence())?;
    }
    Ok(())
}

/// Reads from a point. Returns the point to resume at if the rate limit was reached.
fn read(
    context: &ClusterContext,
    topic: &str,
    from: Point,
    each: &mut dyn FnMut(TailEvent) -> ControlFlow<()>,
) -> Result<Option<Point>, Failure> {
    let scan = TopicScan::new(context, topic, &[], from)?.follow();
    interrupt::runtime()?.block_on(async {
        let mut reader = scan.open()?;
        let (mut decoder, mut created) = (RecordDecoder::new(context)?, Instant::now());
        let (mut count, mut since) = (0, Instant::now());
        loop {
            let next = timeout(INTERVAL.saturating_sub(since.elapsed()), reader.next()).await;
            if since.elapsed() >= INTERVAL {
                (count, since) = (0, Instant::now());
                if each(TailEvent::Nothing).is_break() {
                    return Ok(None);
                }
            }
            let Ok(next) = next else { continue };
            let Some(record) = next? else { return Ok(None) };
            if created.elapsed() >= SCHEMA_CACHE_TTL {
                (decoder, created) = (RecordDecoder::new(context)?, Instant::now());
            }
            count += 1;
            let (bytes, record) = (size(&record), decoder.detailed(&record)?);
            if each(TailEvent::Record { record, bytes }).is_break() {
                return Ok(None);
            }
            if count == MAX_RECORDS_PER_SECOND {
                tokio::time::sleep(INTERVAL.saturating_sub(since.elapsed())).await;
                return Ok(each(TailEvent::Skipped).is_continue().then_some(Point::Latest));
            }
        }
    })
}
