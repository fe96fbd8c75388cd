//! Tests in Chromium that a page keeps working while it is refreshed, and says when it is not.

use serde_json::json;
use topology_tests::browser::Browser;

use super::Console;
use crate::project::TestProject;

fn wait_for_state(browser: &mut Browser, pattern: &str) {
    browser.wait_until(&format!("/{pattern}/.test(document.getElementById('state').textContent)"));
}

#[test]
fn a_page_under_a_prefix_refreshes_or_shows_its_age_in_chromium() {
    let project = TestProject::start();
    let mut console = Console::start_with(&project, &["--external-url", "/kafka"], &[]);
    let mut browser = Browser::start();
    browser.open(&format!("{}/kafka/", console.address));

    browser.evaluate("document.querySelector('a[href$=\"range=1h\"]').click()");
    browser.wait_until("document.querySelector('#search [name=range]') !== null");
    browser.evaluate("document.querySelector('#search [name=q]').focus()");
    browser.call("Input.insertText", &json!({ "text": "billi" }));
    browser.wait_until("document.querySelector('#suggestions a[href=\"/kafka/services/billing?range=1h\"]') !== null");

    browser.evaluate("getSelection().selectAllChildren(document.querySelector('h1'))");
    wait_for_state(&mut browser, r"text is selected.* \d+ s old");
    browser.evaluate("getSelection().empty()");
    wait_for_state(&mut browser, "^$");
    let is_outside =
        |url: &&String| url.starts_with("http") && !url.starts_with(&format!("{}/kafka/", console.address));
    assert_eq!(browser.requests.iter().find(is_outside), None);

    console.process.kill();
    wait_for_state(&mut browser, r"not responding.* \d+ s old");
}
