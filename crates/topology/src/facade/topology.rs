//! The released topology, and how its edits reach the IR.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Index;
use std::sync::{Arc, OnceLock};

use super::environment::Environment;
use super::schema::{Policy, Schema};
use super::service::Service;
use super::topic::Topic;
use super::view::{Node as _, View};
use crate::internal::ir::{
    self, Access, Allowance, Budget, Choice, ChoiceId, Connector, ConnectorId, RuntimeSource, SchemaFile, SchemaId,
    ServiceId, TopicId,
};
use crate::name::TopologyName;
use crate::source::{FileId, Location, Spanned};

/// A whole event-driven system.
#[derive(Clone, Debug)]
pub struct Topology {
    /// The prefix of crates and consumer groups.
    pub name: Spanned<TopologyName>,
    /// The source of the runtime for generated services, unless there is a `Topology::runtime_dependency`.
    pub runtime: RuntimeSource,
    /// The included files, each with the location of the `include` entry that names it.
    pub includes: BTreeMap<FileId, Location>,
    /// The environments.
    pub environments: Vec<Environment>,
    /// The declarations under `schemas`.
    pub schemas: Vec<Schema>,
    /// The files of those schemas and every file that they import.
    pub files: BTreeMap<FileId, SchemaFile>,
    /// Every Avro type of those files.
    pub avro: schema::avro::Schemas,
    /// The Avro files, in the order in which `Topology::avro` numbers them; see `Topology::avro_location`.
    pub avro_files: Vec<FileId>,
    /// The schema lists of topics whose keys or values have several schemas.
    pub choices: Vec<Choice>,
    /// The declarations under `topics`.
    pub topics: Vec<Topic>,
    /// The `access` of the selected environment, if it has any.
    pub access: Option<Access>,
    /// The cost budget, if there is one.
    pub budget: Option<Budget>,
    /// The policies.
    pub policies: Vec<Policy>,
    /// The lint suppressions (`allow` entries).
    pub allowances: Vec<Allowance>,
    /// The services: producers, then processors, then consumers, each in the order of the manifest.
    pub services: Vec<Service>,
    /// The declarations under `connectors`; see `Topology::connectors`.
    pub connectors: Vec<Connector>,
    origin: Arc<Origin>,
}

/// The IR of which a topology is the view, and the conversions that results have borrowed from.
struct Origin {
    unedited: Conversion,
    /// Whether the public fields are placeholders; see [`Topology::sealed`].
    is_sealed: bool,
    edited: Retained<Conversion>,
    /// The services that were passed by reference, and that are not in the topology.
    foreign_services: Retained<(Service, ir::Service)>,
    declared: OnceLock<Topology>,
}

/// An IR, with the views of its declarations.
struct Conversion {
    model: Arc<ir::Topology>,
    environments: Vec<Environment>,
    schemas: Vec<Schema>,
    topics: Vec<Topic>,
    policies: Vec<Policy>,
    services: Vec<Service>,
}

/// A list that grows through a shared reference, and whose elements can be borrowed for as long as the list.
struct Retained<T>(OnceLock<Box<(T, Self)>>);

impl<T> Retained<T> {
    fn new() -> Self {
        Self(OnceLock::new())
    }

    fn find_or_add(&self, matches: impl Fn(&T) -> bool, create: impl Fn() -> T) -> &T {
        let mut rest = self;
        loop {
            let mut is_new = false;
            let (element, next) = &**rest.0.get_or_init(|| {
                is_new = true;
                Box::new((create(), Self::new()))
            });
            if is_new || matches(element) {
                return element;
            }
            rest = next;
        }
    }
}

impl Topology {
    /// The view of an IR.
    pub(super) fn new(model: ir::Topology) -> Self {
        let unedited = Conversion {
            environments: View::of(&model.environments),
            schemas: View::of(&model.schemas),
            topics: View::of(&model.topics),
            policies: View::of(&model.policies),
            services: View::of(&model.services),
            model: Arc::new(model),
        };
        let model = &unedited.model;
        Self {
            name: model.name.clone(),
            runtime: model.runtime.clone(),
            includes: model.includes.clone(),
            environments: unedited.environments.clone(),
            schemas: unedited.schemas.clone(),
            files: model.files.clone(),
            avro: model.avro.clone(),
            avro_files: model.avro_files.clone(),
            choices: model.choices.clone(),
            topics: unedited.topics.clone(),
            access: model.access.clone(),
            budget: model.budget.clone(),
            policies: unedited.policies.clone(),
            allowances: model.allowances.clone(),
            services: unedited.services.clone(),
            connectors: model.connectors.clone(),
            origin: Origin::new(unedited, false),
        }
    }

    /// An IR that only passes through a field of this type. Nothing is converted, so the public fields are empty.
    pub(crate) fn sealed(model: Arc<ir::Topology>) -> Self {
        Self {
            name: model.name.clone(),
            runtime: RuntimeSource::Vendored,
            includes: BTreeMap::default(),
            environments: Vec::default(),
            schemas: Vec::default(),
            files: BTreeMap::default(),
            avro: schema::avro::Schemas::default(),
            avro_files: Vec::default(),
            choices: Vec::default(),
            topics: Vec::default(),
            access: None,
            budget: None,
            policies: Vec::default(),
            allowances: Vec::default(),
            services: Vec::default(),
            connectors: Vec::default(),
            origin: Origin::new(
                Conversion {
                    model,
                    environments: Vec::new(),
                    schemas: Vec::new(),
                    topics: Vec::new(),
                    policies: Vec::new(),
                    services: Vec::new(),
                },
                true,
            ),
        }
    }

