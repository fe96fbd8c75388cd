//! Checks that the registry still serves every released route, with its query parameters.

use std::collections::BTreeSet;

use serde_json::Value;
use topology_tests::registry::Registry;
use topology_tests::released::assert_still_present;

use super::servers::{request, start_cluster, start_registry};

#[test]
fn every_released_route_of_the_registry_is_still_served() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let cluster = start_cluster(folder.path());
    let registry = start_registry(&cluster, "_schemas");
    let document = registry.get("/openapi.json");
    let mut routes = BTreeSet::new();
    for (path, item) in document["paths"].as_object().expect("the document has paths") {
        for method in ["get", "post", "put", "delete", "head", "patch"] {
            let Some(operation) = item.get(method) else { continue };
            let route = format!("{} {path}", method.to_uppercase());
            assert!(is_served(&registry, &route), "{route} is documented but not served");
            for place in [item, operation] {
                let parameters = place["parameters"].as_array().into_iter().flatten();
                let parameters = parameters.map(|parameter| resolve(&document, parameter));
                let queries = parameters.filter(|parameter| parameter["in"] == "query");
                routes.extend(queries.map(|query| format!("{route} ?{}", query["name"].as_str().unwrap_or_default())));
            }
            routes.insert(route);
        }
    }
    assert_still_present("routes.txt", &routes);
}

/// Whether the registry serves a route. An unknown path gets error code 404, and an unknown method status 405.
fn is_served(registry: &Registry, route: &str) -> bool {
    let (method, path) = route.split_once(' ').expect("a route has a method and a path");
    let path = path.replace("{subject}", "nobody").replace("{version}", "1").replace("{id}", "1");
    let path = path.replace("{guid}", "00000000-0000-0000-0000-000000000000").replace("{context}", ".nowhere");
    let (status, response) = request(registry, method, &path, "");
    status != 405 && response["error_code"] != 404
}

fn resolve<'a>(document: &'a Value, node: &'a Value) -> &'a Value {
    let Some(reference) = node["$ref"].as_str() else { return node };
    document.pointer(reference.trim_start_matches('#')).expect("every reference resolves")
}
