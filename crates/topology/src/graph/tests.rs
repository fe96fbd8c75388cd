//! Tests of the diagrams.

use super::{Entry, Graph, Mark, data_flow, flow, graph, impact, lineage, system};
use crate::internal::ir::Topology;
use crate::testing::{chapters, load_section, load_shop};

/// The node names of a diagram. Highlighted nodes have a prefix.
fn names(graph: &Graph) -> String {
    let nodes = graph.groups.iter().flat_map(|group| &group.nodes);
    let name = |node: &super::Node| {
        let sign = match node.mark {
            Some(Mark::Asked) => "?",
            Some(Mark::Touched) => "!",
            _ => "",
        };
        format!("{sign}{}", node.label[0])
    };
    nodes.map(name).collect::<Vec<_>>().join(" ")
}

fn entry(topology: &Topology, noun: &str, name: &str) -> Entry {
    super::entries(topology).find(|entry| entry.noun() == noun && super::entry_name(topology, *entry) == name).unwrap()
}

fn topic_lineage(topology: &Topology, name: &str) -> Graph {
    let (id, _) = topology.topics().find(|(_, topic)| topic.name.as_str() == name).unwrap();
    lineage(topology, id)
}

#[test]
fn draws_the_shop_in_mermaid() {
    let topology = load_shop().topology.unwrap();
    insta::assert_snapshot!(graph(&topology, &topology.environments[0]).mermaid());
}

#[test]
fn draws_the_shop_in_dot() {
    let topology = load_shop().topology.unwrap();
    insta::assert_snapshot!(graph(&topology, &topology.environments[2]).dot());
}

#[test]
fn draws_no_coordination_of_an_embedded_cluster() {
    let topology = load_section("environments: { local: { cluster: { brokers: 20 } } }\n").topology.unwrap();
    let graph = graph(&topology, &topology.environments[0]);
    let nodes = &graph.groups[0].nodes;
    assert_eq!((nodes.len(), nodes[16].label[0].as_str()), (17, "4 more brokers"));
    assert!(nodes.iter().all(|node| node.kind == super::NodeKind::Broker));
}

