//! The handlers of `/subjects`, which register, look up, read and delete versions.

use super::api::Api;
use super::error::HttpError;
use super::reply::Reply;
use super::request::ApiRequest;
use crate::core::decide::register::{Registration, register as decide_registration};
use crate::core::decide::{Deletion, delete};
use crate::core::names::VersionSelector;
use crate::core::read::lookup::{Lookup, look_up as find_schema};
use crate::core::read::subjects::{self, DeletedStyle};
use crate::core::request::SchemaRequest;
use crate::core::response::SchemaResponse;
use crate::core::state::Visibility;

type HandlerResult = Result<Reply, HttpError>;

/// `GET /subjects`
pub(super) fn list(api: &Api, request: &ApiRequest) -> HandlerResult {
    let (prefix, page) = (request.prefix(), request.page(None)?);
    Ok(api.read(|state, _| Reply::json(&subjects::subjects(state, &prefix, request.visibility(), page))))
}

/// `GET /subjects/{subject}/versions`
pub(super) fn versions(api: &Api, request: &ApiRequest) -> HandlerResult {
    let (subject, page) = (request.subject()?, request.page(None)?);
    let style = if request.query.flag("deletedAsNegative") { DeletedStyle::Negative } else { DeletedStyle::Plain };
    let versions = api.read(|state, _| subjects::versions(state, &subject, request.visibility(), style, page));
    Ok(Reply::json(&versions?))
}

/// `POST /subjects/{subject}/versions`
pub(super) async fn register(api: &Api, request: &ApiRequest) -> HandlerResult {
    let subject = request.subject()?;
    let registration = Registration {
        subject: subject.clone(),
        request: SchemaRequest::parse(&request.body)?,
        normalize: request.query.flag("normalize"),
        force: request.query.flag("force"),
    };
    let registered = api.write_with_dry_run(move |state, engine| decide_registration(state, engine, &registration));
    let mut registered = registered.await?;
    // A new version gets its timestamp from the log, so the timestamp is known only after the write.
    registered.ts =
        registered.ts.or_else(|| api.read(|state, _| subjects::registration_timestamp(state, &subject, &registered)));
    if request.needs_parsing() {
        let (selector, output_format) =
            (registered.version.map_or(VersionSelector::Latest, VersionSelector::Exactly), request.output_format());
        let at = request.subject()?;
        let formatted = api.check(move |state, engine| {
            subjects::version(state, engine, (&at, selector), Visibility::Live, &output_format)
        });
        registered.schema = formatted.await?.schema;
    }
    Ok(Reply::json(&api.for_api_level(registered)))
}

/// `POST /subjects/{subject}`
pub(super) async fn look_up(api: &Api, request: &ApiRequest) -> HandlerResult {
    let lookup = Lookup {
        subject: request.subject()?,
        request: SchemaRequest::parse(&request.body)?,
        normalize: request.query.flag("normalize"),
        visibility: request.live_or_all(),
        output_format: request.output_format(),
    };
    let found = api.check(move |state, engine| find_schema(state, engine, &lookup));
    Ok(Reply::json(&api.for_api_level(found.await?)))
}

/// `GET /subjects/{subject}/versions/{version}`
pub(super) async fn version(api: &Api, request: &ApiRequest) -> HandlerResult {
    Ok(Reply::json(&api.for_api_level(find(api, request).await?)).cacheable())
}

/// `GET /subjects/{subject}/versions/{version}/schema`
pub(super) async fn text(api: &Api, request: &ApiRequest) -> HandlerResult {
    let found = find(api, request).await?;
    Ok(Reply::text(found.schema.as_deref().unwrap_or_default()).cacheable())
}

async fn find(api: &Api, request: &ApiRequest) -> Result<SchemaResponse, HttpError> {
    let ((subject, selector), visibility) = (request.version()?, request.live_or_all());
    let output_format = request.output_format();
    let read =
        move |state: &_, engine: &_| subjects::version(state, engine, (&subject, selector), visibility, &output_format);
    if request.needs_parsing() { api.check(read).await } else { Ok(api.read(read)?) }
}

/// `GET /subjects/{subject}/versions/{version}/referencedby`
pub(super) fn referenced_by(api: &Api, request: &ApiRequest) -> HandlerResult {
    let ((subject, selector), page) = (request.version()?, request.page(None)?);
    let ids = api.read(|state, _| subjects::referenced_by(state, &subject, selector, request.live_or_all(), page));
    Ok(Reply::json(&ids?))
}

/// `GET /subjects/{subject}/metadata`
pub(super) async fn latest_with_metadata(api: &Api, request: &ApiRequest) -> HandlerResult {
    let subject = request.subject()?;
    let keys = request.query.texts("key").map(str::to_owned);
    let properties: Vec<_> = keys.zip(request.query.texts("value").map(str::to_owned)).collect();
    let (visibility, output_format) = (request.live_or_all(), request.output_format());
    let read = move |state: &_, engine: &_| {
        subjects::with_metadata(state, engine, (&subject, &properties), visibility, &output_format)
    };
    let found = if request.needs_parsing() { api.check(read).await? } else { api.read(read)? };
    Ok(Reply::json(&api.for_api_level(found)))
}

/// `DELETE /subjects/{subject}`
pub(super) async fn delete(api: &Api, request: &ApiRequest) -> HandlerResult {
    let (subject, deletion) = (request.subject()?, deletion(request));
    let versions = api.write(move |state| delete::delete_subject(state, &subject, deletion));
    Ok(Reply::json(&versions.await?))
}

/// `DELETE /subjects/{subject}/versions/{version}`
pub(super) async fn delete_version(api: &Api, request: &ApiRequest) -> HandlerResult {
    let ((subject, selector), deletion): ((_, VersionSelector), _) = (request.version()?, deletion(request));
    let version = api.write(move |state| delete::delete_version(state, &subject, selector, deletion));
    Ok(Reply::json(&version.await?))
}

fn deletion(request: &ApiRequest) -> Deletion {
    if request.query.flag("permanent") { Deletion::Permanent } else { Deletion::Soft }
}
