//! Tests the upgrade steps that `export` prints when an export replaces a previous one.

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{repository, run};
use topology_tests::project;

use super::deployments::find;

const HEADING: &str = "warning: to upgrade from the previous export";
const EXTERNAL_CLUSTER: &str = "provider: external, bootstrap_servers: \"kafka.example.com:9092\"";

pub(super) const KUBERNETES: [&str; 6] = ["export", "kubernetes", "--namespace", "shop", "-o", "kubernetes"];
const COMPOSE: [&str; 6] = ["export", "compose", "--env", "local", "-o", "compose"];
const SYSTEMD: [&str; 4] = ["export", "systemd", "-o", "systemd"];

/// Successive changes of the manifest in [`released`], each with its replacements.
pub(super) const CHANGES: [(&str, &[(&str, &str)]); 12] = [
    ("only the release", &[]),
    ("a harmless change", &[("ports: { api: 3000 }", "ports: { api: 3001 }")]),
    ("stateful", &[("filter: \"true\"", "dedupe: 10m")]),
    ("stateless", &[("dedupe: 10m", "filter: \"true\"")]),
    ("on disk", &[("store: memory", "store: disk")]),
    ("another class", &[("store: disk", "store: disk\n    kubernetes: { volume: { class: fast } }")]),
    ("a larger database", &[("outbox: sqlite", "outbox: sqlite, kubernetes: { volume: { size: 8Gi } }")]),
    ("renamed services", &[("  web: {", "  site: { was: web,"), ("  log: {", "  audit: { was: log,")]),
    ("a new secret", &[("api_key: { type: secret }", "api_key: { type: secret }, salt: { type: secret }")]),
    ("more partitions", &[("picked: { key", "picked: { partitions: 8, key")]),
    (
        "a renamed topic",
        &[
            ("  clicks: { key", "  views: { was: clicks, key"),
            ("[clicks]", "[views]"),
            ("source: clicks", "source: views"),
        ],
    ),
    (
        "removed services and topics",
        &[
            ("was: clicks, ", ""),
            ("consumers:\n  audit", "# audit"),
            ("  totals: {", "  # totals: {"),
            ("count: { from: rows, aggregate: count(), into: long }", "count: { from: rows, filter: \"true\" }"),
            ("sink: totals", "sink: views"),
            ("source: picked", "source: other"),
            ("  picked: {", "  other: { key: string, value: string }\n  picked: {"),
            ("    store: disk\n", ""),
        ],
    ),
];

/// A cluster whose topics no export creates.
const EXTERNAL: &str = "topology: shop
version: 1
environments: { prod: { cluster: { provider: external, bootstrap_servers: 'kafka.example.com:9092' } } }
topics:
  orders: { key: string, value: string, partitions: 4 }
  totals: { key: string, value: long, partitions: 2 }
producers:
  web: { topics: [orders], outbox: sqlite }
processors:
  counts:
    flow:
      rows: { source: orders }
      count: { from: rows, aggregate: count(), into: long }
      out: { from: count, sink: totals }
consumers:
  billing: { topics: [totals] }
";
const FORMATS: [&str; 3] = ["kubernetes", "compose", "systemd"];

/// A project with the exports that release 0.2.0-beta wrote for it.
pub(super) fn released() -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory");
    project::copy(&repository().join("tests/fixtures/released/0.2.0-beta/export"), folder.path());
    folder
}

pub(super) fn edit(folder: &Path, replacements: &[(&str, &str)]) {
    for (old, new) in replacements {
        project::edit(&folder.join("topology.yaml"), old, new);
    }
}

/// Extracts the shell script from the stderr of an export. It is empty if the upgrade needs no steps.
pub(super) fn steps(stderr: &str) -> String {
    let lines = stderr.lines().skip_while(|line| !line.starts_with(HEADING)).skip(1);
    lines.map_while(|line| line.strip_prefix("    ")).map(|line| format!("{line}\n")).collect()
}

