//! Creates the notices that other crates report, and classifies notices.

use topology::internal::compatibility::StoreChange;

use super::Notice;
use super::connectors::DatabaseWarning;
use super::encodings::{ChangedEncoding, UncheckedEncodings};
use crate::resource::acl::model::NO_AUTHORIZER;

/// Creates a [`Notice::BackfillAvailable`].
pub fn backfill_available(processor: &str, reach: Vec<String>) -> Notice {
    Notice::BackfillAvailable { processor: processor.to_owned(), reach }
}

/// Creates a [`Notice::Database`].
pub fn database_notice(what: String, why: &str, help: String) -> Notice {
    Notice::Database(DatabaseWarning { what, why: why.to_owned(), help })
}

/// Creates a [`Notice::StoreChanged`].
pub fn store_changed(processor: &str, stage: &str, change: StoreChange) -> Notice {
    Notice::StoreChanged {
        processor: processor.to_owned(),
        stage: stage.to_owned(),
        needs_migration: change.needs_migration(),
        migrates_in_rollout: change.migrates_in_rollout(),
        deleted_values: change.deleted_values(),
        drops_stage: change.drops_stage,
        verbs: change.verbs,
        needs_savepoint: change.needs_savepoint,
    }
}

/// Creates a [`Notice::PathChanged`].
pub fn path_changed(mut processors: Vec<String>, effects: Vec<String>, conflicts: Vec<Notice>) -> Notice {
    for conflict in &conflicts {
        if let Notice::PathNotRecorded { processor, .. } = conflict {
            processors.push(processor.clone());
        }
    }
    processors.sort_unstable();
    processors.dedup();
    Notice::PathChanged { processors, effects, conflicts }
}

impl Notice {
    /// Creates a [`Notice::EncodingsNotChecked`].
    pub fn encodings_not_checked(topics: Vec<String>) -> Self {
        Self::EncodingsNotChecked(UncheckedEncodings { topics })
    }

    /// Creates a [`Notice::EncodingChanges`].
    pub fn encoding_changes(topic: &str, side: topology::internal::ir::Side, risk: String) -> Self {
        Self::EncodingChanges(ChangedEncoding { topic: topic.to_owned(), side: side.as_str().to_owned(), risk })
    }

    /// Whether this notice names another manifest that the plan affects.
    pub(crate) fn affects_other_manifest(&self) -> bool {
        matches!(
            self,
            Self::DeclaredByOther { .. }
                | Self::SubjectsDeclaredByOther(_)
                | Self::AclsOnTopicsOfOther(_)
                | Self::ReaderBroken(_)
                | Self::ReaderUncertain(_)
                | Self::ReaderUnaffected(_)
        )
    }

    /// Whether this notice says that the current state of a declared resource could not be read.
    pub(crate) fn skips_resources(&self) -> bool {
        match self {
            Self::AccessNotCompared { why } => why != NO_AUTHORIZER,
            Self::TopicsNotVisible { .. }
            | Self::SettingsNotCompared { .. }
            | Self::SubjectsNotCompared { .. }
            | Self::UsersNotCompared { .. }
            | Self::PasswordsNotCompared { .. }
            | Self::NotCompared { .. }
            | Self::QuotasNotCompared { .. } => true,
            _ => false,
        }
    }
}
