//! The declared versions of subjects: the current ones, and the earlier ones to which references are pinned.

use std::collections::BTreeSet;

use topology::internal::ir::{SubjectVersion, Topology};

use super::model::{DesiredSubject, Subject};
use crate::resource::state::Desired;

impl Desired {
    /// The external subjects and all that they reference, as the desired state of a cluster without their owners.
    pub fn subject_stand_ins(topology: &Topology) -> Self {
        let mut desired = Self::default();
        let mut referenced = BTreeSet::new();
        for found in topology.subject_versions().iter().rev() {
            if found.is_external || referenced.contains(&found.subject.name) {
                referenced.extend(found.subject.references.iter().map(|(_, subject)| subject.clone()));
                desired.add_version(topology, found);
            }
        }
        // Earlier versions are registered with a current one, which only the manifest's own plan needs here.
        let earlier: BTreeSet<Subject> = desired.pinned.earlier_versions.keys().map(Subject::unpinned).collect();
        for name in earlier {
            let last = desired.earlier_versions(&name).next_back().map(|(_, wanted)| wanted.clone());
            if let Some(last) = last {
                desired.subjects.entry(name).or_insert(last);
            }
        }
        desired
    }

    pub(crate) fn add_version(&mut self, topology: &Topology, found: &SubjectVersion) {
        let all = if found.version.is_some() { &mut self.pinned.earlier_versions } else { &mut self.subjects };
        all.insert(Subject::pinned(&found.subject.name, found.version), DesiredSubject::of(topology, found));
    }

    /// The earlier versions of a managed subject, oldest first.
    pub(super) fn earlier_versions<'d>(
        &'d self,
        name: &Subject,
    ) -> impl DoubleEndedIterator<Item = (&'d Subject, &'d DesiredSubject)> + use<'d> {
        let pinned = |version| Subject::pinned(name.as_str(), Some(version));
        self.pinned.earlier_versions.range(pinned(0)..=pinned(u32::MAX))
    }
}
