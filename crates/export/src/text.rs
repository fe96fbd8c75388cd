//! Rejects manifest text that no deployment format can represent. Each format escapes all other text.

use topology::internal::ir::Cluster;
use topology::template::Template;
use topology::yaml::is_printable;

use crate::Error;
use crate::connect::Workers;
use crate::deployment::Deployment;
use crate::login::{self, LoginFile};
use crate::service::{self, Value, Variable};

/// Fails if a variable, an argument or a topic config contains a character that cannot be passed on unchanged.
pub(crate) fn check(deployment: Deployment<'_>) -> Result<(), Error> {
    for Variable { name, value } in variables(deployment) {
        let place = || format!("the value of `{name}`");
        if let Value::Literal(text) = &value {
            check_value(text, place)?;
        }
        // Templates and paths also appear in the instructions for the operator, one per line.
        if let Some(template) = template(&value) {
            check_line(&service::substituted(template, str::to_owned), place)?;
        }
    }
    for topic in &deployment.resources.topics {
        for text in topic.config.iter().flat_map(|(key, value)| [key, value]) {
            check_value(text, || format!("the `config` of topic `{}`", topic.name))?;
        }
    }
    Ok(())
}

/// The variables of all clients that come from the manifest.
pub(crate) fn variables(Deployment { topology, environment, .. }: Deployment<'_>) -> Vec<Variable> {
    let brokers = match &environment.cluster {
        Cluster::External(cluster) => cluster.bootstrap_servers.value.join(","),
        Cluster::Embedded(_) | Cluster::Kafka(_) => String::new(),
    };
    let services = topology.deployed_services();
    let own = services.flat_map(|service| service::variables(topology, environment, service, (&brokers, "")));
    let connect = Workers::of(topology, environment).into_iter().flat_map(|workers| workers.console_variables(None));
    own.chain(login::cluster(environment, &brokers)).chain(login::registry(environment, "")).chain(connect).collect()
}

/// The template of a value that contains `${VARIABLE}`s, or that of a file's source path; `None` for other values.
pub(crate) fn template(value: &Value) -> Option<&Template> {
    match value {
        Value::Template(template, _) | Value::File(LoginFile { source: Some(template), .. }) => Some(template),
        _ => None,
    }
}

/// Fails for NUL, which ends a string in C, and for the Unicode noncharacters, which systemd rejects.
pub(crate) fn check_value(text: &str, place: impl FnOnce() -> String) -> Result<(), Error> {
    refuse(text.chars().find(|character| *character == '\0' || is_noncharacter(*character)), place)
}

/// Fails for text that does not fit on one line without escapes.
pub(crate) fn check_line(text: &str, place: impl FnOnce() -> String) -> Result<(), Error> {
    refuse(text.chars().find(|character| !is_visible(*character)), place)
}

/// Whether a character can appear unescaped within a line in every format.
pub(crate) fn is_visible(character: char) -> bool {
    is_printable(character) && !is_noncharacter(character)
}

fn is_noncharacter(character: char) -> bool {
    ('\u{fdd0}'..='\u{fdef}').contains(&character) || u32::from(character) & 0xfffe == 0xfffe
}

pub(crate) fn refuse(character: Option<char>, place: impl FnOnce() -> String) -> Result<(), Error> {
    character.map_or(Ok(()), |character| Err(Error::UnsupportedCharacter { place: place(), character }))
}

/// Whether `name` is a valid variable name in both a shell and Compose.
pub(crate) fn is_variable_name(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|character| character.is_ascii_alphanumeric() || character == '_')
}
