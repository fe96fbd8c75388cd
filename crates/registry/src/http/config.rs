//! The handler of `/config`: the configuration of a subject, of a context or of the whole registry.

use hyper::Method;

use super::api::Api;
use super::error::HttpError;
use super::reply::Reply;
use super::request::ApiRequest;
use crate::core::decide::settings as decide;
use crate::core::read::settings::{self, Fallback};
use crate::core::request;

/// `GET`, `PUT` and `DELETE` of `/config` and `/config/{subject}`
pub(super) async fn handle(api: &Api, request: &ApiRequest) -> Result<Reply, HttpError> {
    let scope = request.scope()?;
    match request.method {
        Method::PUT => {
            let update = request::config_update(&request.body)?;
            let set = api.write(move |state| decide::set_config(state, &scope, &update));
            Ok(Reply::json(&set.await?))
        }
        Method::DELETE => {
            let deleted = api.write(move |state| decide::delete_config(state, &scope));
            Ok(Reply::json(&deleted.await?))
        }
        _ => Ok(Reply::json(&api.read(|state, _| settings::config(state, &scope, fallback(request)))?)),
    }
}

/// The parameter `defaultToGlobal`.
pub(super) fn fallback(request: &ApiRequest) -> Fallback {
    if request.query.flag("defaultToGlobal") { Fallback::Effective } else { Fallback::None }
}
