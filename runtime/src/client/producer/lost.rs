//! Collects the delivery failures of queued records that no caller awaits.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use crate::record::error::SendError;

/// The delivery failures since the last report.
#[derive(Debug, Default)]
pub(crate) struct Lost {
    /// Whether there are any failures. This lock-free flag is checked for every queued record.
    any: AtomicBool,
    records: Mutex<Option<(u64, SendError)>>,
}

impl Lost {
    pub(crate) fn add(&self, error: SendError) {
        let mut records = self.records.lock().unwrap_or_else(PoisonError::into_inner);
        match &mut *records {
            Some((count, _)) => *count += 1,
            None => *records = Some((1, error)),
        }
        self.any.store(true, Ordering::Release);
    }

    /// Takes the number of failures since the last call, and the first error.
    pub(crate) fn take(&self) -> Option<(u64, SendError)> {
        if !self.any.load(Ordering::Acquire) {
            return None;
        }
        self.any.store(false, Ordering::Release);
        self.records.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_each_failure_once_with_the_first_error() {
        let lost = Lost::default();
        assert_eq!(lost.take(), None);
        let reason = |topic: &str| SendError::Closed { topic: topic.to_owned() };
        lost.add(reason("first"));
        lost.add(reason("second"));
        assert_eq!(lost.take(), Some((2, reason("first"))));
        assert_eq!(lost.take(), None);
    }
}
