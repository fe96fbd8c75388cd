//! Tracks a reassignment that continues in the background after its HTTP request has returned.

use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use crate::failure::Failure;

/// How long a failure is shown.
const FAILURE_TTL: Duration = Duration::from_hours(1);

/// The last reassignment that a user confirmed.
#[derive(Debug, Default)]
pub(super) enum Reassignment {
    /// No reassignment was started, or the last one succeeded or was cancelled.
    #[default]
    Idle,
    /// A thread is waiting for the reassignment, and will send the result.
    Running(Receiver<Result<String, Failure>>),
    /// The reassignment failed. The instant is when the failure was noticed.
    Failed(Instant, Failure),
}

impl Reassignment {
    /// The error message, if the reassignment failed within `FAILURE_TTL`.
    pub(super) fn failure(&mut self) -> Option<String> {
        if let Self::Running(result) = self
            && let Ok(result) = result.try_recv()
        {
            *self = result.map_or_else(|failure| Self::Failed(Instant::now(), failure), |_| Self::Idle);
        }
        let Self::Failed(since, failure) = self else { return None };
        (since.elapsed() < FAILURE_TTL).then(|| format!("the partition reassignment failed: {}", failure.sentence()))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn reports_a_reassignment_that_fails_later() {
        let (sender, result) = mpsc::channel();
        let mut reassignment = Reassignment::Running(result);
        assert_eq!(reassignment.failure(), None);
        sender.send(Err(Failure::environment("broker 2 is down").help("start it"))).unwrap();
        let expected = Some("the partition reassignment failed: broker 2 is down; start it".to_owned());
        assert_eq!((reassignment.failure(), reassignment.failure()), (expected.clone(), expected));
    }
}
