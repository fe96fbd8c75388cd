//! The caveats of the estimates, and the bill of one provider.

use std::collections::BTreeMap;

use maud::{Html as Markup, html};
use topology::cost::load::Assumption;
use topology::cost::{Amount, Brokers, Estimate, Limit, Line, Provider, TopicLoad};

use super::{money, providers};
use crate::cost::{CostReport, PARTS};
use crate::pages::drift::with_code;
use crate::ui::{self, Table, View, units};

/// The maximum number of topics listed for one assumption.
const MAX_TOPICS: usize = 15;

pub(super) fn caveats(CostReport { scenario, load, estimates, .. }: &CostReport) -> Markup {
    let mut assumptions: BTreeMap<Assumption, Vec<&str>> = BTreeMap::new();
    for topic in &load.topics {
        topic.assumptions().for_each(|assumption| assumptions.entry(assumption).or_default().push(&topic.name));
    }
    let is_absent = |provider: &Provider| estimates.iter().all(|estimate| estimate.provider != *provider);
    let absent: Vec<&str> = Provider::ALL.into_iter().filter(is_absent).map(providers::name).collect();
    let list = html! {
        ul .caveats {
            li { "“From” is a lower bound: only a starting price is published, or a line has no price at all." }
            @if !absent.is_empty() { li { "No prices in this region: " (absent.join(", ")) "." } }
            @if scenario.retention_days.is_some() { li { "The retention does not apply to internal topics, nor to topics that are only compacted." } }
            @for estimate in estimates {
                @let unpriced: Vec<&str> = estimate.lines.iter().filter(|line| line.price.is_none()).map(|line| line.what).collect();
                @let unpriced = (!unpriced.is_empty()).then(|| format!("no price for: {}", unpriced.join(", ")));
                @let remarks: Vec<&str> = estimate.remarks.iter().copied().chain(unpriced.as_deref()).collect();
                @if !remarks.is_empty() { li { strong { (providers::name(estimate.provider)) ": " } (remarks.join("; ")) "." } }
            }
            @for (assumption, topics) in &assumptions {
                li {
                    (ui::topic_links(topics.iter().copied().take(MAX_TOPICS)))
                    @if topics.len() > MAX_TOPICS { " and " (units::count(topics.len() - MAX_TOPICS)) " more" }
                    ": " (with_code(assumed(*assumption))) "."
                }
            }
        }
    };
    ui::card("Caveats and assumptions", list)
}

fn assumed(assumption: Assumption) -> &'static str {
    match assumption {
        Assumption::Idle => "no `traffic`; assumed to be idle",
        Assumption::Size => "no `size` in `traffic`; records of 1000 B are assumed",
        Assumption::Year => "unlimited retention; one year of data is assumed",
        Assumption::Keys => "compacted, without `keys` in `traffic`; one week of data is assumed",
        Assumption::Unmeasured => "not measured; the declared `traffic` is used",
    }
}

/// The line items of one provider, and the share of each topic.
pub(super) fn bill<'a>(view: &View, report: &'a CostReport, estimate: &'a Estimate) -> Markup {
    let provider = providers::name(estimate.provider);
    let lines = Table::<&'a Line>::new("Line items", "line")
        .prefix("line-")
        .text("Item", |line| html! { div .capitalized { (line.what) } })
        .text(
            "Category",
            |line| html! { @for (part, name) in PARTS { @if part == line.part { span .nowrap { (name) } } } },
        )
        .text("Quantity", |line| html! { div .prose { (factors(line)) } })
        .text("Price", |line| price(line))
        .number("Per month", |line| html! { (money::dollars(line.amount())) });
    let costs = report.load.topics.iter().zip(estimate.by_topic(&report.load));
    let mut costs: Vec<(&TopicLoad, f64)> = costs.filter(|(topic, cost)| !topic.is_internal || *cost > 0.0).collect();
    costs.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    let topics = Table::<(&'a TopicLoad, f64)>::new("Cost by topic", "topic")
        .prefix("topic-")
        .text("Topic", |row| ui::topic_link(&row.0.name))
        .sorted_by(|row| row.0.name.as_str())
        .text("Owner", |row| html! { (row.0.owner.as_deref().unwrap_or(units::UNKNOWN)) })
        .sorted_by(|row| row.0.owner.as_deref())
        .value("Written MiB/s", |row| Some(row.0.written), money::quantity)
        .value("Groups", |row| Some(row.0.groups), units::count)
        .value("Stored GiB", |row| Some(row.0.stored()), money::quantity)
        .value("Per month", |row| Some(row.1), |cost| money::dollars(Amount { least: cost, most: Some(cost) }));
    let region = html! { span .muted { (estimate.region) @if let Some(brokers) = &estimate.brokers { " · " (sizing(brokers)) } } };
    let scope = html! { span .muted { "Known prices only, without the services' machines" } };
    html! {
        div #bill { (ui::card_with(format!("{provider}: line items"), region, lines.render(view, &estimate.lines))) }
        (ui::card_with(format!("{provider}: by topic"), scope, topics.render(view, costs)))
    }
}

fn factors(line: &Line) -> String {
    let factors = line.factors.iter().map(|factor| format!("{} {}", money::quantity(factor.value), factor.what));
    factors.collect::<Vec<_>>().join(" × ")
}

fn price(line: &Line) -> Markup {
    let Some(price) = &line.price else { return html! { span .warning { "Not published" } } };
    html! {
        div .prose {
            (money::unit_price(Amount { least: price.least, most: price.most })) " per " (line.unit())
            br; small { (price.source) ", " (price.date) }
        }
    }
}

fn sizing(brokers: &Brokers) -> String {
    let limit = match brokers.bottleneck.limit {
        Limit::Zones => "availability zones",
        Limit::Written => "peak writes",
        Limit::Read => "peak reads",
        Limit::Partitions => "partitions",
        Limit::Disk => "disk",
    };
    format!("{} brokers, sized by {limit}", units::count(brokers.count))
}
