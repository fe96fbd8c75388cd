//! The names that the lock file assigns. They can change without any change to their types, if the lock was deleted.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::surface::Ecosystem;
use crate::file::File;
use crate::internal::lock;

/// The declared name of the type that owns each generated name, by the entry in the lock file.
#[derive(Default)]
pub(super) struct Names(BTreeMap<String, String>);

impl Names {
    pub(super) fn of(generated: &[File], ecosystem: Ecosystem) -> Self {
        let text = generated.iter().find(|file| file.path == lock::PATH).map_or("", |file| file.text.as_str());
        let scope = ecosystem.name().to_lowercase();
        let entries = lock::names(text).into_iter().filter(|(entry, _)| entry.starts_with(&scope));
        let owners = entries.filter_map(|(entry, owner)| {
            let (declared, file) = owner.split_once(" in ")?;
            // The other types are inferred or built in.
            (!file.starts_with('/')).then(|| (entry, declared.to_owned()))
        });
        Self(owners.collect_map())
    }

    /// Each name that is gone, or belongs to another type.
    pub(super) fn lost_since(&self, old: &Self) -> Vec<String> {
        let lost = old.0.iter().filter(|(entry, owner)| self.0.get(*entry) != Some(*owner));
        lost.map(|(entry, owner)| {
            let name = entry.rsplit(' ').next().unwrap_or(entry);
            format!("`{owner}` no longer has the name `{name}` in {}", lock::PATH)
        })
        .collect()
    }
}
