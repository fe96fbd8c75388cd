//! Tests environments that share a cluster. A prefix isolates them; otherwise, a plan names the other environment.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use broker::Cluster;
use kafka_protocol::messages::{ListGroupsRequest, ListTransactionsRequest, MetadataRequest};
use serde_json::Value;
use topology_tests::binary::{self, Outcome};
use topology_tests::process::ChildGuard;
use topology_tests::registry::Registry;
use topology_tests::up::Up;
use topology_tests::{latin1_header, poll, project, protocol};

/// A project and the cluster of all its environments.
struct Shared<'p> {
    folder: &'p Path,
    servers: String,
    registry: String,
    _cluster: Cluster,
}

impl<'p> Shared<'p> {
    fn new(folder: &'p Path) -> Self {
        let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
        Self { folder, servers: cluster.bootstrap_servers(), registry: String::new(), _cluster: cluster }
    }

    fn variables(&self) -> [(&str, &str); 2] {
        [("BROKERS", &self.servers), ("REGISTRY", &self.registry)]
    }

    fn attempt(&self, line: &str) -> Outcome {
        let target = binary::target();
        let variables = [&self.variables()[..], &[("CARGO_TARGET_DIR", target.as_str())]].concat();
        binary::run_with(self.folder, &line.split(' ').collect::<Vec<_>>(), &variables)
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        self.attempt(line).expect_code(0).stdout
    }

    fn topics(&self) -> BTreeSet<String> {
        let topics = protocol::request(&self.servers, 9, &MetadataRequest::default().with_topics(None)).topics;
        let names = topics.into_iter().filter_map(|topic| Some(topic.name?.to_string()));
        names.filter(|name| !name.starts_with('_')).collect()
    }

    fn groups(&self) -> BTreeSet<String> {
        let groups = protocol::request(&self.servers, 3, &ListGroupsRequest::default()).groups;
        groups.into_iter().map(|group| group.group_id.to_string()).collect()
    }

    /// The transactional ids except the registry's. Each is cut after the service's name, because the rest names the
    /// host and the instance.
    fn transactional_ids(&self) -> BTreeSet<String> {
        let states = protocol::request(&self.servers, 0, &ListTransactionsRequest::default()).transaction_states;
        let ids = states.into_iter().map(|state| state.transactional_id.to_string());
        let ids = ids.filter(|id| id != "_schemas-writer");
        ids.map(|id| id.split_inclusive("tally-").next().unwrap_or_default().to_owned()).collect()
    }

    fn subjects(&self) -> Result<BTreeSet<String>, String> {
        let mut response =
            ureq::get(format!("{}/subjects", self.registry)).call().map_err(|error| error.to_string())?;
        response.body_mut().read_json().map_err(|error| error.to_string())
    }

    /// Waits until the records of a topic, as `key=value`, are exactly these.
    #[track_caller]
    fn expect(&self, environment: &str, topic: &str, expected: &[&str]) {
        poll::until(&format!("`{topic}` of `{environment}` has {expected:?}"), 90, || {
            let lines = self.run(&format!("topic tail {topic} --env {environment} --until-end --format json"));
            let records = lines.lines().map(|line| serde_json::from_str::<Value>(line).expect("valid JSON"));
            let found: Vec<String> = records
                .map(|record| format!("{}={}", record["key"].as_str().unwrap_or_default(), record["value"]))
                .collect();
            if found == expected { Ok(()) } else { Err(format!("{found:?}")) }
        });
    }

    /// One line for each step of a plan, with its id and its risks.
    fn risks(&self, arguments: &str) -> String {
        let plan: Value =
            serde_json::from_str(&self.run(&format!("plan --format json {arguments}"))).expect("valid JSON");
        let steps = plan["steps"].as_array().expect("a plan has steps").iter();
        steps.map(|step| format!("{} {}", step["id"], step["risks"])).collect::<Vec<_>>().join("\n")
    }
}

