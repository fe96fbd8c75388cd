//! Checks environments: Kafka versions, quorums, registries and unprotected secrets.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    AuthVariableKind, Authentication, Cluster, ConnectProvider, Coordination, Environment, EnvironmentSetting,
    KafkaCluster, Registry, SaslMechanism, SecurityProtocol, Service, Setting, SettingKind, TokenSource, Topology,
};
use crate::rule::Rule;
use crate::secret::has_password;
use crate::source::Location;
use crate::template::Template;

const OLD_KAFKA: Rule = Rule {
    code: "cluster::old-kafka",
    severity: Severity::Error,
    summary: "A Kafka version that is too old for its coordination mode.",
    why: "KRaft is production-ready since Kafka 3.3; earlier KRaft clusters cannot be upgraded. `up` does not support \
          versions before 3.0.",
    example: "environments: { local: { cluster: { provider: kafka, version: \"3.1.0\", coordination: kraft } } }\n",
    fix: "environments: { local: { cluster: { provider: kafka, version: \"3.9.1\", coordination: kraft } } }\n",
};

const UNKNOWN_KAFKA: Rule = Rule {
    code: "cluster::unknown-kafka",
    severity: Severity::Warning,
    summary: "A Kafka version that this version of `topology` does not know.",
    why: "The version is probably a typo. If it is a newer release, its settings and startup procedure may have \
          changed.",
    example: "environments: { local: { cluster: { provider: kafka, version: \"4.33.1\" } } }\n",
    fix: "environments: { local: { cluster: { provider: kafka, version: \"4.3.1\" } } }\n",
};

const TWO_BROKERS: Rule = Rule {
    code: "cluster::even-quorum",
    severity: Severity::Warning,
    summary: "A local KRaft cluster of two brokers.",
    why: "The controller quorum needs a majority of its voters. With two voters both must be running, so two brokers \
          are less available than one.",
    example: "environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 2 } } }\n",
    fix: "environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", brokers: 3 } } }\n",
};

const NO_REGISTRY: Rule = Rule {
    code: "registry::missing",
    severity: Severity::Error,
    summary: "An environment without a schema registry, although records have schema ids.",
    why: "Each record carries a schema id from the registry, so services cannot produce or consume without a registry.",
    example: "\
environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] } } }
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
    fix: "\
environments:
  prod:
    cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }
    registry: { url: \"https://registry.example.com\" }
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
",
};

