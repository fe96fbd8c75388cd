//! Describes how to upgrade from a deployed export to the next one, for every deployment format.
//!
//! Applying files only adds and updates resources. Each format compares its output with the previous files, and lists
//! what must also be stopped, replaced or moved. No step deletes data that cannot be restored from Kafka.
//!
//! * `flows`: records the stores of the processors, and finds their migrations.
//! * `inventory`: records the topics in an export that does not create them.
//! * `outboxes`: records the services with `outbox: postgres`.
//! * `topics`: the topic changes that only `topology` commands can make.

mod flows;
mod inventory;
pub(crate) mod outboxes;
mod topics;

use topology::internal::ir::{Service, Topology};

pub(crate) use self::flows::Flows;
pub(crate) use self::inventory::Inventory;
pub(crate) use self::topics::TopicChanges;
use crate::shell::quoted;
use crate::{File, service};

/// The export that a new one replaces.
#[derive(Clone, Copy, Debug, Default)]
pub struct Upgrade<'a> {
    /// The files of the previous export; empty if there is none. Files of other origins are ignored.
    pub previous: &'a [File],
    /// The directory of the new files, as the user wrote it; `None` if they are printed.
    pub output: Option<&'a str>,
}

/// Instructions in order, each with its shell commands.
#[derive(Debug, Default)]
pub(crate) struct Steps(Vec<(String, Vec<String>)>);

impl Upgrade<'_> {
    /// The shell-quoted path of an exported file, or of the output directory if `name` is empty.
    pub(crate) fn path(&self, name: &str) -> Option<String> {
        let directory = self.output?;
        let separator = if name.is_empty() || directory.ends_with('/') { "" } else { "/" };
        Some(quoted(&format!("{}{directory}{separator}{name}", if directory.starts_with('-') { "./" } else { "" })))
    }
}

/// The warning for previous files that contain no export of this topology.
pub(crate) fn unrecognised(upgrade: Upgrade<'_>) -> Option<String> {
    let warning = "the previous files have no export of this topology, so no upgrade steps are listed\n    \
                   help: if it is deployed, pass those files with `--previous`; if it has another name now, stop its old services";
    (!upgrade.previous.is_empty()).then(|| warning.to_owned())
}

/// The warning for a renamed service (`was`) when no previous export shows whether it still runs under its old name.
pub(crate) fn rename_warning(topology: &Topology, service: &Service, stop: impl Fn(&str) -> String) -> Option<String> {
    let old = &service.was.as_ref()?.value;
    let remedy = if service::has_sqlite(service) {
        ", which also move its SQLite database".to_owned()
    } else {
        format!(", or run `{}`", stop(old.as_str()))
    };
    topology.services.iter().all(|other| other.name != *old).then(|| {
        format!(
            "service `{}` was `{old}`, and this export does not stop what runs under the old name\n    \
             help: pass the deployed export with `--previous` for the exact steps{remedy}",
            service.name
        )
    })
}

/// The warning for a previous file that is damaged.
pub(crate) fn unreadable(file: &File) -> String {
    format!(
        "`{}` of the previous export is not valid YAML, so upgrade steps may be missing\n    \
         help: pass the files that are deployed with `--previous`",
        file.name
    )
}

impl Steps {
    /// Adds a step, unless it has no commands.
    pub(crate) fn run(&mut self, instruction: impl Into<String>, commands: impl IntoIterator<Item = String>) {
        let commands = Vec::from_iter(commands);
        if !commands.is_empty() {
            self.0.push((instruction.into(), commands));
        }
    }

    /// Adds a step that has no command.
    pub(crate) fn manual(&mut self, instruction: impl Into<String>) {
        self.0.push((instruction.into(), Vec::new()));
    }

    /// Adds a manual step if the name prefix changes.
    pub(crate) fn change_prefix(&mut self, old: &str, new: &str) {
        if old != new {
            self.manual(
                "The prefix changes, so the services start with empty topics, groups and state. Nothing is copied.\n\
                 Stop the writes, and wait until the groups have no lag and, for each outbox, the metric topology_outbox_seconds is 0.",
            );
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn append(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// The warning that lists the steps of an upgrade.
    pub(crate) fn upgrade_warning(&self) -> String {
        self.below("to upgrade from the previous export, run these steps in order:")
    }

    /// A heading, followed by the steps as an indented shell script.
    fn below(&self, heading: &str) -> String {
        let step = |((instruction, commands), number): (&(String, Vec<String>), usize)| {
            let commands: String = commands.iter().map(|command| format!("\n    {command}")).collect();
            format!("\n    # {number}. {}{commands}", instruction.replace('\n', "\n    #    "))
        };
        heading.to_owned() + &self.0.iter().zip(1..).map(step).collect::<String>()
    }
}

/// Names in backticks, separated by commas.
pub(crate) fn listed(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    names.into_iter().map(|name| format!("`{}`", name.as_ref())).collect::<Vec<_>>().join(", ")
}
