//! Formats estimates as text.

use std::collections::BTreeMap;

use topology::cost::load::Assumption;
use topology::cost::price::ITEMS;
use topology::cost::{Amount, Bottleneck, Change, Estimate, Limit, Line, Load, Part, Prices};
use topology::internal::ir::Topology;

use super::{Baseline, CostReport, Estimator};
use crate::humanize::grouped;
use crate::plural::counted;
use crate::table::Table;

/// The maximum number of topics that are listed individually.
const MAX_SHOWN: usize = 15;

pub(super) fn report(topology: &Topology, estimator: &Estimator, report: &CostReport, explain: bool) -> String {
    let CostReport { estimates, baseline } = report;
    let load = &estimator.load;
    let mut text = format!("{}\n\n{}", heading(topology, load), overview(estimates));
    text += &remarks(estimates, load);
    if explain {
        text += &estimates.iter().map(formulas).collect::<String>();
    }
    text += &topics(load, reference(estimates));
    text += &changes(estimator, estimates);
    text + &baseline.as_ref().map_or_default(|baseline| since(baseline, estimates))
}

fn heading(topology: &Topology, load: &Load) -> String {
    let [written, read, stored, partitions] =
        [load.written(), load.read(), load.stored(), load.partitions()].map(number);
    format!(
        "{}: {written} MiB/s written and {read} read on average, {stored} GiB stored before replication, {}",
        topology.name,
        counted(partitions, "partition"),
    )
}

fn overview(estimates: &[Estimate]) -> String {
    let header = [
        "PROVIDER",
        "RUNS ON",
        "COMPUTE",
        "STORAGE",
        "LOAD BALANCER",
        "NETWORK",
        "PER MONTH",
        "SIZED BY",
        "PRICES AS OF",
    ];
    let mut table = Table::new(&header);
    for estimate in estimates {
        let part = |part| dollars(estimate.part(part));
        table.row(vec![
            estimate.provider.as_str().to_owned(),
            estimate.runs_on.clone(),
            part(Part::Compute),
            part(Part::Storage),
            part(Part::LoadBalancer),
            part(Part::Network),
            dollars(estimate.total()),
            estimate.brokers.map_or_else(|| "-".to_owned(), |brokers| limit(brokers.bottleneck.limit).to_owned()),
            estimate.oldest_price().unwrap_or("-").to_owned(),
        ]);
    }
    table.to_string()
}

/// The name of the resource that determines the number of brokers.
pub(super) fn limit(limit: Limit) -> &'static str {
    match limit {
        Limit::Zones => "zones",
        Limit::Written => "writes",
        Limit::Read => "reads",
        Limit::Partitions => "partitions",
        Limit::Disk => "disk",
    }
}

fn remarks(estimates: &[Estimate], load: &Load) -> String {
    let mut lines: Vec<String> = Vec::new();
    for estimate in estimates {
        lines.extend(estimate.remarks.iter().map(|remark| format!("{}: {remark}", estimate.provider.as_str())));
    }
    for (assumption, names) in assumptions(load) {
        let what = match assumption {
            Assumption::Idle => "no `traffic`; assumed to be idle",
            Assumption::Year => "unlimited retention; one year of data is assumed",
            Assumption::Keys => "compacted, without `keys` in `traffic`; one week of data is assumed",
            Assumption::Unmeasured => {
                "not measured, because it is missing or only partly visible on the cluster; the declared `traffic` \
                 is used"
            }
            Assumption::Size => "no `size` in `traffic`; records of 1000 B are assumed",
        };
        lines.push(format!("{}: {what}", names.join(", ")));
    }
    if lines.is_empty() { String::new() } else { format!("\n{}\n", lines.join("\n")) }
}

