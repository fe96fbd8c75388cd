//! Dispatches each request that passed the middleware to its handler.

use std::sync::Arc;
use std::time::Instant;

use hyper::Method;
use hyper::body::Bytes;
use serde_json::json;

use super::asked::Asked;
use super::cluster::Cluster;
use super::fault::Fault;
use super::health::{self, Status};
use super::reply::Reply;
use super::route::Endpoint;
use super::settings::ApiLevel;
use super::{compatibility, config, contexts, mode, schemas, subjects};
use crate::ServerConfig;
use crate::core::answer::SchemaAnswer;
use crate::core::decide::Outcome;
use crate::core::engine::Engine;
use crate::core::refusal::Refusal;
use crate::core::state::State;
use crate::service::{Role, Service};
use crate::turns::{Turns, processors};

/// The `OpenAPI` document. It is written by hand, and tests compare the server with it.
pub(super) const OPENAPI: &str = include_str!("openapi.json");

/// The state that the request handlers share.
#[derive(Debug)]
pub(crate) struct Api {
    service: Arc<Service>,
    engine: Arc<Engine>,
    cluster: Cluster,
    status: Status,
    begun: Instant,
    checks: Turns,
    level: ApiLevel,
}

impl Api {
    pub(crate) fn new(config: &ServerConfig, service: &Arc<Service>, status: Status) -> Self {
        Self {
            service: Arc::clone(service),
            engine: Arc::default(),
            cluster: Cluster::new(config),
            status,
            begun: Instant::now(),
            checks: Turns::new(processors(), config.http.max_waiting_checks),
            level: config.http.api_level,
        }
    }

    /// Handles a request.
    pub(crate) async fn reply(&self, asked: &Asked) -> Result<Reply, Fault> {
        if asked.endpoint.needs_the_log()
            && let Some(reason) = health::not_ready(&self.service, &self.status)
        {
            return Err(Refusal::NotReady(reason).into());
        }
        let (gets, deletes) = (asked.method == Method::GET, asked.method == Method::DELETE);
        match asked.endpoint {
            Endpoint::Id => schemas::by_id(self, asked).await,
            Endpoint::IdText => schemas::text(self, asked).await,
            Endpoint::IdSubjects => schemas::subjects(self, asked),
            Endpoint::IdVersions => schemas::versions(self, asked),
            Endpoint::Guid => schemas::by_guid(self, asked).await,
            Endpoint::GuidIds => schemas::ids_of_guid(self, asked),
            Endpoint::Schemas => schemas::list(self, asked).await,
            Endpoint::SchemaTypes => Ok(Reply::json(&["JSON", "PROTOBUF", "AVRO"])),
            Endpoint::Subjects => subjects::list(self, asked),
            Endpoint::Subject if deletes => subjects::delete(self, asked).await,
            Endpoint::Subject => subjects::look_up(self, asked).await,
            Endpoint::LatestWithMetadata => subjects::latest_with_metadata(self, asked).await,
            Endpoint::Versions if gets => subjects::versions(self, asked),
            Endpoint::Versions => subjects::register(self, asked).await,
            Endpoint::Version if deletes => subjects::delete_version(self, asked).await,
            Endpoint::Version => subjects::version(self, asked).await,
            Endpoint::VersionText => subjects::text(self, asked).await,
            Endpoint::ReferencedBy => subjects::referenced_by(self, asked),
            Endpoint::Compatibility | Endpoint::CompatibilityWithVersion => compatibility::check(self, asked).await,
            Endpoint::GlobalConfig | Endpoint::Config => config::answer(self, asked).await,
            Endpoint::GlobalMode | Endpoint::Mode => mode::answer(self, asked).await,
            Endpoint::Contexts => contexts::list(self, asked),
            Endpoint::Context => contexts::delete(self, asked).await,
            Endpoint::Root | Endpoint::Deployment => Ok(Reply::json(&json!({}))),
            Endpoint::ClusterId => Ok(self.cluster.reply().await),
            Endpoint::ServerVersion => Ok(Reply::json(&json!({ "version": env!("CARGO_PKG_VERSION") }))),
            Endpoint::OpenApi => Ok(Reply::other("application/json", Bytes::from_static(OPENAPI.as_bytes()))),
            Endpoint::Live => Ok(health::live()),
            Endpoint::Ready | Endpoint::StatusReady => Ok(health::ready(&self.service, &self.status)),
            Endpoint::KarapaceHealth => Ok(health::karapace(&self.service, &self.status, self.begun)),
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
    pub(super) fn shaped(&self, answer: SchemaAnswer) -> SchemaAnswer {
        self.level.shaped(answer)
    }

    /// Runs a fast read on the current task.
    pub(super) fn read<T>(&self, question: impl FnOnce(&State, &Engine) -> T) -> T {
        self.service.read(|state| question(state, &self.engine))
    }

    /// Runs a CPU-bound read, such as one that parses schemas, on the blocking thread pool, under the concurrency
    /// limit.
    pub(super) async fn check<T: Send + 'static>(
        &self,
        question: impl FnOnce(&State, &Engine) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Fault> {
        let (state, engine) = (self.service.read(State::clone), Arc::clone(&self.engine));
        Ok(self.checks.run(move || question(&state, &engine)).await??)
    }

    /// Runs a write that parses schemas.
    ///
    /// A dry run on the blocking thread pool comes first. A request that is rejected or writes nothing ends there, and
    /// for other requests the log writer finds the parsed schemas in the cache.
    pub(super) async fn write_checked<T: Send + 'static>(
        &self,
        decide: impl Fn(&State, &Engine) -> Outcome<T> + Send + Sync + 'static,
    ) -> Result<T, Fault> {
        let decide = Arc::new(decide);
        let ahead = Arc::clone(&decide);
        match self.check(move |state, engine| ahead(state, engine)).await {
            Ok(decision) if decision.records.is_empty() => return Ok(decision.answer),
            // A follower's state may be stale, so the leader may accept a request that the follower would reject.
            Err(fault) if self.service.role() == Role::Leader || !matches!(fault, Fault::Refused(_)) => {
                return Err(fault);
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
    ) -> Result<T, Fault> {
        Ok(self.service.write(decide).await?)
    }
}
