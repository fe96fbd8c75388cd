//! The other instances of a processor: who has which partition, and what it says.
//!
//! Whoever commits a position notes beside it where it is, so that the group's positions tell which instance has a partition.
//! That is a moment old: an instance that is asked says which partitions it has.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::http::StatusCode;
use serde_json::Value;
use ureq::Agent;

use super::results::QueryResults;
use super::{HttpError, QueryServer, SOON, StateRequest};
use crate::engine::group::handle::GroupHandle;
use crate::streams::checkpoint::ChangelogIds;
use crate::streams::query::address::InstanceAddress;
use crate::streams::query::dispatch::StoreCatalog;

/// How long an instance may take to answer. Its tasks have less.
const PATIENCE: Duration = Duration::from_secs(8);

/// Why a partition cannot be asked, where nobody says more.
const NOBODY: &str = "no instance has it now, and the group gives it to one";

/// The same where the task of the partition is here, and does not come to the question.
const AT_WORK: &str = "its task is at a record";

/// What helps where an instance may not be asked.
const SETTINGS: &str = "docs/services.md says which settings let other machines ask";

impl QueryServer {
    /// How many partitions the topics of a part have.
    pub(super) fn partitions(&self, kept: &StoreCatalog) -> Result<i32, HttpError> {
        self.partitions_of(kept.topics.first().copied().unwrap_or_default())
    }

    /// How many partitions a topic has.
    pub(crate) fn partitions_of(&self, topic: &'static str) -> Result<i32, HttpError> {
        let count = self.queries.partitions(self.members()?, topic);
        count.map_err(|error| {
            HttpError::not_now(format!("the cluster does not tell the partitions of `{topic}`: {error}"))
        })
    }

    fn members(&self) -> Result<&GroupHandle, HttpError> {
        let reasons = || self.readiness.report().reasons.join("; ");
        self.queries.group.get().ok_or_else(|| HttpError::not_now(format!("the service has not begun: {}", reasons())))
    }

    /// What any instance has in these partitions.
    pub(super) fn everywhere(
        &self,
        question: &StateRequest<'_>,
        partitions: &[i32],
    ) -> Result<QueryResults, HttpError> {
        let mut found = self.here(question, partitions)?;
        let missing = |found: &QueryResults, partitions: &mut dyn Iterator<Item = &i32>| -> BTreeSet<i32> {
            partitions.filter(|partition| !found.partitions.contains(partition)).copied().collect()
        };
        let wanted = missing(&found, &mut partitions.iter());
        if wanted.is_empty() {
            return Ok(found);
        }
        let (_, own) = self.begun()?;
        let mut reasons: BTreeMap<i32, (String, &str)> = BTreeMap::new();
        for (note, of_place) in self.notes(question.kept, &wanted)? {
            let of_place = missing(&found, &mut of_place.iter());
            if of_place.is_empty() {
                continue;
            }
            let why = match self.ask(own, &note, &question.path) {
                Ok((told, waiting)) => {
                    found.take(told, &of_place);
                    (if waiting.is_empty() { NOBODY.to_owned() } else { waiting.join("; ") }, SOON)
                }
                Err(why) => why,
            };
            reasons.extend(of_place.into_iter().map(|partition| (partition, why.clone())));
        }
        match reasons.into_iter().find(|(partition, _)| !found.partitions.contains(partition)) {
            None => Ok(found),
            Some((partition, (why, help))) => {
                let stages: Vec<&str> = question.kept.stages.iter().map(|stage| stage.name).collect();
                let stage =
                    question.wanted.as_ref().map_or_else(|| stages.join("`, `"), |(wanted, _)| wanted.stage.to_owned());
                let error = format!("partition {partition} of `{stage}` cannot be asked now: {why}");
                Err(HttpError::new(StatusCode::SERVICE_UNAVAILABLE, error, help))
            }
        }
    }

    /// The notes beside what is committed of these partitions. Where nothing ever was, nothing is kept.
    pub(crate) fn notes(
        &self,
        kept: &StoreCatalog,
        partitions: &BTreeSet<i32>,
    ) -> Result<BTreeMap<String, BTreeSet<i32>>, HttpError> {
        let topics = kept.topics.iter();
        let asked: Vec<_> = topics.flat_map(|topic| partitions.iter().map(|partition| (*topic, *partition))).collect();
        let notes = self.members()?.offset_metadata(&asked).map_err(|error| {
            HttpError::not_now(format!("the cluster does not tell which instance has which partition: {error}"))
        })?;
        let mut places: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
        for ((_, partition), note) in asked.iter().zip(notes) {
            if let Some(note) = note {
                places.entry(ChangelogIds::split(&note).0.to_owned()).or_default().insert(*partition);
            }
        }
        Ok(places)
    }

    /// What the instance of a note has of its own, and what it waits for; or, as a phrase, why that is not known, and what
    /// helps.
    fn ask(
        &self,
        own: &InstanceAddress,
        note: &str,
        path: &str,
    ) -> Result<(QueryResults, Vec<String>), (String, &'static str)> {
        let place: InstanceAddress = note.parse().map_err(|()| (NOBODY.to_owned(), SOON))?;
        if place == *own {
            let reasons = self.readiness.report().reasons;
            return Err((if reasons.is_empty() { AT_WORK.to_owned() } else { reasons.join("; ") }, SOON));
        }
        let address = place.from(&own.host).map_err(|why| (why, SETTINGS))?;
        self.ask_at(address, path).map_err(|why| (why, SOON))
    }

    fn ask_at(&self, address: &str, path: &str) -> Result<(QueryResults, Vec<String>), String> {
        let gone = |error: ureq::Error| format!("the instance at {address}, which had it, does not answer ({error})");
        let config = Agent::config_builder().timeout_global(Some(PATIENCE)).http_status_as_error(false).proxy(None);
        let mut answer = Agent::from(config.build()).get(format!("http://{address}{path}")).call().map_err(gone)?;
        let text = answer.body_mut().with_config().limit(u64::MAX).read_to_string().map_err(gone)?;
        if answer.status().as_u16() == StatusCode::OK.as_u16() {
            return QueryResults::read(&text, self.service)
                .ok_or_else(|| format!("another program answers at {address}"));
        }
        let told: Value = serde_json::from_str(&text).unwrap_or_default();
        let why = told["error"].as_str().map(str::to_owned);
        Err(why.unwrap_or_else(|| format!("{address} answers with status {}", answer.status())))
    }
}
