//! The console in a browser: in light and dark mode, on a phone, without JavaScript, and while the system is degraded.

mod degraded;

use serde_json::json;
use topology_tests::browser::{Browser, package};
use topology_tests::console::Console;
use topology_tests::poll;

pub(crate) use self::degraded::the_console_diagnoses_a_degraded_system;
use crate::audit::assert_no_order_is_lost;
use crate::scenario::Scenario;

/// The pages that every system has.
const COMMON_PAGES: [&str; 12] = [
    "/",
    "/graph",
    "/services",
    "/processors",
    "/dead-letters",
    "/topics",
    "/groups",
    "/schemas",
    "/brokers",
    "/acls",
    "/drift",
    "/cost",
];

/// One page of each remaining kind, with the names of the shop.
const SHOP_PAGES: [&str; 17] = [
    "/search?q=order",
    "/topics?search=order",
    "/topics/orders",
    "/topics/orders/overview",
    "/topics/orders/partitions",
    "/topics/orders/config",
    "/follow?key=order-1&topic=orders",
    "/groups/shop-billing",
    "/services/billing",
    "/services/billing?tab=instances",
    "/services/billing?tab=logs",
    "/services/billing?tab=metrics",
    "/services/report",
    "/services/report?stage=counts",
    "/schemas/orders-value",
    "/schemas/orders-value?tab=diff",
    "/acls?topic=payments",
];

/// The pages that only a console with `--allow-writes` has.
const ACTION_PAGES: [&str; 2] = ["/topics/orders/produce", "/actions/move?name=billing&to=earliest"];

/// A script that lists the accessibility violations of a page.
const VIOLATIONS: &str = "axe.run({ resultTypes: ['violations'] }).then(({ violations }) =>
  violations.flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => [id, ...target, failureSummary].join(': '))))";

/// A script that counts the mutations of a diagram: `drawn` for replaced elements, and `changed` for updates in place.
/// A lag label that appears or disappears changes only text.
const OBSERVE: &str = "globalThis.seen = { drawn: 0, changed: 0 };
  const draws = ({ addedNodes, removedNodes }) => [...addedNodes, ...removedNodes].some((node) => node instanceof Element);
  new MutationObserver((records) => records.forEach((record) => seen[draws(record) ? 'drawn' : 'changed']++))
    .observe(document.querySelector('.picture'), { subtree: true, childList: true, characterData: true, attributes: true });";

pub(crate) fn the_console_works_in_a_browser(scenario: &mut Scenario) {
    // The pages need payments to show.
    assert_no_order_is_lost(scenario);
    let (console, mut browser) = (&address(scenario), Browser::start());
    let pages = [&COMMON_PAGES[..], &SHOP_PAGES, &ACTION_PAGES].concat();
    assert_pages_pass(&mut browser, console, &pages, |browser| {
        [violations(browser, "dark"), phone_overflow(browser)].concat()
    });
    the_search_opens_with_a_slash(&mut browser, console);
    the_graph_fits_and_zooms(&mut browser, console);
    an_order_and_the_acls_of_a_topic_are_three_clicks_away(&mut browser, console);
    metrics_update_without_redrawing_the_graph(&mut browser, console);
    a_tail_survives_a_pause_and_reports_an_interruption(&mut browser, console);
    works_without_javascript(&mut browser, console);
    restarts_a_service_after_confirmation(&mut browser, console);
}

/// Checks the pages on another kind of cluster, whose overview describes the controller as `controller`. Dark mode and
/// phone widths are skipped, because they do not depend on the cluster.
pub(crate) fn the_console_shows_the_cluster(scenario: &mut Scenario, controller: &str) {
    let console = address(scenario);
    poll::until("the overview names the controller", 90, || {
        let page = ureq::get(&console).call().and_then(|mut page| page.body_mut().read_to_string());
        let page = page.map_err(|error| error.to_string())?;
        if page.contains(&format!("<dt>Controller</dt><dd>{controller} ")) { Ok(()) } else { Err(page) }
    });
    let pages = [&COMMON_PAGES[..], &["/topics/orders", "/topics/orders/config", "/groups/shop-billing"]].concat();
    assert_pages_pass(&mut Browser::start(), &console, &pages, |_| Vec::new());
}

