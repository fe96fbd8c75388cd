//! Finds boundary crossings: places where an included file affects a resource that it does not declare.
//!
//! A team reviews only its own files, so another file must not change the team's topics or give access to them. A
//! service that only reads another team's topic crosses no boundary. This module reports a crossing as a warning;
//! `policy` turns the warning into a violation if a policy has `boundaries`.
//!
//! * [`access`]: grants, ACLs, users, quotas, principals, groups and transactional ids.
//! * [`subjects`]: registry subjects that the topics of several files share.

mod access;
mod subjects;

use std::collections::BTreeSet;

use crate::diagnostic::Diagnostic;
use crate::grammar::word::text_of;
use crate::internal::ir::{
    Action, Declaration, DelegatedScope, Delegation, Environment, Namespace, Service, ServiceId, Topic, TopicId,
    Topology,
};
use crate::source::{FileId, Location, Spanned};

/// The code of a crossing that no policy covers.
pub(crate) const BOUNDARY: &str = "include::boundary";

/// An entry in an included file that affects a resource of another file.
pub(super) struct Crossing {
    /// The index of the environment, if the effect is limited to one.
    pub(super) environment: Option<usize>,
    /// The affected declaration, if there is one.
    pub(super) target: Option<Declaration>,
    pub(super) location: Location,
    pub(super) finding: Diagnostic,
}

/// What one entry of a manifest file does to a resource.
#[derive(Clone, Copy)]
struct Effect<'v> {
    action: Action,
    /// The words between the file and the target in a message, such as "overrides" or "grants access to".
    verb: &'v str,
    location: Location,
    environment: Option<usize>,
}

/// The resource that an [`Effect`] applies to.
#[derive(Clone)]
struct Target {
    /// Its kind and name, such as ``topic `orders` ``.
    description: String,
    /// Where it is declared; `None` if no file owns it.
    declared: Option<Location>,
    declaration: Option<Declaration>,
    /// Its name or pattern, if it is a topic.
    topic: Option<String>,
}

struct Checker<'t> {
    topology: &'t Topology,
    /// The index of the environment whose access and registry settings `topology` has, if those differ.
    environment: Option<usize>,
    crossings: Vec<Crossing>,
}

/// All crossings that the root manifest has not delegated.
pub(super) fn crossings(topology: &Topology) -> Vec<Crossing> {
    if topology.includes.is_empty() {
        return Vec::new();
    }
    let mut checker = Checker { topology, environment: None, crossings: Vec::new() };
    let teams = TeamFiles::of(topology);
    for (index, environment) in topology.environments.iter().enumerate() {
        checker.overrides(index, environment);
        checker.definition(index, environment, &teams);
    }
    checker.writes();
    checker.policies(&teams);
    if !topology.has_access_by_environment() && !topology.has_schema_overrides() {
        checker.crossings.extend(of_access_and_subjects(topology, None));
        return checker.crossings;
    }
    // The view keeps all topics and services, because their names have the same owner in every environment.
    let mut view = topology.clone();
    for environment in (0..topology.environments.len()).map(Some) {
        view.configure_access(environment);
        view.configure_schemas(environment);
        checker.crossings.extend(of_access_and_subjects(&view, environment));
    }
    checker.crossings
}

fn of_access_and_subjects(topology: &Topology, environment: Option<usize>) -> Vec<Crossing> {
    let mut checker = Checker { topology, environment, crossings: Vec::new() };
    access::check(&mut checker);
    subjects::check(&mut checker);
    checker.crossings
}

/// The team files: those reached through an `include` entry of the root manifest whose files declare a topic, a schema,
/// a service or a connector.
///
/// The files of any other entry count as parts of the root manifest, such as a file with a platform team's policies.
pub(super) struct TeamFiles<'t> {
    topology: &'t Topology,
    entries: BTreeSet<Location>,
}