pub(super) fn documents(file: &Path) -> Vec<Value> {
    let text = fs::read_to_string(file).expect("part of the export");
    text.split("\n---\n").skip(1).map(|document| serde_yaml::from_str(document).expect("valid YAML")).collect()
}

fn export_stderr(folder: &Path, args: &[&str]) -> String {
    run(folder, &[args, &["--quiet"]].concat()).expect_code(0).stderr
}

/// The stderr of an export after each change. Also asserts that a second export of the same manifest needs no steps.
fn history(args: &[&str]) -> String {
    let folder = released();
    let report = |(name, replacements): (&str, &[(&str, &str)])| {
        edit(folder.path(), replacements);
        let report = export_stderr(folder.path(), args);
        let removals = report.lines().filter_map(|line| line.strip_prefix("    sudo rm -f "));
        for path in removals.flat_map(|paths| paths.split(' ')).filter(|path| !path.starts_with('/')) {
            fs::remove_file(folder.path().join(path)).expect("the steps name files that exist");
        }
        assert_eq!(steps(&export_stderr(folder.path(), args)), "", "{name}");
        format!("== {name}\n{report}")
    };
    CHANGES.map(report).join("\n")
}

/// The stderr of an export of [`EXTERNAL`] after a change.
fn report_after(format: &str, replacements: &[(&str, &str)]) -> String {
    let (folder, args) = (project::manifest(EXTERNAL), ["export", format, "-o", "deploy"]);
    export_stderr(folder.path(), &args);
    edit(folder.path(), replacements);
    export_stderr(folder.path(), &args)
}

#[track_caller]
fn assert_in_order(report: &str, parts: &[&str]) {
    let mut rest = report;
    for part in parts {
        rest = rest.split_once(*part).unwrap_or_else(|| panic!("`{part}` is missing or too early: {report}")).1;
    }
}

#[test]
fn changes_that_the_files_cannot_express_need_topology_apply() {
    for format in FORMATS {
        assert_eq!(steps(&report_after(format, &[])), "", "{format}");
        for change in [
            ("partitions: 4", "partitions: 4, retention: 90d"),
            ("count: { from: rows,", "once: { from: rows, dedupe: 10m }\n      count: { from: once,"),
            ("consumers:", "access: {}\nconsumers:"),
        ] {
            let steps = steps(&report_after(format, &[change]));
            assert!(steps.contains("\ntopology apply --env prod\n"), "{format}, {change:?}: {steps}");
        }
    }
}

#[test]
fn an_edited_flow_gets_the_steps_of_its_migration_and_needs_a_new_image() {
    let fixture = repository().join("tests/fixtures/rollback");
    let export = |format: &str, image: &[&str], edits: &[(&str, &str)]| {
        let (folder, args) = (tempfile::tempdir().expect("a temporary directory"), ["export", format, "-o", "deploy"]);
        project::copy(&fixture, folder.path());
        edit(folder.path(), &[("runtime: { path: ../.. }", ""), ("provider: embedded", EXTERNAL_CLUSTER)]);
        export_stderr(folder.path(), &[&args, image].concat());
        edit(folder.path(), edits);
        export_stderr(folder.path(), &[&args, image].concat())
    };
    let dropped = [("total: sum(event), rows: count()", "total: sum(event)")];
    for format in FORMATS {
        let report = export(format, &[], &dropped);
        assert_in_order(&report, &["topology apply --env local --delete-values summed.totals.rows\n"]);
        assert!(format != "systemd" || report.contains("systemctl restart till-summed.service"), "{report}");
        let derived = export(format, &[], &[("key.len().to_string()", "key.to_uppercase()")]);
        assert_in_order(&derived, &["topology apply", "topology migrate grouped --env local"]);
    }
    let (tagged, stale) = (["--image", "{service}:1.4.0"], "will not roll out");
    assert_in_order(&export("kubernetes", &[], &[]), &["`summed`", stale, "--image"]);
    assert_in_order(&export("kubernetes", &tagged, &dropped), &["a new build of `summed` will not roll out"]);
    assert_eq!(export("kubernetes", &tagged, &[]), "");
}

