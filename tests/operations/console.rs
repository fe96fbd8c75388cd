//! `console`: what its pages and documents say, and whom it answers.

mod acls;
mod charts;
mod manifest;
mod messages;
mod services;
mod graph;
mod schemas;
mod trouble;

use rustix::process::Signal;
use serde_json::Value;
use topology_tests::console;
use topology_tests::process::ChildGuard;
use topology_tests::project::edit;
use topology_tests::{binary, poll};
use ureq::tls::{Certificate, RootCerts, TlsConfig};

use crate::project::TestProject;

/// A console of a project, on a port of its own.
pub(crate) struct Console {
    process: ChildGuard,
    address: String,
}

impl Console {
    pub(crate) fn start(project: &TestProject, variables: &[(&str, &str)]) -> Self {
        Self::start_with(project, &[], variables)
    }

    fn start_with(project: &TestProject, words: &[&str], variables: &[(&str, &str)]) -> Self {
        Self::start_in(project.path(), words, &[&project.variables(), variables].concat())
    }

    fn start_in(folder: &std::path::Path, words: &[&str], variables: &[(&str, &str)]) -> Self {
        let console::Console { address, process } = console::Console::start(folder, words, variables);
        assert!(address.starts_with("http") && address.contains("://127.0.0.1:"), "{address}");
        Self { process, address }
    }

    /// The status and the text of an answer.
    pub(crate) fn get(&self, path: &str, host: Option<&str>) -> (u16, String) {
        let config = ureq::Agent::config_builder().http_status_as_error(false);
        let agent: ureq::Agent = config.timeout_global(Some(std::time::Duration::from_secs(30))).build().into();
        let request = agent.get(format!("{}{path}", self.address));
        let request = if let Some(host) = host { request.header("Host", host) } else { request };
        let mut answer = request.call().expect("the console answers");
        let policy = answer.headers().get("content-security-policy").and_then(|policy| policy.to_str().ok());
        assert!(policy.is_some_and(|policy| policy.starts_with("default-src 'none';")), "{policy:?}");
        (answer.status().as_u16(), answer.body_mut().read_to_string().expect("it is a text"))
    }

    /// Sends a form, as a page of this origin would.
    fn post(&self, path: &str, origin: &str, form: &[(&str, &str)]) -> (u16, String) {
        let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).build().into();
        let request = agent.post(format!("{}{path}", self.address)).header("Origin", origin);
        let mut answer = request.send_form(form.iter().copied()).expect("the console answers");
        (answer.status().as_u16(), answer.body_mut().read_to_string().expect("it is a text"))
    }

    pub(crate) fn document(&self, path: &str) -> Value {
        serde_json::from_str(&self.get(path, None).1).expect("it is JSON")
    }

    /// Waits until a page says something, and gives it.
    #[track_caller]
    fn says(&self, path: &str, told: &str) -> String {
        poll::until(&format!("{path} says {told}"), 60, || {
            let page = self.get(path, None).1;
            if page.contains(told) { Ok(page) } else { Err(page) }
        })
    }

    /// Waits until billing has this verdict.
    #[track_caller]
    fn billing_is(&self, verdict: &str) -> Value {
        poll::until(&format!("billing: {verdict}"), 60, || {
            let system = self.document("/api/system");
            let mut groups = system["groups"].as_array().into_iter().flatten();
            let is_told = groups.any(|group| group["group"] == "shop-billing" && group["verdict"] == verdict);
            if is_told { Ok(system) } else { Err(format!("{:#}", system["groups"])) }
        })
    }
}

#[test]
fn the_console_says_which_groups_do_not_keep_up() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "20"]).expect_code(0);
    let console = Console::start_with(&project, &["--allow-writes"], &[]);
    let (status, page) = console.get("/", None);
    assert!(status == 200 && page.contains(">No problems<"), "{page}");

    project.run(&["offsets", "reset", "billing", "--to", "earliest"]).expect_code(0);
    let system = console.billing_is("stopped");
    assert_eq!(system["attention"][0]["what"], "group shop-billing: stopped, lag 20");
    assert!(console.get("/", None).1.contains("1 problem needs attention"));
    has_metrics_for_every_alert(&project, &console);
    project.run(&["offsets", "reset", "billing", "--to", "latest"]).expect_code(0);
    console.billing_is("keeps-up");
    moves_a_group_once_it_is_confirmed(&project, &console);
    console.billing_is("rewound");
    assert!(console.get("/groups", None).1.contains("lag 20, maximum 20 in the last"));
    let history = &console.document("/api/groups/shop-billing")["group"]["history"];
    let lags: Vec<&Value> = history["recent"].as_array().into_iter().flatten().map(|point| &point["lag"]).collect();
    assert!(lags.windows(2).any(|two| two[0] == 0 && two[1] == 20), "{history:#}");
    assert_eq!(console.get("/api/groups/nobody", None).0, 404);
}

