//! What the CLI and the console show when a task fails, a connector is missing, or the workers do not respond.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use serde_json::json;
use topology_tests::binary::{assert_contains, run};
use topology_tests::cluster::Cluster;
use topology_tests::console::Console;
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::poll;
use topology_tests::project::manifest;

const CONNECTORS: &str = "connectors:
  feed: { class: Feed, writes: [orders] }
  archive: { class: Archive, reads: [orders] }
  taken: { class: Archive, reads: [orders] }
";

/// Waits until a page of the console contains `text`, and returns the page.
#[track_caller]
pub(super) fn page_with(console: &Console, path: &str, text: &str) -> String {
    let agent = ureq::Agent::config_builder().http_status_as_error(false).build().new_agent();
    poll::until(&format!("{path} contains {text}"), 60, || {
        let mut response = agent.get(format!("{}{path}", console.address)).call().expect("the console responds");
        let page = response.body_mut().read_to_string().expect("valid UTF-8");
        if page.contains(text) { Ok(page) } else { Err(page) }
    })
}

fn project(cluster: &Cluster, worker: &MockServer, connectors: &str) -> tempfile::TempDir {
    manifest(&format!(
        "topology: shop\nversion: 1\ntopics: {{ orders: {{ key: string, value: string, replication_factor: 1 }} }}\n{connectors}environments:\n  prod:\n    \
         cluster: {{ provider: external, bootstrap_servers: '{}' }}\n    connect: {{ url: '{}' }}\n",
        cluster.servers, worker.url
    ))
}

/// The response of a worker on which tasks of `archive` and of two connectors of another manifest have failed.
fn failed_connectors() -> Response {
    let entry = |manifest: &str, trace: &str| {
        let tasks = json!([{ "id": 0, "state": "RUNNING" }, { "id": 1, "state": "FAILED", "trace": trace }]);
        let status = json!({ "connector": { "state": "RUNNING" }, "tasks": tasks, "type": "sink" });
        json!({ "status": status, "info": { "config": { "db.password": "hunter22", "topology.manifest": manifest } } })
    };
    let own = entry("shop", "Outer: failed\n\tat a\nCaused by: <b>Denied</b>\u{1b}: hunter22\n\tat b");
    let theirs = entry("desk", "their secret");
    Response::new(200, json!({ "archive": own, "other": theirs, "taken": theirs }).to_string())
}

#[test]
fn a_failed_task_is_a_problem_and_so_is_a_worker_that_does_not_respond() {
    let data = tempfile::tempdir().expect("a temporary directory");
    let cluster = Cluster::in_memory(&data.path().join("data"));
    let (is_down, requests) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
    let (switch, counter) = (Arc::clone(&is_down), Arc::clone(&requests));
    let worker = MockServer::start(move |_| {
        counter.fetch_add(1, Ordering::Relaxed);
        Some(if switch.load(Ordering::Relaxed) { Response::new(401, "{}") } else { failed_connectors() })
    });
    let without = project(&cluster, &worker, "");
    assert!(!page_with(&Console::start(without.path(), &[], &[]), "/", "Overview").contains("/connectors"));
    run(without.path(), &["apply", "--yes"]).expect_code(0);
    assert_eq!(requests.load(Ordering::Relaxed), 0);

    let folder = project(&cluster, &worker, CONNECTORS);
    let text = run(folder.path(), &["connectors", "status"]).expect_code(0).stdout;
    assert_contains(
        &text,
        &["missing", "1 / 2", "not in the manifest", "archive: task 1 has failed: <b>Denied</b>: <secret>"],
    );
    assert_contains(&text, &["taken: the workers have another connector of this name"]);
    run(folder.path(), &["connectors", "offsets", "taken"]).expect_code(1);
    let console = Console::start(folder.path(), &[], &[]);
    let overview = page_with(&console, "/", "Connector archive has failed.");
    assert_contains(&overview, &["Connector feed is missing.", "&lt;b&gt;Denied", "href=\"/connectors/archive\""]);
    let pages = ["/connectors", "/connectors/archive", "/connectors/other", "/api/connectors"];
    let all = pages.map(|path| page_with(&console, path, "failed")).concat() + &overview + &text;
    assert!(!all.contains("hunter22") && !all.contains("their secret") && !all.contains("-connector?name="), "{all}");
    assert_contains(&page_with(&console, "/graph", "/connectors/archive"), &["failed"]);
    assert_contains(&page_with(&console, "/topics/orders/overview", "/connectors/feed"), &["/connectors/archive"]);
    let metrics = page_with(&console, "/metrics", "topology_connect_up 1\n");
    let series = ["_status{connector=\"archive\",status=\"failed\"} 1\n", "_failed_tasks{connector=\"archive\"} 1\n"];
    assert_contains(&metrics, &series);
    assert!(!metrics.contains("\"other\""), "{metrics}");

    let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", &*cluster.servers), ("TOPOLOGY_CONNECT_URL", &*worker.url)];
    page_with(&Console::start(folder.path(), &["--login-from-env"], &variables), "/", "Connector archive has failed.");

    is_down.store(true, Ordering::Relaxed);
    assert!(!page_with(&console, "/", "The status of connectors is unknown.").contains("archive has failed"));
    assert!(!page_with(&console, "/metrics", "topology_connect_up 0\n").contains("topology_connector_status{"));
    for command in ["status", "pause", "offsets"] {
        assert_contains(&run(folder.path(), &["connectors", command, "archive"]).expect_code(3).stderr, &[&worker.url]);
    }
    assert_contains(
        &run(folder.path(), &["connectors", "pause", "archiv"]).expect_code(2).stderr,
        &["did you mean `archive`?"],
    );
}
