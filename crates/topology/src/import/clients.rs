//! Writes ACLs, users and quotas as `access` of a manifest.

use std::collections::{BTreeMap, BTreeSet};

use super::acls;
use super::settings::size;
use crate::internal::access::{Acl, Right};
use crate::internal::ir::{Credentials, Quota, ScramMechanism, Trait, Usage};
use crate::name::UserName;
use crate::yaml::Yaml;

/// The ACLs, users and quotas of a cluster.
#[derive(Clone, Debug, Default)]
pub struct FoundAccess {
    /// The `Allow` ACLs for any host, by principal. All other ACLs are in [`Details`](super::Details).
    pub rights: BTreeMap<String, Vec<Right>>,
    /// The SCRAM users.
    pub users: BTreeMap<String, Credentials>,
    /// The client quotas.
    pub quotas: Vec<Quota>,
}

impl FoundAccess {
    /// These ACLs and `others`, without duplicates.
    fn bindings(&self, others: &[Acl]) -> BTreeSet<Acl> {
        let rights = self.rights.iter().flat_map(|(principal, rights)| rights.iter().map(move |one| (principal, one)));
        rights.map(|(principal, right)| Acl::granted(principal, right.clone())).chain(others.iter().cloned()).collect()
    }
}

/// The keys of `access`; empty if there is nothing to declare. `unresolved` has the ACLs that could not be read.
pub(super) fn section(
    (found, others): (&FoundAccess, &[Acl]),
    topics: &BTreeSet<&str>,
    unresolved: &[String],
    left_out: &mut Vec<(String, String)>,
) -> Vec<(String, Yaml)> {
    let [grants, mut acls] = acls::entries(&found.bindings(others), topics);
    acls.extend(unresolved.iter().map(|why| Yaml::unresolved(why)));
    let (mut users, mut variables) = (Vec::new(), BTreeSet::new());
    for (name, credentials) in &found.users {
        if name.parse::<UserName>().is_ok() && !credentials.is_empty() {
            users.push((name.clone(), user(variable(name, &mut variables), credentials)));
        } else {
            left_out.push((format!("user {name}"), "a manifest does not allow this user name".to_owned()));
        }
    }
    let quotas = found.quotas.iter().filter_map(|found| {
        let written = quota(found);
        if written.is_none() {
            left_out.push((format!("quota of {}", found.clients), "a manifest cannot express it".to_owned()));
        }
        written
    });
    let quotas: Vec<Yaml> = quotas.collect();
    let mut section = Vec::new();
    section.extend((!grants.is_empty()).then(|| ("grants".to_owned(), Yaml::List(grants))));
    section.extend((!acls.is_empty()).then(|| ("acls".to_owned(), Yaml::List(acls))));
    section.extend((!users.is_empty()).then(|| ("users".to_owned(), Yaml::Map(users))));
    section.extend((!quotas.is_empty()).then(|| ("quotas".to_owned(), Yaml::List(quotas))));
    section
}

fn user(variable: String, credentials: &Credentials) -> Yaml {
    let mut fields = vec![("password".to_owned(), Yaml::Text(variable))];
    let mechanisms: Vec<Yaml> = credentials.keys().map(|mechanism| Yaml::text(mechanism.as_str())).collect();
    match &mechanisms[..] {
        [_] if credentials.contains_key(&ScramMechanism::Sha512) => {}
        [one] => fields.push(("mechanism".to_owned(), one.clone())),
        _ => fields.push(("mechanism".to_owned(), Yaml::List(mechanisms))),
    }
    let iterations = credentials.values().max().filter(|iterations| **iterations != 4096);
    fields.extend(iterations.map(|iterations| ("iterations".to_owned(), Yaml::Text(iterations.to_string()))));
    Yaml::Map(fields)
}

/// A unique name for the variable that holds a user's password.
fn variable(user: &str, taken: &mut BTreeSet<String>) -> String {
    let letter = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' };
    let mut name: String = user.chars().map(letter).chain("_PASSWORD".chars()).collect();
    if name.starts_with(|c: char| c.is_ascii_digit()) {
        name.insert(0, '_');
    }
    while !taken.insert(name.clone()) {
        name.push('_');
    }
    format!("${{{name}}}")
}

/// The manifest entry of a quota, or `None` if a manifest cannot express the quota.
fn quota(found: &Quota) -> Option<Yaml> {
    let mut fields = Vec::new();
    for (kind, name) in &found.clients.0 {
        let (key, is_name) = match kind {
            Trait::User => ("user", name.as_ref().is_none_or(|name| name.parse::<UserName>().is_ok())),
            Trait::ClientId => ("client_id", name.as_ref().is_none_or(|name| !name.chars().any(char::is_control))),
        };
        fields.extend(is_name.then(|| (key.to_owned(), Yaml::text(name.as_deref().unwrap_or("*")))));
    }
    for (usage, limit) in &found.limits {
        let text = match usage {
            Usage::ProducerByteRate | Usage::ConsumerByteRate => {
                let text = size(&limit.to_string());
                text.parse::<u64>().map_or(text, |bytes| format!("{bytes}B"))
            }
            Usage::RequestPercentage | Usage::ControllerMutationRate => limit.to_string(),
        };
        fields.push((usage.as_str().to_owned(), Yaml::Text(text)));
    }
    (fields.len() == found.clients.0.len() + found.limits.len()).then_some(Yaml::Map(fields))
}
