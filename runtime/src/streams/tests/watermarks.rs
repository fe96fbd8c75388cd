//! Watermarks within one task, through the harness.

use super::*;
use crate::engine::policy::{OnError, Then};

/// Counts a sale in its minute, unless it is a refund.
fn add(key: &str, value: &i64, state: &mut SalesState, output: &mut Output) -> Result<(), HandlerError> {
    for window in state.minutes.of(output.time()).filter(|_| *value > 0) {
        state.minutes.update(key, window, output.time(), |revenue| revenue.total.add(*value));
    }
    Ok(())
}

/// Emits final minutes, and fails for a total of 13.
fn close(_: i64, state: &mut SalesState, output: &mut Output) -> Result<bool, HandlerError> {
    while let Some(closed) = state.minutes.next_final() {
        let total = Some(closed.value.total.value()).filter(|total| *total != 13);
        output.send(&MINUTES, &closed.key, &total.ok_or_else(|| HandlerError::reject("unlucky"))?)?;
    }
    Ok(true)
}

/// A harness that sums sales per minute, with a watermark that trails the input by `delay`.
fn minutes(delay: i64) -> Harness {
    let (changelog, fire) = (Some("minutes-changelog"), Some(close as Tick<SalesState>));
    let watermark =
        Watermark { stage: "minutes", changelog, inputs: &["sales"], delay, after: &[], drops_late: true, fire };
    let processor = Processor::new(INFO, "revenue").part(SubTopology::new().input(SALES, add).watermark(watermark));
    Harness::from(processor.on_error(OnError { then: Then::Skip, ..OnError::default() }).sink(MINUTES))
}

fn totals(harness: &mut Harness) -> Vec<i64> {
    harness.written(&MINUTES).into_iter().map(|record| record.value).collect()
}

/// The harness restores the store before every record.
#[test]
fn a_restored_watermark_is_not_advanced_by_the_records_in_its_store() {
    let mut harness = minutes(100);
    for (time, value) in [(10, 1), (160, 2), (20, 4)] {
        assert_eq!(harness.send_at(time, &SALES, "eu", &value), Outcome::Done);
    }
    assert_eq!(totals(&mut harness), [0_i64; 0]);
    harness.send_at(170, &SALES, "eu", &0);
    assert_eq!(totals(&mut harness), [5]);
}

#[test]
fn a_failing_due_result_stops_the_service_and_loses_no_record() {
    let mut harness = minutes(0);
    harness.send_at(10, &SALES, "eu", &13);
    let Outcome::Stopped(reason) = harness.send_at(100, &SALES, "us", &1) else { panic!("the record was skipped") };
    assert!(reason.contains("stage `minutes`") && reason.contains("unlucky"), "{reason}");
    assert_eq!(harness.committed(&SALES), 1);
}
