//! Describes what a swap would lose or repeat, so that the operator can decide before any instance stops.

use std::collections::BTreeSet;

use tokio::task::block_in_place;
use topology_codec::flow_record::CHANGELOG_SUFFIX;
use topology_codec::offset_metadata::PendingResults;

use super::diff::Difference;
use super::other_topics::OtherTopics;
use super::{Replay, spill_error};
use crate::admin::driver::{blocking, error};
use crate::schema::prefix;
use crate::service::ServiceError;
use crate::streams::checkpoint::Layout;

/// How the operator accepts the losses of a swap.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::admin) enum Consent {
    /// In advance, with `--yes`.
    Given,
    /// At the prompt of the CLI, after the comparison.
    Prompted,
    /// Not at all, so a loss is an error.
    Withheld,
}

/// Where the results of a flow go, and which losses are accepted.
pub(super) struct LossCheck {
    consent: Consent,
    pending: PendingResults,
    /// Pairs of a declared sink, and a changelog of a processor that accumulates its records.
    downstream_stores: BTreeSet<(String, String)>,
    /// Whether the comparison has reported lost or repeated results of a window.
    has_reported_windows: bool,
    /// The losses of removed stages that it has reported.
    reported_stages: BTreeSet<String>,
    other_topics: OtherTopics,
    has_losses: bool,
}

impl LossCheck {
    pub(super) fn new(layout: &Layout, consent: Consent) -> Self {
        let stores = layout.flow_check.as_ref().map(|check| check.downstream_stores().clone());
        Self {
            consent,
            pending: layout.pending.clone(),
            downstream_stores: stores.unwrap_or_default(),
            has_reported_windows: false,
            reported_stages: BTreeSet::new(),
            other_topics: OtherTopics::default(),
            has_losses: false,
        }
    }

    /// Fails if the comparison has found a loss, and the operator can no longer accept it.
    pub(super) fn require_consent(&self) -> Result<(), ServiceError> {
        if self.has_losses && self.consent == Consent::Withheld {
            let help = "pass `--yes` to rebuild the state anyway; nothing was changed";
            return Err(error("the replay may lose or repeat results", help));
        }
        Ok(())
    }

