//! Opens every page of a healthy system with long names in Chromium, on a phone, a laptop and a large screen.
//!
//! `layout/flaws.js` measures the pages: nothing may overflow, overprint or be red.

mod shop;

use std::collections::BTreeSet;

use serde_json::{Value, json};
use topology_tests::browser::Browser;

use self::shop::HealthyShop;

const WIDTHS: [u32; 3] = [390, 1280, 1920];
const THEMES: [&str; 2] = ["light", "dark"];

/// A script that lists the pages in the sidebar and in the tabs of a page.
const LINKS: &str = "[...document.querySelectorAll('#sidebar a, .tabs a')].map((link) => link.pathname + link.search)";

/// A script that adds one flaw of each kind to a page.
const ADD_FLAWS: &str = "const main = document.querySelector('main');
  main.innerHTML = `<table><tr><td>wide</td></tr></table><p>error</p><svg><text y='20'>one</text><text x='5' y='22'>two</text></svg>`;
  Object.assign(main.querySelector('td').style, { minWidth: '3000px', color: 'var(--bad)' });";

#[test]
fn every_page_of_a_healthy_system_fits_and_has_no_red_in_chromium() {
    let shop = HealthyShop::start();
    let mut browser = Browser::start();
    browser.call("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": include_str!("layout/flaws.js") }));
    shop.wait_for_figures();

    let mut pending = entry_pages();
    let (mut known, mut flaws): (BTreeSet<String>, _) = (pending.iter().cloned().collect(), BTreeSet::new());
    while let Some(page) = pending.pop() {
        browser.open(&format!("{}{page}", shop.console.address));
        pending.extend(strings(&browser.evaluate(LINKS)).filter(|link| known.insert(link.clone())));
        let found = [flaws_of(&mut browser), std::mem::take(&mut browser.errors)].concat();
        flaws.extend(found.iter().map(|flaw| format!("{page:.60}: {flaw}")));
    }
    assert!(flaws.is_empty(), "{}", Vec::from_iter(flaws).join("\n"));
    assert!(known.contains("/brokers") && known.contains("/topics/orders/partitions"), "{known:?}");
    assert_the_script_finds_flaws(&mut browser, &shop.console.address);
}

/// The pages that neither the sidebar nor a tab leads to.
fn entry_pages() -> Vec<String> {
    let (topic, service, group) = (shop::long_topic(), shop::long_service(), shop::long_group());
    let fixed = [
        "/",
        "/search?q=e",
        "/brokers/1",
        "/topics/orders",
        "/topics/orders/produce",
        "/groups/shop-report",
        "/services/report",
        "/schemas/orders-value",
        "/actions/move?name=billing&to=earliest",
    ];
    let long = [
        format!("/topics/{topic}"),
        format!("/follow?topic={topic}&key={}", shop::long_key()),
        format!("/groups/{group}"),
        format!("/services/{service}"),
    ];
    fixed.map(str::to_owned).into_iter().chain(long).collect()
}

/// Measures the open page at each width. A theme changes only colours, so the themes alternate.
fn flaws_of(browser: &mut Browser) -> Vec<String> {
    let mut flaws = Vec::new();
    for (width, theme) in WIDTHS.into_iter().zip(THEMES.into_iter().cycle()) {
        let screen = json!({ "width": width, "height": 900, "deviceScaleFactor": 1, "mobile": false });
        browser.call("Emulation.setDeviceMetricsOverride", &screen);
        let media = json!({ "features": [{ "name": "prefers-color-scheme", "value": theme }] });
        browser.call("Emulation.setEmulatedMedia", &media);
        let found = browser.evaluate("Promise.all([layoutFlaws(), redElements()]).then((lists) => lists.flat())");
        flaws.extend(strings(&found).map(|flaw| format!("{width} pixels, {theme}: {flaw}")));
    }
    flaws
}

/// Guards against a script that passes because it no longer sees anything.
fn assert_the_script_finds_flaws(browser: &mut Browser, console: &str) {
    browser.open(console);
    browser.wait_until("chartLabelCount() > 0");
    browser.open(&format!("{console}/cost"));
    browser.evaluate(ADD_FLAWS);
    let flaws = flaws_of(browser).join("\n");
    for expected in ["the page is", "out of view", "\"two\" overprints \"one\"", "light: red: <td", "dark: red: <td"] {
        assert!(flaws.contains(expected), "{expected}: {flaws}");
    }
}

fn strings(list: &Value) -> impl Iterator<Item = String> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned)
}
