//! The handler of `/compatibility`.

use super::api::Api;
use super::error::HttpError;
use super::reply::Reply;
use super::request::ApiRequest;
use super::route::Endpoint;
use crate::core::read::compatibility::{self, CompatibilityCheck};
use crate::core::request::SchemaRequest;

/// `POST /compatibility/subjects/{subject}/versions` and `.../versions/{version}`
pub(super) async fn check(api: &Api, request: &ApiRequest) -> Result<Reply, HttpError> {
    let with_version = request.endpoint == Endpoint::CompatibilityWithVersion;
    let check = CompatibilityCheck {
        subject: request.subject()?,
        version: if with_version { Some(request.version()?.1) } else { None },
        request: SchemaRequest::parse(&request.body)?,
        normalize: request.query.flag("normalize"),
        verbose: request.query.flag("verbose"),
    };
    let result = api.check(move |state, engine| compatibility::check(state, engine, &check));
    Ok(Reply::json(&result.await?))
}
