//! Checks a manifest against the platform restrictions in `platform`.
//!
//! All these findings can be allowed, because platforms and vendor contracts change.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::subject;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::access::{DeclaredAcl, declared};
use crate::internal::ir::{Cluster, Environment, Topic, Topology, User};
use crate::platform::{Limitation, Platform, RESTRICTIONS, Restriction};
use crate::rule::Rule;
use crate::source::{Location, Spanned};

const SETTING: Rule = Rule {
    code: "platform::setting",
    severity: Severity::Warning,
    summary: "A topic setting that the platform of an environment does not support, or a value above the platform's \
              limit.",
    why: "The platform refuses to create the topic, or ignores the setting.",
    example: "\
environments:
  prod:
    profile: msk-serverless
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9098\"]
      security: { protocol: sasl_ssl, mechanism: aws-msk-iam, region: eu-west-1 }
topics: { clicks: { value: string, config: { segment.ms: 1h } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
environments:
  prod:
    profile: msk-serverless
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9098\"]
      security: { protocol: sasl_ssl, mechanism: aws-msk-iam, region: eu-west-1 }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const REPLICAS: Rule = Rule {
    code: "platform::replicas",
    severity: Severity::Warning,
    summary: "A replication factor that the platform of an environment does not allow.",
    why: "The platform refuses to create the topic.",
    example: "\
environments: { prod: { profile: confluent-cloud, cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] } } }
topics: { clicks: { value: string, replication_factor: 2 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
environments: { prod: { profile: confluent-cloud, cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] } } }
topics: { clicks: { value: string, replication_factor: 3 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const LOGIN: Rule = Rule {
    code: "platform::login",
    severity: Severity::Warning,
    summary: "A SASL mechanism that the platform of an environment does not support.",
    why: "No client can authenticate.",
    example: "\
environments:
  prod:
    profile: msk
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9096\"]
      security: { protocol: sasl_ssl, mechanism: plain, username: shop, password: \"${SHOP_PASSWORD}\" }
",
    fix: "\
environments:
  prod:
    profile: msk
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9096\"]
      security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: shop, password: \"${SHOP_PASSWORD}\" }
",
};

const ACCESS: Rule = Rule {
    code: "platform::access",
    severity: Severity::Warning,
    summary: "`access` in a manifest with an environment whose platform or SASL mechanism does not use Kafka ACLs.",
    why: "The ACLs that `plan` shows neither permit nor restrict anything there.",
    example: "\
environments:
  prod:
    profile: msk-serverless
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9098\"]
      security: { protocol: sasl_ssl, mechanism: aws-msk-iam, region: eu-west-1 }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
access: {}
",
    fix: "\
environments:
  prod:
    profile: msk-serverless
    cluster:
      provider: external
      bootstrap_servers: [\"b1:9098\"]
      security: { protocol: sasl_ssl, mechanism: aws-msk-iam, region: eu-west-1 }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const USER: Rule = Rule {
    code: "platform::user",
    severity: Severity::Warning,
    summary: "A user that `apply` cannot create on the platform of an environment, or not with these mechanisms.",
    why: "The user could not authenticate as the manifest declares.",
    example: "\
environments: { prod: { profile: msk, cluster: { provider: external, bootstrap_servers: [\"b1:9096\"] } } }
access: { users: { analytics: { password: \"${ANALYTICS_PASSWORD}\" } } }
",
    fix: "\
environments: { prod: { profile: msk, cluster: { provider: external, bootstrap_servers: [\"b1:9096\"] } } }
access: {}
",
};

const PRINCIPAL: Rule = Rule {
    code: "platform::principal",
    severity: Severity::Warning,
    summary: "A principal that is not an ID of the kind that the platform of an environment assigns.",
    why: "No client authenticates as that principal, so its ACLs are rejected or have no effect.",
    example: "\
environments: { prod: { profile: confluent-cloud, cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] } } }
topics: { clicks: { value: string, replication_factor: 3 } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], principal: \"User:sa-8w2k1x\" } }
access: {}
",
    fix: "\
environments: { prod: { profile: confluent-cloud, cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] } } }
topics: { clicks: { value: string, replication_factor: 3 } }
producers: { web: { topics: [clicks], principal: \"User:sa-3n7q5d\" } }
consumers: { log: { topics: [clicks], principal: \"User:sa-8w2k1x\" } }
access: {}
",
};

pub(super) const RULES: &[Rule] = &[SETTING, REPLICAS, LOGIN, ACCESS, USER, PRINCIPAL];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, environment) in topology.current_environments() {
        findings.extend(iam_access(topology, environment));
        let Some(profile) = &environment.profile else { continue };
        for restriction in RESTRICTIONS.iter().filter(|restriction| restriction.platform == profile.value) {
            let found = conflicts(topology, environment, restriction);
            findings.extend(found.into_iter().map(|finding| {
                let why = RULES.iter().find(|rule| rule.code == finding.code).map_or("", |rule| rule.why);
                finding
                    .label(
                        profile.location,
                        format!("environment `{}` is on {}", environment.name, profile.value.name()),
                    )
                    .note(format!("{why} Source: {}, as of {}.", restriction.source, restriction.read))
            }));
        }
    }
}

/// The findings for the parts of a manifest that conflict with one restriction.
fn conflicts(topology: &Topology, environment: &Environment, restriction: &Restriction) -> Vec<Diagnostic> {
    let platform = restriction.platform;
    match &restriction.limitation {
        Limitation::Settings(known) => {
            let is_known =
                |key: &str| known.iter().any(|known| key == *known || known.ends_with('.') && key.starts_with(known));
            settings(topology, |key, _| {
                (!is_known(key)).then(|| format!("{} does not support this topic setting", platform.name()))
            })
        }
        Limitation::Max(limited, max) => settings(topology, |key, value| {
            let is_above = key == *limited && value.parse::<i64>().is_ok_and(|value| value > *max);
            is_above.then(|| format!("{} allows at most {max}", platform.name()))
        }),
        Limitation::MaxByType { setting, smaller: (types, max), larger } => settings(topology, |key, value| {
            let is_above = key == *setting && value.parse::<i64>().is_ok_and(|value| value > *max);
            is_above.then(|| format!("{} allows at most {max} on {types}, and {larger} on others", platform.name()))
        }),
        Limitation::PrincipalIds(prefixes) => principals(topology, platform, prefixes),
        Limitation::Replicas(number) => {
            replicas(topology, platform, |found| found == *number, &format!("exactly {number}"))
        }
        Limitation::MinReplicas(min) => replicas(topology, platform, |found| found >= *min, &format!("at least {min}")),
        Limitation::OddReplicas => replicas(topology, platform, |found| found % 2 == 1, "an odd number"),
        Limitation::Mechanisms(known, why) => login(environment, |mechanism| known.contains(&mechanism), platform, why),
        Limitation::NoAcls(instead) => unsupported_acls(topology, platform, instead),
        Limitation::NoUsers(instead) => {
            users(topology, |_| true, &format!("cannot be created by `apply` on {}", platform.name()), instead)
        }
        Limitation::OneMechanism => {
            let what = format!("cannot have two mechanisms on {}", platform.name());
            users(topology, |user| user.credentials.len() > 1, &what, "specify one `mechanism`")
        }
    }
}

/// A finding for each location that sets a value for which `refuses` returns a reason.
fn settings(topology: &Topology, refuses: impl Fn(&str, &str) -> Option<String>) -> Vec<Diagnostic> {
    let mut places: BTreeMap<(Location, &str), (String, Vec<&Topic>)> = BTreeMap::new();
    for topic in topology.managed_topics() {
        for (key, value) in &topic.config {
            if let Some(why) = refuses(key, &value.value) {
                places.entry((value.location, key)).or_insert((why, Vec::new())).1.push(topic);
            }
        }
    }
    let finding = |((location, key), (why, topics)): ((Location, &str), (String, Vec<&Topic>))| {
        SETTING
            .finding(format!("`{key}` of {} is not accepted: {why}", subject(&topics)))
            .label(location, "set here")
            .help("remove the setting, or allow the finding with a reason")
    };
    places.into_iter().map(finding).chain(internal_settings(topology, &refuses)).collect()
}

/// Like `settings`, for internal topics. A setting that is inherited from a declared topic is skipped, because it is
/// reported for that topic.
fn internal_settings(topology: &Topology, refuses: &impl Fn(&str, &str) -> Option<String>) -> Vec<Diagnostic> {
    let is_inherited = |key: &str, value: &str| {
        topology.managed_topics().any(|topic| topic.config.get(key).is_some_and(|declared| declared.value == value))
    };
    let mut findings = Vec::new();
    for service in &topology.services {
        let failures = topology.failure_topics(service).into_iter().flat_map(|topic| topic.config);
        let flows = topology.flow_topics(service).into_iter().flat_map(|topic| topic.config);
        let refused = failures.chain(flows).filter_map(|(key, value)| {
            let why = refuses(&key, &value).filter(|_| !is_inherited(&key, &value))?;
            Some((key, why))
        });
        findings.extend(refused.collect_map().into_iter().map(|(key, why)| {
            SETTING
                .finding(format!("the internal topics of {} `{}` need `{key}`: {why}", service.noun(), service.name))
                .label(service.declared, "they are created for this service")
                .help("run the service on another platform, or allow the finding if `topology plan` accepts the topics")
        }));
    }
    findings
}

/// A finding for each principal that gets ACLs, but is not an ID of the kind that the platform assigns.
fn principals(topology: &Topology, platform: Platform, prefixes: &[&str]) -> Vec<Diagnostic> {
    let is_id = |name: &str| {
        name == "*" || name.bytes().all(|byte| byte.is_ascii_digit()) || prefixes.iter().any(|it| name.starts_with(it))
    };
    let mut places: BTreeMap<String, Location> = BTreeMap::new();
    for DeclaredAcl { acl, place, .. } in topology.access.iter().flat_map(|_| declared(topology)) {
        if !acl.principal.strip_prefix("User:").is_some_and(is_id) {
            places.entry(acl.principal).or_insert(place);
        }
    }
    let finding = |(principal, place): (String, Location)| {
        PRINCIPAL
            .finding(format!("`{principal}` is not a principal on {}", platform.name()))
            .label(place, "an ACL is created for this")
            .help("set `principal` to the ID of a service account, such as `User:sa-3n7q5d`")
    };
    places.into_iter().map(finding).collect()
}

fn replicas(
    topology: &Topology,
    platform: Platform,
    is_accepted: impl Fn(u32) -> bool,
    wanted: &str,
) -> Vec<Diagnostic> {
    let mut places: BTreeMap<Location, (u32, Vec<&Topic>)> = BTreeMap::new();
    for topic in topology.managed_topics() {
        let Spanned { value, location } = &topic.replication_factor;
        if let Some(count) = value.count().filter(|count| !is_accepted(count.get())) {
            places.entry(*location).or_insert((count.get(), Vec::new())).1.push(topic);
        }
    }
    let finding = |(location, (number, topics)): (Location, (u32, Vec<&Topic>))| {
        REPLICAS
            .finding(format!("{} cannot have {number} replicas on {}", subject(&topics), platform.name()))
            .label(location, format!("{} requires {wanted}", platform.name()))
            .help("change `replication_factor`")
    };
    places.into_iter().map(finding).collect()
}

fn login(
    environment: &Environment,
    is_known: impl Fn(crate::internal::ir::SaslMechanism) -> bool,
    platform: Platform,
    why: &str,
) -> Vec<Diagnostic> {
    let Cluster::External(cluster) = &environment.cluster else { return Vec::new() };
    let token = environment.authentication.cluster.token.as_ref();
    let is_iam = token.is_some_and(|token| matches!(token.value, crate::internal::ir::TokenSource::AwsMskIam { .. }));
    let is_msk = matches!(platform, Platform::Msk | Platform::MskServerless);
    let (location, why) = match (&cluster.security.sasl, token) {
        (Some(sasl), _) if !is_known(sasl.mechanism) => (sasl.username.location(), why),
        (None, Some(token)) if is_iam && !is_msk => (token.location, "only Amazon MSK accepts IAM"),
        // MSK Serverless requires IAM. Only a missing token is reported, because a token from a file or a command may
        // be an IAM token.
        (None, None) if platform == Platform::MskServerless => (cluster.bootstrap_servers.location, why),
        _ => return Vec::new(),
    };
    let what = if cluster.security.sasl.is_some() || token.is_some() { "SASL mechanism" } else { "security protocol" };
    let message = format!("{} does not support the {what} of environment `{}`", platform.name(), environment.name);
    vec![LOGIN.finding(message).label(location, why.to_owned())]
}

fn unsupported_acls(topology: &Topology, platform: Platform, instead: &str) -> Vec<Diagnostic> {
    let Some(access) = &topology.access else { return Vec::new() };
    let finding = ACCESS
        .finding(format!("`access` has no effect on {}", platform.name()))
        .label(access.declared, "declared here")
        .help(instead);
    vec![finding]
}

/// Reports `access` in an environment whose services authenticate with IAM, whether or not it has a `profile`. MSK
/// Serverless is skipped, because its profile already reports that it has no ACLs.
fn iam_access(topology: &Topology, environment: &Environment) -> Option<Diagnostic> {
    let (access, token) = (topology.access.as_ref()?, environment.authentication.cluster.token.as_ref()?);
    let is_serverless = environment.profile.as_ref().is_some_and(|profile| profile.value == Platform::MskServerless);
    (matches!(token.value, crate::internal::ir::TokenSource::AwsMskIam { .. }) && !is_serverless).then(|| {
        ACCESS
            .finding(format!(
                "`access` has no effect on the services of environment `{}`, which use IAM",
                environment.name
            ))
            .label(access.declared, "declared here")
            .label(token.location, "the services authenticate with IAM")
            .note(
                "Amazon MSK stores Kafka ACLs, but does not apply them to IAM identities. Source: \
                 https://docs.aws.amazon.com/msk/latest/developerguide/iam-access-control.html.",
            )
            .help("grant access with IAM policies; allow this finding if the ACLs are for SCRAM or TLS clients")
    })
}

fn users(topology: &Topology, is_refused: impl Fn(&User) -> bool, what: &str, help: &str) -> Vec<Diagnostic> {
    let refused = topology.access.iter().flat_map(|access| &access.users).filter(|user| is_refused(user));
    let finding = |user: &User| {
        USER.finding(format!("user `{}` {what}", user.name)).label(user.name.location, "declared here").help(help)
    };
    refused.map(finding).collect()
}