#[test]
fn state_follows_the_partitions_of_an_external_cluster() {
    let commands = [
        ("scale statefulset shop-counts", "kubectl apply"),
        ("stop counts", "up --build"),
        ("stop shop-counts.service", "start shop-counts.service"),
    ];
    for (format, (stop, start)) in FORMATS.into_iter().zip(commands) {
        let report = report_after(format, &[("partitions: 4", "partitions: 8")]);
        assert_in_order(&report, &[stop, "topology apply", "processors repartition counts", start]);
        assert_eq!(report.matches("topology apply").count(), 1, "{report}");
    }
}

#[test]
fn a_renamed_consumer_stops_before_its_renamed_topic_is_copied() {
    let renames = [
        ("  totals: {", "  sums: { was: totals,"),
        ("sink: totals", "sink: sums"),
        ("billing: { topics: [totals]", "invoices: { was: billing, topics: [sums]"),
    ];
    let stops = ["delete deployment shop-billing", "stop billing", "disable --now shop-billing.service"];
    for (format, stop) in FORMATS.into_iter().zip(stops) {
        let report = report_after(format, &renames);
        assert_in_order(&report, &[stop, "Stop the services whose topics", "topology apply"]);
        assert_eq!(["# 1. ", "topology apply"].map(|part| report.matches(part).count()), [1, 1], "{report}");
    }
}

#[test]
fn an_export_without_an_inventory_needs_topology_apply_once() {
    for (format, file) in FORMATS.into_iter().zip(["services.yaml", "compose.yaml", "shop.target"]) {
        let (folder, args) = (project::manifest(EXTERNAL), ["export", format, "-o", "deploy"]);
        export_stderr(folder.path(), &args);
        let path = folder.path().join("deploy").join(file);
        let text = fs::read_to_string(&path).expect("part of the export");
        fs::write(&path, text.split_once("# The next export reads").expect("the export has an inventory").0)
            .expect("the file is writable");
        assert_in_order(&export_stderr(folder.path(), &args), &["lists no topics", "topology apply --env prod"]);
        assert_eq!(steps(&export_stderr(folder.path(), &args)), "", "{format}");
    }
}

#[test]
fn a_removed_outbox_is_drained_although_its_service_remains() {
    for format in FORMATS {
        let report = report_after(format, &[(", outbox: sqlite", "")]);
        assert!(report.contains("topology_outbox_seconds is 0"), "{format}: {report}");
    }
}

#[test]
fn a_removed_postgres_outbox_is_drained() {
    for format in FORMATS {
        let folder = project::manifest(&EXTERNAL.replace("outbox: sqlite", "outbox: postgres"));
        let report = || export_stderr(folder.path(), &["export", format, "-o", "deploy"]);
        report();
        assert_eq!(steps(&report()), "", "{format}");
        edit(folder.path(), &[(", outbox: postgres", "")]);
        assert_in_order(&report(), &["PostgreSQL outbox of `web`", "topology_outbox_seconds is 0"]);
    }
}

#[test]
fn a_processor_whose_volume_grows_too_stops_before_its_state_moves() {
    let larger = ("  counts:\n", "  counts:\n    kubernetes: { volume: { size: 50Gi } }\n");
    let report = report_after("kubernetes", &[("partitions: 4", "partitions: 8"), larger]);
    assert_in_order(&report, &["scale statefulset shop-counts", "processors repartition", "--cascade=orphan"]);
}

#[test]
fn the_claim_of_a_renamed_outbox_grows_or_is_reported_as_unchanged() {
    for (volume, step) in [("size: 50Gi", "patch pvc state-shop-site-0"), ("class: fast", "keeps its size and class")] {
        let renamed = format!("  site: {{ was: web, kubernetes: {{ volume: {{ {volume} }} }},");
        let report = report_after("kubernetes", &[("  web: {", renamed.as_str())]);
        assert_in_order(&report, &["Move the volume", step, "kubectl apply"]);
    }
}

