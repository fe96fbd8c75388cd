//! Tests the pages and the JSON API of `console`, and its access control.

mod acls;
mod brokers;
mod charts;
mod lag;
mod idle;
pub(crate) mod histories;
mod layout;
mod formats;
mod manifest;
mod messages;
mod navigation;
mod proxy;
mod refresh;
mod muting;
mod search;
mod services;
mod graph;
mod schemas;
mod trouble;

use rustix::process::Signal;
use serde_json::Value;
use topology_tests::binary::assert_contains;
use topology_tests::console;
use topology_tests::process::ChildGuard;
use topology_tests::project::edit;
use topology_tests::{binary, poll};
use ureq::tls::{Certificate, RootCerts};

use crate::project::TestProject;

pub(crate) struct Console {
    process: ChildGuard,
    address: String,
}

impl Console {
    pub(crate) fn start(project: &TestProject, variables: &[(&str, &str)]) -> Self {
        Self::start_with(project, &[], variables)
    }

    fn start_with(project: &TestProject, args: &[&str], variables: &[(&str, &str)]) -> Self {
        Self::start_in(project.path(), args, &[&project.variables(), variables].concat())
    }

    fn start_in(folder: &std::path::Path, args: &[&str], variables: &[(&str, &str)]) -> Self {
        let console::Console { address, process } = console::Console::start(folder, args, variables);
        assert!(address.starts_with("http") && address.contains("://127.0.0.1:"), "{address}");
        Self { process, address }
    }

    /// The status and the body of a page. Like a browser, it follows a scan that the page starts until that has ended.
    pub(crate) fn get(&self, path: &str, host: Option<&str>) -> (u16, String) {
        let running_scan = |page: &str| {
            let (_, link) = page.split_once("id=\"scan\" data-poll=\"")?;
            Some(link.split('"').next()?.split_once('?')?.1.replace("&amp;", "&"))
        };
        let first = self.get_once(path, host);
        let Some(query) = running_scan(&first.1).filter(|_| !path.contains("scan=")) else { return first };
        let progress = format!("{}?{query}", path.split('?').next().unwrap_or_default());
        poll::until(&format!("the scan of {path} ends"), 90, || {
            let (status, page) = self.get_once(&progress, host);
            if running_scan(&page).is_none() { Ok((status, page)) } else { Err(page) }
        })
    }

    /// The status and the body of the response to a `GET`. Asserts that the response has a content security policy.
    fn get_once(&self, path: &str, host: Option<&str>) -> (u16, String) {
        let config = ureq::Agent::config_builder().http_status_as_error(false);
        let agent: ureq::Agent = config.timeout_global(Some(std::time::Duration::from_secs(30))).build().into();
        let request = agent.get(format!("{}{path}", self.address));
        let request = if let Some(host) = host { request.header("Host", host) } else { request };
        let mut response = request.call().expect("the console responds");
        let policy = response.headers().get("content-security-policy").and_then(|policy| policy.to_str().ok());
        assert!(policy.is_some_and(|policy| policy.starts_with("default-src 'none';")), "{policy:?}");
        (response.status().as_u16(), response.body_mut().read_to_string().expect("valid UTF-8"))
    }

    /// Posts a form, as a page of this origin would.
    fn post(&self, path: &str, origin: &str, form: &[(&str, &str)]) -> (u16, String) {
        let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).build().into();
        let request = agent.post(format!("{}{path}", self.address)).header("Origin", origin);
        let mut response = request.send_form(form.iter().copied()).expect("the console responds");
        (response.status().as_u16(), response.body_mut().read_to_string().expect("valid UTF-8"))
    }

    pub(crate) fn document(&self, path: &str) -> Value {
        serde_json::from_str(&self.get(path, None).1).expect("valid JSON")
    }

    #[track_caller]
    fn wait_for_text(&self, path: &str, text: &str) -> String {
        poll::until(&format!("{path} contains {text}"), 60, || {
            let page = self.get(path, None).1;
            if page.contains(text) { Ok(page) } else { Err(page) }
        })
    }

    /// Waits until the group of `billing` has this status (`verdict` in the API), and returns `/api/system`.
    #[track_caller]
    fn wait_for_billing_status(&self, verdict: &str) -> Value {
        poll::until(&format!("billing: {verdict}"), 60, || {
            let system = self.document("/api/system");
            let mut groups = system["groups"].as_array().into_iter().flatten();
            let is_present = groups.any(|group| group["group"] == "shop-billing" && group["verdict"] == verdict);
            if is_present { Ok(system) } else { Err(format!("{:#}", system["groups"])) }
        })
    }
}

