//! The guarantees of `exactly_once`, `concurrency`, `deadline` and `batch` for the handlers of generated services.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use topology_tests::poll;
use topology_tests::project::fixture;

use crate::scenario::{Scenario, start_up};

/// The number of input records, which is the default of the setting `steps` in the manifest.
const STEPS: usize = 4000;

pub(crate) fn exactly_once_concurrent_and_batch_handlers_keep_their_guarantees(_: &mut Scenario) {
    let folder = fixture("handlers", "live-handlers");
    let mut handlers = Scenario::new(folder.clone(), start_up(&folder, &[]));
    let before = copied_batches(&folder).concat().len();
    handlers.kill("once");
    assert!(before < STEPS, "the copier was killed before it had finished");
    let batches = poll::until("every step is copied", 60, || {
        let batches = copied_batches(&folder);
        let count = batches.concat().len();
        if count >= STEPS { Ok(batches) } else { Err(format!("{count} copies")) }
    });
    let mut numbers = batches.concat();
    numbers.sort_unstable();
    assert!(numbers.iter().copied().eq(0..STEPS), "each is copied once, though the copier was killed: {numbers:?}");
    let largest = batches.iter().map(Vec::len).max();
    assert!((2..=50).contains(&largest.unwrap_or_default()), "records arrive in batches: {largest:?}");

    let steps = poll::until("every step is done", 60, || {
        let steps = steps(&folder);
        if steps.len() >= STEPS { Ok(steps) } else { Err(format!("{} steps", steps.len())) }
    });
    let mut last = BTreeMap::new();
    for step in &steps {
        let before = last.insert(&step.key, step.number);
        assert!(before < Some(step.number), "steps of {} are done in order: {before:?}, {}", step.key, step.number);
        assert_eq!(step.attempt, if step.number == 100 { 2 } else { 1 }, "attempts of step {}", step.number);
    }
    let max_concurrent = steps.iter().map(|step| step.others).max();
    assert!((2..16).contains(&max_concurrent.unwrap_or_default()), "concurrent steps: {max_concurrent:?}");
    handlers.take_up().stop();
}

/// The step numbers in each batch that the service `batches` has received.
fn copied_batches(folder: &Path) -> Vec<Vec<usize>> {
    let numbers = |line: &str| {
        let (numbers, _) = line.split_once("together: ")?.1.split_once(" record=")?;
        numbers.split(' ').map(|number| number.parse().ok()).collect()
    };
    log(folder, "batches").lines().filter_map(numbers).collect()
}

/// A step, as the service `strands` logs it.
struct Step {
    number: usize,
    key: String,
    attempt: u32,
    others: usize,
}

fn steps(folder: &Path) -> Vec<Step> {
    let step = |line: &str| {
        let words: Vec<&str> = line.split_once(" step ")?.1.split_whitespace().collect();
        let [number, _, key, _, _, attempt, _, others, _record] = words[..] else { return None };
        let (number, attempt, others) = (number.parse().ok()?, attempt.parse().ok()?, others.parse().ok()?);
        Some(Step { number, key: key.to_owned(), attempt, others })
    };
    log(folder, "strands").lines().filter_map(step).collect()
}

/// The complete lines of a service's log.
fn log(folder: &Path, service: &str) -> String {
    let log = fs::read_to_string(folder.join(format!(".topology/local/logs/{service}.log"))).unwrap_or_default();
    log.rsplit_once('\n').map_or_default(|(lines, _)| lines.to_owned())
}