#[test]
fn ending_autoscaling_deletes_no_workload() {
    let report = report_after("kubernetes", &[("prod: {", "prod: { kubernetes: { autoscaling: false },")]);
    assert_in_order(&report, &["Delete the autoscalers", "delete scaledobject shop-billing"]);
    assert!(!report.contains("Delete the workloads"), "{report}");
}

#[test]
fn kubernetes_upgrades_have_exact_steps() {
    insta::assert_snapshot!(history(&KUBERNETES));
}

#[test]
fn compose_upgrades_have_exact_steps() {
    insta::assert_snapshot!(history(&COMPOSE));
}

#[test]
fn systemd_upgrades_have_exact_steps() {
    insta::assert_snapshot!(history(&SYSTEMD));
}

#[test]
fn a_printed_export_is_compared_with_previous_and_reports_renames_without_it() {
    for (args, stop) in [
        (&KUBERNETES[..4], "delete deployment,statefulset shop-log"),
        (&COMPOSE[..4], "compose -p shop stop log"),
        (&SYSTEMD[..2], "disable --now shop-log.service"),
    ] {
        let folder = released();
        let printed = run(folder.path(), args).expect_code(0).stdout;
        fs::write(folder.path().join("deployed"), printed).expect("the file is writable");
        edit(folder.path(), &[CHANGES[7].1, CHANGES[10].1].concat());
        let stderr = export_stderr(folder.path(), args);
        assert!(stderr.contains(stop) && stderr.contains("move its SQLite database"), "{stderr}");
        assert!(stderr.contains("topic `views` was `clicks`") && stderr.contains("topology apply --env"), "{stderr}");
        for previous in ["deployed", args[1]] {
            let steps = steps(&export_stderr(folder.path(), &[args, &["--previous", previous]].concat()));
            assert!(steps.contains("SQLite database") && steps.contains("log"), "{previous}: {steps}");
        }
        assert!(run(folder.path(), &[args, &["--previous", "missing"]].concat()).expect_code(2).stdout.is_empty());
        let foreign = export_stderr(folder.path(), &[args, &["--previous", "topology.yaml"]].concat());
        assert!(foreign.contains("no export of this topology"), "{foreign}");
    }
}

#[test]
fn internal_topics_keep_their_partitions_and_declared_ones_cannot_lose_any() {
    let folder = released();
    let keyed = "keyed: { from: rows, key_by: event }\n      count: { from: keyed,";
    edit(folder.path(), &[("count: { from: rows,", keyed)]);
    export_stderr(folder.path(), &KUBERNETES);
    edit(
        folder.path(),
        &[("picked: { key", "picked: { partitions: 8, key"), ("clicks: { key", "clicks: { partitions: 2, key")],
    );
    let report = export_stderr(folder.path(), &KUBERNETES);
    assert!(report.contains("topic `clicks` has 4 partitions") && !report.contains("repartition count"), "{report}");
    let topics = documents(&folder.path().join("kubernetes/topics.yaml"));
    let partitions = |name| &find(&topics, "KafkaTopic", name)["spec"]["partitions"];
    assert_eq!([partitions("picked"), partitions("shop-count-count-changelog")], [8, 4]);
}

#[test]
fn a_new_namespace_is_a_move_only_within_one_environment() {
    let folder = released();
    let export =
        |args: &[&str]| export_stderr(folder.path(), &[&["export", "kubernetes", "-o", "kubernetes"], args].concat());
    let moved = steps(&export(&["--namespace", "sales"]));
    for command in
        ["delete deployment shop-log --ignore-not-found -n shop", "-n sales create secret", "create -f - -n sales"]
    {
        assert!(moved.contains(command), "{command}: {moved}");
    }
    let other = export(&["--namespace", "test", "--env", "local"]);
    assert!(other.contains("environment `prod` in another namespace") && !other.contains("kubectl delete"), "{other}");
}