#[test]
fn the_console_reports_the_status_of_lagging_groups() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "20"]).expect_code(0);
    project.run(&["offsets", "reset", "archive", "--to", "latest"]).expect_code(0);
    let console = Console::start_with(&project, &["--allow-writes"], &[]);

    // `billing` has never run, so its group does not exist.
    let system = console.wait_for_billing_status("stopped");
    assert_eq!(system["attention"][0]["what"], "group shop-billing: stopped, lag 20");
    assert!(console.get("/", None).1.contains("1 problem needs attention"));
    assert_contains(&project.run(&["status"]).expect_code(0).stdout, &["`topology offsets show` their lag"]);
    assert_every_alert_has_its_metrics(&project, &console);
    project.run(&["offsets", "reset", "billing", "--to", "latest"]).expect_code(0);
    console.wait_for_billing_status("keeps-up");
    console.wait_for_text("/", ">No problems<");
    assert_a_reset_needs_confirmation(&project, &console);
    console.wait_for_billing_status("rewound");
    assert!(console.get("/groups", None).1.contains("lag 20, maximum 20 in the last"));
    let history = &console.document("/api/groups/shop-billing")["group"]["history"];
    let lags: Vec<&Value> = history["recent"].as_array().into_iter().flatten().map(|point| &point["lag"]).collect();
    assert!(lags.windows(2).any(|pair| pair[0] == 0 && pair[1] == 20), "{history:#}");
    assert_eq!(console.get("/api/groups/nobody", None).0, 404);
}

