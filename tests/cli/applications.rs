//! Services that have generated code but no stub: `language` with `external` or `command`.

use std::fs;
use std::path::Path;

use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

const TOPICS: &str = "topology: shop\nversion: 1\ntopics: { orders: { key: string, value: string } }\n";

fn output(root: &Path, args: &[&str]) -> String {
    binary::run(root, args).expect_code(0).stdout
}

#[test]
fn external_services_get_code_and_dead_letters_without_a_stub_or_a_toolchain() {
    let folder = project::manifest(&format!(
        "{TOPICS}consumers:
  portal: {{ language: python, external: true, topics: [orders], batch: 9, on_error: {{ then: dead_letter }} }}
  ledger: {{ language: java, external: true, topics: [orders] }}
  audit: {{ language: rust, external: true, topics: [orders] }}"
    ));
    let root = folder.path();
    binary::run_with(root, &["build"], &[("PATH", ""), ("CARGO", "/nonexistent/cargo")]).expect_code(0);
    let read = |path: &str| fs::read_to_string(root.join("generated").join(path)).expect(path);
    assert_contains(&read("python/src/shop/services/portal.py"), &["shop-portal-dead-letters"]);
    assert_contains(&read("java/src/main/java/shop/LedgerService.java"), &["shop-ledger"]);
    assert_contains(&read("audit/Cargo.toml"), &["shop-audit"]);
    assert!(!root.join("services").exists());
    assert_contains(&output(root, &["access", "why", "portal"]), &["shop-portal-dead-letters", "shop-portal-retry"]);
}

#[test]
fn a_command_is_scraped_only_if_the_runtime_serves_its_port() {
    let folder = project::manifest(&format!(
        "{TOPICS}consumers:
  worker: {{ language: java, command: [sh], ready: /ready, image: worker, topics: [orders] }}
  web: {{ language: python, command: [sh], ready: /healthz, image: web, topics: [orders] }}
  plain: {{ command: [sh], ready: /ready, image: plain, topics: [orders] }}"
    ));
    let kubernetes = output(folder.path(), &["export", "kubernetes"]);
    assert_eq!(kubernetes.matches("prometheus.io/scrape").count(), 1);
    assert!(!kubernetes.contains("path: /health\n"), "{kubernetes}");
}

#[test]
fn the_resolved_manifest_has_the_runtime_and_the_package() {
    let folder = project::manifest(&format!(
        "{TOPICS}runtime: {{ git: 'ssh://git@example.com/topology.git', rev: v1 }}
package:
  license: (MIT OR Apache-2.0) AND BSD-3-Clause
  python: {{ module: acme_shop }}
  java: {{ dependencies: ['com.acme:model:[2.1,3)'] }}"
    ));
    assert_contains(
        &output(folder.path(), &["lint", "--emit", "resolved"]),
        &[
            "runtime:\n  git: \"ssh://git@",
            "package:\n  license: \"(MIT",
            "python.module: \"acme_shop\"",
            ":[2.1,3)\"]",
        ],
    );
}

#[test]
fn lint_warns_if_a_language_could_fetch_the_runtime_from_a_public_registry() {
    const CODE: &str = "package::public-runtime";
    let git = format!("runtime: {{ git: 'file:///topology', rev: v1, version: {} }}", env!("CARGO_PKG_VERSION"));
    for (rest, is_reported) in [
        ("package: { python: {} }", false),
        ("package: { java: {} }", true),
        ("package: { java: {} }\nallow: { package::public-runtime: Maven uses our mirror. }", false),
    ] {
        let folder = project::manifest(&format!("{TOPICS}{git}\n{rest}"));
        assert_eq!(output(folder.path(), &["lint", "--format", "json"]).contains(CODE), is_reported, "{rest}");
    }
}
