//! The message browser and the timeline of a key, as pages, as JSON and as downloads.

use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use monitoring::RecordQuery;
use monitoring::messages::{ScanReport, ScanRequest};
use serde::Serialize;
use serde_json::Value;

use super::{Console, Routes, Shared, json};
use crate::lineage::{LineageTopic, lineage};
use crate::pages::messages::{self, LIMITS};
use crate::pages::topic::{self, Tab};
use crate::scans::{ScanStatus, Snapshot};
use crate::tail::TailSnapshot;
use crate::ui::View;
use crate::{csv, document};

/// How long a request waits for a new scan before it responds with the progress.
const INITIAL_WAIT: Duration = Duration::from_millis(1_500);

/// The maximum number of records of a key from each topic.
const FOLLOW_LIMIT: usize = 100;

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/topics/{name}", get(browse))
        .route("/topics/{name}/download", get(download))
        .route("/follow", get(follow))
        .route("/follow/download", get(follow_download))
        .route("/api/topics/{name}/records", get(records_document))
        .route("/api/topics/{name}/scan", get(scan_document))
        .route("/api/follow", get(follow_document))
}

async fn browse(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    let (content, is_live) = if view.get("live").is_empty() {
        let scan = console.scan(&view, topic_request(&view, &name), INITIAL_WAIT).await;
        (messages::scanned(&view, &name, &scan), scan.is_ok_and(|scan| scan.status == ScanStatus::Running))
    } else {
        (messages::live(&view, &name, &console.tail(&view, &name).await), true)
    };
    let topology = console.poller.system.topology();
    let page = topic::page(&view, topology.as_deref(), &console.poller.polled(), &name, Tab::Messages);
    if is_live { page.live() } else { page }.render(content)
}

async fn follow(State(console): Shared, view: View) -> Html<String> {
    let topology = console.poller.system.topology();
    let lineage = lineage(topology.as_deref(), view.get("topic"));
    let scan = match follow_request(&view, &lineage) {
        Ok(request) => Some(console.scan(&view, Ok(request), INITIAL_WAIT).await),
        Err(_) => None,
    };
    messages::follow::page(&view, topology.as_deref(), &lineage, scan.as_ref())
}

async fn scan_document(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let scan = console.scan(&view, topic_request(&view, &name), INITIAL_WAIT).await;
    respond(&scan, None, |document| json(StatusCode::OK, document))
}

async fn download(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let scan = console.scan(&view, topic_request(&view, &name), Duration::MAX).await;
    respond(&scan, None, |document| attachment(&view, &name, document))
}

async fn follow_document(State(console): Shared, view: View) -> Response {
    let lineage = lineage(console.poller.system.topology().as_deref(), view.get("topic"));
    let scan = console.scan(&view, follow_request(&view, &lineage), INITIAL_WAIT).await;
    respond(&scan, Some(&lineage), |document| json(StatusCode::OK, document))
}

async fn follow_download(State(console): Shared, view: View) -> Response {
    let lineage = lineage(console.poller.system.topology().as_deref(), view.get("topic"));
    let scan = console.scan(&view, follow_request(&view, &lineage), Duration::MAX).await;
    respond(&scan, Some(&lineage), |document| attachment(&view, "timeline", document))
}

async fn records_document(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let records = if !view.get("live").is_empty() {
        console.tail(&view, &name).await.map(|snapshot| snapshot.result)
    } else if let Err(why) = console.require_brokers() {
        Err(why)
    } else {
        let query = RecordQuery { from: view.get("from").to_owned(), filter: view.get("filter").to_owned() };
        console.query(move |system| system.records(&name, &query)).await
    };
    match records {
        Ok(records) => json(StatusCode::OK, &document::records(&records)),
        Err(why) => json(StatusCode::BAD_REQUEST, &document::error(&why)),
    }
}

#[derive(Serialize)]
struct ScanDocument<'a> {
    format_version: u32,
    scan: &'a str,
    status: ScanStatus,
    is_complete: bool,
    #[serde(flatten)]
    report: &'a ScanReport,
    #[serde(skip_serializing_if = "Option::is_none")]
    lineage: Option<&'a [LineageTopic]>,
    records: Vec<&'a Value>,
}