const PLAINTEXT_SECRET: Rule = Rule {
    code: "cluster::unencrypted-credentials",
    severity: Severity::Warning,
    summary: "Credentials sent without encryption.",
    why: "`sasl_plaintext` does not encrypt traffic. Anyone on the network path can read the records and, with the \
          mechanism `plain`, the password. The same applies to a registry with an `http://` URL.",
    example: "\
environments:
  prod:
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9092\"]
      security: { protocol: sasl_plaintext, mechanism: plain, username: \"${USER}\", password: \"${PASSWORD}\" }
",
    fix: "\
environments:
  prod:
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9092\"]
      security: { protocol: sasl_ssl, mechanism: plain, username: \"${USER}\", password: \"${PASSWORD}\" }
",
};

const WRITTEN_SECRET: Rule = Rule {
    code: "cluster::written-password",
    severity: Severity::Warning,
    summary: "A password or another secret in plain text in the manifest.",
    why: "A manifest is committed to version control, so anyone who can read the repository or its history has the \
          password.",
    example: "\
environments:
  prod:
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9092\"]
      security: { protocol: sasl_ssl, mechanism: plain, username: shop, password: hunter2 }
",
    fix: "\
environments:
  prod:
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9092\"]
      security: { protocol: sasl_ssl, mechanism: plain, username: shop, password: \"${SHOP_PASSWORD}\" }
",
};

pub(super) const RULES: &[Rule] =
    &[OLD_KAFKA, UNKNOWN_KAFKA, TWO_BROKERS, NO_REGISTRY, PLAINTEXT_SECRET, WRITTEN_SECRET];

/// The latest known minor version of each major version of Kafka.
const LAST_MINOR: [(u32, u32); 2] = [(3, 9), (4, 4)];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for environment in &topology.environments {
        match &environment.cluster {
            Cluster::Kafka(cluster) => {
                findings.extend(version(cluster));
                findings.extend(quorum(cluster));
            }
            Cluster::Embedded(_) => {}
            Cluster::External(_) => findings.extend(unencrypted_cluster(environment)),
        }
        if matches!(environment.registry, Registry::Absent) {
            findings.extend(no_registry(topology, environment));
        }
        findings.extend(unencrypted_registry(environment));
        findings.extend(unencrypted_connect(environment));
        findings.extend(passwords(environment).filter_map(written_password));
        let variables = [environment.authentication.variables(), environment.authentication.connect_variables()];
        let secrets = variables.into_iter().flatten().filter(|it| it.kind == AuthVariableKind::Secret);
        findings.extend(secrets.filter_map(|secret| {
            if secret.is_partly_secret() {
                Some(plain_text(secret.value.location()))
            } else {
                written_password(&secret.value)
            }
        }));
        findings.extend(secret_settings(topology, environment).filter_map(written_setting));
        findings.extend(unencrypted_endpoints(environment));
    }
    findings.extend(topology.services.iter().flat_map(|service| &service.settings).filter_map(written_default));
    findings.extend(topology.services.iter().filter_map(written_argument));
}

fn version(cluster: &KafkaCluster) -> Option<Diagnostic> {
    let text = &cluster.version.value;
    let mut numbers = text.split('.').map(str::parse::<u32>);
    let (Some(Ok(major)), Some(Ok(minor))) = (numbers.next(), numbers.next()) else { return None };
    let location = cluster.version.location;
    let is_kraft = cluster.coordination.value == Coordination::Kraft;
    if is_kraft && (major, minor) < (3, 3) {
        return Some(
            OLD_KAFKA
                .finding(format!("Kafka {text} is too old for KRaft"))
                .label(location, "this version")
                .label(cluster.coordination.location, "KRaft is selected here")
                .note("KRaft is production-ready since Kafka 3.3.")
                .help("write `version: \"4.3.1\"`, or \"3.9.1\""),
        );
    }
    if major < 3 {
        return Some(
            OLD_KAFKA
                .finding(format!("Kafka {text} is too old to run as a local cluster"))
                .label(location, "this version")
                .note("Its tools and settings differ from those of Kafka 3.0 and later.")
                .help("write `version: \"3.9.1\"`, the last release that supports ZooKeeper"),
        );
    }
    let is_known = LAST_MINOR.iter().any(|(known, last)| major == *known && minor <= *last);
    (!is_known).then(|| {
        UNKNOWN_KAFKA
            .finding(format!("Kafka {text} is not a known version"))
            .label(location, "this version")
            .note("The known versions are 3.0 to 3.9 and 4.0 to 4.4.")
            .help("write `version: \"4.3.1\"`, unless you mean a newer release")
    })
}

fn quorum(cluster: &KafkaCluster) -> Option<Diagnostic> {
    (cluster.brokers.value.get() == 2 && cluster.coordination.value == Coordination::Kraft).then(|| {
        TWO_BROKERS
            .finding("a KRaft cluster of two brokers is unavailable when either broker stops")
            .label(cluster.brokers.location, "two brokers")
            .note("The controller quorum needs a majority of its voters, so both brokers must be running.")
            .help("write `brokers: 3`, or `brokers: 1`")
    })
}

fn no_registry(topology: &Topology, environment: &Environment) -> Option<Diagnostic> {
    let selected = topology.with_environment(Some(environment.name.as_str()));
    let (location, user) = selected.without_prefix().user_of_schema_ids()?;
    let finding = NO_REGISTRY
        .finding(format!("environment `{}` has no schema registry", environment.name))
        .label(environment.declared, "no `registry` here")
        .label(location, user)
        .note(
            "Each record carries a schema id from the registry, so services cannot produce or consume without a \
             registry.",
        )
        .help(
            "add `registry: { url: \"https://HOST\" }` to the environment, or `registry: local`; if JSON or Protobuf \
             values have no schema id, set `framing: none` on their topics instead",
        );
    Some(finding)
}

fn unencrypted_cluster(environment: &Environment) -> Option<Diagnostic> {
    let Cluster::External(cluster) = &environment.cluster else { return None };
    if cluster.security.protocol != SecurityProtocol::SaslPlaintext {
        return None;
    }
    let (what, location) = match &cluster.security.sasl {
        Some(sasl) if sasl.mechanism == SaslMechanism::Plain => {
            ("the password and all records", sasl.password.location())
        }
        Some(sasl) => ("all records", sasl.password.location()),
        None => ("the token and all records", environment.authentication.cluster.token.as_ref()?.location),
    };
    Some(
        PLAINTEXT_SECRET
            .finding(format!("environment `{}` sends {what} without encryption", environment.name))
            .label(location, "credentials over `sasl_plaintext`")
            .note("Anyone on the network path can read the traffic.")
            .help("write `protocol: sasl_ssl`"),
    )
}

fn unencrypted_connect(environment: &Environment) -> Option<Diagnostic> {
    let ConnectProvider::External { url, credentials } = &environment.connect.provider else { return None };
    let (what, secret) = match credentials {
        Some((_, password)) => ("the password for Kafka Connect", password.location()),
        None => ("the token for Kafka Connect", environment.authentication.connect.token.as_ref()?.location),
    };
    unencrypted_http(environment, what, &Template::new(&url.value, url.location), secret)
}

fn unencrypted_registry(environment: &Environment) -> Option<Diagnostic> {
    let Registry::External { url, credentials } = &environment.registry else { return None };
    let (what, secret) = match credentials {
        Some((_, password)) => ("the registry's password", password.location()),
        None => ("the registry's token", environment.authentication.registry.token.as_ref()?.location),
    };
    unencrypted_http(environment, what, &Template::new(&url.value, url.location), secret)
}

fn unencrypted_endpoints(environment: &Environment) -> impl Iterator<Item = Diagnostic> {
    let Authentication { cluster, registry, connect } = &environment.authentication;
    let tokens = [&cluster.token, &registry.token, &connect.token];
    tokens.into_iter().flatten().filter_map(|token| {
        let TokenSource::Oidc(client) = &token.value else { return None };
        unencrypted_http(environment, "a client secret", &client.endpoint, client.client_secret.location())
    })
}

fn unencrypted_http(environment: &Environment, what: &str, url: &Template, secret: Location) -> Option<Diagnostic> {
    let host = url.written().strip_prefix("http://")?;
    let is_here = ["localhost", "127.", "[::1]"].iter().any(|here| host.starts_with(here));
    (!is_here).then(|| {
        PLAINTEXT_SECRET
            .finding(format!("environment `{}` sends {what} without encryption", environment.name))
            .label(url.location(), "`http` is not encrypted")
            .label(secret, "the secret")
            .help("write `https://`")
    })
}

fn passwords(environment: &Environment) -> impl Iterator<Item = &Template> {
    let cluster = match &environment.cluster {
        Cluster::External(cluster) => cluster.security.sasl.as_ref().map(|sasl| &sasl.password),
        Cluster::Embedded(_) | Cluster::Kafka(_) => None,
    };
    let registry = match &environment.registry {
        Registry::External { credentials: Some((_, password)), .. } => Some(password),
        _ => None,
    };
    let connect = match &environment.connect.provider {
        ConnectProvider::External { credentials: Some((_, password)), .. } => Some(password),
        _ => None,
    };
    cluster.into_iter().chain(registry).chain(connect)
}

fn written_password(password: &Template) -> Option<Diagnostic> {
    password.variables().next().is_none().then(|| plain_text(password.location()))
}

fn plain_text(password: Location) -> Diagnostic {
    WRITTEN_SECRET
        .finding("the manifest contains a password in plain text")
        .label(password, "visible to anyone who can read this file")
        .help("write `\"${VARIABLE}\"`, and set the variable in the environment of the services")
}

fn secret_settings<'t>(
    topology: &'t Topology,
    environment: &'t Environment,
) -> impl Iterator<Item = &'t EnvironmentSetting> {
    environment.settings.iter().filter(|given| {
        let services = topology.services.iter().filter(|service| service.name.as_str() == given.service);
        services
            .flat_map(|service| &service.settings)
            .any(|it| it.name.as_str() == given.setting && given.is_secret(it))
    })
}