/// Checks that the preview describes the reset, and that only the console's own form can confirm it.
fn assert_a_reset_needs_confirmation(project: &TestProject, console: &Console) {
    let before = project.offsets("billing");
    let page = console.get("/actions/move?name=billing&to=earliest", None).1;
    for text in
        ["would reset the offsets of billing in 2 of 2 partitions", "topology offsets reset --restart --to=earliest"]
    {
        assert!(page.contains(text), "{text}: {page}");
    }
    let token = page.split("name=\"token\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
    let token = token.expect("the form has a token");
    let form = |token| [("name", "billing"), ("to", "earliest"), ("token", token)];
    for (origin, token) in [("http://example.com", token), ("null", token), (console.address.as_str(), "guessed")] {
        let (status, body) = console.post("/actions/move", origin, &form(token));
        assert!(status == 403 && body.contains("Nothing was done"), "{origin}: {status} {body}");
    }
    assert_eq!(project.offsets("billing"), before);
    let (status, page) = console.post("/actions/move", &console.address, &form(token));
    assert!(status == 200 && page.contains("reset the offsets of billing in 2 of 2 partitions"), "{status} {page}");
    let elect = console.get("/actions/elect?name=orders", None).1;
    assert_contains(&elect, &["every eligible preferred replica is already the leader", "topology topic elect --yes"]);
    let (status, page) =
        console.post("/actions/move", &console.address, &[("name", "biling"), ("to", "earliest"), ("token", token)]);
    assert!(status == 409 && page.contains("billing"), "{status} {page}");
}

/// Checks that the exported dashboard and alerts use only metrics that the console or a service exposes.
fn assert_every_alert_has_its_metrics(project: &TestProject, console: &Console) {
    let metrics = console.wait_for_text("/metrics", "topology_broker_up{");
    for expected in [
        "kminion_exporter_up{version=",
        "kminion_kafka_consumer_group_topic_lag{group_id=\"shop-billing\",topic_name=\"orders\"} 20\n",
        "topology_consumer_group_verdict{group_id=\"shop-billing\",verdict=\"stopped\"} 1\n",
        "topology_partitions_leaderless 0\n",
        "topology_registry_up 1\n",
        "topology_broker_up{broker_id=\"1\"} 1\n",
    ] {
        assert!(metrics.contains(expected), "{expected}: {metrics}");
    }
    assert!(metrics.ends_with("\n# EOF\n"), "{metrics}");
    project.run(&["export", "grafana", "monitoring"]).expect_code(0);
    let service_metrics =
        std::fs::read_to_string(binary::repository().join("docs/reference/monitoring.md")).expect("valid UTF-8");
    for file in ["monitoring/dashboard.json", "monitoring/alerts.yaml"] {
        let text = std::fs::read_to_string(project.path().join(file)).expect("the file was written");
        let tokens = text.split(|character: char| !character.is_ascii_alphanumeric() && character != '_');
        for name in tokens.filter(|word| word.starts_with("kminion_") || word.starts_with("topology_")) {
            let name = name.trim_end_matches("_bucket");
            let is_present = metrics.contains(&format!("# TYPE {} ", name.trim_end_matches("_total")));
            assert!(is_present || service_metrics.contains(&format!("`{name}`")), "{file}: {name}");
        }
    }
}

#[test]
fn the_console_compares_topics_with_the_manifest_and_escapes_records() {
    let project = TestProject::start();
    let markup = "<script>alert('a')</script>";
    project.run(&["topic", "produce", "notes", "--key", "<b>", markup]).expect_code(0);
    project.run(&["topic", "produce", "orders", "--sample", "3"]).expect_code(0);
    let mut console = Console::start(&project, &[]);

    let page = console.get("/topics/notes", None).1;
    assert!(page.contains("&lt;script&gt;alert('a')&lt;/script&gt;") && !page.contains(markup), "{page}");
    let records = console.document("/api/topics/orders/records?from=earliest&filter=offset%20%3C%2099");
    let tailed = project.lines(&["topic", "tail", "orders", "--until-end"]);
    assert_eq!(records["records"].as_array().map(Vec::len), Some(tailed.len()));
    assert!(tailed.iter().all(|record| records["records"].as_array().is_some_and(|all| all.contains(record))));

    assert_a_live_page_shows_new_records(&project, &console);
    console.wait_for_text("/topics?search=orders", " B</td>");
    let page = console.get("/topics?search=note", None).1;
    assert!([">1 topic<", ">archive</a></td>", ">web</a></td>"].iter().all(|text| page.contains(text)), "{page}");
    for (path, expected) in [
        ("/topics/nots", "the cluster has no topic `nots`; did you mean `notes`?"),
        ("/topics/notes?from=soon", "`soon` is not a valid start position"),
        ("/topics/notes?filter=value..a", "a field name is missing"),
    ] {
        let page = console.get(path, None).1;
        assert!(page.contains(expected), "{page}");
    }
    let order = project.path().join("schemas/order.avsc");
    edit(&order, r#""count", "type": "int""#, r#""count", "type": "long""#);
    project.run(&["apply", "--yes"]).expect_code(0);
    let subject = &console.document("/api/schemas/orders-value")["subject"];
    assert_eq!(subject["differences"]["differences"][0]["forward"], "breaks", "{subject:#}");
    let page = console.get("/schemas/orders-value", None).1;
    assert!(
        page.contains("produced by <a href=\"/services/web\">web</a>; consumed by <a href=\"/services/billing"),
        "{page}"
    );
    let cluster = &console.document("/api/brokers")["cluster"];
    assert!(
        cluster["brokers"][0]["is_controller"] == true && cluster["brokers"][0]["problem"].is_null(),
        "{cluster:#}"
    );
    assert_eq!(cluster["topics"]["orders"]["1"]["leader"], cluster["controllers"]["leader"], "{cluster:#}");

    assert_eq!(console.get("/nothing", None).0, 404);
    for (status, body) in [console.get("/actions/move", None), console.post("/actions/restart", &console.address, &[])]
    {
        assert!(status == 403 && body.contains("--allow-writes"), "{status} {body}");
    }
    assert_eq!(console.get("/", Some("example.com")).0, 403);
    console.process.signal(Signal::INT);
    assert_eq!(console.process.wait().code(), Some(0));
}

/// Checks that a live page shows newly produced records, the newest first.
fn assert_a_live_page_shows_new_records(project: &TestProject, console: &Console) {
    let live = || console.get("/topics/notes?live=yes", None).1;
    let page = live();
    assert!(page.contains("data-live") && page.contains("1 so far") && !page.contains("a later one"), "{page}");
    project.run(&["topic", "produce", "notes", "--key", "later", "a later one"]).expect_code(0);
    poll::until("the new record is there", 90, || {
        let page = live();
        let is_first = page.contains("a later one") && page.find("a later one") < page.find("&lt;script&gt;");
        if is_first { Ok(()) } else { Err(page) }
    });
}

#[test]
fn remote_access_to_the_console_needs_a_token() {
    let project = TestProject::start();
    let refused = project.run(&["console", "--listen", "0.0.0.0"]).expect_code(2);
    assert!(refused.stderr.contains("TOPOLOGY_CONSOLE_TOKEN"), "{}", refused.transcript());
    let console = Console::start(&project, &[("TOPOLOGY_CONSOLE_TOKEN", "a token of the tests")]);
    let (status, page) = console.get("/", None);
    assert!(status == 401 && !page.contains("orders"), "{page}");
    let request =
        ureq::get(format!("{}/api/system", console.address)).header("Authorization", "Bearer a token of the tests");
    assert_eq!(request.call().map(|response| response.status().as_u16()).ok(), Some(200));
    assert_tls_is_served(&project);
}

fn assert_tls_is_served(project: &TestProject) {
    let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate is generated");
    for (file, text) in [("console.pem", certified.cert.pem()), ("console.key", certified.signing_key.serialize_pem())]
    {
        std::fs::write(project.path().join(file), text).expect("the directory is writable");
    }
    let console = Console::start_with(project, &["--tls-cert", "console.pem", "--tls-key", "console.key"], &[]);
    let roots = RootCerts::new_with_certs(&[Certificate::from_der(certified.cert.der()).to_owned()]);
    let tls = auth::internal::tls_builder().root_certs(roots).build();
    let trusting: ureq::Agent = ureq::Agent::config_builder().tls_config(tls).build().into();
    assert!(console.address.starts_with("https://"), "{}", console.address);
    assert_eq!(trusting.get(&console.address).call().expect("the certificate is trusted").status(), 200);
    assert!(ureq::get(console.address.replace("https:", "http:")).call().is_err());
}
