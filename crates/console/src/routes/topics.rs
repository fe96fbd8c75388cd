//! The topic list, and the tabs of a topic other than its messages.

use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use provision::observed::{EffectiveSetting, ObservedTopic};
use topology::name::TopicName;

use super::freshness::LAYOUT_PAUSE;
use super::{Console, Routes, Shared, json, json_result};
use crate::freshness::Source;
use crate::pages::topic::{self, Tab};
use crate::poller::PolledState;
use crate::ui::View;
use crate::{document, pages, record_counts};

/// A topic is reported as missing only by a layout that is at most this old, because it may have just been created.
const MISSING_PAUSE: Duration = Duration::from_secs(2);

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/topics", get(topics))
        .route("/topics/{name}/overview", get(overview))
        .route("/topics/{name}/partitions", get(partitions))
        .route("/topics/{name}/config", get(config))
        .route("/api/topics/{name}/config", get(config_document))
        .route("/api/topics/{name}/count", get(count_document))
}

async fn topics(State(console): Shared, view: View) -> Html<String> {
    let (topology, polled) = (console.poller.system.topology(), console.poller.polled());
    pages::topics::topics(&view, topology.as_deref(), &polled, polled.layout())
}

async fn overview(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let Some(found) = find(&console, &name).await else { return not_found(&console, &view, &name) };
    let described = match found {
        // Only declared topics have their configuration polled.
        Ok(topic) if topic.settings().is_empty() && !topic.withheld => {
            let name = name.clone();
            console.query(move |system| system.describe_topic(&name, topic)).await
        }
        found => found,
    };
    let (topology, polled) = (console.poller.system.topology(), console.poller.polled());
    let page = topic::page(&view, topology.as_deref(), &polled, &name, Tab::Overview).with_charts().live();
    page.render(topic::overview(&view, topology.as_deref(), &polled, &name, &described)).into_response()
}

async fn partitions(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    if find(&console, &name).await.is_none() {
        return not_found(&console, &view, &name);
    }
    let (topology, polled) = (console.poller.system.topology(), console.poller.polled());
    let page = topic::page(&view, topology.as_deref(), &polled, &name, Tab::Partitions).live();
    page.render(pages::partitions::partitions(&view, &polled, &name)).into_response()
}

async fn config(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let Some(settings) = settings(&console, &name).await else { return not_found(&console, &view, &name) };
    let (topology, polled) = (console.poller.system.topology(), console.poller.polled());
    let declared = polled.comparison.as_ref().ok().zip(name.parse::<TopicName>().ok());
    let declared = declared.and_then(|(comparison, name)| comparison.desired.topics.get(&name));
    let page = topic::page(&view, topology.as_deref(), &polled, &name, Tab::Configuration).live();
    page.render(pages::config::config(&view, &settings, declared)).into_response()
}

async fn config_document(State(console): Shared, Path(name): Path<String>) -> Response {
    match settings(&console, &name).await {
        Some(settings) => json_result("settings", settings.map(|(_, settings)| settings)),
        None => json(StatusCode::NOT_FOUND, &document::error("the cluster has no topic of this name")),
    }
}

async fn count_document(State(console): Shared, Path(name): Path<String>) -> Response {
    match find(&console, &name).await {
        Some(topic) => json_result("count", topic.map(|_| record_counts::document(&console.poller.polled(), &name))),
        None => json(StatusCode::NOT_FOUND, &document::error("the cluster has no topic of this name")),
    }
}

fn not_found(console: &Console, view: &View, name: &str) -> Response {
    (StatusCode::NOT_FOUND, topic::not_found(view, &console.poller.polled(), name)).into_response()
}

/// A topic with all its settings; `None` if the cluster has no such topic.
async fn settings(console: &Console, name: &str) -> Option<Result<(ObservedTopic, Vec<EffectiveSetting>), String>> {
    let (name, topic) = match find(console, name).await? {
        Ok(topic) if topic.withheld => {
            return Some(Err("this principal lacks the DescribeConfigs ACL on the topic".to_owned()));
        }
        Ok(topic) => (name.to_owned(), topic),
        Err(why) => return Some(Err(why)),
    };
    Some(console.query(move |system| Ok((topic.clone(), system.topic_settings(&name, topic)?))).await)
}

/// A topic as it was last polled, or why that is unknown; `None` if the cluster has no such topic.
async fn find(console: &Console, name: &str) -> Option<Result<ObservedTopic, String>> {
    let poller = &console.poller;
    if poller.polled().layout().is_some_and(|layout| !layout.topics.contains_key(name)) {
        poller.request(Source::Layout, MISSING_PAUSE);
        poller.wait_for(&[Source::Layout], LAYOUT_PAUSE).await;
    }
    polled_topic(&poller.polled(), name)
}

fn polled_topic(polled: &PolledState, name: &str) -> Option<Result<ObservedTopic, String>> {
    let compared = polled.comparison.as_ref().map(|comparison| comparison.observed.topics.get(name));
    match (compared, polled.layout().map(|layout| layout.topics.get(name))) {
        (Ok(None), None | Some(None)) | (Err(_), Some(None)) => None,
        (Ok(Some(_)), Some(None))
            if polled.freshness.of(Source::Layout).age_ms < polled.freshness.of(Source::Comparison).age_ms =>
        {
            None
        }
        (Ok(Some(topic)), _) => Some(Ok(topic.clone())),
        (_, Some(Some(partitions))) => {
            let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
            let replicas = partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or_default();
            let (partitions, replication_factor) = (count(partitions.len()), count(replicas));
            Some(Ok(ObservedTopic { partitions, replication_factor, ..ObservedTopic::default() }))
        }
        (Err(why), None) => Some(Err(why.clone())),
    }
}
