//! Builds HTTP responses, with their status, content type and caching headers.

use std::hash::{DefaultHasher, Hasher as _};

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::header::{
    ALLOW, CACHE_CONTROL, CONTENT_TYPE, ETAG, HeaderValue, IF_NONE_MATCH, RETRY_AFTER, WWW_AUTHENTICATE,
};
use hyper::{HeaderMap, Response, StatusCode};
use serde::Serialize;

use super::error::HttpError;
use super::media_type::MediaType;
use super::settings::ApiLevel;

pub(crate) type HttpResponse = Response<Full<Bytes>>;

/// The result of a handler, before content negotiation.
#[derive(Debug)]
pub(crate) struct Reply {
    status: StatusCode,
    body: Bytes,
    kind: Kind,
    cacheable: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// JSON or a schema text, in the negotiated media type.
    Registry,
    /// A fixed media type.
    Other(&'static str),
    /// No body.
    Empty,
}

impl Reply {
    pub(crate) fn json(value: &impl Serialize) -> Self {
        let body = serde_json::to_vec(value).expect("responses have string keys and infallible serializers");
        Self::registry(body.into())
    }

    /// A schema text. It has the negotiated media type even if it is not JSON, because clients request that type.
    pub(crate) fn text(text: &str) -> Self {
        Self::registry(Bytes::copy_from_slice(text.as_bytes()))
    }

    fn registry(body: Bytes) -> Self {
        Self { status: StatusCode::OK, body, kind: Kind::Registry, cacheable: false }
    }

    /// A body with a fixed media type.
    pub(crate) fn other(media_type: &'static str, body: impl Into<Bytes>) -> Self {
        Self { status: StatusCode::OK, body: body.into(), kind: Kind::Other(media_type), cacheable: false }
    }

    pub(crate) fn no_content() -> Self {
        Self { status: StatusCode::NO_CONTENT, body: Bytes::new(), kind: Kind::Empty, cacheable: false }
    }

    pub(crate) fn with_status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// Adds an `ETag` to a response that rarely changes, so that clients can send conditional requests.
    pub(crate) fn cacheable(self) -> Self {
        Self { cacheable: true, ..self }
    }

    /// Builds the HTTP response for a request with these headers. The status is 304 if `If-None-Match` matches.
    pub(crate) fn into_response(self, headers: &HeaderMap, media_type: MediaType) -> HttpResponse {
        let tag = self.cacheable.then(|| tag(&self.body, media_type));
        if let Some(tag) = tag.as_ref().filter(|tag| matches_if_none_match(headers, tag)) {
            let mut response = HttpResponse::default();
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            response.headers_mut().insert(ETAG, tag.clone());
            return response;
        }
        let mut response = Response::new(Full::new(self.body));
        *response.status_mut() = self.status;
        let content_type = match self.kind {
            Kind::Registry => Some(media_type.header()),
            Kind::Other(media_type) => Some(HeaderValue::from_static(media_type)),
            Kind::Empty => None,
        };
        content_type.map(|content_type| response.headers_mut().insert(CONTENT_TYPE, content_type));
        if let Some(tag) = tag {
            response.headers_mut().insert(ETAG, tag);
            response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        }
        response
    }
}

impl HttpError {
    /// Builds the error response in Confluent's format.
    pub(crate) fn into_response(self, level: ApiLevel, media_type: MediaType) -> HttpResponse {
        #[derive(Serialize)]
        struct Body {
            error_code: u32,
            message: String,
        }
        let error_code = match (level, self.code()) {
            (ApiLevel::Seven, 40901) => 409,
            (_, code) => code,
        };
        let status = StatusCode::from_u16(self.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let body = Reply::json(&Body { error_code, message: self.to_string() }).with_status(status);
        let mut response = body.into_response(&HeaderMap::new(), media_type);
        let header = match &self {
            Self::Unauthorized => Some((WWW_AUTHENTICATE, "Basic realm=\"schema registry\"".to_owned())),
            Self::MethodNotAllowed { allowed } => Some((ALLOW, allowed.clone())),
            Self::TooManyRequests { retry_after } => Some((RETRY_AFTER, retry_after.as_secs().to_string())),
            Self::Busy { .. } | Self::TooManyLogins { .. } => Some((RETRY_AFTER, "1".to_owned())),
            _ => None,
        };
        if let Some((name, Ok(value))) = header.map(|(name, text)| (name, HeaderValue::try_from(text))) {
            response.headers_mut().insert(name, value);
        }
        response
    }
}

/// Computes the `ETag` of a body. Equal bodies have equal tags on all instances of the same build.
fn tag(body: &[u8], media_type: MediaType) -> HeaderValue {
    let mut hasher = DefaultHasher::new();
    hasher.write(body);
    hasher.write_u8(media_type.number());
    HeaderValue::try_from(format!("\"{:016x}\"", hasher.finish())).expect("hexadecimal digits are valid in a header")
}

fn matches_if_none_match(headers: &HeaderMap, tag: &HeaderValue) -> bool {
    let tags = headers.get_all(IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok());
    let mut tags = tags.flat_map(|value| value.split(',')).map(|tag| tag.trim().trim_start_matches("W/"));
    tags.any(|candidate| candidate == "*" || candidate.as_bytes() == tag.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_matching_etag_gets_not_modified() {
        let reply = || Reply::text("\"int\"").cacheable();
        let first = reply().into_response(&HeaderMap::new(), MediaType::default());
        let tag = first.headers()[ETAG].clone();
        let again = HeaderMap::from_iter([(IF_NONE_MATCH, tag.clone())]);
        assert_eq!(reply().into_response(&again, MediaType::default()).status(), StatusCode::NOT_MODIFIED);
        let weak = format!("\"x\", W/{}", tag.to_str().unwrap());
        let again = HeaderMap::from_iter([(IF_NONE_MATCH, HeaderValue::try_from(weak).unwrap())]);
        assert_eq!(reply().into_response(&again, MediaType::default()).status(), StatusCode::NOT_MODIFIED);
        let changed = Reply::text("\"long\"").cacheable().into_response(&again, MediaType::default());
        assert_eq!(changed.status(), StatusCode::OK);
    }

    #[test]
    fn errors_have_retry_and_authentication_headers() {
        let response = |error: HttpError| error.into_response(ApiLevel::Eight, MediaType::default());
        assert!(response(HttpError::Unauthorized).headers().contains_key(WWW_AUTHENTICATE));
        let busy = response(HttpError::TooManyRequests { retry_after: std::time::Duration::from_secs(3) });
        assert_eq!((busy.status().as_u16(), &busy.headers()[RETRY_AFTER]), (429, &HeaderValue::from_static("3")));
    }
}
