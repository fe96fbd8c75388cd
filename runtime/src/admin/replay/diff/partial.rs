//! The operations on a comparison that only a backfill needs.

use std::io;
use std::path::PathBuf;

use super::{MAX_BUFFER_BYTES, Row, SpillMap, StateDiff, split_key};
use crate::record::owned::OwnedRecord;

/// The two values of a key.
pub(in crate::admin::replay) struct ComparedRow<'r> {
    pub(in crate::admin::replay) partition: (&'static str, i32),
    pub(in crate::admin::replay) key: &'r [u8],
    pub(in crate::admin::replay) stored: Option<&'r [u8]>,
    pub(in crate::admin::replay) rebuilt: Option<&'r [u8]>,
    /// The later of their timestamps.
    pub(in crate::admin::replay) time: Option<i64>,
}

impl StateDiff {
    /// Follows only the watermarks of the other changelogs. Call it before the first row.
    pub(in crate::admin::replay) fn retain_changelogs(&mut self, is_compared: impl Fn(&str) -> bool) {
        let kept = self.topics.extract_if(.., |topic| topic.is_changelog && !is_compared(topic.name));
        self.kept = kept.map(|topic| topic.name).collect();
    }

    /// The stored checkpoints of the compared stores whose watermark the replay has passed, with that later watermark.
    pub(in crate::admin::replay) fn advanced_checkpoints(&self) -> Vec<(&'static str, i32, Option<Vec<u8>>)> {
        let compared = self.checkpoints.iter().filter(|((topic, _), _)| self.has(topic));
        let advanced = compared.filter_map(|(&(topic, partition), both)| {
            let mut checkpoint = both.stored.clone().unwrap_or_default();
            let stored = std::mem::replace(&mut checkpoint.watermark, both.rebuilt.as_ref()?.watermark);
            (checkpoint.watermark > stored).then(|| (topic, partition, Some(checkpoint.to_bytes())))
        });
        advanced.collect()
    }

    /// A copy in which `compute` replaces the rebuilt rows of some topics.
    pub(in crate::admin::replay) fn recomputed(
        &mut self,
        path: PathBuf,
        is_recomputed: impl Fn(&str) -> bool,
        mut compute: impl FnMut(&ComparedRow<'_>) -> io::Result<Vec<OwnedRecord>>,
    ) -> io::Result<Self> {
        let mut copy = Self {
            topics: self.topics.clone(),
            kept: self.kept.clone(),
            rows: SpillMap::new(path, MAX_BUFFER_BYTES),
            checkpoints: self.checkpoints.clone(),
            discarded: self.discarded.clone(),
            round: self.round,
            error: None,
            key: Vec::new(),
        };
        self.rows.each(|key, row| {
            let Some((index, partition, key)) = split_key(key) else { return Ok(()) };
            let topic = copy.topics[index].name;
            let rebuilt = row.rebuilt.clone().filter(|_| !is_recomputed(topic));
            copy.add(topic, partition, key, Row { rebuilt, stored: row.stored.clone() });
            if is_recomputed(topic) {
                let time = [&row.rebuilt, &row.stored].into_iter().flatten().filter_map(|side| side.time).max();
                let partition = (topic, partition);
                for record in
                    compute(&ComparedRow { partition, key, stored: row.stored(), rebuilt: row.rebuilt(), time })?
                {
                    copy.add_rebuilt(topic, record);
                }
            }
            copy.take_error().map_or(Ok(()), Err)
        })?;
        Ok(copy)
    }
}
