//! The languages other than Rust for which packages are generated.

use std::collections::BTreeSet;
use std::fmt;

use super::{Implementation, Service, Topology};

/// A language other than Rust in which producers and consumers can be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Language {
    /// Python.
    Python,
    /// Java.
    Java,
}

impl Language {
    /// Every language.
    pub const ALL: [Self; 2] = [Self::Python, Self::Java];

    /// Its name in the manifest and in paths.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Python => "python",
            Self::Java => "java",
        }
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Python => "Python",
            Self::Java => "Java",
        })
    }
}

impl Service {
    /// The language of its generated package; `None` for Rust, and for a service that is not generated.
    pub fn language(&self) -> Option<Language> {
        match self.implementation {
            Implementation::Package(language) => Some(language),
            Implementation::Generated | Implementation::Command(_) | Implementation::External => None,
        }
    }

    /// Whether it runs generated code, in any language. Such a service has retries, dead letters, metrics and probes.
    pub fn is_generated(&self) -> bool {
        matches!(self.implementation, Implementation::Generated | Implementation::Package(_))
    }

    /// Whether it is built from a generated Rust crate.
    pub fn is_rust(&self) -> bool {
        matches!(self.implementation, Implementation::Generated)
    }
}

impl Topology {
    /// The languages other than Rust that its services use.
    pub fn languages(&self) -> BTreeSet<Language> {
        self.services.iter().filter_map(Service::language).collect()
    }

    /// The services in one language.
    pub fn services_in(&self, language: Language) -> impl Iterator<Item = &Service> + Clone {
        self.services.iter().filter(move |service| service.language() == Some(language))
    }
}
