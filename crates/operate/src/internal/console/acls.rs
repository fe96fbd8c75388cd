//! Reads the ACLs of the cluster and derives those of the manifest, for the console's ACL pages.

use std::collections::BTreeMap;

use provision::desired::DesiredAccess;
use provision::internal::{Desired, Observed};
use schema::internal::CollectMap as _;
use topology::internal::access::{Acl, DeclaredAcl, declared};
use topology::internal::ir::Topology;
use topology::source::Sources;

use super::Backend;
use crate::failure::Failure;

/// Each ACL of a manifest, with the reasons for it. A reason includes its line in the manifest.
type DeclaredAcls = BTreeMap<Acl, Vec<String>>;

impl Backend {
    /// Observes the ACLs of all principals, and derives those of the manifest if there is one.
    pub fn acls(&self) -> (Result<Observed, Failure>, Option<DeclaredAcls>) {
        let loaded = self.loaded();
        let manifest = loaded.context.manifest().zip(loaded.project.as_ref());
        let declared = manifest.map(|(topology, project)| reasons(topology, &project.sources));
        // Confluent Cloud has two names for a service account. Passing the declared ACLs selects the manifest's name.
        let acls = declared.iter().flat_map(BTreeMap::keys).map(|acl| (acl.clone(), String::new())).collect_map();
        let desired =
            Desired { access: Some(DesiredAccess { acls, ..DesiredAccess::default() }), ..Desired::default() };
        let observed = self.client_runtime.block_on(provision::internal::observe(&loaded.context.connection, &desired));
        (observed.map_err(Failure::from), declared)
    }
}

fn reasons(topology: &Topology, sources: &Sources) -> DeclaredAcls {
    let mut acls: DeclaredAcls = BTreeMap::new();
    for DeclaredAcl { acl, reason, place } in declared(topology) {
        let line = sources.line_column(place).line;
        let reason = if topology.includes.contains_key(&place.file) {
            format!("{reason} ({}, line {line})", sources.get(place.file).path())
        } else {
            format!("{reason} (line {line})")
        };
        let reasons = acls.entry(acl).or_default();
        if !reasons.contains(&reason) {
            reasons.push(reason);
        }
    }
    acls
}
