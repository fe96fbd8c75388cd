//! Dispatches each request that passed the middleware to its handler.

use std::sync::Arc;
use std::time::Instant;

use hyper::Method;
use hyper::body::Bytes;
use serde_json::json;

use super::cluster::ClusterIdCache;
use super::error::HttpError;
use super::health::{self, Status};
use super::reply::Reply;
use super::request::ApiRequest;
use super::route::Endpoint;
use super::settings::ApiLevel;
use super::{compatibility, config, contexts, mode, schemas, subjects};
use crate::ServerConfig;
use crate::core::decide::Outcome;
use crate::core::engine::Engine;
use crate::core::error::ApiError;
use crate::core::response::SchemaResponse;
use crate::core::state::State;
use crate::limiter::{ConcurrencyLimiter, cpu_count};
use crate::service::{InstanceRole, Service};

/// The `OpenAPI` document. It is written by hand, and tests compare the server with it.
pub(super) const OPENAPI: &str = include_str!("openapi.json");

/// The state that the request handlers share.
#[derive(Debug)]
pub(crate) struct Api {
    service: Arc<Service>,
    engine: Arc<Engine>,
    cluster: ClusterIdCache,
    status: Status,
    started: Instant,
    limiter: ConcurrencyLimiter,
    level: ApiLevel,
}

impl Api {
    pub(crate) fn new(config: &ServerConfig, service: &Arc<Service>, status: Status) -> Self {
        Self {
            service: Arc::clone(service),
            engine: Arc::default(),
            cluster: ClusterIdCache::new(config),
            status,
            started: Instant::now(),
            limiter: ConcurrencyLimiter::new(cpu_count(), config.http.max_waiting_checks),
            level: config.http.api_level,
        }
    }

    pub(crate) async fn reply(&self, request: &ApiRequest) -> Result<Reply, HttpError> {
        if request.endpoint.requires_ready()
            && let Some(reason) = health::not_ready(&self.service, &self.status)
        {
            return Err(ApiError::NotReady(reason).into());
        }
        let (is_get, is_delete) = (request.method == Method::GET, request.method == Method::DELETE);
        match request.endpoint {
            Endpoint::Id => schemas::by_id(self, request).await,
            Endpoint::IdText => schemas::text(self, request).await,
            Endpoint::IdSubjects => schemas::subjects(self, request),
            Endpoint::IdVersions => schemas::versions(self, request),
            Endpoint::Guid => schemas::by_guid(self, request).await,
            Endpoint::GuidIds => schemas::ids_of_guid(self, request),
            Endpoint::Schemas => schemas::list(self, request).await,
            Endpoint::SchemaTypes => Ok(Reply::json(&["JSON", "PROTOBUF", "AVRO"])),
            Endpoint::Subjects => subjects::list(self, request),
            Endpoint::Subject if is_delete => subjects::delete(self, request).await,
            Endpoint::Subject => subjects::look_up(self, request).await,
            Endpoint::LatestWithMetadata => subjects::latest_with_metadata(self, request).await,
            Endpoint::Versions if is_get => subjects::versions(self, request),
            Endpoint::Versions => subjects::register(self, request).await,
            Endpoint::Version if is_delete => subjects::delete_version(self, request).await,
            Endpoint::Version => subjects::version(self, request).await,
            Endpoint::VersionText => subjects::text(self, request).await,
            Endpoint::ReferencedBy => subjects::referenced_by(self, request),
            Endpoint::Compatibility | Endpoint::CompatibilityWithVersion => compatibility::check(self, request).await,
            Endpoint::GlobalConfig | Endpoint::Config => config::handle(self, request).await,
            Endpoint::GlobalMode | Endpoint::Mode => mode::handle(self, request).await,
            Endpoint::Contexts => contexts::list(self, request),
            Endpoint::Context => contexts::delete(self, request).await,
            Endpoint::Root | Endpoint::Deployment => Ok(Reply::json(&json!({}))),
            Endpoint::ClusterId => Ok(self.cluster.reply().await),
            Endpoint::ServerVersion => Ok(Reply::json(&json!({ "version": env!("CARGO_PKG_VERSION") }))),
            Endpoint::OpenApi => Ok(Reply::other("application/json", Bytes::from_static(OPENAPI.as_bytes()))),
            Endpoint::Live => Ok(health::live()),
            Endpoint::Ready | Endpoint::StatusReady => Ok(health::ready(&self.service, &self.status)),
            Endpoint::KarapaceHealth => Ok(health::karapace(&self.service, &self.status, self.started)),
            Endpoint::MasterAvailable => Ok(health::master_available(&self.service, &self.status)),
            Endpoint::Metrics => Ok(super::metrics::reply(&health::metrics(&self.service))),
        }
    }

    pub(super) fn service(&self) -> &Service {
        &self.service
    }

    /// The Confluent release whose responses the registry imitates.
    pub(super) fn level(&self) -> ApiLevel {
        self.level
    }

    /// Converts a response to the format of the configured API level.
    pub(super) fn for_api_level(&self, response: SchemaResponse) -> SchemaResponse {
        self.level.for_api_level(response)
    }

    /// Runs a fast read on the current task.
    pub(super) fn read<T>(&self, query: impl FnOnce(&State, &Engine) -> T) -> T {
        self.service.read(|state| query(state, &self.engine))
    }

    /// Runs a CPU-bound read, such as parsing, on the blocking thread pool, under the concurrency limit.
    pub(super) async fn check<T: Send + 'static>(
        &self,
        query: impl FnOnce(&State, &Engine) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, HttpError> {
        let (state, engine) = (self.service.read(State::clone), Arc::clone(&self.engine));
        Ok(self.limiter.run(move || query(&state, &engine)).await??)
    }

    /// Runs a write that parses schemas.
    ///
    /// A dry run on the blocking thread pool comes first. A request that is rejected or writes nothing ends there, and
    /// for other requests the log writer finds the parsed schemas in the cache.
    pub(super) async fn write_with_dry_run<T: Send + 'static>(
        &self,
        decide: impl Fn(&State, &Engine) -> Outcome<T> + Send + Sync + 'static,
    ) -> Result<T, HttpError> {
        let decide = Arc::new(decide);
        let dry_run = Arc::clone(&decide);
        match self.check(move |state, engine| dry_run(state, engine)).await {
            Ok(decision) if decision.records.is_empty() => return Ok(decision.response),
            // A follower's state may be stale, so the leader may accept a request that the follower would reject.
            Err(error) if self.service.role() == InstanceRole::Leader || !matches!(error, HttpError::Api(_)) => {
                return Err(error);
            }
            _ => {}
        }
        let engine = Arc::clone(&self.engine);
        Ok(self.service.commit(move |state: &State| decide(state, &engine)).await?)
    }

    /// Runs a write that parses no schemas.
    pub(super) async fn write<T: Send + 'static>(
        &self,
        decide: impl Fn(&State) -> Outcome<T> + Send + 'static,
    ) -> Result<T, HttpError> {
        Ok(self.service.write(decide).await?)
    }
}
