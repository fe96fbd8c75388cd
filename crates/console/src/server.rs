//! The HTTP server: access control, security headers and TLS around the routes.

use std::io;

use axum::Form;
use axum::extract::{Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::post;
use launch::proc::identity::RunId;
use serde::Deserialize;
use tokio::net::TcpListener;

use crate::access::{Access, TlsListener};
use crate::poller::{Poller, run_detached};
use crate::system::System;
use crate::{assets, routes, ui};

/// The Content Security Policy: a page may load only the console's own styles, scripts and data.
const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// Serves the console until the future is dropped. The first response waits for the first poll of the system.
///
/// # Errors
///
/// When the listener fails.
pub async fn serve<S: System>(listener: TcpListener, access: Access, system: S) -> io::Result<()> {
    run(listener, access, Box::new(system)).await
}

async fn run(listener: TcpListener, access: Access, system: Box<dyn System>) -> io::Result<()> {
    let poller = run_detached(move || Poller::start(system)).await;
    let token = RunId::new().map_err(io::Error::other)?.as_str().to_owned();
    let router = routes::router(poller, token)
        .layer(middleware::from_fn_with_state(access.clone(), check_access))
        .route("/login", post(login).with_state(access.clone()))
        .merge(assets::router())
        .layer(middleware::from_fn(add_security_headers));
    match access.tls {
        Some(tls) => axum::serve(TlsListener::start(listener, tls)?, router).await,
        None => axum::serve(listener, router).await,
    }
}

async fn check_access(State(access): State<Access>, request: Request, next: Next) -> Response {
    if access.is_authorized(request.headers()) {
        next.run(request).await
    } else if access.token.is_some() {
        let challenge = [(header::WWW_AUTHENTICATE, "Bearer")];
        (StatusCode::UNAUTHORIZED, challenge, ui::login()).into_response()
    } else {
        let why = "The console accepts only host names of this machine, such as http://127.0.0.1 with its port.\n";
        (StatusCode::FORBIDDEN, why).into_response()
    }
}

#[derive(Deserialize)]
struct Login {
    token: String,
}

async fn login(State(access): State<Access>, Form(Login { token }): Form<Login>) -> Response {
    if access.is_token(&token) {
        ([(header::SET_COOKIE, access.cookie())], Redirect::to("/")).into_response()
    } else {
        (StatusCode::UNAUTHORIZED, ui::login()).into_response()
    }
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
