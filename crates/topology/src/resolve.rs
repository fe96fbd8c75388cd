//! Resolves the syntax tree of a manifest to a [`Topology`]: names become ids, defaults become explicit, and schemas
//! are attached.
//!
//! All errors are reported in one run, each at its location. A node that an error makes unresolvable is omitted, and
//! references to it are not reported, so that one mistake gives one finding. An incorrect optional value is replaced by
//! its default. This module checks only what resolution needs; `lint` checks the rest.
//!
//! In reading order:
//! * [`fields`]: reads keys by name and values by type.
//! * [`mod@unit`], [`mod@time`]: durations, sizes and timestamps.
//! * [`mod@include`]: finds and parses included files; [`section`]: merges the sections of all files.
//! * [`declared`]: names and references to them.
//! * [`version`]: the version of the manifest. No later step knows it.
//! * [`allowance`]: `allow` entries; [`lints`]: lint levels.
//! * [`setting`]: settings of services; [`workload`]: their ports and resources; [`kubernetes`]: their pods.
//! * [`versioned_defaults`]: the defaults of generated services and of schemas.
//! * [`environment`], [`contract`] (schemas), [`topic`], [`service`] (producers, consumers), [`flow`] (processors,
//!   aggregates), [`connector`]: the sections.
//! * [`outputs`]: the stages without `into`; [`inference`]: their types and the stages of queries, for which the manifest
//!   is resolved again.
//! * [`dependency`]: the crates that processors and packages depend on.
//! * [`tables`]: the topics and schemas that the tables of a source imply.
//! * [`implementation`]: services without a stub; [`overrides`]: values that differ by environment.
//! * [`hosting`]: services that run in the process of another.
//! * [`presence`]: topics and services that exist only in some environments.
//! * [`internal`]: the retention of internal topics.
//! * [`policy`]: policies and their exemptions; [`delegation`]: what included files may do to the declarations of others.
//! * [`access`]: grants, ACLs, users and quotas.
//! * [`package`]: the generated packages and their runtime.
//! * [`budget`]: the cost budget.
//! * [`price`]: price files, which are not part of a manifest but are read in the same way.
//! * [`damage`]: the declarations that the errors have affected.

mod fields;
mod unit;
mod time;
mod include;
mod section;
mod declared;
mod version;
mod allowance;
mod lints;
mod environment;
mod tables;
mod outputs;
mod contract;
mod topic;
mod setting;
mod versioned_defaults;
mod workload;
mod kubernetes;
mod service;
mod dependency;
mod flow;
mod inference;
mod connector;
mod implementation;
mod language;
mod hosting;
mod overrides;
mod internal;
mod presence;
mod policy;
mod delegation;
mod access;
mod package;
mod broadcast;
mod budget;
mod price;
mod damage;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) use contract::Project;
pub(crate) use contract::file::{format_of, joined};
pub(crate) use include::included;
#[cfg(test)]
pub(crate) use include::tests::project as test_project;
pub(crate) use price::prices;
pub(crate) use version::too_new;

use connector::Connectors;
use fields::Fields;
use include::Included;
use outputs::Outputs;
use presence::Environments;
use schema::internal::CollectMap as _;
use section::Roots;
use service::Services;

use crate::findings::Findings;
use crate::grammar::MANIFEST;
use crate::grammar::topic::DEFAULTS;
use crate::internal::ir::{Choice, Layers, Payload, SchemaId, Service, Topology};
use crate::internal::rust::json::assign_style;
use crate::name::TopologyName;
use crate::source::{Sources, Spanned};
use crate::syntax::Tree;

