//! Records as they come, for pages that show themselves anew every second.
//!
//! Each topic is read once, however many look on, and for as long as somebody does. So a page is made of what is here, and
//! works without JavaScript too.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::system::{Coming, Records, Wanted};
use crate::watch::Watch;

/// So many records are shown.
const MOST: usize = 100;

/// They have at most so many bytes, or are a single one.
const ROOM: usize = 16_000_000;

/// For so long after a question, somebody looks on.
const ATTENTION: Duration = Duration::from_secs(15);

/// So many topics are followed at once.
const TAILS: usize = 16;

/// The first answer waits for so long, so that it has the records that are there already.
const BEGINNING: Duration = Duration::from_millis(2_500);
const PAUSE: Duration = Duration::from_millis(50);

/// A topic, and the place and the condition that somebody has typed.
type Followed = (String, Wanted);

/// The topics that somebody follows.
#[derive(Debug, Default)]
pub(crate) struct Tails(Mutex<BTreeMap<Followed, Arc<Mutex<Tail>>>>);

/// What has come of a topic.
#[derive(Debug)]
struct Tail {
    /// The last ones with their bytes, the newest first.
    records: VecDeque<(usize, Arc<Value>)>,
    count: u64,
    /// Whether the records are here that were there at the beginning.
    is_settled: bool,
    /// Whether nothing came for a while.
    is_quiet: bool,
    has_gaps: bool,
    /// How following has ended.
    ended: Option<Result<(), String>>,
    /// When somebody asked last.
    asked: Instant,
}

impl Tails {
    /// What has come of a topic. Who asks first has it followed.
    pub(crate) async fn records(&self, watch: &Arc<Watch>, topic: &str, wanted: &Wanted) -> Result<Records, String> {
        let tail = self.of(watch, topic, wanted)?;
        let begun = Instant::now();
        while !lock(&tail).is_settled && begun.elapsed() < BEGINNING {
            tokio::time::sleep(PAUSE).await;
        }
        let mut tail = lock(&tail);
        tail.asked = Instant::now();
        tail.shown()
    }

    fn of(&self, watch: &Arc<Watch>, topic: &str, wanted: &Wanted) -> Result<Arc<Mutex<Tail>>, String> {
        let mut tails = lock(&self.0);
        tails.retain(|_, tail| !lock(tail).is_over());
        let id = (topic.to_owned(), wanted.clone());
        if let Some(tail) = tails.get(&id) {
            return Ok(tail.clone());
        }
        if tails.len() >= TAILS {
            return Err(format!("{TAILS} other topics are already being followed; close one of those pages"));
        }
        let tail = Arc::new(Mutex::new(Tail::new()));
        tails.insert(id.clone(), tail.clone());
        let (watch, followed) = (watch.clone(), tail.clone());
        thread::spawn(move || {
            let (topic, wanted) = id;
            let ended = watch.system.follow(&topic, &wanted, &mut |coming| lock(&followed).take(coming));
            let mut tail = lock(&followed);
            (tail.ended, tail.is_settled) = (Some(ended), true);
        });
        Ok(tail)
    }
}

impl Tail {
    fn new() -> Self {
        let records = VecDeque::new();
        let (is_settled, is_quiet, has_gaps) = (false, false, false);
        Self { records, count: 0, is_settled, is_quiet, has_gaps, ended: None, asked: Instant::now() }
    }

    /// Whether nobody looks on; or whether somebody was told how it has ended, and begins anew.
    fn is_over(&self) -> bool {
        self.asked.elapsed() >= ATTENTION || (self.ended.is_some() && self.asked.elapsed() >= PAUSE)
    }

    fn take(&mut self, coming: Coming) -> ControlFlow<()> {
        match coming {
            Coming::Record { record, bytes } => {
                // Partitions are read one after the other at the beginning.
                let is_newer =
                    |(_, known): &(usize, Arc<Value>)| known["timestamp"].as_str() > record["timestamp"].as_str();
                let at = self.records.partition_point(is_newer);
                self.records.insert(at, (bytes, Arc::new(record)));
                self.count += 1;
                while self.records.len() > MOST || (self.bytes() > ROOM && self.records.len() > 1) {
                    self.records.pop_back();
                }
            }
            // The first records of a busy cluster take their time.
            Coming::Nothing => (self.is_settled, self.is_quiet) = (self.is_quiet || self.count > 0, true),
            Coming::Skipped => self.has_gaps = true,
        }
        if self.asked.elapsed() < ATTENTION { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }

    fn bytes(&self) -> usize {
        self.records.iter().map(|(bytes, _)| bytes).sum()
    }

    fn shown(&self) -> Result<Records, String> {
        if let Some(Err(why)) = &self.ended {
            return Err(why.clone());
        }
        let gaps =
            if self.has_gaps { " Some records were skipped, because they arrive too fast to display." } else { "" };
        let note = format!("{} so far, newest first.{gaps}", self.count);
        Ok(Records { records: self.records.iter().map(|(_, record)| Arc::clone(record)).collect(), note: Some(note) })
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
