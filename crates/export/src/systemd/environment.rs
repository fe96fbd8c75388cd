//! Renders the lines of a unit that provide its variables, certificates and tokens.
//!
//! A unit reads secret files through a group. `LoadCredential=` would copy them once, so they could not rotate.

use std::collections::BTreeSet;

use topology::internal::ir::Cluster;

use super::{BROKERS, REGISTRY, System, quoted};
use crate::login::{self, Client, FileKind, LoginFile};
use crate::name;
use crate::service::{SecretScope, Value, Variable, substituted};

/// The standard directories that systemd's `ProtectHome` and `DynamicUser` hide from a unit, on any host.
const HIDDEN_DIRECTORIES: [&str; 5] = ["/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"];

impl System<'_> {
    /// The lines for the connection and settings of a client, and for its `own` variables.
    pub(super) fn environment_lines(&self, client: &Client<'_>, own: Vec<Variable>) -> Vec<String> {
        let brokers = match &self.environment.cluster {
            Cluster::External(cluster) => cluster.bootstrap_servers.value.join(","),
            Cluster::Embedded(_) | Cluster::Kafka(_) => BROKERS.to_owned(),
        };
        let variables = client.variables(self.topology, self.environment, (&brokers, REGISTRY));
        let (mut lines, mut external, mut groups) = (Vec::new(), Vec::new(), BTreeSet::new());
        let assignment = |name, value| format!("Environment={}", quoted(&format!("{name}={value}").replace('%', "%%")));
        for Variable { name, value } in variables.into_iter().chain(own) {
            match value {
                Value::Literal(text) => lines.push(assignment(name, text)),
                Value::Template(template, _) => {
                    external.push(format!("{name}={}", quoted(&substituted(&template, |name| format!("<{name}>")))));
                }
                Value::External(..) => external.push(name),
                Value::File(file) => {
                    let (path, group) = self.place(client, &file);
                    let readers = group.as_ref().map_or("every user".to_owned(), |group| format!("the group {group}"));
                    lines.extend([format!("# Provide this file, readable by {readers}."), assignment(name, path)]);
                    groups.extend(group);
                }
            }
        }
        lines.extend(groups.iter().map(|group| format!("# groupadd --system {group}\nSupplementaryGroups={group}")));
        lines.extend(self.environment_file(client, &external));
        lines
    }

    fn environment_file(&self, client: &Client<'_>, required: &[String]) -> Vec<String> {
        let mut lines = Vec::new();
        if !required.is_empty() {
            lines.push(format!(
                "# This file must define {}, one per line, and be readable only by root.",
                required.join(", ")
            ));
        }
        if login::uses_iam(self.environment) {
            let note =
                "# Define AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY here, unless the `aws` CLI finds credentials.";
            lines.push(note.to_owned());
        }
        if !lines.is_empty() {
            let optional = if required.is_empty() { "-" } else { "" };
            lines.push(format!("EnvironmentFile={optional}{}/{}.env", self.config_dir, client.name));
        }
        lines
    }

    /// A file's path, and the group that may read it if it is secret. A shared file keeps a usable absolute path.
    fn place(&self, client: &Client<'_>, file: &LoginFile) -> (String, Option<String>) {
        let (system, is_secret) = (&self.topology.name.value, file.kind != FileKind::Ca);
        let owner =
            self.credentials.owner(self.topology, client).filter(|_| is_secret && file.scope == SecretScope::Cluster);
        let is_visible =
            |path: &String| path.starts_with('/') && !HIDDEN_DIRECTORIES.iter().any(|hidden| path.starts_with(hidden));
        let path = file.literal_source().filter(|path| owner.is_none() && is_visible(path));
        let volume = file.volume_for(owner);
        let path = path.unwrap_or_else(|| format!("{}/{volume}/{}", self.config_dir, file.name()));
        (path, is_secret.then(|| name::user(&format!("{system}-{volume}"))))
    }
}
