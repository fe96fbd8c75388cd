//! The first page: what needs attention, the headline figures, the data flow, throughput and lag.

use axum::response::Html;
use launch::state::Phase;
use launch::supervisor::Kind;
use maud::{Markup, PreEscaped, html};
use provision::observed::Controllers;
use provision::render::ids;
use topology::Topology;

use super::topics::Origin;
use super::{groups, services};
use crate::attention::{Reason, reasons};
use crate::poller::{PolledState, now};
use crate::series::{Key, Metric};
use crate::system::Comparison;
use crate::ui::chart::{self, Chart, MAX_SERIES, Unit};
use crate::ui::{self, Page, Section, Tile, Tone, View, units};

/// The overview omits the diagram and the service table if a system has more topics and services than this.
const MAX_NODES: usize = 60;

/// The maximum number of problems listed per kind. The linked page shows all of them.
const MAX_REASONS: usize = 10;

/// The name of the registry's endpoint in `topology up`. The endpoint list skips it, because the registry has its own
/// line.
const REGISTRY: &str = "schema_registry";

/// Whether the overview includes the diagram of a system.
pub(crate) fn fits_on_overview(topology: &Topology) -> bool {
    topology.topics.len() + topology.services.len() <= MAX_NODES
}

pub(crate) fn overview(
    view: &View,
    topology: Option<&Topology>,
    polled: &PolledState,
    diagram: Option<&str>,
) -> Html<String> {
    let reasons = reasons(polled);
    let badge = match reasons.len() {
        0 => ui::badge(Tone::Good, "No problems"),
        1 => ui::badge(Tone::Bad, "1 problem needs attention"),
        count => ui::badge(Tone::Bad, format!("{} problems need attention", units::count(count))),
    };
    let rates = rates(topology, polled);
    Page::new(view, Section::Overview, "Overview").badge(badge).with_charts().live().render(html! {
        @if !reasons.is_empty() { (ui::notice(Tone::Bad, problems(topology, &reasons))) }
        (tiles(topology, polled, &rates))
        @if let Some(diagram) = diagram {
            (ui::card_with("Data flow", html! { a href="/graph" { "Open full size" } }, PreEscaped(diagram)))
        }
        div .columns { (throughput(&rates).render(view, polled)) (lag(polled).render(view, polled)) }
        @if let Some(topology) = topology.filter(|topology| fits_on_overview(topology)) {
            (ui::card("Services", services::table(view, topology, polled)))
        }
        div .columns { (ui::card("Cluster", cluster(polled))) (chart::event_list(view, polled, None)) }
    })
}

/// Lists the problems, each with a link to the page that explains it. A problem of a service's group links to the
/// service's page.
fn problems(topology: Option<&Topology>, reasons: &[Reason]) -> Markup {
    let href = |reason: &Reason| match (&reason.subject, reason.page) {
        (Some(group), "/groups") => match groups::owner(topology, group) {
            Some(service) => ui::path("/services", service.name.as_str()),
            None => ui::path("/groups", group),
        },
        (Some(name), page) => ui::path(page, name),
        (None, "/topics") => "/drift".to_owned(),
        (None, page) => page.to_owned(),
    };
    html! {
        ul .reasons {
            @for alike in reasons.chunk_by(|one, other| one.page == other.page) {
                @for reason in alike.iter().take(MAX_REASONS) { li { a href=(href(reason)) { (reason.what) } } }
                @if alike.len() > MAX_REASONS {
                    li { a href=(alike[0].page) { "and " (alike.len() - MAX_REASONS) " more of this kind" } }
                }
            }
        }
    }
}

/// The produce rates, highest first, without the internal topics of Kafka and of services.
fn rates<'a>(topology: Option<&Topology>, polled: &'a PolledState) -> Vec<(&'a str, f64)> {
    let Ok(comparison) = &polled.comparison else { return Vec::new() };
    let declared: std::collections::BTreeSet<&str> = topology
        .iter()
        .flat_map(|topology| topology.topics().map(|(_, topic)| topic))
        .map(|topic| topic.name.as_str())
        .collect();
    let is_listed = |name: &str| Origin::of(comparison, name, |name| declared.contains(name)) < Origin::Service;
    let (names, now_ms) = (comparison.observed.topics.keys().map(String::as_str), now());
    let rates = names.filter_map(|name| Some((name, polled.throughput.rate(name, now_ms)?)));
    let mut rates: Vec<(&str, f64)> = rates.filter(|(name, _)| is_listed(name)).collect();
    rates.sort_by(|one, other| other.1.total_cmp(&one.1));
    rates
}