/// These names, and each of them with the prefix.
fn in_both(names: &[&str]) -> BTreeSet<String> {
    names.iter().flat_map(|name| [(*name).to_owned(), format!("dev.{name}")]).collect()
}

const ENVIRONMENTS: &str = "topology: shop
version: 1
defaults: { topics: { replication_factor: 1 } }
environments:
  staging: { cluster: &cluster { provider: external, bootstrap_servers: '${BROKERS}', brokers: 1 } }
  dev: { cluster: *cluster, topics: { orders: { retention: 30d } } }
topics:
  orders: { key: string, value: string, retention: 30d }
  traces: { value: string, environments: [staging] }
producers:
  web: { topics: [orders], external: true }
  probe: { topics: [traces], external: true, environments: [staging] }
consumers:
  billing: { topics: [orders], command: [cat] }
";

#[test]
fn a_plan_names_the_other_environment_until_a_prefix_separates_them() {
    let folder = project::manifest(ENVIRONMENTS);
    let (shared, manifest) = (Shared::new(folder.path()), folder.path().join("topology.yaml"));
    shared.run("apply --yes --env staging");
    let deleted = shared.risks("--env dev --delete");
    assert!(deleted.contains("topic/traces/delete") && deleted.contains("environment `staging`"), "{deleted}");
    assert!(shared.run("plan --env dev").contains("Not declared for environment dev"));
    assert!(shared.run("plan --env dev --delete").contains("does not declare it for environment `dev`"));

    // An `apply` without steps also records that the environment uses the topic.
    shared.run("apply --yes --env dev");
    project::edit(&manifest, "string, retention: 30d", "string, retention: 1h");
    let shortened = shared.risks("--env staging");
    assert!(shortened.contains("environment `dev`"), "{shortened}");

    project::edit(&manifest, "dev: { cluster: *cluster,", "dev: { cluster: *cluster, prefix: dev.,");
    let moved = shared.risks("--env dev --delete");
    assert!(moved.starts_with("\"topic/dev.orders/create\"") && moved.lines().count() == 1, "{moved}");
    assert!(moved.contains("has used topic `orders` before its prefix changed"), "{moved}");
    shared.run("apply --yes --env dev --delete");
    shared.run("apply --yes --env staging --delete");
    assert_eq!(shared.topics(), ["dev.orders", "orders", "traces"].map(str::to_owned).into());
    project::edit(&manifest, "retention: 1h", "retention: 1m");
    let alone = shared.risks("--env staging");
    assert!(alone.contains("topic/orders/") && !alone.contains("`dev`"), "{alone}");

    // Declared names on the command line never reach the other environment.
    shared.run("topic produce orders --env dev --key a mine");
    shared.expect("dev", "dev.orders", &["a=\"mine\""]);
    shared.expect("staging", "orders", &[]);
    assert!(shared.attempt("topic produce traces --env dev x").expect_code(2).stderr.contains("no topic `dev.traces`"));
    assert!(shared.run("offsets show shop-billing --env dev").contains("group dev.shop-billing"));
    shared.run("destroy --yes --env dev --accept-loss dev.orders");
    assert_eq!(shared.topics(), ["orders", "traces"].map(str::to_owned).into());
}

