//! Resolves `environments`: the clusters and registries that the topology can run on.
//!
//! Several files may have an entry for one environment, so that a team can write its overrides next to its topics. The entry
//! with `cluster` defines the environment, and the others only add overrides.

mod cluster;
mod security;
mod registry;
mod connect;
mod credentials;

use std::sync::Arc;

use indexmap::IndexMap;

use self::credentials::CredentialsReader;
use super::declared::Declared;
use super::fields::{Field, Fields, name};
use super::overrides::{self, Targets};
use super::section::{Roots, declared_twice};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::environment::ENVIRONMENT;
use crate::internal::ir::{
    Authentication, Cluster, Connect, EmbeddedCluster, Environment, KubernetesSettings, Registry,
};
use crate::source::{Location, Sources, Spanned};
use crate::template::Template;

/// The keys that belong in the entry that has `cluster`.
const DEFINING: [&str; 6] = ["profile", "registry", "connect", "defaults", "prefix", "kubernetes"];

/// Reads the environments of all files. Returns them with their indexes by name. If none is declared,
/// adds the default environment `local`, with `place` as its location.
pub(super) fn resolve<'t>(
    roots: &Roots<'t>,
    targets: &Targets<'_, 't>,
    place: Location,
    sources: &Sources,
    findings: &mut Findings,
) -> (Vec<Environment>, Declared<'t, usize>) {
    let mut entries: IndexMap<&str, Vec<(Field<'t>, Fields<'t>)>> = IndexMap::new();
    let mut defined: Vec<&str> = Vec::new();
    let mut declared = Declared::new("environment", "environments");
    for section in roots.fields("environments") {
        for entry in section.named_entries(findings).unwrap_or_default() {
            let fields = Fields::of_named(&ENVIRONMENT, entry.key, entry.value, findings);
            defined.extend(fields.and_then(|fields| fields.get("cluster")).map(|_| entry.key_name()));
            entries.entry(entry.key_name()).or_default().extend(fields.map(|fields| (entry, fields)));
            declared.declare(entry.key, None);
        }
    }
    // Order the environments by their defining entries. The first environment is the default, and an entry that only
    // adds overrides must not change the default.
    entries.sort_by_cached_key(|name, _| defined.iter().position(|known| known == name));
    let mut environments = Vec::new();
    for (name, parts) in &entries {
        let all: Vec<Fields<'t>> = parts.iter().map(|(_, fields)| *fields).collect();
        let only_adds = |fields: &Fields<'t>| {
            fields.place.file != place.file && DEFINING.iter().all(|key| fields.get(key).is_none())
        };
        if defined.is_empty() && *name == "local" && all.iter().all(only_adds) {
            let (overrides, settings) = overrides::resolve(&all, None, targets, findings);
            declared.declare_at("local", place, Some(0));
            environments.push(Environment { settings, overrides: Arc::new(overrides), ..default(place) });
            continue;
        }
        let Some((entry, fields)) = defining(parts, &defined, findings) else { continue };
        let (mut overrides, settings) = overrides::resolve(&all, fields.get("defaults"), targets, findings);
        overrides.namespace.prefix = fields.get("prefix").and_then(|field| field.name("prefix", findings));
        if let Some(environment) = environment(entry, fields, sources, findings) {
            declared.declare(entry.key, Some(environments.len()));
            environments.push(Environment { settings, overrides: Arc::new(overrides), ..environment });
        }
    }
    if environments.is_empty() {
        declared.declare_at("local", place, Some(0));
        environments.push(default(place));
    }
    (environments, declared)
}

