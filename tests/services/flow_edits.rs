//! Edits that only the flow records reveal. `lint --against`, `plan`, `apply` and the service refuse each, and accept it
//! after the remedy that they name. `lint` and `plan` accept the edits that a migration of [`paths`] covers.
//!
//! No service is built here. A [`stand_in`] runs each processor with the flow record from its generated code.

mod acls;
mod leftovers;
mod paths;
mod remedy;
mod resets;
pub(crate) mod stand_in;

use std::fmt::Write as _;
use std::fs;
use std::process::Command;
use std::time::Duration;

use broker::Cluster;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::poll;

use crate::admin::{self, Servers as _};
use crate::checkpoints;
use crate::process::{ROLE, Service};
pub(crate) use acls::{
    a_plan_without_read_refuses_only_a_path_with_records,
    a_refused_edit_gets_its_topics_before_the_remedy_and_its_acls_after_it, apply_marks_the_conflicts_that_acls_hide,
};
pub(crate) use leftovers::{
    a_migration_ends_the_wait_of_an_added_path, a_refusal_names_the_deletion_of_a_leftover_changelog,
    a_replay_after_a_recreated_source_requires_confirmation, a_source_that_is_replaced_during_an_upgrade_needs_offsets,
    a_stage_whose_changelog_was_deleted_returns_with_empty_state, an_accepted_removal_outlives_the_offsets,
};
pub(crate) use paths::{
    a_migration_bypasses_a_copy_under_traffic_while_its_writer_continues,
    a_path_is_migrated_after_a_part_of_it_was_deployed,
    an_interrupted_path_migration_lets_one_path_run_and_is_finished_by_the_next,
    paths_and_their_rollbacks_are_migrated_under_traffic_with_derived_acls,
};
use remedy::Remedy;
pub(crate) use resets::{
    a_plan_and_a_reset_count_the_deleted_records_of_a_source, a_reset_names_the_stores_that_would_count_again,
    a_reset_needs_no_confirmation_if_the_stores_ignore_repeats,
};

const MANIFEST: &str = "\
topology: shop
version: 1
environments: { local: { cluster: { provider: external, bootstrap_servers: [SERVERS], brokers: 1 }, registry: none } }
defaults: { topics: { partitions: PARTITIONS, replication_factor: 1 } }
topics: { a: &t { key: string, value: long }, b: *t, x: *t, y: *t, z: *t, rows: { <<: *t, cleanup: compact } }
processors:
";
const ALLOW: &str = "    allow: { flow::state-changed: it is rebuilt }\n";
const COPY: &str = "filter: event > 0";
const COUNT: &str = "aggregate: count(), into: long";
const HOLD: &str = "suppress: 1m";

