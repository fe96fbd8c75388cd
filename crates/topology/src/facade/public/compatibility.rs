//! Compares two versions of a schema or a topology.

use std::collections::BTreeMap;

use schema::Document;
use schema::compatibility::Policy;

use super::ir::{Schema, Service, Stage, Subject, Topic, Topology};
use crate::diagnostic::Diagnostic;
use crate::facade::view::{Node as _, View as _};
use crate::internal::compatibility;
pub use crate::internal::compatibility::{
    AGGREGATES_MOVED, Audience, Compared, Comparison, ENCODING_CHANGED, FEWER_PARTITIONS, FORMAT_CHANGED, KEYS_MOVE,
    NO_LONGER_DEPLOYED, NOT_COMPARED, PREFIX_CHANGED, PRIMITIVE_CHANGED, Promise, RENAMED_WITHOUT_WAS, ROLL_OUT,
    RowSchemas, SHORTER_RETENTION, STARTS_OVER, STATE_CHANGED, STATE_LEFT_BEHIND, SUBJECT_REMOVED, StateIdentities,
    TOPIC_ABANDONED, Texts, Unreadable, findings, version_not_compared,
};
use crate::source::FileId;

/// Compares every subject, topic and consuming service with the earlier revision.
///
/// `old_file` adds a source file of `old` to the sources of `new` and returns its new id, so that findings can show the
/// file. It is called only for files that findings point into.
pub fn against(
    new: &Topology,
    old: &Topology,
    promise: Promise,
    old_file: &mut dyn FnMut(FileId) -> FileId,
) -> Vec<Diagnostic> {
    compare(new, old, promise, old_file).findings
}

/// Like [`against()`], and also returns the findings that the manifest allows.
pub fn compare(
    new: &Topology,
    old: &Topology,
    promise: Promise,
    old_file: &mut dyn FnMut(FileId) -> FileId,
) -> Comparison {
    compatibility::compare(&new.model(), &old.model(), promise, old_file)
}

/// The findings about flows that are edited together with an upgrade from a release without state identities.
pub fn edits_with_upgrade(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    compatibility::edits_with_upgrade(&new.model(), &old.model())
}

/// The finding that gives the deployment order for a compatible change; `None` if any order works.
pub fn deployment_order(
    topology: &Topology,
    schemas: (&Compared<'_>, &Document),
    policy: Policy,
    audience: &Audience,
) -> Option<Diagnostic> {
    compatibility::deployment_order(&topology.model(), schemas, policy, audience)
}

/// The services that read and write each subject.
pub fn audiences(topology: &Topology) -> BTreeMap<String, Audience> {
    compatibility::audiences(&topology.model())
}

/// Whether the manifest allows [`ENCODING_CHANGED`] for a topic.
pub fn allows_encoding_change(topology: &Topology, topic: &Topic) -> bool {
    let model = topology.model();
    compatibility::allows_encoding_change(&model, &topic.within(&model))
}

/// Whether the manifest allows [`STATE_CHANGED`] for a stage, which declares that its state will be rebuilt.
pub fn allows_state_change(topology: &Topology, stage: &Stage) -> bool {
    let model = topology.model();
    compatibility::allows_state_change(&model, &stage.within(&model))
}

/// Like [`allows_state_change`], for a processor from which a stage with pending results was removed.
pub fn allows_stranded_results(topology: &Topology, service: &Service) -> bool {
    let model = topology.model();
    compatibility::allows_stranded_results(&model, &service.within(&model))
}

/// Whether a schema encodes values to the same bytes as another one.
pub fn encodes_like(schema: &Schema, other: &Document) -> bool {
    compatibility::encodes_like(&schema.to_model(None), other)
}

/// The subjects of a topology, by name.
#[derive(Debug)]
pub struct Declared<'t> {
    topology: &'t Topology,
    model: compatibility::Declared<'t>,
}

impl<'t> Declared<'t> {
    /// The subjects of a topology.
    pub fn of(topology: &'t Topology) -> Self {
        Self { topology, model: compatibility::Declared::of(topology.lasting_model()) }
    }

    /// The manifest's schema for a subject; `None` if the subject's file is only imported.
    pub fn schema(&self, subject: &Subject) -> Option<&'t Schema> {
        subject.schema.map(|schema| &self.topology[schema])
    }

    /// Whether the schema of a subject and all its references are unchanged since an earlier revision.
    pub fn is_same(&self, subject: &Subject, earlier: &Declared<'_>, then: &Subject) -> bool {
        self.model.is_same(subject, &earlier.model, then)
    }

    forward! {
        |declared| &declared.model;

        /// Looks up a subject by name.
        fn get(name: &str) -> Option<&Subject>;

        /// Iterates over the subjects in the order of their names.
        fn iter() -> impl Iterator<Item = &Subject>;

        /// The parsed schema of a subject. `None` for an imported file that cannot be parsed on its own.
        fn compared(subject: &Subject) -> Option<Compared<'t>>;
    }
}