/// Finds the entry that defines an environment, which is the one with `cluster`, and checks that the others only add
/// overrides.
fn defining<'p, 't>(
    parts: &'p [(Field<'t>, Fields<'t>)],
    defined: &[&str],
    findings: &mut Findings,
) -> Option<&'p (Field<'t>, Fields<'t>)> {
    let Some(part @ (first, _)) = parts.iter().find(|(_, fields)| fields.get("cluster").is_some()) else {
        let (entry, fields) = parts.first()?;
        match findings.nearest(entry.key_name(), defined.iter().copied()) {
            Some(nearest) => findings.push_absence(
                Diagnostic::error("manifest::missing-key", format!("{} has no `cluster`", fields.subject))
                    .label(fields.place, "no file gives this environment a `cluster`")
                    .help(format!("did you mean `{nearest}`?")),
            ),
            None => drop(fields.require("cluster", "{ provider: embedded, brokers: 3 }", findings)),
        }
        return None;
    };
    for (entry, fields) in parts.iter().filter(|(entry, _)| entry.key.location() != first.key.location()) {
        if fields.get("cluster").is_some() {
            findings.push(declared_twice("environment", entry.key, first.key.location()));
            continue;
        }
        for field in DEFINING.iter().filter_map(|key| fields.get(key)) {
            let message = format!("`{}` of {} is not next to its `cluster`", field.key_name(), fields.subject);
            findings.push(
                Diagnostic::error("environment::misplaced-key", message)
                    .label(field.key.location(), "this applies to the whole environment")
                    .label(first.key.location(), "the environment is defined here")
                    .note(
                        "Other files can add only `topics`, `services`, `connectors`, `schemas`, `access` and `settings` \
                         to an environment.",
                    )
                    .help("move the key to the file that defines the environment"),
            );
        }
    }
    Some(part)
}

fn default(place: Location) -> Environment {
    let brokers = Spanned::new(cluster::default_brokers(), place);
    Environment {
        name: "local".parse().expect("`local` is a valid name"),
        declared: place,
        profile: None,
        cluster: Cluster::Embedded(EmbeddedCluster { brokers, ephemeral: false }),
        registry: Registry::Local,
        connect: Connect::default(),
        authentication: Authentication::default(),
        kubernetes: KubernetesSettings::default(),
        settings: Vec::new(),
        overrides: Arc::default(),
    }
}

/// An environment without its overrides.
fn environment(
    entry: &Field<'_>,
    fields: &Fields<'_>,
    sources: &Sources,
    findings: &mut Findings,
) -> Option<Environment> {
    let declared = entry.key.location();
    let name = name("environment", entry.key.text(), declared, findings);
    let [mut of_cluster, mut of_registry, mut of_connect] =
        [sources.get(declared.file).directory(); 3].map(CredentialsReader::new);
    let cluster = fields.get("cluster").and_then(|field| cluster::resolve(&field, &mut of_cluster, findings));
    let registry = fields.get("registry").map(|field| registry::resolve(&field, &mut of_registry, findings));
    let connect = connect::resolve(fields.get("connect"), cluster.as_ref(), &mut of_connect, findings);
    let kubernetes = super::kubernetes::resolve(fields, findings);
    let (name, cluster) = (name?, cluster?);
    if let (Cluster::External(cluster), Some(Registry::Local), Some(field)) =
        (&cluster, &registry, fields.get("registry"))
    {
        registry::check_local(&field, cluster, findings);
    }
    let registry = registry.unwrap_or(match cluster {
        Cluster::Embedded(_) | Cluster::Kafka(_) => Registry::Local,
        Cluster::External(_) => Registry::Absent,
    });
    let profile = fields.get("profile").and_then(|field| field.word(findings));
    let authentication = Authentication {
        cluster: of_cluster.credentials,
        registry: of_registry.credentials,
        connect: of_connect.credentials,
    };
    Some(Environment { name, profile, cluster, registry, connect, authentication, kubernetes, ..default(declared) })
}

/// Reads a string that may contain `${VARIABLE}`s.
pub(super) fn template(field: &Field<'_>, findings: &mut Findings) -> Option<Template> {
    let text = field.verbatim("a string", findings)?;
    let is_open = |rest: &str| rest.split_once('}').is_none_or(|(name, _)| name.is_empty());
    if text.value.split("${").skip(1).any(is_open) {
        let message =
            format!("`{}` of {} has a `${{` that is not followed by a name and `}}`", field.key_name(), field.subject);
        let finding = Diagnostic::error("manifest::open-variable", message);
        findings.push(field.point(finding, "here").help("write an environment variable as `${NAME}`"));
        return None;
    }
    Some(Template::new(text.value, text.location))
}
