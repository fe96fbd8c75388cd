//! The handlers of `/contexts`.

use super::api::Api;
use super::error::HttpError;
use super::reply::Reply;
use super::request::ApiRequest;
use crate::core::decide::context::delete_context;
use crate::core::read::subjects::contexts;

/// `GET /contexts`
pub(super) fn list(api: &Api, request: &ApiRequest) -> Result<Reply, HttpError> {
    let prefix = request.query.text("contextPrefix").unwrap_or_default();
    let page = request.page(None)?;
    Ok(Reply::json(&api.read(|state, _| contexts(state, prefix, page))))
}

/// `DELETE /contexts/{context}`
pub(super) async fn delete(api: &Api, request: &ApiRequest) -> Result<Reply, HttpError> {
    let context = request.named_context()?;
    api.write(move |state| delete_context(state, &context)).await?;
    Ok(Reply::no_content())
}
