//! Writes ACL bindings as `access.grants` and `access.acls`.
//!
//! The manifest declares exactly the bindings that were found. Those that a grant can express become grants, because
//! grants are shorter and their topic names are checked; all others are grouped into entries of `acls`.

use std::collections::{BTreeMap, BTreeSet};

use crate::internal::access::{Acl, Operation, Pattern, Resource, Right};
use crate::name::{GroupId, PrincipalName, TopicName};
use crate::yaml::Yaml;

/// The entries of `grants` and of `acls`.
pub(super) fn entries(acls: &BTreeSet<Acl>, topics: &BTreeSet<&str>) -> [Vec<Yaml>; 2] {
    let mut granted: BTreeMap<&str, Vec<&Right>> = BTreeMap::new();
    let mut listed = Vec::new();
    for acl in acls {
        let held = granted.entry(&acl.principal).or_default();
        // Grants must not overlap, because `access::already-held` would report the redundant one.
        if fits_a_grant(acl, topics) && !held.iter().any(|held| held.allows(&acl.right) || acl.right.allows(held)) {
            held.push(&acl.right);
        } else {
            listed.push(acl);
        }
    }
    let granted = granted.iter().filter(|(_, rights)| !rights.is_empty());
    [granted.flat_map(|(principal, rights)| grants(principal, rights)).collect(), grouped(&listed)]
}

fn fits_a_grant(acl: &Acl, topics: &BTreeSet<&str>) -> bool {
    let name = acl.right.name.as_str();
    let fits = match (acl.right.resource, acl.right.operation, acl.right.pattern) {
        (Resource::Topic, Operation::Read | Operation::Write, Pattern::Literal) => topics.contains(name),
        (Resource::Topic, Operation::Read | Operation::Write, Pattern::Prefixed) => {
            name.parse::<TopicName>().is_ok() && topics.range(name..).next().is_some_and(|next| next.starts_with(name))
        }
        (Resource::Group, Operation::Read, _) => name.parse::<GroupId>().is_ok(),
        _ => false,
    };
    fits && acl.is_plain() && acl.principal.parse::<PrincipalName>().is_ok()
}

/// The grants of a principal. A grant has at most one group, so each further group gets a separate grant.
fn grants(principal: &str, rights: &[&Right]) -> Vec<Yaml> {
    let names = |resource, operation| {
        let rights = rights.iter().filter(|right| (right.resource, right.operation) == (resource, operation));
        rights.map(|right| Yaml::Text(shorthand(right))).collect::<Vec<_>>()
    };
    let who = || vec![("principal".to_owned(), Yaml::text(principal))];
    let mut first = who();
    for operation in [Operation::Read, Operation::Write] {
        let topics = names(Resource::Topic, operation);
        first.extend((!topics.is_empty()).then(|| (operation.key().to_owned(), Yaml::List(topics))));
    }
    let mut groups = names(Resource::Group, Operation::Read).into_iter().map(|group| ("group".to_owned(), group));
    first.extend(groups.next());
    let others = groups.map(|group| Yaml::Map(who().into_iter().chain([group]).collect()));
    [Yaml::Map(first)].into_iter().chain(others).collect()
}

/// The fields that all bindings of one `acls` entry share, apart from their operations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry<'a> {
    principal: &'a str,
    is_denial: bool,
    host: &'a str,
    resource: Resource,
    /// The explicit pattern type, if the `prefix*` shorthand cannot express the name.
    pattern: Option<Pattern>,
}

/// Groups bindings into `acls` entries. Resources on which a principal has the same operations share an entry.
fn grouped(acls: &[&Acl]) -> Vec<Yaml> {
    let mut operations: BTreeMap<(Entry<'_>, String), Vec<Operation>> = BTreeMap::new();
    for Acl { principal, right, host, is_denial } in acls {
        let pattern = (!has_shorthand(right)).then_some(right.pattern);
        let name = if pattern.is_some() { right.name.clone() } else { shorthand(right) };
        let entry = Entry { principal, is_denial: *is_denial, host, resource: right.resource, pattern };
        operations.entry((entry, name)).or_default().push(right.operation);
    }
    let mut names: BTreeMap<(Entry<'_>, Vec<Operation>), Vec<String>> = BTreeMap::new();
    for ((entry, name), operations) in operations {
        names.entry((entry, operations)).or_default().push(name);
    }
    names.iter().map(|((entry, operations), names)| entry.written(operations, names)).collect()
}

impl Entry<'_> {
    fn written(&self, operations: &[Operation], names: &[String]) -> Yaml {
        let one_or_list = |items: Vec<Yaml>| if let [one] = &items[..] { one.clone() } else { Yaml::List(items) };
        let operations = operations.iter().map(|operation| Yaml::text(operation.key())).collect();
        let names = match self.resource {
            Resource::Cluster => Yaml::Literal(true.into()),
            _ => one_or_list(names.iter().map(Yaml::text).collect()),
        };
        let mut fields = vec![
            ("principal", Yaml::text(self.principal)),
            (if self.is_denial { "deny" } else { "allow" }, one_or_list(operations)),
            (self.resource.key(), names),
        ];
        let word = |pattern| if pattern == Pattern::Literal { "literal" } else { "prefixed" };
        fields.extend(self.pattern.map(|pattern| ("pattern", Yaml::text(word(pattern)))));
        fields.extend((self.host != Acl::ANY_HOST).then(|| ("host", Yaml::text(self.host))));
        Yaml::Map(fields.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }
}

fn has_shorthand(right: &Right) -> bool {
    match right.pattern {
        Pattern::Literal if right.name == "*" => true,
        Pattern::Prefixed if right.resource == Resource::Cluster => false,
        _ => !right.name.contains(['*', '?']) && !right.name.contains("${"),
    }
}

fn shorthand(right: &Right) -> String {
    match right.pattern {
        Pattern::Literal => right.name.clone(),
        Pattern::Prefixed => format!("{}*", right.name),
    }
}