#[test]
fn damaged_and_foreign_files_cause_no_deletion() {
    let folder = released();
    let write =
        |name: &str, text: &str| fs::write(folder.path().join("kubernetes").join(name), text).expect("writable");
    write("network.yaml", "apiVersion: apps/v1\nkind: Deployment\nmetadata: { name: postgres }\n");
    write("scaling.yaml", "<<<<<<< HEAD\na: [\n");
    write("kustomization.yaml", "resources: [services.yaml, network.yaml]\n");
    let report = export_stderr(folder.path(), &KUBERNETES);
    assert!(report.contains("`scaling.yaml` of the previous export is not valid YAML"), "{report}");
    assert!(
        report.contains("does not list topics.yaml, users.yaml, scaling.yaml") && !report.contains("postgres"),
        "{report}"
    );
    let own = fs::read_to_string(folder.path().join("kubernetes/kustomization.yaml")).expect("the file exists");
    assert_eq!(own, "resources: [services.yaml, network.yaml]\n");
}

#[test]
fn a_directory_has_one_kustomization_which_keeps_its_name() {
    let folder = released();
    let path = |name: &str| folder.path().join("kubernetes").join(name);
    let export = || {
        assert_eq!(steps(&export_stderr(folder.path(), &KUBERNETES)), "");
        let names = ["Kustomization", "kustomization.yaml", "kustomization.yml"];
        names.into_iter().filter(|name| path(name).exists()).collect::<Vec<_>>()
    };
    assert_eq!(export(), ["Kustomization"]);
    fs::rename(path("Kustomization"), path("kustomization.yml")).expect("the file is writable");
    assert_eq!(export(), ["kustomization.yml"]);
    fs::copy(path("kustomization.yml"), path("Kustomization")).expect("the file is writable");
    edit(folder.path(), &[("  prod:\n", "  prod:\n    kubernetes: { autoscaling: false }\n")]);
    export_stderr(folder.path(), &KUBERNETES);
    assert_eq!(export(), ["kustomization.yml"]);
    assert!(!fs::read_to_string(path("kustomization.yml")).expect("the file exists").contains("scaling.yaml"));
    fs::write(path("kustomization.yaml"), "resources: [services.yaml]\n").expect("the file is writable");
    assert_eq!(export(), ["kustomization.yaml"]);
}

#[test]
fn the_kustomization_neither_removes_nor_deploys_resources_of_the_user() {
    const RESOURCE: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: own }\n";
    let folder = released();
    let path = |name: &str| folder.path().join("kubernetes").join(name);
    let write = |name: &str, text: &str| fs::write(path(name), text).expect("the file is writable");
    let export = || {
        let report = export_stderr(folder.path(), &KUBERNETES);
        (report, fs::read_to_string(path("Kustomization")).expect("part of the export"))
    };
    write("own #1.yml", RESOURCE);
    write("values.yaml", "replicas: 1\n");
    fs::write(path("binary.yaml"), [0xff]).expect("the file is writable");
    fs::create_dir(path("jobs")).expect("the directory is writable");
    let (report, first) = export();
    assert!(first.ends_with(".yaml\n  - \"own #1.yml\"\n"), "{first}");
    assert!(report.contains("does not list `jobs`"), "{report}");

    write("later.yaml", RESOURCE);
    let (report, second) = export();
    assert_eq!(second, first);
    assert!(report.contains("does not list `later.yaml`"), "{report}");

    write("Kustomization", &format!("{first}  - later.yaml\n"));
    fs::remove_file(path("own #1.yml")).expect("the file exists");
    let (report, third) = export();
    assert_eq!(third, first.replace("own #1.yml", "later.yaml"));
    assert!(!report.contains("does not list"), "{report}");
}
