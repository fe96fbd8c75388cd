//! The languages for which packages are generated, and the services that have code in them.
//!
//! A service with `command` or `external` has generated code if it declares a `language`, but it has no stub and is not
//! built.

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

/// The generated code of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Library {
    /// A Rust crate.
    Crate,
    /// A module of a language's package.
    Package(Language),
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
    /// The language of its stub; `None` for Rust, and for a service with `command` or `external`.
    pub fn language(&self) -> Option<Language> {
        match self.implementation {
            Implementation::Package(language) => Some(language),
            Implementation::Generated
            | Implementation::Command(_)
            | Implementation::External
            | Implementation::Guest { .. } => None,
        }
    }

    /// Whether it is built from a stub, in any language. Such a service has retries, dead letters, metrics and probes.
    pub fn is_generated(&self) -> bool {
        matches!(self.implementation, Implementation::Generated | Implementation::Package(_))
    }

    /// Whether it is built from a generated Rust crate.
    pub fn is_rust(&self) -> bool {
        matches!(self.implementation, Implementation::Generated)
    }

    /// Whether it runs generated code, with or without a stub, and so has retries and dead letters.
    pub fn has_generated_code(&self) -> bool {
        self.generated_code().is_some()
    }

    /// Whether it has a generated Rust library, with or without a stub.
    pub fn has_rust_library(&self) -> bool {
        self.generated_code() == Some(Library::Crate)
    }

    /// The language of the package that has a module for it, with or without a stub.
    pub fn package_language(&self) -> Option<Language> {
        match self.generated_code()? {
            Library::Package(language) => Some(language),
            Library::Crate => None,
        }
    }

    /// Whether it is launched with an HTTP port that has the runtime's metrics. A `command` declares that by using the
    /// runtime's readiness path.
    pub fn serves_metrics(&self) -> bool {
        match self.command() {
            Some(command) => self.has_generated_code() && command.ready.as_deref() == Some("/ready"),
            None => self.is_generated(),
        }
    }

    fn generated_code(&self) -> Option<Library> {
        match self.implementation {
            Implementation::Generated => Some(Library::Crate),
            Implementation::Package(language) => Some(Library::Package(language)),
            Implementation::Command(_) | Implementation::External | Implementation::Guest { .. } => self.library,
        }
    }
}

impl Topology {
    /// The languages other than Rust in which services are built.
    pub fn languages(&self) -> BTreeSet<Language> {
        self.services.iter().filter_map(Service::language).collect()
    }

    /// The services that are built in one language.
    pub fn services_in(&self, language: Language) -> impl Iterator<Item = &Service> + Clone {
        self.services.iter().filter(move |service| service.language() == Some(language))
    }

    /// The languages other than Rust that have a package, because a service or `package` names them. They are the same
    /// in all environments.
    pub fn package_languages(&self) -> BTreeSet<Language> {
        let used = self.as_declared().services.iter().filter_map(Service::package_language);
        used.chain(Language::ALL.into_iter().filter(|language| self.package().entry(*language).is_some())).collect()
    }

    /// Whether Rust crates are generated. Rust is the default for a manifest without services.
    pub fn has_rust_package(&self) -> bool {
        let declared = self.as_declared();
        self.package().rust.is_some()
            || declared.rust_libraries().next().is_some()
            || (declared.services.is_empty() && self.package_languages().is_empty())
    }

    /// The services that have a generated Rust library, with or without a stub.
    pub fn rust_libraries(&self) -> impl Iterator<Item = &Service> + Clone {
        self.services.iter().filter(|service| service.has_rust_library())
    }

    /// The services that have a module in a language's package, with or without a stub.
    pub fn package_services(&self, language: Language) -> impl Iterator<Item = &Service> + Clone {
        self.services.iter().filter(move |service| service.package_language() == Some(language))
    }
}
