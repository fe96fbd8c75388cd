//! Formats changes to connectors.

use std::collections::BTreeSet;

use super::defaults;
use super::model::{ConnectorValue, SetConnector};
use super::sink::{VALUE_SCHEMA, changed_fields};
use super::written::MARKER;
use crate::resource::step::Step;
use crate::text::{Paint, arrow, attributes, line, sign};

pub(crate) fn write(text: &mut String, step: &Step, change: &SetConnector, paint: Paint) {
    line(text, 0, format!("{} connector {}", sign(change.adds(), change.destroys(), paint), change.connector));
    match (&change.before, &change.after) {
        (_, None) => line(text, 4, &step.reason),
        (None, Some(after)) => {
            attributes(text, after.config.iter().map(|(key, value)| (key.as_str(), value.shown(key))));
        }
        _ if change.restarts() => line(text, 4, format!("restart, because {}", step.reason)),
        (Some(before), Some(after)) => {
            let keys: BTreeSet<&String> = before.config.keys().chain(after.config.keys()).collect();
            let changed = |key: &str| {
                let whole = difference(key, before.config.get(key), after.config.get(key))?;
                let is_brief = key == VALUE_SCHEMA && !change.source_tables.is_empty();
                is_brief.then(|| changed_fields(before, after)).flatten().or(Some(whole))
            };
            attributes(text, keys.into_iter().filter_map(|key| Some((key.as_str(), changed(key)?))));
        }
    }
    for (key, value) in change.after.iter().filter(|_| !change.restarts()).flat_map(defaults::of) {
        line(text, 4, format!("by default, {key} is {value}"));
    }
}

fn difference(key: &str, before: Option<&ConnectorValue>, after: Option<&ConnectorValue>) -> Option<String> {
    let [old, new] = [before, after].map(|value| value.map_or_else(|| "(none)".to_owned(), |value| value.shown(key)));
    let holder = if new == MARKER { "it" } else { "the variable" };
    (before != after)
        .then(|| if old == new { format!("{new} ({holder} has another value)") } else { arrow(&old, &new) })
}
