//! Renders the variables and mounted files of a container. Compose reads the secrets from its own environment.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};
use topology::template::Template;

use super::{System, connect, literal, required};
use crate::connect::Workers;
use crate::deployment::Deployment;
use crate::login::{self, Client, FileKind, LoginFile};
use crate::service::{self, SecretScope, Value, Variable};
use crate::{Console, Error, console, text};

/// This variable is optional, because only temporary AWS credentials have a session token.
const SESSION_TOKEN: &str = "AWS_SESSION_TOKEN";

impl System<'_> {
    fn variables(&self, client: &Client<'_>) -> Vec<Variable> {
        let (brokers, registry) = self.addresses();
        let mut variables = client.variables(self.topology, self.environment, (&brokers, &registry));
        if login::uses_iam(self.environment) {
            let names = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", SESSION_TOKEN].map(str::to_owned);
            variables.extend(
                names.map(|name| Variable { value: Value::External(SecretScope::Cluster, name.clone()), name }),
            );
        }
        if let Some(service) = client.service {
            variables.extend(service::container_variables(service));
            variables.extend(self.credentials.http_token(self.topology, service));
        } else if client.is_console() {
            // The name of a Compose service resolves to all its replicas.
            let host = |service: &topology::internal::ir::Service| service.name.to_string();
            variables.extend(console::service_variables(self.topology, self.credentials, host));
            variables.extend(
                self.workers
                    .iter()
                    .flat_map(|workers| workers.console_variables(workers.are_deployed().then(connect::url))),
            );
        }
        variables
    }

    pub(super) fn environment_of(&self, client: &Client<'_>) -> Json {
        let entry = |Variable { name, value }| {
            let text = match value {
                Value::Template(template, _) => interpolated(&template),
                Value::Literal(text) => literal(&text),
                Value::File(file) => file.path(),
                Value::External(scope, key) => {
                    let variable = secret(self.prefix(client, scope), &key);
                    if name == SESSION_TOKEN { format!("${{{variable}:-}}") } else { required(&variable) }
                }
            };
            (name, text)
        };
        self.variables(client).into_iter().map(entry).collect()
    }

    /// The bind mounts. Credentials that rotate are mounted by directory, because a file mount ignores a rename.
    pub(super) fn mounts(&self, client: &Client<'_>) -> Vec<Json> {
        let mount = |file: &LoginFile| {
            let (source, target) = match directory(file) {
                Some((key, content)) => {
                    let variable = secret(self.prefix(client, file.scope), key);
                    (
                        format!("${{{variable}:?set it to a directory with {content} that user 10001 can read}}"),
                        file.directory(),
                    )
                }
                None => (host_path(file.source.as_ref()?), file.path()),
            };
            Some(json!({ "type": "bind", "source": source, "target": target, "read_only": true }))
        };
        let mut mounts: Vec<Json> = login::files(&self.variables(client)).filter_map(mount).collect();
        mounts.dedup();
        mounts
    }

    /// The prefix of a secret's variable name: the client's name unless the secret is shared, then the kind of secret.
    fn prefix<'c>(&self, client: &'c Client<'_>, scope: SecretScope) -> [Option<&'c str>; 2] {
        match scope {
            SecretScope::Cluster => [self.credentials.owner(self.topology, client), Some("kafka")],
            SecretScope::Http => [None, Some("topology_http")],
            SecretScope::Registry => [None, Some("schema_registry")],
            SecretScope::Connect => [None, Some("topology_connect")],
            SecretScope::Service => [Some(&client.name), None],
        }
    }

    /// Fails if two secrets would be read from one variable.
    pub(super) fn check_secrets(&self, console: Option<Console<'_>>) -> Result<(), Error> {
        let services = self.topology.deployed_services().map(|service| Client::of(self.topology, service));
        let workers = self.workers.filter(|workers| workers.are_deployed()).map(Workers::client);
        let clients: Vec<_> = services.chain(workers).chain(console.map(|_| console::client(self.topology))).collect();
        let mut prefixes = BTreeMap::new();
        for client in &clients {
            for variable in self.variables(client) {
                let provided = match &variable.value {
                    Value::External(scope, key) => Some((*scope, key.as_str())),
                    Value::File(file) => directory(file).map(|(key, _)| (file.scope, key)),
                    Value::Literal(_) | Value::Template(..) => None,
                };
                let Some((scope, key)) = provided else { continue };
                let prefix = self.prefix(client, scope);
                if prefixes.insert(secret(prefix, key), prefix).is_some_and(|other| other != prefix) {
                    return Err(Error::NameCollision(secret(prefix, key)));
                }
            }
        }
        Ok(())
    }
}

/// Fails if the name in a `${VARIABLE}` is not a valid variable name in Compose.
pub(super) fn check_variable_names(deployment: Deployment<'_>) -> Result<(), Error> {
    let is_unsupported = |Variable { value, .. }: &Variable| {
        let is_interpolated = !matches!(value, Value::File(file) if directory(file).is_some());
        is_interpolated
            && text::template(value).is_some_and(|template| !template.variables().all(text::is_variable_name))
    };
    text::variables(deployment)
        .into_iter()
        .find(is_unsupported)
        .map_or(Ok(()), |found| Err(Error::UnsupportedVariable(found.name)))
}

/// For a file that is mounted by directory: the key of the directory's variable, and the files that it must contain.
fn directory(file: &LoginFile) -> Option<(&'static str, &'static str)> {
    match file.kind {
        FileKind::Ca => None,
        FileKind::Certificate | FileKind::Key => Some(("tls_dir", "tls.crt and tls.key")),
        FileKind::Token => Some(("token_dir", "a file named token")),
    }
}

/// The variable that holds a secret.
fn secret(prefix: [Option<&str>; 2], key: &str) -> String {
    prefix.into_iter().flatten().chain([key]).collect::<Vec<_>>().join("_").replace('-', "_").to_uppercase()
}

/// The source of a bind mount. A leading `~` gets `./`, or Compose would expand it to the home directory.
fn host_path(template: &Template) -> String {
    let path = interpolated(template);
    if path.starts_with('~') { format!("./{path}") } else { path }
}

/// Renders a template so that Compose interpolates its variables and leaves all other text unchanged.
pub(super) fn interpolated(template: &Template) -> String {
    // NUL stands in for the `$` of each reference while the rest of the string is escaped.
    literal(&service::substituted(template, |name| required(name).replace('$', "\0"))).replace('\0', "$")
}
