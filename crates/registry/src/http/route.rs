//! The routing table: the path and methods of each endpoint, and the access level that each method requires.
//!
//! Routing, metrics labels, `Allow` headers and authorization all use this one table, so they cannot diverge. A test
//! compares the table with the `OpenAPI` document. The handlers are in other modules.

use hyper::Method;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Endpoint {
    Root,
    Subjects,
    Subject,
    Versions,
    Version,
    VersionText,
    ReferencedBy,
    LatestWithMetadata,
    Schemas,
    SchemaTypes,
    Id,
    IdText,
    IdSubjects,
    IdVersions,
    Guid,
    GuidIds,
    Compatibility,
    CompatibilityWithVersion,
    GlobalConfig,
    Config,
    GlobalMode,
    Mode,
    Contexts,
    Context,
    ClusterId,
    ServerVersion,
    Deployment,
    OpenApi,
    Live,
    Ready,
    Metrics,
    KarapaceHealth,
    MasterAvailable,
    StatusReady,
}

impl Endpoint {
    /// Whether the endpoint is unavailable until the log has been read.
    pub(crate) fn requires_ready(self) -> bool {
        use Endpoint::{
            ClusterId, Deployment, KarapaceHealth, Live, MasterAvailable, Metrics, OpenApi, Ready, Root, SchemaTypes,
            ServerVersion, StatusReady,
        };
        !matches!(
            self,
            Root | SchemaTypes
                | ClusterId
                | ServerVersion
                | Deployment
                | OpenApi
                | Live
                | Ready
                | Metrics
                | KarapaceHealth
                | MasterAvailable
                | StatusReady
        )
    }

    /// Whether the endpoint works with any `Accept` header, because it serves operators and monitoring tools.
    pub(crate) fn ignores_accept(self) -> bool {
        use Endpoint::{KarapaceHealth, Live, MasterAvailable, Metrics, OpenApi, Ready, StatusReady};
        matches!(self, OpenApi | Metrics | Live | Ready | StatusReady | KarapaceHealth | MasterAvailable)
    }
}

/// The access level that a request requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    /// No authentication.
    Open,
    /// Reads and compatibility checks.
    Read,
    /// Registrations and soft deletes.
    Write,
    /// Changes of configurations and modes, and permanent deletes.
    Admin,
}

/// A path with its methods.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) endpoint: Endpoint,
    /// The path with `{name}` for each parameter, as in the `OpenAPI` document and the metrics labels.
    pub(crate) pattern: &'static str,
    pub(crate) methods: &'static [(Method, Access)],
}

/// The route that matches a path, with the path's context prefix and parameters.
#[derive(Debug)]
pub(crate) struct RouteMatch {
    pub(crate) route: &'static Route,
    pub(crate) context: Option<String>,
    pub(crate) parameters: Vec<String>,
}

const OPEN: &[(Method, Access)] = &[(Method::GET, Access::Open)];
const READ: &[(Method, Access)] = &[(Method::GET, Access::Read)];
const LOOK_UP: &[(Method, Access)] = &[(Method::POST, Access::Read)];
const SETTING: &[(Method, Access)] =
    &[(Method::GET, Access::Read), (Method::PUT, Access::Admin), (Method::DELETE, Access::Admin)];

pub(crate) static ROUTES: &[Route] = &[
    route(Endpoint::Id, "/schemas/ids/{id}", READ),
    route(Endpoint::Root, "/", &[(Method::GET, Access::Read), (Method::POST, Access::Read)]),
    route(Endpoint::Subjects, "/subjects", READ),
    route(Endpoint::Subject, "/subjects/{subject}", &[(Method::POST, Access::Read), (Method::DELETE, Access::Write)]),
    route(
        Endpoint::Versions,
        "/subjects/{subject}/versions",
        &[(Method::GET, Access::Read), (Method::POST, Access::Write)],
    ),
    route(
        Endpoint::Version,
        "/subjects/{subject}/versions/{version}",
        &[(Method::GET, Access::Read), (Method::DELETE, Access::Write)],
    ),
    route(Endpoint::VersionText, "/subjects/{subject}/versions/{version}/schema", READ),
    route(Endpoint::ReferencedBy, "/subjects/{subject}/versions/{version}/referencedby", READ),
    route(Endpoint::LatestWithMetadata, "/subjects/{subject}/metadata", READ),
    route(Endpoint::Schemas, "/schemas", READ),
    route(Endpoint::SchemaTypes, "/schemas/types", READ),
    route(Endpoint::IdText, "/schemas/ids/{id}/schema", READ),
    route(Endpoint::IdSubjects, "/schemas/ids/{id}/subjects", READ),
    route(Endpoint::IdVersions, "/schemas/ids/{id}/versions", READ),
    route(Endpoint::Guid, "/schemas/guids/{guid}", READ),
    route(Endpoint::GuidIds, "/schemas/guids/{guid}/ids", READ),
    route(Endpoint::Compatibility, "/compatibility/subjects/{subject}/versions", LOOK_UP),
    route(Endpoint::CompatibilityWithVersion, "/compatibility/subjects/{subject}/versions/{version}", LOOK_UP),
    route(Endpoint::GlobalConfig, "/config", SETTING),
    route(Endpoint::Config, "/config/{subject}", SETTING),
    route(Endpoint::GlobalMode, "/mode", SETTING),
    route(Endpoint::Mode, "/mode/{subject}", SETTING),
    route(Endpoint::Contexts, "/contexts", READ),
    route(Endpoint::Context, "/contexts/{context}", &[(Method::DELETE, Access::Admin)]),
    route(Endpoint::ClusterId, "/v1/metadata/id", READ),
    route(Endpoint::ServerVersion, "/v1/metadata/version", READ),
    route(Endpoint::Deployment, "/v1/metadata/deployment", READ),
    route(Endpoint::OpenApi, "/openapi.json", OPEN),
    route(Endpoint::Live, "/health/live", OPEN),
    route(Endpoint::Ready, "/health/ready", OPEN),
    route(Endpoint::Metrics, "/metrics", READ),
    route(Endpoint::KarapaceHealth, "/_health", OPEN),
    route(Endpoint::MasterAvailable, "/master_available", OPEN),
    route(Endpoint::StatusReady, "/status/ready", OPEN),
];

