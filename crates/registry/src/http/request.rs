//! Parses the path and query of a request into subjects, versions, ids and options.

use hyper::Method;
use hyper::body::Bytes;

use super::error::HttpError;
use super::query::Query;
use super::route::Endpoint;
use crate::core::engine::OutputFormat;
use crate::core::error::{ApiError, truncated};
use crate::core::names::{Context, SchemaId, Scope, Subject, SubjectPrefix, VersionSelector};
use crate::core::read::ids::IdQuery;
use crate::core::response::Page;
use crate::core::state::Visibility;

/// A routed and authorized request.
#[derive(Debug)]
pub(crate) struct ApiRequest {
    pub(crate) endpoint: Endpoint,
    pub(crate) method: Method,
    /// The context in the path prefix `/contexts/{context}`, or else the default context.
    pub(crate) context: Context,
    /// Whether the path has that prefix.
    pub(crate) in_context: bool,
    /// The decoded path parameters, in order.
    pub(crate) parameters: Vec<String>,
    pub(crate) query: Query,
    pub(crate) body: Bytes,
}

impl ApiRequest {
    /// The subject in the path.
    pub(super) fn subject(&self) -> Result<Subject, ApiError> {
        Subject::within(&self.context, self.parameter(0))
    }

    /// The subject and version in the path.
    pub(super) fn version(&self) -> Result<(Subject, VersionSelector), ApiError> {
        Ok((self.subject()?, self.parameter(1).parse()?))
    }

    /// The scope of a `/config` or `/mode` request: the subject in the path, or else the context.
    pub(super) fn scope(&self) -> Result<Scope, ApiError> {
        Scope::within(&self.context, self.parameters.first().map(String::as_str))
    }

    /// The context in the path of `DELETE /contexts/{context}`.
    pub(super) fn named_context(&self) -> Result<Context, ApiError> {
        self.parameter(0).parse()
    }

    /// The schema id in the path, with the context and subject in which to look it up.
    pub(super) fn id(&self) -> Result<IdQuery, HttpError> {
        let text = self.parameter(0);
        let number = text
            .parse::<i32>()
            .map_err(|_| HttpError::InvalidPathParameter { what: "schema id", text: truncated(text) })?;
        let not_found = |_| ApiError::SchemaNotFound(Some(number.to_string()));
        let id = SchemaId::try_from(i64::from(number)).map_err(not_found)?;
        let subject = self.query.text("subject").filter(|subject| !subject.is_empty());
        let subject = subject.map(|subject| Subject::within(&self.context, subject)).transpose()?;
        Ok(IdQuery { id, context: self.context.clone(), subject })
    }

    /// The parameter `subjectPrefix`. The default matches all subjects of the path's context, or of all contexts if the
    /// path has none.
    pub(super) fn prefix(&self) -> SubjectPrefix {
        match (self.query.text("subjectPrefix"), self.in_context) {
            (None, false) => SubjectPrefix::all(),
            (None, true) => SubjectPrefix::of_context(self.context.clone()),
            (Some(prefix), true) if !prefix.starts_with(':') => {
                SubjectPrefix { context: Some(self.context.clone()), name: prefix.to_owned() }
            }
            (Some(prefix), _) => SubjectPrefix::parse(prefix),
        }
    }

    /// The parameters `deleted` and `deletedOnly`.
    pub(super) fn visibility(&self) -> Visibility {
        match (self.query.flag("deletedOnly"), self.query.flag("deleted")) {
            (true, _) => Visibility::Deleted,
            (false, true) => Visibility::All,
            (false, false) => Visibility::Live,
        }
    }

    /// The parameter `deleted`, for endpoints that do not support `deletedOnly`.
    pub(super) fn live_or_all(&self) -> Visibility {
        if self.query.flag("deleted") { Visibility::All } else { Visibility::Live }
    }

    /// The parameters `format` and `referenceFormat`.
    pub(super) fn output_format(&self) -> OutputFormat {
        let qualified = self.query.text("referenceFormat");
        let qualified = qualified.is_some_and(|format| format.eq_ignore_ascii_case("qualified"));
        OutputFormat::new(self.query.text("format"), qualified)
    }

    /// Whether a format is requested, so that the schema must be parsed.
    pub(super) fn needs_parsing(&self) -> bool {
        self.output_format().needs_parsing()
    }

    /// The parameters `offset` and `limit`.
    pub(super) fn page(&self, max_limit: Option<usize>) -> Result<Page, HttpError> {
        Ok(Page::new(self.query.number("offset")?, self.query.number("limit")?, max_limit))
    }

    pub(super) fn parameter(&self, index: usize) -> &str {
        self.parameters.get(index).map_or("", String::as_str)
    }
}
