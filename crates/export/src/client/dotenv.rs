//! Renders the environment variables of a service as a dotenv file, which a POSIX shell can also source.

use topology::internal::ir::Registry;
use topology::template::Template;

use super::{ClientSettings, service_variables};
use crate::login;
use crate::service::{self, SecretScope, Value, Variable};

impl ClientSettings<'_> {
    /// Renders the variables that a service receives. A secret refers to the variable that holds it.
    pub fn dotenv(&self) -> String {
        let Self { topology, environment, service, .. } = *self;
        let registry = self.registry_url.unwrap_or_default();
        let mut variables = service::variables(topology, environment, service, (self.bootstrap_servers, registry));
        variables.retain(|variable| variable.name != "TOPOLOGY_SCHEMA_REGISTRY_URL");
        variables.extend(self.registry_url.map(|url| Variable::text("SCHEMA_REGISTRY_URL", url)));
        if service.is_generated() {
            let described = service_variables(topology, service).into_iter();
            variables.extend(described.map(|(name, text)| Variable { name, value: Value::Literal(text) }));
        }
        variables.iter().map(|variable| self.line(variable)).collect()
    }

    fn line(&self, Variable { name, value }: &Variable) -> String {
        if let Some(text) = self.authentication.get(name) {
            return format!("{name}={}\n", quoted(text));
        }
        let secret = self.environment.authentication.variables().into_iter().find(|known| known.name == *name);
        let template = match value {
            Value::Literal(text) => return format!("{name}={}\n", quoted(text)),
            Value::Template(template, _) => Some(template),
            Value::File(file) => file.source.as_ref(),
            Value::External(scope, key) => {
                secret.as_ref().map(|secret| &secret.value).or_else(|| self.source(*scope, key))
            }
        };
        match template.and_then(only_variable) {
            Some(variable) => format!("{name}=\"${{{variable}}}\"\n"),
            None if template.is_none() && self.is_required_setting(value) => {
                format!("# Set {name} yourself: it is required, and the manifest has no value for it.\n")
            }
            None => format!("# Set {name} yourself: its value is not printed.\n"),
        }
    }

    fn is_required_setting(&self, value: &Value) -> bool {
        let Value::External(SecretScope::Service, key) = value else { return false };
        let mut settings = self.topology.with_guests(self.service).flat_map(|service| &service.settings);
        settings.any(|setting| setting.name.as_str() == key && setting.default.is_none())
    }

    /// The manifest's template for an external value: a username, a password or a service setting.
    fn source(&self, scope: SecretScope, key: &str) -> Option<&Template> {
        let (username, password) = match (scope, &self.environment.registry) {
            (SecretScope::Cluster, _) => {
                login::security(self.environment)?.sasl.as_ref().map(|sasl| (&sasl.username, &sasl.password))?
            }
            (SecretScope::Registry, Registry::External { credentials: Some((username, password)), .. }) => {
                (username, password)
            }
            (SecretScope::Registry | SecretScope::Connect | SecretScope::Http, _) => return None,
            (SecretScope::Service, _) => {
                let is_in_process =
                    |name: &str| self.topology.with_guests(self.service).any(|it| it.name.as_str() == name);
                let mut settings = self.environment.settings.iter();
                let found = settings.find(|known| is_in_process(&known.service) && known.setting == key);
                return found.map(|known| &known.value);
            }
        };
        Some(if key == "username" { username } else { password })
    }
}

/// The variable's name if a template is exactly one variable. Other templates may contain part of a secret.
fn only_variable(template: &Template) -> Option<&str> {
    let mut variables = template.variables();
    let first = variables.next()?;
    let is_alone = variables.next().is_none() && service::substituted(template, |_| String::new()).is_empty();
    (is_alone && crate::text::is_variable_name(first)).then_some(first)
}

/// Quotes a value as one string, because dotenv parsers, unlike a shell, do not join adjacent quoted strings.
fn quoted(text: &str) -> String {
    if !text.contains(['\'', '\\']) {
        return crate::shell::quoted(text);
    }
    let escaped = ['\\', '"', '$', '`']
        .iter()
        .fold(text.to_owned(), |text, special| text.replace(*special, &format!("\\{special}")));
    format!("\"{escaped}\"")
}
