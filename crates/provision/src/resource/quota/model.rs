//! The changes to quotas. Declared and observed quotas are both a [`Quota`](topology::internal::ir::Quota) of the IR.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use topology::internal::ir::{Clients, Limit, Usage};

/// A client quota to change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetQuota {
    /// The quota entity.
    pub clients: Clients,
    /// The changed limits.
    pub limits: BTreeMap<Usage, LimitChange>,
}

/// A limit before and after. Without a limit, the next less specific quota applies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitChange {
    /// The current value.
    pub before: Option<Limit>,
    /// The new value.
    pub after: Option<Limit>,
}

impl SetQuota {
    /// Whether the quota is created.
    pub fn adds(&self) -> bool {
        self.limits.values().all(|limit| limit.before.is_none())
    }

    /// Whether the quota is deleted.
    pub fn destroys(&self) -> bool {
        self.limits.values().all(|limit| limit.after.is_none())
    }
}
