//! Tests staleness and back-off, by moving the recorded times into the past.

use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// Every source has just been read, and each poll took this long.
fn polled(took: Duration) -> Freshness {
    let mut freshness = Freshness::default();
    for source in Source::ALL {
        complete(&mut freshness, source, Outcome::Read(took));
    }
    freshness
}

fn complete(freshness: &mut Freshness, source: Source, outcome: Outcome) {
    freshness.begin(source);
    freshness.end(source, outcome);
}

fn elapse(freshness: &mut Freshness, time: Duration) {
    freshness.last_request -= time;
    for poll in freshness.polls.values_mut() {
        let last = poll.last.iter_mut().flat_map(|last| [&mut last.started, &mut last.ended]);
        last.chain(poll.running.iter_mut().map(|(since, _)| since)).for_each(|instant| *instant -= time);
    }
}

#[test]
fn the_result_before_a_hanging_poll_becomes_stale() {
    let mut freshness = polled(Duration::ZERO);
    freshness.begin(Source::Layout);
    elapse(&mut freshness, 9 * SECOND);
    assert!(freshness.of(Source::Layout).is_current());
    elapse(&mut freshness, 2 * SECOND);
    assert_eq!(freshness.stale(&[Source::Layout])[0].sentence(), "Replicas and sizes were last read 11 s ago.");
    assert_eq!(freshness.pause(Source::Groups), Duration::ZERO, "it does not hold up other polls");
}

#[test]
fn the_first_request_after_an_idle_period_expires_old_results() {
    let mut freshness = polled(Duration::ZERO);
    elapse(&mut freshness, 35 * SECOND);
    complete(&mut freshness, Source::Groups, Outcome::Read(Duration::ZERO));
    assert!(freshness.pause(Source::Comparison) > 20 * SECOND);
    assert!(freshness.note_request() && !freshness.note_request());
    assert!(freshness.of(Source::Comparison).stale && freshness.of(Source::Groups).is_current());
    assert_eq!(freshness.pause(Source::Comparison), Duration::ZERO);
}

#[test]
fn a_broker_change_ends_the_back_off_and_outdates_a_poll_in_progress() {
    let mut freshness = polled(5 * SECOND);
    assert!(freshness.pause(Source::DeadLetters) > 40 * SECOND);
    freshness.begin(Source::DeadLetters);
    elapse(&mut freshness, SECOND);
    freshness.note_broker_change();
    freshness.end(Source::DeadLetters, Outcome::Read(5 * SECOND));
    assert!(freshness.of(Source::DeadLetters).stale && freshness.pause(Source::DeadLetters).is_zero());
    complete(&mut freshness, Source::DeadLetters, Outcome::Read(5 * SECOND));
    assert!(freshness.of(Source::DeadLetters).is_current() && freshness.pause(Source::DeadLetters) <= 5 * SECOND);
}

#[test]
fn neither_a_failure_nor_one_slow_response_causes_a_back_off() {
    for outcome in [Outcome::Failed, Outcome::Read(5 * SECOND)] {
        let mut freshness = polled(Duration::from_millis(1));
        complete(&mut freshness, Source::Comparison, outcome);
        assert!(freshness.pause(Source::Comparison) <= 10 * SECOND);
        assert_eq!(freshness.of(Source::Comparison).failed, matches!(outcome, Outcome::Failed));
    }
}
