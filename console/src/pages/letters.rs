//! Records that services have given up.

use maud::{Markup, html};
use serde_json::Value;
use topology::Topology;

use super::messages::{part, text};
use super::{Place, Renewal, action_link, page, topic_link, unknown};
use crate::system::Letters;

pub(crate) fn letters(place: &Place, topology: Option<&Topology>, letters: &Result<Vec<Letters>, String>) -> Markup {
    let content = match letters {
        Err(why) => unknown(why),
        Ok(letters) if letters.is_empty() => html! {
            p { "No service has a dead-letter queue. Add " code { "on_error: { then: dead_letter }" } " to a service to give it one." }
        },
        Ok(letters) => html! { @for letters in letters { (of_service(place, topology, letters)) } },
    };
    page(place, "/dead-letters", "Dead letters", Renewal::OnRequest, &content)
}

fn of_service(place: &Place, topology: Option<&Topology>, letters: &Letters) -> Markup {
    let Letters { service, count, waiting, is_whole, last } = letters;
    // An aggregate decides about commands in their order, and takes none again.
    let mut services = topology.into_iter().flat_map(|topology| &topology.services);
    let is_replayable = !services.any(|known| known.is_aggregate() && known.name.as_str() == service);
    html! {
        h2 { (service) }
        p {
            @if !is_whole { "At least " }
            (count) " in total, " span .bad[*waiting > 0] { (waiting) " not replayed" } "."
            @if is_replayable && *waiting > 0 { " To replay them: " code { "topology dlq replay " (service) } (action_link(place, "Replay", service, &[])) }
        }
        @if !last.is_empty() {
            div .wide tabindex="0" role="region" aria-label={ "Dead letters of " (service) } {
                table {
                    thead { tr { th { "Failed at" } th { "Record" } th { "Error" } th { "Key" } th { "Value" } th { "Replay" } } }
                    tbody { @for letter in last { (row(place, letter, is_replayable)) } }
                }
            }
        }
        @if last.len() < *count { p { "Showing the last " (last.len()) ". To see all: " code { "topology dlq show " (service) } } }
    }
}

fn row(place: &Place, letter: &Value, is_replayable: bool) -> Markup {
    let topic = letter["topic"].as_str().unwrap_or_default();
    let service = text(&letter["service"]);
    let record = format!("{topic}:{}:{}", letter["partition"], letter["offset"]);
    html! {
        tr {
            td { time { (letter["failed_at"].as_str().unwrap_or_default()) } }
            td { (topic_link(topic)) (record.strip_prefix(topic).unwrap_or_default()) }
            td { (text(&letter["kind"])) ", " @if letter["tries"] == 1 { "1 attempt" } @else { (letter["tries"]) " attempts" } pre { (text(&letter["error"])) } }
            td { (part(letter, "key")) }
            td { (part(letter, "value")) }
            td {
                @if letter["replayed"] == true { "replayed" }
                @else if is_replayable {
                    code { "topology dlq replay " (service) " " (record) }
                    (action_link(place, "Replay", &service, &[("letter", &record)]))
                }
            }
        }
    }
}
