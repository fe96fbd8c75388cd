//! Generates the library crates of the Rust services.

use topology::Topology;
use topology::internal::bridge::{View as _, lasting_model, model};
use topology::ir::{Environment, Service, Stage, StoredRows};
use topology::name::TopicName;

use crate::File;
use crate::internal::services;

/// The files of all those crates.
pub fn files(topology: &Topology) -> Vec<File> {
    services::files(&model(topology))
}

/// Whether services need the runtime's feature `tls`, and so OpenSSL, to run in an environment.
pub fn needs_tls(environment: &Environment) -> bool {
    services::needs_tls(&environment.to_model(None))
}

/// The state stores of all processors.
pub fn stores(topology: &Topology) -> Vec<Store<'_>> {
    let views = services::stores(lasting_model(topology)).into_iter().filter_map(|original| {
        let service = topology.services.iter().find(|service| service.name == original.service.name)?;
        let stage = service.processor()?.flow.iter().find(|stage| stage.name == original.stage.name)?;
        let (changelog, form, rows) = (original.changelog.clone(), original.form, original.rows.clone());
        Some(Store { service, stage, changelog, form, rows, original })
    });
    views.collect()
}

/// The state store of a stage.
#[derive(Clone, Debug)]
pub struct Store<'t> {
    /// The processor.
    pub service: &'t Service,
    /// The stage.
    pub stage: &'t Stage,
    /// The changelog topic that backs the store.
    pub changelog: TopicName,
    /// The fingerprint that prefixes each changelog value. A processor does not start with values that it [cannot
    /// read](Self::can_read).
    pub form: u32,
    /// The stored rows, if they depend on a schema, and the id under which the changelog records their schemas.
    pub rows: Option<(StoredRows, u64)>,
    original: services::Store<'t>,
}

impl Store<'_> {
    /// Whether the stage can read a value of its changelog.
    pub fn can_read(&self, value: &[u8]) -> bool {
        self.to_model().can_read(value)
    }

    /// Whether values with this fingerprint are unversioned.
    pub fn is_unversioned(&self, fingerprint: u32) -> bool {
        self.to_model().is_unversioned(fingerprint)
    }

    /// Whether a value of its changelog was accumulated without the retractions that the stage applies now.
    pub fn lacks_retractions(&self, value: &[u8]) -> bool {
        self.to_model().lacks_retractions(value)
    }

    fn to_model(&self) -> services::Store<'_> {
        let mut store = self.original.clone();
        store.form = self.form;
        store
    }
}
