//! Formats changes to users.

use topology::internal::ir::Credentials;

use super::model::SetUser;
use crate::resource::step::Step;
use crate::text::{Paint, arrow, attributes, line, sign};

pub(crate) fn write(text: &mut String, step: &Step, change: &SetUser, paint: Paint) {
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

fn mechanisms_text(credentials: &Credentials) -> String {
    let describe = |(mechanism, iterations): (&topology::internal::ir::ScramMechanism, &u32)| {
        format!("{} ({iterations} iterations)", mechanism.as_str())
    };
    credentials.iter().map(describe).collect::<Vec<_>>().join(", ")
}
