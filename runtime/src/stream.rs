//! Stream processors that remember: what generated flows with state are made of.
//!
//! In reading order:
//!
//! * [`aggregate`]: what many records come to.
//! * [`window`]: which stretches of time a record belongs to.
//! * [`key`]: keys as state has them.
//! * [`store`]: what all stores have in common; [`table`] and [`windows`] are they, and `slots` is below both.
//! * [`sessions`] and [`sliding`]: stores for keys that have several values; `series` is below them.
//! * [`subtotal`]: records of a key that are one on their way to their partition.
//! * [`change`]: what becomes of the rows of tables; [`retraction`]: the same for the results of aggregates.
//! * [`versions`]: a table that knows what its rows were.
//! * [`pairs`]: records of two streams that belong together.
//! * [`references`]: tables that are joined by a key in their rows.
//! * [`once`]: leaves out duplicates; [`held`]: holds changes back for a while.
//! * [`process`]: what functions of one's own see; [`timers`]: what they keep, and when they are called again.
//! * [`decide`]: aggregates that decide about commands; [`calls`]: those who wait for the answers, and `caller`: how they ask; `post`: from one
//!   instance to another.
//! * `past`: what their events make of aggregates, gone through again; `history`: for whoever asks on the command line.
//! * `forgotten`: aggregates that have a history, and of which nothing is kept.
//! * `replay`: what a flow comes to when it handles everything again, beside what is kept; for whoever asks on the command line.
//! * [`part`]: the stages that share state; `task` runs them for a partition.
//! * [`watermark`]: event-time progress within a task and across internal topics.
//! * [`query`]: what is asked from outside, and `queries`: how it comes to the tasks; `shown`: answers as people see them.
//! * `global`: tables that every instance has whole.
//! * `whole`: events of any format as state keeps them.
//! * `changelog`: the topics that hold state; `restore` brings it back from there, with what `snapshot` has in files and
//!   `copies` of other instances; `origin` is where it reads them.
//! * `routing`: commands that arrive in the wrong partition.
//! * `checkpoint`: the input offsets that the state reflects, and what happens when either is lost.

pub mod aggregate;
pub mod calls;
pub(crate) mod caller;
pub mod change;
pub(crate) mod changelog;
pub(crate) mod checkpoint;
mod clock;
mod copies;
pub mod decide;
mod forgotten;
mod gather;
mod disk;
pub(crate) mod global;
pub(crate) mod history;
pub mod held;
pub mod key;
mod names;
pub mod once;
mod origin;
pub mod pairs;
pub mod part;
pub(crate) mod past;
pub(crate) mod post;
mod places;
mod record;
pub mod process;
pub(crate) mod queries;
pub mod query;
pub mod references;
pub(crate) mod replay;
pub(crate) mod restore;
mod routing;
pub mod retraction;
mod series;
pub mod sessions;
pub(crate) mod shown;
pub mod sliding;
mod slots;
pub(crate) mod snapshot;
pub mod store;
pub mod subtotal;
pub mod table;
mod tag;
mod tape;
mod task;
pub mod timers;
pub mod versions;
pub mod watermark;
pub mod window;
mod whole;
pub mod windows;
mod word;

pub use calls::{Answer, Refusal};
pub use change::{Change, unknown_row};
pub use decide::{Aggregates, Rejection, Rules, Sourced, decide, happen};
pub use held::{Held, Hold, Told};
pub use key::Key;
pub use once::Once;
pub use pairs::{Join, Pair, Pairs, Within};
pub use part::{Part, State, Step, Tick};
pub use process::{Ending, Stage};
pub use query::Query;
pub use references::References;
pub use retraction::{WindowResults, in_window};
pub use sessions::{Gap, Sessions};
pub use sliding::{Reach, Sliding};
pub use store::{Readable, Span, Store};
pub use subtotal::{Subtotal, Total};
pub use table::Table;
pub use timers::Timers;
pub use versions::Versions;
pub use watermark::{Shuffle, Watermark, Writer};
pub use whole::Whole;
pub use window::{Pace, Window};
pub use windows::{Final, Windows};

pub use crate::time::event_time;

pub(crate) use gather::Gathering;

#[cfg(test)]
mod tests;
