//! Collects the differences between what the product shows and what is true, so that one run reports all of them.

use std::fmt::{Debug, Display};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

/// How long the first difference may persist. A status can take 30 seconds, and so can the count of a compacted topic.
const FIRST_TIMEOUT: Duration = Duration::from_secs(75);

/// The timeout once the test has failed, and only looks for further differences.
const LATER_TIMEOUT: Duration = Duration::from_secs(10);

const RETRY_INTERVAL: Duration = Duration::from_millis(1_500);

/// How many differences are listed for each comparison.
const MAX_LISTED: usize = 25;

/// How old a time lag may be, in milliseconds.
const MAX_AGE: i64 = 15_000;

#[derive(Default)]
pub(super) struct Mismatches(Vec<String>);

impl Mismatches {
    /// Repeats a comparison until it finds no difference. After a timeout, adds those of the last attempt.
    pub(super) fn eventually(&mut self, what: &str, mut comparison: impl FnMut(&mut Self)) {
        let started = Instant::now();
        let deadline = started + if self.0.is_empty() { FIRST_TIMEOUT } else { LATER_TIMEOUT };
        for retries in 0.. {
            let mut attempt = Self::default();
            comparison(&mut attempt);
            if attempt.0.is_empty() {
                return eprintln!("{what}: no difference after {:.1?} and {retries} retries", started.elapsed());
            } else if Instant::now() > deadline {
                self.0.push(format!("{} differences in {what}:", attempt.0.len()));
                return self.0.extend(attempt.0.iter().take(MAX_LISTED).map(|line| format!("  {line}")));
            }
            sleep(RETRY_INTERVAL);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[track_caller]
    pub(super) fn assert_none(&self, context: &str) {
        assert!(self.0.is_empty(), "{context}:\n{}", self.0.join("\n"));
    }

    pub(super) fn check(&mut self, is_right: bool, place: impl Display, shown: impl Debug, expected: impl Debug) {
        if !is_right {
            self.0.push(format!(
                "{place:.200}: {:.400} instead of {:.400}",
                format!("{shown:?}"),
                format!("{expected:?}")
            ));
        }
    }

    pub(super) fn equal<T: PartialEq + Debug>(&mut self, place: impl Display, shown: &T, expected: &T) {
        self.check(shown == expected, place, shown, expected);
    }

    /// Compares the fields that `expected` has.
    pub(super) fn fields(&mut self, place: impl Display, shown: &Value, expected: &Value) {
        for (name, value) in expected.as_object().expect("the expected fields are an object") {
            self.equal(format!("{place}: {name}"), &shown[name].to_string(), &value.to_string());
        }
    }

    /// Like [`fields`](Self::fields), for the texts of a page. It shows a dash for null.
    pub(super) fn texts(&mut self, place: impl Display, shown: &Value, expected: &Value) {
        let mut expected = expected.clone();
        for value in expected.as_object_mut().into_iter().flat_map(|fields| fields.values_mut()) {
            match value {
                Value::Null => *value = "–".into(),
                Value::Number(number) => *value = number.to_string().into(),
                _ => {}
            }
        }
        self.fields(place, shown, &expected);
    }

    /// Compares time lags in milliseconds. The one shown may be a little old, and rounded down to `precision`.
    pub(super) fn time_lag(&mut self, place: impl Display, shown: Option<i64>, expected: i64, precision: i64) {
        let range = if expected == 0 { 0..=0 } else { expected - MAX_AGE - precision..=expected + MAX_AGE };
        self.check(shown.is_some_and(|shown| range.contains(&shown)), format!("{place}: time lag"), shown, expected);
    }
}
