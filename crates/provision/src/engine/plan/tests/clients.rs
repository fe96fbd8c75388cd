//! Tests plans for users, whose passwords cannot be read, and for quotas.

use std::collections::BTreeMap;

use topology::internal::ir::{Clients, Credentials, Limit, PasswordSource, Quota, ScramMechanism, Trait, Usage};

use super::observed;
use crate::engine::plan::{Plan, plan_with_claims};
use crate::model::reply::Reply;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::ownership::{Claim, ClaimLog, Claimant, Claims};
use crate::resource::state::{Desired, DesiredAccess, Observed, ObservedClients};
use crate::resource::user::model::DesiredUser;
use crate::resource::{Applied, Claimed};

const SHA_256: ScramMechanism = ScramMechanism::Sha256;
const SHA_512: ScramMechanism = ScramMechanism::Sha512;

fn quota(limits: &[(Usage, f64)]) -> Quota {
    let limits = limits.iter().map(|(usage, limit)| (*usage, Limit::try_from(*limit).unwrap())).collect();
    Quota { clients: Clients([(Trait::User, Some("desk".to_owned()))].into()), limits }
}

/// A manifest with one user at this password revision, and with these quotas.
fn wanted(revision: Option<u32>, quotas: Vec<Quota>) -> Desired {
    let password = PasswordSource::Variable("DESK".to_owned());
    let user = DesiredUser { credentials: [(SHA_512, 4096)].into(), password, revision };
    let access = DesiredAccess { users: [("desk".parse().unwrap(), user)].into(), quotas, ..DesiredAccess::default() };
    let claimant = Some(Claimant { manifest: "shop".to_owned(), ..Claimant::default() });
    Desired { access: Some(access), claimant, ..Desired::default() }
}

fn observed_with(credentials: Credentials, quotas: Vec<Quota>) -> Observed {
    let users = if credentials.is_empty() { BTreeMap::new() } else { [("desk".to_owned(), credentials)].into() };
    let clients = ObservedClients { users: Reply::Told(users), quotas: Reply::Told(quotas) };
    Observed { clients, access: Some(ObservedAccess::Told(Vec::new())), ..observed(&[]) }
}

/// The ownership record of the user.
fn claims(manifest: &str, revision: Option<u32>) -> Claims {
    let applied = Some(Applied::User { credentials: [(SHA_512, 4096)].into(), revision });
    let claim = Claim { manifest: manifest.to_owned(), applied, ..Claim::default() };
    let log = ClaimLog::Told([(Claimed::User("desk".to_owned()), claim)].into_iter().collect());
    Claims { log, ..Claims::default() }
}

fn text(desired: &Desired, observed: &Observed, claims: &Claims) -> String {
    let plan = plan_with_claims(desired, observed, claims);
    assert_eq!(Plan::from_json(&plan.to_json()).unwrap(), plan);
    plan.to_text(false)
}

#[test]
fn a_password_is_set_when_its_revision_changes() {
    let existing_user = || observed_with([(SHA_512, 4096)].into(), Vec::new());
    let no_records = || Claims { log: ClaimLog::Told([].into_iter().collect()), ..Claims::default() };
    let parts = [
        text(&wanted(Some(1), Vec::new()), &observed_with([].into(), Vec::new()), &no_records()),
        text(&wanted(Some(1), Vec::new()), &existing_user(), &claims("shop", Some(1))),
        text(&wanted(Some(2), Vec::new()), &existing_user(), &claims("shop", Some(1))),
        text(&wanted(None, Vec::new()), &existing_user(), &no_records()),
        text(&wanted(Some(1), Vec::new()), &existing_user(), &no_records()),
        text(&wanted(Some(2), Vec::new()), &existing_user(), &claims("other", Some(1))),
        text(
            &wanted(None, Vec::new()),
            &observed_with([(SHA_256, 4096), (SHA_512, 4096)].into(), Vec::new()),
            &no_records(),
        ),
        text(&wanted(None, Vec::new()), &observed_with([(SHA_256, 4096)].into(), Vec::new()), &no_records()),
    ];
    insta::assert_snapshot!(parts.join("---\n"));
}

#[test]
fn undeclared_limits_of_a_quota_are_removed() {
    let one = quota(&[(Usage::ConsumerByteRate, 1e6)]);
    let other = quota(&[(Usage::ConsumerByteRate, 2e6), (Usage::RequestPercentage, 12.5)]);
    let existing_user = Credentials::from([(SHA_512, 4096)]);
    let no_records = Claims { log: ClaimLog::Told([].into_iter().collect()), ..Claims::default() };
    let parts = [
        text(&wanted(None, vec![one.clone()]), &observed_with(existing_user.clone(), Vec::new()), &no_records),
        text(&wanted(None, vec![one.clone()]), &observed_with(existing_user.clone(), vec![other]), &no_records),
        text(&wanted(None, vec![one.clone()]), &observed_with(existing_user, vec![one]), &no_records),
    ];
    insta::assert_snapshot!(parts.join("---\n"));
}

#[test]
fn a_removed_user_is_deleted_on_request() {
    let desired = Desired { access: None, ..wanted(None, Vec::new()) };
    let existing_user = observed_with([(SHA_512, 4096)].into(), Vec::new());
    let listed = text(&desired, &existing_user, &claims("shop", None));
    let removed = text(&desired.clone().deleting([].into()), &existing_user, &claims("shop", None));
    let others = text(&desired.deleting([].into()), &existing_user, &claims("other", None));
    insta::assert_snapshot!([listed, removed, others].join("---\n"));
}
