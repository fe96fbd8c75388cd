//! The list of the registry's subjects.
//!
//! * `subject`: the header of a subject's page, and the Source tab.
//! * `fields` and `diff`: the Fields and Diff tabs.

mod subject;
mod fields;
mod diff;
mod field_changes;

use std::collections::{BTreeMap, BTreeSet};

use axum::response::Html;
use maud::{Html as Markup, html};
use schema::internal::CollectMap as _;
use topology::internal::ir::{Side, Topology};

pub(crate) use diff::diff;
pub(crate) use fields::fields;
pub(crate) use subject::{Tab, source, subject, unavailable};

use crate::internal::system::Comparison;
use crate::ui::{self, Page, Section, Table, Tone, View, units};
use monitoring::Subject;

pub(crate) fn subjects(
    view: &View,
    topology: Option<&Topology>,
    comparison: Option<&Comparison>,
    subjects: &Result<Vec<Subject>, String>,
) -> Html<String> {
    let page = Page::new(view, Section::Schemas, "Schemas");
    let subjects = match subjects {
        Ok(subjects) => subjects,
        Err(_) if !view.site.has_registry => {
            let hint = html! { "Start the console with " code { "--registry-url" } " to see its subjects." };
            return page.render(ui::empty("No schema registry is configured.", hint));
        }
        Err(why) => return page.render(ui::unavailable("Schema registry", why)),
    };
    if subjects.is_empty() {
        let hint = html! { code { "topology apply" } " registers the schemas of the manifest." };
        return page.render(ui::empty("The registry has no schemas.", hint));
    }
    let registry = comparison.and_then(|comparison| comparison.observed.registry.as_ref());
    let declared: BTreeMap<&str, String> = registry
        .iter()
        .flat_map(|registry| {
            let subjects = registry.subjects.iter().filter(|(name, _)| name.pin().is_none());
            subjects.map(|(name, subject)| {
                (name.as_str(), subject.compatibility.unwrap_or(registry.compatibility).to_string())
            })
        })
        .collect_map();
    let mut rows = subjects.clone();
    for row in rows.iter_mut().filter(|row| row.level.is_none()) {
        row.level = declared.get(row.name.as_str()).cloned();
    }
    let unknown = rows.iter().filter(|row| row.level.is_none()).count();
    let description = html! {
        @if let Some(registry) = registry { (registry.url) " · default compatibility " (registry.compatibility) }
    };
    page.description(description).render(html! {
        @if unknown > 0 {
            (ui::notice(Tone::Info, html! {
                "The registry did not return the compatibility level of " (units::plural(unknown, "subject"))
                " in time. A subject's own page shows its level."
            }))
        }
        div .card { (table(view, topology, rows)) }
    })
}

fn table(view: &View, topology: Option<&Topology>, rows: Vec<Subject>) -> Markup {
    let topics = topology.map_or_default(topics_by_subject);
    let topics_of = |subject: &Subject| topics.get(&subject.name).into_iter().flatten().copied().collect::<Vec<_>>();
    let table = Table::<Subject>::new("Subjects", "subject")
        .searchable(|subject| format!("{} {} {}", subject.name, subject.format, topics_of(subject).join(" ")))
        .text("Subject", |subject| html! { a href=(ui::path("/schemas", &subject.name)) { (subject.name) } })
        .sorted_by(|subject| subject.name.clone())
        .text("Format", |subject| ui::badge(Tone::Neutral, &subject.format))
        .sorted_by(|subject| subject.format.clone())
        .text("Compatibility", |subject| html! { (subject.level.as_deref().unwrap_or(units::UNKNOWN)) })
        .sorted_by(|subject| subject.level.clone());
    let table =
        if topology.is_some() { table.text("Topics", |subject| ui::topic_links(topics_of(subject))) } else { table };
    table
        .value("Latest version", |subject| Some(subject.version), |version| version.to_string())
        .value("Schema ID", |subject| Some(subject.id), |id| id.to_string())
        .render(view, rows)
}

/// The topics whose keys or values use each subject.
fn topics_by_subject(topology: &Topology) -> BTreeMap<String, BTreeSet<&str>> {
    let mut topics: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for topic in topology.existing_topics() {
        for side in [Side::Key, Side::Value] {
            let named = topology.named(topic, side).into_iter();
            for subject in named.filter_map(|(schema, _)| topology.subject_name(topic, side, schema)) {
                topics.entry(subject).or_default().insert(topic.name.as_str());
            }
        }
    }
    topics
}
