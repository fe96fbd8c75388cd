//! Decides whether a snapshot may delete the rows of a topic that it has not seen.
//!
//! A row counts as deleted only if the snapshot is known to have delivered every row of its table. A strict run also
//! needs a saved plan that has shown the risk. Which rows are affected is known only after the snapshot, so these rules
//! never keep one from starting.

use database::internal::SlotState;
use topology::internal::ir::DatabaseKind;

use super::model::SnapshotFailure;
use super::record::RequestedTable;
use super::request::Snapshot;
use super::step::planned;
use crate::model::error::Error;
use crate::resource::change::Change;
use crate::resource::step::Step;

/// What becomes of the rows that a snapshot has not seen.
pub(super) enum RowDeletion {
    Allowed,
    /// They stay, because the source is configured to copy only some rows.
    Partial,
    /// Another snapshot must decide, because they may have been hidden when this one started.
    AfterRepetition,
    /// They stay, and the table is not in sync.
    Refused(SnapshotFailure),
}

/// Keeps the snapshots among `steps` from deleting rows, unless the steps of a saved plan have shown that risk.
pub fn require_reviewed_deletions(steps: &mut [Step], saved: &[Step]) {
    let saved = planned(saved);
    for step in steps {
        let Change::SnapshotTables(change) = &mut step.change else { continue };
        let is_shown =
            |table: &String| saved.iter().any(|(shown, it)| shown.id == step.id && it.may_delete.contains(table));
        change.unreviewed = change.tables.keys().filter(|table| !is_shown(table)).cloned().collect();
    }
}

impl Snapshot<'_> {
    /// `dropped` is the number of rows that the source has read, and that are not known to have reached the topic.
    pub(super) async fn deletion(
        &self,
        table: &str,
        requested: &RequestedTable,
        dropped: u64,
    ) -> Result<RowDeletion, Error> {
        let deployed = self.deployed().await?;
        let is_partial = has_own_query(table, |key| self.setting(key))
            || has_own_query(table, |key| deployed.get(key).map_or("", String::as_str));
        Ok(if dropped > 0 || is_partial {
            RowDeletion::Partial
        } else if let Some(failure) = self.hidden_rows(table).await {
            RowDeletion::Refused(failure)
        } else if self.unreviewed.contains(table) {
            RowDeletion::Refused(SnapshotFailure {
                why: "no saved plan has shown that risk".to_owned(),
                help: "save a plan with `topology plan --output plan.json`, have it reviewed, and run `topology apply \
                       --strict plan.json`"
                    .to_owned(),
            })
        } else if requested.is_visible {
            RowDeletion::Allowed
        } else {
            RowDeletion::AfterRepetition
        })
    }

    /// Whether the server can omit rows without an error. A query of MySQL or MariaDB returns all rows, or fails.
    pub(super) fn can_hide_rows(&self) -> bool {
        let database = DatabaseKind::of_class(self.setting("connector.class"));
        !matches!(database, Some(DatabaseKind::MySql | DatabaseKind::MariaDb))
    }

    /// Why the database may not show the source all rows of a table.
    async fn hidden_rows(&self, table: &str) -> Option<SnapshotFailure> {
        if !self.can_hide_rows() {
            return None;
        }
        let why = match self.read_catalog().await {
            Ok(catalog) if catalog.slot() == SlotState::Missing => "it lacks the source's replication slot".to_owned(),
            Ok(catalog) => return catalog.hidden_rows(table).map(|it| SnapshotFailure::new(it.what, &it.help)),
            Err(why) => why,
        };
        Some(SnapshotFailure {
            why: format!("the database could not be checked for row-level security: {why}"),
            help: "run `topology apply` where the database is reachable, with the connector's variables and files"
                .to_owned(),
        })
    }
}

/// Whether a configuration may replace the query for the rows of a table.
fn has_own_query<'c>(table: &str, setting: impl Fn(&str) -> &'c str) -> bool {
    let table = table.to_lowercase();
    let overridden = setting("snapshot.select.statement.overrides").replace(['"', '`'], "").to_lowercase();
    let may_name = |name: &str| name.contains("${") || name == table || name.ends_with(&format!(".{table}"));
    overridden.split(',').map(str::trim).any(may_name) || !matches!(setting("snapshot.query.mode"), "" | "select_all")
}
