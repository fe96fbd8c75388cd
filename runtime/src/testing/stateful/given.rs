//! Given-when-then tests for the decider of an aggregate.

use std::fmt;
use std::fmt::Debug;

use crate::eventsourcing::decider::{Decider, Rejection};

/// An aggregate after a sequence of past events. Create one with [`given`].
pub struct Past<R: Decider> {
    state: Option<R::State>,
}

/// The result of a command, to be checked with [`then`](Self::then) or [`is_refused`](Self::is_refused).
#[must_use = "call `then` or `is_refused` to check the result"]
pub struct Followed<R: Decider> {
    outcome: Result<Vec<R::Event>, Rejection>,
    past: Past<R>,
}

impl<R: Decider> Debug for Past<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Past").field("has_begun", &self.state.is_some()).finish_non_exhaustive()
    }
}

impl<R: Decider> Debug for Followed<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Followed").field("is_refused", &self.outcome.is_err()).finish_non_exhaustive()
    }
}

/// Starts a test with an aggregate to which `events` have been applied.
///
/// ```ignore
/// given::<Account>([Opened { owner: "Ada".to_owned() }.into()])
///     .when("ada", Withdraw { amount: 5 })
///     .is_refused("only 0 cents");
/// ```
pub fn given<R: Decider>(events: impl IntoIterator<Item = R::Event>) -> Past<R> {
    Past { state: None }.and(events)
}

impl<R: Decider> Past<R> {
    fn and(self, events: impl IntoIterator<Item = R::Event>) -> Self {
        let happen = |state, event| Some(R::evolve(state, &event));
        Self { state: events.into_iter().fold(self.state, happen) }
    }

    /// Executes a command.
    pub fn when(self, id: &R::Id, command: impl Into<R::Command>) -> Followed<R>
    where
        R::Command: Sized,
    {
        Followed { outcome: R::decide(id, self.state.as_ref(), &command.into()), past: self }
    }

    /// The aggregate's state, or `None` before its first event.
    pub fn state(&self) -> Option<&R::State> {
        self.state.as_ref()
    }
}

impl<R: Decider> Followed<R>
where
    R::Event: Debug + PartialEq,
{
    /// Asserts that the command emitted these events, and applies them.
    ///
    /// # Panics
    ///
    /// If the command emitted other events, or was rejected.
    #[track_caller]
    pub fn then(self, expected: impl IntoIterator<Item = R::Event>) -> Past<R> {
        let events = self.outcome.unwrap_or_else(|rejection| panic!("the command was rejected: {rejection}"));
        let expected: Vec<R::Event> = expected.into_iter().collect();
        assert_eq!(events, expected, "the command emitted other events than expected");
        self.past.and(events)
    }

    /// Asserts that the command was rejected, with a reason that contains `reason`.
    ///
    /// # Panics
    ///
    /// If the command was accepted, or rejected for another reason.
    #[track_caller]
    pub fn is_refused(self, reason: &str) -> Past<R> {
        match self.outcome {
            Ok(events) => panic!("the command was accepted, and emitted these events: {events:?}"),
            Err(rejection) if !rejection.reason().contains(reason) => {
                panic!("the command was rejected for a reason other than `{reason}`: {rejection}")
            }
            Err(_) => self.past,
        }
    }
}
