//! Handles records of a partition outside any group: nobody assigns it, commits it or tries a record again.

use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use super::supply::Supply;
use super::{Failure, Handle, Raw};
use crate::context::Context;
use crate::producer::Tally;
use crate::service::ServiceError;

/// Where a state is that may be larger than memory.
#[derive(Clone, Debug)]
pub(crate) struct Room {
    pub(crate) folder: PathBuf,
    /// How many values of each store are in memory.
    pub(crate) values: usize,
}

/// A partition with what its task would keep from record to record. It has nothing at first.
pub(crate) trait Bench: Send {
    /// Has as much as possible of that on disk. Called before the first record.
    fn move_out(&mut self, partition: i32, room: &Room);

    /// Combines its inputs. Called before the first record.
    fn open(&mut self, partition: i32, inputs: Vec<Supply>) -> Supply;

    /// Handles the next record once.
    fn handle<'a>(&'a mut self, raw: &'a Raw<'a>, context: &'a Context, tally: &'a mut Tally) -> Done<'a, Failure>;

    /// A record is done with, whether it succeeded or not.
    fn consume(&mut self, raw: &Raw<'_>);

    /// See [`Handle::catch_up`].
    fn catch_up<'a>(&'a mut self, reached: Reached<'a>, tally: &'a mut Tally) -> Done<'a, Failure, bool>;

    /// Writes what has changed since this was last called.
    fn finish<'a>(&'a mut self, partition: i32, tally: &'a mut Tally) -> Done<'a, ServiceError>;
}

/// The watermark of a store, by its changelog.
pub(crate) type Reached<'a> = &'a (dyn Fn(&'static str) -> Option<i64> + Sync);

type Done<'a, E, T = ()> = Pin<Box<dyn Future<Output = Result<T, E>> + Send + 'a>>;

/// That of any [`Handle`].
pub(crate) struct Alone<H: Handle> {
    handle: Arc<H>,
    scratch: H::Scratch,
}

impl<H: Handle> Alone<H> {
    pub(crate) fn new(handle: Arc<H>) -> Self {
        Self { scratch: handle.scratch(), handle }
    }
}

impl<H: Handle> Bench for Alone<H> {
    fn move_out(&mut self, partition: i32, room: &Room) {
        self.handle.move_out(&mut self.scratch, partition, room);
    }

    fn open(&mut self, partition: i32, inputs: Vec<Supply>) -> Supply {
        self.handle.open(&mut self.scratch, partition, inputs)
    }

    fn consume(&mut self, raw: &Raw<'_>) {
        self.handle.consume(raw, &mut self.scratch);
    }

    fn catch_up<'a>(&'a mut self, reached: Reached<'a>, tally: &'a mut Tally) -> Done<'a, Failure, bool> {
        Box::pin(self.handle.catch_up(reached, &mut self.scratch, tally))
    }

    fn handle<'a>(&'a mut self, raw: &'a Raw<'a>, context: &'a Context, tally: &'a mut Tally) -> Done<'a, Failure> {
        Box::pin(self.handle.handle(raw, context, &mut self.scratch, tally))
    }

    fn finish<'a>(&'a mut self, partition: i32, tally: &'a mut Tally) -> Done<'a, ServiceError> {
        Box::pin(self.handle.finish(&mut self.scratch, partition, tally))
    }
}
