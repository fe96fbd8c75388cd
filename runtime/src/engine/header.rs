//! The headers of the record in work, for the expressions of a flow.
//!
//! A flow handles a record on one thread, without a pause. So the headers wait there, and stages that do not look at them have no
//! parameter for them.

use std::cell::RefCell;

use super::RawRecord;
use crate::record::message::Headers;

thread_local! {
    static IN_WORK: RefCell<Headers> = RefCell::default();
}

/// The last header of this name that the record in work has, if that is a text. A flow has to
/// [ask for headers](crate::Processor::with_headers).
pub fn header(name: &str) -> Option<String> {
    IN_WORK.with_borrow(|headers| headers.get_str(name).map(str::to_owned))
}

/// This record is in work on this thread from here on.
pub(crate) fn show(raw: &RawRecord<'_>) {
    IN_WORK.set(raw.decoded_headers());
}
