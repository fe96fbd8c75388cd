//! Injects a fault into each registry request of an apply in turn, and checks that applying again always reaches the
//! same state and registers nothing twice.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use broker::Cluster;
use provision::connection::{RegistryEndpoint, Timeouts};
use provision::desired::{DesiredSubject, Subject};
use provision::{Connection, Desired};
use serde_json::{Value, json};

use crate::apply_cluster_faults::{SHORT_TIMEOUTS, apply, desired, finish, plan};
use crate::client::Request;
use crate::fault_proxy::{FaultEffect, FaultProxy};
use crate::fixtures::shared;

/// The versions, the config and the mode of each subject.
type Subjects = BTreeMap<String, [Value; 3]>;

/// A desired state with these subjects and no topics.
fn subjects(subjects: Value) -> Desired {
    let subjects: BTreeMap<Subject, DesiredSubject> = serde_json::from_value(subjects).expect("valid subjects");
    Desired { subjects, ..desired(&[]) }
}

fn record(name: &str, fields: &[&str]) -> String {
    let field = |name: &&str| json!({ "name": name, "type": "string", "default": "" });
    json!({ "type": "record", "name": name, "fields": fields.iter().map(field).collect::<Vec<_>>() }).to_string()
}

/// The initial and the desired state, which differ by a change of every kind.
fn before_and_after() -> [Desired; 2] {
    let line = json!({ "type": "record", "name": "Line", "fields": [{ "name": "item", "type": "Item" }] }).to_string();
    let references = json!([{ "name": "Item", "subject": "items-value" }]);
    let before = json!({
        "old-value": { "schema": record("Old", &["id"]) },
        "orders-value": { "schema": record("Order", &["id"]) },
    });
    let after = json!({
        "items-value": { "schema": record("Item", &["id"]) },
        "lines-value": { "schema": line, "references": references },
        "orders-value": {
            "schema": record("Order", &["id", "note"]), "compatibility": "FULL", "normalize": true, "mode": "READONLY",
        },
    });
    [subjects(before), subjects(after)]
}

/// Applies the changes, with a fault in the request with this number. Returns the final subjects, and whether the apply
/// had that many requests.
async fn with_fault(registry: SocketAddr, number: u32, effect: FaultEffect, timeouts: Timeouts) -> (Subjects, bool) {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let proxy = FaultProxy::start(registry);
    // Each attempt has its own context in the registry.
    let context = format!("/contexts/.{effect:?}{number}-{}", timeouts.request.as_millis());
    let endpoint = RegistryEndpoint::new(&format!("http://{}{context}", proxy.address), None);
    let connection = Connection::local(vec![cluster.bootstrap_servers()], None).with_registry(endpoint);
    let [before, after] = before_and_after();
    finish(&connection, &before).await;
    let (_, planned) = plan(&connection, &after).await.expect("the registry responds");
    assert_eq!(planned.steps.len(), 7, "{planned:?}");

    proxy.inject(number, effect);
    // The result does not matter: the next run finds the remaining steps.
    drop(apply(&connection.clone().with_timeouts(timeouts), &planned).await);
    let was_injected = proxy.lift();
    finish(&connection, &after).await;

    let get = |path: String| Request::new("GET", &format!("{context}{path}")).send(registry).json();
    let listed: Vec<String> = serde_json::from_value(get("/subjects".into())).expect("an array of names");
    // The registry lists the subjects with their context as a prefix.
    let names = listed.iter().filter_map(|name| name.rsplit(':').next().map(str::to_owned));
    let names: Vec<String> = names.collect();
    let state = |name: &String| {
        [format!("/subjects/{name}/versions"), format!("/config/{name}"), format!("/mode/{name}")].map(get)
    };
    (names.iter().map(|name| (name.clone(), state(name))).collect(), was_injected)
}

#[test]
fn a_fault_at_any_registry_request_leads_to_the_same_final_state() {
    let registry = shared();
    let registry = registry.address;
    std::thread::scope(|scope| {
        for effect in [FaultEffect::Refuse, FaultEffect::Delay, FaultEffect::CutBefore, FaultEffect::CutAfter] {
            scope.spawn(move || {
                let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
                let runtime = runtime.expect("a runtime starts");
                let reaches_fault = |number: u32, timeouts| {
                    let (state, was_injected) = runtime.block_on(with_fault(registry, number, effect, timeouts));
                    let versions = state.iter().map(|(name, [versions, ..])| (name.as_str(), versions.clone()));
                    let expected =
                        [("items-value", json!([1])), ("lines-value", json!([1])), ("orders-value", json!([1, 2]))];
                    assert_eq!(versions.collect::<BTreeMap<_, _>>(), expected.into(), "{effect:?} at request {number}");
                    let [_, settings, mode] = &state["orders-value"];
                    assert_eq!(*settings, json!({ "compatibilityLevel": "FULL", "normalize": true }));
                    assert_eq!(*mode, json!({ "mode": "READONLY" }));
                    was_injected
                };
                for number in (1..u32::MAX).filter(|number| !reaches_fault(*number, SHORT_TIMEOUTS)) {
                    if number > 7 {
                        return;
                    }
                    assert!(reaches_fault(number, Timeouts::default()), "an apply has more than {number} requests");
                }
            });
        }
    });
}
