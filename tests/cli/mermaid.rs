//! Checks that Mermaid renders the output of `topology graph`, with every label intact.

use serde_json::{Value, json};
use topology_tests::binary::{repository, run};
use topology_tests::browser::{Browser, package};
use topology_tests::project::manifest;

/// A manifest with names that are Mermaid keywords, or that Mermaid would read as arrows, shapes and emphasis. `graph`
/// does not connect to the cluster.
const SPECIAL_NAMES: &str = r#"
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
fn mermaid_renders_every_view_in_a_browser() {
    let mut browser = Browser::start();
    browser.evaluate(&package("mermaid/dist/mermaid.min.js"));
    let (shop, special) = (repository().join("examples/shop"), manifest(SPECIAL_NAMES));
    let views: [&[&str]; 5] = [
        &[],
        &["--view", "system"],
        &["--view", "data-flow"],
        &["--view", "lineage", "orders"],
        &["--view", "impact", "orders"],
    ];
    for (folder, view) in views.map(|view| (shop.as_path(), view)).into_iter().chain([(special.path(), views[0])]) {
        let graph = |format| run(folder, &[&["graph", "--format", format], view].concat()).expect_code(0).stdout;
        let rendered = rendered_text(&mut browser, &graph("mermaid"));
        let expected: Value = serde_json::from_str(&graph("json")).expect("valid JSON");
        let nodes = expected["nodes"].as_array().expect("the graph has nodes");
        for text in nodes.iter().flat_map(|node| [&node["name"], &node["about"]]) {
            assert!(rendered.contains(text.as_str().expect("a string")), "{view:?}: {text} is not in: {rendered}");
        }
    }
}

/// Renders a Mermaid diagram, and returns the labels of its nodes, with wrapped lines joined again.
fn rendered_text(browser: &mut Browser, mermaid: &str) -> String {
    let read = "({ svg }) => {
        const nodes = new DOMParser().parseFromString(svg, 'text/html').querySelector('.nodes');
        const texts = (node) => node.nodeType === Node.TEXT_NODE ? [node.data] : [...node.childNodes].flatMap(texts);
        return texts(nodes).join(' ').replaceAll('- ', '-');
    }";
    let rendered = browser.evaluate(&format!("mermaid.render('picture', {}).then({read})", json!(mermaid)));
    rendered.as_str().expect("a string").to_owned()
}