#[test]
fn services_and_exports_get_the_names_of_their_environment() {
    let folder = project::manifest(
        &ENVIRONMENTS.replace("dev: { cluster: *cluster,", "dev: { cluster: *cluster, prefix: dev.,"),
    );
    let run =
        |args: &[&str]| binary::run_with(folder.path(), args, &[("BROKERS", "127.0.0.1:9")]).expect_code(0).stdout;
    let variables = run(&["env", "billing", "--env", "dev", "--format", "dotenv"]);
    for line in ["TOPOLOGY_KAFKA_PREFIX=dev.", "TOPOLOGY_GROUP_ID=dev.shop-billing", "TOPOLOGY_INPUT_TOPICS=dev.orders"]
    {
        assert!(variables.lines().any(|found| found == line), "{line} in {variables}");
    }
    assert!(!run(&["env", "billing", "--env", "staging", "--format", "dotenv"]).contains("PREFIX"));
    let absent = binary::run(folder.path(), &["env", "probe", "--env", "dev"]).expect_code(2).stderr;
    assert!(absent.contains("`probe` does not exist in the selected environment"), "{absent}");
    for format in ["kubernetes", "compose"] {
        let exported = run(&["export", format, "--env", "dev"]);
        assert!(exported.contains("TOPOLOGY_KAFKA_PREFIX") && !exported.contains("traces"), "{exported}");
    }
    // The generated code is the same in an environment that lacks a service.
    fs::write(folder.path().join("topology.yaml"), ENVIRONMENTS.replace("[traces], external: true", "[traces]"))
        .expect("the directory is writable");
    project::edit(
        &folder.path().join("topology.yaml"),
        "dev: { cluster: *cluster,",
        "dev: { cluster: *cluster, prefix: dev.,",
    );
    run(&["generate", "--env", "staging"]);
    run(&["generate", "--env", "dev", "--check"]);
    run(&["generate", "--env", "dev"]);
    assert!(folder.path().join("services/probe/src/main.rs").exists());
}

/// `staging` has no prefix, and the prefix of `eu` begins with the prefix of `dev`.
const OVERLAPPING: &str = "topology: shop
version: 1
defaults: { topics: { replication_factor: 1, partitions: 1 } }
environments:
  staging: { cluster: &cluster { provider: external, bootstrap_servers: '${BROKERS}', brokers: 1 } }
  dev: { cluster: *cluster, prefix: dev., topics: { rates: { prefixed: false } } }
  eu: { cluster: *cluster, prefix: dev.eu. }
topics:
  orders: { key: string, value: string }
  rates: { key: string, value: string, retention: 30d }
consumers:
  billing: { topics: [orders, rates], on_error: { retries: 0, then: dead_letter } }
";

#[test]
fn offsets_are_not_imported_into_another_environment() {
    let folder = project::manifest(OVERLAPPING);
    let shared = Shared::new(folder.path());
    shared.run("apply --yes --env eu");
    shared.run("offsets reset billing --to earliest --env eu");
    let exported = shared.run("offsets export --env eu");
    fs::write(folder.path().join("eu.json"), exported).expect("the directory is writable");
    shared.run("offsets import --file eu.json --env eu");
    for environment in ["staging", "dev"] {
        let refusal =
            shared.attempt(&format!("offsets import --file eu.json --env {environment}")).expect_code(2).stderr;
        assert!(refusal.contains("group `dev.eu.shop-billing` belongs to another environment"), "{refusal}");
    }
}

#[test]
fn a_dead_letter_is_selected_by_the_declared_name_of_its_topic() {
    let folder = project::manifest(OVERLAPPING);
    let shared = Shared::new(folder.path());
    shared.run("apply --yes --env dev");
    let missing = shared.attempt("dlq show billing orders:0:7 --env dev").expect_code(2).stderr;
    assert!(missing.contains("no dead letter for record dev.orders:0:7"), "{missing}");
}

#[test]
fn a_plan_names_the_environment_with_which_it_shares_a_topic() {
    let folder = project::manifest(OVERLAPPING);
    let shared = Shared::new(folder.path());
    shared.run("apply --yes --env dev");
    shared.run("apply --yes --env staging");
    project::edit(&folder.path().join("topology.yaml"), "retention: 30d", "retention: 1h");
    let risks = shared.risks("--env dev");
    assert!(risks.contains("also changes for environment `staging` on the same cluster"), "{risks}");
    let refusal = shared.attempt("plan --env staging --format json").expect_code(1).stdout;
    assert!(refusal.contains("apply `dev` first") && !refusal.contains("adopt"), "{refusal}");
}

#[test]
fn an_import_does_not_add_the_prefix_again() {
    let folder = project::manifest(OVERLAPPING);
    let shared = Shared::new(folder.path());
    shared.run("apply --yes --env dev");
    shared.run("import copy --manifest topology.yaml --env dev");
    let manifest = fs::read_to_string(folder.path().join("copy/topology.yaml")).expect("the manifest is written");
    assert!(manifest.contains("dev.orders") && !manifest.contains("prefix:"), "{manifest}");
}

