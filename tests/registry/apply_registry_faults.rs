//! A fault at every request of an apply to the registry, one after the other: whatever is lost, applying again ends in the same
//! state, and registers nothing twice.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use broker::Cluster;
use provision::connection::RegistryEndpoint;
use provision::desired::{DesiredSubject, Subject};
use provision::{Connection, Desired};
use serde_json::{Value, json};

use crate::apply_cluster_faults::{apply, connection, desired, finish, plan};
use crate::client::Ask;
use crate::fault_proxy::{FaultEffect, FaultProxy};
use crate::fixtures::shared;

/// What a registry has of each subject: its versions, its settings and its mode.
type Subjects = BTreeMap<String, [Value; 3]>;

/// What the manifest declares for the registry, and nothing for the cluster.
fn subjects(subjects: Value) -> Desired {
    let subjects: BTreeMap<Subject, DesiredSubject> = serde_json::from_value(subjects).expect("they are subjects");
    Desired { subjects, ..desired(&[]) }
}

fn record(name: &str, fields: &[&str]) -> String {
    let field = |name: &&str| json!({ "name": name, "type": "string", "default": "" });
    json!({ "type": "record", "name": name, "fields": fields.iter().map(field).collect::<Vec<_>>() }).to_string()
}

/// What there is before, and what there is to be: a change of every kind.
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

/// Applies them while the request of this number meets with a fault. What the registry has in the end, and whether there was such
/// a request.
async fn with_fault(registry: SocketAddr, number: u32, effect: FaultEffect) -> (Subjects, bool) {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let proxy = FaultProxy::start(registry);
    // Each try has a part of the registry for itself.
    let context = format!("/contexts/.{effect:?}{number}");
    let endpoint = RegistryEndpoint::new(&format!("http://{}{context}", proxy.address), None);
    let connection: Connection = connection(&cluster).with_registry(endpoint);
    let [before, after] = before_and_after();
    finish(&connection, &before).await;
    let (_, planned) = plan(&connection, &after).await.expect("the registry answers");
    assert_eq!(planned.steps.len(), 7, "{planned:?}");

    proxy.inject(number, effect);
    // Whatever it says: the next run finds what is left.
    drop(apply(&connection, &planned).await);
    let is_met = proxy.lift();
    finish(&connection, &after).await;

    let get = |path: String| Ask::new("GET", &format!("{context}{path}")).of(registry).json();
    let listed: Vec<String> = serde_json::from_value(get("/subjects".into())).expect("it is a list of names");
    // A registry lists them with their context.
    let names = listed.iter().filter_map(|name| name.rsplit(':').next().map(str::to_owned));
    let names: Vec<String> = names.collect();
    let state = |name: &String| {
        [format!("/subjects/{name}/versions"), format!("/config/{name}"), format!("/mode/{name}")].map(get)
    };
    (names.iter().map(|name| (name.clone(), state(name))).collect(), is_met)
}

#[test]
fn a_fault_at_any_request_to_the_registry_changes_nothing_in_the_end() {
    let registry = shared();
    let registry = registry.address;
    std::thread::scope(|scope| {
        for effect in [FaultEffect::Refuse, FaultEffect::Delay, FaultEffect::CutBefore, FaultEffect::CutAfter] {
            scope.spawn(move || {
                let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
                let runtime = runtime.expect("a runtime can be made");
                let mut number = 1;
                loop {
                    let (state, is_met) = runtime.block_on(with_fault(registry, number, effect));
                    let versions = state.iter().map(|(name, [versions, ..])| (name.as_str(), versions.clone()));
                    let expected =
                        [("items-value", json!([1])), ("lines-value", json!([1])), ("orders-value", json!([1, 2]))];
                    assert_eq!(versions.collect::<BTreeMap<_, _>>(), expected.into(), "{effect:?} at request {number}");
                    let [_, settings, mode] = &state["orders-value"];
                    assert_eq!(*settings, json!({ "compatibilityLevel": "FULL", "normalize": true }));
                    assert_eq!(*mode, json!({ "mode": "READONLY" }));
                    if !is_met {
                        assert!(number > 7, "an apply has more than {number} requests");
                        return;
                    }
                    number += 1;
                }
            });
        }
    });
}