const fn route(endpoint: Endpoint, pattern: &'static str, methods: &'static [(Method, Access)]) -> Route {
    Route { endpoint, pattern, methods }
}

/// Matches a percent-encoded path, which may have the prefix `/contexts/{context}`.
pub(crate) fn find(path: &str) -> Option<RouteMatch> {
    let segments: Vec<&str> = path.strip_prefix('/')?.split('/').collect();
    // Ignore a trailing slash.
    let segments = segments.strip_suffix(&[""]).unwrap_or(&segments);
    if let Some((route, parameters)) = matching(segments) {
        return Some(RouteMatch { route, context: None, parameters });
    }
    let ["contexts", context, rest @ ..] = segments else { return None };
    let (route, parameters) = matching(rest)?;
    Some(RouteMatch { route, context: Some(decoded(context)?), parameters })
}

fn matching(segments: &[&str]) -> Option<(&'static Route, Vec<String>)> {
    let route = ROUTES.iter().find(|route| matches_pattern(route.pattern, segments))?;
    let parts = parts(route.pattern).zip(segments);
    let parameters = parts.filter(|(part, _)| part.starts_with('{')).map(|(_, segment)| decoded(segment));
    Some((route, parameters.collect::<Option<_>>()?))
}

fn matches_pattern(pattern: &'static str, segments: &[&str]) -> bool {
    let mut segments = segments.iter();
    let matches_part = |part: &str| {
        segments
            .next()
            .is_some_and(|segment| if part.starts_with('{') { !segment.is_empty() } else { part == *segment })
    };
    parts(pattern).all(matches_part) && segments.next().is_none()
}

fn parts(pattern: &'static str) -> impl Iterator<Item = &'static str> {
    pattern.split('/').filter(|part| !part.is_empty())
}

/// Percent-decodes a path segment. Returns `None` if the result is not UTF-8.
fn decoded(segment: &str) -> Option<String> {
    percent_encoding::percent_decode_str(segment).decode_utf8().ok().map(std::borrow::Cow::into_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(path: &str) -> (Endpoint, Option<String>, Vec<String>) {
        let found = find(path).unwrap_or_else(|| panic!("{path} matches no route"));
        (found.route.endpoint, found.context, found.parameters)
    }

    #[test]
    fn paths_match_their_endpoints() {
        assert_eq!(found("/"), (Endpoint::Root, None, vec![]));
        assert_eq!(found("/subjects/"), (Endpoint::Subjects, None, vec![]));
        assert_eq!(found("/subjects/a/versions/1"), (Endpoint::Version, None, vec!["a".into(), "1".into()]));
        assert_eq!(found("/schemas/ids/7"), (Endpoint::Id, None, vec!["7".into()]));
        assert_eq!(found("/contexts/.c"), (Endpoint::Context, None, vec![".c".into()]));
    }

    #[test]
    fn parameters_are_decoded_after_the_path_is_split() {
        let name = "a/b \"%\"\n+ü".to_owned();
        assert_eq!(found("/subjects/a%2Fb%20%22%25%22%0A+%C3%BC/versions"), (Endpoint::Versions, None, vec![name]));
    }

    #[test]
    fn paths_accept_a_context_prefix() {
        assert_eq!(found("/contexts/.c/subjects"), (Endpoint::Subjects, Some(".c".into()), vec![]));
        assert_eq!(found("/contexts/:.c:/config/a"), (Endpoint::Config, Some(":.c:".into()), vec!["a".into()]));
        assert_eq!(found("/contexts/.c/"), (Endpoint::Context, None, vec![".c".into()]));
    }

    #[test]
    fn unknown_and_malformed_paths_do_not_match() {
        for path in [
            "/subject",
            "/subjects//versions",
            "/subjects/a/versions/1/x",
            "/contexts/.c/nothing",
            "/schemas/ids",
            "/subjects/%FF",
            "x",
            "",
        ] {
            assert!(find(path).is_none(), "{path} must match no route");
        }
    }

    #[test]
    fn the_openapi_document_matches_the_routing_table() {
        let text: serde_json::Value = serde_json::from_str(crate::http::api::OPENAPI).unwrap();
        let paths = text["paths"].as_object().unwrap();
        assert_eq!(paths.len(), ROUTES.len());
        for route in ROUTES {
            let item = paths[route.pattern].as_object().unwrap();
            let methods = item.keys().filter(|key| *key != "parameters");
            let mut described: Vec<_> = methods.map(|method| method.to_uppercase()).collect();
            let mut served: Vec<_> = route.methods.iter().map(|(method, _)| method.to_string()).collect();
            described.sort();
            served.sort();
            assert_eq!(described, served, "{}", route.pattern);
        }
    }
}