/// Checks the pages of the bank, in which `eve` has had the balances 0, 500, 380 and 500.
pub(crate) fn the_console_shows_the_bank(bank: &mut Scenario) {
    let (console, mut browser) = (Console::start(&bank.shop(), &[], &[]), Browser::start());
    let entity = "/services/account?tab=events&id=eve";
    let pages = [&COMMON_PAGES[..], &["/topics/account-events", "/services/account", entity]].concat();
    assert_pages_pass(&mut browser, &console.address, &pages, |_| Vec::new());
    let balances = browser.evaluate(
        "[...document.querySelectorAll('.entity-state')].map((state) => Number(state.innerText.match(/balance\\D*(\\d+)/)[1]))",
    );
    assert_eq!(balances, json!([500, 380, 500, 0]));
    browser.open(&format!("{}/groups/bank-wages.outbox", console.address));
    wait_for_text(&mut browser, "Empty");
    assert_eq!(browser.evaluate("document.querySelector('.heading .badge').innerText"), "Unknown");
}

/// Waits for an element that matches `selector`, and clicks it.
#[track_caller]
fn click(browser: &mut Browser, selector: &str) {
    let element = format!("document.querySelector({})", json!(selector));
    browser.wait_until(&format!("{element} !== null"));
    browser
        .evaluate(&format!("{element}.dispatchEvent(new MouseEvent('click', {{ bubbles: true, cancelable: true }}))"));
}

#[track_caller]
fn wait_for_text(browser: &mut Browser, text: &str) {
    browser.wait_until(&format!("document.querySelector('main').innerText.includes({})", json!(text)));
}

fn address(scenario: &mut Scenario) -> String {
    let status = scenario.status_until("the console has computed the consumer status", 60, |status| {
        status["groups"][0]["verdict"].is_string()
    });
    status["endpoints"]["console"].as_str().expect("the field is a string").to_owned()
}

