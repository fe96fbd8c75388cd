//! Tests the output for code reviews: `lint --against` in Git hooks and after moves, SARIF, and the findings in the
//! Markdown plan.

use std::fs;
use std::path::Path;

use broker::Cluster;
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::team::Team;
use topology_tests::{binary, project};

use crate::folder::{commit_all, folder, git, write};
use crate::provision::cluster_with_authorizer;

const MANIFEST: &str = "\
topology: meters
version: 1
schemas: { reading: { file: reading.avsc, compatibility: full } }
topics: { readings: { key: string, value: reading, partitions: 4, retention: 35d } }
producers: { gateway: { topics: [readings], external: true } }
consumers: { monitor: { topics: [readings], external: true } }
";

const READING: &str = r#"{"type": "record", "name": "Reading", "fields": [{"name": "id", "type": "string"},
  {"name": "voltage", "type": "double", "default": 230.0}]}"#;

const ALIASED: &str = r#""volts", "aliases": ["voltage"]"#;
const PREFIXED: &str = "environments: { local: { cluster: {}, prefix: dev. } }\n";
const AGAINST: [&str; 5] = ["lint", "--against", "HEAD", "--format", "json"];
const NONE: [&str; 0] = [];

/// A repository whose project is in the directory `kafka`.
fn repository() -> TempDir {
    let repository = folder(&[("kafka/topology.yaml", MANIFEST), ("kafka/reading.avsc", READING)]);
    commit_all(repository.path());
    repository
}

/// One field of each finding of `lint --against HEAD`, sorted.
fn findings(project: &Path, field: &str, variables: &[(&str, &str)]) -> Vec<String> {
    let report = binary::run_with(project, &AGAINST, variables).json();
    let findings = report["diagnostics"].as_array().expect("an array of findings").iter();
    let mut texts: Vec<String> = findings.map(|finding| finding[field].as_str().unwrap_or_default().into()).collect();
    texts.sort();
    texts
}

fn codes(project: &Path) -> Vec<String> {
    findings(project, "code", &[])
}

fn break_schema(project: &Path) {
    write(project, "reading.avsc", &READING.replace("string", "long"));
}

#[test]
fn against_works_with_the_variables_of_a_git_hook() {
    let repository = repository();
    git(repository.path(), &["worktree", "add", "--quiet", "linked"]);
    let linked = repository.path().join(".git/worktrees/linked");
    let hooks = [
        ("linked/kafka", vec![("GIT_DIR", linked.to_str().expect("valid UTF-8"))]),
        ("kafka", vec![("GIT_DIR", ".git"), ("GIT_WORK_TREE", "."), ("GIT_INDEX_FILE", ".git/index")]),
    ];
    for (directory, variables) in hooks {
        let project = repository.path().join(directory);
        assert_eq!(findings(&project, "code", &variables), NONE);
        break_schema(&project);
        assert!(findings(&project, "code", &variables).contains(&"TYPE_MISMATCH".to_owned()), "{directory}");
    }
}

#[test]
fn against_follows_a_project_that_has_moved() {
    let repository = repository();
    let project = repository.path().join("streaming");
    fs::rename(repository.path().join("kafka"), &project).expect("the directory is writable");
    assert_eq!(codes(&project), NONE);
    write(&project, "topology.yaml", &format!("{}{PREFIXED}", MANIFEST.replace("meters", "grid")));
    assert!(codes(&project).contains(&"environment::prefix-changed".to_owned()), "topics match without a prefix");
    write(&project, "topology.yaml", &MANIFEST.replace("meters", "grid").replace("partitions: 4", "partitions: 2"));
    assert!(codes(&project).contains(&"topic::fewer-partitions".to_owned()), "the project is identified by its topics");
    fs::rename(project.join("topology.yaml"), project.join("grid.yml")).expect("the directory is writable");
    break_schema(&project);
    let found = binary::run(&project, &["lint", "--manifest", "grid.yml", "--against", "HEAD"]).expect_code(1).stderr;
    assert!(found.contains("HEAD:kafka/reading.avsc") && !found.contains("Advice"), "{found}");
}

#[test]
fn against_accepts_a_new_project_and_a_first_commit() {
    let (repository, empty) = (repository(), folder(&[]));
    git(empty.path(), &["init", "--quiet"]);
    for project in [repository.path().join("copy"), empty.path().to_owned()] {
        write(&project, "topology.yaml", MANIFEST);
        break_schema(&project);
        let output = binary::run(&project, &["lint", "--against", "HEAD"]).expect_code(0).stderr;
        assert!(output.contains("the project is new since revision `HEAD`"), "{output}");
    }
}

