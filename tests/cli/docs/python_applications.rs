//! Runs the recipes of `docs/guides/python-applications.md` on their real servers, under traffic and faults.
//!
//! Every order that was confirmed to its caller must be in the topic, and the consumer must handle every order there.

mod recipe;
mod traffic;

use std::collections::BTreeSet;
use std::net::TcpStream;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use topology_tests::process::ChildGuard;
use topology_tests::registry::request;
use topology_tests::{binary, poll, ports};

use self::recipe::Recipe;
use self::traffic::Traffic;
use super::topic;

/// The deadline of each step, in seconds.
const TIMEOUT: u64 = 180;

#[test]
fn django_on_gunicorn_loses_no_confirmed_order() {
    let recipe = Recipe::follow("Django", &[]);
    let traffic = start_without_brokers(&recipe, "web", "/ready", ["http", &recipe.address.to_string()]);
    replace_workers(&recipe, "web", &traffic);
    assert!(kill(recipe.pid("ledger")));
    traffic.finish(&recipe);

    let orders = topic::read(&recipe.servers, "orders");
    let query = r#"target/venv/bin/python -c 'import sqlite3
database = sqlite3.connect("services/web/db.sqlite3", timeout=60)
for row in database.execute("select order_id from store_entry where cents = 1200").fetchall(): print(*row)'"#;
    poll::until("the ledger has every order", TIMEOUT, || {
        let output = recipe.run(query);
        let entries: BTreeSet<&str> = output.lines().collect();
        orders.keys().find(|key| !entries.contains(key.as_str())).map_or(Ok(()), |key| Err(key.clone()))
    });
    recipe.expect_ready();
}

#[test]
fn fastapi_on_uvicorn_loses_no_confirmed_order() {
    let recipe = Recipe::follow("FastAPI", &[]);
    let traffic = start_without_brokers(&recipe, "web", "/ready", ["http", &recipe.address.to_string()]);
    replace_workers(&recipe, "web", &traffic);
    traffic.finish(&recipe);
    expect_verdicts(&recipe);

    // The worker that first had the address of the probes is gone.
    for base in [recipe.probes("web"), format!("http://{}/probes", recipe.address)] {
        expect_status(&format!("{base}/ready"), |status| status == 200);
        let metrics = expect_status(&format!("{base}/metrics"), |status| status == 200);
        binary::assert_contains(&metrics, &["\"web\"", "\"fraud\""]);
    }
    recipe.expect_ready();
}

#[test]
fn celery_loses_no_confirmed_order() {
    let address = ports::free_address();
    let mut redis = Command::new("redis-server");
    redis.args(["--bind", "127.0.0.1", "--port", &address.port().to_string(), "--save", ""]);
    let _server = ChildGuard::spawn(redis.stdout(Stdio::null()));
    poll::until("Redis listens", TIMEOUT, || TcpStream::connect(address).map(drop).map_err(|error| error.to_string()));
    let url = format!("redis://{address}");

    let recipe = Recipe::follow("Celery", &[("REDIS_URL", &url)]);
    let traffic = start_without_brokers(&recipe, "worker", "/ready", ["celery", &url]);
    replace_workers(&recipe, "worker", &traffic);
    traffic.finish(&recipe);
    recipe.expect_ready();
}

