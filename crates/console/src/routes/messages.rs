//! The message browser and the timeline of a key, as pages, as JSON and as downloads.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use monitoring::search::{MatchOrder, SearchReport, SearchRequest};
use monitoring::{RecordQuery, Sample};
use serde::Serialize;
use serde_json::Value;

use super::{Console, Routes, Shared, json};
use crate::clock::now;
use crate::consumption::{Consumption, Readers};
use crate::freshness::Source;
use crate::lineage::{self, LineageTopic};
use crate::pages::messages;
use crate::pages::messages::follow::Followed;
use crate::pages::topic::{self, Tab};
use crate::scans::{ScanStatus, Snapshot};
use crate::search_query::{self, topic_request};
use crate::tail::TailSnapshot;
use crate::ui::View;
use crate::zone::Edge;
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
    let search = if view.get("key").is_empty() { None } else { Some(console.follow(&view, INITIAL_WAIT).await) };
    let followed =
        search.as_ref().map(|search| search.as_ref().map(|search| search.followed(&console)).map_err(String::clone));
    messages::follow::page(&view, console.poller.system.topology().as_deref(), followed.as_ref())
}

async fn scan_document(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let scan = console.scan(&view, topic_request(&view, &name), INITIAL_WAIT).await;
    respond(scan.as_ref().and_then(ScanDocument::of_topic), |document| json(StatusCode::OK, document))
}

async fn download(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let scan = console.scan(&view, topic_request(&view, &name), Duration::MAX).await;
    respond(scan.as_ref().and_then(ScanDocument::of_topic), |document| attachment(&view, &name, document))
}

async fn follow_document(State(console): Shared, view: View) -> Response {
    let search = console.follow(&view, INITIAL_WAIT).await;
    let followed = search.as_ref().map(|search| search.followed(&console));
    respond(followed.as_ref().map_err(|why| *why).and_then(ScanDocument::of_key), |document| {
        json(StatusCode::OK, document)
    })
}

async fn follow_download(State(console): Shared, view: View) -> Response {
    let search = console.follow(&view, Duration::MAX).await;
    let followed = search.as_ref().map(|search| search.followed(&console));
    let document = followed.as_ref().map_err(|why| *why).and_then(ScanDocument::of_key);
    respond(document, |document| attachment(&view, "timeline", document))
}

async fn records_document(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let records = if view.get("live").is_empty() {
        let from =
            console.require_brokers().and_then(|()| search_query::position(&view, Edge::Start)?.in_all_partitions());
        match from.map(|from| RecordQuery { from, filter: view.get("filter").to_owned() }) {
            Ok(query) => console.query(move |system| system.records(&name, &query)).await,
            Err(why) => Err(why),
        }
    } else {
        console.tail(&view, &name).await.and_then(TailSnapshot::into_result)
    };
    match records {
        Ok(records) => json(StatusCode::OK, &document::records(&records)),
        Err(why) => json(StatusCode::BAD_REQUEST, &document::error(&why)),
    }
}

/// A search for a key, and the sample of the consumer groups to compare its records with.
struct KeySearch {
    lineage: Vec<LineageTopic>,
    scan: Snapshot,
    sample: Arc<Sample>,
    listing_problem: Option<String>,
    sampled_at: Option<u64>,
}

impl KeySearch {
    fn followed(&self, console: &Console) -> Followed<'_> {
        let topics = self.lineage.iter().map(|topic| topic.topic.as_str());
        let topology = console.poller.system.topology();
        let readers = Readers::new(topics, topology.as_deref(), &self.sample.groups, self.listing_problem.as_ref());
        Followed { lineage: &self.lineage, scan: &self.scan, readers, polled_at: self.sampled_at }
    }
}

#[derive(Serialize)]
struct ScanDocument<'a> {
    format_version: u32,
    scan: &'a str,
    status: ScanStatus,
    is_complete: bool,
    #[serde(flatten)]
    report: &'a SearchReport,
    #[serde(flatten)]
    follow: Option<FollowFields<'a>>,
    records: Vec<&'a Value>,
}