impl<'t> TeamFiles<'t> {
    pub(super) fn of(topology: &'t Topology) -> Self {
        let topics = topology.topics.iter().map(|topic| topic.declared.file);
        let schemas = topology.schemas.iter().map(|schema| schema.declared.file);
        let services = topology.services.iter().map(|service| service.declared.file);
        let connectors = topology.connectors.iter().map(|connector| connector.declared.file);
        let files: BTreeSet<FileId> = topics.chain(schemas).chain(services).chain(connectors).collect();
        Self { topology, entries: files.into_iter().filter_map(|file| root_entry(topology, file)).collect() }
    }

    pub(super) fn contains(&self, file: FileId) -> bool {
        root_entry(self.topology, file).is_some_and(|entry| self.entries.contains(&entry))
    }
}

/// The entry of the root's `include` through which a file is reached.
fn root_entry(topology: &Topology, file: FileId) -> Option<Location> {
    topology.controllers(file).filter_map(|file| topology.includes.get(&file).copied()).last()
}

impl<'v> Effect<'v> {
    fn new(action: Action, verb: &'v str, location: Location) -> Self {
        Self { action, verb, location, environment: None }
    }

    fn only_in(self, environment: usize) -> Self {
        Self { environment: Some(environment), ..self }
    }
}

impl Target {
    fn topic(topology: &Topology, id: TopicId) -> Self {
        let topic = &topology[id];
        Self {
            description: format!("topic `{}`", topic.name),
            // The topic with the ownership records belongs to no file, even if a file declares it.
            declared: (topic.name.as_str() != Topic::OWNERSHIP_RECORDS).then_some(topic.declared),
            declaration: Some(Declaration::Topic(id)),
            topic: Some(topic.name.to_string()),
        }
    }

    fn service(topology: &Topology, id: ServiceId) -> Self {
        let service = &topology[id];
        Self {
            description: format!("{} `{}`", service.noun(), service.name),
            declared: Some(service.declared),
            declaration: Some(Declaration::Service(id)),
            topic: None,
        }
    }

    fn of(topology: &Topology, declaration: Declaration) -> Self {
        match declaration {
            Declaration::Topic(id) => Self::topic(topology, id),
            Declaration::Service(id) => Self::service(topology, id),
            _ => {
                let (noun, name, declared) = super::policy::describe(topology, declaration);
                let description = format!("{noun} `{name}`");
                Self { description, declared: Some(declared), declaration: Some(declaration), topic: None }
            }
        }
    }

    /// A resource that belongs to no file.
    fn unowned(description: String) -> Self {
        Self { description, declared: None, declaration: None, topic: None }
    }

    /// A resource that belongs to this declaration, such as ``group `billing` ``.
    fn part(self, resource: &str) -> Self {
        Self { description: format!("{resource} of {}", self.description), ..self }
    }
}

