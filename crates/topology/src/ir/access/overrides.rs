//! The access of each environment, for a manifest whose access differs between them.
//!
//! [`Topology::select`] replaces [`Topology::access`] as a whole. Without a selection, it has the entries of all
//! environments, as [`Topology::topics`] has all topics.

use std::collections::{BTreeMap, BTreeSet};

use super::Access;
use crate::internal::ir::{Environment, PasswordSource, Topology};
use crate::source::Location;

/// The access of one environment.
#[derive(Clone, Debug)]
pub(crate) struct EnvironmentAccess {
    /// Its entries, without the prefix; `None` if the environment does not manage ACLs.
    pub(crate) effective: Option<Access>,
    /// The location of its own `access` in each file.
    pub(crate) sections: Vec<Location>,
    /// The overrides of users and quotas, by the location of their declaration.
    pub(crate) overrides: BTreeMap<Location, AccessOverride>,
}

/// An entry in an environment for a user or a quota that is also declared outside of it.
#[derive(Clone, Debug)]
pub(crate) struct AccessOverride {
    /// What it overrides, such as ``user `audit` ``.
    pub(crate) target: String,
    pub(crate) location: Location,
    /// The keys that it sets.
    pub(crate) keys: Vec<String>,
}

impl Topology {
    /// Whether an entry of `access` has `environments`, or an environment has `access`.
    pub fn has_access_by_environment(&self) -> bool {
        self.layers.access.is_some()
    }

    /// The password files of the users of all environments, relative to the manifest.
    pub fn password_files(&self) -> BTreeSet<&str> {
        let sections = self.environments.iter().filter_map(|environment| self.access_in(environment));
        let users = sections.chain(self.all_access()).flat_map(|access| &access.users);
        let files = users.filter_map(|user| match &user.password {
            PasswordSource::File(path) => Some(path.as_str()),
            PasswordSource::Variable(_) => None,
        });
        files.collect()
    }

    /// The entries of all environments, without a prefix.
    pub(crate) fn all_access(&self) -> Option<&Access> {
        self.layers.access.as_ref().or(self.as_declared().access.as_ref())
    }

    /// The entries of an environment, without its prefix.
    pub(crate) fn access_in<'t>(&'t self, environment: &'t Environment) -> Option<&'t Access> {
        match &environment.overrides.access {
            Some(own) => own.effective.as_ref(),
            None => self.all_access(),
        }
    }

    /// Sets the access to that of the environment with this index.
    pub(crate) fn configure_access(&mut self, environment: Option<usize>) {
        if self.has_access_by_environment() {
            self.access =
                environment.map_or(self.all_access(), |index| self.access_in(&self.environments[index])).cloned();
        }
    }
}
