//! Compares SCRAM users.
//!
//! A cluster never returns a password. The manifest therefore declares a revision number for it, which is stored in the
//! ownership record. The password is set again when the two numbers differ.

use topology::internal::ir::ScramMechanism;

use super::model::{DesiredUser, SetUser};
use crate::model::reply::Reply;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::{ClaimLog, Claims};
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, REMOVED, Step};
use crate::resource::{Applied, Claimed};

pub(crate) fn compare(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    let Some(access) = desired.access.as_ref().filter(|access| !access.users.is_empty()) else { return };
    let seen = match &observed.clients.users {
        Reply::Told(seen) => seen,
        Reply::Withheld(why) => {
            findings.notices.push(Notice::UsersNotCompared { why: why.clone() });
            return;
        }
        Reply::Unasked => return,
    };
    if let Some(why) = claims.log.why_unknown()
        && access.users.values().any(|user| user.revision.is_some())
    {
        findings.notices.push(Notice::PasswordsNotCompared { why: why.to_owned() });
    }
    for (name, wanted) in &access.users {
        let earlier = seen.get(name.as_str()).cloned().unwrap_or_default();
        let change = SetUser {
            user: name.to_string(),
            earlier,
            credentials: wanted.credentials.clone(),
            password: Some(wanted.password.clone()),
            revision: wanted.revision,
        };
        match step(&change, wanted, &claims.log) {
            Some(step) => findings.steps.push(step),
            None => findings.unchanged_clients += 1,
        }
    }
}

fn step(change: &SetUser, wanted: &DesiredUser, log: &ClaimLog) -> Option<Step> {
    let name = &change.user;
    let known = log.available().map(|claims| claims.get(&Claimed::User(name.clone())).and_then(Applied::revision_of));
    let is_renewed = wanted.revision.is_some() && known.is_some_and(|known| known != wanted.revision);
    let lost: Vec<&str> = change.lost().map(ScramMechanism::as_str).collect();
    let lost =
        (!lost.is_empty()).then(|| format!("Clients can no longer authenticate as `{name}` with {}.", lost.join(", ")));
    let new_step = |id: &str, reason: &str, change| Step {
        risks: lost.iter().cloned().collect(),
        ..Step::new(format!("user/{name}/{id}"), reason, Change::SetUser(change))
    };
    if change.adds() {
        return Some(new_step("create", "the manifest declares it", change.clone()));
    }
    let has = |(mechanism, iterations): (&ScramMechanism, &u32)| change.earlier.get(mechanism) == Some(iterations);
    let is_set = change.credentials.iter().all(has);
    if is_set && !is_renewed {
        let change = SetUser { password: None, ..change.clone() };
        return lost.is_some().then(|| new_step("mechanisms", "a SCRAM mechanism was removed", change));
    }
    let reason = match (is_renewed, known.flatten(), wanted.revision) {
        (true, Some(known), Some(wanted)) => format!("its password revision is now {wanted}, and was {known}"),
        (true, None, Some(wanted)) => {
            format!("its password revision is {wanted}, and the previous revision is unknown")
        }
        _ => "its SCRAM mechanisms or iterations have changed, which requires setting the password".to_owned(),
    };
    let mut step = new_step("password", &reason, change.clone());
    step.irreversible = true;
    let old = if is_renewed {
        "the old password".to_owned()
    } else {
        format!("a password other than the one in {}", wanted.password)
    };
    step.risks.insert(0, format!("Clients can no longer authenticate as `{name}` with {old}."));
    Some(step)
}

/// The step that deletes a user, if the user exists.
pub(crate) fn removal(name: &str, observed: &Observed) -> Option<Step> {
    let earlier = observed.clients.users.available()?.get(name)?.clone();
    let change = SetUser { user: name.to_owned(), earlier, credentials: [].into(), password: None, revision: None };
    Some(Step {
        risks: vec![format!("Clients can no longer authenticate as `{name}`.")],
        ..Step::new(format!("user/{name}/delete"), REMOVED, Change::SetUser(change))
    })
}
