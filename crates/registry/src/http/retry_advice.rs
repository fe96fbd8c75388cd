//! Tells a client whether to retry a write whose outcome is unknown.
//!
//! Idempotent requests are safe to retry. A delete is safe too, but its retry gets an error if the first attempt
//! succeeded. Deleting `latest` is not safe, because the retry may select another version.

use hyper::Method;

use super::error::HttpError;
use super::request::ApiRequest;
use super::route::Endpoint;
use crate::core::error::ApiError;
use crate::core::names::Scope;

/// Appends retry advice to `error` if the outcome of the write is unknown.
pub(super) fn with_advice(error: HttpError, request: &ApiRequest) -> HttpError {
    let unconfirmed = |error| match error {
        ApiError::Timeout(reason) => ApiError::Timeout(format!("{reason}. {}", advice(request))),
        ApiError::ForwardingUnconfirmed(reason) => {
            ApiError::ForwardingUnconfirmed(format!("{reason}. {}", advice(request)))
        }
        other => other,
    };
    match error {
        HttpError::Api(error) => HttpError::Api(unconfirmed(error)),
        other => other,
    }
}

fn advice(request: &ApiRequest) -> String {
    let (is_permanent, is_recursive) = (request.query.flag("permanent"), request.query.flag("recursive"));
    let error_code = match (&request.method, request.endpoint) {
        (&Method::DELETE, Endpoint::Version) if names_latest(request) => {
            return "Do not send it again: `latest` may now refer to an earlier version. GET the versions of the \
                subject, and delete one by its number"
                .to_owned();
        }
        (&Method::DELETE, Endpoint::Version) if is_permanent => "40402 (or 40401, if it was the only version)",
        (&Method::DELETE, Endpoint::Version) => "40406",
        (&Method::DELETE, Endpoint::Subject) if is_permanent => "40401",
        (&Method::DELETE, Endpoint::Subject) => "40404",
        (&Method::DELETE, Endpoint::GlobalConfig | Endpoint::Config) if !is_global_scope(request) => "40401",
        (&Method::DELETE, Endpoint::GlobalMode | Endpoint::Mode) if !is_global_scope(request) && !is_recursive => {
            "40401"
        }
        (_, Endpoint::Versions) => {
            return "Sending the same request again is safe: if the schema was registered, the response has its \
                existing id and version"
                .to_owned();
        }
        _ => return "Sending the same request again is safe: it is idempotent".to_owned(),
    };
    format!(
        "Sending the same request again is safe; the response {error_code} then means that the first attempt succeeded"
    )
}

/// The global scope falls back to a default setting, so deleting its setting succeeds repeatedly.
fn is_global_scope(request: &ApiRequest) -> bool {
    request.scope().is_ok_and(|scope| scope == Scope::Global)
}

fn names_latest(request: &ApiRequest) -> bool {
    let version = request.parameter(1);
    version.eq_ignore_ascii_case("latest") || version == "-1"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::names::Context;
    use crate::http::query::Query;
    use crate::http::route;

    fn message(method: Method, path: &str, query: &str) -> String {
        let found = route::find(path).unwrap();
        let request = ApiRequest {
            endpoint: found.route.endpoint,
            method,
            context: found.context.as_ref().map_or(Context::DEFAULT, |context| context.parse().unwrap()),
            in_context: found.context.is_some(),
            parameters: found.parameters,
            query: Query::parse(Some(query)).unwrap(),
            body: hyper::body::Bytes::new(),
        };
        let error = with_advice(ApiError::Timeout("the cluster is slow".to_owned()).into(), &request);
        assert_eq!(error.code(), 50002);
        error.to_string()
    }

    #[test]
    fn registrations_and_updates_are_safe_to_retry() {
        let text = message(Method::POST, "/subjects/a/versions", "");
        assert!(text.contains("It may or may not have been written") && text.contains("again is safe"), "{text}");
        assert!(message(Method::PUT, "/config/a", "").contains("again is safe"));
    }

    #[test]
    fn delete_advice_names_the_error_that_means_success() {
        let cases = [
            ("/subjects/a", "", "40404"),
            ("/subjects/a", "permanent=true", "40401"),
            ("/subjects/a/versions/2", "", "40406"),
            ("/subjects/a/versions/2", "permanent=true", "40402"),
            ("/config/a", "", "40401"),
            ("/mode/a", "", "40401"),
            ("/contexts/.c/config", "", "40401"),
        ];
        for (path, query, code) in cases {
            let text = message(Method::DELETE, path, query);
            assert!(text.contains(&format!("the response {code}")), "{path}: {text}");
        }
        for (path, query) in [("/contexts/.c", ""), ("/config", ""), ("/mode", ""), ("/mode/a", "recursive=true")] {
            let text = message(Method::DELETE, path, query);
            assert!(text.contains("is idempotent"), "{path}: {text}");
        }
    }

    #[test]
    fn deleting_latest_is_not_safe_to_retry() {
        for latest in ["latest", "Latest", "-1"] {
            let text = message(Method::DELETE, &format!("/subjects/a/versions/{latest}"), "");
            assert!(text.contains("Do not send it again") && !text.contains("is safe"), "{text}");
        }
    }
}
