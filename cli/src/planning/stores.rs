//! Passes the state stores of generated code to the plan checks of `operate`, which does not depend on `codegen`.

use codegen::services::Store;
use operate::plan::StateStore;
use topology::Topology;
use topology::ir::{Service, Stage, StoredRows};

/// The state stores of all processors.
pub(crate) fn stores(topology: &Topology) -> Vec<Box<dyn StateStore + '_>> {
    codegen::services::stores(topology).into_iter().map(|store| Box::new(Generated(store)) as _).collect()
}

struct Generated<'t>(Store<'t>);

impl StateStore for Generated<'_> {
    fn service(&self) -> &Service {
        self.0.service
    }

    fn stage(&self) -> &Stage {
        self.0.stage
    }

    fn changelog(&self) -> &str {
        self.0.changelog.as_str()
    }

    fn fingerprint(&self) -> u32 {
        self.0.form
    }

    fn rows(&self) -> Option<&(StoredRows, u64)> {
        self.0.rows.as_ref()
    }

    fn can_read(&self, value: &[u8]) -> bool {
        self.0.can_read(value)
    }

    fn is_unversioned(&self, fingerprint: u32) -> bool {
        self.0.is_unversioned(fingerprint)
    }

    fn lacks_retractions(&self, value: &[u8]) -> bool {
        self.0.lacks_retractions(value)
    }
}
