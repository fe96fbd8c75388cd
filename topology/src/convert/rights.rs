//! Access control lists of other tools, as grants of a manifest.
//!
//! A grant is for reading and writing topics that the manifest declares, and for reading as a group. What an entry allows beyond
//! that is told of, and never granted in a wider form.

use std::collections::BTreeMap;

use super::draft::Draft;
use crate::access::{Operation, Pattern, Resource, Right};
use crate::name::{GroupId, PrincipalName, TopicName};
use crate::source::Location;

/// An entry of an access control list, in the words of the tool: whatever their capitals, they are Kafka's.
#[derive(Clone, Debug)]
pub(super) struct Acl {
    pub(super) place: Location,
    /// What the entry is part of, for messages.
    pub(super) of: String,
    pub(super) principal: String,
    pub(super) permission: String,
    pub(super) host: String,
    pub(super) resource: String,
    pub(super) name: String,
    pub(super) pattern: String,
    pub(super) operation: String,
}

impl Acl {
    /// A right to do something to one thing, which most are.
    pub(super) fn new(
        place: Location,
        of: &str,
        principal: &str,
        (resource, name): (&str, &str),
        operation: &str,
    ) -> Self {
        let [of, principal, resource, name, operation] = [of, principal, resource, name, operation].map(str::to_owned);
        let [permission, host, pattern] = ["allow", "*", "literal"].map(str::to_owned);
        Self { place, of, principal, permission, host, resource, name, pattern, operation }
    }

    /// What it allows, as a phrase.
    fn phrase(&self) -> String {
        let noun = if word(&self.permission) == "deny" { "denial" } else { "right" };
        let [operation, resource] = [&self.operation, &self.resource].map(|text| text.to_lowercase().replace('_', " "));
        let which = match word(&self.pattern).as_str() {
            "literal" => format!("{resource} `{}`", self.name),
            "match" => format!("every {resource} that matches `{}`", self.name),
            _ => format!("every {resource} that begins with `{}`", self.name),
        };
        format!("the {noun} `{operation}` for {which}")
    }
}

/// Makes rights of the entries that have been read, and notes what no grant can say.
pub(super) fn settle(draft: &mut Draft) {
    let mut held: BTreeMap<PrincipalName, Vec<Right>> = BTreeMap::new();
    let mut descriptions = Vec::new();
    for acl in std::mem::take(&mut draft.acls) {
        let why = match acl.principal.parse::<PrincipalName>() {
            Err(error) => Err(format!("`{}` {error}", acl.principal)),
            Ok(principal) => match operation(&acl) {
                Some(Operation::Describe) => {
                    descriptions.push((principal, acl));
                    continue;
                }
                _ => take(&acl, held.entry(principal).or_default(), draft),
            },
        };
        if let Err(why) = why {
            draft.leave(acl.place, &acl.phrase(), &acl.of, &why);
        }
    }
    for (principal, acl) in descriptions {
        // Whoever may read or write may describe.
        let is_held = right(&acl, Operation::Describe)
            .is_some_and(|right| held.get(&principal).is_some_and(|held| held.iter().any(|held| held.allows(&right))));
        if !(is_held && word(&acl.permission) == "allow") {
            draft.leave(acl.place, &acl.phrase(), &acl.of, "the manifest grants it only with reading or writing");
        }
    }
    let granted = held.into_iter().filter(|(_, rights)| !rights.is_empty());
    draft.found.access.rights.extend(granted.map(|(principal, rights)| (principal.to_string(), rights)));
}

const NO_MORE: &str = "a grant is for reading and writing";

/// Adds what an entry allows to what its principal has, or says why it cannot.
fn take(acl: &Acl, held: &mut Vec<Right>, draft: &mut Draft) -> Result<(), String> {
    if word(&acl.permission) != "allow" {
        return Err("the manifest only grants: what it does not grant, nobody may".to_owned());
    }
    if acl.host != "*" {
        return Err(format!("it holds for the host `{}` alone, and a grant for every host", acl.host));
    }
    let operations: &[Operation] = match (resource(acl), operation(acl)) {
        (Some(Resource::Topic), Some(Operation::Read))
        | (Some(Resource::Group), Some(Operation::Read | Operation::All)) => &[Operation::Read],
        (Some(Resource::Topic), Some(Operation::Write)) => &[Operation::Write],
        (Some(Resource::Topic), Some(Operation::All)) => &[Operation::Read, Operation::Write],
        (Some(Resource::Cluster), Some(Operation::IdempotentWrite)) => {
            return Err("since Kafka 3.0 no producer needs it".to_owned());
        }
        _ => return Err(NO_MORE.to_owned()),
    };
    for allowed in operations {
        let right = right(acl, *allowed).ok_or("rights for names that match a pattern are not carried over")?;
        check_name(&right, draft)?;
        if !held.contains(&right) {
            held.push(right);
        }
    }
    if operation(acl) == Some(Operation::All) {
        let what = format!("all but reading and writing of {}", acl.phrase());
        draft.leave(acl.place, &what, &acl.of, NO_MORE);
    }
    Ok(())
}

/// Says why a grant cannot name what a right is about.
fn check_name(right: &Right, draft: &Draft) -> Result<(), String> {
    let name = &right.name;
    if name == "*" {
        return Err("no grant is for all names".to_owned());
    }
    match (right.resource, right.pattern) {
        (Resource::Group, _) => name.parse::<GroupId>().map(drop).map_err(|error| format!("its name {error}")),
        (_, Pattern::Prefixed) => name.parse::<TopicName>().map(drop).map_err(|error| format!("its name {error}")),
        (_, Pattern::Literal) if draft.found.topics.contains_key(name) => Ok(()),
        (_, Pattern::Literal) => Err("no topic of these files is called so".to_owned()),
    }
}

/// The right to do something to what an entry is about; none where Kafka has no such right.
fn right(acl: &Acl, operation: Operation) -> Option<Right> {
    let pattern = match word(&acl.pattern).as_str() {
        "literal" => Pattern::Literal,
        "prefix" | "prefixed" => Pattern::Prefixed,
        _ => return None,
    };
    Some(Right { resource: resource(acl)?, name: acl.name.clone(), pattern, operation })
}

fn resource(acl: &Acl) -> Option<Resource> {
    Some(match word(&acl.resource).as_str() {
        "topic" => Resource::Topic,
        "group" => Resource::Group,
        "cluster" => Resource::Cluster,
        "transactionalid" => Resource::TransactionalId,
        _ => return None,
    })
}

fn operation(acl: &Acl) -> Option<Operation> {
    Some(match word(&acl.operation).as_str() {
        "all" => Operation::All,
        "read" => Operation::Read,
        "write" => Operation::Write,
        "describe" => Operation::Describe,
        "idempotentwrite" => Operation::IdempotentWrite,
        _ => return None,
    })
}

/// A word of Kafka's as all tools write it, were it not for capitals and joints.
fn word(text: &str) -> String {
    text.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}