#[test]
fn a_query_finds_a_processor_that_the_first_environment_lacks() {
    let processor = "processors:
  count: { environments: [dev], flow: { orders: { source: orders }, counts: { from: orders, aggregate: count(), into: long } } }
";
    let folder = project::manifest(&format!("{OVERLAPPING}{processor}"));
    let stderr = binary::run(folder.path(), &["query", "count"]).expect_code(3).stderr;
    assert!(stderr.contains("no local environment is running"), "{stderr}");
}

#[test]
fn only_the_environment_that_protects_a_topic_can_remove_the_protection() {
    // With a prefix, `dev` owns the topic and `prod` only declares it. Without one, they are the same owner.
    for (prefix, sharing) in [("prefix: dev.", ", topics: { ledger: { prefixed: false } }"), ("", "")] {
        let manifest = |dev: &str, prod: &str, topics: &str| {
            format!(
                "topology: shop
version: 1
defaults: {{ topics: {{ replication_factor: 1 }} }}
environments:
  dev: {{ cluster: &cluster {{ provider: external, bootstrap_servers: '${{BROKERS}}', brokers: 1 }}, {prefix}{dev} }}
  prod: {{ cluster: *cluster, {prod} }}
topics: {{ notes: {{ value: string }}, {topics} }}
"
            )
        };
        let ledger = "ledger: { value: string }";
        let protected = manifest(sharing, "topics: { ledger: { protected: true } }", ledger);
        let unprotected = manifest(sharing, "", ledger);
        let removed = manifest("", "", "");
        let folder = project::manifest(&protected);
        let shared = Shared::new(folder.path());
        let declare = |text: &str| fs::write(folder.path().join("topology.yaml"), text).expect("the file is writable");
        shared.run("apply --yes --env dev");
        shared.run("apply --yes --env prod");
        declare(&unprotected);
        shared.run("apply --yes --env dev");
        declare(&removed);
        shared.run("apply --yes --env prod");
        let refusal = shared.attempt("apply --yes --env dev --delete").expect_code(1).stdout;
        assert!(refusal.contains("it is protected") && refusal.contains("environment `prod` of"), "{refusal}");

        declare(&unprotected);
        shared.run("apply --yes --env prod");
        declare(&removed);
        shared.run("apply --yes --env prod");
        shared.run("apply --yes --env dev --delete");
        assert!(!shared.topics().contains("ledger"));
    }
}

#[test]
fn a_restart_leaves_the_instances_of_another_environment_running() {
    let manifest = ENVIRONMENTS.replace("dev: { cluster: *cluster,", "dev: { cluster: *cluster, prefix: dev.,");
    let folder = project::manifest(&manifest.replace("[cat]", "[sleep, '600']"));
    let shared = Shared::new(folder.path());
    shared.run("apply --yes --env staging");
    shared.run("apply --yes --env dev");
    let mut up = Up::start_with(folder.path(), &["--env", "dev"], &shared.variables());
    up.wait_for("in environment dev after", 0, 120);
    for (environment, is_stopped) in [("staging", false), ("dev", true)] {
        let reset = format!("offsets reset billing --to earliest --restart --env {environment}");
        let stderr = shared.attempt(&reset).expect_code(0).stderr;
        assert_eq!(stderr.contains("Stopped billing"), is_stopped, "{stderr}");
    }
    up.stop();
}

#[cfg(test)]
mod compiled {
    use super::*;

