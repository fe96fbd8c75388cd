//! Checks the POMs and the class names of the generated Java library, without compiling it.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

const SOURCES: &str = "generated/java/src/main/java";
const SERVICES: &str = "topology: shop
version: 1
topics: { jobs: { value: string } }
consumers:
  worker: { language: java, topics: [jobs] }
  portal: { language: java, external: true, topics: [jobs] }
";
const PACKAGE: &str = "package:
  version: 1.4.0
  license: MIT
  java: { group: com.acme, name: shop-events, package: com.acme.shop, dependencies: ['org.apache.avro:avro:1.11.4'] }
";

fn read(root: &Path, path: &str) -> String {
    fs::read_to_string(root.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// A POM without white space.
fn pom(root: &Path, folder: &str) -> String {
    read(root, &format!("{folder}/pom.xml")).split_whitespace().collect()
}

fn artifact(group: &str, name: &str, version: &str) -> String {
    format!("<groupId>{group}</groupId><artifactId>{name}</artifactId><version>{version}</version>")
}

#[test]
fn the_manifest_sets_the_coordinates_without_changing_the_services() {
    let folder = project::manifest(SERVICES);
    let root = folder.path();
    let runtime = root.join(SOURCES).join("topology/runtime/Topic.java");
    binary::run(root, &["generate"]).expect_code(0);
    assert_contains(&pom(root, "generated/java"), &[&artifact("shop", "shop-topology", "0.1.0-SNAPSHOT")]);
    assert!(runtime.exists());
    let service = pom(root, "services/worker");

    let version = env!("CARGO_PKG_VERSION");
    let keys = format!("{PACKAGE}runtime: {{ version: {version} }}\ntopics:");
    project::edit(&root.join("topology.yaml"), "topics:", &keys);
    binary::run(root, &["generate"]).expect_code(0);
    let library = pom(root, "generated/java");
    let own = artifact("com.acme", "shop-events", "1.4.0");
    assert_contains(&library, &[&own, &artifact("topology", "topology-runtime", version), "<name>MIT</name>"]);
    assert!(library.contains(&artifact("org.apache.avro", "avro", "1.11.4")) && !library.contains("${avro.version}"));
    assert!(!runtime.exists());
    assert_eq!(pom(root, "services/worker"), service);

    let reactor = pom(root, "generated/java/reactor");
    assert_contains(&reactor, &[&own, "services/worker"]);
    assert!(root.join(SOURCES).join("com/acme/shop/PortalService.java").exists());
    assert!(!reactor.contains("portal") && !root.join("services/portal").exists());
}

#[test]
fn only_a_library_that_asks_for_spring_has_it() {
    let version = env!("CARGO_PKG_VERSION");
    let keys = format!("runtime: {{ version: {version} }}\npackage: {{ java: {{ spring_boot: true }} }}\n");
    let folder = project::manifest(&format!("{SERVICES}{keys}"));
    let root = folder.path();
    let annotation = root.join(SOURCES).join("shop/spring/EnableTopology.java");
    binary::run(root, &["generate"]).expect_code(0);
    assert_contains(&pom(root, "generated/java"), &["<artifactId>spring-boot<", "<scope>provided<"]);
    assert!(annotation.exists());

    let with_meters = keys.replace("true", "true, dependencies: ['io.micrometer:micrometer-core:1.18.1']");
    project::edit(&root.join("topology.yaml"), &keys, &with_meters);
    binary::run(root, &["generate"]).expect_code(0);
    assert_eq!(pom(root, "generated/java").matches("micrometer-core").count(), 1);
    assert_contains(&pom(root, "generated/java"), &["<version>1.18.1<", "<artifactId>spring-boot<"]);

    project::edit(&root.join("topology.yaml"), &with_meters, "");
    binary::run(root, &["generate"]).expect_code(0);
    assert!(!pom(root, "generated/java").contains("spring") && !annotation.exists());
}

#[test]
fn an_unrelated_schema_renames_no_class_and_no_field() {
    let record = |name: &str, fields: Value| json!({"type": "record", "name": name, "fields": fields});
    let field = |name: &str, of: Value| json!({"name": name, "type": of});
    let empty = |name: &str| record(name, json!([]));
    let order = json!([
        field("payment", json!(["int", "string"])),
        field("line", empty("order_line")),
        field("shop", empty("other.Status")),
    ]);
    let rivals = json!([field("a", empty("OrderLine")), field("b", empty("Status"))]);
    let folder =
        project::manifest("topology: shop\nversion: 1\npackage: { java: {} }\nschemas:\n  order: order.avsc\n");
    let root = folder.path();
    for (file, schema) in [("order.avsc", record("s.Order", order)), ("new.avsc", record("s.OrderPayment", rivals))] {
        fs::write(root.join(file), schema.to_string()).expect("the project is writable");
    }
    let class = |name: &str| read(root, &format!("{SOURCES}/shop/events/s/{name}.java"));
    binary::run(root, &["generate"]).expect_code(0);
    let before = class("Order");
    assert_contains(&before, &["Order(OrderPayment payment, OrderLine line, Status shop)"]);

    project::edit(&root.join("topology.yaml"), "schemas:\n", "schemas:\n  added: new.avsc\n");
    binary::run(root, &["generate"]).expect_code(0);
    assert_eq!(class("Order"), before);
    assert_contains(&class("OrderPayment2"), &["OrderPayment2(OrderLine2 a, Status b)"]);
    binary::run(root, &["generate", "--check"]).expect_code(0);
}