#[test]
fn faststream_writes_a_verdict_to_the_partition_of_every_order() {
    let recipe = Recipe::follow("FastStream", &[]);
    let traffic = start_without_brokers(&recipe, "fraud", "/ping", ["kafka", &recipe.servers]);
    expect_verdicts(&recipe);
    recipe.run("topology restart fraud");
    expect_verdicts(&recipe);
    assert!(kill(recipe.pid("fraud")));
    traffic.finish(&recipe);
    expect_verdicts(&recipe);
    recipe.expect_ready();

    // A success in another partition must not commit a record that keeps failing.
    recipe.run(&format!("echo poison:x | kcat -P -b {} -t orders -p 0 -K :", recipe.servers));
    poll::until("the poison record fails", TIMEOUT, || {
        let log = recipe.run("topology logs fraud");
        if log.contains("DecodeError") { Ok(()) } else { Err(log) }
    });
    recipe.run(r#"topology topic produce orders --key o-2 '{"id": "o-2", "cents": 1200}'"#);
    poll::until("a later order has a verdict", TIMEOUT, || {
        topic::read(&recipe.servers, "verdicts").remove("o-2").ok_or_else(String::new)
    });
    recipe.run("topology stop fraud");
    let group = recipe.status()["groups"][0].clone();
    assert_eq!(group["partitions"][0]["lag"], 1, "{group}");
}

/// Starts the service again, and then the traffic, while all brokers are down. Both must wait for the brokers.
fn start_without_brokers(recipe: &Recipe, service: &str, ready: &str, client: [&str; 2]) -> Traffic {
    let probe = recipe.probes(service) + ready;
    recipe.run(&format!("topology stop {service}; for id in 1 2 3; do topology cluster fault stop $id; done"));
    let mut start = ChildGuard::spawn(&mut recipe.shell(&format!("exec topology start {service}")));
    expect_status(&probe, |status| status >= 500);
    let traffic = Traffic::start(recipe, client);
    assert!(traffic.confirmed().is_empty(), "an order was confirmed without a broker");

    recipe.run("topology cluster fault clear");
    assert!(start.wait().success(), "`{service}` does not become ready");
    traffic.expect_progress();
    traffic
}

/// Waits until the server has recycled its workers, and then kills some. The server itself must survive.
fn replace_workers(recipe: &Recipe, service: &str, traffic: &Traffic) {
    let server = recipe.pid(service);
    let first = workers(server);
    poll::until("the workers are recycled", TIMEOUT, || {
        workers(server).intersection(&first).next().map_or(Ok(()), |pid| Err(format!("{pid} is running")))
    });
    for count in [1, 2] {
        traffic.expect_progress();
        poll::until("workers are killed", TIMEOUT, || {
            workers(server).into_iter().take(count).all(kill).then_some(()).ok_or_else(|| "one has exited".to_owned())
        });
    }
    traffic.expect_progress();
    assert_eq!(recipe.pid(service), server, "`{service}` was restarted");
}

/// Waits until a server has its two workers, and returns their ids.
fn workers(server: u32) -> BTreeSet<u32> {
    let is_worker = |pid: &u32| {
        host::current().process(*pid).is_some_and(|process| !process.is_zombie)
            && host::current().command_line(*pid).is_some_and(|line| !line.contains("resource_tracker"))
    };
    poll::until("the server has two workers", TIMEOUT, || {
        let output = Command::new("pgrep").args(["-P", &server.to_string()]).output().expect("pgrep is installed");
        let children = String::from_utf8_lossy(&output.stdout);
        let found: BTreeSet<u32> = children.lines().filter_map(|line| line.parse().ok()).filter(is_worker).collect();
        if found.len() == 2 { Ok(found) } else { Err(format!("{found:?}")) }
    })
}

/// Sends SIGKILL, and returns whether the process existed.
fn kill(pid: u32) -> bool {
    kill_process(Pid::from_raw(pid.cast_signed()).expect("a process id is positive"), Signal::KILL).is_ok()
}

/// Waits for a response with an expected status, and returns its body unless that is JSON.
fn expect_status(url: &str, is_expected: fn(u16) -> bool) -> String {
    poll::until(url, TIMEOUT, || match request("GET", url, None)? {
        (status, body) if is_expected(status) => Ok(body.as_str().unwrap_or_default().to_owned()),
        (status, body) => Err(format!("{status}: {body}")),
    })
}

/// Waits until every order so far has a verdict, in the partition with the same number.
fn expect_verdicts(recipe: &Recipe) {
    let orders = topic::read(&recipe.servers, "orders");
    poll::until("every order has a verdict", TIMEOUT, || {
        let verdicts = topic::read(&recipe.servers, "verdicts");
        for (key, order) in &orders {
            let verdict = verdicts.get(key).ok_or_else(|| key.clone())?;
            assert_eq!(verdict.partition, order.partition, "{key}");
            assert_eq!(verdict.value, b"approved", "{key}");
        }
        Ok(())
    });
}
