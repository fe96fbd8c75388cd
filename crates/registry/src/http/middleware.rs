//! The steps of every request: rate limiting, routing, authorization, content negotiation, forwarding and metrics.
//!
//! The cheapest checks run first, and the body is read only after all checks have passed.

use std::net::IpAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Instant;

use hyper::body::{Body, Bytes};
use hyper::header::{ALLOW, AUTHORIZATION, HeaderValue};
use hyper::{Method, Request, StatusCode};

use super::api::Api;
use super::body;
use super::error::HttpError;
use super::forwarding;
use super::health;
use super::media_type::{self, MediaType};
use super::metrics::{self, Requests};
use super::query::Query;
use super::rate_limit::RateLimit;
use super::reply::{HttpResponse, Reply};
use super::request::ApiRequest;
use super::retry_advice;
use super::route::{self, Access, Endpoint, RouteMatch};
use super::settings::HttpSettings;
use crate::auth::{AuthFailure, Role, Users};
use crate::core::error::ApiError;
use crate::core::names::Context;
use crate::forward::{FORWARDED_HEADER, LEADER_HEADER, LOG_OFFSET_HEADER};
use crate::service::ForwardOutcome;

/// The maximum length of the path and query.
const MAX_URI_BYTES: usize = 16 * 1024;

/// How often a write is attempted while leadership keeps moving between this registry and another.
const MAX_ATTEMPTS: u32 = 5;

/// The entry point for every request.
#[derive(Debug)]
pub(crate) struct Middleware {
    settings: HttpSettings,
    users: Option<Users>,
    rate_limit: Option<RateLimit>,
    requests: Arc<Requests>,
    api: Api,
}

/// The results of the checks that run before the body is read.
struct Admitted {
    matched: RouteMatch,
    query: Query,
    media_type: MediaType,
}

impl Middleware {
    pub(crate) fn new(settings: HttpSettings, users: Option<Users>, api: Api) -> Self {
        let rate_limit = settings.rate_limit.map(RateLimit::new);
        Self { settings, users, rate_limit, requests: Arc::default(), api }
    }

    pub(crate) fn settings(&self) -> &HttpSettings {
        &self.settings
    }

    pub(crate) fn users(&self) -> Option<&Users> {
        self.users.as_ref()
    }

    /// Handles a request, and converts any error to a response.
    pub(crate) async fn handle<B>(&self, mut request: Request<B>, address: IpAddr) -> HttpResponse
    where
        B: Body<Data = Bytes> + Unpin,
        B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        let (started, _in_flight) = (Instant::now(), self.requests.begin());
        let method = name(request.method());
        let matched = route::find(request.uri().path());
        let label = matched.as_ref().map_or("other", |matched| matched.route.pattern);
        let response = match self.try_handle(&mut request, matched, address).await {
            Ok(response) => response,
            Err(error) => {
                if !request.body().is_end_stream() {
                    body::discard(&mut request).await;
                }
                tracing::debug!(%address, method, path = request.uri().path(), "refused: {error}");
                let media_type = MediaType::accepted(request.headers()).unwrap_or_default();
                error.into_response(self.settings.api_level, media_type)
            }
        };
        self.requests.record(label, method, response.status().as_u16(), started.elapsed());
        response
    }

    async fn try_handle<B>(
        &self,
        request: &mut Request<B>,
        matched: Option<RouteMatch>,
        address: IpAddr,
    ) -> Result<HttpResponse, HttpError>
    where
        B: Body<Data = Bytes> + Unpin,
        B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        if let Some(rate_limit) = &self.rate_limit {
            rate_limit.take(address, Instant::now())?;
        }
        if request.uri().path_and_query().is_some_and(|path| path.as_str().len() > MAX_URI_BYTES) {
            return Err(HttpError::UriTooLong { limit: MAX_URI_BYTES });
        }
        let matched = matched.ok_or(HttpError::UnknownPath)?;
        if request.method() == Method::OPTIONS {
            return Ok(options(&matched));
        }
        let admitted = self.admit(request, matched).await?;
        let takes_body = matches!(*request.method(), Method::POST | Method::PUT);
        let body = if takes_body { body::read(request, &self.settings).await? } else { Bytes::new() };
        let media_type = admitted.media_type;
        if admitted.matched.route.endpoint == Endpoint::Metrics {
            return Ok(self.metrics().into_response(request.headers(), media_type));
        }
        let api_request = admitted.into_api_request(request.method(), body)?;
        self.handle_or_forward(request, &api_request, media_type).await
    }

    /// Handles the request locally, or forwards it if it is a write and another registry is the leader.
    async fn handle_or_forward<B>(
        &self,
        request: &Request<B>,
        api_request: &ApiRequest,
        media_type: MediaType,
    ) -> Result<HttpResponse, HttpError> {
        let is_forwarded = request.headers().contains_key(FORWARDED_HEADER);
        if request.headers().get(LEADER_HEADER).is_some_and(|id| id != self.api.service().instance_id()) {
            return Err(ApiError::UnknownLeader("the request was forwarded to another registry".to_owned()).into());
        }
        for _ in 0..MAX_ATTEMPTS {
            match catch_panic(self.api.reply(api_request))
                .await
                .map_err(|error| retry_advice::with_advice(error, api_request))
            {
                Err(HttpError::Api(ApiError::UnknownLeader(_))) if !is_forwarded => {}
                reply if is_forwarded => {
                    return Ok(self.with_offset(reply?.into_response(request.headers(), media_type)));
                }
                reply => return Ok(reply?.into_response(request.headers(), media_type)),
            }
            let forwarded_request = forwarding::forwarded_request(request, &api_request.body);
            let outcome = self.api.service().forward(&forwarded_request).await;
            if let ForwardOutcome::Forwarded(response) =
                outcome.map_err(|error| retry_advice::with_advice(error.into(), api_request))?
            {
                return Ok(forwarding::client_response(response));
            }
        }
        let reason = "leadership keeps changing between the registries; make sure that each can reach the others at \
            their advertised addresses";
        Err(ApiError::UnknownLeader(reason.to_owned()).into())
    }

    /// Adds the log offset that the forwarding registry must reach to see the write.
    fn with_offset(&self, mut response: HttpResponse) -> HttpResponse {
        let offset = self.api.service().replica.progress().next_offset;
        response.headers_mut().insert(LOG_OFFSET_HEADER, HeaderValue::from(offset));
        response
    }

    /// Runs the checks that do not need the body.
    async fn admit<B>(&self, request: &Request<B>, matched: RouteMatch) -> Result<Admitted, HttpError> {
        let query = Query::parse(request.uri().query())?;
        let access = required_access(&matched, request.method(), &query)?;
        self.authorize(request, access, &matched).await?;
        if self.settings.read_only && access >= Access::Write {
            let subject = matched.parameters.first().cloned().unwrap_or_else(|| ":*:".to_owned());
            return Err(HttpError::ReadOnly { subject });
        }
        if matches!(*request.method(), Method::POST | Method::PUT) {
            media_type::check_body(request.headers())?;
        }
        let media_type = match (matched.route.endpoint, MediaType::accepted(request.headers())) {
            (_, Ok(media_type)) => media_type,
            (endpoint, Err(_)) if endpoint.ignores_accept() => MediaType::default(),
            (_, Err(error)) => return Err(error),
        };
        Ok(Admitted { matched, query, media_type })
    }

    /// Authenticates the user, and checks that the user's role grants `access`.
    async fn authorize<B>(&self, request: &Request<B>, access: Access, matched: &RouteMatch) -> Result<(), HttpError> {
        let Some(users) = self.users.as_ref().filter(|_| access > Access::Open) else { return Ok(()) };
        let header = request.headers().get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        let user = users.check(header.ok_or(HttpError::Unauthorized)?).await.map_err(|failure| match failure {
            AuthFailure::InvalidCredentials => HttpError::Unauthorized,
            AuthFailure::QueueFull { queued } => HttpError::TooManyLogins { queued },
        })?;
        let needs = required_role(access);
        if user.role >= needs {
            return Ok(());
        }
        let operation = format!("{} {}", request.method(), matched.route.pattern);
        Err(HttpError::Forbidden { user: user.name, operation, has: user.role.as_str(), needs: needs.as_str() })
    }

    fn metrics(&self) -> Reply {
        let mut metrics = health::metrics(self.api.service());
        metrics.register_collector(Box::new(Arc::clone(&self.requests)));
        metrics::reply(&metrics)
    }
}

