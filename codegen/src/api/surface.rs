//! The API of a package as a tree of named items, and the changes to it that break callers.

use std::collections::BTreeMap;

use topology::internal::ir::{Language, Service, Topology};

/// The item that contains all others.
pub(super) const PACKAGE: &str = "the package";

/// The language of a package.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Ecosystem {
    Rust,
    Python,
    Java,
}

/// The items, by the phrase that names each in a finding.
#[derive(Default)]
pub(super) struct Surface(BTreeMap<String, Item>);

pub(super) struct Item {
    parent: String,
    /// Its type or signature, with only the distinctions that the language makes.
    shape: String,
    /// What every user of the parent must do about the item, such as "must be set".
    pub(super) obligation: Option<&'static str>,
}

impl Ecosystem {
    pub(super) fn of(topology: &Topology) -> Vec<Self> {
        let others = topology.package_languages().into_iter().map(|language| match language {
            Language::Python => Self::Python,
            Language::Java => Self::Java,
        });
        others.chain(topology.has_rust_package().then_some(Self::Rust)).collect()
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Rust => "Rust",
            Self::Python => "Python",
            Self::Java => "Java",
        }
    }

    /// The packaged services, which are producers and consumers.
    pub(super) fn services(self, topology: &Topology) -> Vec<&Service> {
        match self {
            Self::Rust => topology.rust_libraries().filter(|service| service.processor().is_none()).collect(),
            Self::Python => topology.package_services(Language::Python).collect(),
            Self::Java => topology.package_services(Language::Java).collect(),
        }
    }

    /// The obligation for a case of an enum, if the compiler checks that all are covered.
    pub(super) fn case_obligation(self) -> Option<&'static str> {
        (self != Self::Python).then_some("must be covered by an exhaustive `match` or `switch`")
    }
}

impl Surface {
    pub(super) fn add(&mut self, parent: &str, name: String, shape: &str) -> &mut Item {
        self.0.entry(name).or_insert_with(|| Item {
            parent: parent.to_owned(),
            shape: shape.to_owned(),
            obligation: None,
        })
    }

    /// Each item that is gone, has another shape or has a new obligation, unless its parent explains that.
    pub(super) fn breaks_since(&self, old: &Self) -> Vec<String> {
        let has_same_parent = |item: &Item| match (self.0.get(&item.parent), old.0.get(&item.parent)) {
            (Some(now), Some(before)) => now.shape == before.shape,
            _ => item.parent.is_empty(),
        };
        let removed = old.0.iter().filter(|(name, item)| !self.0.contains_key(*name) && has_same_parent(item));
        let changed =
            self.0.iter().filter(|(_, item)| has_same_parent(item)).filter_map(|(name, item)| match old.0.get(name) {
                Some(before) if before.shape != item.shape => {
                    Some(format!("{name} changes from `{}` to `{}`", before.shape, item.shape))
                }
                Some(before) if before.obligation.is_some() => None,
                Some(_) => Some(format!("{name} now {}", item.obligation?)),
                None => Some(format!("{name} is new, and {}", item.obligation?)),
            });
        removed.map(|(name, _)| format!("{name} is removed or renamed")).chain(changed).collect()
    }
}
