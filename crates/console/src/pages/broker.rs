//! One broker: its state, its share of the partitions, its log directories and its configuration.

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::observed::EffectiveSetting;

use super::brokers::{self, Row};
use super::config;
use crate::poller::PolledState;
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

pub(crate) fn broker(
    view: &View,
    polled: &PolledState,
    id: i32,
    settings: &Result<Vec<EffectiveSetting>, String>,
) -> Html<String> {
    let rows = brokers::rows(polled);
    let row = rows.iter().find(|row| row.liveness.id == id);
    let page = Page::new(view, Section::Brokers, format!("Broker {id}"));
    page.badge(html! { @if let Some(row) = row { (row.status()) } }).render(html! {
        @if let Some(row) = row { (brokers::failure(row.liveness)) }
        @match (&*polled.layout, row) {
            (Err(why), _) => (ui::unavailable("Replicas", why)),
            (_, Some(row)) => (summary(row)),
            _ => {},
        }
        @match settings {
            Err(why) => (ui::unavailable("Configuration", why)),
            Ok(settings) => (ui::card("Configuration", table(view, settings))),
        }
    })
}

pub(crate) fn not_found(view: &View, id: &str) -> Html<String> {
    let hint = html! { "The " a href="/brokers" { "list of brokers" } " has the ids of those that are live or have replicas." };
    Page::new(view, Section::Brokers, "Broker not found")
        .render(ui::empty(&format!("The cluster has no broker {id}."), hint))
}

fn summary(row: &Row<'_>) -> Markup {
    let out_of_sync = Tile::new("Out of ISR", units::count(row.out_of_sync));
    html! {
        (ui::tiles([
            Tile::new("Leaders", units::count(row.leaders)),
            Tile::new("Replicas", units::count(row.replicas)),
            out_of_sync.tone(if row.out_of_sync > 0 { Tone::Warning } else { Tone::Neutral }),
            Tile::optional("Version", row.broker.and_then(|broker| broker.release.clone())),
            Tile::optional("Rack", row.broker.and_then(|broker| broker.rack.clone())),
        ]))
        @if let Some(broker) = row.broker {
            div .card {
                dl .facts {
                    dt { "Address" } dd { (row.liveness.address) }
                    dt { "Log directories" } dd { (brokers::log_directories(broker)) }
                }
            }
        }
    }
}

/// The settings, with those that differ from Kafka's defaults first.
fn table(view: &View, settings: &[EffectiveSetting]) -> Markup {
    let mut rows: Vec<&EffectiveSetting> = settings.iter().collect();
    rows.sort_by_key(|setting| setting.source);
    Table::<&EffectiveSetting>::new("Configuration", "setting")
        .searchable(|setting| setting.name.as_str())
        .text("Setting", |setting| html! { (setting.name) })
        .sorted_by(|setting| setting.name.as_str())
        .text("Value", |setting| config::value(setting))
        .text("Source", |setting| config::source(setting))
        .sorted_by(|setting| setting.source)
        .text(
            "Update",
            |setting| html! { span .muted { @if setting.is_read_only { "Read-only" } @else { "Dynamic" } } },
        )
        .render(view, rows)
}