/// Resolves as much of a manifest as possible; `None` if the manifest is not a mapping.
pub(crate) fn resolve(
    tree: &Tree<'_>,
    included: &[Included<'_>],
    project: &mut Project<'_>,
    findings: &mut Findings,
) -> Option<Topology> {
    let (mut outputs, start) = (Outputs::default(), (project.sources.clone(), findings.clone()));
    let mut topology = resolve_with((tree, included), (&outputs, None), project, findings)?;
    while outputs.has_placeholders() {
        outputs = outputs.next(inference::plan(&topology, &outputs));
        (*project.sources, *findings) = start.clone();
        outputs.plan.iter().flat_map(|plan| &plan.findings).for_each(|finding| findings.push(finding.clone()));
        let before_inference =
            outputs.plan.as_ref().filter(|plan| !plan.schemas.is_empty()).map(|_| Arc::new(topology));
        topology =
            Topology { before_inference, ..resolve_with((tree, included), (&outputs, None), project, findings)? };
    }
    if !topology.damage.omitted_topics.is_empty() {
        // Resolve again with `bytes` for the broken types, to fill `with_untyped_topics`. The sources and findings of
        // this second pass are discarded.
        let mut sources = project.sources.clone();
        let mut copy = Project { sources: &mut sources, files: project.files, rules: project.rules };
        let untyped =
            resolve_with((tree, included), (&outputs, Some(Payload::Bytes)), &mut copy, &mut findings.clone());
        topology.with_untyped_topics = untyped.map(Arc::new);
    }
    Some(topology)
}

/// One pass of [`resolve`]. `fallback` replaces a key or value type that cannot be resolved. Without a fallback, a
/// topic with such a type is omitted.
fn resolve_with(
    (tree, included): (&Tree<'_>, &[Included<'_>]),
    (outputs, fallback): (&Outputs, Option<Payload>),
    project: &mut Project<'_>,
    findings: &mut Findings,
) -> Option<Topology> {
    let root = Fields::of_root(&MANIFEST, tree.root()?, findings)?;
    let roots = Roots::new((root, tree.root()?.location()), included, findings);
    let name = topology_name(&root, findings);
    let version = version::resolve(&root, findings);
    let (runtime, runtime_dependency) = package::runtime::resolve(&root, findings);
    let allowances =
        roots.iter().flat_map(|(root, whole)| allowance::resolve(root, whole, project.rules, findings)).collect();
    let defaults =
        root.get("defaults").and_then(|field| Fields::read(&DEFAULTS, None, field.key, field.value, findings));
    let service_defaults = versioned_defaults::services(defaults.as_ref(), version.value, findings);
    let (protobuf_form, json_types, global_compatibility) =
        versioned_defaults::schemas(defaults.as_ref(), version.value, findings);
    let apply_defaults = versioned_defaults::apply(defaults.as_ref(), version.value, findings);
    let internal_retention = defaults.map_or_default(|fields| internal::retention(&fields, findings));
    let defaults = topic::defaults(defaults.as_ref(), findings);
    let connectors = roots.section("connectors", "connector", findings);
    let tables = tables::resolve(&connectors, project.sources, findings);
    let (schemas, section) = (roots.section("schemas", "schema", findings), roots.section("topics", "topic", findings));
    let mut contracts = contract::resolve((&schemas, &section), (&tables, outputs), project, findings);
    let mut choices = Vec::new();
    let topic::Topics { list: topics, settings, declared, only_in } =
        topic::resolve((&section, &tables), (&defaults, fallback), &contracts, &mut choices, findings);
    // A flow is checked against the types of its values, but adds keys, so the style is assigned before and after it.
    let keys = schemas_of(topics.iter().map(|topic| topic.key.value), &choices);
    assign_style(&mut contracts.schemas, json_types, &keys);
    let choices = RefCell::new(choices);
    let (topology, declared) = (&name.value, &declared);
    let scope = flow::Scope { topology, contracts: &contracts, topics: &topics, declared, choices: &choices, outputs };
    let services = Services::resolve(&roots, &scope, project, findings);
    let connectors =
        Connectors::resolve((&connectors, &tables), (declared, &services.declared), project.sources, findings);
    let targets =
        overrides::Targets { topics: &topics, topic_names: declared, services: &services, connectors: &connectors };
    let (mut environments, indexes) = environment::resolve(&roots, &targets, name.location, project.sources, findings);
    let mut known = Environments { roots: &roots, list: &mut environments, names: &indexes };
    presence::resolve((&only_in, &services.only_in, &connectors.only_in), known.list, &indexes, findings);
    connectors.distinguish(&mut known);
    let schema_settings = contract::overrides::resolve(&contracts, &mut known, findings);
    let names = policy::Names {
        environments: &indexes,
        schemas: &contracts.declared,
        topics: declared,
        services: &services.declared,
        connectors: &connectors.declared,
        principals: RefCell::default(),
    };
    let policies = policy::resolve(&roots.section("policies", "policy", findings), &names, findings);
    let boundaries = delegation::resolve(&root, included, (project.sources, &indexes), findings);
    let (access, all_access) = access::resolve(&mut known, declared, project.sources, findings);
    let budget = root.get("cost").and_then(|field| budget::resolve(&field, findings));
    let package = package::resolve(&root, &contracts, &keys, findings);
    let contract::Contracts { mut schemas, files, avro, avro_files, .. } = contracts;
    let stages = services.list.iter().filter_map(Service::processor).flat_map(|processor| &processor.flow);
    assign_style(&mut schemas, json_types, &(&keys | &schemas_of(stages.map(|stage| stage.key), &choices.borrow())));
    let topology = Topology {
        name,
        runtime,
        runtime_dependency,
        includes: included.iter().map(|file| (file.source, file.named)).collect_map(),
        environments,
        schemas,
        files,
        avro,
        avro_files,
        choices: choices.into_inner(),
        topics,
        access,
        budget,
        policies,
        exempt_principals: names.principals.into_inner(),
        boundaries: Arc::new(boundaries),
        allowances,
        lints: lints::resolve(&root, &version, project.rules, findings),
        service_defaults,
        protobuf_form,
        global_compatibility,
        apply_defaults,
        services: services.list,
        connectors: connectors.list,
        layers: Arc::new(Layers {
            defaults,
            internal_retention,
            topics: settings,
            services: services.settings,
            connectors: connectors.settings,
            schemas: schema_settings,
            access: all_access,
        }),
        package: Arc::new(package),
        selected: None,
        as_declared: None,
        damage: Arc::default(),
        with_untyped_topics: None,
        before_inference: None,
        name_lock: Arc::default(),
    };
    Some(finish(topology, (tree, included, &roots), (project.sources, outputs), findings))
}