/// The name of a processor, and the rest of its declaration.
type Declaration = (&'static str, String);

/// A project in a Git repository, and its cluster.
struct Shop {
    folder: TempDir,
    cluster: Cluster,
    /// Whether the services log in, and have only their derived ACLs.
    has_acls: bool,
    partitions: u8,
}

/// A processor with one stage, `middle`, between a source and a sink.
fn processor(name: &'static str, source: &str, operation: &str, sink: &str) -> Declaration {
    let stages = format!("all: {{ source: {source} }}\n      middle: {{ from: all, {operation} }}");
    (name, format!("    flow:\n      {stages}\n      out: {{ from: middle, sink: {sink} }}\n"))
}

/// Appends lines to a declaration.
fn with((name, declaration): Declaration, lines: &str) -> Declaration {
    (name, declaration + lines)
}

impl Shop {
    /// Deploys these processors, and lets each process a record.
    fn after(processors: &[Declaration]) -> Self {
        Self::on(admin::cluster(), processors)
    }

    fn on(cluster: Cluster, processors: &[Declaration]) -> Self {
        let shop = Self::empty(cluster);
        shop.deploy(processors);
        shop
    }

    fn empty(cluster: Cluster) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let shop =
            Self { folder, has_acls: !cluster.bootstrap_servers_of(acls::LISTENER).is_empty(), cluster, partitions: 1 };
        shop.git(&["init", "--quiet"]);
        shop
    }

    fn deploy(&self, processors: &[Declaration]) {
        self.declare(processors, "");
        self.run(&["apply", "--yes"]).expect_code(0);
        self.git(&["add", "topology.yaml"]);
        self.git(&[
            "-c",
            "user.name=test",
            "-c",
            "user.email=test@example.com",
            "commit",
            "--quiet",
            "--message=deploy",
        ]);
        for (name, _) in processors {
            self.process_record(name);
        }
    }

    fn declare(&self, processors: &[Declaration], allow: &str) {
        let mut manifest = MANIFEST
            .replace("PARTITIONS", &self.partitions.to_string())
            .replace("SERVERS", &format!("\"{}\"", self.cluster.servers()));
        for (name, declaration) in processors {
            write!(manifest, "  {name}:\n{allow}{declaration}").ok();
        }
        manifest.push_str(if self.has_acls { acls::ACCESS } else { "" });
        fs::write(self.folder.path().join("topology.yaml"), manifest).expect("the manifest is writable");
        if allow.is_empty() {
            self.run(&["generate"]).expect_code(0);
        }
    }

    fn git(&self, arguments: &[&str]) {
        let status = Command::new("git").args(arguments).current_dir(self.folder.path()).status();
        assert!(status.expect("Git is installed").success());
    }

    fn run(&self, arguments: &[&str]) -> Outcome {
        binary::run(self.folder.path(), arguments)
    }

    /// The lines of the flow record in the generated code of a processor.
    fn flow_record(&self, name: &str) -> String {
        let code = fs::read_to_string(self.folder.path().join(format!("generated/{name}/src/lib.rs")));
        let code = code.expect("the processor was generated");
        let list = code.split_once("FLOW_RECORD: &[&str] =").and_then(|(_, rest)| rest.split_once(']'));
        list.expect("it declares its flow").0.split('"').skip(1).step_by(2).collect::<Vec<_>>().join("\n")
    }

    fn start(&self, name: &str, arguments: &[&str]) -> Service {
        self.start_instance(name, "0", arguments)
    }

    fn start_instance(&self, name: &str, instance: &str, arguments: &[&str]) -> Service {
        let program = std::env::current_exe().expect("the test has an executable");
        let variables =
            [(ROLE, stand_in::ROLE), (stand_in::FLOW, &self.flow_record(name)), ("TOPOLOGY_INSTANCE", instance)];
        let mut command = Command::new(program);
        if self.has_acls {
            return self.start_with_login(name, command.args(arguments), &variables);
        }
        Service::start_command(command.args(arguments), &self.cluster, &variables)
    }

    /// Writes one record for each of the first `keys` keys.
    fn write(&self, topic: &str, keys: usize) {
        let producer: BaseProducer = admin::client(&self.cluster, &[("partitioner", "murmur2")]);
        for key in (0..keys).map(|key| key.to_string()) {
            producer.send(BaseRecord::to(topic).key(&key).payload(&1_i64.to_be_bytes())).expect("the queue has room");
        }
        producer.flush(Duration::from_secs(30)).expect("the records are written");
    }

    /// Runs a processor until it has committed one more record of its source.
    #[track_caller]
    fn process_record(&self, name: &str) {
        let (record, service) = (self.flow_record(name), self.start(name, &[]));
        let [group, source] = ["group", "source"].map(|keyword| stand_in::fields(&record, keyword)[0]);
        service.wait_ready();
        self.write(source, 1);
        poll::until("the record is processed", 60, || {
            admin::check_caught_up(&self.cluster, group, source).map_err(|_| service.output())
        });
        service.stop();
    }

    /// Runs a processor until it has no lag in a source.
    #[track_caller]
    fn catch_up(&self, name: &str, source: &str) {
        let service = self.start(name, &[]);
        admin::wait_caught_up(&self.cluster, &format!("shop-{name}"), source);
        service.stop();
    }

    /// Checks that a processor cannot start at the end of a topic, with these parts in the error.
    #[track_caller]
    fn expect_unfinished(&self, name: &str, topic: &str, parts: &[&str]) {
        let refused = self.run(&["offsets", "reset", name, "--topic", topic, "--to", "latest"]).expect_code(2);
        binary::assert_contains(&refused.stderr.split_whitespace().collect::<Vec<_>>().join(" "), parts);
    }

    fn expire_offsets(&self, group: &str) {
        checkpoints::delete_group(&self.cluster, group);
    }

    /// Like `process_record`, while a processor downstream is deployed too.
    #[track_caller]
    fn process_record_beside(&self, name: &str, downstream: &str) {
        let downstream = self.start(downstream, &[]);
        self.process_record(name);
        downstream.wait_ready();
        downstream.stop();
    }

    /// Checks that a processor refuses to start, with these parts in its output.
    #[track_caller]
    fn expect_exit(&self, name: &str, parts: &[&str]) {
        let mut refused = self.start(name, &[]);
        assert_eq!(refused.wait_exit(), 1);
        binary::assert_contains(&refused.final_output(), parts);
    }

    fn last_count(&self) -> i64 {
        let (_, count) = admin::committed_pairs(&self.cluster, "x").pop().expect("a count was written");
        i64::from_be_bytes(count.try_into().expect("a count has eight bytes"))
    }
}

