//! Compares the providers, as stacked bars and as a table.

use maud::{Html as Markup, html};
use topology::cost::{Estimate, Provider};

use super::money;
use crate::cost::{CostReport, PARTS};
use crate::ui::{self, Table, Tone, View, units};

pub(super) fn name(provider: Provider) -> &'static str {
    match provider {
        Provider::AwsMsk => "Amazon MSK",
        Provider::AwsMskExpress => "Amazon MSK Express",
        Provider::AwsMskServerless => "Amazon MSK Serverless",
        Provider::AwsSelfManaged => "Self-managed on AWS",
        Provider::Confluent => "Confluent Cloud",
        Provider::Aiven => "Aiven",
        Provider::Google => "Google Cloud",
        Provider::WarpStream => "WarpStream",
    }
}

pub(super) fn comparison(view: &View, report: &CostReport) -> Markup {
    // An incomplete estimate is listed last, because its lower bound can make it look cheapest.
    let mut estimates: Vec<&Estimate> = report.estimates.iter().collect();
    estimates.sort_by(|one, other| {
        let (one, other) = (one.total(), other.total());
        one.most.is_none().cmp(&other.most.is_none()).then(one.least.total_cmp(&other.least))
    });
    let totals = estimates.iter().map(|estimate| estimate.total());
    let longest = totals.map(|total| total.most.unwrap_or(total.least)).fold(1.0, f64::max);
    let legend = html! {
        ul .legend { @for (index, (_, name)) in PARTS.iter().enumerate() { li class={ "series-" (index) } { (name) } } }
    };
    let body = html! {
        dl .cost-bars {
            @for estimate in &estimates {
                dt { (name(estimate.provider)) }
                dd {
                    (bar(estimate, longest))
                    span .total {
                        @if estimate.total().most.is_none() { (ui::badge(Tone::Warning, "Incomplete")) " " }
                        strong { (money::dollars(estimate.total())) }
                    }
                }
            }
        }
        (table(view, report, &estimates))
    };
    ui::card_with("Per month, by provider", legend, body)
}

/// A stacked bar: the lower bound of each category, then a grey segment up to the upper bound of the total.
fn bar(estimate: &Estimate, longest: f64) -> Markup {
    let percent = |dollars: f64| format!("{:.2}%", dollars / longest * 100.0);
    let start = |index: usize| PARTS[..index].iter().map(|(part, _)| estimate.part(*part).least).sum::<f64>().abs();
    let total = estimate.total();
    html! {
        svg aria-hidden="true" {
            @for (index, (part, name)) in PARTS.into_iter().enumerate() {
                @let amount = estimate.part(part);
                rect class={ "series-" (index) } x=(percent(start(index))) width=(percent(amount.least)) height="100%" {
                    title { (name) ": " (money::dollars(amount)) }
                }
            }
            @if let Some(most) = total.most.filter(|_| !total.is_exact()) {
                rect .range x=(percent(total.least)) width=(percent(most - total.least)) height="100%" {
                    title { "Price range: " (money::dollars(total)) }
                }
            }
        }
    }
}

fn table<'a>(view: &View, report: &CostReport, estimates: &[&'a Estimate]) -> Markup {
    let link = |estimate: &Estimate| format!("{}#bill", view.with(&[("provider", estimate.provider.as_str())]));
    let mut table = Table::<&'a Estimate>::new("Cost by provider", "provider")
        .text("Provider", |estimate| html! { a href=(link(estimate)) { (name(estimate.provider)) } })
        .text("Runs on", |estimate| html! { span .nowrap { (estimate.runs_on) } });
    for (part, name) in PARTS {
        table = table
            .number(name, move |estimate| html! { (money::dollars(estimate.part(part))) })
            .sorted_by(move |estimate| estimate.part(part).least);
    }
    table = table
        .number("Per month", |estimate| html! { strong { (money::dollars(estimate.total())) } })
        .sorted_by(|estimate| estimate.total().least);
    if let Some(baseline) = &report.baseline {
        table = table.number("vs. manifest", move |estimate| {
            let before = baseline.iter().find(|before| before.provider == estimate.provider);
            html! { (money::difference(before.and_then(|before| before.difference(estimate)))) }
        });
    }
    table
        .number("Prices as of", |estimate| html! { (estimate.oldest_price().unwrap_or(units::UNKNOWN)) })
        .render(view, estimates.iter().copied())
}
