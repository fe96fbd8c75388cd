//! Tests registries during cluster faults, and while several compete for the leadership.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rustix::process::Signal;
use serde_json::json;
use topology_tests::admin::block_on;
use topology_tests::cluster::Cluster;
use topology_tests::late_requests::{Proxy, Symptom};
use topology_tests::poll;
use topology_tests::registry::{Registry, request};

use crate::crash::{Registrations, check, view};
use crate::fixtures::{record, spawn_registry, start_registry};

#[test]
fn a_follower_forwards_writes_and_reads_its_own_writes() {
    let cluster = Cluster::start();
    let (leader, follower) = (start_registry(&cluster.servers, &[]), start_registry(&cluster.servers, &["--follow"]));
    for number in 0..20 {
        let schema = record(&format!("F{number}"));
        let subject = format!("s{number}");
        let id = follower.register(&subject, &schema);
        let (status, response) =
            request("GET", &follower.endpoint(&format!("/schemas/ids/{id}")), None).expect("the registry responds");
        assert_eq!(status, 200, "{response}");
        assert_eq!(leader.register(&subject, &schema), id, "the leader has it too");
    }
    assert_eq!(follower.get("/subjects"), leader.get("/subjects"));
    assert!(!follower.log().contains("this registry is now the leader"), "{}", follower.log());
}

#[test]
fn a_write_is_not_applied_by_another_registry_at_the_address_of_the_old_leader() {
    let cluster = Cluster::start();
    let mut old = start_registry(&cluster.servers, &[]);
    assert_eq!(old.register("first", &record("First")), 1);
    old.process.kill();
    let unrelated = Registry::spawn_at(old.address, &cluster.servers, &["--topic", "_other"], &[]);
    unrelated.wait_ready();
    let new = start_registry(&cluster.servers, &[]);
    assert_eq!(new.register("second", &record("Second")), 2);
    assert_eq!(unrelated.get("/subjects"), json!([]));
}

#[test]
fn a_write_without_an_eligible_leader_fails_with_50004() {
    let cluster = Cluster::start();
    drop(start_registry(&cluster.servers, &[]));
    let follower = start_registry(&cluster.servers, &["--follow"]);
    let body = json!({ "schema": record("A") });
    let (status, response) =
        request("POST", &follower.endpoint("/subjects/s/versions"), Some(&body)).expect("the registry responds");
    assert_eq!((status, response["error_code"].as_u64()), (500, Some(50004)), "{response}");
}

#[test]
fn registries_that_cannot_reach_each_other_fence_each_other_and_reuse_no_id() {
    let cluster = Cluster::start();
    // Both advertise an unreachable address, so each takes the leadership whenever it has to write.
    let nowhere = ["--advertise", "http://127.0.0.1:9"];
    let other = ["--advertise", "http://127.0.0.1:10"];
    let (one, two) = (start_registry(&cluster.servers, &nowhere), start_registry(&cluster.servers, &other));
    let mut ids = Vec::new();
    for number in 0..6 {
        let registry = if number % 2 == 0 { &one } else { &two };
        ids.push(registry.register(&format!("s{number}"), &record(&format!("T{number}"))));
    }
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), 6, "each schema has its own id: {ids:?}");
    for number in 0..6 {
        let schema = record(&format!("T{number}"));
        let subject = format!("s{number}");
        assert_eq!(one.register(&subject, &schema), two.register(&subject, &schema));
    }
}

