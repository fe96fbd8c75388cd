//! The effective grants, ACLs, users and quotas of an environment.

use indexmap::IndexMap;
use serde_json::Value as Json;

use super::{Builder, Entry, Setting, scalar};
use crate::internal::access::{Acl, Need, listed, needs};
use crate::internal::ir::{Layer, PasswordSource, User};
use crate::source::Location;

impl Builder<'_> {
    /// The grants and ACLs of each principal.
    pub(super) fn acls(&self) -> Vec<Entry> {
        let grants = needs(self.topology).into_iter().filter(Need::is_grant);
        let grants = grants.map(|need| (Acl::granted(need.principal.as_str(), need.right), need.place));
        let mut principals: IndexMap<String, IndexMap<String, Setting>> = IndexMap::new();
        for (acl, place) in grants.chain(listed(self.topology).map(|listed| (listed.acl, listed.place))) {
            let from = if acl.host == Acl::ANY_HOST { String::new() } else { format!(" from {}", acl.host) };
            let key = format!("{}{from}", acl.right);
            let own = principals.entry(acl.principal).or_default();
            if acl.is_denial || !own.contains_key(&key) {
                let setting = self.access_setting(&key, if acl.is_denial { "deny" } else { "allow" }, place);
                own.insert(key, setting);
            }
        }
        principals.into_iter().map(|(name, own)| Entry { name, values: own.into_values().collect() }).collect()
    }

    pub(super) fn users(&self) -> Vec<Entry> {
        self.topology.access.iter().flat_map(|access| &access.users).map(|user| self.user(user)).collect()
    }

    pub(super) fn quotas(&self) -> Vec<Entry> {
        let quotas = self.topology.access.iter().flat_map(|access| &access.quotas).map(|quota| {
            let limits = quota.value.limits.iter().map(|(usage, limit)| {
                let whole = Some(scalar(&limit.to_string())).filter(Json::is_number);
                self.access_setting(usage.as_str(), whole.unwrap_or_else(|| limit.get().into()), quota.location)
            });
            Entry { name: quota.value.clients.to_string(), values: limits.collect() }
        });
        quotas.collect()
    }

    fn user(&self, user: &User) -> Entry {
        let declared = user.name.location;
        let password = match &user.password {
            PasswordSource::Variable(name) => self.access_setting("password", format!("${{{name}}}"), declared),
            PasswordSource::File(path) => self.access_setting("password_file", path.as_str(), declared),
        };
        let mechanisms: Vec<&str> = user.credentials.keys().map(|mechanism| mechanism.as_str()).collect();
        let mut values = vec![password, self.access_setting("mechanism", mechanisms, declared)];
        values
            .extend(user.credentials.values().next().map(|count| self.access_setting("iterations", *count, declared)));
        values.extend(user.revision.map(|revision| self.access_setting("revision", revision, declared)));
        Entry { name: user.name.to_string(), values }
    }

    /// A value of the entry at `declared`, which the environment may contain or override.
    fn access_setting(&self, key: &str, value: impl Into<Json>, declared: Location) -> Setting {
        let own = self.environment.overrides.access.as_ref();
        let overridden = own.and_then(|own| own.overrides.get(&declared));
        let overridden = overridden.filter(|entry| entry.keys.iter().any(|known| known == key));
        let location = overridden.map_or(declared, |entry| entry.location);
        let is_own = overridden.is_some() || own.is_some_and(|own| own.sections.iter().any(|it| it.contains(declared)));
        self.setting(key, value, Some((if is_own { Layer::Environment } else { Layer::Declaration }, location)))
    }
}
