//! Loads the logs of a data directory, and recovers them after an unclean shutdown.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;

use super::Logs;
use super::log_dir::{self, LogDir};
use super::partition::Log;
use super::segment::{Segment, marker};
use super::segment_data::{Chunks, SegmentData};
use super::shared::SharedResources;
use crate::protocol::records::Header;
use crate::storage::metadata::{Metadata, TopicPartition};

/// How the previous run of the cluster ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shutdown {
    Clean,
    /// The process was killed or the host crashed, so the checksums in the last segment of each log are verified.
    Unclean,
}

/// Describes a log that recovery truncated at an incomplete or corrupt batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Truncated {
    /// The topic's name.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The new end offset of the log, or of its damaged segment.
    pub offset: i64,
    /// The number of bytes that were removed.
    pub bytes: u64,
}

impl Logs {
    /// Loads the log of every partition from a data directory that this process has locked.
    pub(crate) fn open(
        folder: &Path,
        metadata: &Metadata,
        shutdown: Shutdown,
        now: i64,
    ) -> io::Result<(Self, Vec<Truncated>)> {
        let path = folder.join("logs");
        fs::create_dir_all(&path)?;
        let mut logs = Self { folder: Some(path.clone()), ..Self::default() };
        logs.set_now(now);
        let present = folders(&path)?;
        let (mut truncated, mut known) = (Vec::new(), BTreeSet::new());
        for topic in metadata.topics() {
            for (partition, state) in (0..).zip(&topic.partitions) {
                let name = format!("{}-{partition}", topic.name);
                let mut dir = LogDir::new(&path, topic.id, &topic.name, partition);
                let mut log = if present.contains(&name) && dir.find()? {
                    open(&dir, &logs.shared, shutdown, &mut truncated)?
                } else {
                    Log::new(&logs.shared, Some(dir))
                };
                log.start_leader_epoch(state.leader_epoch);
                known.insert(name);
                logs.insert(TopicPartition { topic: topic.id, partition }, log);
            }
        }
        for name in present.difference(&known) {
            log_dir::mark_stray(&path.join(name))?;
        }
        Ok((logs, truncated))
    }
}

/// Lists the log directories, and finishes interrupted deletions.
fn folders(path: &Path) -> io::Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        if name.ends_with(log_dir::DELETED) {
            fs::remove_dir_all(entry.path())?;
        } else if !name.ends_with(log_dir::STRAY) {
            names.insert(name);
        }
    }
    Ok(names)
}

fn open(
    dir: &LogDir,
    shared: &Arc<SharedResources>,
    shutdown: Shutdown,
    truncated: &mut Vec<Truncated>,
) -> io::Result<Log> {
    let (topic, partition) = (dir.topic_name().to_owned(), dir.partition());
    let bases = dir.segments()?;
    let start = dir.read_start()?;
    let mut log = Log::new(shared, Some(dir.clone()));
    log.end = bases.first().copied().unwrap_or(start);
    for (index, base) in bases.iter().enumerate() {
        let path = dir.segment(*base);
        let file = fs::metadata(&path)?;
        let written = file.modified().ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
        let written = written.and_then(|since| i64::try_from(since.as_millis()).ok()).unwrap_or_else(|| shared.now());
        let mut segment = Segment::new(*base, SegmentData::file(path, shared), written);
        segment.size = file.len();
        let last = index + 1 == bases.len();
        let whole = if shutdown == Shutdown::Unclean && last { Check::Checksums } else { Check::Headers };
        let bytes = log.load_segment(segment, whole)?;
        if bytes > 0 {
            truncated.push(Truncated { topic: topic.clone(), partition, offset: log.end, bytes });
        }
    }
    log.start = start.max(bases.first().copied().unwrap_or(0)).min(log.end);
    log.cleaned = dir.read_cleaned()?.min(log.end);
    log.producers.trim(log.start);
    log.epochs.trim(log.start);
    Ok(log)
}

/// How thoroughly recovery validates batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Check {
    Headers,
    /// Verifies the checksums as well as the headers.
    Checksums,
}

impl Log {
    /// Loads a segment, and truncates it at its first invalid batch. Returns the number of bytes that were removed.
    fn load_segment(&mut self, found: Segment, check: Check) -> io::Result<u64> {
        let mut next = self.end.max(found.base);
        let mut segment = Segment::new(found.base, SegmentData::Memory(Chunks::default()), found.created);
        let mut walk = found.walk();
        while let Some(located) = walk.next()? {
            let header = located.header;
            let backwards = header.base_offset < next || header.last_offset_delta < 0;
            if backwards || (check == Check::Checksums && Header::check(&walk.batch(&located)?).is_err()) {
                break;
            }
            let marker = if header.is_control() { marker(&header, &walk.batch(&located)?) } else { None };
            next = header.next_offset();
            segment.index_batch(&header);
            self.epochs.begin(header.leader_epoch, header.base_offset);
            self.producers.observe(&header, marker, header.base_offset, self.shared.now());
        }
        let cut = found.size - segment.size;
        segment.data = found.data;
        if cut > 0 {
            segment.data.truncate(segment.size)?;
        }
        self.end = next;
        self.segments.push(segment);
        self.shared.set_used();
        Ok(cut)
    }
}
