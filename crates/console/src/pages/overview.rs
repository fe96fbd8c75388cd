//! The first page: what needs attention, the headline figures, the data flow, throughput and lag.

use axum::response::Html;
use launch::state::Phase;
use launch::supervisor::Kind;
use maud::{Html as Markup, html};
use provision::GroupStatus;
use provision::lag::Quantity;
use provision::observed::Controllers;
use provision::render::ids;
use topology::internal::ir::Topology;

use super::topics::Origin;
use super::{brokers, connectors, muting, problems, services};
use crate::attention::reasons;
use crate::clock::now;
use crate::freshness::Source;
use crate::internal::system::Comparison;
use crate::poller::PolledState;
use crate::series::{Key, Metric};
use crate::throughput::Rate;
use crate::ui::chart::{self, Chart, MAX_SERIES, Unit};
use crate::ui::{self, Page, Section, Tile, Tone, View, units};

/// The overview omits the diagram and the service table if a system has more topics and services than this.
const MAX_NODES: usize = 60;

/// The name of the registry's endpoint in `topology up`. The endpoint list skips it, because the registry has its own
/// line.
const REGISTRY: &str = "schema_registry";

/// Whether the overview includes the diagram of a system.
pub(crate) fn fits_on_overview(topology: &Topology) -> bool {
    topology.topics.len() + topology.services.len() + topology.existing_connectors().count() <= MAX_NODES
}

pub(crate) fn overview(
    view: &View,
    topology: Option<&Topology>,
    polled: &PolledState,
    diagram: Option<&str>,
) -> Html<String> {
    let reasons = reasons(polled);
    let rates = rates(topology, polled);
    Page::new(view, Section::Overview, "Overview").badge(problems::badge(&reasons)).with_charts().live().render(html! {
        (problems::list(view, polled, &reasons))
        (muting::list(view, polled))
        (tiles(topology, polled, &rates))
        @if let Some(diagram) = diagram {
            (ui::card_with("Data flow", html! { a href="/graph" { "Open full size" } }, Markup::from_already_escaped(diagram.to_owned())))
        }
        div .columns { (throughput(&rates).render(view, polled)) (lag(polled).render(view, polled)) }
        @if let Some(topology) = topology.filter(|topology| fits_on_overview(topology)) {
            (ui::card("Services", services::table(view, topology, polled)))
            @if polled.has_connectors() { (ui::card("Connectors", connectors::declared(view, topology, polled))) }
        }
        div .columns { (ui::card("Cluster", cluster(polled))) (chart::event_list(view, polled, None)) }
    })
}

/// The produce rates, highest first, without the internal topics of Kafka and of services.
fn rates<'a>(topology: Option<&Topology>, polled: &'a PolledState) -> Vec<(&'a str, Rate)> {
    let Ok(comparison) = &polled.comparison else { return Vec::new() };
    let declared: std::collections::BTreeSet<&str> = topology
        .iter()
        .flat_map(|topology| topology.topics().map(|(_, topic)| topic))
        .map(|topic| topic.name.as_str())
        .collect();
    let is_listed = |name: &str| Origin::of(comparison, name, |name| declared.contains(name)) < Origin::Service;
    let (names, now_ms) = (comparison.observed.topics.keys().map(String::as_str), now());
    let rates = names.filter_map(|name| Some((name, polled.throughput.rate(name, now_ms)?)));
    let mut rates: Vec<(&str, Rate)> = rates.filter(|(name, _)| is_listed(name)).collect();
    rates.sort_by(|one, other| other.1.per_second.total_cmp(&one.1.per_second));
    rates
}

