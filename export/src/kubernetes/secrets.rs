//! Renders the variables of a container, and the commands that create the Secrets that they refer to.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};
use topology::ir::Service;

use super::{Kafka, System, strimzi};
use crate::Error;
use crate::service::{self, SecretScope, Value, Variable};
use crate::shell::quoted;

/// The suffix of the Secret with the addresses that the manifest takes from variables.
const ADDRESSES: &str = "kafka-addresses";
/// The suffix of the Secret with the credentials of the schema registry.
pub(super) const REGISTRY_LOGIN: &str = "registry-login";

impl System<'_> {
    /// The connection variables and settings of a service.
    pub(super) fn variables(&self, service: &Service) -> Vec<Variable> {
        let addresses = (&*self.bootstrap_servers(), &*self.registry_url());
        let mut variables = service::variables(self.topology, self.environment, service, addresses);
        variables.extend(self.credentials.http_token(self.topology, service));
        variables
    }

    /// The name of the Secret that holds the external values of a scope.
    pub(super) fn secret(&self, service: &Service, owner: SecretScope) -> Result<String, Error> {
        Ok(match owner {
            SecretScope::Cluster if self.has_users() => strimzi::user_name(&self.topology.principal(service))?,
            SecretScope::Cluster if self.credentials.has_own_logins(self.topology) => {
                self.name(&format!("{}-kafka-login", service.name))
            }
            SecretScope::Http => self.name("http-token"),
            SecretScope::Cluster => self.name("kafka-login"),
            SecretScope::Registry => self.name(REGISTRY_LOGIN),
            // The suffix avoids the Secret that Strimzi names after the service's user.
            SecretScope::Service => self.name(&format!("{}-settings", service.name)),
        })
    }

    pub(super) fn has_users(&self) -> bool {
        self.kafka.as_ref().is_some_and(Kafka::has_users)
    }

    /// A variable as an `env` entry of a container.
    pub(super) fn variable(&self, service: &Service, variable: &Variable) -> Result<Json, Error> {
        let Variable { name, value } = variable;
        Ok(match value {
            Value::Literal(text) => json!({ "name": name, "value": literal(text) }),
            Value::Address(_, key) => self.address_variable(name, key),
            // A Strimzi user has the same name as its Secret.
            Value::External(SecretScope::Cluster, key) if self.has_users() && key == "username" => {
                json!({ "name": name, "value": strimzi::user_name(&self.topology.principal(service))? })
            }
            Value::External(owner, key) => from_secret(name, &self.secret(service, *owner)?, key),
        })
    }

    /// An `env` entry that reads an address from the Secret of addresses.
    pub(super) fn address_variable(&self, name: &str, key: &str) -> Json {
        from_secret(name, &self.name(ADDRESSES), key)
    }

    /// The key of the bootstrap servers in the Secret of addresses, if they contain variables.
    pub(super) fn bootstrap_key(&self) -> Option<&'static str> {
        match Value::bootstrap_servers(&self.bootstrap_servers(), self.environment) {
            Value::Address(_, key) => Some(key),
            Value::Literal(_) | Value::External(..) => None,
        }
    }

    /// The header of `services.yaml`: the commands that create the Secrets and the `ConfigMap` that the services need.
    pub(super) fn secrets(&self) -> Result<String, Error> {
        let mut secrets: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let mut addresses = BTreeMap::new();
        for service in self.topology.deployed_services() {
            for variable in self.variables(service) {
                if let Value::Address(template, key) = &variable.value {
                    addresses.insert(*key, service::substituted(template, |name| format!("<{name}>")));
                }
                if let Value::External(owner, key) = variable.value
                    && !(owner == SecretScope::Cluster && self.has_users())
                {
                    let value = if owner == SecretScope::Http { "$(openssl rand -hex 32)" } else { "..." };
                    let keys = secrets.entry(self.secret(service, owner)?).or_default();
                    keys.insert(format!(" --from-literal={key}={value}"));
                }
            }
        }
        let kubectl =
            self.placement.namespace.map_or("kubectl".to_owned(), |own| format!("kubectl -n {}", own.as_str()));
        let mut head = "The services. Build their images with the output of `topology export dockerfile`.".to_owned();
        if let Some(file) = self.ca_file() {
            head += &format!(
                "\n\n\
                 Create a ConfigMap with the CA certificates of the brokers:\n  \
                 {kubectl} create configmap {} --from-file=ca.crt={file}",
                self.name("kafka-ca")
            );
        }
        if let Some(namespace) = self.kafka.as_ref().and_then(|kafka| kafka.remote_secrets(self.placement.namespace)) {
            head += &format!(
                "\n\nStrimzi creates the Secrets of users and of its CA in namespace `{namespace}`. Copy those that the pods \
                 below refer to."
            );
        }
        if !addresses.is_empty() {
            let literal = |(key, value)| format!(" {}", quoted(&format!("--from-literal={key}={value}")));
            head += &format!(
                "\n\nCreate a Secret with the addresses, and replace each <VARIABLE> with its value:\n  \
                 {kubectl} create secret generic {}{}",
                self.name(ADDRESSES),
                addresses.into_iter().map(literal).collect::<String>()
            );
        }
        if !secrets.is_empty() {
            head += "\n\nCreate these Secrets first:";
        }
        for (name, keys) in secrets {
            let keys: String = keys.into_iter().collect();
            head += &format!("\n  {kubectl} create secret generic {name}{keys}");
        }
        Ok(head)
    }

    /// The CA file of an external cluster, quoted so that it fits on one line.
    pub(super) fn ca_file(&self) -> Option<String> {
        let file = service::ca_file(self.environment)
            .filter(|_| self.kafka.as_ref().is_none_or(|kafka| kafka.ca_secret().is_none()))?;
        Some(Json::from(file).to_string())
    }
}

/// Escapes Kubernetes' expansion of `$(NAME)` and `$$`.
pub(super) fn literal(text: &str) -> String {
    if text.contains("$(") || text.contains("$$") { text.replace('$', "$$") } else { text.to_owned() }
}

/// An `env` entry that reads a key of a Secret.
pub(super) fn from_secret(name: &str, secret: &str, key: &str) -> Json {
    json!({ "name": name, "valueFrom": { "secretKeyRef": { "name": secret, "key": key } } })
}
