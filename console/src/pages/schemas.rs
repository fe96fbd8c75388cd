//! The subjects of the registry, and how the versions of one differ.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use serde_json::Value;
use topology::Topology;
use topology::ir::Side;

use super::messages::text;
use super::{Place, Renewal, address, page, topic_links, topics, unknown};
use crate::system::{Subject, Version, Versions};
use crate::watch::Seen;

pub(crate) fn schemas(
    place: &Place,
    topology: Option<&Topology>,
    seen: &Seen,
    subjects: &Result<Vec<Subject>, String>,
) -> Markup {
    let registry = seen.comparison.as_ref().ok().and_then(|comparison| comparison.observed.registry.as_ref());
    let compared = |name: &str| {
        let (_, subject) = registry?.subjects.iter().find(|(subject, _)| subject.as_str() == name)?;
        Some(subject.compatibility.unwrap_or(registry?.compatibility).to_string())
    };
    let level = |subject: &Subject| subject.level.clone().or_else(|| compared(&subject.name));
    let topics = topology.map(topics_by_subject).unwrap_or_default();
    let content = match subjects {
        Err(why) => unknown(why),
        Ok(subjects) if subjects.is_empty() => html! { p { "The registry has no schemas." } },
        Ok(subjects) => html! {
            @if let Some(registry) = registry { p { "Default compatibility level: " (registry.compatibility) "." } }
            div .wide tabindex="0" role="region" aria-label="Subjects" {
                table {
                    thead { tr { th { "Subject" } th { "Version" } th { "Id" } th { "Format" } th { "Compatibility" } th { "Topics" } } }
                    tbody {
                        @for subject in subjects {
                            tr {
                                th scope="row" { a href=(address("/schemas", &subject.name)) { (subject.name) } }
                                td .number { (subject.version) }
                                td .number { (subject.id) }
                                td { (subject.format) }
                                td { (level(subject).as_deref().unwrap_or("see the subject's page")) }
                                td { (topic_links(topics.get(&subject.name).into_iter().flatten().copied())) }
                            }
                        }
                    }
                }
            }
        },
    };
    page(place, "/schemas", "Schemas", Renewal::OnRequest, &content)
}

pub(crate) fn subject(
    place: &Place,
    topology: Option<&Topology>,
    name: &str,
    versions: &Result<Versions, String>,
) -> Markup {
    let content = html! {
        @if let Some(topology) = topology { (users(topology, name)) }
        @match versions {
            Err(why) => (unknown(why)),
            Ok(versions) => (compared(versions)),
        }
    };
    page(place, "/schemas", name, Renewal::OnRequest, &content)
}

/// Who writes and reads the topics whose records have schemas of a subject.
fn users(topology: &Topology, subject: &str) -> Markup {
    let users = topics::users(topology);
    let topics = topics_by_subject(topology).remove(subject).unwrap_or_default();
    html! {
        @if topics.is_empty() { p { "No topic of the manifest uses it directly." } }
        dl {
            @for topic in topics {
                dt { (topic_links([topic])) }
                dd {
                    @if let Some(users) = users.get(topic) {
                        "written by " (listed(&users.writers)) ", read by " (listed(&users.readers))
                    }
                }
            }
        }
    }
}

fn listed(names: &[&str]) -> String {
    if names.is_empty() { "no service".to_owned() } else { names.join(", ") }
}

fn compared(versions: &Versions) -> Markup {
    let Versions { versions: numbers, level, old, new, differences, lines, problem } = versions;
    html! {
        p { @if let Some(level) = level { "Compatibility: " (level) ". " } "Versions: " (numbers.len()) "." }
        @if let Some(old) = old {
            form {
                label { "From version " (choice("old", numbers, old.version)) }
                " " label { "to " (choice("new", numbers, new.version)) }
                " " button { "Compare" }
            }
        }
        @if let Some(why) = problem { (unknown(why)) }
        @if let Some(differences) = differences { (table(differences)) }
        @if let Some(lines) = lines {
            h2 { "Diff" }
            pre .log tabindex="0" { @for line in lines.lines() { (changed(line)) } }
        }
        (whole(new, old.is_none()))
        @if let Some(old) = old { (whole(old, false)) }
    }
}

/// A line of `diff -u`.
fn changed(line: &str) -> Markup {
    html! {
        @match line.chars().next() {
            Some('+') => ins { (line) },
            Some('-') => del { (line) },
            _ => { (line) "\n" },
        }
    }
}

fn choice(name: &str, numbers: &[u32], chosen: u32) -> Markup {
    html! {
        select name=(name) { @for number in numbers { option selected[*number == chosen] { (number) } } }
    }
}

fn whole(version: &Version, is_open: bool) -> Markup {
    html! {
        details open[is_open] {
            summary { "Version " (version.version) ", id " (version.id) }
            pre { (version.text) }
        }
    }
}

fn table(document: &Value) -> Markup {
    let differences = document["differences"].as_array().map_or(&[][..], Vec::as_slice);
    let levels = document["levels"].as_object().into_iter().flatten();
    let kept: Vec<&str> = levels.filter(|(_, is_kept)| **is_kept == true).map(|(level, _)| level.as_str()).collect();
    html! {
        @if differences.is_empty() { p { "No difference affects compatibility." } } @else {
            div .wide tabindex="0" role="region" aria-label="Differences" {
                table {
                    thead { tr { th { "Backward (new reads old)" } th { "Forward (old reads new)" } th { "Difference" } th { "Rule" } th { "Path" } } }
                    tbody {
                        @for difference in differences {
                            tr {
                                td { (effect(&difference["backward"])) }
                                td { (effect(&difference["forward"])) }
                                td { (text(&difference["what"])) }
                                td { code { (text(&difference["rule"])) } }
                                td { (text(&difference["path"])) }
                            }
                        }
                    }
                }
            }
            p { code { "topology schema explain RULE" } " explains a rule and how to satisfy it." }
        }
        p { "Compatibility levels satisfied: " @if kept.is_empty() { "none" } @else { (kept.join(", ")) } "." }
    }
}

fn effect(word: &Value) -> Markup {
    html! { @if let Some(word) = word.as_str() { span .bad[word == "breaks"] { (word) } } }
}

/// The topics whose keys or values have schemas of a subject.
fn topics_by_subject(topology: &Topology) -> BTreeMap<String, BTreeSet<&str>> {
    let mut topics: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for topic in &topology.topics {
        for side in [Side::Key, Side::Value] {
            let named = topology.named(topic, side).into_iter();
            for subject in named.filter_map(|(schema, _)| topology.subject_name(topic, side, schema)) {
                topics.entry(subject).or_default().insert(topic.name.as_str());
            }
        }
    }
    topics
}
