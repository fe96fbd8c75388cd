//! Searches a topic within a time limit, for callers that cannot follow the progress of a scan.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use monitoring::messages::{DETAILS, ScanRequest};
use monitoring::omission::OmissionReason;
use monitoring::search::SearchReport;
use monitoring::{RecordQuery, SearchResult};
use serde_json::Value;

use super::scan::search_topics;
use crate::operations::context::ClusterContext;

const MAX_RECORDS: usize = 100;

const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the matching records, oldest first.
pub fn search(context: &ClusterContext, topic: &str, query: &RecordQuery) -> Result<SearchResult, String> {
    let (from, filter) = (query.from.clone(), query.filter.clone());
    let topics = vec![topic.to_owned()];
    let request = ScanRequest { topics, from, filter, limit: MAX_RECORDS, ..ScanRequest::default() };
    let (start, mut last) = (Instant::now(), SearchReport::default());
    search_topics(context, &request.into(), &mut |report| {
        last = report;
        if start.elapsed() < SEARCH_TIMEOUT { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    let SearchReport { scan: mut last, omissions, .. } = last;
    let report = last.topics.pop().unwrap_or_default();
    if let Some(error) = report.error {
        return Err(error);
    }
    let count = report.records.len();
    let note = if !report.is_finished {
        Some(format!("The search stopped after {} s; there may be more records.", SEARCH_TIMEOUT.as_secs()))
    } else if last.is_backward {
        report.next.map(|_| format!("These are the last {count} records; there may be more."))
    } else {
        report.next.map(|_| format!("The search stopped at the first {count} records; there may be more."))
    };
    let omissions =
        omissions.into_iter().filter(|omitted| omitted.may_hide_matches && omitted.reason != OmissionReason::Limit);
    let note =
        note.into_iter().chain(omissions.map(|omitted| omitted.message)).reduce(|all, next| format!("{all} {next}"));
    let mut records: Vec<_> = report.records.into_iter().map(without_details).collect();
    if last.is_backward {
        records.reverse();
    }
    Ok(SearchResult { records, note })
}

fn without_details(mut record: Arc<Value>) -> Arc<Value> {
    if let Some(fields) = Arc::make_mut(&mut record).as_object_mut() {
        fields.shift_remove(DETAILS);
    }
    record
}