    /// A note for each processor that accumulates the updates of an output table with differing rows.
    pub(super) fn downstream(&self, differences: &[(&'static str, Difference)]) -> Vec<String> {
        let note = |(sink, changelog): &(String, String)| {
            let sink = format!("{}{sink}", prefix::of_topic(sink));
            let (_, rows) = differences.iter().find(|(topic, rows)| *topic == sink && rows.differing_rows() > 0)?;
            Some(format!(
                "the processor with the changelog `{changelog}` accumulates the updates of `{sink}`, and counts {} as new",
                counted(rows.differing_rows(), "replaced row")
            ))
        };
        self.downstream_stores.iter().filter_map(note).collect()
    }
}

impl Replay<'_> {
    /// The results that a swap would now lose, repeat or make wrong.
    pub(super) async fn losses(
        &mut self,
        differences: &[(&'static str, Difference)],
    ) -> Result<Vec<String>, ServiceError> {
        let windows = self.window_losses().await?;
        self.loss_check.has_reported_windows = !windows.is_empty();
        self.loss_check.reported_stages = self.removed_stages().await;
        let needs_consent = |table, replaces| {
            self.backfill.is_some() || (replaces && !self.lookups.may_be_complete(table, &self.sources))
        };
        let mut losses = self.lookups.losses(&self.sources, &mut self.flow, differences, needs_consent);
        losses.extend(windows.into_iter().chain(self.loss_check.reported_stages.iter().cloned()));
        if self.flow.skip_failed && self.flow.skipped > 0 {
            losses.push(format!("the rebuilt state lacks {}", counted(self.flow.skipped, "failed record")));
        }
        self.loss_check.has_losses = !losses.is_empty();
        Ok(losses)
    }

    /// The differences that are losses after some edits, and corrections after others. A backfill asks about them instead.
    pub(super) fn risks(&mut self, differences: &[(&'static str, Difference)]) -> Vec<String> {
        if self.backfill.is_some() {
            return Vec::new();
        }
        let is_uncertain = |table, replaces: bool| !replaces || self.lookups.may_be_complete(table, &self.sources);
        let mut risks = self.lookups.losses(&self.sources, &mut self.flow, differences, is_uncertain);
        for (sink, holder) in self.loss_check.pending.holders.iter().filter(|(sink, _)| !self.rows.has(sink)) {
            let stage = ["stage `", "a stream-stream join (stage `"].iter().find_map(|kind| holder.strip_prefix(*kind));
            let Some((stage, _)) = stage.and_then(|rest| rest.split_once('`')) else { continue };
            let changelog = format!("{}-{stage}{CHANGELOG_SUFFIX}", self.driver.group);
            let rows = differences.iter().find(|(topic, rows)| *topic == changelog && rows.differing_rows() > 0);
            risks.extend(rows.map(|(_, rows)| {
                format!(
                    "the buffer of stage `{stage}` differs in {}: if its `suppress`, `grace` or `within` has changed, their \
                     results would never reach `{sink}`, or reach it twice",
                    counted(rows.differing_rows(), "record")
                )
            }));
        }
        risks
    }

    /// Fails if the records since the comparison would make the swap cause a loss that was not accepted.
    pub(super) async fn check_new_losses(&mut self) -> Result<(), ServiceError> {
        if self.loss_check.consent == Consent::Given {
            return Ok(());
        }
        let mut losses = if self.loss_check.has_reported_windows { Vec::new() } else { self.window_losses().await? };
        losses.extend(self.removed_stages().await.difference(&self.loss_check.reported_stages).cloned());
        if losses.is_empty() {
            return Ok(());
        }
        Err(error(losses.join("; "), "pass `--yes` to rebuild the state anyway; nothing was changed"))
    }

    async fn window_losses(&mut self) -> Result<Vec<String>, ServiceError> {
        let mut losses = Vec::new();
        let changed = self.identities.changed_windows();
        let mut unchanged = self.identities.final_windows();
        unchanged.retain(|changelog, _| self.backfill.is_some() && !changed.contains_key(changelog));
        for (&changelog, window) in changed.iter().chain(&unchanged) {
            // Sessions and sliding windows have no common starts that could be compared.
            if !window.is_regular && !self.differs(changelog)? {
                continue;
            }
            let open = block_in_place(|| window.open_windows(changelog, &mut self.rows));
            let open = open.map_err(|cause| spill_error(&cause))?;
            let is_changed = changed.contains_key(changelog);
            // The edit of a backfill can also move the watermark, or concern a store that is new or was emptied.
            let may_lose = is_changed || self.rows.advanced_checkpoints().iter().any(|(topic, ..)| *topic == changelog);
            let may_repeat = is_changed || open.is_store_empty();
            let what = if is_changed { "has changed" } else { "would close at other times" };
            let cause = format!("the window of stage `{}` {what}", window.stage);
            for (sink, holder) in &self.loss_check.pending.holders {
                if self.rows.has(sink) || !is_window_of(holder, changelog) {
                    continue;
                }
                let lost = self.rows.latest_discarded(sink).map_or(0, |time| open.lost(time));
                if may_lose && lost > 0 {
                    let results = counted(lost, "pending result");
                    losses.push(format!("{cause}: records of up to {results} would never reach `{sink}`"));
                }
                if !may_repeat || open.repeated(i64::MAX) == 0 || !self.was_written(sink)? {
                    continue;
                }
                let latest = self.loss_check.other_topics.latest_time(sink, self.driver).await;
                if let Some(repeated) = latest.map(|time| open.repeated(time)).filter(|count| *count > 0) {
                    let results = counted(repeated, "new result");
                    losses
                        .push(format!("{cause}: up to {results} would repeat records that `{sink}` already includes"));
                }
            }
        }
        Ok(losses)
    }

    fn differs(&mut self, changelog: &str) -> Result<bool, ServiceError> {
        let differences = block_in_place(|| self.rows.differences()).map_err(|cause| spill_error(&cause))?;
        Ok(differences.iter().all(|(topic, rows)| *topic != changelog || rows.differing_rows() > 0))
    }

    /// The removed stages that may still hold back results for a topic that the replay does not rewrite.
    async fn removed_stages(&mut self) -> BTreeSet<String> {
        let mut pending = self.loss_check.pending.clone();
        pending.outputs.retain(|topic| !self.rows.has(topic));
        let mut losses: BTreeSet<String> =
            self.recovered.iter().flat_map(|offset| pending.held_back(&offset.metadata)).collect();
        for loss in losses.clone() {
            let Some((stage, _)) = loss.split_once("stage `").and_then(|(_, rest)| rest.split_once('`')) else {
                continue;
            };
            let changelog = format!("{}-{stage}{CHANGELOG_SUFFIX}", self.driver.group);
            if self.loss_check.other_topics.is_empty(&changelog, self.driver).await {
                losses.remove(&loss);
            }
        }
        losses
    }

    fn was_written(&self, topic: &str) -> Result<bool, ServiceError> {
        for partition in 0..self.driver.partition_counts.get(topic).copied().unwrap_or_default() {
            if blocking(|| self.sources.end_of(topic, partition))? > 0 {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Whether a holder of pending results is the final window with this changelog.
fn is_window_of(holder: &str, changelog: &str) -> bool {
    let stage = holder.strip_prefix("a final window (stage `").and_then(|rest| rest.strip_suffix("`)"));
    stage.is_some_and(|stage| changelog.ends_with(&format!("-{stage}{CHANGELOG_SUFFIX}")))
}

/// `1 row`, `2 rows`.
pub(super) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
