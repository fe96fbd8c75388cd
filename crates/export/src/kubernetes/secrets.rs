//! Maps the variables and files of a container to Secrets and `ConfigMaps`, and renders the commands that create those.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use super::strimzi::Login;
use super::{Kafka, System};
use crate::connect::Workers;
use crate::login::{self, Client, FileKind, LoginFile};
use crate::service::{self, SecretScope, Value, Variable};
use crate::shell::quoted;
use crate::{Error, console};

/// The name suffix of the Secret for values that the manifest takes from variables. Most of them are addresses.
const ADDRESSES: &str = "kafka-addresses";
/// Where Kubernetes itself mounts and rotates the token of a pod's service account.
pub(super) const ACCOUNT_TOKEN: &str = "/var/run/secrets/kubernetes.io/serviceaccount/token";

/// The key of a Secret or `ConfigMap` that holds a value or a file.
pub(super) struct Source {
    pub(super) provider: Provider,
    pub(super) name: String,
    pub(super) key: String,
}

/// The Secrets and `ConfigMaps` that pods read, each with its keys and their arguments for `kubectl create`.
type Objects = BTreeMap<(Provider, String), BTreeMap<String, String>>;
/// The keys that exist already, as pairs of object name and key.
type Existing<'a> = BTreeSet<(&'a str, &'a str)>;

/// The kind of object that a [`Source`] names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Provider {
    ConfigMap,
    Secret,
    /// A Secret that Strimzi creates.
    Strimzi,
}

