//! Tests the console behind a reverse proxy, with the requests that a proxy sends, and signing in.

use std::collections::{BTreeSet, VecDeque};

use topology_tests::binary::assert_contains;
use ureq::http::Response;

use super::Console;
use crate::project::TestProject;

const PREFIX: &str = "/ops/kafka";
const HOST: &str = "proxy.example";
const ORIGIN: &str = "https://proxy.example";
const TOKEN: &str = "a token of the tests";

/// Sends a GET, or a POST if there is a form, and follows no redirect.
fn send(console: &Console, path: &str, headers: &[(&str, &str)], form: &[(&str, &str)]) -> Response<String> {
    let agent: ureq::Agent = ureq::Agent::config_builder().http_status_as_error(false).max_redirects(0).build().into();
    let url = format!("{}{path}", console.address);
    let response = if form.is_empty() {
        headers.iter().fold(agent.get(url), |request, (name, value)| request.header(*name, *value)).call()
    } else {
        let request = headers.iter().fold(agent.post(url), |request, (name, value)| request.header(*name, *value));
        request.send_form(form.iter().copied())
    };
    response.expect("the console responds").map(|mut body| body.read_to_string().expect("valid UTF-8"))
}

/// The name and the value of every attribute that starts with a slash.
fn paths(page: &str) -> Vec<(&str, String)> {
    let attribute = |(at, _): (usize, &str)| {
        let (name, value) = (page[..at].rsplit(' ').next()?, page[at + 2..].split('"').next()?);
        (name != "aria-keyshortcuts").then_some((name, value.replace("&amp;", "&")))
    };
    page.match_indices("=\"/").filter_map(attribute).collect()
}

fn field<'a>(page: &'a str, name: &str) -> &'a str {
    let value = page.split(&format!("name=\"{name}\" value=\"")).nth(1).and_then(|rest| rest.split('"').next());
    value.unwrap_or_else(|| panic!("no field {name}: {page}"))
}

#[test]
fn every_page_stays_under_the_prefix() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "notes", "--key", "k", "<a href=\"/topics\">"]).expect_code(0);
    project.run(&["topic", "produce", "orders", "--sample", "2"]).expect_code(0);
    project.run(&["offsets", "reset", "billing", "--to", "earliest"]).expect_code(0);
    let console = Console::start_with(&project, &["--allow-writes"], &[("TOPOLOGY_CONSOLE_EXTERNAL_URL", PREFIX)]);
    console.wait_for_text("/groups", "shop-billing");

    // One URL of each path and set of parameter names is visited, alternately with the prefix and without.
    let (mut queue, mut seen) = (VecDeque::from([format!("{PREFIX}/")]), BTreeSet::new());
    while let Some(link) = queue.pop_front() {
        let (path, query) = link.split_once('?').unwrap_or((&link, ""));
        let is_view = |pair: &&str| pair.starts_with("tab=") || pair.starts_with("view=");
        let names = query.split('&').filter(|pair| !pair.contains("sort=") && !pair.starts_with("range="));
        let names: String = names.filter_map(|pair| Some(pair).filter(is_view).or(pair.split('=').next())).collect();
        if !seen.insert(format!("{path}?{names}")) {
            continue;
        }
        assert!(seen.len() < 1000, "the links never end: {link}");
        let response = send(&console, if seen.len() % 2 == 0 { &link } else { &link[PREFIX.len()..] }, &[], &[]);
        assert!(response.status() != 404 && !response.status().is_server_error(), "{link}: {response:?}");
        if !response.body().starts_with("<!DOCTYPE") {
            assert!(!response.body().contains("fetch(\"/") && !response.body().contains("fetch(`/"), "{link}");
            continue;
        }
        for (attribute, target) in paths(response.body()).into_iter().filter(|(name, _)| *name != "value") {
            assert!(target.starts_with(&format!("{PREFIX}/")), "{link}: {attribute}={target}");
            queue.extend(["href", "src"].contains(&attribute).then_some(target));
        }
    }
    for page in ["console.js?v", "graph?", "groups/shop-billing?", "schemas/orders-value?", "topics/orders/config?"] {
        assert!(seen.contains(&format!("{PREFIX}/{page}")), "{page}: {seen:#?}");
    }
    console.wait_for_text(&format!("{PREFIX}/topics/notes"), "/topics");
    let record = console.wait_for_text(&format!("{PREFIX}/topics/notes"), "&lt;a href=");
    assert!(!record.contains(&format!("&quot;{PREFIX}")), "record data is unchanged: {record}");
    assert_eq!(console.get(PREFIX, None).0, 200);
}

#[test]
fn only_the_host_and_the_origin_of_the_external_url_are_accepted() {
    let project = TestProject::start();
    let refused = project.run(&["console", "--external-url", "/topics"]).expect_code(2);
    assert_contains(&refused.stderr, &["`--external-url`", "`/topics`"]);
    let url = format!("{ORIGIN}{PREFIX}/");
    let console = Console::start_with(&project, &["--allow-writes", "--external-url", &url], &[]);
    for (host, status) in
        [(HOST, 200), ("localhost", 200), ("other.example", 403), ("proxy.example.other.example", 403)]
    {
        assert_eq!(send(&console, "/", &[("Host", host), ("X-Forwarded-Host", HOST)], &[]).status(), status, "{host}");
    }
    let preview = console.get("/actions/move?name=billing&to=earliest", None).1;
    let form = [("name", "billing"), ("to", "earliest"), ("token", field(&preview, "token"))];
    // A proxy passes the browser's `Host` on, or replaces it.
    for host in [HOST, "127.0.0.1:8090"] {
        for origin in [ORIGIN, "http://proxy.example", "https://proxy.example:8443", "https://other.example", "null"] {
            let response = send(&console, "/actions/move", &[("Host", host), ("Origin", origin)], &form);
            assert_eq!(response.status() == 403, origin != ORIGIN, "{host} {origin}: {response:?}");
        }
    }
}

#[test]
fn signing_in_leads_to_the_requested_page_and_never_elsewhere() {
    let project = TestProject::start();
    let console = Console::start_with(&project, &["--external-url", PREFIX], &[("TOPOLOGY_CONSOLE_TOKEN", TOKEN)]);
    let link = format!("{PREFIX}/topics/orders?key=o%201");
    let page = send(&console, &link, &[], &[]).into_body();
    assert_contains(&page, &[&format!("action=\"{PREFIX}/login\"")]);
    let sign_in =
        |token, next: &str| send(&console, "/login", &[("Origin", ORIGIN)], &[("token", token), ("next", next)]);

    let wrong = sign_in("guessed", field(&page, "next"));
    assert!(
        wrong.status() == 401 && wrong.body().contains("The token is wrong") && !page.contains("wrong"),
        "{wrong:?}"
    );
    let right = sign_in(TOKEN, field(wrong.body(), "next"));
    assert_eq!(right.headers()["location"], link);
    let cookie = right.headers()["set-cookie"].to_str().expect("ASCII");
    assert_contains(cookie, &[&format!("; Path={PREFIX};"), "; Secure"]);
    assert_eq!(send(&console, &link, &[("Cookie", cookie.split(';').next().unwrap_or_default())], &[]).status(), 200);
    for next in ["https://other.example", "//other.example", "/\\other.example", "/\t/other.example", "/%2E./x", ""] {
        assert_eq!(sign_in(TOKEN, next).headers()["location"], format!("{PREFIX}/"), "{next}");
    }
}