#[test]
fn an_error_does_not_hide_the_findings_of_the_comparison() {
    let repository = repository();
    let project = repository.path().join("kafka");
    break_schema(&project);
    let policy = "policies: { owned: { reason: On-call needs a contact., topics: { require: [owner] } } }\n";
    write(&project, "topology.yaml", &format!("{}{policy}", MANIFEST.replace("retention: 35d", "retension: 1h")));
    let mut found = codes(&project);
    found.dedup();
    assert_eq!(found, ["TYPE_MISMATCH", "manifest::unknown-key", "policy::violation", "topic::shorter-retention"]);
}

#[test]
fn many_warnings_do_not_displace_an_error() {
    let topics: Vec<String> =
        (0..120).map(|number| format!("wide-{number}: {{ value: string, partitions: 2000 }}")).collect();
    let folder =
        project::manifest(&format!("topology: shop\nversion: 1\ntopics: {{ {} }}\ncolour: blue\n", topics.join(", ")));
    let output = binary::run(folder.path(), &["lint"]).expect_code(1).stderr;
    let positions = ["119 more like it", "manifest::unknown-key"].map(|part| output.find(part));
    assert!(positions[0].is_some() && positions.is_sorted() && output.lines().count() < 50, "{output}");
    let verbose = binary::run(folder.path(), &["lint", "--verbose"]).expect_code(1).stderr;
    assert_eq!(verbose.matches("topic::too-many-partitions").count(), 120);
}

#[test]
fn a_revert_of_a_schema_is_a_warning_only_if_apply_deletes_the_newer_version() {
    for (version, code) in [("version: 1", 1), ("version: 2", 0)] {
        let manifest = MANIFEST.replace("version: 1", version).replace("full", "backward");
        let project = folder(&[("topology.yaml", &manifest), ("reading.avsc", READING)]);
        commit_all(project.path());
        write(project.path(), "reading.avsc", &READING.replace("\"string\"", r#"["null", "string"]"#));
        commit_all(project.path());
        write(project.path(), "reading.avsc", READING);
        let output = binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(code).stderr;
        assert_eq!(output.contains("this reverts the schema"), code == 0, "{output}");
        break_schema(project.path());
        binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(1);
    }
}

#[test]
fn a_syntax_error_is_not_reported_as_a_missing_environment() {
    let folder =
        project::manifest("topology: shop\nversion: 1\nenvironments:\n  prod:\n\tcluster: { provider: embedded }\n");
    for command in [&["lint"][..], &["plan"], &["topic", "tail", "orders"]] {
        let output = binary::run(folder.path(), &[command, &["--env", "prod"]].concat()).expect_code(1).stderr;
        assert!(output.contains("yaml::syntax") && !output.contains("no environment"), "{output}");
    }
}

#[test]
fn a_renamed_field_gets_one_finding_and_a_deployment_order() {
    let repository = repository();
    let project = repository.path().join("kafka");
    let moved = r#"{"type": "record", "name": "Reading", "fields": [{"name": "voltages", "type": "double", "default": 230.0},
      {"name": "id", "type": "string"}]}"#;
    for guessed in [&READING.replace("voltage", "volts"), moved] {
        write(&project, "reading.avsc", guessed);
        assert_eq!(codes(&project), ["FIELD_RENAMED"], "{guessed}");
    }
    write(&project, "reading.avsc", &READING.replace("\"voltage\"", ALIASED));
    let order = "the change to subject `readings-value` must be deployed to monitor before gateway";
    let renamed = "field `voltage` is renamed to `volts`, so the old schema reads its default from new data";
    assert_eq!(findings(&project, "message", &[]), [renamed, order]);
    write(&project, "topology.yaml", &MANIFEST.replace("full", "backward"));
    assert_eq!(findings(&project, "message", &[]), [order]);
}