fn tiles(topology: Option<&Topology>, polled: &PolledState, rates: &[(&str, Rate)]) -> Markup {
    let comparison = polled.comparison.as_deref().ok();
    let alarm = |tile: Tile, tone, is_raised: bool| if is_raised { tile.tone(tone) } else { tile };
    let measured = |tile: Tile, source| tile.measured(polled.freshness.of(source));
    let replication = polled.replication();
    let under_replicated = replication.map(|counts| counts.under_replicated);
    let replicas = Tile::optional("Under-replicated", under_replicated.map(units::count));
    let replicas = match replication.map_or(0, |counts| counts.offline) {
        0 => alarm(replicas, Tone::Warning, under_replicated > Some(0)),
        offline => replicas.tone(Tone::Bad).detail(format!("{} offline", units::count(offline))),
    };
    // A topic has no rate while one of its leaders is missing or silent, although its other partitions receive records.
    let is_partial = replication.is_some_and(|counts| counts.offline > 0)
        || polled.report.topics.values().any(|topic| topic.appended.is_none());
    let omitted = Rate::of(Quantity::UNKNOWN, 1).filter(|_| is_partial);
    let rate = rates.iter().map(|(_, rate)| *rate).reduce(Rate::plus);
    let rate = rate.map(|rate| omitted.into_iter().fold(rate, Rate::plus).to_string());
    let mut tiles = vec![
        measured(brokers::count_tile(polled), Source::Liveness).link("/brokers"),
        measured(replicas, Source::Layout).link("/brokers"),
        measured(Tile::optional("Records in", rate), Source::Groups).link("/topics?sort=-records-in"),
        measured(total_lag(polled), Source::Groups).link("/groups?sort=-lag"),
    ];
    if topology.is_some() {
        let waiting = polled.dead_letters.as_ref().ok().copied();
        let dead_letters =
            alarm(Tile::optional("Dead letters", waiting.map(units::count)), Tone::Bad, waiting > Some(0));
        let dead_letters = if polled.has_more_dead_letters { dead_letters.detail("or more") } else { dead_letters };
        tiles.push(measured(dead_letters, Source::DeadLetters).link("/dead-letters"));
        let changes = comparison.map(|found| found.plan.steps.len());
        let drift = changes.map(|count| if count == 0 { "None".to_owned() } else { units::plural(count, "change") });
        let drift = alarm(Tile::optional("Drift", drift), Tone::Warning, changes > Some(0)).link("/drift");
        let is_partial = comparison.is_some_and(|found| found.registry_problem.is_some());
        tiles.push(measured(if is_partial { drift.detail("without schemas") } else { drift }, Source::Comparison));
    }
    ui::tiles(tiles)
}

fn total_lag(polled: &PolledState) -> Tile {
    let Ok(groups) = &polled.sample.groups else { return Tile::optional("Total lag", None) };
    let lag = |group: &GroupStatus| {
        let is_unknown = group.problem.is_some()
            || group.partitions.iter().any(|found| found.committed.is_some() || found.end.is_none());
        polled.lag(&group.group).or(is_unknown.then_some(Quantity::UNKNOWN))
    };
    let unlisted = polled.report.listing_problem.as_ref().map(|_| Quantity::UNKNOWN);
    let tile = Tile::optional(
        "Total lag",
        groups.iter().filter_map(lag).chain(unlisted).sum::<Quantity>().known().map(units::measured),
    );
    match groups.iter().filter(|group| polled.is_muted(group)).filter_map(lag).sum::<Quantity>() {
        muted if muted.value > 0 => tile.detail(format!("{} in muted groups", units::measured(muted))),
        _ => tile,
    }
}

/// Charts the busiest topics, sorted by name so that each keeps its colour.
fn throughput(rates: &[(&str, Rate)]) -> Chart<'static> {
    let mut names: Vec<&str> = rates.iter().take(MAX_SERIES).map(|(name, _)| *name).collect();
    names.sort_unstable();
    let title = if rates.len() > MAX_SERIES { "Throughput of the busiest topics" } else { "Throughput" };
    let chart =
        Chart::new(title, Unit::PerSecond).when_empty("The console has seen no new records in this time range.");
    names.into_iter().fold(chart, |chart, name| chart.series(name, Key::new(Metric::RecordsIn, name)))
}

/// Charts the groups with the highest lag that are not muted, sorted by name.
fn lag(polled: &PolledState) -> Chart<'static> {
    let mut groups: Vec<_> = polled.sample.groups.iter().flatten().filter(|group| !polled.is_muted(group)).collect();
    let title = if groups.len() > MAX_SERIES { "Consumer lag of the groups furthest behind" } else { "Consumer lag" };
    groups.sort_by_key(|group| std::cmp::Reverse(group.lag));
    groups.truncate(MAX_SERIES);
    groups.sort_by_key(|group| &group.group);
    let names = groups.into_iter().map(|group| group.group.as_str());
    names.fold(Chart::new(title, Unit::Count), |chart, name| chart.series(ui::name(name), Key::new(Metric::Lag, name)))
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

/// The registry, if it is polled.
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