fn assumptions(load: &Load) -> BTreeMap<Assumption, Vec<&str>> {
    let mut found: BTreeMap<Assumption, Vec<&str>> = BTreeMap::new();
    for topic in &load.topics {
        for assumption in topic.assumptions() {
            found.entry(assumption).or_default().push(&topic.name);
        }
    }
    for names in found.values_mut().filter(|names| names.len() > MAX_SHOWN) {
        names.truncate(MAX_SHOWN);
        names.push("...");
    }
    found
}

fn formulas(estimate: &Estimate) -> String {
    let mut text = format!("\n{} in {}\n", estimate.provider.as_str(), estimate.region);
    if let Some(brokers) = &estimate.brokers {
        text += &format!("  {}\n", sizing_reason(brokers.count, &brokers.bottleneck));
    }
    for line in &estimate.lines {
        text += &format!("  {}: {}\n", line.what, formula(line));
    }
    text + &format!("  total {}\n", dollars(estimate.total()))
}

fn sizing_reason(count: u32, bottleneck: &Bottleneck) -> String {
    let Bottleneck { limit, demand, capacity } = bottleneck;
    let (demand, capacity) = (number(*demand), number(*capacity));
    match limit {
        Limit::Zones => format!("{count} brokers: one in each of three zones is enough"),
        Limit::Written => format!("{count} brokers: {demand} MiB/s written at the peak, {capacity} for each broker"),
        Limit::Read => format!("{count} brokers: {demand} MiB/s read at the peak, {capacity} for each broker"),
        Limit::Partitions => format!("{count} brokers: {demand} partitions with replicas, {capacity} for each broker"),
        Limit::Disk => format!("{count} brokers: {demand} GiB of disk, {capacity} for each broker"),
    }
}

fn formula(line: &Line) -> String {
    let factors: Vec<String> =
        line.factors.iter().map(|factor| format!("{} {}", number(factor.value), factor.what)).collect();
    let factors = factors.join(" × ");
    let Some(price) = &line.price else {
        return format!("{factors} × no published price (`{}`)", line.item);
    };
    let unit = Amount { least: price.least, most: price.most };
    // If the price range starts at 0, so does the amount.
    let amount = if price.least <= 0.0 { exact(line.amount()) } else { dollars(line.amount()) };
    let source = &price.source;
    format!("{factors} × {} per {} = {amount} ({source}, {})", exact(unit), line.unit(), price.date)
}

/// The estimate that the costs per topic are shown for: the cheapest one whose prices are all known.
fn reference(estimates: &[Estimate]) -> &Estimate {
    let known = estimates.iter().filter(|estimate| estimate.total().most.is_some());
    let cheapest = known.min_by(|one, other| one.total().least.total_cmp(&other.total().least));
    cheapest.unwrap_or(&estimates[0])
}

fn topics(load: &Load, estimate: &Estimate) -> String {
    let costs = load.topics.iter().zip(estimate.by_topic(load));
    // Retry and dead-letter topics are numerous and almost free.
    let mut costs: Vec<_> = costs.filter(|(topic, cost)| !topic.is_internal || *cost > 0.0).collect();
    costs.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    let title = format!("{} PER MONTH", estimate.provider.as_str());
    let mut table = Table::new(&["TOPIC", "OWNER", "MiB/s", "GROUPS", "GiB", &title]);
    for (topic, cost) in costs.iter().take(MAX_SHOWN) {
        table.row(vec![
            topic.name.clone(),
            topic.owner.clone().unwrap_or_else(|| "-".to_owned()),
            number(topic.written),
            topic.groups.to_string(),
            number(topic.stored()),
            dollars(known(*cost)),
        ]);
    }
    if costs.len() > MAX_SHOWN {
        let rest: f64 = costs.iter().skip(MAX_SHOWN).map(|(_, cost)| cost).sum();
        let dash = || "-".to_owned();
        table.row(vec![
            format!("{} others", costs.len() - MAX_SHOWN),
            dash(),
            dash(),
            dash(),
            dash(),
            dollars(known(rest)),
        ]);
    }
    let owner = |(owner, cost): (Option<&str>, f64)| format!("{} {}", owner.unwrap_or("unowned"), dollars(known(cost)));
    let owners: Vec<String> = estimate.by_owner(load).into_iter().map(owner).collect();
    format!("\n{table}by owner: {}\n", owners.join(", "))
}

