//! A web application that owns its runtime, logs, port and signals, and produces through the generated client.
//!
//! `topology up` prints its address: `curl --data 'Boils fast.' http://ADDRESS/reviews/kettle`.

use std::error::Error;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::post;
use storefront_web::Web;
use storefront_web::embed::Config;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_ansi(false).init();
    let web = Web::connect_now(Config::from_env()).await?;

    // `up` and the exports expect `/ready`, `/health` and `/metrics` at this address.
    let address = std::env::var("TOPOLOGY_HTTP_LISTEN").unwrap_or_else(|_| "127.0.0.1:8080".to_owned());
    let own = Router::new().route("/reviews/{product}", post(review)).with_state(web.clone());
    let app = own.merge(web.service().router());

    let (mut terminate, service) = (signal(SignalKind::terminate())?, web.service().clone());
    let stopping = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = tokio::signal::ctrl_c() => {}
            _ = service.stopped() => {}
        }
    };
    axum::serve(TcpListener::bind(address).await?, app).with_graceful_shutdown(stopping).await?;
    Ok(web.service().shutdown().await?)
}

/// Responds once the brokers have acknowledged the review.
async fn review(State(web): State<Web>, Path(product): Path<String>, body: String) -> (StatusCode, String) {
    match web.send_reviews(&product, &body).await {
        Ok(delivery) => (StatusCode::CREATED, format!("offset {}\n", delivery.offset)),
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, format!("{error}\n")),
    }
}