/// Responds with a scan of one topic or of a lineage, or with its error.
fn respond(
    scan: &Result<Snapshot, String>,
    lineage: Option<&[LineageTopic]>,
    response: impl FnOnce(&ScanDocument<'_>) -> Response,
) -> Response {
    let failed = |why: &String| json(StatusCode::BAD_REQUEST, &document::error(why));
    let scan = match scan {
        Ok(scan) => scan,
        Err(why) => return failed(why),
    };
    let only_topic = scan.report.topics.first().filter(|topic| lineage.is_none() && topic.records.is_empty());
    if let Some(why) = scan.error.as_ref().or(only_topic.and_then(|topic| topic.error.as_ref())) {
        return failed(why);
    }
    response(&ScanDocument {
        format_version: 1,
        scan: &scan.id,
        status: scan.status,
        is_complete: scan.is_complete(),
        report: &scan.report,
        lineage,
        records: if lineage.is_some() { scan.timeline() } else { scan.records().collect() },
    })
}

/// Responds with a download. CSV has no metadata, so the file name ends in `-partial` if records may be missing.
fn attachment(view: &View, name: &str, document: &ScanDocument<'_>) -> Response {
    let (extension, body) = if view.get("format") == "csv" {
        let text = csv::records(document.records.iter().copied());
        ("csv", ([(header::CONTENT_TYPE, "text/csv; charset=utf-8")], text).into_response())
    } else {
        ("json", json(StatusCode::OK, document))
    };
    let name = name.replace(|character: char| !character.is_ascii_alphanumeric() && !"._-".contains(character), "_");
    let extent = if document.is_complete { "" } else { "-partial" };
    let disposition = format!("attachment; filename=\"{name}{extent}.{extension}\"");
    ([(header::CONTENT_DISPOSITION, disposition)], body).into_response()
}

fn topic_request(view: &View, topic: &str) -> Result<ScanRequest, String> {
    let max_limit = LIMITS[LIMITS.len() - 1];
    let limit = match view.get("limit") {
        "" => Some(LIMITS[0]),
        text => text.parse().ok().filter(|limit| (1..=max_limit).contains(limit)),
    };
    let request = ScanRequest {
        topics: vec![topic.to_owned()],
        from: view.get("from").to_owned(),
        partitions: partitions(view)?,
        key: view.get("key").to_owned(),
        filter: view.get("filter").to_owned(),
        cursor: view.get("cursor").to_owned(),
        limit: limit.ok_or_else(|| format!("the limit must be a number from 1 to {max_limit}"))?,
    };
    match (view.get("offset"), view.get("offset").parse::<i64>(), request.partitions.as_slice()) {
        ("", ..) => Ok(request),
        (_, Ok(offset @ 0..), [partition]) => {
            Ok(ScanRequest { cursor: ScanRequest::cursor_of(*partition, offset..offset.saturating_add(1)), ..request })
        }
        _ => Err("a single record needs one partition and an offset, both as numbers".to_owned()),
    }
}

fn follow_request(view: &View, lineage: &[LineageTopic]) -> Result<ScanRequest, String> {
    if view.get("key").is_empty() || lineage.is_empty() {
        return Err("`key` is required, and so is `topic` if no manifest declares topics".to_owned());
    }
    let topics = lineage.iter().map(|topic| topic.topic.clone()).collect();
    Ok(ScanRequest { topics, key: view.get("key").to_owned(), limit: FOLLOW_LIMIT, ..ScanRequest::default() })
}

fn partitions(view: &View) -> Result<Vec<i32>, String> {
    let numbers = view.get("partition").split([',', ' ']).filter(|text| !text.is_empty());
    numbers.map(|text| text.parse().map_err(|_| format!("`{text}` is not a partition number"))).collect()
}

impl Console {
    /// Starts a scan and waits up to `wait`, or finds the existing scan and waits only if `wait` is `Duration::MAX`.
    async fn scan(
        &self,
        view: &View,
        request: Result<ScanRequest, String>,
        wait: Duration,
    ) -> Result<Snapshot, String> {
        let request = request?;
        let Some(scan) = self.scans.find(view.get("scan"), &request) else {
            self.require_brokers()?;
            return Ok(self.scans.start(&self.poller, request)?.wait(wait).await);
        };
        if !view.get("cancel").is_empty() {
            scan.cancel();
        }
        Ok(scan.wait(if wait == Duration::MAX { wait } else { Duration::ZERO }).await)
    }

    async fn tail(&self, view: &View, topic: &str) -> Result<TailSnapshot, String> {
        self.require_brokers()?;
        self.tails.records(&self.poller, topic_request(view, topic)?).await
    }

    /// Fails at once if no broker responds, because a consumer would retry until its timeout.
    pub(super) fn require_brokers(&self) -> Result<(), String> {
        if self.poller.polled().is_cluster_down() { Err("no broker responds".to_owned()) } else { Ok(()) }
    }
}
