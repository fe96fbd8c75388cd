//! The console as people see it: in a browser, in light and dark, on a phone, and without its script.

use serde_json::json;
use topology_tests::browser::{Browser, package};
use topology_tests::poll;

use crate::story::Story;

/// A page of each kind.
const PAGES: [&str; 14] = [
    "/",
    "/graph",
    "/topics",
    "/topics?search=order",
    "/topics/orders",
    "/groups",
    "/groups/shop-billing",
    "/services",
    "/services/billing",
    "/services/report?stage=counts",
    "/dead-letters",
    "/schemas",
    "/schemas/orders-value",
    "/brokers",
];

/// What is wrong with a page for people who do not see, or do not use a mouse.
const VIOLATIONS: &str = "axe.run({ resultTypes: ['violations'] }).then(({ violations }) =>
  violations.flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => [id, ...target, failureSummary].join(': '))))";

/// Counts what is drawn anew in a picture, and what of it changes.
const OBSERVE: &str = "globalThis.seen = { drawn: 0, changed: 0 };
  new MutationObserver((records) => records.forEach(({ type }) => seen[type === 'childList' ? 'drawn' : 'changed']++))
    .observe(document.querySelector('.picture'), { subtree: true, childList: true, characterData: true, attributes: true });";

pub(crate) fn the_console_works_in_a_browser(story: &mut Story) {
    let (console, mut browser) = (&address(story), Browser::start());
    every_page_is_sound(&mut browser, console, |browser| [violations(browser, "dark"), on_a_phone(browser)].concat());
    figures_change_without_a_new_picture(&mut browser, console);
    works_without_its_script(&mut browser, console);
    restarts_what_somebody_confirms(&mut browser, console);
    says_which_broker_is_gone(story, &mut browser, console);
}

/// The pages over another cluster, whose overview says this of its controller. Colours and widths do not depend on the cluster.
pub(crate) fn the_console_shows_it(story: &mut Story, controller: &str) {
    let console = address(story);
    poll::until("the overview names the controller", 30, || {
        let page = ureq::get(&console).call().and_then(|mut page| page.body_mut().read_to_string());
        let page = page.map_err(|error| error.to_string())?;
        if page.contains(&format!("<dt>Controller</dt><dd>{controller} ")) { Ok(()) } else { Err(page) }
    });
    if Browser::is_there() {
        every_page_is_sound(&mut Browser::start(), &console, |_| Vec::new());
    }
}

fn address(story: &mut Story) -> String {
    let status =
        story.status_until("the console has verdicts", 60, |status| status["groups"][0]["verdict"].is_string());
    status["endpoints"]["console"].as_str().expect("it is a text").to_owned()
}

/// No page breaks a rule, complains, or asks for anything elsewhere; and `more` finds nothing wrong with any.
fn every_page_is_sound(browser: &mut Browser, console: &str, more: fn(&mut Browser) -> Vec<String>) {
    let (rules, mut wrong) = (package("axe-core/axe.min.js"), Vec::new());
    for page in PAGES {
        browser.open(&format!("{console}{page}"));
        browser.evaluate(&rules);
        let found = [violations(browser, "light"), more(browser)].concat();
        wrong.extend(found.iter().map(|found| format!("{page}: {found}")));
    }
    wrong.append(&mut browser.complaints);
    wrong.extend(browser.requests.iter().filter(|address| !is_own(console, address)).cloned());
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn violations(browser: &mut Browser, scheme: &str) -> Vec<String> {
    let features = json!({ "features": [{ "name": "prefers-color-scheme", "value": scheme }] });
    browser.ask("Emulation.setEmulatedMedia", &features);
    browser.evaluate(VIOLATIONS).as_array().into_iter().flatten().map(|found| format!("{scheme}: {found}")).collect()
}

fn on_a_phone(browser: &mut Browser) -> Vec<String> {
    let phone = json!({ "width": 360, "height": 740, "deviceScaleFactor": 1, "mobile": true });
    browser.ask("Emulation.setDeviceMetricsOverride", &phone);
    let width = browser.evaluate("document.documentElement.scrollWidth");
    browser.ask("Emulation.clearDeviceMetricsOverride", &json!({}));
    (width != 360).then(|| format!("{width} wide on a phone with 360")).into_iter().collect()
}

fn is_own(console: &str, address: &str) -> bool {
    address.starts_with(console) || address.starts_with("data:")
}

fn figures_change_without_a_new_picture(browser: &mut Browser, console: &str) {
    browser.open(&format!("{console}/graph"));
    browser.evaluate(OBSERVE);
    poll::until("a figure changes, and nothing is drawn for it", 60, || {
        let seen = browser.evaluate("seen");
        if seen["drawn"] != 0 {
            // An arrow gets its figures when they are known, and those are drawn once.
            browser.evaluate("seen.drawn = seen.changed = 0");
        }
        if seen["drawn"] == 0 && seen["changed"] != 0 { Ok(()) } else { Err(seen.to_string()) }
    });
}

fn works_without_its_script(browser: &mut Browser, console: &str) {
    browser.ask("Emulation.setScriptExecutionDisabled", &json!({ "value": true }));
    browser.open(&format!("{console}/graph"));
    browser.wait_until("document.querySelectorAll('.picture [data-node]').length > 5");
    browser.evaluate("document.querySelector('nav a[href=\"/topics\"]').click()");
    browser.wait_until("document.querySelector('h1').innerText === 'Topics'");
    browser.evaluate("document.querySelector('[name=search]').value = 'payments'");
    browser.evaluate("document.querySelector('form button').click()");
    browser.wait_until("document.querySelector('main').innerText.includes('1 topic')");
}

/// Still without the script: a form is all that it takes.
fn restarts_what_somebody_confirms(browser: &mut Browser, console: &str) {
    browser.open(&format!("{console}/services"));
    browser.evaluate("document.querySelector('[aria-label=\"Restart report\"]').click()");
    browser.wait_until("document.querySelector('main').innerText.includes('would restart report')");
    browser.evaluate("document.querySelector('form button').click()");
    browser.wait_until("document.querySelector('main').innerText.includes('Restarted report')");
}

/// The cluster itself counts the broker for some seconds more.
fn says_which_broker_is_gone(story: &mut Story, browser: &mut Browser, console: &str) {
    browser.ask("Emulation.setScriptExecutionDisabled", &json!({ "value": false }));
    browser.open(console);
    story.run(&["cluster", "fault", "stop", "3"]).expect_code(0);
    browser.wait_until("document.querySelector('.reasons')?.innerText.includes('broker 3 at 127.0.0.1:')");
    story.run(&["cluster", "fault", "start", "3"]).expect_code(0);
    browser.wait_until("!document.querySelector('.reasons')?.innerText.includes('broker 3')");
}
