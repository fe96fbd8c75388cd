//! The HTTP server: access control, security headers and TLS around the routes.

use std::io;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::post;
use axum::{Form, Router};
use launch::proc::identity::RunId;
use serde::Deserialize;
use tokio::net::TcpListener;

use crate::access::{Access, Guard, TlsListener};
use crate::external_url::ExternalUrl;
use crate::internal::system::System;
use crate::poller::Poller;
use crate::{assets, mount, routes, ui};

/// The Content Security Policy: a page may load only the console's own styles, scripts and data.
const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// Serves the console until the future is dropped. The first response waits up to ten seconds for the first polls.
///
/// A reverse proxy may strip the path of `external` from requests, or pass it on.
///
/// # Errors
///
/// When the listener fails.
pub async fn serve_at<S: System>(
    listener: TcpListener,
    access: Access,
    external: ExternalUrl,
    system: S,
) -> io::Result<()> {
    run(listener, Guard { access, external: Arc::new(external) }, Box::new(system)).await
}

async fn run(listener: TcpListener, guard: Guard, system: Box<dyn System>) -> io::Result<()> {
    let poller = Poller::start(system).await;
    let token = RunId::new().map_err(io::Error::other)?.as_str().to_owned();
    let routes = routes::router(poller, token, guard.clone())
        .layer(middleware::from_fn_with_state(guard.clone(), check_access))
        .route("/login", post(login).get(async || Redirect::to("/")).with_state(guard.clone()))
        .merge(assets::router());
    // A layer runs after its own router has chosen a route, so the one that changes the path needs an outer router.
    let router = Router::new()
        .fallback_service(routes)
        .layer(middleware::from_fn_with_state(guard.external, mount::translate))
        .layer(middleware::from_fn(add_security_headers));
    match guard.access.tls {
        Some(tls) => axum::serve(TlsListener::start(listener, tls)?, router).await,
        None => axum::serve(listener, router).await,
    }
}

async fn check_access(State(guard): State<Guard>, request: Request, next: Next) -> Response {
    if guard.is_authorized(request.headers()) {
        next.run(request).await
    } else if guard.access.token.is_some() {
        let query = request.uri().query().map_or_default(|query| format!("?{query}"));
        let link = ui::link_path(request.uri().path()) + &query;
        // The redirect after signing in cannot repeat a POST.
        challenge(ui::login(if request.method() == Method::GET { &link } else { "/" }, None))
    } else {
        let why = "The console accepts only host names of this machine, such as http://127.0.0.1 with its port. \
                   Behind a reverse proxy, start it with `--external-url` and the URL that you have opened.\n";
        (StatusCode::FORBIDDEN, why).into_response()
    }
}

fn challenge(page: Html<String>) -> Response {
    (StatusCode::UNAUTHORIZED, [(header::WWW_AUTHENTICATE, "Bearer")], page).into_response()
}

#[derive(Deserialize)]
struct Login {
    token: String,
    /// The page that was requested.
    #[serde(default)]
    next: String,
}

async fn login(State(guard): State<Guard>, headers: HeaderMap, Form(Login { token, next }): Form<Login>) -> Response {
    let next = if stays_in_console(&next) { &next } else { "/" };
    if guard.is_token(&token) {
        ([(header::SET_COOKIE, guard.cookie(&headers))], Redirect::to(next)).into_response()
    } else {
        challenge(ui::login(next, Some("The token is wrong. Enter the one that this console was started with.")))
    }
}

/// Whether a redirect leads to a page of the console. A browser ignores tabs and line breaks in a URL, and resolves
/// `..`, also if it is percent-encoded or follows a backslash.
fn stays_in_console(url: &str) -> bool {
    let path = url.split(['?', '#']).next().unwrap_or_default().to_ascii_lowercase().replace("%2e", ".");
    mount::is_own(url)
        && url.bytes().all(|byte| byte.is_ascii_graphic())
        && !path.split(['/', '\\']).any(|segment| segment == "..")
}

async fn add_security_headers(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}