impl Checker<'_> {
    fn overrides(&mut self, index: usize, environment: &Environment) {
        let topology = self.topology;
        let effect = |verb, location| Effect::new(Action::Override, verb, location).only_in(index);
        for (id, entry) in &environment.overrides.topics {
            self.check(effect("overrides", entry.location), &Target::topic(topology, *id));
        }
        for (id, entry) in &environment.overrides.services {
            self.check(effect("overrides", entry.location), &Target::service(topology, *id));
        }
        for (id, entry) in &environment.overrides.connectors {
            self.check(effect("overrides", entry.location), &Target::of(topology, Declaration::Connector(*id)));
        }
        for (id, entry) in &environment.overrides.schemas.settings {
            self.check(effect("overrides", entry.location), &Target::of(topology, Declaration::Schema(*id)));
        }
        for (declared, entry) in environment.overrides.access.iter().flat_map(|access| &access.overrides) {
            let target = Target { declared: Some(*declared), ..Target::unowned(entry.target.clone()) };
            self.check(Effect { action: Action::Grant, ..effect("overrides", entry.location) }, &target);
        }
        for given in &environment.settings {
            let Some((id, _)) = topology.services().find(|(_, it)| it.name.as_str() == given.service) else { continue };
            if environment.overrides.services.get(&id).is_none_or(|entry| !entry.location.contains(given.declared)) {
                self.check(effect("overrides a setting of", given.declared), &Target::service(topology, id));
            }
        }
    }

    /// Checks an environment that an included file defines. The definition decides where every topic is created, and
    /// its `defaults`, `kubernetes` and `prefix` apply to all topics or services.
    fn definition(&mut self, index: usize, environment: &Environment, teams: &TeamFiles<'_>) {
        let (topology, name, file) = (self.topology, &environment.name, environment.declared.file);
        let verb = if file == topology.root_file() {
            return;
        } else if teams.contains(file) {
            format!("defines environment `{name}` for")
        } else if environment.overrides.has_defaults() || environment.kubernetes.entries().next().is_some() {
            format!("sets the defaults of environment `{name}` for")
        } else if environment.overrides.namespace.prefix.is_some() {
            format!("sets the prefix of environment `{name}` for")
        } else {
            return;
        };
        let effect = Effect::new(Action::DefineEnvironments, &verb, environment.declared).only_in(index);
        for declaration in topics_and_services(topology) {
            self.check(effect, &Target::of(topology, declaration));
        }
    }

    fn writes(&mut self) {
        let topology = self.topology;
        for (id, service) in topology.services() {
            let verb = format!("lets {} `{}` write to", service.noun(), service.name);
            self.writes_of(&verb, written_topics(service), |namespace| namespace.absent_services.contains_key(&id));
        }
        for (id, connector) in topology.connectors() {
            let verb = format!("lets connector `{}` write to", connector.name);
            self.writes_of(&verb, connector.writes(), |namespace| namespace.absent_connectors.contains_key(&id));
        }
    }

    /// Checks the topics of one writer, in the environments that have the writer.
    fn writes_of<'w>(
        &mut self,
        verb: &str,
        topics: impl Iterator<Item = &'w Spanned<TopicId>>,
        is_absent: impl Fn(&Namespace) -> bool,
    ) {
        let topology = self.topology;
        let has_writer = |index: &usize| !is_absent(&topology.environments[*index].overrides.namespace);
        let mut environments: Vec<Option<usize>> =
            (0..topology.environments.len()).filter(has_writer).map(Some).collect();
        if environments.len() == topology.environments.len() {
            environments = vec![None];
        }
        for topic in topics {
            for &environment in &environments {
                let effect = Effect { environment, ..Effect::new(Action::Write, verb, topic.location) };
                self.check(effect, &Target::topic(topology, topic.value));
            }
        }
    }

    /// Checks the policies in team files. A policy changes no resource, but it can block the deployments of other
    /// teams.
    fn policies(&mut self, teams: &TeamFiles<'_>) {
        let topology = self.topology;
        for policy in topology.policies.iter().filter(|policy| teams.contains(policy.name.location.file)) {
            let verb = format!("applies policy `{}` to", policy.name);
            let selected = super::policy::selected(topology, policy).into_iter().map(|(declaration, _)| declaration);
            // ACL rules can affect any topic or service.
            let has_acl_rules = policy.acls.is_some();
            for declaration in selected.chain(topics_and_services(topology).filter(|_| has_acl_rules)) {
                let effect = Effect::new(Action::SetPolicies, &verb, policy.name.location);
                self.check(effect, &Target::of(topology, declaration));
            }
        }
    }

    /// Records a crossing, unless the file with the effect controls the target, or the root manifest delegates the
    /// effect to that file.
    fn check(&mut self, effect: Effect<'_>, target: &Target) {
        if self.environment.zip(effect.environment).is_some_and(|(own, other)| own != other) {
            return;
        }
        let effect = Effect { environment: effect.environment.or(self.environment), ..effect };
        let (topology, file) = (self.topology, effect.location.file);
        let owner = target.declared.map_or(topology.root_file(), |declared| declared.file);
        let is_delegated = |delegation: &Delegation| self.delegates(delegation, effect, target);
        if topology.controls(file, owner) || topology.boundaries.delegations.iter().any(is_delegated) {
            return;
        }
        let (location, finding) = (effect.location, self.finding(effect, target));
        self.crossings.push(Crossing {
            environment: effect.environment,
            target: target.declaration,
            location,
            finding,
        });
    }

    fn delegates(&self, delegation: &Delegation, effect: Effect<'_>, target: &Target) -> bool {
        let topology = self.topology;
        let is_among = |files: &BTreeSet<FileId>, file| {
            // Naming a file in a delegation also covers the files that it includes. The root manifest is an exception,
            // because it would cover every file.
            let mut above = topology.controllers(file).filter(|above| *above != topology.root_file());
            files.contains(&file) || above.any(|above| files.contains(&above))
        };
        let covers = |scope: &DelegatedScope| {
            target.topic.as_ref().is_some_and(|topic| matches(&scope.topics, topic))
                || service_name(topology, target).is_some_and(|service| matches(&scope.services, service))
                || target.declared.is_some_and(|declared| is_among(&scope.declared_in, declared.file))
        };
        delegation.actions.contains(&effect.action)
            && is_among(&delegation.to, effect.location.file)
            && delegation
                .environments
                .as_ref()
                .is_none_or(|only| effect.environment.is_some_and(|it| only.contains(&it)))
            && delegation.scope.as_ref().is_none_or(covers)
    }

    fn finding(&self, effect: Effect<'_>, target: &Target) -> Diagnostic {
        let path = |file: FileId| self.topology.boundaries.paths.get(&file).map_or("", String::as_str);
        let file = path(effect.location.file);
        let (clause, remedy) = match target.declared.map(|declared| path(declared.file)) {
            Some(owner) => (format!("which `{owner}` declares"), format!("`{owner}`")),
            None => ("which it does not own".to_owned(), "the root manifest".to_owned()),
        };
        let scope = match (effect.action, &target.topic, service_name(self.topology, target)) {
            (Action::DefineEnvironments | Action::SetPolicies, ..) | (_, None, None) => String::new(),
            (_, Some(topic), _) => format!(", topics: [{topic:?}]"),
            (_, None, Some(service)) => format!(", services: [{service}]"),
        };
        let instead = match effect.action {
            Action::DefineEnvironments | Action::SetPolicies => "move it to the root manifest".to_owned(),
            _ => format!("remove it or move it to {remedy}"),
        };
        let message = format!("`{file}` {} {}, {clause}", effect.verb, target.description);
        let finding = Diagnostic::warning(BOUNDARY, message).label(effect.location, "this crosses the file's boundary");
        let finding = match target.declared {
            Some(declared) => finding.label(declared, "declared here"),
            None => finding,
        };
        finding.note("The owner does not review changes to this file.").help(format!(
            "{instead}, or add `{{ to: {file}, may: [{}]{scope} }}` to `delegations` of the root manifest",
            text_of(&effect.action)
        ))
    }
}

/// The topics that a service may write. An aggregate writes the commands that it receives over HTTP.
fn written_topics(service: &Service) -> impl Iterator<Item = &Spanned<TopicId>> {
    service.writes_with_dead_letters().chain(service.reads().next().filter(|_| service.is_aggregate()))
}

fn topics_and_services(topology: &Topology) -> impl Iterator<Item = Declaration> {
    let topics = topology.topics().map(|(id, _)| Declaration::Topic(id));
    let services = topology.services().map(|(id, _)| Declaration::Service(id));
    topics.chain(services).chain(topology.connectors().map(|(id, _)| Declaration::Connector(id)))
}

/// The name by which the `services` of a delegation select a service or a connector.
fn service_name<'t>(topology: &'t Topology, target: &Target) -> Option<&'t str> {
    match target.declaration? {
        Declaration::Service(id) => Some(topology[id].name.as_str()),
        Declaration::Connector(id) => Some(topology[id].name.as_str()),
        _ => None,
    }
}

/// Whether a name is among the names and prefixes of a delegation.
fn matches(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix)))
}
