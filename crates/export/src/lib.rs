//! Renders a topology as the files that other tools need to deploy, monitor or document it.
//!
//! Every export is a function of its inputs: this crate has no disk, network or clock. Exports refer to secrets by name and
//! never contain their values.
//!
//! * [`Deployment`], [`resources`]: the inputs of the deployment formats.
//! * `service`: the environment variables, ports and instance limits of a service, for every format.
//! * `login`, [`Console`]: the credentials of a client, and the console, for every format.
//! * `connect`: the Kafka Connect workers and the connectors, for every format.
//! * [`dockerfile`], [`ImagePattern`]: the container images.
//! * `registration`: the script that registers schemas where `topology apply` is not run.
//! * [`kubernetes`], [`compose`], [`systemd`], [`asyncapi`], [`grafana`]: one module for each format.
//! * [`client`]: the Kafka client settings of a service in any language.
//! * [`Upgrade`]: the steps from the previous export to the new one.
//! * `name`, [`shell`], `text`: Kubernetes names, shell quoting, and the text that cannot be exported.
//! * `facade`: the released API.

pub mod resources;
mod service;
mod login;
mod console;
mod connect;
mod image;
mod registration;
mod upgrade;
mod name;
pub mod shell;
mod text;
mod deployment;
mod facade;

/// For the crates of this workspace. It may change in any release.
///
/// The facade has public modules with the names of these, whose files are beside those of all other modules.
#[doc(hidden)]
#[path = ""]
pub mod internal {
    pub mod dockerfile;
    pub mod kubernetes;
    pub mod compose;
    pub mod systemd;
    pub mod asyncapi;
    pub mod grafana;
    pub mod client;

    pub use crate::deployment::Deployment;
}

use topology::name::{PrincipalName, ServiceName};

pub use self::console::Console;
pub use self::facade::*;
pub use self::image::ImagePattern;
pub use self::upgrade::Upgrade;

/// The files of a deployment, and the work that is left to the operator.
#[derive(Debug)]
pub struct Exported {
    /// The files.
    pub files: Vec<File>,
    /// What could not be exported, each with the reason and a remedy.
    pub skipped: Vec<String>,
    /// What is exported but does not work without a further step, each with a remedy.
    pub warnings: Vec<String>,
}

/// Options that relax a deployment's default credentials.
#[derive(Clone, Copy, Debug, Default)]
pub struct Credentials {
    /// Whether all services use one Kafka login, even if `access` gives each its own principal.
    pub shared_login: bool,
    /// Whether `/state` and `/commands` need no token.
    pub no_http_token: bool,
}

/// An exported file.
#[derive(Clone, Debug)]
pub struct File {
    /// The file name, without a directory.
    pub name: String,
    /// The content.
    pub text: String,
}

impl File {
    fn new(name: &str, text: impl Into<String>) -> Self {
        Self { name: name.to_owned(), text: text.into() }
    }
}

/// Something in the manifest that the target format cannot express, and that must not be skipped.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// Strimzi has no users for this SASL mechanism.
    #[error("environment `{environment}` authenticates with `{mechanism}`, which Strimzi users do not support")]
    UnsupportedMechanism {
        /// The name of the environment.
        environment: String,
        /// The SASL mechanism, as the manifest writes it.
        mechanism: &'static str,
    },
    /// Strimzi uses the name of a user as a Kubernetes resource name.
    #[error("`{0}` cannot be a Strimzi user, because it is not a valid Kubernetes resource name")]
    UnsupportedPrincipal(PrincipalName),
    /// A DENY ACL has no equivalent in a `KafkaUser`.
    #[error("Strimzi cannot express the denial `{0}`; omitting it would widen access")]
    UnsupportedDenial(String),
    /// Strimzi's quotas are 32-bit integers.
    #[error("a quota of `{0}` exceeds Strimzi's maximum of 2,147,483,647")]
    QuotaTooLarge(PrincipalName),
    /// Two different things would get the same name.
    #[error("the export would use the name `{0}` for two different services, users or secrets")]
    NameCollision(String),
    /// A service with an `SQLite` outbox has several instances, but pods do not share a volume.
    #[error("`{0}` has an SQLite outbox and several instances, but each pod would have its own database")]
    ReplicatedSqlite(ServiceName),
    /// A string contains a character that the format cannot escape, so it would be altered or read as syntax.
    #[error("{place} has the character {character:?}, which this export cannot represent")]
    UnsupportedCharacter {
        /// Where the text is used.
        place: String,
        /// The first such character.
        character: char,
    },
    /// Compose would read part of the name of a `${VARIABLE}` as an operator.
    #[error("`{0}` is read from a variable whose name Compose does not support")]
    UnsupportedVariable(String),
    /// systemd would read the start of a program's name as an option, such as `+` for running as root.
    #[error("the program of `{0}` starts with `{1}`, which systemd would not read as part of its name")]
    UnsupportedProgram(ServiceName, char),
    /// A connector, a plugin or a property of the Connect workers would not work as it is declared.
    #[error("{problem}")]
    UnsupportedConnect {
        /// What would not work, and why.
        problem: String,
        /// The remedy.
        help: &'static str,
    },
}

impl Error {
    /// Advice on how to change the manifest to avoid this error.
    pub fn help(&self) -> &'static str {
        match self {
            Self::UnsupportedMechanism { .. } => "set `mechanism: scram-sha-512`",
            Self::UnsupportedConnect { help, .. } => help,
            Self::NameCollision(_) => "rename one of the services, principals or settings",
            Self::QuotaTooLarge(_) => "lower the quota to less than 2GiB, or remove it",
            Self::ReplicatedSqlite(_) => "set `instances: 1` in this environment, or use `outbox: postgres`",
            Self::UnsupportedCharacter { .. } => {
                "remove that character from the manifest, or from the name of the file"
            }
            Self::UnsupportedVariable(_) => {
                "name the variable with letters, digits and `_`, and do not start with a digit"
            }
            Self::UnsupportedProgram(..) => {
                "remove that character from `command`, or write a path that starts with `./`"
            }
            Self::UnsupportedPrincipal(_) => {
                "use only lower-case letters, digits, `-` and `.` in `principal`, and start and end with a letter or digit"
            }
            Self::UnsupportedDenial(_) => {
                "deny an operation that Strimzi supports to a `User:` principal, or manage ACLs with `topology apply`"
            }
        }
    }
}
