//! Reads the ACLs of the cluster and derives those of the manifest, for the console's ACL pages.

use std::collections::BTreeMap;

use console::{AclReport, ClusterAcls};
use provision::Desired;
use provision::desired::DesiredAccess;
use provision::observed::ObservedAccess;
use topology::Topology;
use topology::access::{Acl, DeclaredAcl, declared};
use topology::source::Sources;

use super::Backend;
use crate::failure::Failure;

/// How `provision` starts the reason for withheld ACLs when the brokers return `SECURITY_DISABLED`.
const NO_AUTHORIZER: &str = "the cluster has no authorizer";

impl Backend {
    /// Lists the ACLs of all principals.
    pub(super) fn acl_report(&self) -> AclReport {
        let loaded = self.loaded();
        let context = &loaded.session.context;
        let manifest = context.topology().zip(loaded.session.project.as_ref());
        let declared = manifest.map(|(topology, project)| reasons(topology, &project.sources));
        // The declared principals select between the two names that Confluent Cloud has for a service account.
        let acls = declared.iter().flat_map(BTreeMap::keys).map(|acl| (acl.clone(), String::new())).collect();
        let desired =
            Desired { access: Some(DesiredAccess { acls, ..DesiredAccess::default() }), ..Desired::default() };
        let cluster = match self.client_runtime.block_on(provision::observe(&context.connection, &desired)) {
            Ok(observed) => match observed.access.expect("ACLs are read when the desired state has any") {
                ObservedAccess::Told(acls) => ClusterAcls::Listed {
                    acls: acls.into_iter().collect(),
                    may_allow_everyone: observed.authorizer.may_allow_everyone,
                    principal: observed.authorizer.principal,
                },
                ObservedAccess::Withheld(why) if why.starts_with(NO_AUTHORIZER) => ClusterAcls::NoAuthorizer,
                ObservedAccess::Withheld(why) => ClusterAcls::Unreadable(why),
            },
            Err(error) => ClusterAcls::Unreadable(Failure::from(error).sentence()),
        };
        AclReport::new(cluster, declared)
    }
}

/// Each ACL of a manifest, with its reasons and their lines.
fn reasons(topology: &Topology, sources: &Sources) -> BTreeMap<Acl, Vec<String>> {
    let mut acls: BTreeMap<Acl, Vec<String>> = BTreeMap::new();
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