#[test]
fn a_suspended_leader_loses_the_leadership_and_reuses_no_id() {
    let cluster = Cluster::start();
    let (leader, others) = leader_and_followers(&cluster);
    leader.send("PUT", "/config", Some(&json!({ "compatibility": "NONE" })));
    let register = |registry: &Registry, name: String| {
        let (subject, schema) = (format!("s{}", name.len() % 3), record(&name));
        let id = registry.register(&subject, &schema);
        (subject, schema, id)
    };
    let resumed = AtomicBool::new(false);
    let acknowledged: Registrations = thread::scope(|scope| {
        // Some of these requests are in flight when the leader is suspended, and complete after its replacement.
        let clients: Vec<_> = (0..2)
            .map(|client| {
                let (leader, resumed) = (&leader, &resumed);
                scope.spawn(move || {
                    let mut acknowledged = Registrations::new();
                    let mut remaining = 5;
                    while remaining > 0 {
                        remaining -= usize::from(resumed.load(Ordering::Relaxed));
                        acknowledged.push(register(leader, format!("L{client}N{}", acknowledged.len())));
                    }
                    acknowledged
                })
            })
            .collect();
        poll::until("the clients have started", 90, || {
            if leader.get("/subjects").as_array().is_some_and(|all| !all.is_empty()) {
                Ok(())
            } else {
                Err(String::new())
            }
        });
        leader.process.signal(Signal::STOP);
        let meanwhile: Registrations =
            (0..10).map(|number| register(&others[number % 2], format!("Other{number}"))).collect();
        resumed.store(true, Ordering::Relaxed);
        leader.process.signal(Signal::CONT);
        clients
            .into_iter()
            .flat_map(|client| client.join().expect("a client does not panic"))
            .chain(meanwhile)
            .collect()
    });
    let last = leader.register("last", &record("Last"));
    let views = [&leader, &others[0], &others[1]].map(|registry| view(registry, last));
    assert!(views.iter().all(|view| *view == views[0]), "the registries differ");
    check(&views[0], &acknowledged);
}

#[test]
fn registries_that_advertise_the_same_address_warn_and_still_write() {
    let cluster = Cluster::start();
    let shared = ["--advertise", "http://127.0.0.1:9"];
    let both = [start_registry(&cluster.servers, &shared), start_registry(&cluster.servers, &shared)];
    poll::until("a registry warns", 90, || {
        let logs = both.each_ref().map(Registry::log);
        if logs.iter().any(|log| log.contains("start each with its own --advertise")) {
            Ok(())
        } else {
            Err(logs.concat())
        }
    });
    let ids: Vec<_> = (0..4).map(|number| both[number % 2].register("s", &record("A"))).collect();
    assert_eq!(ids, [1, 1, 1, 1]);
    assert_ne!(both[0].register("t", &record("B")), both[1].register("t2", &record("C")));
}

#[test]
fn two_schemas_topics_on_one_cluster_are_independent() {
    let cluster = Cluster::start();
    let [one, two] = ["one", "two"].map(|topic| start_registry(&cluster.servers, &["--topic", topic]));
    assert_eq!((one.register("a", &record("A")), two.register("b", &record("B"))), (1, 1));
    assert_eq!(
        (one.register("a2", &record("A2")), two.register("b2", &record("B2"))),
        (2, 2),
        "neither registry fences the other"
    );
    assert_eq!((one.get("/subjects"), two.get("/subjects")), (json!(["a", "a2"]), json!(["b", "b2"])));
}

#[test]
fn requests_in_flight_complete_during_shutdown() {
    let cluster = Cluster::start();
    let mut registry = start_registry(&cluster.servers, &[]);
    registry.register("s", &record("A"));
    cluster.fault(&["delay", "1s", "--api", "Produce", "--times", "1"]);
    let body = json!({ "schema": record("B") });
    let url = registry.endpoint("/subjects/under-way/versions");
    let response = thread::scope(|scope| {
        let client = scope.spawn(|| request("POST", &url, Some(&body)));
        poll::until("the request has begun", 60, || match registry.get("/metrics").as_str() {
            Some(text) if text.contains("topology_registry_requests_under_way 2") => Ok(()),
            other => Err(format!("{other:?}")),
        });
        registry.process.signal(Signal::TERM);
        client.join().expect("the client does not panic")
    });
    assert!(matches!(response, Ok((200, _))), "{response:?}\n{}", registry.log());
    assert_eq!(registry.wait_exit(20), 0, "{}", registry.log());
}

