//! The topic list, and the tabs of a topic other than its messages.

use axum::extract::{Path, State};
use axum::response::Html;
use axum::routing::get;
use topology::name::TopicName;

use super::{Console, Routes, Shared};
use crate::pages;
use crate::pages::config::Described;
use crate::pages::topic::{self, Tab};
use crate::ui::View;

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/topics", get(topics))
        .route("/topics/{name}/overview", get(overview))
        .route("/topics/{name}/partitions", get(partitions))
        .route("/topics/{name}/config", get(config))
}

async fn topics(State(console): Shared, view: View) -> Html<String> {
    let (topology, layout) = (console.poller.system.topology(), console.layouts.latest().await);
    let layout = layout.as_deref().and_then(|layout| layout.as_ref().ok());
    pages::topics::topics(&view, topology.as_deref(), &console.poller.polled(), layout)
}

async fn overview(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    let (topology, layout) = (console.poller.system.topology(), console.layouts.latest().await);
    let described = described(&console, &name).await;
    let (layout, polled) = (layout.as_deref().and_then(|layout| layout.as_ref().ok()), console.poller.polled());
    let page = topic::page(&view, topology.as_deref(), &polled, &name, Tab::Overview);
    page.with_charts().live().render(topic::overview(&view, topology.as_deref(), &polled, layout, &name, &described))
}

async fn partitions(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    let (topology, layout) = (console.poller.system.topology(), console.layouts.fresh().await);
    let page = topic::page(&view, topology.as_deref(), &console.poller.polled(), &name, Tab::Partitions);
    page.render(pages::partitions::partitions(&view, &layout, &name))
}

async fn config(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    let described = described(&console, &name).await;
    let (topology, polled) = (console.poller.system.topology(), console.poller.polled());
    let declared = polled.comparison.as_ref().ok().zip(name.parse::<TopicName>().ok());
    let declared = declared.and_then(|(comparison, name)| comparison.desired.topics.get(&name));
    let page = topic::page(&view, topology.as_deref(), &polled, &name, Tab::Configuration);
    page.live().render(pages::config::config(&view, &described, declared))
}

/// Returns a topic with its configuration. Only declared topics have it polled, so others need a query.
async fn described(console: &Console, name: &str) -> Described {
    let comparison = console.poller.polled().comparison.clone()?;
    let Some(topic) = comparison.observed.topics.get(name).cloned() else { return Ok(None) };
    let desired = &comparison.desired;
    if desired.external.has_topic(name) || name.parse().is_ok_and(|name: TopicName| desired.topics.contains_key(&name))
    {
        return Ok(Some(topic));
    }
    let name = name.to_owned();
    console.query(move |system| system.describe_topic(&name, topic)).await.map(Some)
}
