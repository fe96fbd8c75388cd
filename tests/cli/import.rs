//! `import --from`: what files of other tools become, and what is said of the rest.

mod exact;
mod terraform;

use std::fs;
use std::path::Path;

use tempfile::TempDir;
use topology_tests::binary;

use crate::transcript;

/// A folder `shop` with input files of other tools.
fn folder(files: &[&str]) -> (TempDir, std::path::PathBuf) {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let shop = folder.path().join("shop");
    fs::create_dir_all(shop.join("schemas")).expect("the folder is writable");
    for file in files {
        let from = binary::repository().join("tests/fixtures/import").join(file);
        fs::copy(from, shop.join(file)).expect("the folder is writable");
    }
    (folder, shop)
}

/// What is said, and the manifest. Lint agrees with the import on whether it has errors.
fn imported(tool: &str, files: &[&str]) -> String {
    let (_kept, shop) = folder(files);
    let files = files.iter().filter(|file| !file.starts_with("schemas/"));
    let words: Vec<&str> = ["import", "--from", tool].into_iter().chain(files.copied()).collect();
    let told = transcript(&shop, &words);
    binary::run(&shop, &["lint"]).expect_code(told.contains("fix the errors").into());
    let manifest = fs::read_to_string(shop.join("topology.yaml")).expect("a manifest was written");
    format!("{told}\n=== topology.yaml\n{manifest}")
}

fn write(folder: &Path, name: &str, text: &str) {
    fs::write(folder.join(name), text).expect("the folder is writable");
}

#[test]
fn resources_of_strimzi_become_a_manifest() {
    insta::assert_snapshot!(imported("strimzi", &["strimzi.yaml"]));
}

#[test]
fn descriptors_of_julie_become_a_manifest_with_their_plans_and_schemas() {
    insta::assert_snapshot!(imported("julie", &["julie.yaml", "julie-plans.yaml", "schemas/order.avsc"]));
}

#[test]
fn topics_of_julie_are_named_as_its_properties_say() {
    let (_kept, shop) = folder(&["julie.yaml", "julie-plans.yaml"]);
    write(&shop, "julie.properties", "# ours\r\ntopology.topic.prefix.format={{ context }}-{{project}}-{{topic}}\r\n");
    binary::run(&shop, &["import", "--from", "julie", "julie.yaml", "julie.properties"]).expect_code(1);
    let manifest = fs::read_to_string(shop.join("topology.yaml")).expect("a manifest was written");
    assert!(manifest.contains("\n  shop-checkout-orders:"), "{manifest}");
}

#[test]
fn a_configuration_of_terraform_becomes_a_manifest() {
    insta::assert_snapshot!(imported("terraform", &["terraform.tf", "schemas/order.avsc"]));
}

#[test]
fn a_state_of_kafka_gitops_becomes_a_manifest() {
    insta::assert_snapshot!(imported("kafka-gitops", &["kafka-gitops.yaml"]));
}

#[test]
fn resources_of_jikkou_become_a_manifest() {
    insta::assert_snapshot!(imported("jikkou", &["jikkou.yaml"]));
}

#[test]
fn documents_of_both_versions_of_asyncapi_become_manifests() {
    insta::assert_snapshot!("asyncapi_2", imported("asyncapi", &["asyncapi-2.yaml"]));
    insta::assert_snapshot!("asyncapi_3", imported("asyncapi", &["asyncapi-3.yaml"]));
}

#[test]
fn what_is_left_out_is_one_document_for_programs() {
    let (_kept, shop) = folder(&["strimzi.yaml"]);
    let words = ["import", "--from", "strimzi", "strimzi.yaml", "--format", "json", "--quiet"];
    insta::assert_snapshot!(transcript(&shop, &words));
}

#[test]
fn files_that_cannot_be_read_are_refused_and_nothing_is_written() {
    let (_kept, shop) = folder(&["kafka-gitops.yaml"]);
    write(&shop, "empty.yaml", "\u{feff}\r\n");
    write(&shop, "broken.yaml", "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: { name: orders\n");
    write(&shop, "broken.tf", "resource \"kafka_topic\" \"orders\" {\n  name = \n}\n");
    write(&shop, "nothing.tf", "locals {}\n");
    write(&shop, "cut.json", "{\"format_version\": \"1.0\", \"password\": \"hunter2\"");
    write(&shop, "template.yaml", "apiVersion: kafka.jikkou.io/v1\nkind: KafkaTopic\nmetadata: { name: {{ name }} }\n");
    let runs = [
        ("strimzi", "empty.yaml"),
        ("strimzi", "broken.yaml"),
        ("strimzi", "kafka-gitops.yaml"),
        ("strimzi", "absent.yaml"),
        ("terraform", "nothing.tf"),
        ("terraform", "cut.json"),
        ("terraform", "broken.tf"),
        ("jikkou", "template.yaml"),
        ("chef", "broken.yaml"),
    ];
    let told = runs.map(|(tool, file)| transcript(&shop, &["import", "--from", tool, file]));
    insta::assert_snapshot!(told.join("\n"));
    assert!(!shop.join("topology.yaml").exists(), "nothing was written");
}

#[test]
fn files_from_windows_are_read_and_a_manifest_is_never_written_over() {
    let (_kept, shop) = folder(&[]);
    let topic = "\u{feff}apiVersion: kafka.strimzi.io/v1\r\nkind: KafkaTopic\r\nmetadata:\r\n  name: orders\r\nspec:\r\n  partitions: 3\r\n  replicas: 3\r\n";
    write(&shop, "topic.yaml", topic);
    write(
        &shop,
        "topic.tf",
        "\u{feff}resource \"kafka_topic\" \"orders\" {\r\n  name = \"orders\"\r\n  partitions = 3\r\n  replication_factor = 3\r\n}\r\n",
    );
    binary::run(&shop, &["import", "--from", "strimzi", "topic.yaml"]).expect_code(0);
    insta::assert_snapshot!(transcript(&shop, &["import", "--from", "terraform", "topic.tf"]));
    binary::run(&shop, &["import", "--from", "terraform", "topic.tf", "--to", "other"]).expect_code(0);
    let [first, second] = ["topology.yaml", "other/topology.yaml"]
        .map(|path| fs::read_to_string(shop.join(path)).expect("a manifest was written"));
    assert_eq!(first.replace("shop", "other"), second, "both tools say the same");
}
