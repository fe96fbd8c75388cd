//! Has a worker validate the connectors that a plan creates or updates, and checks what the worker does not.
//!
//! A worker accepts a misspelt key and a reference that no config provider resolves. Its response lists every known key
//! with its resolved value, which shows both.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use schema::suggest::nearest;
use topology::internal::ir::{ConfigPart, ConfigText, ConnectorKind};

use super::client::{ConnectClient, MAX_REQUESTS, RawConfig, is_rebalancing};
use super::diff::problem;
use super::model::{ConnectorDefinition, SetConnector};
use super::plugins::{Class, Validation};
use super::unknown_keys::UnknownKeys;
use super::value::Values;
use crate::client::connection::Connection;
use crate::client::registry::transport::Transport;
use crate::model::error::{Error, Reason};
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::notice::connectors::UnknownConnectorKeys;
use crate::resource::step::Step;

/// The problems of the steps. A step that would reveal a password is removed, because its problem blocks the plan anyway.
pub(crate) async fn validate(
    connection: &Connection,
    cluster_id: &str,
    steps: &mut Vec<Step>,
    notices: &mut Vec<Notice>,
) -> Result<Vec<Problem>, Error> {
    let changes = steps.iter().filter_map(|step| match &step.change {
        Change::SetConnector(change) if !change.restarts() => Some((change, change.after.as_ref()?)),
        _ => None,
    });
    let changes: Vec<(&SetConnector, &ConnectorDefinition)> = changes.collect();
    let client = if changes.is_empty() { None } else { ConnectClient::of(connection)? };
    let Some(client) = client else { return Ok(Vec::new()) };
    let classes = client.blocking(ConnectClient::classes).await?;
    let (mut problems, mut requests) = (Vec::new(), Vec::new());
    let mut values = Values::new(cluster_id, &client);
    for (change, after) in changes {
        let name = &change.connector;
        match (class_problem(name, after, &classes), values.raw_config(after)) {
            (Some(problem), _) => problems.push(problem),
            (None, Err(why)) => {
                problems.push(problem(
                    name,
                    format!("connector `{name}` cannot be validated"),
                    &format!("{why}."),
                    "plan again",
                ));
            }
            (None, Ok(mut raw)) => {
                raw.insert("name".to_owned(), name.clone());
                let check = Check { client: client.clone(), change: change.clone(), after: after.clone(), raw };
                requests.push(move || check.run());
            }
        }
    }
    let mut revealing = BTreeSet::new();
    for verdict in Transport::concurrently(MAX_REQUESTS, requests).await {
        let Verdict { problems: found, notice, reveals } = verdict?;
        notices.extend(notice);
        problems.extend(found);
        revealing.extend(reveals);
    }
    steps.retain(|step| !matches!(&step.change, Change::SetConnector(change) if revealing.contains(&change.connector)));
    Ok(problems)
}

fn class_problem(name: &str, definition: &ConnectorDefinition, classes: &[Class]) -> Option<Problem> {
    let class = definition.class();
    let Some(found) = classes.iter().find(|known| known.is_named(class)) else {
        let simple = classes.iter().filter_map(|known| known.class.rsplit('.').next());
        let help = match nearest(class, classes.iter().map(|known| known.class.as_str()).chain(simple)) {
            Some(other) => format!("did you mean `{other}`?"),
            None => "install its plugin on the workers; `up` installs those that `plugins` lists".to_owned(),
        };
        let what = format!("the workers do not have the class `{class}` of connector `{name}`");
        let details: BTreeSet<String> = classes.iter().map(|known| known.class.clone()).collect();
        return Some(Problem {
            details: Vec::from_iter(details),
            ..problem(name, what, "They have these classes:", &help)
        });
    };
    let (declared, actual) = match (definition.kind, found.kind.as_str()) {
        (ConnectorKind::Source, "sink") => ("writes", "reads"),
        (ConnectorKind::Sink, "source") => ("reads", "writes"),
        _ => return None,
    };
    let what = format!("connector `{name}` has `{declared}`, but `{class}` is a {}", found.kind);
    Some(problem(
        name,
        what,
        "It would not use its topics as the manifest says.",
        &format!("list its topics under `{actual}`"),
    ))
}

/// The validation of one connector.
struct Check {
    client: ConnectClient,
    change: SetConnector,
    after: ConnectorDefinition,
    raw: RawConfig,
}

#[derive(Default)]
struct Verdict {
    problems: Vec<Problem>,
    notice: Option<Notice>,
    /// The name of the connector, if its configuration has a literal password.
    reveals: Option<String>,
}

