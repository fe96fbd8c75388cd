//! Exposes the headers of the current record to the expressions of a flow.
//!
//! A flow processes a record on one thread without yielding. The headers are therefore thread-local, and stages need no
//! parameter for them.

use std::cell::RefCell;

use super::RawRecord;
use crate::record::message::Headers;

thread_local! {
    static CURRENT_HEADERS: RefCell<Headers> = RefCell::default();
}

/// Returns the value of the current record's last header with this name, if it is valid UTF-8. The flow must [enable
/// headers](crate::Processor::with_headers).
pub fn header(name: &str) -> Option<String> {
    CURRENT_HEADERS.with_borrow(|headers| headers.get_str(name).map(str::to_owned))
}

pub(crate) fn set_current(raw: &RawRecord<'_>) {
    CURRENT_HEADERS.set(raw.decoded_headers());
}