    /// The IR that it shows now. A program can edit the public fields at any time, so each call compares them.
    pub(super) fn model(&self) -> Cow<'_, ir::Topology> {
        if self.is_unedited() { Cow::Borrowed(&self.origin.unedited.model) } else { Cow::Owned(self.converted()) }
    }

    /// Like [`Topology::model`], for a result that borrows from the IR. The topology retains each such edited IR.
    pub(crate) fn lasting_model(&self) -> &Arc<ir::Topology> {
        if self.is_unedited() {
            return &self.origin.unedited.model;
        }
        let convert = || Conversion {
            model: Arc::new(self.converted()),
            environments: self.environments.clone(),
            schemas: self.schemas.clone(),
            topics: self.topics.clone(),
            policies: self.policies.clone(),
            services: self.services.clone(),
        };
        &self.origin.edited.find_or_add(|conversion| self.shows(conversion), convert).model
    }

    /// The IR of a service, for a result that borrows from it.
    pub(super) fn lasting_service(&self, service: &Service) -> &ir::Service {
        let model = self.lasting_model();
        if let Some(index) = self.services.iter().position(|own| own == service) {
            return &model.services[index];
        }
        let convert = || (service.clone(), service.within(model));
        &self.origin.foreign_services.find_or_add(|(view, _)| view == service, convert).1
    }

    /// The IR for what the public fields do not affect.
    pub(super) fn original(&self) -> &ir::Topology {
        &self.origin.unedited.model
    }

    fn is_unedited(&self) -> bool {
        self.origin.is_sealed || self.shows(&self.origin.unedited)
    }

    fn shows(&self, conversion: &Conversion) -> bool {
        let Conversion { model, environments, schemas, topics, policies, services } = conversion;
        // A regular expression cannot be compared, but its debug form has its text.
        let is_same_policy = |(own, other): (&Policy, &Policy)| format!("{own:?}") == format!("{other:?}");
        (&self.environments, &self.topics, &self.services) == (environments, topics, services)
            && (self.schemas.len(), self.policies.len()) == (schemas.len(), policies.len())
            && self.schemas.iter().zip(schemas).all(|(own, other)| own.is_copy_of(other))
            && self.policies.iter().zip(policies).all(is_same_policy)
            && self.name == model.name
            && self.runtime == model.runtime
            && self.includes == model.includes
            && self.files == model.files
            && self.avro == model.avro
            && self.avro_files == model.avro_files
            && self.choices == model.choices
            && self.access == model.access
            && self.budget == model.budget
            && self.allowances == model.allowances
            && self.connectors == model.connectors
    }

    fn converted(&self) -> ir::Topology {
        let original = self.original();
        ir::Topology {
            name: self.name.clone(),
            runtime: self.runtime.clone(),
            includes: self.includes.clone(),
            environments: self.environments.to_model(Some(&original.environments)),
            schemas: self.schemas.to_model(Some(&original.schemas)),
            files: self.files.clone(),
            avro: self.avro.clone(),
            avro_files: self.avro_files.clone(),
            choices: self.choices.clone(),
            topics: self.topics.to_model(Some(&original.topics)),
            access: self.access.clone(),
            budget: self.budget.clone(),
            policies: self.policies.to_model(Some(&original.policies)),
            allowances: self.allowances.clone(),
            services: self.services.to_model(Some(&original.services)),
            connectors: self.connectors.clone(),
            ..original.clone()
        }
    }

    /// Selects an environment: the declarations get its effective values, and the names that they have on its cluster.
    /// `None` restores the values without overrides.
    pub fn select(&mut self, environment: Option<&str>) {
        if let Cow::Owned(selected) = self.with_environment(environment) {
            *self = selected;
        }
    }

    /// This topology with the values that [`Topology::select`] would give it. It is copied only if they differ.
    pub fn with_environment(&self, environment: Option<&str>) -> Cow<'_, Self> {
        match self.model().with_environment(environment) {
            Cow::Borrowed(_) => Cow::Borrowed(self),
            Cow::Owned(selected) => Cow::Owned(Self::new(selected)),
        }
    }

    /// This topology with the names that the manifest declares, and with the services of all environments.
    pub fn as_declared(&self) -> &Self {
        let Some(declared) = &self.original().as_declared else { return self };
        self.origin.declared.get_or_init(|| Self::new(ir::Topology::clone(declared)))
    }
}

impl Origin {
    fn new(unedited: Conversion, is_sealed: bool) -> Arc<Self> {
        let (edited, foreign_services) = (Retained::new(), Retained::new());
        Arc::new(Self { unedited, is_sealed, edited, foreign_services, declared: OnceLock::new() })
    }
}

impl fmt::Debug for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Origin").finish_non_exhaustive()
    }
}

macro_rules! index {
    ($($id:ident => $node:ident in $list:ident),*) => {
        $(impl Index<$id> for Topology {
            type Output = $node;

            fn index(&self, id: $id) -> &$node {
                &self.$list[id.index()]
            }
        })*
    };
}

index! {
    SchemaId => Schema in schemas,
    ChoiceId => Choice in choices,
    TopicId => Topic in topics,
    ServiceId => Service in services,
    ConnectorId => Connector in connectors
}
