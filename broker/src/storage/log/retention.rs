//! Deletes old segments by age and by size, following Kafka's rules.

use std::io;

use super::partition::Log;
use super::segment::Segment;
use crate::protocol::Timestamp;

impl Log {
    /// Deletes the oldest segments that exceed `retention.ms` or `retention.bytes`. A limit of −1 is disabled.
    pub(crate) fn retain(&mut self, ms: i64, bytes: i64, now: Timestamp) -> io::Result<()> {
        let deleted = self.too_large(bytes).max(self.too_old(ms, now));
        if deleted == 0 {
            return Ok(());
        }
        let until = self.segments.get(deleted).map_or(self.end, |next| next.base);
        self.delete_before(until)
    }

    fn too_large(&self, bytes: i64) -> usize {
        let Ok(bound) = u64::try_from(bytes) else { return 0 };
        let mut over = self.size().saturating_sub(bound);
        let mut deleted = 0;
        for segment in &self.segments {
            if over == 0 || segment.size > over {
                break;
            }
            over -= segment.size;
            deleted += 1;
        }
        deleted
    }

    fn too_old(&self, ms: i64, now: Timestamp) -> usize {
        if ms < 0 {
            return 0;
        }
        let old = |segment: &&Segment| now.saturating_sub(segment.newest()) > ms;
        let deleted = self.segments.iter().take_while(old).count();
        // An empty active segment must remain, because it preserves the log end offset.
        let active_is_empty = deleted == self.segments.len() && self.segments.last().is_some_and(|last| last.size == 0);
        if active_is_empty { deleted - 1 } else { deleted }
    }
}