#[test]
fn draws_an_external_cluster() {
    let text = "\
environments:
  prod:
    cluster: { provider: external, bootstrap_servers: [\"b1:9092\", \"b2:9092\"], brokers: 6 }
    registry: { url: \"https://registry.example.com/a?b=\\\"<c>\" }
topics: { clicks: { value: none, partitions: 3 } }
producers: { web: { topics: [clicks], instances: 2 } }
";
    let topology = load_section(text).topology.unwrap();
    let graph = graph(&topology, &topology.environments[0]);
    insta::assert_snapshot!(graph.mermaid() + &graph.dot());
}

#[test]
fn a_group_without_nodes_is_not_drawn() {
    let topology = load_section("").topology.unwrap();
    let graph = graph(&topology, &topology.environments[0]);
    assert_eq!(graph.groups.iter().map(|group| group.id).collect::<Vec<_>>(), ["cluster", "contracts"]);
}

#[test]
fn draws_the_flow_of_a_processor() {
    let topology = load_section(
        "topics:
  clicks: { key: string, value: string }
  pages: { key: string, value: string }
  counts: { key: string, value: long }
producers: { web: { topics: [clicks, pages] } }
processors:
  count:
    flow:
      clicks: { source: clicks }
      pages: { global: pages }
      known: { from: clicks, join: pages, into: string, map: other }
      own: { from: known, filter: \"event.starts_with('/')\" }
      others: { else: own }
      seen: { from: others, peek: log(event) }
      by-page: { from: own, key_by: event }
      minutes: { from: by-page, window: { tumbling: 1m }, into: long, aggregate: count() }
      out: { from: minutes, sink: counts }
consumers: { board: { topics: [counts] } }
",
    );
    let topology = topology.topology.unwrap();
    let pictures = topology.services.iter().filter_map(|service| flow(&topology, service, |_| "5 offsets".to_owned()));
    insta::assert_snapshot!(pictures.map(|picture| picture.mermaid()).collect::<String>());
}

#[test]
fn draws_the_shop_in_svg() {
    let topology = load_shop().topology.unwrap();
    insta::assert_snapshot!(graph(&topology, &topology.environments[0]).svg());
}

#[test]
fn a_node_is_not_stretched_to_the_width_of_its_layer() {
    let topology = load_shop().topology.unwrap();
    let picture = graph(&topology, &topology.environments[0]).svg();
    let width = |picture: &str| {
        let node = picture.lines().find(|line| line.contains("<title>orders:")).unwrap();
        node.split(" width=\"").nth(1).unwrap().split('"').next().unwrap().to_owned()
    };
    assert_eq!(width(&picture), width(&data_flow(&topology).svg()));
}

#[test]
fn an_empty_diagram_renders() {
    let topology = load_section("").topology.unwrap();
    let picture = data_flow(&topology).svg();
    assert!(picture.starts_with("<svg ") && picture.ends_with("</svg>\n"), "{picture}");
}

#[test]
fn draws_the_deployment() {
    let topology = load_shop().topology.unwrap();
    let [local, _, legacy] = &topology.environments[..] else { panic!("the shop has three") };
    insta::assert_snapshot!(chapters([
        ("embedded, Mermaid", system(&topology, local).mermaid()),
        ("ZooKeeper, DOT", system(&topology, legacy).dot()),
        ("ZooKeeper, SVG", system(&topology, legacy).svg()),
    ]));
}

#[test]
fn lineage_follows_records_and_not_services() {
    let topology = load_shop().topology.unwrap();
    // The processor `report` has a separate flow for each of the two topics.
    assert_eq!(names(&topic_lineage(&topology, "note-words")), "orders ?note-words checkout report board");
    assert_eq!(
        names(&topic_lineage(&topology, "revenue-per-minute")),
        "orders payments ?revenue-per-minute checkout revenue report board"
    );
    insta::assert_snapshot!(topic_lineage(&topology, "revenue-per-minute").json());
}

#[test]
fn lineage_terminates_in_a_cycle() {
    let topology = load_section(
        "topics: { a: { value: string }, b: { value: string } }
producers: { web: { topics: [a] } }
processors:
  there: { flow: { in: { source: a }, out: { from: in, sink: b } } }
  back: { flow: { in: { source: b }, out: { from: in, sink: a } } }
",
    );
    assert_eq!(names(&topic_lineage(&topology.topology.unwrap(), "b")), "a ?b web there back");
}

#[test]
fn impact_includes_writers_readers_and_downstream_nodes() {
    let topology = load_shop().topology.unwrap();
    let touched = |noun, name| names(&impact(&topology, entry(&topology, noun, name))) + "\n";
    insta::assert_snapshot!(chapters([
        ("topic payments", touched("topic", "payments")),
        ("schema payment", touched("schema", "payment")),
        ("service revenue", touched("service", "revenue")),
        ("service board", touched("service", "board")),
        ("schema revenue, Mermaid", impact(&topology, entry(&topology, "schema", "revenue")).mermaid()),
    ]));
}

#[test]
fn the_impact_of_a_schema_includes_referencing_schemas() {
    let topology = load_section(
        "schemas:
  money: { file: shop/money.proto }
  customer: { file: shop/customer.proto, message: shop.Customer }
topics: { customers: { value: customer }, words: { value: string } }
producers: { web: { topics: [customers, words] } }
consumers: { mail: { topics: [customers] } }
",
    );
    let topology = topology.topology.unwrap();
    let touched = impact(&topology, entry(&topology, "schema", "money"));
    assert_eq!(names(&touched), "!customers !web !mail ?money !customer");
}

#[test]
fn a_page_is_self_contained_and_escapes_names() {
    let text = "\
environments:
  prod:
    cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }
    registry: { url: \"https://registry.example.com/</script><img>\" }
topics: { clicks: { value: none } }
producers: { web: { topics: [clicks] } }
";
    let topology = load_section(text).topology.unwrap();
    let page = graph(&topology, &topology.environments[0]).html();
    assert!(!page.contains("<img") && !page.contains("src=") && page.matches("</script>").count() == 1, "{page}");
    let (_, shown) = page.split_once("<main>").unwrap();
    insta::assert_snapshot!(shown.split_once("<script>").unwrap().0);
}
