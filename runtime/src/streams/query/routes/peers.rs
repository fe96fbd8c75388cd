//! Finds and queries the other instances of a processor.
//!
//! Each instance stores its address in the metadata of the offsets that it commits, so the group's offsets identify the
//! owner of each partition. The metadata can be stale, so every response lists the partitions that the instance owns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::http::StatusCode;
use serde_json::Value;
use topology_codec::internal::offset_metadata::OffsetMetadata;
use ureq::Agent;

use super::parameters::sender_prefix;
use super::results::QueryResults;
use super::{HttpError, QueryServer, RETRY_HELP, StateRequest};
use crate::engine::group::handle::GroupHandle;
use crate::streams::query::address::InstanceAddress;
use crate::streams::query::dispatch::StoreCatalog;

/// The timeout of a request to another instance. It exceeds the time for which that instance waits for its tasks.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Why a partition cannot be queried, if no other reason is known.
const NO_OWNER: &str = "it has no owner while the group rebalances";

/// Why a partition cannot be queried, if its task is local but does not answer in time.
const TASK_BUSY: &str = "its task is busy with a record";

/// The help text if another instance does not accept queries from this one.
const REMOTE_ACCESS_HELP: &str = "on every instance, set TOPOLOGY_HTTP_LISTEN to an address that the others can reach, \
    and set TOPOLOGY_HTTP_STATE=on";

impl QueryServer {
    /// The partition count of the inputs of a sub-topology.
    pub(super) fn partitions(&self, catalog: &StoreCatalog) -> Result<i32, HttpError> {
        self.partitions_of(catalog.topics.first().copied().unwrap_or_default())
    }

    pub(crate) fn partitions_of(&self, topic: &'static str) -> Result<i32, HttpError> {
        let count = self.queries.partitions(self.members()?, topic);
        count.map_err(|error| HttpError::unavailable(format!("cannot fetch the partition count of `{topic}`: {error}")))
    }

    fn members(&self) -> Result<&GroupHandle, HttpError> {
        let reasons = || self.readiness.report().reasons.join("; ");
        self.queries
            .group
            .get()
            .ok_or_else(|| HttpError::unavailable(format!("the service is still starting: {}", reasons())))
    }

    /// Queries these partitions, on whichever instances own them.
    pub(super) fn query_all(&self, request: &StateRequest<'_>, partitions: &[i32]) -> Result<QueryResults, HttpError> {
        let mut found = self.query_local(request, partitions)?;
        let missing = |found: &QueryResults, partitions: &mut dyn Iterator<Item = &i32>| -> BTreeSet<i32> {
            partitions.filter(|partition| !found.partitions.contains(partition)).copied().collect()
        };
        let wanted = missing(&found, &mut partitions.iter());
        if wanted.is_empty() {
            return Ok(found);
        }
        let (_, own) = self.started()?;
        let mut reasons: BTreeMap<i32, (String, &str)> = BTreeMap::new();
        for (metadata, owned) in self.owners(request.catalog, &wanted)? {
            let owned = missing(&found, &mut owned.iter());
            if owned.is_empty() {
                continue;
            }
            let why = match self.query_owner(own, &metadata, &request.path) {
                Ok((peer_response, waiting)) => {
                    found.take(peer_response, &owned);
                    (if waiting.is_empty() { NO_OWNER.to_owned() } else { waiting.join("; ") }, RETRY_HELP)
                }
                Err(why) => why,
            };
            reasons.extend(owned.into_iter().map(|partition| (partition, why.clone())));
        }
        match reasons.into_iter().find(|(partition, _)| !found.partitions.contains(partition)) {
            None => Ok(found),
            Some((partition, (why, help))) => {
                let stages: Vec<&str> = request.catalog.stages.iter().map(|stage| stage.name).collect();
                let stage =
                    request.wanted.as_ref().map_or_else(|| stages.join("`, `"), |(wanted, _)| wanted.stage.to_owned());
                let error = format!("cannot query partition {partition} of `{stage}`: {why}");
                Err(HttpError::new(StatusCode::SERVICE_UNAVAILABLE, error, help))
            }
        }
    }

    /// Groups these partitions by the address in their offset metadata. A partition without a committed offset has no
    /// state.
    pub(crate) fn owners(
        &self,
        catalog: &StoreCatalog,
        partitions: &BTreeSet<i32>,
    ) -> Result<BTreeMap<String, BTreeSet<i32>>, HttpError> {
        let topics = catalog.topics.iter();
        let requested: Vec<_> =
            topics.flat_map(|topic| partitions.iter().map(|partition| (*topic, *partition))).collect();
        let owners = self
            .members()?
            .offset_metadata(&requested)
            .map_err(|error| HttpError::unavailable(format!("cannot look up the owners of the partitions: {error}")))?;
        let mut by_owner: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
        for ((_, partition), metadata) in requested.iter().zip(owners) {
            if let Some(metadata) = metadata {
                by_owner.entry(OffsetMetadata::parse(&metadata).address).or_default().insert(*partition);
            }
        }
        Ok(by_owner)
    }

    /// Queries the instance named in offset metadata. Returns its results and the reasons why it is not ready. The
    /// error is a reason and a help text.
    fn query_owner(
        &self,
        own: &InstanceAddress,
        metadata: &str,
        path: &str,
    ) -> Result<(QueryResults, Vec<String>), (String, &'static str)> {
        let owner: InstanceAddress = metadata.parse().map_err(|()| (NO_OWNER.to_owned(), RETRY_HELP))?;
        if owner == *own {
            let reasons = self.readiness.report().reasons;
            return Err((if reasons.is_empty() { TASK_BUSY.to_owned() } else { reasons.join("; ") }, RETRY_HELP));
        }
        let address = owner.from(&own.host).map_err(|why| (why, REMOTE_ACCESS_HELP))?;
        self.query_address(address, path).map_err(|why| (why, RETRY_HELP))
    }

    fn query_address(&self, address: &str, path: &str) -> Result<(QueryResults, Vec<String>), String> {
        let unreachable = |error: ureq::Error| format!("its last known owner at {address} does not respond ({error})");
        let config = auth::internal::direct_client(Some(REQUEST_TIMEOUT));
        let sender = sender_prefix().map_or_else(String::new, |(name, value)| format!("&{name}={value}"));
        let request = Agent::from(config.build()).get(format!("http://{address}{path}{sender}"));
        let mut response = self.tokens.authorize(request).call().map_err(unreachable)?;
        let text = response.body_mut().with_config().limit(u64::MAX).read_to_string().map_err(unreachable)?;
        if response.status().as_u16() == StatusCode::OK.as_u16() {
            return QueryResults::read(&text, self.service)
                .ok_or_else(|| format!("another program is listening at {address}"));
        }
        let peer_response: Value = serde_json::from_str(&text).unwrap_or_default();
        let why = peer_response["error"].as_str().map(str::to_owned);
        Err(why.unwrap_or_else(|| format!("{address} responded with status {}", response.status())))
    }
}