    #[test]
    fn one_build_runs_in_two_environments_on_one_cluster() {
        let folder = project::fixture("prefixes", "it-prefixes");
        let mut shared = Shared::new(&folder);
        let registry = Registry::spawn(&shared.servers, &[]);
        shared.registry.clone_from(&registry.url);
        poll::until("the registry responds", 60, || shared.subjects());
        let rates = project::manifest(
            "topology: rates\nversion: 1\ntopics: { rates: { key: string, value: long, cleanup: compact, replication_factor: 1 } }",
        );
        binary::run(rates.path(), &["apply", "--yes", "--bootstrap-servers", &shared.servers]).expect_code(0);
        shared.run("topic produce rates --env dev --key tea 10");
        for environment in ["prod", "dev"] {
            shared.run(&format!("apply --yes --env {environment}"));
            shared.run(&format!(
                "topic produce visits --env {environment} --key {environment} --timestamp 2020-01-01T00:00:00Z 1"
            ));
        }

        // `up` builds and runs `dev`. The same executables run `prod`, with the same state directory and the same database.
        let mut up = Up::start_with(&folder, &["--env", "dev"], &shared.variables());
        up.wait_for("in environment dev after", 0, 600);
        shared.expect("dev", "visits", &["dev=1", "main=1"]);
        let prod = ["tally", "till"].map(|name| {
            let mut service = Command::new(Path::new(&binary::target()).join("debug").join(name));
            service.current_dir(&folder).env("TOPOLOGY_BOOTSTRAP_SERVERS", &shared.servers);
            service.env("TOPOLOGY_SCHEMA_REGISTRY_URL", &shared.registry).env("TOPOLOGY_MAX_PRODUCER_DELAY", "2s");
            service.env("TOPOLOGY_STATE_DIR", ".topology/dev/state").env("TOPOLOGY_SETTING_SHOP", "mall");
            service.stderr(File::create(folder.join(format!("{name}.log"))).expect("the directory is writable"));
            ChildGuard::spawn(&mut service)
        });
        shared.expect("prod", "visits", &["prod=1", "mall=1"]);
        for (environment, pieces) in [("dev", 1), ("prod", 7)] {
            shared.run(&format!("topic produce sales --env {environment} --key tea {{\"pieces\":{pieces}}}"));
        }
        shared.expect("dev", "totals", &["all=10"]);
        shared.expect("prod", "totals", &["all=70"]);
        // The visit from the outbox has advanced the watermark across the repartition topic.
        shared.expect("dev", "minutes", &["DEV=1"]);
        shared.expect("prod", "minutes", &["PROD=1"]);
        latin1_header::write(&shared.servers, "dev.sales", "not a sale");
        let dead_letters = |environment| {
            let topic = format!("topic tail tills-tally-dead-letters --env {environment} --until-end --format json");
            shared.run(&topic).lines().count()
        };
        poll::until("the record is dead-lettered", 60, || {
            (dead_letters("dev") == 1).then_some(()).ok_or("not yet".to_owned())
        });
        assert_eq!(dead_letters("prod"), 0);
        assert!(shared.run("status").contains("dev.tills-tally"));

        let mut topics = in_both(&[
            "sales",
            "visits",
            "cleared",
            "totals",
            "minutes",
            "tills-tally-all-repartition",
            "tills-tally-by-shop-repartition",
            "tills-tally-totals-changelog",
            "tills-tally-minutes-changelog",
            "tills-tally-retry",
            "tills-tally-dead-letters",
        ]);
        topics.insert("rates".to_owned());
        assert_eq!(shared.topics(), topics);
        assert_eq!(shared.groups(), in_both(&["tills-tally", "tills-till.outbox"]));
        assert_eq!(shared.transactional_ids(), in_both(&["tills-tally-", "tills-till.outbox"]));
        assert_eq!(shared.subjects(), Ok(in_both(&["money.proto", "tills.Sale", "cleared-value"])));

        // State is rebuilt and restored under the prefix, and the plan accepts what the service has recorded.
        shared.run("replay tally --env dev --restart --yes");
        shared.run("topic produce sales --env dev --key tea {\"pieces\":2}");
        shared.expect("dev", "totals", &["all=10", "all=30"]);
        shared.expect("prod", "totals", &["all=70"]);
        let plan = shared.run("plan --env dev --detailed-exitcode");
        assert!(!plan.contains("rebuil"), "{plan}");
        up.stop();
        drop(prod);
    }
}