#[test]
fn a_full_disk_fails_writes_but_not_reads_until_space_is_freed() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    let id = registry.register("s", &record("A"));
    cluster.fault(&["fill-disk"]);
    let body = json!({ "schema": record("B") });
    let (status, response) =
        request("POST", &registry.endpoint("/subjects/b/versions"), Some(&body)).expect("the registry responds");
    assert_eq!(status, 500, "{response}");
    let code = response["error_code"].as_u64();
    assert!(matches!(code, Some(50001 | 50002)), "{response}");
    assert!(registry.get(&format!("/schemas/ids/{id}"))["schema"].is_string(), "reads still work");
    cluster.fault(&["free-disk"]);
    let next = poll::until("writes succeed again", 60, || {
        match request("POST", &registry.endpoint("/subjects/b/versions"), Some(&body)) {
            Ok((200, response)) => Ok(response["id"].as_u64().expect("an id is a number")),
            other => Err(format!("{other:?}")),
        }
    });
    assert_eq!(next, id + 1, "the failed write has used no id");
}

#[test]
fn a_late_commit_cannot_complete_a_later_transaction() {
    let broker = broker::Cluster::builder().brokers(1).start().expect("a cluster starts");
    let proxy = Proxy::start(&broker.bootstrap_servers());
    let registry = start_registry(&proxy.servers(), &[]);
    assert_eq!(registry.register("a", &record("A")), 1);
    proxy.delay(1, Symptom::Disconnect);
    assert_eq!((registry.register("b", &record("B")), registry.register("c", &record("C"))), (2, 3));
    proxy.expect_refused(1, || registry.log());
    assert_eq!(registry.get("/subjects"), json!(["a", "b", "c"]));
}

#[test]
fn a_slow_broker_slows_writes_down_and_loses_none() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    cluster.fault(&["delay", "300ms", "--api", "Produce"]);
    let ids: Vec<u64> = thread::scope(|scope| {
        let register = |number: usize| registry.register("s", &record("S").replace("\"a\"", &format!("\"a{number}\"")));
        let clients: Vec<_> = (0..8).map(|number| scope.spawn(move || register(number))).collect();
        clients.into_iter().map(|client| client.join().expect("a response")).collect()
    });
    let mut sorted = ids.clone();
    sorted.sort_unstable();
    assert_eq!(sorted, (sorted[0]..sorted[0] + 8).collect::<Vec<_>>(), "the ids are consecutive");
    assert_eq!(registry.get("/subjects/s/versions"), json!([1, 2, 3, 4, 5, 6, 7, 8]));
}

