//! Combines the `access` sections of all files and environments.
//!
//! An environment has the entries outside of `environments` that do not exclude it, followed by its own. Its own users
//! and quotas are merged key by key with those that it already has.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use schema::internal::CollectMap as _;

use super::super::damage::children;
use super::super::declared::Declared;
use super::super::fields::{Field, Fields, Subject};
use super::super::overrides::whole;
use super::super::presence::Environments;
use super::super::section::Section;
use super::{acls, grant, quotas, users};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::access::ACCESS;
use crate::internal::ir::{Access, AccessOverride, Clients, EnvironmentAccess, Grant, Quota, TopicId, User};
use crate::kafka::acl::Acl;
use crate::source::{Location, Sources, Spanned};
use crate::syntax::Kind;

/// The `access` of all files, either outside of `environments` or in one environment.
struct Entries<'t> {
    declared: Option<Location>,
    grants: Vec<Entry<'t, Grant>>,
    acls: Vec<Entry<'t, Vec<Spanned<Acl>>>>,
    users: Vec<Entry<'t, User>>,
    quotas: Vec<Entry<'t, Spanned<Quota>>>,
    /// Whether an entry has `environments`.
    is_partial: bool,
}

struct Entry<'t, T> {
    value: T,
    field: Field<'t>,
    /// The indexes of the environments that lack it.
    excluded: Vec<usize>,
}

struct Reader<'r, 's, 't> {
    environments: &'r Environments<'s, 't>,
    topics: &'r Declared<'t, TopicId>,
    sources: &'r Sources,
    /// In an environment, the users that it has without its own entries; `None` outside of environments.
    inherited: Option<BTreeMap<&'r str, &'r User>>,
}

/// Returns the access of all environments together. If they differ, it also returns a copy, and stores the access of
/// each in its overrides. Even an empty section means that ACLs are managed.
pub(in crate::resolve) fn resolve<'t>(
    environments: &mut Environments<'_, 't>,
    topics: &Declared<'t, TopicId>,
    sources: &Sources,
    findings: &mut Findings,
) -> (Option<Access>, Option<Access>) {
    let sections = environments.roots.fields("access");
    let common = Reader { environments, topics, sources, inherited: None }.read(&sections, findings);
    let sections: Vec<_> = (0..environments.list.len()).map(|index| environments.fields(index, "access")).collect();
    if !common.is_partial && sections.iter().all(Vec::is_empty) {
        common.report_duplicates(0, findings);
        return (combined(&[&common], None), None);
    }
    let mut added = Vec::new();
    for (index, sections) in sections.iter().enumerate() {
        let inherited = existing(&common.users, Some(index)).map(|user| (user.name.value.as_str(), user)).collect_map();
        let own = Reader { environments, topics, sources, inherited: Some(inherited) }.read(sections, findings);
        common.report_duplicates(index, findings);
        own.report_duplicates(index, findings);
        environments.overrides_mut(index).access = Some(EnvironmentAccess {
            effective: combined(&[&common, &own], Some(index)),
            sections: sections.iter().map(whole).collect(),
            overrides: own.overrides(&common, index),
        });
        added.push(own);
    }
    let all = combined(&[&common].into_iter().chain(&added).collect::<Vec<_>>(), None);
    (all.clone(), all)
}

