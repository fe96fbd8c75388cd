//! Formats changes to subjects.

use schema::compatibility::Level;

use super::differences::{Difference, title};
use super::model::{ConfigureSubject, Contract, DeleteVersion, RegisterSchema, Registered, SetCompatibility, SetMode};
use crate::model::config::override_text;
use crate::resource::step::Step;
use crate::text::{Paint, arrow, attributes, line, sign};

/// The number of schema differences that are shown. The rest is only counted.
const DIFFERENCES_SHOWN: usize = 40;

pub(crate) fn compatibility(text: &mut String, change: &SetCompatibility, paint: Paint) {
    line(text, 0, format!("{} subject {}", paint.change("~"), change.subject));
    let shown = |level: Option<Level>| level.map_or_else(|| "(default)".into(), |level| level.to_string());
    attributes(text, [("compatibility", arrow(&shown(change.before), &shown(change.after)))]);
}

pub(crate) fn config(text: &mut String, ConfigureSubject { subject, config }: &ConfigureSubject, paint: Paint) {
    line(text, 0, format!("{} subject {subject}", paint.change("~")));
    attributes(text, config.iter().map(|(key, value)| (key.as_str(), override_text(value))));
}

pub(crate) fn mode(text: &mut String, SetMode { subject, before, after }: &SetMode, paint: Paint) {
    line(text, 0, format!("{} subject {subject}", paint.change("~")));
    let before = before.as_deref().unwrap_or("(default)");
    attributes(text, [("mode", arrow(&before, &after.as_str()))]);
}

pub(crate) fn registration(text: &mut String, step: &Step, change: &RegisterSchema, paint: Paint) {
    let RegisterSchema { subject, before, schema, contract, .. } = change;
    let title = title(schema, contract.format);
    line(text, 0, format!("{} subject {subject}", sign(before.is_none(), false, paint)));
    if let Some(before) = before {
        let id = if before.id == 0 { "of this plan".to_owned() } else { format!("id {}", before.id) };
        line(text, 4, format!("schema {title}, after version {} ({id})", before.version));
        write_differences(text, &step.differences, paint);
    } else {
        line(text, 4, format!("schema {title}"));
    }
    write_contract(text, before.as_ref(), contract, paint);
}

pub(crate) fn version_deletion(text: &mut String, step: &Step, change: &DeleteVersion, paint: Paint) {
    line(text, 0, format!("{} version {} of subject {}", paint.remove("-"), change.version, change.subject));
    line(text, 4, &step.reason);
}

fn write_differences(text: &mut String, differences: &[Difference], paint: Paint) {
    for difference in differences.iter().take(DIFFERENCES_SHOWN) {
        let (sign, what) = match difference {
            Difference::Added(what) => (paint.add("+"), what),
            Difference::Removed(what) => (paint.remove("-"), what),
            Difference::Changed(what) => (paint.change("~"), what),
        };
        line(text, 6, format!("{sign} {what}"));
    }
    let more = differences.len().saturating_sub(DIFFERENCES_SHOWN);
    if more > 0 {
        line(text, 6, format!("and {more} more"));
    }
}

/// Writes the references, metadata and rules that are registered with a schema.
fn write_contract(text: &mut String, before: Option<&Registered>, contract: &Contract, paint: Paint) {
    // The references of a changed schema are shown among its differences.
    for to in contract.references.iter().filter(|_| before.is_none()) {
        let version = to.version.map_or_else(|| "of this plan".to_owned(), |version| format!("version {version}"));
        line(text, 6, format!("refers to {} ({}, {version})", to.name, to.subject));
    }
    let changed = |is_declared: bool, is_same: bool| is_declared && !is_same;
    let old_metadata = before.and_then(|before| before.metadata.as_ref());
    if changed(contract.metadata.is_some(), contract.metadata.as_ref() == old_metadata) {
        for (name, value) in contract.metadata.iter().flat_map(|metadata| &metadata.properties) {
            if old_metadata.and_then(|old| old.properties.get(name)) != Some(value) {
                line(text, 6, format!("{} property {name} = {value}", paint.add("+")));
            }
        }
        line(text, 6, format!("{} metadata", paint.change("~")));
    }
    if changed(contract.rules.is_some(), contract.rules.as_ref() == before.and_then(|before| before.rules.as_ref())) {
        let names = contract
            .rules
            .iter()
            .flat_map(topology::internal::ir::RuleSet::rules)
            .filter_map(|rule| rule.name.as_deref());
        line(text, 6, format!("{} rules {}", paint.change("~"), names.collect::<Vec<_>>().join(", ")));
    }
}
