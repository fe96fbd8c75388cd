//! Describes a state store and the format of its changelog, which only the code generator knows.

use topology::Topology;
use topology::ir::{Service, Stage, StoredRows};

/// Lists the state stores of all processors: those of `codegen::services::stores`. A store that is missing is not checked.
pub type StateStores = for<'t> fn(&'t Topology) -> Vec<Box<dyn StateStore + 't>>;

/// The state store of a processor's stage.
///
/// This crate does not depend on the code generator. Implement the trait for a wrapper of `codegen::services::Store`,
/// and forward each method to the field or method of the same name; `fingerprint` is its field `form`.
pub trait StateStore: Send + Sync {
    /// The processor.
    fn service(&self) -> &Service;
    /// The stage.
    fn stage(&self) -> &Stage;
    /// The name of the changelog topic.
    fn changelog(&self) -> &str;
    /// The fingerprint that prefixes each changelog value.
    fn fingerprint(&self) -> u32;
    /// The rows of the store if they depend on a schema, and the id under which the changelog records their schemas.
    fn rows(&self) -> Option<&(StoredRows, u64)>;
    /// Whether the stage can read a value of its changelog.
    fn can_read(&self, value: &[u8]) -> bool;
    /// Whether a fingerprint is that of release 0.1.0, which did not cover the schema of the values.
    fn is_unversioned(&self, fingerprint: u32) -> bool;
    /// Whether a value was accumulated without the retractions that the stage applies now.
    fn lacks_retractions(&self, value: &[u8]) -> bool;
}
