//! The handlers of `/schemas`, which list schemas and read them by id or GUID.

use super::api::Api;
use super::error::HttpError;
use super::reply::Reply;
use super::request::ApiRequest;
use super::settings::ApiLevel;
use crate::core::read::ids;
use crate::core::read::subjects::{Listing, schemas};
use crate::core::response::SchemaResponse;

type HandlerResult = Result<Reply, HttpError>;

/// `GET /schemas`
pub(super) async fn list(api: &Api, request: &ApiRequest) -> HandlerResult {
    let listing = Listing {
        prefix: request.prefix(),
        visibility: request.live_or_all(),
        latest_only: request.query.flag("latestOnly"),
        aliases: request.query.flag("aliases"),
        rule_type: request.query.text("ruleType").filter(|rule_type| !rule_type.is_empty()).map(str::to_owned),
        page: request.page(Some(Listing::LIMIT))?,
    };
    // Serializing up to 1,000 schemas is slow, so it runs on the blocking thread pool.
    let level = api.level();
    let render = move |state: &_, _: &_| -> Vec<_> {
        schemas(state, &listing).into_iter().map(|response| level.for_api_level(response)).collect()
    };
    api.check(move |state, engine| Ok(Reply::json(&render(state, engine)))).await
}

/// `GET /schemas/ids/{id}`
pub(super) async fn by_id(api: &Api, request: &ApiRequest) -> HandlerResult {
    let found = api.for_api_level(find(api, request).await?);
    // Confluent 7 and earlier omit the subject and version, even if the request names a subject.
    let found = match api.level() {
        ApiLevel::Seven => SchemaResponse { subject: None, version: None, ..found },
        ApiLevel::Eight => found,
    };
    Ok(Reply::json(&found).cacheable())
}

/// `GET /schemas/ids/{id}/schema`
pub(super) async fn text(api: &Api, request: &ApiRequest) -> HandlerResult {
    let found = find(api, request).await?;
    Ok(Reply::text(found.schema.as_deref().unwrap_or_default()).cacheable())
}

async fn find(api: &Api, request: &ApiRequest) -> Result<SchemaResponse, HttpError> {
    let (query, output_format) = (request.id()?, request.output_format());
    let with_max_id = request.query.flag("fetchMaxId");
    let read = move |state: &_, engine: &_| {
        let mut response = ids::by_id(state, engine, &query, &output_format)?;
        if with_max_id {
            response.max_id = ids::max_id(state, &query);
        }
        Ok(response)
    };
    if request.needs_parsing() { api.check(read).await } else { Ok(api.read(read)?) }
}

/// `GET /schemas/ids/{id}/subjects`
pub(super) fn subjects(api: &Api, request: &ApiRequest) -> HandlerResult {
    let (query, page) = (request.id()?, request.page(None)?);
    let subjects = api.read(|state, _| ids::subjects_of(state, &query, request.live_or_all(), page));
    Ok(Reply::json(&subjects?))
}

/// `GET /schemas/ids/{id}/versions`
pub(super) fn versions(api: &Api, request: &ApiRequest) -> HandlerResult {
    let (query, page) = (request.id()?, request.page(None)?);
    let versions = api.read(|state, _| ids::versions_of(state, &query, request.live_or_all(), page));
    Ok(Reply::json(&versions?))
}

/// `GET /schemas/guids/{guid}`
pub(super) async fn by_guid(api: &Api, request: &ApiRequest) -> HandlerResult {
    let (guid, output_format) = (request.parameter(0).to_owned(), request.output_format());
    let read = move |state: &_, engine: &_| ids::by_guid(state, engine, &guid, &output_format);
    let found = if request.needs_parsing() { api.check(read).await? } else { api.read(read)? };
    Ok(Reply::json(&api.for_api_level(found)).cacheable())
}

/// `GET /schemas/guids/{guid}/ids`
pub(super) fn ids_of_guid(api: &Api, request: &ApiRequest) -> HandlerResult {
    Ok(Reply::json(&api.read(|state, _| ids::ids_of_guid(state, request.parameter(0)))?))
}
