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
  lazy: {{ language: python, command: [sh], image: lazy, topics: [orders] }}
  plain: {{ command: [sh], ready: /ready, image: plain, topics: [orders] }}"
    ));
    let kubernetes = output(folder.path(), &["export", "kubernetes"]);
    assert_eq!(kubernetes.matches("prometheus.io/scrape").count(), 1);
    assert_eq!(kubernetes.matches("startupProbe").count(), 1);
    assert_eq!(kubernetes.matches("path: /health\n").count(), 2, "only `worker` has a startup and a liveness probe");
    assert_eq!(kubernetes.matches("TOPOLOGY_HTTP_LISTEN").count(), 3);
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

#[test]
fn a_host_gets_the_code_the_settings_and_the_acls_of_its_guest() {
    for (language, file, wait) in [
        ("rust", "generated/fraud/src/lib.rs", ".batch_wait(Duration::from_millis(200))"),
        ("python", "generated/python/src/shop/services/fraud.py", "batch_wait=0.2"),
        ("java", "generated/java/src/main/java/shop/FraudService.java", ".batchWait(Duration.ofMillis(200"),
    ] {
        let folder = project::manifest(&format!(
            "{TOPICS}access: {{}}
environments:
  prod:
    cluster: {{ provider: external, bootstrap_servers: ['127.0.0.1:1'] }}
    settings: {{ fraud: {{ limit: 7531 }} }}
producers: {{ web: {{ language: {language}, topics: [orders] }} }}
consumers: {{ fraud: {{ runs_in: web, topics: [orders], batch: 9, batch_wait: 200ms, settings: {{ limit: 1 }} }} }}"
        ));
        let root = folder.path();
        output(root, &["generate"]);
        let read = |path: &str| fs::read_to_string(root.join(path)).expect(path);
        assert_contains(&read(file), &[wait]);
        assert!(!root.join("services/fraud").exists());
        if language != "rust" {
            continue;
        }
        assert_contains(&read("services/web/Cargo.toml"), &["../../generated/fraud"]);
        assert_contains(&output(root, &["access", "why", "User:shop-web"]), &["consumer `fraud`", "shop-fraud"]);
        assert_contains(&output(root, &["env", "web", "--format", "dotenv"]), &["TOPOLOGY_SETTING_LIMIT=7531"]);
        for format in ["kubernetes", "compose", "systemd"] {
            assert_eq!(output(root, &["export", format]).matches("7531").count(), 1, "{format}");
        }
    }
}

#[test]
fn lint_refuses_a_guest_that_does_not_fit_its_host() {
    let environments =
        |rest: &str| format!("environments: {{ a: {{ cluster: {{}} }}, b: {{ cluster: {{}}, {rest} }} }}");
    for (host, guest, overrides, problem) in [
        ("", "runs_in: wbe", "", "`wbe` is not declared"),
        ("", "runs_in: fraud", "", "has no process of its own"),
        ("runs_in: fraud", "runs_in: web", "", "has no process of its own"),
        ("command: [sh]", "runs_in: web", "", "has no generated code"),
        ("", "runs_in: web, language: java", "", "is in another language"),
        ("language: java", "runs_in: web, guarantee: exactly_once", "", "is not available in Java"),
        ("", "runs_in: web, instances: 2", "", "cannot be used with `runs_in`"),
        ("", "runs_in: web", "services: { fraud: { principal: 'User:f' } }", "cannot be used with `runs_in`"),
        ("environments: [a]", "runs_in: web", "", "which environment `b` does not have"),
        ("settings: { n: 1 }", "runs_in: web, settings: { n: 1 }", "settings: { web: { n: 2 } }", "in environment `b`"),
        ("settings: { n: 1 }", "runs_in: web, settings: { n_file: a }", "", "ends in `_file`"),
        ("", "batch_wait: 1s", "", "needs `batch`"),
    ] {
        let folder = project::manifest(&format!(
            "{TOPICS}{}
producers: {{ web: {{ topics: [orders], {host} }} }}
consumers: {{ fraud: {{ topics: [orders], {guest} }} }}",
            environments(overrides)
        ));
        assert_contains(&binary::run(folder.path(), &["lint", "--format", "json"]).expect_code(1).stdout, &[problem]);
    }
}
