//! Interprets the results of the attempts to forward one write.
//!
//! This module does no I/O, so that the retry logic can be tested without a network.

use std::time::{Duration, Instant};

use crate::core::refusal::Refusal;
use crate::forward::{Answer, Forwarded, Silence};
use crate::log::claim::Claim;

/// How long the owner of the last claim may respond that it is not the leader, because it has only just restarted.
const DENIAL: Duration = Duration::from_millis(500);

/// How far the last leader claim is trusted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Trust {
    #[default]
    Full,
    /// The owner of the claim at this offset did not respond.
    Doubted(i64),
    /// The owner of the claim at this offset responded that it is not the leader.
    Denied(i64),
}

/// The state of the attempts to forward one write.
#[derive(Debug, Default)]
pub(super) struct Search {
    trust: Trust,
    /// The offset of a claim whose owner denies being the leader, and the time of its first denial.
    denied: Option<(i64, Instant)>,
    /// Whether an earlier attempt may have been applied.
    was_taken: bool,
}

/// What to do after an attempt.
#[derive(Debug)]
pub(super) enum Heard {
    /// Return the leader's response.
    Answer(Answer),
    /// Fail, because the write may have been applied and is not safe to retry.
    Refusal(Refusal),
    /// Retry. Holds the reason why this attempt failed.
    Nothing(String),
}

impl Search {
    /// How far the next attempt should trust the last claim.
    pub(super) fn trust(&self) -> Trust {
        self.trust
    }

    /// Records the result of sending `request` to the owner of `claim`.
    pub(super) fn hear(
        &mut self,
        claim: &Claim,
        request: &Forwarded,
        answer: Result<Answer, Silence>,
        now: Instant,
    ) -> Heard {
        let url = &claim.instance.url;
        match answer {
            Ok(answer) if answer.is_from_a_follower() => {
                self.deny(claim.offset, now);
                Heard::Nothing(format!("{url}: it reports that it is not the leader"))
            }
            Ok(answer) => Heard::Answer(answer),
            Err(Silence::Lost(why)) if !request.is_repeatable() => {
                Heard::Refusal(Refusal::ForwardedInVain(format!("{url}: {why}")))
            }
            Err(silence) => {
                self.trust = Trust::Doubted(claim.offset);
                self.was_taken |= matches!(silence, Silence::Lost(_));
                Heard::Nothing(format!("{url}: {}", silence.into_reason()))
            }
        }
    }

    fn deny(&mut self, offset: i64, now: Instant) {
        let since = self.denied.filter(|(denied, _)| *denied == offset).map_or(now, |(_, since)| since);
        self.denied = Some((offset, since));
        let is_new = now.saturating_duration_since(since) <= DENIAL;
        self.trust = if is_new { Trust::Full } else { Trust::Denied(offset) };
    }

    /// The error for the client when the deadline has passed.
    pub(super) fn in_vain(&self, reason: String) -> Refusal {
        if self.was_taken { Refusal::ForwardedInVain(reason) } else { Refusal::Forwarding(reason) }
    }
}

#[cfg(test)]
mod tests {
    use reqwest::Method;
    use reqwest::header::HeaderMap;

    use super::*;
    use crate::log::claim::Instance;

    fn claim(offset: i64) -> Claim {
        Claim { instance: Instance::new("http://leader:8081"), offset }
    }

    fn request(method: Method) -> Forwarded {
        Forwarded { method, path: "/".to_owned(), headers: HeaderMap::new(), body: Vec::new() }
    }

    fn answer(status: u16, body: &str) -> Answer {
        Answer { status, headers: HeaderMap::new(), body: body.into(), applied: None }
    }

    #[test]
    fn a_refusal_of_the_leader_is_its_answer() {
        let mut search = Search::default();
        let heard = search.hear(&claim(1), &request(Method::POST), Ok(answer(409, "{}")), Instant::now());
        assert!(matches!(heard, Heard::Answer(Answer { status: 409, .. })), "{heard:?}");
    }

    #[test]
    fn a_claim_is_not_believed_any_more_when_it_is_denied_for_long() {
        let (mut search, now) = (Search::default(), Instant::now());
        let mut deny = |offset, now| {
            let denial = answer(500, r#"{"error_code": 50004}"#);
            let heard = search.hear(&claim(offset), &request(Method::DELETE), Ok(denial), now);
            assert!(matches!(heard, Heard::Nothing(_)), "{heard:?}");
            search.trust()
        };
        assert_eq!(deny(1, now), Trust::Full, "it has just started again");
        assert_eq!(deny(1, now + DENIAL * 2), Trust::Denied(1));
        assert_eq!(deny(2, now + DENIAL * 2), Trust::Full, "another claim is another matter");
        assert!(matches!(search.in_vain(String::new()), Refusal::Forwarding(_)), "nobody took it");
    }

    #[test]
    fn what_may_have_been_done_is_not_asked_for_twice_unless_that_is_harmless() {
        let (mut search, now) = (Search::default(), Instant::now());
        let lost = || Err(Silence::Lost("reset".to_owned()));
        let heard = search.hear(&claim(1), &request(Method::DELETE), lost(), now);
        assert!(matches!(heard, Heard::Refusal(Refusal::ForwardedInVain(_))), "{heard:?}");
        let heard = search.hear(&claim(1), &request(Method::POST), lost(), now);
        assert!(matches!(heard, Heard::Nothing(_)), "{heard:?}");
        assert_eq!(search.trust(), Trust::Doubted(1));
        let unreached = Err(Silence::Unreached("refused".to_owned()));
        drop(search.hear(&claim(1), &request(Method::POST), unreached, now));
        assert!(matches!(search.in_vain(String::new()), Refusal::ForwardedInVain(_)), "the first may have done it");
    }
}