impl System<'_> {
    /// The connection variables and settings of a client.
    pub(super) fn variables(&self, client: &Client<'_>) -> Result<Vec<Variable>, Error> {
        let addresses = (&*self.bootstrap_servers(), &*self.registry_url());
        let mut variables = self.adapted(client.variables(self.topology, self.environment, addresses));
        match self.login() {
            Some(login @ Login::Password) => {
                for variable in variables.iter_mut().filter(|variable| variable.name == "TOPOLOGY_SASL_USERNAME") {
                    variable.value = Value::Literal(login.user_name(&client.principal)?);
                }
            }
            // The keys that Strimzi issues are not encrypted.
            Some(Login::Certificate) => variables.retain(|variable| variable.name != "TOPOLOGY_SSL_KEY_PASSWORD"),
            Some(Login::Token) | None => {}
        }
        variables.extend(client.service.and_then(|service| self.credentials.http_token(self.topology, service)));
        if client.is_console() {
            let host = |service: &_| self.name(&self.discovery_name(service));
            variables.extend(console::service_variables(self.topology, self.credentials, host));
            variables.extend(
                self.connect.iter().flat_map(|connect| connect.workers.console_variables(connect.deployed_url())),
            );
        }
        Ok(variables)
    }

    /// Adapts variables to the files that the platform provides: Strimzi's CA and the service account token.
    pub(super) fn adapted(&self, mut variables: Vec<Variable>) -> Vec<Variable> {
        if self.ca_secret().is_some() && self.environment.authentication.cluster.ca_file.is_none() {
            let file = LoginFile { scope: SecretScope::Cluster, kind: FileKind::Ca, source: None };
            variables.push(Variable { name: service::CA_FILE.to_owned(), value: Value::File(file) });
        }
        for Variable { value, .. } in &mut variables {
            if matches!(value, Value::File(file) if file.literal_source().as_deref() == Some(ACCOUNT_TOKEN)) {
                *value = Value::Literal(ACCOUNT_TOKEN.to_owned());
            }
        }
        variables
    }

    /// How the users of a Strimzi cluster authenticate.
    pub(super) fn login(&self) -> Option<Login> {
        self.kafka.as_ref()?.login
    }

    fn ca_secret(&self) -> Option<String> {
        self.kafka.as_ref().and_then(Kafka::ca_secret)
    }

    /// The Secret or `ConfigMap` key that stores a value; `None` for a literal. `client` is `None` for the schema Job.
    pub(super) fn source(&self, client: Option<&Client<'_>>, value: &Value) -> Result<Option<Source>, Error> {
        if let Some((name, key)) = self.issued(client, value)? {
            return Ok(Some(Source { provider: Provider::Strimzi, name, key: key.to_owned() }));
        }
        let owner = client.and_then(|client| self.credentials.owner(self.topology, client));
        let own = |owner: Option<&str>, suffix| owner.into_iter().chain([suffix]).collect::<Vec<_>>().join("-");
        // Strimzi reads the CA certificates of workers only from a Secret.
        let is_worker = client.is_some_and(|client| client.workers.is_some());
        let (suffix, key): (String, &str) = match value {
            Value::Literal(_) => return Ok(None),
            Value::Template(_, key) => (ADDRESSES.to_owned(), key),
            Value::File(file) if is_worker && file.kind == FileKind::Ca => {
                (own(Some("connect"), &file.volume()), file.name())
            }
            Value::File(file) => (file.volume_for(owner), file.name()),
            Value::External(SecretScope::Cluster, key) => (own(owner, "kafka-login"), key),
            Value::External(SecretScope::Registry, key) => ("registry-login".to_owned(), key),
            Value::External(SecretScope::Connect, key) => ("connect-login".to_owned(), key),
            Value::External(SecretScope::Http, key) => ("http-token".to_owned(), key),
            // The suffix avoids a collision with the Secret that Strimzi names after the service's user.
            Value::External(SecretScope::Service, key) => (own(client.map(|own| own.name.as_str()), "settings"), key),
        };
        let is_public = !is_worker && matches!(value, Value::File(file) if file.kind == FileKind::Ca);
        let provider = if is_public { Provider::ConfigMap } else { Provider::Secret };
        Ok(Some(Source { provider, name: self.name(&suffix), key: key.to_owned() }))
    }

    /// The Secret and the key of a value that Strimzi issues. A user's Secret is named after the user.
    fn issued(&self, client: Option<&Client<'_>>, value: &Value) -> Result<Option<(String, &'static str)>, Error> {
        let (login, key) = match value {
            Value::External(SecretScope::Cluster, key) if key == "password" => (Login::Password, "password"),
            Value::File(LoginFile { scope: SecretScope::Cluster, kind, .. }) => match kind {
                FileKind::Ca => return Ok(self.ca_secret().map(|name| (name, "ca.crt"))),
                FileKind::Certificate => (Login::Certificate, "user.crt"),
                FileKind::Key => (Login::Certificate, "user.key"),
                FileKind::Token => return Ok(None),
            },
            _ => return Ok(None),
        };
        let user = client.filter(|_| self.login() == Some(login));
        user.map(|client| Ok((login.user_name(&client.principal)?, key))).transpose()
    }

    /// A variable as an `env` entry of a container.
    pub(super) fn variable(&self, client: Option<&Client<'_>>, variable: &Variable) -> Result<Json, Error> {
        let Variable { name, value } = variable;
        Ok(match value {
            Value::Literal(text) => json!({ "name": name, "value": literal(text) }),
            Value::File(file) => json!({ "name": name, "value": file.path() }),
            Value::Template(..) | Value::External(..) => {
                let reference = self.source(client, value)?.map(|from| json!({ "name": from.name, "key": from.key }));
                json!({ "name": name, "valueFrom": { "secretKeyRef": reference } })
            }
        })
    }

    /// The services, the Connect workers and the console.
    fn clients(&self) -> Vec<Client<'_>> {
        let services = self.topology.deployed_services().map(|service| Client::of(self.topology, service));
        let workers = self.connect.iter().map(|connect| connect.workers).filter(|workers| workers.are_deployed());
        services
            .chain(workers.map(Workers::client))
            .chain(self.console.map(|_| console::client(self.topology)))
            .collect()
    }

    fn objects(&self) -> Result<Objects, Error> {
        let (clients, mut objects) = (self.clients(), Objects::new());
        let pods = clients.iter().map(|client| self.variables(client).map(|variables| (Some(client), variables)));
        let has_job = self.needs_schema_job() && self.skipped_schemas().is_none();
        for pod in pods.chain(has_job.then(|| Ok((None, self.script_variables())))) {
            let (client, variables) = pod?;
            for variable in &variables {
                let Some(Source { provider, name, key }) = self.source(client, &variable.value)? else { continue };
                let argument = format!(" {}", argument(variable, &key));
                objects.entry((provider, name)).or_default().insert(key, argument);
            }
        }
        Ok(objects)
    }

    /// The commands that create the missing keys of Secrets and `ConfigMaps`, except those that Strimzi issues.
    pub(super) fn provide(&self, existing: &Existing<'_>) -> Result<Vec<String>, Error> {
        let kubectl = self.kubectl();
        let command = |((provider, name), keys): ((Provider, String), BTreeMap<String, String>)| {
            let missing = keys.iter().filter(|(key, _)| !existing.contains(&(name.as_str(), key.as_str())));
            let arguments = String::from_iter(missing.map(|(_, argument)| argument.as_str()).collect::<BTreeSet<_>>());
            let (kind, subtype) =
                if provider == Provider::ConfigMap { ("configmap", "") } else { ("secret", " generic") };
            let mut command = format!("{kubectl} create {kind}{subtype} {name}{arguments}");
            if existing.iter().any(|(known, _)| *known == name) {
                command +=
                    &format!(" --dry-run=client -o json | {kubectl} patch {kind} {name} --patch-file /dev/stdin");
            }
            (provider != Provider::Strimzi && !arguments.is_empty()).then_some(command)
        };
        Ok(self.objects()?.into_iter().filter_map(command).collect())
    }

    /// The commands that copy Strimzi's Secrets from its namespace, for Secrets that have no copy yet.
    pub(super) fn copy_issued(&self, existing: &Existing<'_>) -> Result<Vec<String>, Error> {
        let Some(namespace) = self.kafka.as_ref().and_then(|kafka| kafka.remote_secrets(self.placement.namespace))
        else {
            return Ok(Vec::new());
        };
        let issued = self.objects()?.into_keys().filter(|(provider, _)| *provider == Provider::Strimzi);
        let command = |(_, name): (Provider, String)| {
            let (rename, kubectl) = (with_metadata(&json!({ "name": name })), self.kubectl());
            format!("kubectl -n {namespace} get secret {name} -o json | {rename} | {kubectl} apply --server-side -f -")
        };
        Ok(issued.filter(|(_, name)| existing.iter().all(|(known, _)| known != name)).map(command).collect())
    }

    /// The header comment with the commands that create the pods' Secrets and assign their IAM roles.
    pub(super) fn setup(&self) -> Result<String, Error> {
        let (kubectl, clients) = (self.kubectl(), self.clients());
        let first = "Create these first, and replace each `...` and <VARIABLE> with its value:";
        let copy = "Strimzi creates these Secrets in its own namespace. Copy them after the first apply, and whenever it renews them:";
        let text = paragraph(first, self.provide(&Existing::new())?.into_iter())
            + &paragraph(copy, self.copy_issued(&Existing::new())?.into_iter());
        let clients = clients.iter().filter(|_| login::uses_iam(self.environment));
        let roles = clients.map(|client| {
            format!("{kubectl} annotate serviceaccount {} eks.amazonaws.com/role-arn=...", self.name(&client.name))
        });
        Ok(text
            + &paragraph("After the first apply, give each ServiceAccount its IAM role, and restart the pods:", roles))
    }
}