/// As [`Topology::schemas_of`], before the topology exists.
fn schemas_of(payloads: impl Iterator<Item = Payload>, choices: &[Choice]) -> BTreeSet<SchemaId> {
    let mut schemas = BTreeSet::new();
    for payload in payloads {
        match payload {
            Payload::Schema(id) => schemas.extend([id]),
            Payload::OneOf(id) => schemas.extend(choices[id.index()].schemas.iter().map(|schema| schema.value)),
            _ => {}
        }
    }
    schemas
}

/// The steps that need the whole topology.
fn finish(
    mut topology: Topology,
    (tree, included, roots): (&Tree<'_>, &[Included<'_>], &Roots<'_>),
    (sources, outputs): (&Sources, &Outputs),
    findings: &mut Findings,
) -> Topology {
    topology.configure_connectors();
    language::check_names(&topology, findings);
    hosting::check(&topology, findings);
    internal::explain_references(&topology, findings);
    let mut damage = damage::assess((tree, included), &topology, sources, findings);
    damage.untyped_flows = tables::report_untyped(roots, &topology, findings);
    if let Some(plan) = &outputs.plan {
        (damage.untyped_stages, damage.drafts) = (plan.untyped.clone(), plan.drafts.clone());
    }
    Topology { damage: Arc::new(damage), ..topology }
}

/// The name of the topology. A missing or invalid name is replaced by a placeholder, so that the rest can be checked.
fn topology_name(root: &Fields<'_>, findings: &mut Findings) -> Spanned<TopologyName> {
    let field = root.require("topology", "NAME", findings);
    field.and_then(|field| field.name("topology", findings)).unwrap_or_else(|| {
        let stand_in = "topology".parse().expect("`topology` is a valid name");
        Spanned::new(stand_in, root.place)
    })
}