#[derive(Serialize)]
struct FollowFields<'a> {
    lineage: &'a [LineageTopic],
    /// The groups of each record, in the order of `records`.
    consumers: Vec<Vec<Consumption<'a>>>,
    consumers_as_of_ms: Option<u64>,
    consumers_problem: Option<&'a str>,
}

impl<'a> ScanDocument<'a> {
    fn new(scan: &'a Snapshot, records: Vec<&'a Value>) -> Result<Self, &'a String> {
        let (status, is_complete, report) = (scan.status, scan.is_complete(), &scan.report);
        let document = Self { format_version: 1, scan: &scan.id, status, is_complete, report, follow: None, records };
        scan.error.as_ref().map_or(Ok(document), Err)
    }

    fn of_topic(scan: &'a Snapshot) -> Result<Self, &'a String> {
        let error =
            scan.topics().first().filter(|topic| topic.records.is_empty()).and_then(|topic| topic.error.as_ref());
        error.map_or_else(|| Self::new(scan, scan.records().collect()), Err)
    }

    fn of_key(Followed { lineage, scan, readers, polled_at }: &'a Followed<'a>) -> Result<Self, &'a String> {
        let document = Self::new(scan, scan.timeline())?;
        let consumers = document.records.iter().map(|record| readers.of(record)).collect();
        let consumers_problem = readers.problem.as_deref();
        Ok(Self {
            follow: Some(FollowFields { lineage, consumers, consumers_as_of_ms: *polled_at, consumers_problem }),
            ..document
        })
    }
}

fn respond(
    document: Result<ScanDocument<'_>, &String>,
    response: impl FnOnce(&ScanDocument<'_>) -> Response,
) -> Response {
    document.map_or_else(|why| json(StatusCode::BAD_REQUEST, &document::error(why)), |document| response(&document))
}

/// Responds with a download. CSV has no metadata, so the file name ends in `-partial` if matches may be missing.
fn attachment(view: &View, name: &str, document: &ScanDocument<'_>) -> Response {
    let (extension, body) = if view.get("format") == "csv" {
        let text = csv::records(document.records.iter().copied());
        ("csv", ([(header::CONTENT_TYPE, "text/csv; charset=utf-8")], text).into_response())
    } else {
        ("json", json(StatusCode::OK, document))
    };
    let name = name.replace(|character: char| !character.is_ascii_alphanumeric() && !"._-".contains(character), "_");
    // A later page lacks the matches of the earlier ones.
    let extent = if document.is_complete && view.get("cursor").is_empty() { "" } else { "-partial" };
    let disposition = format!("attachment; filename=\"{name}{extent}.{extension}\"");
    ([(header::CONTENT_DISPOSITION, disposition)], body).into_response()
}

impl Console {
    /// Starts a scan and waits up to `wait`, or finds the existing scan and waits only if `wait` is `Duration::MAX`.
    async fn scan(
        &self,
        view: &View,
        request: Result<SearchRequest, String>,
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

    async fn follow(&self, view: &View, wait: Duration) -> Result<KeySearch, String> {
        if view.get("key").is_empty() {
            return Err("`key` is required".to_owned());
        }
        let comparison = self.poller.polled().comparison.clone();
        let existing = comparison.as_ref().map(|found| found.observed.topics.keys().map(String::as_str).collect());
        let lineage = lineage::topics(self.poller.system.topology().as_deref(), view.get("topic"), &existing)?;
        let topics = lineage.iter().map(|topic| topic.topic.clone()).collect();
        let request = search_query::request(view, topics, FOLLOW_LIMIT).map(|mut request| {
            request.order = MatchOrder::Timestamp;
            request
        });
        let scan = self.scan(view, request, wait).await?;
        let polled = self.poller.polled();
        let sampled_at = polled.freshness.of(Source::Groups).age_ms.map(|age| now().saturating_sub(age));
        let (sample, listing_problem) = (Arc::clone(&polled.sample), polled.report.listing_problem.clone());
        Ok(KeySearch { lineage, scan, sample, listing_problem, sampled_at })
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
