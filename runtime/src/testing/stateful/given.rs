//! Tests of the rules of aggregates: what has happened, what is asked, and what follows.

use std::fmt;
use std::fmt::Debug;

use crate::eventsourcing::decider::{Decider, Rejection};

/// An aggregate that something has happened to, for a test of its rules. Begin with [`given`].
pub struct Past<R: Decider> {
    state: Option<R::State>,
}

/// What has followed from a command.
#[must_use = "nothing is tested until this is compared with what was expected"]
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

/// Lets events happen to an aggregate.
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

    /// Asks it to do something.
    pub fn when(self, id: &R::Id, command: impl Into<R::Command>) -> Followed<R>
    where
        R::Command: Sized,
    {
        Followed { outcome: R::decide(id, self.state.as_ref(), &command.into()), past: self }
    }

    /// What it is; none before its first event.
    pub fn state(&self) -> Option<&R::State> {
        self.state.as_ref()
    }
}

impl<R: Decider> Followed<R>
where
    R::Event: Debug + PartialEq,
{
    /// Expects these events, and lets them happen.
    ///
    /// # Panics
    ///
    /// If others have followed, or the command was refused.
    #[track_caller]
    pub fn then(self, expected: impl IntoIterator<Item = R::Event>) -> Past<R> {
        let events = self.outcome.unwrap_or_else(|rejection| panic!("the command was refused: {rejection}"));
        let expected: Vec<R::Event> = expected.into_iter().collect();
        assert_eq!(events, expected, "these events have followed, and others were expected");
        self.past.and(events)
    }

    /// Expects the command to be refused, for a reason with this in it.
    ///
    /// # Panics
    ///
    /// If it was accepted, or refused for another reason.
    #[track_caller]
    pub fn is_refused(self, reason: &str) -> Past<R> {
        match self.outcome {
            Ok(events) => panic!("the command was accepted, and these events have followed: {events:?}"),
            Err(rejection) if !rejection.reason().contains(reason) => {
                panic!("the command was refused for another reason than `{reason}`: {rejection}")
            }
            Err(_) => self.past,
        }
    }
}
