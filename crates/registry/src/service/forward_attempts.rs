//! Interprets the results of the attempts to forward one write.
//!
//! This module does no I/O, so that the retry logic can be tested without a network.

use std::time::{Duration, Instant};

use crate::core::error::ApiError;
use crate::forward::{ForwardError, ForwardedRequest, LeaderResponse};
use crate::log::claim::Claim;

/// How long the owner of the last claim may respond that it is not the leader, because it has only just restarted.
const RESTART_GRACE: Duration = Duration::from_millis(500);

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

#[derive(Debug, Default)]
pub(super) struct ForwardAttempts {
    trust: Trust,
    /// The offset of a claim whose owner denies being the leader, and the time of its first denial.
    denied: Option<(i64, Instant)>,
    /// Whether an earlier attempt may have been applied.
    may_be_applied: bool,
}

#[derive(Debug)]
pub(super) enum NextStep {
    Respond(LeaderResponse),
    /// Fail, because the write may have been applied and is not safe to retry.
    Fail(ApiError),
    /// Retry. Holds the reason why this attempt failed.
    Retry(String),
}

impl ForwardAttempts {
    /// How far the next attempt should trust the last claim.
    pub(super) fn trust(&self) -> Trust {
        self.trust
    }

    /// Records the result of sending `request` to the owner of `claim`.
    pub(super) fn record(
        &mut self,
        claim: &Claim,
        request: &ForwardedRequest,
        response: Result<LeaderResponse, ForwardError>,
        now: Instant,
    ) -> NextStep {
        let url = &claim.instance.url;
        match response {
            Ok(response) if response.is_not_leader() => {
                self.deny(claim.offset, now);
                NextStep::Retry(format!("{url}: it reports that it is not the leader"))
            }
            Ok(response) => NextStep::Respond(response),
            Err(ForwardError::NoResponse(reason)) if !request.is_safe_to_retry() => {
                NextStep::Fail(ApiError::ForwardingUnconfirmed(format!("{url}: {reason}")))
            }
            Err(error) => {
                self.trust = Trust::Doubted(claim.offset);
                self.may_be_applied |= matches!(error, ForwardError::NoResponse(_));
                NextStep::Retry(format!("{url}: {}", error.into_reason()))
            }
        }
    }

    fn deny(&mut self, offset: i64, now: Instant) {
        let since = self.denied.filter(|(denied, _)| *denied == offset).map_or(now, |(_, since)| since);
        self.denied = Some((offset, since));
        let is_new = now.saturating_duration_since(since) <= RESTART_GRACE;
        self.trust = if is_new { Trust::Full } else { Trust::Denied(offset) };
    }

    /// The error for the client when the deadline has passed.
    pub(super) fn timeout_error(&self, reason: String) -> ApiError {
        if self.may_be_applied { ApiError::ForwardingUnconfirmed(reason) } else { ApiError::Forwarding(reason) }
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

    fn request(method: Method) -> ForwardedRequest {
        ForwardedRequest { method, path: "/".to_owned(), headers: HeaderMap::new(), body: Vec::new() }
    }

    fn response(status: u16, body: &str) -> LeaderResponse {
        LeaderResponse { status, headers: HeaderMap::new(), body: body.into(), log_offset: None }
    }

    #[test]
    fn an_error_response_of_the_leader_is_returned() {
        let mut attempts = ForwardAttempts::default();
        let step = attempts.record(&claim(1), &request(Method::POST), Ok(response(409, "{}")), Instant::now());
        assert!(matches!(step, NextStep::Respond(LeaderResponse { status: 409, .. })), "{step:?}");
    }

    #[test]
    fn a_claim_is_distrusted_if_its_owner_denies_it_beyond_the_grace_period() {
        let (mut attempts, now) = (ForwardAttempts::default(), Instant::now());
        let mut deny = |offset, now| {
            let denial = response(500, r#"{"error_code": 50004}"#);
            let step = attempts.record(&claim(offset), &request(Method::DELETE), Ok(denial), now);
            assert!(matches!(step, NextStep::Retry(_)), "{step:?}");
            attempts.trust()
        };
        assert_eq!(deny(1, now), Trust::Full, "the owner may have just restarted");
        assert_eq!(deny(1, now + RESTART_GRACE * 2), Trust::Denied(1));
        assert_eq!(deny(2, now + RESTART_GRACE * 2), Trust::Full, "a new claim gets a new grace period");
        assert!(
            matches!(attempts.timeout_error(String::new()), ApiError::Forwarding(_)),
            "no registry applied the request"
        );
    }

    #[test]
    fn a_request_without_a_response_is_retried_only_if_that_is_safe() {
        let (mut attempts, now) = (ForwardAttempts::default(), Instant::now());
        let no_response = || Err(ForwardError::NoResponse("reset".to_owned()));
        let step = attempts.record(&claim(1), &request(Method::DELETE), no_response(), now);
        assert!(matches!(step, NextStep::Fail(ApiError::ForwardingUnconfirmed(_))), "{step:?}");
        let step = attempts.record(&claim(1), &request(Method::POST), no_response(), now);
        assert!(matches!(step, NextStep::Retry(_)), "{step:?}");
        assert_eq!(attempts.trust(), Trust::Doubted(1));
        let not_sent = Err(ForwardError::NotSent("refused".to_owned()));
        drop(attempts.record(&claim(1), &request(Method::POST), not_sent, now));
        assert!(
            matches!(attempts.timeout_error(String::new()), ApiError::ForwardingUnconfirmed(_)),
            "the earlier attempt may have been applied"
        );
    }
}
