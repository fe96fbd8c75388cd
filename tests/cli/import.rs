//! Tests `import --from`: the manifests that it creates from other tools' files, and its report of skipped resources.

mod again;
mod exact;
mod terraform;

use std::fs;

use tempfile::TempDir;
use topology_tests::binary;

use crate::folder::write;
use crate::transcript;

/// A directory `shop` with these files of `tests/fixtures/import`.
fn folder(files: &[&str]) -> (TempDir, std::path::PathBuf) {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let shop = folder.path().join("shop");
    fs::create_dir_all(shop.join("schemas")).expect("the directory is writable");
    for file in files {
        let from = binary::repository().join("tests/fixtures/import").join(file);
        fs::copy(from, shop.join(file)).expect("the directory is writable");
    }
    (folder, shop)
}

/// The output of an import and its manifest. Asserts that `lint` and the import agree on whether it has errors.
fn imported(tool: &str, files: &[&str]) -> String {
    let (_guard, shop) = folder(files);
    let files = files.iter().filter(|file| !file.starts_with("schemas/"));
    let args: Vec<&str> = ["import", "--from", tool].into_iter().chain(files.copied()).collect();
    let output = transcript(&shop, &args);
    binary::run(&shop, &["lint"]).expect_code(output.contains("fix the errors").into());
    let manifest = fs::read_to_string(shop.join("topology.yaml")).expect("a manifest was written");
    format!("{output}\n=== topology.yaml\n{manifest}")
}

#[test]
fn strimzi_resources_become_a_manifest() {
    insta::assert_snapshot!(imported("strimzi", &["strimzi.yaml"]));
}

#[test]
fn julie_descriptors_become_a_manifest_with_their_plans_and_schemas() {
    insta::assert_snapshot!(imported("julie", &["julie.yaml", "julie-plans.yaml", "schemas/order.avsc"]));
}

#[test]
fn julie_topic_names_follow_its_properties() {
    let (_guard, shop) = folder(&["julie.yaml", "julie-plans.yaml"]);
    write(&shop, "julie.properties", "# ours\r\ntopology.topic.prefix.format={{ context }}-{{project}}-{{topic}}\r\n");
    binary::run(&shop, &["import", "--from", "julie", "julie.yaml", "julie.properties"]).expect_code(1);
    let manifest = fs::read_to_string(shop.join("topology.yaml")).expect("a manifest was written");
    assert!(manifest.contains("\n  shop-checkout-orders:"), "{manifest}");
}

#[test]
fn a_terraform_configuration_becomes_a_manifest() {
    insta::assert_snapshot!(imported("terraform", &["terraform.tf", "schemas/order.avsc"]));
}

#[test]
fn a_kafka_gitops_state_becomes_a_manifest() {
    insta::assert_snapshot!(imported("kafka-gitops", &["kafka-gitops.yaml"]));
}

#[test]
fn jikkou_resources_become_a_manifest() {
    insta::assert_snapshot!(imported("jikkou", &["jikkou.yaml"]));
}

#[test]
fn asyncapi_2_and_3_documents_become_manifests() {
    insta::assert_snapshot!("asyncapi_2", imported("asyncapi", &["asyncapi-2.yaml"]));
    insta::assert_snapshot!("asyncapi_3", imported("asyncapi", &["asyncapi-3.yaml"]));
}

#[test]
fn skipped_resources_are_reported_in_one_json_document() {
    let (_guard, shop) = folder(&["strimzi.yaml"]);
    let args = ["import", "--from", "strimzi", "strimzi.yaml", "--format", "json", "--quiet"];
    insta::assert_snapshot!(transcript(&shop, &args));
}

#[test]
fn unreadable_files_are_rejected_and_nothing_is_written() {
    let (_guard, shop) = folder(&["kafka-gitops.yaml"]);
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
    let output = runs.map(|(tool, file)| transcript(&shop, &["import", "--from", tool, file]));
    insta::assert_snapshot!(output.join("\n"));
    assert!(!shop.join("topology.yaml").exists(), "nothing was written");
}

#[test]
fn windows_files_are_read_and_a_manifest_is_never_overwritten() {
    let (_guard, shop) = folder(&[]);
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
    assert_eq!(first.replace("shop", "other"), second, "both imports give the same manifest");
}
