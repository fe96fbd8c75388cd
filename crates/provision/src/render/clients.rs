//! Shows changes of users and quotas.

use topology::ir::{Credentials, Limit};

use super::paint::Paint;
use super::{arrow, attributes, line};
use crate::plan::{SetQuota, SetUser, Step};

pub(super) fn user(text: &mut String, step: &Step, change: &SetUser, paint: Paint) {
    line(text, 0, format!("{} user {}", sign(change.adds(), change.destroys(), paint), change.user));
    if !change.adds() {
        line(text, 4, &step.reason);
    }
    if change.destroys() {
        return;
    }
    let mechanisms = if change.adds() || change.earlier == change.credentials {
        mechanisms_text(&change.credentials)
    } else {
        arrow(&mechanisms_text(&change.earlier), &mechanisms_text(&change.credentials))
    };
    let password = change.password.as_ref().map(|source| ("password", format!("from {source}")));
    attributes(text, password.into_iter().chain([("mechanism", mechanisms)]));
}

pub(super) fn quota(text: &mut String, step: &Step, change: &SetQuota, paint: Paint) {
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

fn sign(adds: bool, destroys: bool, paint: Paint) -> String {
    match (adds, destroys) {
        (true, _) => paint.add("+"),
        (_, true) => paint.remove("-"),
        _ => paint.change("~"),
    }
}

fn mechanisms_text(credentials: &Credentials) -> String {
    let describe = |(mechanism, iterations): (&topology::ir::ScramMechanism, &u32)| {
        format!("{} ({iterations} iterations)", mechanism.as_str())
    };
    credentials.iter().map(describe).collect::<Vec<_>>().join(", ")
}
