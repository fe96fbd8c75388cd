//! Tests of flows that call external systems or read headers.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Barrier;

use super::*;
use crate::engine::output::Output;
use crate::engine::policy::{OnError, Then};
use crate::processor::Processor;
use crate::record::message::Message;
use crate::schema::format::{Long, Utf8};
use crate::service::context::ServiceInfo;
use crate::testing::{Harness, Outcome, message};

const AMOUNTS: Topic<Utf8, Long> = Topic::new("amounts");
const PRICES: Topic<Utf8, Long> = Topic::new("prices");

/// A flow that writes the result of `call` for each positive amount.
fn pricing<F>(concurrency: usize, call: impl Fn(i64) -> F + Send + Sync + 'static) -> Harness
where
    F: Future<Output = Result<i64, HandlerError>> + Send + 'static,
{
    let concurrency = NonZeroUsize::new(concurrency).expect("there is one");
    let bounds = Bounds { concurrency, deadline: Some(Duration::from_secs(1)) };
    let price = |key: &str, amount: &i64, output: &mut Output| {
        if *amount <= 0 {
            return Ok(());
        }
        let price: i64 = output.enriched(0)?;
        output.send(&PRICES, key, &price)
    };
    let processor = processor().flow(AMOUNTS, price);
    Harness::from(processor.enrich(AMOUNTS, bounds, move |_, amount| (amount > 0).then(|| call(amount))))
}

fn processor() -> Processor {
    let on_error = OnError { retries: 1, then: Then::Skip, ..OnError::default() };
    Processor::new(ServiceInfo { topology: "shop", name: "pricing" }, "pricing").on_error(on_error).sink(PRICES)
}

fn prices(harness: &mut Harness, amounts: &[i64]) -> Vec<i64> {
    harness.send_all(&AMOUNTS, &amounts.iter().map(|amount| ("tea", amount)).collect::<Vec<_>>());
    harness.written(&PRICES).into_iter().map(|price| price.value).collect()
}

#[test]
fn calls_run_up_to_the_concurrency_limit_and_records_keep_their_order() {
    static IN_FLIGHT: AtomicUsize = AtomicUsize::new(0);
    // The barrier opens only when three calls wait at it, and the last to arrive leaves first.
    let barrier = Arc::new(Barrier::new(3));
    let mut harness = pricing(3, move |amount| {
        let barrier = Arc::clone(&barrier);
        async move {
            assert!(IN_FLIGHT.fetch_add(1, Ordering::SeqCst) < 3);
            barrier.wait().await;
            IN_FLIGHT.fetch_sub(1, Ordering::SeqCst);
            Ok(amount * 10)
        }
    });
    assert_eq!(prices(&mut harness, &[1, 2, 0, 3, 4, 5, -1, 6]), [10, 20, 30, 40, 50, 60]);
    assert_eq!(harness.retries(), 0);
}

#[test]
fn a_failed_call_is_retried_and_fails_only_its_own_record() {
    static CALLS: AtomicUsize = AtomicUsize::new(0);
    let mut harness = pricing(8, |amount| async move {
        match amount {
            2 if CALLS.fetch_add(1, Ordering::SeqCst) == 0 => Err(HandlerError::retry("the other side is busy")),
            3 => panic!("no price for 3"),
            4 => std::future::pending().await,
            _ => Ok(amount * 10),
        }
    });
    assert_eq!(prices(&mut harness, &[1, 2, 3, 4, 5]), [10, 20, 50]);
    assert_eq!((harness.retries(), harness.committed(&AMOUNTS)), (3, 5));
}

#[test]
fn expressions_see_the_headers_of_their_record_and_sinks_add_others() {
    let flow = |key: &str, amount: &i64, output: &mut Output| {
        output.send(&PRICES, key, amount)?;
        output.header("for", crate::header("tenant").unwrap_or_default());
        Ok(())
    };
    let mut harness = Harness::from(processor().flow(AMOUNTS, flow).with_headers());
    let headers = [("tenant".to_owned(), Some(b"ada".to_vec()))].into_iter().collect();
    harness.send_message(&AMOUNTS, &Message { headers, ..message(&AMOUNTS, "tea".to_owned(), 1) });
    harness.send(&AMOUNTS, "tea", &2);
    let written = harness.written(&PRICES);
    assert_eq!(written.iter().map(|price| price.headers.get_str("for")).collect::<Vec<_>>(), [Some("ada"), Some("")]);
}

#[test]
fn a_record_gets_the_extracted_event_time_if_it_is_valid() {
    let flow = |key: &str, time: &i64, output: &mut Output| {
        output.timed(Some(*time).filter(|time| *time != 1), |output| output.send(&PRICES, key, time))
    };
    let mut harness = Harness::from(processor().flow(AMOUNTS, flow));
    let outcomes = [500, 1, 0].map(|time| harness.send_at(9_000, &AMOUNTS, "tea", &time));
    assert_eq!(outcomes, [Outcome::Done, Outcome::Done, Outcome::Skipped]);
    assert_eq!(
        harness.written(&PRICES).iter().map(|price| price.timestamp).collect::<Vec<_>>(),
        [Some(500), Some(9_000)]
    );
}
