//! Checks the results of the windows. A migration may choose where new windows start, so their bounds are not predicted.

use std::collections::BTreeMap;
use std::ops::Range;

use super::flow::{Stage, Windowed};
use super::reference::{Processed, Reference, Rows};
use super::traffic::CLOSING_TIMES;

/// The last row of each key, start and end.
type Results<'r> = BTreeMap<(&'r str, i64, i64), &'r [i64]>;

impl Reference {
    /// Checks the complete sink, separately for each sequence of flows that have the stage.
    pub(super) fn check_windows(&self, sink: &Rows) {
        let mut first = 0;
        for flows in self.flows.chunk_by(|one, next| one.windows.is_some() == next.windows.is_some()) {
            let indices = first..first + flows.len();
            first = indices.end;
            let definitions: Vec<&Windowed> = flows.iter().flat_map(|flow| &flow.windows).collect();
            let results = self.results(sink, &indices);
            for record in self.records.iter().filter(|record| indices.contains(&record.flow)) {
                let Some(last) = definitions.last() else { break };
                // The open windows of a removed stage are dropped, and the last window never closes.
                let may_be_open = last.is_final && (indices.end <= self.last() || record.time >= CLOSING_TIMES[1]);
                let count = count_results(record, &results, &definitions);
                // A stage that returns keeps its earlier windows for earlier event times.
                let mut all = self.flows[..indices.end].iter().flat_map(|flow| &flow.windows);
                assert!(all.any(|windows| count <= windows.size / windows.every), "{record:?} is in {count} results");
                assert!(count > 0 || may_be_open || may_be_late(record, &definitions), "{record:?} is in no result");
            }
        }
    }

    /// Checks the values of each row of these flows, and that no window has reopened.
    fn results<'r>(&self, sink: &'r Rows, flows: &Range<usize>) -> Results<'r> {
        let mut results = Results::new();
        for (key, numbers) in sink.iter().filter(|(_, numbers)| flows.contains(&(numbers[0] as usize))) {
            let (&[flow, start, end], row) = numbers.split_first_chunk().expect("the bounds precede the row");
            let records =
                self.records.iter().filter(|record| record.key == *key && (start..end).contains(&record.time));
            let records: Vec<&Processed> = records.filter(|record| record.is_in(row)).collect();
            assert_eq!(row, self.row(Stage::Windows, flow as usize, &records), "window {start}..{end} of {key}");
            let windows = self.flows[flow as usize].windows.as_ref().expect("the flow has written a result");
            if let Some(earlier) = results.insert((key, start, end), row) {
                assert!(!windows.is_final && earlier[0] & !row[0] == 0, "window {start}..{end} of {key} has reopened");
            }
            let has_new_bounds = end - start == windows.size && start % windows.every == 0;
            assert!(has_new_bounds || end <= CLOSING_TIMES[0], "window {start}..{end} has an earlier definition");
        }
        results
    }
}

/// Checks that a record is in every result whose bounds contain it, and counts those results.
fn count_results(record: &Processed, results: &Results<'_>, definitions: &[&Windowed]) -> i64 {
    let mut count = 0;
    for ((key, start, end), row) in results {
        let is_missing = *key == record.key && (*start..*end).contains(&record.time) && !record.is_in(row);
        assert!(!is_missing || may_be_late(record, definitions), "window {start}..{end} lacks {record:?}");
        count += i64::from(record.is_in(row));
    }
    count
}

fn may_be_late(record: &Processed, definitions: &[&Windowed]) -> bool {
    definitions.iter().any(|windows| record.lateness > windows.grace)
}
