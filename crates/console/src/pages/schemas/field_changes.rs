//! Compares the fields of two versions of a subject.
//!
//! The compatibility check reports only what can affect a consumer, so it omits, for example, a new field with a default.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Html as Markup, html};
use monitoring::{SchemaField, SchemaFields};

use crate::ui::{self, Table, Tone, View};

/// The fields at a path. There are several if the branches of a union have fields of the same name.
type Fields<'a> = Vec<&'a SchemaField>;

/// A property of a field that is compared: its name, and how to read it.
type Property = (&'static str, fn(&SchemaField) -> String);

const PROPERTIES: [Property; 5] = [
    ("type", |field| field.type_name.clone()),
    ("default", |field| field.default.clone().unwrap_or_default()),
    ("values", |field| field.symbols.join(", ")),
    ("notes", |field| field.notes.join(", ")),
    ("description", |field| field.doc.clone()),
];

struct Change<'a> {
    path: &'a str,
    kind: &'static str,
    /// The name, the old value and the new value of each property that differs.
    properties: Vec<(&'static str, String, String)>,
}

pub(super) fn field_changes(view: &View, old: &SchemaFields, new: &SchemaFields) -> Markup {
    if old.is_truncated || new.is_truncated {
        return ui::notice(
            Tone::Info,
            "The schema has too many fields to compare them. The side-by-side view is complete.",
        );
    }
    let changes = compare(old, new);
    let table = Table::<&Change<'_>>::new("Changed fields", "field")
        .text("Field", |change| html! { span .mono { (change.path) } })
        .text("Change", |change| ui::badge(Tone::Info, change.kind))
        .text("Details", |change| details(change));
    html! {
        @if old.name != new.name { p { "The type " code { (old.name) } " is now " code { (new.name) } "." } }
        @if old.doc != new.doc { p { "The description of the type has changed." } }
        @if changes.is_empty() { p .muted { "No field was added, removed or changed." } } @else { (table.render(view, &changes)) }
    }
}

fn details(change: &Change<'_>) -> Markup {
    let value = |text: &str| html! { @if text.is_empty() { "none" } @else { code { (text) } } };
    html! {
        @for (name, old, new) in &change.properties {
            div {
                span .muted { (name) } " "
                @if change.kind == "Changed" { (value(old)) " → " (value(new)) } @else { code { (old) (new) } }
            }
        }
    }
}

fn compare<'a>(old: &'a SchemaFields, new: &'a SchemaFields) -> Vec<Change<'a>> {
    let [old, new] = [old, new].map(|schema| {
        let mut by_path: BTreeMap<&str, Fields<'_>> = BTreeMap::new();
        for field in &schema.fields {
            by_path.entry(&field.path).or_default().push(field);
        }
        by_path
    });
    let change = |path: &'a str| {
        let sides = [old.get(path), new.get(path)];
        let kind = match sides {
            [None, _] => "Added",
            [_, None] => "Removed",
            _ => "Changed",
        };
        let properties = PROPERTIES.into_iter().filter_map(|(name, value)| {
            let text = |fields: &Fields<'_>| {
                fields.iter().copied().map(value).filter(|text| !text.is_empty()).collect::<Vec<_>>().join(" | ")
            };
            let [old, new] = sides.map(|fields| fields.map_or_default(text));
            (old != new).then_some((name, old, new))
        });
        let properties: Vec<_> = properties.collect();
        (kind != "Changed" || !properties.is_empty()).then_some(Change { path, kind, properties })
    };
    old.keys().chain(new.keys()).copied().collect::<BTreeSet<_>>().into_iter().filter_map(change).collect()
}