pub(crate) fn a_holding_stage_cannot_leave_with_all_sources() {
    let (shop, new) = (Shop::after(&[processor("p", "a", HOLD, "x")]), [processor("p", "b", COPY, "x")]);
    shop.expect_refusal(&new, ("p", "`middle` has held back would never reach topic `x`"), &Remedy::Reset);
    // The reset outlives the offsets that it has committed.
    shop.expire_offsets("shop-p");
    shop.run(&["plan"]).expect_code(0);
    shop.process_record("p");
}

pub(crate) fn a_holding_stage_cannot_leave_after_the_offsets_have_expired() {
    let (shop, new) = (Shop::after(&[processor("p", "a", HOLD, "x")]), [processor("p", "a", COPY, "x")]);
    shop.expire_offsets("shop-p");
    shop.declare(&new, "");
    let reason = "`middle` has held back would never reach topic `x`";
    // `lint` sees no offsets, so it expects that a migration can drop the stage.
    let lint = shop.run(&["lint", "--against", "HEAD", "--format", "json"]).expect_code(0).stdout;
    binary::assert_contains(&lint, &["needs a migration", reason]);
    shop.expect_refusal_on_cluster(&new, ("p", reason), &Remedy::Reset);
}

pub(crate) fn a_removed_stage_cannot_return_after_the_offsets_have_expired() {
    let one = [processor("p", "a", COUNT, "x")];
    let both =
        [with(one[0].clone(), "      once: { from: all, dedupe: 1m }\n      seen: { from: once, peek: event }\n")];
    let shop = Shop::after(&both);
    shop.deploy(&one);
    shop.expire_offsets("shop-p");
    shop.declare(&both, "");
    shop.expect_refusal_on_cluster(&both, ("p", "`shop-p-once-changelog` lacks the records"), &Remedy::Replay);
    assert_eq!(shop.last_count(), 3);
}

pub(crate) fn a_renamed_processor_cannot_skip_pending_results() {
    let shop = Shop::after(&[processor("p", "a", HOLD, "x")]);
    // The search for the flow record reads fewer records than these keys add to the changelog.
    shop.write("a", 10_000);
    shop.process_record("p");
    shop.declare(&[processor("q", "a", HOLD, "x")], "");
    shop.run(&["plan"]).expect_code(0);
    let new = [with(processor("q", "a", HOLD, "x"), "    start: latest\n")];
    shop.expect_refusal(&new, ("q", "takes over a sink of group `shop-p`"), &Remedy::Replay);
}

pub(crate) fn a_new_group_cannot_leave_rows_in_a_compacted_topic() {
    let shop = Shop::after(&[processor("p", "a", COUNT, "rows")]);
    let new = [with(processor("p", "a", COPY, "rows"), "    group: fresh\n")];
    shop.expect_refusal(&new, ("p", "the rows of stage `middle` would stay in topic `rows`"), &Remedy::Reset);
}

pub(crate) fn a_sink_cannot_move_even_after_its_processor_has_dropped_it() {
    let shop = Shop::after(&[processor("p", "a", HOLD, "x"), processor("q", "b", COPY, "z")]);
    let new = [processor("p", "a", HOLD, "y"), processor("q", "b", COPY, "x")];
    shop.declare(&new, "");
    shop.process_record("p");
    shop.expect_refusal(&new, ("q", "takes over a sink of group `shop-p`"), &Remedy::Reset);
}

pub(crate) fn held_back_results_cannot_be_rerouted() {
    let shop = Shop::after(&[processor("p", "a", HOLD, "y"), processor("q", "y", COPY, "x")]);
    let new = [processor("p", "a", COPY, "z"), processor("q", "z", COPY, "x")];
    shop.expect_refusal(&new, ("p", "`middle` has held back would never reach topic `x`"), &Remedy::Reset);
}

