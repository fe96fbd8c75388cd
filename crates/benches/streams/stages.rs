//! Prints the per-record cost of an additional stage, by sending the same records through one stage and through nine,
//! without a cluster. `cargo xtask bench streams` installs this file as the `main.rs` of the service `stages`.

use std::time::{Duration, Instant};

use jobs_stages::testing::{Harness, Outcome};
use jobs_stages::topics;

const RECORDS: i64 = 100_000;
const ROUNDS: usize = 100;

fn main() {
    let values: Vec<i64> = (1000..1000 + RECORDS).collect();
    let records: Vec<(&str, &i64)> = values.iter().map(|value| ("key", value)).collect();
    let mut fastest = [Duration::MAX; 2];
    for _ in 0..ROUNDS {
        for (topic, fastest) in [topics::FEW, topics::MANY].iter().zip(&mut fastest) {
            let mut harness = Harness::from(jobs_stages::processor());
            let started = Instant::now();
            assert_eq!(harness.send_all(topic, &records), Outcome::Done);
            *fastest = started.elapsed().min(*fastest);
        }
    }
    let [few, many] = fastest.map(|time| time.as_secs_f64() * 1e9 / RECORDS as f64);
    println!(
        "one more stage costs {:.1} ns a record: {few:.0} ns with one, {many:.0} ns with nine",
        (many - few) / 8.0
    );
}
