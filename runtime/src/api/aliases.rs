//! Aliases for the earlier names of items in `stream`. They are hidden from the docs, and cause no warning.

#[doc(hidden)]
pub use super::stream::{
    AggregateState as Sourced, CommandRefusal as Refusal, CommandReply as Answer, Decider as Rules,
    Deduplicate as Once, Emitted as Told, ForeignKeyIndex as References, JoinWindow as Within, Joined as Pair,
    ProcessContext as Stage, SessionWindows as Gap, SlidingWindows as Reach, StreamJoin as Pairs, SubTopology as Part,
    SuppressBuffer as Held, SuppressConfig as Hold, TimeWindows as Pace, VersionedTable as Versions, apply as happen,
};

#[doc(hidden)]
pub mod calls {
    pub use crate::engine::reply::{CommandRefusal as Refusal, CommandReply as Answer};
}

#[doc(hidden)]
pub mod decide {
    pub use crate::eventsourcing::decider::{
        AggregateState as Sourced, Aggregates, Decider as Rules, Rejection, apply as happen, decide,
    };
}

#[doc(hidden)]
pub mod held {
    pub use crate::streams::operator::suppress::{Emitted as Told, SuppressBuffer as Held, SuppressConfig as Hold};
}

#[doc(hidden)]
pub mod once {
    pub use crate::streams::operator::dedupe::Deduplicate as Once;
}

#[doc(hidden)]
pub mod pairs {
    pub use crate::streams::operator::stream_join::{Join, JoinWindow as Within, Joined as Pair, StreamJoin as Pairs};
}

#[doc(hidden)]
pub mod part {
    pub use crate::streams::sub_topology::{State, Step, SubTopology as Part, Tick};
}

#[doc(hidden)]
pub mod process {
    pub use crate::streams::operator::process::ProcessContext as Stage;
    pub use crate::streams::operator::process::*;
}

#[doc(hidden)]
pub mod references {
    pub use crate::streams::operator::foreign_key_join::{
        ForeignKeyIndex as References, Subscription as Question, SubscriptionResponse as Answer, ask,
    };
}

#[doc(hidden)]
pub mod sessions {
    pub use crate::streams::operator::sessions::SessionWindows as Gap;
    pub use crate::streams::operator::sessions::*;
}

#[doc(hidden)]
pub mod sliding {
    pub use crate::streams::operator::sliding::SlidingWindows as Reach;
    pub use crate::streams::operator::sliding::*;
}

#[doc(hidden)]
pub mod store {
    pub use crate::streams::state::store::*;
    pub use crate::streams::state::store::{ChangeSink as Tell, IncompatibleState as Foreign, Visitor as See};
}

#[doc(hidden)]
pub mod subtotal {
    pub use crate::streams::operator::partial_aggregate::{Subtotal, Total};
}

#[doc(hidden)]
pub mod versions {
    pub use crate::streams::operator::versioned_table::VersionedTable as Versions;
}

#[doc(hidden)]
pub mod window {
    pub use crate::streams::operator::window::TimeWindows as Pace;
    pub use crate::streams::operator::window::*;
}

#[doc(hidden)]
pub mod windows {
    pub use crate::streams::operator::windowed::{Final, Windows};
}

#[doc(hidden)]
impl<T> super::stream::ProcessContext<T> {
    pub fn wake_at(&mut self, time: impl Into<topology_codec::TimestampMillis>) {
        self.set_timer(time);
    }

    pub fn sleep(&mut self) {
        self.cancel_timer();
    }

    pub fn wakes_at(&self) -> Option<topology_codec::TimestampMillis> {
        self.timer()
    }
}