pub(crate) fn a_count_can_switch_to_other_records_but_not_to_a_copy() {
    let copier = processor("q", "b", COPY, "y");
    let shop = Shop::after(&[processor("p", "a", COUNT, "x")]);
    shop.write("b", 1);
    // A processor that no record lists may have copied `a`.
    let other = [processor("p", "b", COUNT, "x"), copier.clone()];
    shop.declare(&other, "");
    binary::assert_contains(&shop.run(&["plan"]).expect_code(1).stderr, &["may have copies"]);
    shop.expect_exit("p", &["may have copies of records of `a`", "offsets reset p --topic b"]);
    shop.run(&["offsets", "reset", "p", "--topic", "b", "--to", "earliest"]).expect_code(0);
    shop.deploy(&other);
    assert_eq!(shop.last_count(), 3);
    let new = [processor("p", "y", COUNT, "x"), copier];
    shop.expect_migration(&new, ("p", "would process records twice"), &Remedy::Replay);
    assert_eq!(usize::try_from(shop.last_count()), Ok(admin::committed_pairs(&shop.cluster, "y").len()));
}

pub(crate) fn a_count_cannot_reach_a_copy_in_two_edits() {
    let [first, other, copy] =
        ["a", "b", "y"].map(|source| [processor("p", source, COUNT, "x"), processor("q", "a", COPY, "y")]);
    let shop = Shop::after(&first);
    shop.deploy(&other);
    shop.declare(&copy, "");
    shop.expect_refusal_on_cluster(&copy, ("p", "repeats records of `a`"), &Remedy::Replay);
}

pub(crate) fn an_upstream_processor_cannot_write_counted_records_again() {
    let (copier, count) = (processor("q", "a", COPY, "y"), processor("p", "y", COUNT, "x"));
    let old = [copier.clone(), count.clone()];
    let (shop, new) = (Shop::after(&old), [with(copier, "    group: fresh\n"), count]);
    // The processor with the state is not refused, and its new record does not hide the edit.
    shop.declare(&new, "");
    shop.process_record("p");
    shop.expect_migration(&new, ("q", "stage `middle` of `p` already includes"), &Remedy::Skip("a"));
    shop.process_record("p");
    shop.run(&["plan"]).expect_code(0);
    // Two records were written to `a`, and three to `y`.
    assert_eq!(shop.last_count(), 5);
    // A rollback would continue before the record that the new group has copied.
    shop.declare(&old, "");
    // Only a reset removes the mark, whether or not the manifest has the group.
    shop.run(&["offsets", "export", "q", "--file", "offsets.json"]).expect_code(0);
    shop.run(&["offsets", "skip", "q", "a:0:1"]).expect_code(0);
    shop.declare(&new, "");
    shop.run(&["offsets", "import", "shop-q", "--file", "offsets.json"]).expect_code(0);
    shop.declare(&old, "");
    shop.expect_migration_on_cluster(&old, ("q", "group `fresh` has continued"), &Remedy::Skip("a"));
    shop.process_record("p");
    assert_eq!(shop.last_count(), 7);
}

pub(crate) fn a_count_that_starts_at_the_end_of_a_copy_needs_offsets() {
    let [old, new] = ["a", "y"].map(|source| {
        [with(processor("p", source, COUNT, "x"), "    start: latest\n"), processor("q", "a", COPY, "y")]
    });
    let shop = Shop::after(&old);
    // The last record of `a` has reached `y`, but not the count.
    shop.declare(&new, "");
    shop.expect_unfinished("p", "y", &["group `shop-p` has yet to process a:0:1"]);
    shop.declare(&old, "");
    shop.catch_up("p", "a");
    shop.expect_migration(&new, ("p", "where any lag repeats"), &Remedy::Skip("y"));
    assert_eq!(shop.last_count(), 3);
}