impl Admitted {
    fn into_api_request(self, method: &Method, body: Bytes) -> Result<ApiRequest, ApiError> {
        let RouteMatch { route, context, parameters } = self.matched;
        Ok(ApiRequest {
            endpoint: route.endpoint,
            // Handlers treat `HEAD` as `GET`, and hyper omits the response body.
            method: if method == Method::HEAD { Method::GET } else { method.clone() },
            in_context: context.is_some(),
            context: context.map_or(Ok(Context::DEFAULT), |context| context.parse())?,
            parameters,
            query: self.query,
            body,
        })
    }
}

/// The access level that a request requires. Fails if the route does not support the method.
fn required_access(matched: &RouteMatch, method: &Method, query: &Query) -> Result<Access, HttpError> {
    let wanted = if method == Method::HEAD { &Method::GET } else { method };
    let methods = matched.route.methods.iter();
    let (_, access) = methods
        .clone()
        .find(|(known, _)| known == wanted)
        .ok_or_else(|| HttpError::MethodNotAllowed { allowed: allowed(matched) })?;
    // A permanent delete cannot be undone, so it requires the admin role.
    let is_permanent = method == Method::DELETE && query.flag("permanent");
    Ok(if is_permanent { Access::Admin } else { *access })
}

fn required_role(access: Access) -> Role {
    match access {
        Access::Open | Access::Read => Role::Read,
        Access::Write => Role::Write,
        Access::Admin => Role::Admin,
    }
}

fn options(matched: &RouteMatch) -> HttpResponse {
    let mut response = HttpResponse::default();
    *response.status_mut() = StatusCode::OK;
    let allowed = HeaderValue::try_from(allowed(matched)).expect("method names are valid in a header");
    response.headers_mut().insert(ALLOW, allowed);
    response
}

fn allowed(matched: &RouteMatch) -> String {
    let mut names: Vec<&str> = Vec::new();
    for (method, _) in matched.route.methods {
        names.push(method.as_str());
        if method == Method::GET {
            names.push("HEAD");
        }
    }
    names.push("OPTIONS");
    names.join(", ")
}

/// The metrics label of a method. Other methods share one label, so that clients cannot create new series.
fn name(method: &Method) -> &'static str {
    let known = ["GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS"];
    known.into_iter().find(|name| *name == method.as_str()).unwrap_or("other")
}

/// Converts a panic in a handler to an error response, so that the connection and other requests are unaffected.
async fn catch_panic<T>(work: impl Future<Output = Result<T, HttpError>>) -> Result<T, HttpError> {
    let mut work = pin!(work);
    std::future::poll_fn(|context| {
        let polled = catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(context)));
        polled.unwrap_or(Poll::Ready(Err(HttpError::Panicked)))
    })
    .await
}