#[test]
fn every_sarif_result_is_in_a_file_of_the_checkout() {
    let repository =
        folder(&[("kafka/topology.yaml", &format!("{MANIFEST}typo: 1\n")), ("kafka/reading.avsc", READING)]);
    commit_all(repository.path());
    let project = repository.path().join("kafka");
    write(&project, "topology.yaml", MANIFEST);
    break_schema(&project);
    for (command, workspace) in [("lint --against HEAD", ".."), ("schema check --against git:HEAD", "missing")] {
        let args: Vec<&str> = command.split(' ').chain(["--format", "sarif"]).collect();
        let sarif = binary::run_with(&project, &args, &[("GITHUB_WORKSPACE", workspace)]).expect_code(1).stdout;
        assert!(!sarif.contains("HEAD%3A"), "{sarif}");
        let sarif: Value = serde_json::from_str(&sarif).expect("SARIF is JSON");
        let results = sarif["runs"][0]["results"].as_array().expect("an array of results").iter();
        let mut files: Vec<_> =
            results.map(|result| &result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"]).collect();
        files.dedup();
        assert_eq!(files, ["kafka/topology.yaml", "kafka/reading.avsc"], "{command}");
    }
}

#[test]
fn the_markdown_plan_has_every_finding_and_the_deployment_order() {
    assert_markdown_plan(MANIFEST);
}

#[test]
fn the_markdown_plan_of_an_environment_with_a_prefix_has_each_finding_once() {
    assert_markdown_plan(&format!("{MANIFEST}{PREFIXED}"));
}

fn assert_markdown_plan(manifest: &str) {
    let repository = folder(&[("kafka/topology.yaml", manifest), ("kafka/reading.avsc", READING)]);
    commit_all(repository.path());
    let project = repository.path().join("kafka");
    let up = binary::run(&project, &["up", "--detach", "--wait", "--any-port", "--no-console"]);
    write(&project, "reading.avsc", &READING.replace("\"voltage\"", ALIASED));
    write(&project, "topology.yaml", &manifest.replace("35d }", "1h }, spare: { value: string }"));
    let alone = binary::run(&project, &["plan", "--format", "markdown"]);
    let compared = binary::run(&project, &["plan", "--format", "markdown", "--against", "HEAD"]);
    binary::run(&project, &["down"]).expect_code(0);
    up.expect_code(0);

    let (alone, compared) = (alone.expect_code(0).stdout, compared.expect_code(0).stdout);
    for part in
        ["#### Deployment order (1)", "monitor before gateway", "FIELD_RENAMED", "topic::unused", "services (2)"]
    {
        assert!(alone.contains(part) && compared.contains(part), "{part}: {alone}{compared}");
    }
    let messages = findings(&project, "message", &[]);
    assert_eq!(messages.len(), 4, "{messages:?}");
    assert!(messages.iter().all(|message| compared.matches(message).count() == 1), "{messages:?}: {compared}");
}

#[test]
fn the_markdown_plan_of_a_manifest_with_errors_has_its_findings() {
    let repository = repository();
    let project = repository.path().join("kafka");
    write(&project, "topology.yaml", &MANIFEST.replace("partitions: 4", "partitions: 2, colour: blue"));
    let comment = binary::run(&project, &["plan", "--format", "markdown", "--against", "HEAD"]).expect_code(1).stdout;
    assert!(comment.starts_with("<!-- topology-plan: meters local -->\n"), "{comment}");
    assert!(comment.contains("manifest::unknown-key") && comment.contains("topic::fewer-partitions"), "{comment}");
}

#[test]
fn the_markdown_plan_has_its_findings_without_a_cluster() {
    let repository = repository();
    let project = repository.path().join("kafka");
    write(&project, "topology.yaml", &MANIFEST.replace("35d", "1h"));
    let comment = binary::run(&project, &["plan", "--format", "markdown", "--against", "HEAD"]).expect_code(3).stdout;
    assert!(comment.starts_with("<!-- topology-plan: meters local -->\n"), "{comment}");
    assert!(comment.contains("No plan: the cluster") && comment.contains("topic::shorter-retention"), "{comment}");
}

#[test]
fn the_markdown_plan_shows_an_allowed_change_with_its_reason() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let declared = "topics: { notes: { value: string, retention: 9d } }\n";
    let servers = cluster.bootstrap_servers();
    let team = Team::new("desk", &servers, declared);
    commit_all(team.folder());
    team.declare(&declared.replace("9d", "1h, allow: { topic::shorter-retention: it is unused }"));
    team.expect(&["plan", "--format", "markdown", "--against", "HEAD"], 0, &["from 9d to 1h; allowed: it is unused"]);
}

#[test]
fn plan_against_fails_like_lint_and_counts_services_and_principals_separately() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let declared = "topics: { notes: { value: string } }\nproducers: { web: { topics: [notes] } }\n\
                    access: { grants: [{ principal: \"User:audit\", read: [notes] }] }\n";
    let team = Team::new("desk", &servers, declared);
    commit_all(team.folder());
    team.declare(&declared.replace("string", "long"));
    let parts = ["topic::format-changed", "Affected services (1)", "Affected principals ("];
    team.expect(&["plan", "--format", "markdown", "--against", "HEAD"], 1, &parts);
}