fn tiles(topology: Option<&Topology>, polled: &PolledState, rates: &[(&str, f64)]) -> Markup {
    let comparison = polled.comparison.as_deref().ok();
    let alarm = |tile: Tile, tone, is_raised: bool| if is_raised { tile.tone(tone) } else { tile };
    let (known, up) = (
        polled.liveness.brokers.len(),
        polled.liveness.brokers.iter().filter(|broker| broker.problem.is_none()).count(),
    );
    let brokers = if known > 0 {
        Some(format!("{up} / {known}"))
    } else {
        comparison.map(|found| units::count(found.observed.brokers))
    };
    let under_replicated = comparison.map(|found| found.observed.under_replicated);
    let rate = (!rates.is_empty()).then(|| units::rate(rates.iter().map(|(_, rate)| rate).sum()));
    let mut tiles = vec![
        alarm(Tile::optional("Brokers", brokers), Tone::Bad, up < known).link("/brokers"),
        alarm(
            Tile::optional("Under-replicated", under_replicated.map(units::count)),
            Tone::Warning,
            under_replicated > Some(0),
        )
        .link("/brokers"),
        Tile::optional("Records in", rate).link("/topics?sort=-records-in"),
        total_lag(polled).link("/groups?sort=-lag"),
    ];
    if topology.is_some() {
        let changes = comparison.map(|found| found.plan.steps.len());
        let drift = changes.map(|count| if count == 0 { "None".to_owned() } else { units::plural(count, "change") });
        let dead_letters = Tile::optional("Dead letters", polled.dead_letters.map(units::count));
        let dead_letters = if polled.has_more_dead_letters { dead_letters.detail("or more") } else { dead_letters };
        tiles.push(alarm(dead_letters, Tone::Bad, polled.dead_letters > Some(0)).link("/dead-letters"));
        let drift = alarm(Tile::optional("Drift", drift), Tone::Warning, changes > Some(0)).link("/drift");
        let is_partial = comparison.is_some_and(|found| found.registry_problem.is_some());
        tiles.push(if is_partial { drift.detail("without schemas") } else { drift });
    }
    ui::tiles(tiles)
}

fn total_lag(polled: &PolledState) -> Tile {
    let Ok(groups) = &polled.sample.groups else { return Tile::optional("Total lag", None) };
    let tile = Tile::new("Total lag", units::count(groups.iter().filter_map(|group| group.lag).sum::<u64>()));
    let is_partial =
        groups.iter().any(|group| group.problem.is_some() || group.partitions.iter().any(|found| found.end.is_none()));
    if is_partial { tile.detail("or more: some is unknown") } else { tile }
}

/// Charts the busiest topics, sorted by name so that each keeps its colour.
fn throughput(rates: &[(&str, f64)]) -> Chart<'static> {
    let mut names: Vec<&str> = rates.iter().take(MAX_SERIES).map(|(name, _)| *name).collect();
    names.sort_unstable();
    let title = if rates.len() > MAX_SERIES { "Throughput of the busiest topics" } else { "Throughput" };
    let chart =
        Chart::new(title, Unit::PerSecond).when_empty("The console has seen no new records in this time range.");
    names.into_iter().fold(chart, |chart, name| chart.series(name, Key::new(Metric::RecordsIn, name)))
}

/// Charts the groups with the highest lag, sorted by name.
fn lag(polled: &PolledState) -> Chart<'static> {
    let mut groups: Vec<_> = polled.sample.groups.iter().flatten().collect();
    let title = if groups.len() > MAX_SERIES { "Consumer lag of the groups furthest behind" } else { "Consumer lag" };
    groups.sort_by_key(|group| std::cmp::Reverse(group.lag));
    groups.truncate(MAX_SERIES);
    groups.sort_by_key(|group| &group.group);
    let names = groups.into_iter().map(|group| group.group.as_str());
    names.fold(Chart::new(title, Unit::Count), |chart, name| chart.series(name, Key::new(Metric::Lag, name)))
}

fn cluster(polled: &PolledState) -> Markup {
    let endpoints = polled.sample.processes.iter().flat_map(|status| &status.endpoints);
    html! {
        dl .facts {
            @if let Ok(comparison) = &polled.comparison {
                dt { "Controller" } dd { (controller(comparison.controllers.as_ref())) }
                (zookeeper(polled))
                (registry(comparison))
                dt { "Topics" } dd { (units::count(comparison.observed.topics.len())) }
            }
            dt { "Consumer groups" }
            dd { @match &polled.sample.groups { Ok(groups) => (units::count(groups.len())), Err(_) => (units::UNKNOWN) } }
            @for (name, endpoint) in endpoints.filter(|(name, _)| *name != REGISTRY) {
                dt .capitalized { (name.replace('_', " ")) } dd { (endpoint) }
            }
        }
    }
}

fn controller(controllers: Option<&Controllers>) -> String {
    match controllers {
        None => "not reported by the cluster".to_owned(),
        Some(Controllers { leader, voters }) if voters.is_empty() => format!("broker {leader}"),
        Some(Controllers { leader, voters }) => format!("node {leader}, in a quorum of {}", ids(voters)),
    }
}

/// The registry, if the manifest has schemas.
fn registry(comparison: &Comparison) -> Markup {
    html! {
        @if let Some(registry) = &comparison.observed.registry {
            dt { "Schema registry" } dd { (registry.url) }
        } @else if comparison.registry_problem.is_some() {
            dt { "Schema registry" } dd { span .bad { "not responding" } }
        }
    }
}

/// The ZooKeeper nodes, if `topology up` runs any.
fn zookeeper(polled: &PolledState) -> Markup {
    let all = polled.sample.processes.iter().flat_map(|status| &status.processes);
    let nodes: Vec<_> = all.filter(|process| process.record.kind == Kind::Coordination).collect();
    let ready = nodes.iter().filter(|process| process.record.phase == Phase::Ready).count();
    html! {
        @if !nodes.is_empty() {
            dt { "ZooKeeper" } dd { span .bad[ready < nodes.len()] { (ready) " of " (nodes.len()) " nodes are ready" } }
        }
    }
}
