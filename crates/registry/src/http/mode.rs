//! The handler of `/mode`: the mode of a subject, of a context or of the whole registry.

use hyper::Method;

use super::api::Api;
use super::config::fallback;
use super::error::HttpError;
use super::reply::Reply;
use super::request::ApiRequest;
use crate::core::decide::settings::{self as decide, Force, Recursive};
use crate::core::read::settings;
use crate::core::request;

/// `GET`, `PUT` and `DELETE` of `/mode` and `/mode/{subject}`
pub(super) async fn handle(api: &Api, request: &ApiRequest) -> Result<Reply, HttpError> {
    let scope = request.scope()?;
    match request.method {
        Method::PUT => {
            let mode = request::mode(&request.body)?;
            let force = if request.query.flag("force") { Force::Yes } else { Force::No };
            let set = api.write(move |state| decide::set_mode(state, &scope, mode, force));
            Ok(Reply::json(&set.await?))
        }
        Method::DELETE => {
            let recursive = if request.query.flag("recursive") { Recursive::Yes } else { Recursive::No };
            let deleted = api.write(move |state| decide::delete_mode(state, &scope, recursive));
            Ok(Reply::json(&deleted.await?))
        }
        _ => Ok(Reply::json(&api.read(|state, _| settings::mode(state, &scope, fallback(request)))?)),
    }
}