/// A shell pipeline stage that replaces the metadata of a Kubernetes object.
pub(super) fn with_metadata(metadata: &Json) -> String {
    let patch = json!([{ "op": "replace", "path": "/metadata", "value": metadata }]);
    format!("kubectl patch --local -f - --type json -p {} -o json", quoted(&patch.to_string()))
}

/// A heading with its commands; empty without commands.
fn paragraph(heading: &str, commands: impl Iterator<Item = String>) -> String {
    let commands: Vec<String> = commands.collect();
    if commands.is_empty() { String::new() } else { format!("\n\n{heading}\n  {}", commands.join("\n  ")) }
}

/// The argument of `kubectl create` for the value of a variable.
fn argument(Variable { name, value }: &Variable, key: &str) -> String {
    let shown = |template| service::substituted(template, |name| format!("<{name}>"));
    match value {
        Value::Template(template, _) => quoted(&format!("--from-literal={key}={}", shown(template))),
        Value::File(LoginFile { kind: FileKind::Ca, source: Some(path), .. }) => {
            quoted(&format!("--from-file={key}={}", shown(path)))
        }
        Value::File(_) => format!("--from-file={key}=..."),
        _ if matches!(name.as_str(), "TOPOLOGY_HTTP_TOKEN" | "TOPOLOGY_CONSOLE_TOKEN") => {
            format!("--from-literal={key}=$(openssl rand -hex 32)")
        }
        _ => format!("--from-literal={key}=..."),
    }
}

/// Escapes Kubernetes' expansion of `$(NAME)` and `$$`.
pub(super) fn literal(text: &str) -> String {
    if text.contains("$(") || text.contains("$$") { text.replace('$', "$$") } else { text.to_owned() }
}
