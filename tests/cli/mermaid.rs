//! Mermaid itself draws what `topology graph` writes, with every text as it was meant.

use serde_json::{Value, json};
use topology_tests::binary::{repository, run};
use topology_tests::browser::{Browser, package};
use topology_tests::project::manifest;

/// Names that are words of Mermaid, or that it would read as arrows, shapes and emphasis. `graph` asks no cluster.
const ODD: &str = r#"
topology: end
version: 1
environments: { graph: { cluster: { provider: external, bootstrap_servers: "[::1]:1" } } }
topics: { end: { value: string }, a--b.o_x: { value: string }, __a__: { value: string }, class: { value: string } }
producers: { subgraph: { topics: [end, __a__, class] } }
processors:
  style:
    flow:
      click: { source: end }
      flowchart: { from: click, sink: a--b.o_x }
consumers: { call: { topics: [a--b.o_x, __a__, class] } }
"#;

#[test]
fn mermaid_draws_every_view_in_a_browser() {
    let mut browser = Browser::start();
    browser.evaluate(&package("mermaid/dist/mermaid.min.js"));
    let (shop, odd) = (repository().join("examples/shop"), manifest(ODD));
    let views: [&[&str]; 5] = [
        &[],
        &["--view", "system"],
        &["--view", "data-flow"],
        &["--view", "lineage", "orders"],
        &["--view", "impact", "orders"],
    ];
    for (folder, view) in views.map(|view| (shop.as_path(), view)).into_iter().chain([(odd.path(), views[0])]) {
        let graph = |format| run(folder, &[&["graph", "--format", format], view].concat()).expect_code(0).stdout;
        let drawn = texts(&mut browser, &graph("mermaid"));
        let meant: Value = serde_json::from_str(&graph("json")).expect("it is JSON");
        let nodes = meant["nodes"].as_array().expect("it has nodes");
        for text in nodes.iter().flat_map(|node| [&node["name"], &node["about"]]) {
            assert!(drawn.contains(text.as_str().expect("it is a text")), "{view:?}: {text} is not in: {drawn}");
        }
    }
}

/// All that can be read in the picture that Mermaid makes of a text.
fn texts(browser: &mut Browser, mermaid: &str) -> String {
    let read = "({ svg }) => new DOMParser().parseFromString(svg, 'text/html').querySelector('.nodes').textContent";
    let drawn = browser.evaluate(&format!("mermaid.render('picture', {}).then({read})", json!(mermaid)));
    drawn.as_str().expect("it is a text").to_owned()
}
