//! The form that produces a record, its preview, and its result.

use axum::response::Html;
use maud::{Html as Markup, html};
use monitoring::messages::{ProducePreview, ProduceRequest};
use serde::Deserialize;

use super::record;
use crate::confirmations;
use crate::ui::{Page, Section, Tone, View, card, json, notice, topic_link};

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ProduceForm {
    pub(crate) key: String,
    pub(crate) value: String,
    pub(crate) headers: String,
    pub(crate) partition: String,
    pub(crate) tombstone: String,
    /// Empty for a preview.
    pub(crate) confirm: String,
    pub(crate) token: String,
    /// The id of the preview that this form confirms.
    pub(crate) preview: String,
}

/// What the page shows beside the form.
pub(crate) enum Step {
    Editing,
    Rejected(String),
    Preview(ProducePreview),
    Produced { partition: i32, offset: i64 },
}

impl ProduceForm {
    pub(crate) fn request(&self, topic: &str) -> Result<ProduceRequest, String> {
        let header = |line: &str| {
            let (name, value) = line.split_once('=').ok_or_else(|| format!("header `{line}` is not NAME=VALUE"))?;
            Ok((name.to_owned(), value.to_owned()))
        };
        let partition = Some(self.partition.trim()).filter(|text| !text.is_empty());
        let partition = partition.map(|text| text.parse().map_err(|_| format!("`{text}` is not a partition number")));
        Ok(ProduceRequest {
            topic: topic.to_owned(),
            key: Some(self.key.clone()).filter(|key| !key.is_empty()),
            // Browsers submit every line break as CRLF.
            value: self.tombstone.is_empty().then(|| self.value.replace("\r\n", "\n")),
            headers: self
                .headers
                .lines()
                .filter(|line| !line.trim().is_empty())
                .map(header)
                .collect::<Result<_, String>>()?,
            partition: partition.transpose()?,
        })
    }
}

pub(crate) fn page(view: &View, topic: &str, form: &ProduceForm, step: &Step) -> Html<String> {
    let content = html! {
        @match step {
            Step::Editing => {},
            Step::Rejected(why) => (notice(Tone::Bad, html! { pre .produce-error { (why) } })),
            Step::Preview(preview) => (card("Preview", confirmation(topic, form, preview))),
            Step::Produced { partition, offset } => (notice(Tone::Good, html! {
                strong { "Produced " }
                a href=(record::permalink(topic, &(*partition).into(), &(*offset).into())) { (topic) ":" (partition) ":" (offset) }
            })),
        }
        (card("Record", editor(form)))
    };
    let description =
        html! { "The record is checked against the schemas of " (topic_link(topic)) " before it is written." };
    Page::new(view, Section::Topics, format!("Produce to {topic}")).description(description).render(content)
}

fn editor(form: &ProduceForm) -> Markup {
    html! {
        form .message-form method="post" aria-label="Record" {
            input type="hidden" name="token" value=(form.token);
            label .field-filter { span { "Key" } input name="key" value=(form.key) placeholder="null" autocomplete="off"; }
            label .field-key { span { "Partition" } input name="partition" value=(form.partition) placeholder="chosen by the key" autocomplete="off"; }
            // A browser drops a leading line break in a `textarea`, so an extra one preserves the value's own.
            label .field-wide {
                span { "Value: JSON, or plain text for a string topic. In a topic with several types, write {\"Type\": {…}}." }
                textarea name="value" rows="12" spellcheck="false" { "\n" (form.value) }
            }
            label .field-wide {
                span { "Headers: one NAME=VALUE per line" }
                textarea name="headers" rows="2" spellcheck="false" { "\n" (form.headers) }
            }
            div .message-buttons {
                button .primary { "Preview" }
                label { input type="checkbox" name="tombstone" value="yes" checked[!form.tombstone.is_empty()]; " Tombstone (null value)" }
            }
        }
    }
}

fn confirmation(topic: &str, form: &ProduceForm, preview: &ProducePreview) -> Markup {
    let ProduceForm { key, value, headers, partition, tombstone, token, .. } = form;
    let fields = [
        ("key", key),
        ("value", value),
        ("headers", headers),
        ("partition", partition),
        ("tombstone", tombstone),
        ("token", token),
        ("preview", &confirmations::new_id()),
    ];
    html! {
        @for warning in &preview.warnings { (notice(Tone::Warning, warning)) }
        p { "Nothing has been written yet. Consumers will read this record:" }
        div .record-body { (record::content(&preview.record)) }
        p { "Equivalent command:" }
        pre .command-line { (json::clipped(&preview.command)) }
        form method="post" aria-label="Confirmation" {
            @for (name, value) in fields { input type="hidden" name=(name) value=(value); }
            button .primary name="confirm" value="yes" { "Produce to " (topic) }
        }
    }
}