/// The entries that exist in an environment, or in any. Only in an environment do later layers override earlier ones.
fn combined(layers: &[&Entries<'_>], environment: Option<usize>) -> Option<Access> {
    let declared = layers.iter().find_map(|layer| layer.declared)?;
    let mut users: IndexMap<&str, &User> = IndexMap::new();
    for user in layers.iter().flat_map(|layer| existing(&layer.users, environment)) {
        let known = users.entry(user.name.value.as_str()).or_insert(user);
        if environment.is_some() {
            *known = user;
        }
    }
    let mut quotas: IndexMap<&Clients, Spanned<Quota>> = IndexMap::new();
    for quota in layers.iter().flat_map(|layer| existing(&layer.quotas, environment)) {
        let known = quotas.entry(&quota.value.clients).or_insert_with(|| quota.clone());
        if environment.is_some() {
            known.value.limits.extend(&quota.value.limits);
        }
    }
    Some(Access {
        declared,
        grants: layers.iter().flat_map(|layer| existing(&layer.grants, environment)).cloned().collect(),
        acls: layers.iter().flat_map(|layer| existing(&layer.acls, environment)).flatten().cloned().collect(),
        users: users.into_values().cloned().collect(),
        quotas: quotas.into_values().collect(),
    })
}

fn existing<'e, T>(entries: &'e [Entry<'_, T>], environment: Option<usize>) -> impl Iterator<Item = &'e T> {
    let entries = entries.iter().filter(move |entry| environment.is_none_or(|index| !entry.excluded.contains(&index)));
    entries.map(|entry| &entry.value)
}

impl<'t> Reader<'_, '_, 't> {
    fn read(&self, sections: &[Field<'t>], findings: &mut Findings) -> Entries<'t> {
        let sections: Vec<Fields<'t>> =
            sections.iter().filter_map(|field| Fields::read(&ACCESS, None, field.key, field.value, findings)).collect();
        let all = |key: &str| sections.iter().filter_map(|fields| fields.get(key)).collect::<Vec<_>>();
        let mut items = |key: &str, expected: &str| -> Vec<Field<'t>> {
            // Removing the last entry of a list leaves its key without a value.
            let lists = all(key).into_iter().filter(|list| !matches!(list.value.kind(), Kind::Null));
            let lists = lists.filter(|list| list.items(expected, findings).is_some());
            lists.flat_map(|list| list.one_or_many()).collect()
        };
        let grants = items("grants", "a list of grants");
        let acls = items("acls", "a list of ACLs");
        let quotas = items("quotas", "a list of quotas");
        let users = Section::merge(&all("users"), ("users", "user"), findings).entries;
        Entries {
            declared: sections.first().map(|fields| fields.place),
            is_partial: [&grants, &acls, &users, &quotas].into_iter().flatten().any(|item| only_in(item).is_some()),
            grants: self.each(&grants, findings, |item, findings| grant(item, self.topics, findings)),
            acls: self.each(&acls, findings, acls::entry),
            users: self.each(&users, findings, |entry, findings| {
                let base = self.inherited.as_ref().and_then(|users| users.get(entry.key_name()).copied());
                users::user(entry, base, self.sources, findings)
            }),
            quotas: self.each(&quotas, findings, quotas::quota),
        }
    }

    fn each<T>(
        &self,
        items: &[Field<'t>],
        findings: &mut Findings,
        read: impl Fn(&Field<'t>, &mut Findings) -> Option<T>,
    ) -> Vec<Entry<'t, T>> {
        let entries = items.iter().filter_map(|item| {
            let excluded = only_in(item).map_or_default(|list| self.excluded_by(&list, findings));
            Some(Entry { value: read(item, findings)?, field: *item, excluded })
        });
        entries.collect()
    }

    fn excluded_by(&self, list: &Field<'t>, findings: &mut Findings) -> Vec<usize> {
        if self.inherited.is_none() {
            return self.environments.excluded_by(list, findings);
        }
        findings.push(
            Diagnostic::error(
                "environment::misplaced-key",
                "an entry in the `access` of an environment has `environments`",
            )
            .label(list.key.location(), "the entry applies only to the environment that contains it")
            .help("remove the key, or move the entry to the top-level `access`"),
        );
        Vec::new()
    }
}

/// The `environments` field of an entry.
fn only_in<'t>(item: &Field<'t>) -> Option<Field<'t>> {
    let (key, value) = children(item.value).find(|(key, _)| key.text() == "environments")?;
    Some(Field { subject: Subject { noun: "an entry of `access`", name: None }, key, value })
}

impl Entries<'_> {
    fn report_duplicates(&self, environment: usize, findings: &mut Findings) {
        let mut known: BTreeMap<&Clients, Location> = BTreeMap::new();
        for quota in existing(&self.quotas, Some(environment)) {
            match known.get(&quota.value.clients) {
                Some(first) => findings.push(quotas::duplicate_quota(quota, *first)),
                None => drop(known.insert(&quota.value.clients, quota.location)),
            }
        }
    }

    /// The users and quotas of an environment that `common` declares too. A user counts even if `common` has it only
    /// for other environments, because they may share the cluster.
    fn overrides(&self, common: &Entries<'_>, environment: usize) -> BTreeMap<Location, AccessOverride> {
        let users: BTreeMap<_, _> =
            existing(&common.users, None).map(|it| (&it.name.value, it.name.location)).collect_map();
        let quotas: BTreeMap<_, _> =
            existing(&common.quotas, Some(environment)).map(|it| (&it.value.clients, it.location)).collect_map();
        let of_users = self.users.iter().filter_map(|entry| {
            let name = &entry.value.name.value;
            Some((*users.get(name)?, entry.to_override(format!("user `{name}`"), entry.field.key.location())))
        });
        let of_quotas = self.quotas.iter().filter_map(|entry| {
            let clients = &entry.value.value.clients;
            let location = entry.field.value.alias().unwrap_or(entry.value.location);
            Some((*quotas.get(clients)?, entry.to_override(format!("the quota of {clients}"), location)))
        });
        of_users.chain(of_quotas).collect_map()
    }
}

impl<T> Entry<'_, T> {
    fn to_override(&self, target: String, location: Location) -> AccessOverride {
        let keys = children(self.field.value).map(|(key, _)| key.text().to_owned()).collect();
        AccessOverride { target, location, keys }
    }
}
