//! Formats changes to quotas.

use topology::internal::ir::Limit;

use super::model::SetQuota;
use crate::resource::step::Step;
use crate::text::{Paint, arrow, attributes, line, sign};

pub(crate) fn write(text: &mut String, step: &Step, change: &SetQuota, paint: Paint) {
    line(text, 0, format!("{} quota of {}", sign(change.adds(), change.destroys(), paint), change.clients));
    if change.destroys() {
        line(text, 4, &step.reason);
        return;
    }
    let shown = |limit: Option<Limit>| limit.map_or_else(|| "(none)".to_owned(), |limit| limit.to_string());
    let limits = change.limits.iter().map(|(usage, limit)| {
        let value = if change.adds() { shown(limit.after) } else { arrow(&shown(limit.before), &shown(limit.after)) };
        (usage.as_str(), value)
    });
    attributes(text, limits);
}