#[test]
fn a_registry_that_lags_behind_its_own_writes_reuses_no_id() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    registry.register("first", &record("First"));
    // The delay exceeds the write timeout, so a write fails before the registry has read it back.
    cluster.fault(&["delay", "12s", "--api", "Fetch", "--times", "1"]);
    let mut number = 0;
    poll::until("a write is not confirmed", 60, || {
        number += 1;
        let body = json!({ "schema": record(&format!("L{number}")) });
        match request("POST", &registry.endpoint(&format!("/subjects/lagging{number}/versions")), Some(&body)) {
            Ok((500, response)) if response["error_code"] == json!(50002) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    let id = registry.register("next", &record("Next"));
    let unconfirmed = registry.get(&format!("/subjects/lagging{number}/versions/1"));
    assert!(unconfirmed["id"].as_u64().is_some_and(|unconfirmed| unconfirmed < id), "{unconfirmed} comes before {id}");
    assert!(registry.get(&format!("/schemas/ids/{id}"))["schema"].to_string().contains("Next"));
    assert!(!registry.log().contains("skipped a record"), "{}", registry.log());
}

#[test]
fn writes_resume_while_each_broker_restarts() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    for (number, broker) in ["1", "2", "3"].into_iter().enumerate() {
        cluster.fault(&["stop", broker]);
        poll::until("the other brokers take over", 60, || {
            let body = json!({ "schema": record(&format!("R{number}")) });
            match request("POST", &registry.endpoint(&format!("/subjects/r{number}/versions")), Some(&body)) {
                Ok((200, _)) => Ok(()),
                other => Err(format!("{other:?}")),
            }
        });
        cluster.fault(&["start", broker]);
    }
    assert_eq!(registry.get("/subjects"), json!(["r0", "r1", "r2"]));
}

#[test]
fn a_deleted_schemas_topic_stops_the_registry_and_is_not_recreated() {
    let cluster = Cluster::start();
    let mut registry = start_registry(&cluster.servers, &[]);
    registry.register("s", &record("A"));
    administer(&cluster, async |admin| {
        let deleted = admin.delete_topics(&["_schemas"], &AdminOptions::new()).await.expect("the cluster responds");
        assert!(deleted.iter().all(Result::is_ok), "{deleted:?}");
    });
    assert_ne!(registry.wait_exit(60), 0);
    assert!(registry.log().contains("_schemas was deleted, recreated or truncated"), "{}", registry.log());
    let admin: AdminClient<DefaultClientContext> = cluster.client_config().create().expect("a valid client config");
    let metadata = admin.inner().fetch_metadata(None, Duration::from_mins(1)).expect("the cluster responds");
    assert!(metadata.topics().iter().all(|topic| topic.name() != "_schemas"), "the topic is not recreated");
}

#[test]
fn topics_that_would_lose_schemas_are_rejected_with_a_fix() {
    let cluster = Cluster::start();
    administer(&cluster, async |admin| {
        let topics = [
            NewTopic::new("forgetful", 1, TopicReplication::Fixed(1)).set("cleanup.policy", "compact,delete"),
            NewTopic::new("wide", 2, TopicReplication::Fixed(1)).set("cleanup.policy", "compact"),
        ];
        let created = admin.create_topics(&topics, &AdminOptions::new()).await.expect("the cluster responds");
        assert!(created.iter().all(Result::is_ok), "{created:?}");
    });
    for (topic, fix) in [("forgetful", "--add-config cleanup.policy=compact"), ("wide", "needs exactly 1")] {
        let mut registry = spawn_registry(&cluster.servers, &["--topic", topic]);
        assert_ne!(registry.wait_exit(30), 0);
        assert!(registry.log().contains(fix), "{}", registry.log());
    }
}

/// Starts a leader and two followers. The followers start only after the election, so they have no reason to compete.
fn leader_and_followers(cluster: &Cluster) -> (Registry, [Registry; 2]) {
    let leader = start_registry(&cluster.servers, &[]);
    poll::until("the registry is the leader", 90, || match leader.get("/health/ready") {
        ready if ready["role"] == json!("leader") => Ok(()),
        ready => Err(ready.to_string()),
    });
    (leader, [start_registry(&cluster.servers, &[]), start_registry(&cluster.servers, &[])])
}

fn administer(cluster: &Cluster, work: impl AsyncFnOnce(&AdminClient<DefaultClientContext>)) {
    let admin: AdminClient<DefaultClientContext> = cluster.client_config().create().expect("a valid client config");
    block_on(work(&admin));
}

/// A transaction coordinator loads its topic when the topic is new, and after every leader change.
#[test]
fn a_write_waits_for_a_coordinator_that_is_still_loading() {
    let cluster = Cluster::start();
    let mut registry = start_registry(&cluster.servers, &[]);
    // Whether the response arrives before the client times out is a race, so this runs several times.
    for number in 1..=4 {
        registry.process.kill();
        cluster.fault(&["fail", "COORDINATOR_LOAD_IN_PROGRESS", "--api", "InitProducerId", "--times", "2"]);
        registry.restart();
        registry.wait_ready();
        let name = format!("Order{number}");
        assert_eq!(registry.register(&name, &record(&name)), number);
    }
    assert!(!registry.log().contains("there is no leader"), "{}", registry.log());
}