/// The page says what would happen, and only its own form makes it happen.
fn moves_a_group_once_it_is_confirmed(project: &TestProject, console: &Console) {
    let before = project.positions("billing");
    let page = console.get("/actions/move?name=billing&to=earliest", None).1;
    for told in
        ["would reset the offsets of billing in 2 of 2 partitions", "topology offsets reset --restart --to=earliest"]
    {
        assert!(page.contains(told), "{told}: {page}");
    }
    let token = page.split("name=\"token\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
    let token = token.expect("the form has a token");
    let form = |token| [("name", "billing"), ("to", "earliest"), ("token", token)];
    for (origin, token) in [("http://example.com", token), ("null", token), (console.address.as_str(), "guessed")] {
        let (status, why) = console.post("/actions/move", origin, &form(token));
        assert!(status == 403 && why.contains("Nothing was done"), "{origin}: {status} {why}");
    }
    assert_eq!(project.positions("billing"), before);
    let (status, page) = console.post("/actions/move", &console.address, &form(token));
    assert!(status == 200 && page.contains("reset the offsets of billing in 2 of 2 partitions"), "{status} {page}");
    let elect = console.get("/actions/elect?name=orders", None).1;
    for told in ["every eligible preferred replica is already the leader", "topology topic elect --yes"] {
        assert!(elect.contains(told), "{told}: {elect}");
    }
    let (status, page) =
        console.post("/actions/move", &console.address, &[("name", "biling"), ("to", "earliest"), ("token", token)]);
    assert!(status == 409 && page.contains("billing"), "{status} {page}");
}

/// What is exported for Grafana and Prometheus asks for nothing that neither the console nor a service tells.
fn has_metrics_for_every_alert(project: &TestProject, console: &Console) {
    let metrics = console.says("/metrics", "topology_broker_up{");
    for told in [
        "kminion_exporter_up{version=",
        "kminion_kafka_consumer_group_topic_lag{group_id=\"shop-billing\",topic_name=\"orders\"} 20\n",
        "topology_consumer_group_verdict{group_id=\"shop-billing\",verdict=\"stopped\"} 1\n",
        "topology_partitions_leaderless 0\n",
        "topology_registry_up 1\n",
        "topology_broker_up{broker_id=\"1\"} 1\n",
    ] {
        assert!(metrics.contains(told), "{told}: {metrics}");
    }
    assert!(metrics.ends_with("\n# EOF\n"), "{metrics}");
    project.run(&["export", "grafana", "monitoring"]).expect_code(0);
    let of_services =
        std::fs::read_to_string(binary::repository().join("docs/reference/monitoring.md")).expect("it is a text");
    for file in ["monitoring/dashboard.json", "monitoring/alerts.yaml"] {
        let text = std::fs::read_to_string(project.path().join(file)).expect("it was written");
        let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        for name in words.filter(|word| word.starts_with("kminion_") || word.starts_with("topology_")) {
            let name = name.trim_end_matches("_bucket");
            let is_told = metrics.contains(&format!("# TYPE {} ", name.trim_end_matches("_total")));
            assert!(is_told || of_services.contains(&format!("`{name}`")), "{file}: {name}");
        }
    }
}

#[test]
fn the_console_shows_topics_beside_the_manifest_and_records_as_texts() {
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

    new_records_come_by_themselves(&project, &console);
    console.says("/topics?search=orders", " B</td>");
    let page = console.get("/topics?search=note", None).1;
    assert!([">1 topic<", ">archive</a></td>", ">web</a></td>"].iter().all(|text| page.contains(text)), "{page}");
    for (path, told) in [
        ("/topics/nots", "the cluster has no topic `nots`; did you mean `notes`?"),
        ("/topics/notes?from=soon", "`soon` is not a valid start position"),
        ("/topics/notes?filter=value..a", "a field name is missing"),
    ] {
        let page = console.get(path, None).1;
        assert!(page.contains(told), "{page}");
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
    for (status, why) in [console.get("/actions/move", None), console.post("/actions/restart", &console.address, &[])] {
        assert!(status == 403 && why.contains("--allow-writes"), "{status} {why}");
    }
    assert_eq!(console.get("/", Some("example.com")).0, 403);
    console.process.signal(Signal::INT);
    assert_eq!(console.process.wait().code(), Some(0));
}

/// A page that shows itself anew has what was written since, the newest first.
fn new_records_come_by_themselves(project: &TestProject, console: &Console) {
    let live = || console.get("/topics/notes?live=yes", None).1;
    let page = live();
    assert!(page.contains("data-live") && page.contains("1 so far") && !page.contains("a later one"), "{page}");
    project.run(&["topic", "produce", "notes", "--key", "later", "a later one"]).expect_code(0);
    poll::until("the new record is there", 10, || {
        let page = live();
        let is_first = page.contains("a later one") && page.find("a later one") < page.find("&lt;script&gt;");
        if is_first { Ok(()) } else { Err(page) }
    });
}

#[test]
fn the_console_lets_others_in_with_a_token_only() {
    let project = TestProject::start();
    let refused = project.run(&["console", "--listen", "0.0.0.0"]).expect_code(2);
    assert!(refused.stderr.contains("TOPOLOGY_CONSOLE_TOKEN"), "{}", refused.transcript());
    let console = Console::start(&project, &[("TOPOLOGY_CONSOLE_TOKEN", "a token of the tests")]);
    let (status, page) = console.get("/", None);
    assert!(status == 401 && !page.contains("orders"), "{page}");
    let asked =
        ureq::get(format!("{}/api/system", console.address)).header("Authorization", "Bearer a token of the tests");
    assert_eq!(asked.call().map(|answer| answer.status().as_u16()).ok(), Some(200));
    encrypts_with_a_certificate(&project);
}

fn encrypts_with_a_certificate(project: &TestProject) {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate can be made");
    for (file, text) in [("console.pem", made.cert.pem()), ("console.key", made.signing_key.serialize_pem())] {
        std::fs::write(project.path().join(file), text).expect("the folder is writable");
    }
    let console = Console::start_with(project, &["--tls-cert", "console.pem", "--tls-key", "console.key"], &[]);
    let roots = RootCerts::new_with_certs(&[Certificate::from_der(made.cert.der()).to_owned()]);
    let tls = TlsConfig::builder().root_certs(roots).build();
    let trusting: ureq::Agent = ureq::Agent::config_builder().tls_config(tls).build().into();
    assert!(console.address.starts_with("https://"), "{}", console.address);
    assert_eq!(trusting.get(&console.address).call().expect("it is trusted").status(), 200);
    assert!(ureq::get(console.address.replace("https:", "http:")).call().is_err());
}
