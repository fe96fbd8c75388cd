//! The fields of one version of a subject, as a table.

use maud::{Html as Markup, html};
use monitoring::{SchemaField, SchemaFields};

use crate::ui::{self, Table, Tone, View, units};
use monitoring::Versions;

pub(crate) fn fields(view: &View, versions: &Versions, schema: &Result<SchemaFields, String>) -> Markup {
    let schema = match schema {
        Ok(schema) => schema,
        Err(why) => return html! { (ui::unavailable("Fields", why)) (super::source(&versions.new)) },
    };
    let aside = html! { span .muted { "Schema ID " (versions.new.id) } (ui::badge(Tone::Neutral, &schema.format)) };
    let body = html! {
        @if !schema.doc.is_empty() { p { (schema.doc) } }
        @if !schema.references.is_empty() {
            p {
                "References "
                @for (index, (subject, version)) in schema.references.iter().enumerate() {
                    @if index > 0 { ", " }
                    a href={ (ui::path("/schemas", subject)) "?version=" (version) } { (subject) " version " (version) }
                }
                "."
            }
        }
        @if schema.is_truncated {
            (ui::notice(Tone::Warning, html! {
                "This schema is too large or too deeply nested to list completely. The table has "
                (units::plural(schema.fields.len(), "field")) "; see the source for the others."
            }))
        }
        @if schema.fields.is_empty() {
            (ui::empty("This schema has no fields.", "The Source tab shows its definition."))
        } @else {
            div .schema-fields { (table(view, &schema.fields)) }
        }
    };
    ui::card_with(&schema.name, aside, body)
}

fn table(view: &View, fields: &[SchemaField]) -> Markup {
    Table::<&SchemaField>::new("Fields", "field")
        .searchable(|field| format!("{} {} {}", field.path, field.type_name, field.doc))
        .text("Field", |field| {
            let parent = field.path.strip_suffix(&field.name).unwrap_or_default();
            html! { span .mono .nested[!parent.is_empty()] { span .muted { (parent) } (field.name) } }
        })
        .sorted_by(|field| field.path.clone())
        .text("Type", |field| {
            html! {
                span .mono .type { (field.type_name) }
                @for note in &field.notes { " " (ui::badge(Tone::Neutral, note)) }
                @if !field.symbols.is_empty() { div { @for symbol in &field.symbols { code { (symbol) } " " } } }
            }
        })
        .sorted_by(|field| field.type_name.clone())
        .text("Default", |field| html! { @if let Some(default) = &field.default { code { (default) } } })
        .text("Description", |field| html! { (field.doc) })
        .render(view, fields)
}