pub(crate) fn a_path_cannot_start_at_the_end_while_only_one_path_holds_back_results() {
    let [held, direct] = ["y", "a"].map(|source| {
        [processor("q", "a", HOLD, "y"), processor("r", source, COPY, "z"), processor("p", "z", COUNT, "x")]
    });
    let shop = Shop::after(&direct);
    shop.catch_up("q", "a");
    shop.declare(&held, "");
    shop.expect_unfinished("r", "y", &["stage `middle` of group `shop-q` may hold back", "already includes"]);
    shop.run(&["offsets", "reset", "r", "--topic", "y", "--partition", "0", "--to", "0"]).expect_code(0);

    let shop = Shop::after(&held);
    // The offsets of a removed processor still list its stages.
    for new in [&direct[..], &direct[1..]] {
        shop.declare(new, "");
        shop.expect_unfinished("r", "a", &["stage `middle` of group `shop-q` may hold back", "would never reach"]);
    }
    // A writer that is on both paths delivers its results once.
    let [writer, copier, count] = held;
    shop.declare(&[writer, with(copier, "    group: fresh\n"), count], "");
    shop.run(&["offsets", "reset", "r", "--topic", "y", "--to", "latest"]).expect_code(0);
}

pub(crate) fn a_new_path_waits_until_the_store_has_recorded_it() {
    let [first, other, copy] = ["a", "b", "z"].map(|source| {
        [processor("r", "b", COPY, "z"), processor("q", source, COPY, "y"), processor("p", "y", COUNT, "x")]
    });
    let shop = Shop::after(&first);
    shop.declare(&other, "");
    shop.run(&["offsets", "reset", "q", "--topic", "b", "--to", "earliest"]).expect_code(0);
    let writer = shop.start("q", &[]);
    writer.wait_for("deploy `p` with the same manifest", 1);
    let store = shop.start("p", &[]);
    writer.wait_ready();
    admin::wait_caught_up(&shop.cluster, "shop-q", "b");
    writer.stop();
    store.stop();
    shop.declare(&copy, "");
    shop.expect_migration_on_cluster(&copy, ("q", "repeats records of `b`"), &Remedy::Skip("z"));
}

pub(crate) fn a_sink_cannot_move_to_a_group_that_already_reads_its_source() {
    let (copier, count) =
        (with(processor("r", "a", COPY, "y"), "    start: latest\n"), processor("p", "z", COUNT, "x"));
    let shop = Shop::after(&[processor("q", "a", COPY, "z"), copier, count.clone()]);
    shop.catch_up("q", "a");
    // The group starts again at the end, and processes nothing.
    shop.expire_offsets("shop-r");
    let idle = shop.start("r", &[]);
    idle.wait_ready();
    idle.stop();
    let new = [with(processor("r", "a", COPY, "y"), "      again: { from: all, sink: z }\n    start: latest\n"), count];
    shop.declare(&new, "");
    shop.process_record("p");
    shop.expect_migration(&new, ("r", "where any lag repeats"), &Remedy::Skip("a"));
    shop.run(&["plan"]).expect_code(0);
}

/// The count has no sink.
pub(crate) fn an_upstream_processor_cannot_switch_back_and_forth_between_copies() {
    let count = (
        "p",
        "    flow:\n      all: { source: y }\n      middle: { from: all, aggregate: count(), into: long }\n      \
         seen: { from: middle, peek: event }\n      other: { source: z }\n      out: { from: other, sink: x }\n",
    );
    let [old, new] = ["a", "b"].map(|source| {
        let writer = with(processor("q", source, COPY, "y"), "    start: latest\n");
        [processor("r", "a", COPY, "b"), writer, (count.0, count.1.to_owned())]
    });
    let shop = Shop::after(&old);
    // The last record of `a` has reached the count, but not `b`.
    shop.declare(&new, "");
    shop.expect_unfinished("q", "b", &["`r` has yet to process a:0:1"]);
    shop.declare(&old, "");
    shop.process_record("r");
    // Now it is the other way round.
    shop.declare(&new, "");
    shop.expect_unfinished("q", "b", &["group `shop-q` has yet to process a:0:2"]);
    shop.declare(&old, "");
    shop.catch_up("q", "a");
    shop.expect_migration(&new, ("q", "stage `middle` of `p` already includes"), &Remedy::Skip("b"));
    shop.declare(&old, "");
    shop.expect_migration_on_cluster(&old, ("q", "has continued its path from topic `b`"), &Remedy::Skip("a"));
    shop.declare(&new, "");
    shop.expect_exit("q", &["has continued its path from topic `a`"]);
    shop.run(&["offsets", "reset", "q", "--topic", "b", "--to", "+0"]).expect_code(0);
    shop.process_record_beside("q", "p");
}