#[test]
fn another_framing_is_a_change_of_format() {
    let manifest = |framing: &str| {
        format!(
            "topology: desk\nversion: 1\nschemas: {{ note: note.json }}\n\
             topics: {{ notes: {{ value: note, framing: {framing} }} }}\n"
        )
    };
    for (before, after) in [("confluent", "none"), ("none", "confluent")] {
        let project = folder(&[("topology.yaml", &manifest(before)), ("note.json", r#"{"type": "object"}"#)]);
        commit_all(project.path());
        fs::write(project.path().join("topology.yaml"), manifest(after)).expect("the directory is writable");
        let output = binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(1);
        let text = format!("{}{}", output.stdout, output.stderr);
        assert!(text.contains(&format!("this was `framing: {before}`")), "{text}");
    }
}

#[test]
fn a_plain_json_key_changes_with_its_framing_and_the_order_of_its_properties() {
    let manifest = "topology: desk\nversion: 1\nschemas: { id: id.json }\n\
                    topics: { notes: { key: id, key_framing: none, value: string } }\n";
    let schema = |[first, second]: [&str; 2], title: &str| {
        let properties = format!(r#""{first}": {{"type": "string"}}, "{second}": {{"type": "string"}}"#);
        format!(r#"{{"title": "{title}", "type": "object", "properties": {{{properties}}}, "required": ["a", "b"]}}"#)
    };
    let project = folder(&[("topology.yaml", manifest), ("id.json", &schema(["a", "b"], "Id"))]);
    commit_all(project.path());
    let findings = |file: &str, text: String| {
        fs::write(project.path().join(file), text).expect("the directory is writable");
        binary::run(project.path(), &["lint", "--against", "HEAD"]).transcript()
    };
    assert!(findings("id.json", schema(["b", "a"], "Id")).contains("topic::encoding-changed"));
    assert!(!findings("id.json", schema(["a", "b"], "Key")).contains("topic::encoding-changed"));
    assert!(findings("topology.yaml", manifest.replace("none", "confluent")).contains("this was `key_framing: none`"));
}

#[test]
fn the_workflow_of_a_new_project_runs_the_tests_of_the_manifest() {
    let directory = folder(&[]);
    binary::run(directory.path(), &["new", "shop", "--language", "none"]).expect_code(0);
    let project = directory.path().join("shop");
    let workflow = fs::read_to_string(project.join(".github/workflows/ci.yml")).expect("the workflow exists");
    let step = workflow
        .lines()
        .find_map(|line| line.trim().strip_prefix("run: topology test"))
        .expect("the workflow has the step");
    // This manifest has no tests, and its workflow must pass.
    binary::run(&project, &["test"].into_iter().chain(step.split_whitespace()).collect::<Vec<_>>()).expect_code(0);
    binary::run(&project, &["test"]).expect_code(2);
}

#[test]
fn a_plan_warns_that_strimzi_deletes_the_acls_that_it_creates() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team =
        Team::new("desk", &servers, "access: { acls: [{ principal: \"User:audit\", allow: read, topic: notes }] }\n");
    assert!(!binary::run(team.folder(), &["plan"]).expect_code(0).stdout.contains("User Operator"));
    project::edit(&team.folder().join("topology.yaml"), "registry: none", "registry: none, profile: strimzi");
    team.expect(&["plan"], 0, &["User Operator deletes ACLs"]);
}

#[test]
fn keys_move_with_their_partitioner_and_with_the_schema_of_a_stock_serializer() {
    let moves = |before: (&str, &str), after: (&str, &str), doc: &str| {
        let manifest = |(topic, producer): (&str, &str)| {
            format!(
                "topology: desk\nversion: 1\nschemas: {{ id: id.avsc }}\n\
                 topics: {{ notes: {{ key: id, value: string{topic} }} }}\n\
                 producers: {{ web: {{ topics: [notes], external: true{producer} }} }}\n"
            )
        };
        let schema = |doc: &str| format!(r#"{{"type": "record", "name": "Id", "doc": "{doc}", "fields": []}}"#);
        let project = folder(&[("topology.yaml", &manifest(before)), ("id.avsc", &schema("An id."))]);
        commit_all(project.path());
        write(project.path(), "topology.yaml", &manifest(after));
        write(project.path(), "id.avsc", &schema(doc));
        codes(project.path()).contains(&"topic::encoding-changed".to_owned())
    };
    let (stock, generated) = ("", ", language: python");
    let (pinned, crc32) = (", key_version: 1", ", partitioner: crc32");
    assert!(moves((pinned, stock), (pinned, stock), "Another text."));
    assert!(!moves((pinned, generated), (pinned, generated), "Another text."));
    assert!(moves((crc32, stock), ("", stock), "An id."));
    assert!(moves(("", generated), (crc32, generated), "An id."));
    assert!(!moves(("", stock), (crc32, generated), "An id."));
}
