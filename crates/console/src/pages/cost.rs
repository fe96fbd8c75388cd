//! The cost page: providers side by side, for the manifest's load or a variation of it.
//!
//! * `providers`: the comparison, as stacked bars and a table.
//! * `details`: the caveats, and the bill of one provider.
//! * `money`: amounts, written as `topology cost` writes them.

mod providers;
mod details;
mod money;

use axum::response::Html;
use maud::{Html as Markup, html};
use topology::cost::{Estimate, Prices};
use topology::internal::ir::Topology;

use super::drift::with_code;
use crate::cost::{CostReport, ScenarioForm};
use crate::ui::{self, Page, Section, Tile, Tone, View, units};

pub(crate) fn cost(view: &View, topology: Option<&Topology>, form: &ScenarioForm, prices: &Prices) -> Html<String> {
    let page = Page::new(view, Section::Cost, "Cost");
    let example = html! { code { "traffic: { rate: 100/s, size: 300B }" } };
    let Some(topology) = topology else {
        let hint = html! { "Start the console with " code { "--manifest" } ", and give each topic its " (example) "." };
        return page.render(ui::empty("The estimate needs a manifest.", hint));
    };
    let content = match form.parse(prices).map(|scenario| scenario.estimate(topology, prices)) {
        Ok(Some(report)) => estimates(view, &report),
        Ok(None) => {
            let hint = html! { "Add " (example) " to the topics of the manifest." };
            return page.render(ui::empty("No topic declares its traffic, so the cost cannot be estimated.", hint));
        }
        Err(why) => ui::notice(Tone::Bad, html! { strong { "Nothing was estimated: " } (with_code(&why)) "." }),
    };
    page.description("US dollars per month at list prices, from the traffic that the manifest declares. Discounts, taxes and support are excluded.")
        .render(html! { (controls(view, form, prices)) (content) })
}

fn controls(view: &View, form: &ScenarioForm, prices: &Prices) -> Markup {
    let field = |label: &str, name: &str, value: &str, placeholder: &str| {
        html! { label { (label) input type="number" name=(name) value=(value) placeholder=(placeholder) min="0" step="any"; } }
    };
    html! {
        form .card .scenario action="/cost" data-instant {
            (field("Traffic (× the manifest)", "traffic", &form.traffic, "1"))
            (field("Retention (days)", "retention", &form.retention, "as declared"))
            (field("Internet egress (GB)", "internet", &form.internet, "0"))
            label {
                "Region"
                select name="region" {
                    option value="" { "Default" }
                    @for region in prices.regions() { option selected[region == form.region] { (region) } }
                }
            }
            button .primary .without-script { "Estimate" }
            a .button href="/cost" { "Reset" }
            (view.hidden_inputs(&["traffic", "retention", "internet", "region"]))
        }
    }
}

fn estimates(view: &View, report: &CostReport) -> Markup {
    let CostReport { load, estimates, .. } = report;
    let cheapest = estimates.iter().filter(|estimate| estimate.total().most.is_some());
    let cheapest = cheapest.min_by(|one, other| one.total().least.total_cmp(&other.total().least));
    let selected = estimates.iter().find(|estimate| estimate.provider.as_str() == view.get("provider"));
    let selected: Option<&Estimate> = selected.or(cheapest).or(estimates.first());
    let throughput = |label: &str, average: f64, peak: f64| {
        Tile::new(label, format!("{} MiB/s", money::quantity(average)))
            .detail(format!("{} at the peak", money::quantity(peak)))
    };
    html! {
        (ui::tiles([
            Tile::optional("Lowest full estimate", cheapest.map(|estimate| money::dollars(estimate.total())))
                .detail(cheapest.map_or("", |estimate| providers::name(estimate.provider))),
            throughput("Written", load.written(), load.written_at_peak()),
            throughput("Read", load.read(), load.read_at_peak()),
            Tile::new("Stored", format!("{} GiB", money::quantity(load.stored())))
                .detail(format!("{} with replicas", money::quantity(load.replicated()))),
            Tile::new("Partitions", units::number(load.partitions())),
        ]))
        (providers::comparison(view, report))
        (details::caveats(report))
        @if let Some(estimate) = selected { (details::bill(view, report, estimate)) }
    }
}
