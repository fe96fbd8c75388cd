//! The released form of a cluster's ownership records, in which no two records share their memory.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::run::RunId;
use crate::resource::Claimed;
use crate::resource::ownership::external::ExternalUse;
use crate::resource::ownership::{self as model, Claim};
use crate::resource::run::Run;
use crate::resource::topic::model::TopicUse;

/// The result of reading the ownership records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ClaimLog {
    /// Not requested.
    #[default]
    Unasked,
    /// Available: all ownership records. Empty if no manifest has been applied yet.
    Told(BTreeMap<Claimed, Claim>),
    /// Unavailable to this principal, with the reason.
    Withheld(String),
    /// A newer release wrote some of the records.
    Later,
}

/// The ownership records of a cluster, and the state of resources that were removed from their manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claims {
    /// The owner of each resource.
    pub log: ClaimLog,
    /// The resources whose ownership record cannot be read.
    pub damaged: BTreeSet<Claimed>,
    /// The topics that manifests declare as external.
    pub external: BTreeSet<ExternalUse>,
    /// The records and consumers of topics that may be deleted, if requested.
    pub uses: BTreeMap<String, TopicUse>,
    /// The removed subjects that the registry still has.
    pub subjects: BTreeSet<String>,
    /// The base URL of that registry.
    pub registry: Option<String>,
    /// Why the registry refused to list its subjects, if it did.
    pub subjects_withheld: Option<String>,
    /// The unfinished runs of this manifest.
    pub unfinished: Vec<Run>,
    /// The most recently started run, of any manifest.
    pub last_run: Option<RunId>,
}

impl Claims {
    pub(crate) fn of_model(claims: model::Claims) -> Self {
        let model::Claims { log, damaged, external, uses, subjects, registry, subjects_withheld, unfinished, last_run } =
            claims;
        let log = match log {
            model::ClaimLog::Unasked => ClaimLog::Unasked,
            model::ClaimLog::Told(records) => ClaimLog::Told(records.into()),
            model::ClaimLog::Withheld(why) => ClaimLog::Withheld(why),
            model::ClaimLog::Later => ClaimLog::Later,
        };
        Self { log, damaged, external, uses, subjects, registry, subjects_withheld, unfinished, last_run }
    }

    pub(crate) fn to_model(&self) -> model::Claims {
        let Self { log, damaged, external, uses, subjects, registry, subjects_withheld, unfinished, last_run } =
            self.clone();
        let log = match log {
            ClaimLog::Unasked => model::ClaimLog::Unasked,
            ClaimLog::Told(records) => model::ClaimLog::Told(records.into()),
            ClaimLog::Withheld(why) => model::ClaimLog::Withheld(why),
            ClaimLog::Later => model::ClaimLog::Later,
        };
        model::Claims { log, damaged, external, uses, subjects, registry, subjects_withheld, unfinished, last_run }
    }
}