/// Asserts that no page violates an accessibility rule, logs an error, loads from elsewhere or fails `extra`.
fn assert_pages_pass(browser: &mut Browser, console: &str, pages: &[&str], extra: fn(&mut Browser) -> Vec<String>) {
    let (rules, mut problems) = (package("axe-core/axe.min.js"), Vec::new());
    for page in pages {
        browser.open(&format!("{console}{page}"));
        browser.evaluate(&rules);
        let found = [violations(browser, "light"), extra(browser)].concat();
        problems.extend(found.iter().map(|found| format!("{page}: {found}")));
    }
    problems.append(&mut browser.errors);
    problems.extend(browser.requests.iter().filter(|address| !is_same_origin(console, address)).cloned());
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

fn violations(browser: &mut Browser, scheme: &str) -> Vec<String> {
    let features = json!({ "features": [{ "name": "prefers-color-scheme", "value": scheme }] });
    browser.call("Emulation.setEmulatedMedia", &features);
    browser.evaluate(VIOLATIONS).as_array().into_iter().flatten().map(|found| format!("{scheme}: {found}")).collect()
}

fn phone_overflow(browser: &mut Browser) -> Vec<String> {
    let phone = json!({ "width": 360, "height": 740, "deviceScaleFactor": 1, "mobile": true });
    browser.call("Emulation.setDeviceMetricsOverride", &phone);
    let width = browser.evaluate("document.documentElement.scrollWidth");
    browser.call("Emulation.clearDeviceMetricsOverride", &json!({}));
    (width != 360).then(|| format!("{width} wide on a phone with 360")).into_iter().collect()
}

fn is_same_origin(console: &str, address: &str) -> bool {
    address.starts_with(console) || address.starts_with("data:")
}

fn the_search_opens_with_a_slash(browser: &mut Browser, console: &str) {
    browser.open(console);
    browser.call("Input.dispatchKeyEvent", &json!({ "type": "keyDown", "key": "/", "text": "/" }));
    browser.call("Input.insertText", &json!({ "text": "billi" }));
    click(browser, "#suggestions a[href='/services/billing']");
    browser.wait_until(
        "document.querySelector('h1').innerText === 'billing' && !!document.querySelector('time-chart')?.shadowRoot?.querySelector('canvas')",
    );
}

fn the_graph_fits_and_zooms(browser: &mut Browser, console: &str) {
    let overflows = "(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth)(document.querySelector('.picture'))";
    let laptop = json!({ "width": 1280, "height": 800, "deviceScaleFactor": 1, "mobile": false });
    browser.call("Emulation.setDeviceMetricsOverride", &laptop);
    browser.open(&format!("{console}/graph"));
    assert_eq!(browser.evaluate(overflows), false);
    click(browser, "[data-zoom='+']");
    click(browser, "[data-zoom='+']");
    browser.wait_until(overflows);
    click(browser, "[data-zoom='0']");
    browser.wait_until(&format!("!{overflows}"));
}

fn an_order_and_the_acls_of_a_topic_are_three_clicks_away(browser: &mut Browser, console: &str) {
    let records = ureq::get(format!("{console}/api/topics/payments/records?from=earliest")).call();
    let records: serde_json::Value =
        records.and_then(|mut page| page.body_mut().read_json()).expect("the response is JSON");
    let order = records["records"][0]["key"].as_str().expect("an order was paid");
    browser.open(console);
    click(browser, "#search input");
    browser.evaluate("document.querySelector('#search input').focus()");
    browser.call("Input.insertText", &json!({ "text": order }));
    click(browser, "#suggestions a[href^='/follow']");
    browser.wait_until(
        "['orders', 'payments'].every((topic) => [...document.querySelectorAll('.record summary')].some((line) => line.innerText.includes(topic)))",
    );

    browser.open(console);
    click(browser, ".picture a[href^='/topics/payments']");
    click(browser, ".tabs a[href^='/acls']");
    browser.wait_until("location.search === '?topic=payments'");
    wait_for_text(browser, "billing");
}

fn metrics_update_without_redrawing_the_graph(browser: &mut Browser, console: &str) {
    browser.open(&format!("{console}/graph"));
    browser.evaluate(OBSERVE);
    poll::until("a metric changes without a redraw", 60, || {
        let seen = browser.evaluate("seen");
        if seen["drawn"] != 0 {
            // The labels of an edge are drawn once, when its metrics first become known. Count again from here.
            browser.evaluate("seen.drawn = seen.changed = 0");
        }
        if seen["drawn"] == 0 && seen["changed"] != 0 { Ok(()) } else { Err(seen.to_string()) }
    });
}

/// The console stops a tail after 15 s without a request.
fn a_tail_survives_a_pause_and_reports_an_interruption(browser: &mut Browser, console: &str) {
    browser.open(&format!("{console}/topics/orders?live=yes"));
    browser.evaluate("document.addEventListener('refreshed', () => (globalThis.refreshed = true))");
    for is_offline in [false, true] {
        click(browser, "#tail-pause");
        browser.evaluate("globalThis.paused = Date.now(); globalThis.online ??= fetch");
        if is_offline {
            browser.evaluate("void (globalThis.fetch = () => Promise.reject())");
        }
        browser.wait_until("Date.now() > paused + 17000");
        browser.evaluate("globalThis.fetch = online; globalThis.refreshed = false");
        click(browser, "#tail-pause");
        browser.wait_until("refreshed");
        assert_eq!(browser.evaluate("document.getElementById('tail-restarted').hidden"), !is_offline);
    }
}

fn works_without_javascript(browser: &mut Browser, console: &str) {
    browser.call("Emulation.setScriptExecutionDisabled", &json!({ "value": true }));
    browser.open(&format!("{console}/graph"));
    browser.wait_until("document.querySelectorAll('.picture [data-node]').length > 5");
    browser.evaluate("document.querySelector('nav a[href=\"/topics\"]').click()");
    browser.wait_until("document.querySelector('h1').innerText === 'Topics'");
    browser.evaluate("document.querySelector('[name=search]').value = 'payments'");
    browser.evaluate("document.querySelector('main form button').click()");
    browser.wait_until("document.querySelectorAll('main tbody tr').length === 1");
}

/// JavaScript is still disabled: the action needs only an HTML form.
fn restarts_a_service_after_confirmation(browser: &mut Browser, console: &str) {
    browser.open(&format!("{console}/services"));
    browser.evaluate("document.querySelector('[aria-label=\"Restart report\"]').click()");
    wait_for_text(browser, "would restart report");
    browser.evaluate("document.querySelector('main form button').click()");
    wait_for_text(browser, "Restarted report");
}
