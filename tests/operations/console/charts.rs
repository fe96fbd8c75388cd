//! Tests charts and their markers, sorted tables, the global search, and the configuration of undeclared topics.

use serde_json::Value;
use topology_tests::poll;

use super::Console;
use crate::project::TestProject;

/// The data of the first chart of a page; null if it has none.
fn chart(console: &Console, path: &str) -> Value {
    let page = console.get(path, None).1;
    let attribute = page.split("data-chart=\"").nth(1).and_then(|rest| rest.split('"').next());
    serde_json::from_str(&attribute.unwrap_or("null").replace("&quot;", "\"")).expect("valid JSON")
}

/// Integrates a series of rates. Each point covers the time since the previous point.
fn area(series: &Value) -> f64 {
    let point = |point: &str| point.split_once(':').and_then(|(at, rate)| at.parse().ok().zip(rate.parse().ok()));
    let points: Vec<(f64, f64)> = series[1].as_str().unwrap_or_default().split(' ').filter_map(point).collect();
    points.windows(2).map(|pair| (pair[1].0 - pair[0].0) * pair[1].1).sum()
}

#[test]
fn charts_show_what_was_produced_and_mark_an_apply() {
    let project = TestProject::start();
    let console = Console::start(&project, &[]);
    let latest = |series: &Value| series[1].as_str().and_then(|points| points.rsplit(':').next()).map(str::to_owned);
    let is_idle = || {
        let chart = chart(&console, "/topics/orders/overview");
        if latest(&chart["series"][0]).is_some_and(|rate| rate == "0") { Ok(chart) } else { Err(chart.to_string()) }
    };
    poll::until("the topic has a first sample", 90, || {
        let page = console.get("/topics/orders/overview", None).1;
        if page.contains("<dd>0/s") { Ok(()) } else { Err(page) }
    });
    project.run(&["topic", "produce", "orders", "--sample", "1"]).expect_code(0);
    poll::until("the chart starts", 90, is_idle);
    project.run(&["topic", "produce", "orders", "--sample", "600"]).expect_code(0);
    project.redeclare(&[("partitions: 2", "partitions: 2, retention: 3d")]);
    let chart = poll::until("the burst is over, and the apply is marked", 60, || {
        let chart = is_idle()?;
        let applies = chart["markers"].as_array().into_iter().flatten().filter(|marker| marker[1] == "apply");
        if area(&chart["series"][0]) > 0.0 && applies.count() == 2 { Ok(chart) } else { Err(chart.to_string()) }
    });
    // Points are in whole seconds, and about five seconds apart.
    assert!((400.0..900.0).contains(&area(&chart["series"][0])), "{chart}");

    let page = console.get("/topics?sort=-records-in", None).1;
    let first = page.split("<tbody>").nth(1).and_then(|rows| rows.split("</tr>").next()).unwrap_or_default();
    assert!(first.contains(">orders<"), "{first}");
    console.wait_for_text("/topics?search=orders", "<td>3 d</td>");
    let found = console.get("/search?q=ORDER", None).1;
    assert!(
        ["/topics/orders", "/schemas/orders-value", "/follow?key=ORDER"].iter().all(|link| found.contains(link)),
        "{found}"
    );
}

#[test]
fn a_topic_outside_the_manifest_shows_its_configuration() {
    let project = TestProject::start();
    project.redeclare(&[("partitions: 2", "partitions: 2, retention: 3d")]);
    let elsewhere = tempfile::tempdir().expect("a temporary directory");
    let console = Console::start_in(elsewhere.path(), &["--bootstrap-servers", &project.servers], &[]);
    console.wait_for_text("/topics/orders/config", "3 d <small class=\"mono\">259200000</small>");
    console.wait_for_text("/topics/orders/overview", "<dt>Retention</dt><dd>3 d");
}