/// The effect of single changes on the cost.
fn changes(estimator: &Estimator, estimates: &[Estimate]) -> String {
    let header = ["WHAT IF", "+1 DAY RETENTION", "ONE MORE GROUP", "2 REPLICAS", "READS ACROSS ZONES"];
    let mut table = Table::new(&header);
    let loads = Change::ALL.map(|change| change.apply(&estimator.load));
    for now in estimates {
        let changed = loads.iter().filter_map(|load| estimator.of(now.provider, load));
        let cells = changed.map(|then| difference(now, &then));
        table.row([now.provider.as_str().to_owned()].into_iter().chain(cells).collect());
    }
    format!("\n{table}")
}

/// Compares the costs with those of the manifest at another revision.
fn since(baseline: &Baseline, estimates: &[Estimate]) -> String {
    let mut table = Table::new(&["PROVIDER", &baseline.revision, "NOW", "DIFFERENCE"]);
    for (now, then) in estimates.iter().zip(&baseline.estimates) {
        let provider = now.provider.as_str().to_owned();
        table.row(vec![provider, dollars(then.total()), dollars(now.total()), difference(then, now)]);
    }
    format!("\n{table}")
}

fn difference(from: &Estimate, to: &Estimate) -> String {
    match from.difference(to) {
        None => "no price".to_owned(),
        Some(less) if less <= -0.5 => format!("-${}", grouped(-less)),
        Some(more) if more >= 0.5 => format!("+${}", grouped(more)),
        Some(_) => "-".to_owned(),
    }
}

/// Lists all prices, as a basis for a custom price file.
pub(super) fn prices(prices: &Prices) -> String {
    let mut table = Table::new(&["REGION", "ITEM", "PRICE", "PER", "DATE", "SOURCE"]);
    for (region, item, price) in prices.iter() {
        let unit = ITEMS.iter().find(|(known, _)| *known == item).map_or("", |(_, unit)| unit);
        let amount = Amount { least: price.least, most: price.most };
        let cells = [region, item, &exact(amount), unit, &price.date, &price.source];
        table.row(cells.map(str::to_owned).into());
    }
    for (item, unit) in ITEMS.iter().filter(|(item, _)| prices.iter().all(|(_, known, _)| known != *item)) {
        table.row(["-", item, "not published", unit, "-", "-"].map(str::to_owned).into());
    }
    table.to_string()
}

fn known(dollars: f64) -> Amount {
    Amount { least: dollars, most: Some(dollars) }
}

/// Formats an amount in whole dollars, because an estimate is not precise to the cent.
fn dollars(amount: Amount) -> String {
    let least = grouped(amount.least);
    match amount.most {
        Some(most) if most <= 0.0 => "-".to_owned(),
        Some(most) if most < 0.5 => "under $1".to_owned(),
        Some(most) if grouped(most) == least => format!("${least}"),
        Some(most) => format!("${least} to {}", grouped(most)),
        None if amount.least <= 0.0 => "no price".to_owned(),
        None => format!("from ${least}"),
    }
}

/// Formats a price without rounding it.
fn exact(price: Amount) -> String {
    match price.most {
        Some(_) if price.is_exact() => format!("${}", price.least),
        Some(most) => format!("${} to {most}", price.least),
        None => format!("from ${}", price.least),
    }
}

/// A number with a readable precision.
fn number(value: f64) -> String {
    match value {
        whole if whole.fract() == 0.0 || whole >= 100.0 => grouped(whole),
        some if some >= 1.0 => format!("{some:.1}"),
        few if few >= 0.01 => format!("{few:.2}"),
        _ => format!("{value:.4}"),
    }
}
