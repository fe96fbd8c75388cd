//! Tests what happens to the hand-written code of a service when the manifest renames the service.

use std::fs;
use std::path::Path;

use topology_tests::binary;
use topology_tests::project::{self, edit};

const HANDLER: &str = "services/billing/src/main.rs";

/// The shop with `billing` under the name `invoicing`.
fn renamed(name: &str, was: &str) -> std::path::PathBuf {
    let shop = project::shop(name);
    binary::run(&shop, &["generate"]).expect_code(0);
    edit(&shop.join("topology.yaml"), "  billing: { ", &format!("  invoicing: {{ {was}"));
    shop
}

fn read(folder: &Path, path: &str) -> String {
    fs::read_to_string(folder.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[test]
fn code_without_a_service_is_reported_before_anything_is_written() {
    let shop = renamed("it-rename-asks", "");
    let before = read(&shop, "generated/topology.lock");
    for command in ["generate", "build", "up"] {
        let outcome = binary::run(&shop, &[command]).expect_code(1);
        for expected in ["`billing`", "was: billing", "delete services/billing", "nothing was written"] {
            assert!(outcome.stderr.contains(expected), "{command}, {expected}: {}", outcome.transcript());
        }
    }
    assert_eq!(read(&shop, "generated/topology.lock"), before);
    assert!(!shop.join("services/invoicing").exists() && shop.join(HANDLER).exists());

    fs::rename(shop.join("services/billing"), shop.join("services/invoicing")).expect("the directory can be moved");
    let outcome = binary::run(&shop, &["generate"]).expect_code(1);
    assert!(
        outcome.stderr.contains("has the code of `billing`"),
        "a moved directory still needs `was`: {}",
        outcome.transcript()
    );
    edit(&shop.join("topology.yaml"), "  invoicing: { ", "  invoicing: { was: billing, ");
    binary::run(&shop, &["generate"]).expect_code(0);
    let code = read(&shop, "services/invoicing/src/main.rs");
    assert!(code.contains("use shop_invoicing::{Invoicing as Billing, "), "moved code is updated:\n{code}");
}

#[test]
fn a_service_renamed_with_was_keeps_its_code() {
    let shop = renamed("it-rename-was", "was: billing, ");
    fs::write(shop.join("services/billing/notes.txt"), "not committed").expect("the directory is writable");
    let before = read(&shop, HANDLER);
    let outcome = binary::run(&shop, &["generate"]).expect_code(0);
    assert!(outcome.stderr.contains("services/billing to services/invoicing"), "{}", outcome.transcript());
    assert!(!shop.join("services/billing").exists());
    assert_eq!(read(&shop, "services/invoicing/notes.txt"), "not committed");
    let expected = before
        .replace("use shop_billing::{Billing, ", "use shop_invoicing::{Invoicing as Billing, ")
        .replace("shop_billing::", "shop_invoicing::");
    assert_eq!(read(&shop, "services/invoicing/src/main.rs"), expected);
    let package = read(&shop, "services/invoicing/Cargo.toml");
    assert!(package.contains("name = \"invoicing\"") && package.contains("../../generated/invoicing"), "{package}");
    let again = binary::run(&shop, &["generate"]).expect_code(0);
    assert!(again.stderr.contains("0 files changed"), "{}", again.transcript());
}

#[test]
fn an_unmodified_stub_is_deleted_with_its_service() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    binary::run(folder.path(), &["new", "shop2"]).expect_code(0);
    let shop = folder.path().join("shop2");
    binary::run(&shop, &["generate"]).expect_code(0);
    edit(&shop.join("topology.yaml"), "\n  billing:", "\n  invoicing:");
    binary::run(&shop, &["generate"]).expect_code(0);
    assert!(!shop.join("services/billing").exists() && shop.join("services/invoicing/src/main.rs").exists());
}

#[test]
fn no_stub_is_added_to_a_service_with_another_layout() {
    let shop = project::shop("it-rename-arranged");
    fs::create_dir(shop.join("services/billing/src/bin")).expect("the directory is writable");
    fs::rename(shop.join(HANDLER), shop.join("services/billing/src/bin/billing.rs")).expect("the file can be moved");
    binary::run(&shop, &["generate"]).expect_code(0);
    assert!(!shop.join(HANDLER).exists());
}