impl Check {
    fn run(self) -> Result<Verdict, Error> {
        let name = &self.change.connector;
        let refused = |details: Vec<String>| {
            let what = format!("the workers refuse the configuration of connector `{name}`");
            let help = "correct its `config`; a class may also connect to its database while it validates";
            self.problem(what, ("They report:", help), details)
        };
        let validation = match self.client.validate(self.after.class(), &self.raw) {
            Ok(validation) => validation,
            // A class may throw an exception instead of reporting an error.
            Err(refusal) if matches!(refusal.status, 400 | 500) && !is_rebalancing(&refusal) => {
                let message = self.client.redact(&refusal.reason.to_string(), &self.raw);
                return Ok(Verdict { problems: Vec::from_iter(refused(vec![message])), ..Verdict::default() });
            }
            Err(refusal) if refusal.reason == Reason::Timeout || refusal.message.contains("Request timed out") => {
                return Err(Error::Server {
                    server: "Kafka Connect",
                    url: self.client.url().to_owned(),
                    action: format!("validate connector `{name}` in {} s", self.client.validating.timeout.as_secs()),
                    reason: Reason::Timeout,
                    help: "a class connects to its database while it validates; check the address in its `config`, and \
                           that the workers can reach it",
                });
            }
            Err(refusal) => {
                return Err(self.client.error_about(name, "validate", self.client.redacted(refusal, &self.raw)));
            }
        };
        let passwords = self.literal_passwords(&validation);
        let reveals = (!passwords.is_empty()).then(|| name.clone());
        let UnknownKeys { misspelt, others } = UnknownKeys::of(&self.change, &self.after, &validation);
        let notice = (!others.is_empty())
            .then(|| Notice::ConnectorKeysUnknown(UnknownConnectorKeys { connector: name.clone(), keys: others }));
        let problems = [
            self.problem(
                format!("the manifest contains a password of connector `{name}` in plain text"),
                ("Its class declares these keys as passwords:", "write `${env:NAME}` for a variable of the worker, or `${NAME}` for one of the CLI"),
                passwords,
            ),
            self.problem(
                format!("connector `{name}` has configuration that its class does not declare"),
                ("These keys look misspelt, and a worker would not report that:", "correct them; if the class does read one, add it to the connector's `unchecked_keys`"),
                misspelt,
            ),
            self.problem(
                format!("the workers do not resolve a reference of connector `{name}`"),
                ("The connector would get these values as they are written:", "check the workers' `config.providers`, and that the variable or file exists there; write `$${` if the class has this placeholder itself"),
                self.unresolved(&validation),
            ),
            refused(self.errors(&validation)),
        ];
        Ok(Verdict { problems: problems.into_iter().flatten().collect(), notice, reveals })
    }

    /// `None` if there are no details.
    fn problem(&self, what: String, (why, help): (&str, &str), details: Vec<String>) -> Option<Problem> {
        (!details.is_empty()).then(|| Problem { details, ..problem(&self.change.connector, what, why, help) })
    }

    fn text(&self, key: &str) -> Option<&ConfigText> {
        self.after.config.get(key)?.written.as_ref()
    }

    fn has_reference(&self, key: &str) -> bool {
        self.text(key).is_some_and(|text| text.parts().iter().any(|part| matches!(part, ConfigPart::Reference(_))))
    }

    fn literal_passwords(&self, validation: &Validation) -> Vec<String> {
        let keys = validation.configs.iter().filter_map(|entry| entry.definition.as_ref());
        let literal = keys.filter(|key| key.is_password() && self.text(&key.name).is_some_and(ConfigText::is_literal));
        literal.map(|key| format!("`{}`", key.name)).collect()
    }

    /// The keys whose value still has a reference after the worker has resolved them. A worker hides that for a password.
    fn unresolved(&self, validation: &Validation) -> Vec<String> {
        let unresolved = validation.configs.iter().filter_map(|entry| {
            let seen = entry.value.as_ref()?;
            let (text, resolved) = (self.text(&seen.name)?, seen.value.as_ref()?);
            let stays = |part: &ConfigPart<'_>| matches!(part, ConfigPart::Reference(reference) if resolved.contains(reference));
            text.parts().iter().any(stays).then(|| format!("`{}`: {}", seen.name, text.written()))
        });
        Vec::from_iter(unresolved.collect::<BTreeSet<_>>())
    }

    fn errors(&self, validation: &Validation) -> Vec<String> {
        let values = || validation.configs.iter().filter_map(|entry| entry.value.as_ref());
        // A message may quote what a config provider has resolved, or a password that only its class declares as one.
        let resolved = values().filter(|seen| self.has_reference(&seen.name)).filter_map(|seen| seen.value.as_ref());
        let passwords =
            validation.configs.iter().filter_map(|entry| entry.definition.as_ref().filter(|key| key.is_password()));
        let secrets = resolved.chain(passwords.filter_map(|key| self.raw.get(&key.name))).enumerate();
        let mut known: BTreeMap<String, String> =
            secrets.map(|(index, value)| (format!("{index}.password"), value.clone())).collect_map();
        known.extend(self.raw.clone());
        let errors = values().flat_map(|seen| seen.errors.iter().map(move |error| (&seen.name, error)));
        let one_line = |error: &str| error.split_whitespace().collect::<Vec<_>>().join(" ");
        errors.map(|(key, error)| format!("`{key}`: {}", one_line(&self.client.redact(error, &known)))).collect()
    }
}
