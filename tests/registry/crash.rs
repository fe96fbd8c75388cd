//! Kills the leader with `kill -9` while clients register schemas through every registry.
//!
//! Afterwards, ids and schemas must correspond one to one, versions must have no gaps, every acknowledged registration
//! must exist with its acknowledged id, and all registries must respond alike. `TOPOLOGY_REGISTRY_KILLS` sets the
//! number of kills. Default: 3.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};
use topology_tests::cluster::Cluster;
use topology_tests::poll;
use topology_tests::registry::{Registry, request};

use crate::fixtures::{record, start_registry};

const CLIENTS: usize = 4;
const SUBJECTS: usize = 3;

/// One in this many schemas is registered by all clients concurrently, under different subjects.
const SHARED: usize = 3;

/// The acknowledged registrations: subject, schema and id.
pub(crate) type Registrations = Vec<(String, String, u64)>;

#[test]
fn killed_leaders_lose_no_schema_and_reuse_no_id() {
    let kills = std::env::var("TOPOLOGY_REGISTRY_KILLS").ok().and_then(|text| text.parse().ok()).unwrap_or(3);
    survive_kills(&Cluster::start().servers, kills);
}

pub(crate) fn survive_kills(servers: &str, kills: usize) {
    let mut registries: Vec<Registry> = (0..3).map(|_| start_registry(servers, &[])).collect();
    let urls: Vec<String> = registries.iter().map(|registry| registry.url.clone()).collect();
    registries[0].send("PUT", "/config", Some(&json!({ "compatibility": "NONE" })));
    let (stop, count) = (AtomicBool::new(false), AtomicUsize::new(0));
    let acknowledged: Registrations = thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS)
            .map(|client| {
                scope.spawn({
                    let (urls, stop, count) = (&urls, &stop, &count);
                    move || register(client, urls, stop, count)
                })
            })
            .collect();
        for kill in 0..kills {
            let before = count.load(Ordering::Relaxed);
            poll::until(&format!("registrations after kill {kill}"), 60, || {
                let now = count.load(Ordering::Relaxed);
                if now >= before + 10 { Ok(()) } else { Err(format!("{before} {now}")) }
            });
            // The delay varies, so that each kill hits the leader at another point of its work.
            thread::sleep(Duration::from_micros(u64::try_from(kill * 377 % 2900).expect("the number fits")));
            let leader = leader(&registries).unwrap_or(kill % 3);
            registries[leader].restart();
        }
        stop.store(true, Ordering::Relaxed);
        clients.into_iter().flat_map(|client| client.join().expect("a client does not panic")).collect()
    });
    registries.iter().for_each(Registry::wait_ready);
    let last = registries[1].register("last", &record("Last"));
    let views: Vec<Value> = registries.iter().map(|registry| view(registry, last)).collect();
    assert!(views.iter().all(|view| *view == views[0]), "the registries differ");
    check(&views[0], &acknowledged);
    println!("{kills} kills, {} registrations acknowledged, none lost", acknowledged.len());
}

/// The index of the first registry whose latest logged role is leader.
fn leader(registries: &[Registry]) -> Option<usize> {
    let last = |registry: &Registry| {
        let log = registry.log();
        let leads = log.rfind("this registry is now the leader")?;
        (log.rfind("this registry is now a follower").is_none_or(|follows| follows < leads)).then_some(())
    };
    registries.iter().position(|registry| last(registry).is_some())
}

/// Registers schemas through each registry in turn until `stop` is set. Retries each until it is acknowledged.
fn register(client: usize, urls: &[String], stop: &AtomicBool, count: &AtomicUsize) -> Registrations {
    let mut acknowledged = Registrations::new();
    for number in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let name = if number % SHARED == 0 { format!("Shared{number}") } else { format!("C{client}N{number}") };
        let (subject, schema) = (format!("s{}", (client + number) % SUBJECTS), record(&name));
        let id = poll::until(&format!("client {client} registers {name}"), 60, || {
            let url = &urls[(client + number) % urls.len()];
            let others = urls.iter().filter(|other| *other != url);
            let mut last = String::new();
            for url in std::iter::once(url).chain(others) {
                let body = json!({ "schema": schema });
                match request("POST", &format!("{url}/subjects/{subject}/versions"), Some(&body)) {
                    Ok((200, response)) => return Ok(response["id"].as_u64().expect("an id is a number")),
                    other => last = format!("{other:?}"),
                }
            }
            Err(last)
        });
        acknowledged.push((subject, schema, id));
        count.fetch_add(1, Ordering::Relaxed);
    }
    acknowledged
}

/// Waits until a registry has the schema id `last`, and returns all versions of all its subjects.
pub(crate) fn view(registry: &Registry, last: u64) -> Value {
    poll::until("the registry has read the log", 90, || {
        match request("GET", &registry.endpoint(&format!("/schemas/ids/{last}")), None) {
            Ok((200, _)) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    let subjects = registry.get("/subjects");
    let subjects = subjects.as_array().expect("subjects are a list").iter().map(|name| {
        let name = name.as_str().expect("a subject is a name");
        let versions = registry.get(&format!("/subjects/{name}/versions"));
        let versions = versions.as_array().expect("versions are a list");
        let all = versions.iter().map(|version| registry.get(&format!("/subjects/{name}/versions/{version}")));
        (name.to_owned(), Value::Array(all.collect()))
    });
    Value::Object(subjects.collect())
}

pub(crate) fn check(view: &Value, acknowledged: &Registrations) {
    let mut ids: BTreeMap<u64, &str> = BTreeMap::new();
    let mut contents: BTreeMap<&str, u64> = BTreeMap::new();
    let mut known = BTreeMap::new();
    for (subject, versions) in view.as_object().expect("an object") {
        for (index, version) in versions.as_array().expect("an array").iter().enumerate() {
            let (id, schema) =
                (version["id"].as_u64().expect("a number"), version["schema"].as_str().expect("a string"));
            assert_eq!(
                version["version"].as_u64(),
                u64::try_from(index + 1).ok(),
                "versions of {subject} have no gaps"
            );
            assert_eq!(*ids.entry(id).or_insert(schema), schema, "id {id} belongs to one schema");
            assert_eq!(*contents.entry(schema).or_insert(id), id, "a schema has one id");
            let name = serde_json::from_str::<Value>(schema).expect("valid JSON")["name"].clone();
            let again = known.insert((subject.clone(), name.to_string()), id);
            assert_eq!(again, None, "{name} is only one version of {subject}");
        }
    }
    for (subject, schema, id) in acknowledged {
        let name = serde_json::from_str::<Value>(schema).expect("valid JSON")["name"].to_string();
        assert_eq!(known.get(&(subject.clone(), name.clone())), Some(id), "{name} of {subject} was acknowledged");
    }
}