fn written_setting(EnvironmentSetting { service, setting, value, .. }: &EnvironmentSetting) -> Option<Diagnostic> {
    let is_written = value.variables().next().is_none() || has_password(value.written());
    (is_written && !value.written().is_empty()).then(|| {
        WRITTEN_SECRET
            .finding(format!("the manifest contains the secret of setting `{setting}` of `{service}` in plain text"))
            .label(value.location(), "visible to anyone who can read this file")
            .help("write `\"${VARIABLE}\"`, and set the variable in the environment of the services")
    })
}

/// Reports a password in the default of a setting. Settings of the type `secret` are skipped, because the resolver
/// already rejects their defaults.
fn written_default(setting: &Setting) -> Option<Diagnostic> {
    (setting.kind != SettingKind::Secret && setting.has_secret_default()).then(|| {
        WRITTEN_SECRET
            .finding(format!("the default of setting `{}` contains a password in plain text", setting.name))
            .label(setting.declared, "visible to anyone who can read this file or the generated code")
            .help("declare it as `{ type: secret }`, and give it the value `\"${VARIABLE}\"` in each environment")
    })
}

fn written_argument(service: &Service) -> Option<Diagnostic> {
    let command = service.command().filter(|command| command.secret_arguments().next().is_some())?;
    Some(
        WRITTEN_SECRET
            .finding(format!("the `command` of `{}` contains a password in plain text", service.name))
            .label(command.words.location, "visible to anyone who can read this file or the process list")
            .help("declare a setting of the type `secret`, and read its variable `TOPOLOGY_SETTING_<NAME>` in the program"),
    )
}
