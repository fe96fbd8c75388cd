//! The desired ACLs, users and quotas.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use topology::Topology;
use topology::access::{Acl, DeclaredAcl, Need, Right, listed, needs};
use topology::ir::{Access, Quota};
use topology::name::{PrincipalName, UserName};
use topology::source::{Location, Sources};

use super::{Desired, DesiredUser};

/// The ACLs, users and quotas that a manifest declares.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredAccess {
    /// The ACLs that each principal needs, sorted and deduplicated.
    pub rights: Vec<DesiredAcl>,
    /// The other ACLs of `access.acls`, each with its reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", with = "without_reasons")]
    pub acls: BTreeMap<Acl, String>,
    /// The SCRAM users.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub users: BTreeMap<UserName, DesiredUser>,
    /// The client quotas.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub quotas: Vec<Quota>,
    /// Whether unneeded ACLs of these principals are deleted. This is an option of the command, so it is not part of
    /// the digest.
    #[serde(skip)]
    pub revokes: bool,
}

/// An ACL that a principal needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredAcl {
    /// The principal.
    pub principal: PrincipalName,
    /// The operation and the resource.
    #[serde(flatten)]
    pub right: Right,
    /// Why it is needed, with the line of the manifest. Lines can move, so this is not part of the digest.
    #[serde(skip)]
    pub reason: String,
}

impl Desired {
    /// Adds the ACLs that the manifest implies, if it manages access.
    #[must_use]
    pub fn with_access(self, topology: &Topology, sources: &Sources) -> Self {
        let access = topology.access.as_ref().map(|access| DesiredAccess::of(topology, access, sources));
        Self { access, ..self }
    }

    /// Removes the users, for a cluster without authentication.
    #[must_use]
    pub fn without_users(mut self) -> Self {
        if let Some(access) = &mut self.access {
            access.users.clear();
        }
        self
    }

    /// Also deletes the ACLs that the manifest's principals do not need.
    #[must_use]
    pub fn revoking(mut self) -> Self {
        if let Some(access) = &mut self.access {
            access.revokes = true;
        }
        self
    }
}

impl DesiredAccess {
    /// Every desired ACL once, with its reason: first those of services and grants, then the explicitly listed ones.
    pub fn all(&self) -> impl Iterator<Item = (Acl, &str)> {
        let needed = self.rights.iter();
        let needed = needed.map(|need| (Acl::granted(need.principal.as_str(), need.right.clone()), &*need.reason));
        needed.chain(self.acls.iter().map(|(acl, reason)| (acl.clone(), reason.as_str())))
    }

    /// Whether the manifest declares exactly this ACL.
    pub fn declares(&self, acl: &Acl) -> bool {
        self.acls.contains_key(acl) || (acl.is_plain() && self.needs(&acl.principal, &acl.right))
    }

    /// The principals that have an ALLOW ACL in the manifest. A DENY ACL alone does not make the manifest responsible
    /// for the other ACLs of its principal.
    pub fn principals(&self) -> BTreeSet<&str> {
        let listed = self.acls.keys().filter(|acl| !acl.is_denial).map(|acl| acl.principal.as_str());
        self.rights.iter().map(|need| need.principal.as_str()).chain(listed).collect()
    }

    /// Whether a service or a grant needs exactly this ACL.
    pub(crate) fn needs(&self, principal: &str, right: &Right) -> bool {
        self.rights.binary_search_by(|known| (known.principal.as_str(), &known.right).cmp(&(principal, right))).is_ok()
    }

    fn of(topology: &Topology, access: &Access, sources: &Sources) -> Self {
        let with_line = |reason: &str, place: Location| {
            let line = sources.line_column(place).line;
            if place.file == topology.name.location.file {
                format!("{reason} (line {line})")
            } else {
                format!("{reason} ({}, line {line})", sources.get(place.file).path())
            }
        };
        let mut reasons: BTreeMap<(PrincipalName, Right), String> = BTreeMap::new();
        for Need { principal, right, reason, place, .. } in needs(topology) {
            reasons.entry((principal, right)).or_insert_with(|| with_line(&reason, place));
        }
        let rights = reasons.into_iter().map(|((principal, right), reason)| DesiredAcl { principal, right, reason });
        let users = access.users.iter().map(|user| (user.name.value.clone(), DesiredUser::of(user)));
        let quotas = access.quotas.iter().map(|quota| quota.value.clone());
        let mut desired =
            Self { rights: rights.collect(), users: users.collect(), quotas: quotas.collect(), ..Self::default() };
        for DeclaredAcl { acl, reason, place } in listed(topology) {
            if !desired.declares(&acl) {
                desired.acls.insert(acl, with_line(&reason, place));
            }
        }
        desired
    }
}

/// Serializes ACLs as a list. Their reasons change when lines move, so they are not part of the digest.
mod without_reasons {
    use std::collections::BTreeMap;

    use serde::{Deserialize as _, Deserializer, Serializer};
    use topology::access::Acl;

    pub(super) fn serialize<S: Serializer>(acls: &BTreeMap<Acl, String>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(acls.keys())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<Acl, String>, D::Error> {
        Ok(Vec::<Acl>::deserialize(deserializer)?.into_iter().map(|acl| (acl, String::new())).collect())
    }
}
