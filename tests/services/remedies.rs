//! A replay names the results that it would lose or repeat, and needs a confirmation only if there are any.

pub(crate) mod stand_in;

use std::process::Command;
use std::time::Duration;

use broker::Cluster;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::{binary, poll, project};

use crate::admin::{self, Servers as _};
use crate::executables;
use crate::process::{ROLE, Service};

const GROUP: &str = "shop-summary";
const HOUR: i64 = 3_600_000;
/// A midnight in the past.
const START: i64 = 20_000 * 24 * HOUR;
const KEYS: [&str; 2] = ["ada", "bob"];
const SHORT_DELAY: (&str, &str) = ("TOPOLOGY_MAX_PRODUCER_DELAY", "100ms");
const COMPACTED: &str = "lookups found no row in table `prices`, which may have lost 2 records";
const LOST: &str = "records of up to 2 pending results would never reach `sums`";

/// A cluster on which each key has its own partition.
struct Shop(Cluster);

impl Shop {
    fn with_prices() -> Self {
        let shop = Self(admin::cluster());
        admin::create_all(&shop.0, &["orders", "sums"], 2, &[("retention.ms", "-1")]);
        let compacted = ["prices", stand_in::PRICES_CHANGELOG, stand_in::SUMS_CHANGELOG];
        admin::create_all(&shop.0, &compacted, 2, &[("cleanup.policy", "compact")]);
        shop.write("prices", &[-48]);
        shop
    }

    /// Writes the value 1 for each key, at each of these hours.
    fn write(&self, topic: &str, hours: &[i64]) {
        let producer: BaseProducer = admin::client(&self.0, &[("partitioner", "murmur2")]);
        let value = 1_i64.to_be_bytes();
        for hour in hours {
            for key in KEYS {
                let record = BaseRecord::to(topic).key(key).payload(&value).timestamp(START + hour * HOUR);
                producer.send(record).expect("the queue has room");
            }
        }
        producer.flush(Duration::from_secs(30)).expect("the records are written");
    }

    fn start(&self, window: &str, arguments: &str) -> Service {
        let mut command = Command::new(std::env::current_exe().expect("the test has an executable"));
        let variables = [(ROLE, stand_in::ROLE), (stand_in::HOURS, window), SHORT_DELAY];
        Service::start_command(command.args(arguments.split_whitespace()), &self.0, &variables)
    }

    /// Stops a service once it has no lag, and its results include this many orders of each key.
    #[track_caller]
    fn finish(&self, service: Service, emitted: i64) {
        for topic in ["prices", "orders"] {
            admin::wait_caught_up(&self.0, GROUP, topic);
        }
        poll::until("the results are emitted", 60, || {
            let values = admin::committed_pairs(&self.0, "sums").into_iter().map(|(_, value)| value);
            let total: i64 = values.map(|value| i64::from_be_bytes(value.try_into().expect("a sum is a long"))).sum();
            if total == 2 * emitted { Ok(()) } else { Err(format!("{total}\n{}", service.output())) }
        });
        service.stop();
    }

    #[track_caller]
    fn process(&self, window: &str, hours: &[i64], emitted: i64) {
        self.write("orders", hours);
        self.finish(self.start(window, ""), emitted);
    }

    #[track_caller]
    fn replay(&self, window: &str, flags: &str, code: i32) -> String {
        let mut replay = self.start(window, &format!("admin replay {flags}"));
        assert_eq!(replay.wait_exit(), code, "{}", replay.final_output());
        replay.final_output()
    }

    fn compact_prices(&self) {
        poll::until("each key has one price", 60, || {
            self.0.clean().expect("the cluster runs");
            let count = admin::committed_pairs(&self.0, "prices").len();
            if count == KEYS.len() { Ok(()) } else { Err(count.to_string()) }
        });
    }
}

pub(crate) fn a_compacted_table_needs_confirmation_only_if_rows_differ() {
    let shop = Shop::with_prices();
    shop.write("prices", &[2]);
    shop.process("24", &[1, 3], 0);
    shop.replay("24", "", 0);
    shop.compact_prices();
    binary::assert_contains(
        &shop.replay("24", "", 3),
        &[COMPACTED, "2 rows of `shop-summary-sums-changelog`", "--yes"],
    );
    // Both orders are still in the state, and the next window needs only the current prices.
    shop.process("24", &[25], 2);
    assert!(!shop.replay("24", "", 0).contains("warning:"));
}

pub(crate) fn a_changed_final_window_needs_confirmation_only_if_results_are_wrong() {
    let shop = Shop::with_prices();
    // This compaction affects no lookup.
    shop.write("prices", &[-24]);
    shop.compact_prices();
    shop.process("24", &[-1, 1, 3, 5], 1);
    binary::assert_contains(&shop.replay("1", "", 3), &[LOST, "--yes"]);
    // The only order of the next day is in an hour that is still open.
    shop.process("24", &[26], 4);
    shop.replay("1", "", 0);
    shop.process("1", &[28], 5);
    let repeated = "up to 2 new results would repeat records that `sums` already includes";
    binary::assert_contains(&shop.replay("24", "", 3), &[repeated]);
    binary::assert_contains(&shop.replay("24", "--yes", 0), &[repeated, "replaced"]);
    shop.process("24", &[48], 7);
}

pub(crate) fn a_longer_window_needs_no_confirmation_if_no_result_has_its_records() {
    let shop = Shop::with_prices();
    shop.process("1", &[-1, 2], 1);
    assert!(!shop.replay("24", "", 0).contains("warning:"));
    shop.process("24", &[24], 2);
}

pub(crate) fn new_rows_after_a_compaction_need_no_confirmation() {
    let shop = Shop::with_prices();
    shop.write("prices", &[2]);
    shop.compact_prices();
    shop.write("orders", &[1, 3]);
    binary::assert_contains(&shop.replay("24", "", 0), &[COMPACTED, "replaced"]);
}

pub(crate) fn a_removed_stage_needs_confirmation_only_if_it_holds_results() {
    let shop = Shop::with_prices();
    shop.process("24", &[], 0);
    assert!(!shop.replay("24 eager", "", 0).contains("warning:"));

    let shop = Shop::with_prices();
    shop.process("24", &[1], 0);
    binary::assert_contains(&shop.replay("24 eager", "", 3), &["held back would never reach topic `sums`", "--yes"]);
}

pub(crate) fn a_loss_that_arises_after_the_comparison_prevents_the_swap() {
    let shop = Shop::with_prices();
    shop.write("orders", &[0]);
    let service = shop.start("24", "");
    admin::wait_caught_up(&shop.0, GROUP, "orders");
    let mut replay = shop.start("1", "admin replay");
    replay.wait_for("stop these now", 1);
    shop.write("orders", &[2]);
    shop.finish(service, 0);
    assert_eq!(replay.wait_exit(), 3, "{}", replay.final_output());
    binary::assert_contains(&replay.final_output(), &[LOST]);
    shop.process("24", &[24], 2);
}

pub(crate) fn the_cli_reports_the_losses_of_generated_code() {
    let folder = executables::build(project::fixture("remedies", "services-remedies"), &["summary"]);
    let shop = Shop(admin::cluster());
    let run = |command: &str| {
        let command = format!("{command} --bootstrap-servers {}", shop.0.servers());
        executables::run(&folder, &command.split_whitespace().collect::<Vec<_>>())
    };
    run("apply --yes").expect_code(0);
    shop.write("prices", &[-48, 2]);
    shop.write("orders", &[-1, 1, 3, 5]);
    shop.finish(Service::start_program(&folder.join("summary"), &shop.0, &[SHORT_DELAY]), 1);
    let _lock = project::build_lock();
    run("replay summary").expect_code(0);

    shop.compact_prices();
    project::edit(&folder.join("topology.yaml"), "tumbling: 1d", "tumbling: 1h");
    // The partitions are read in any order.
    let spend = || {
        let mut pairs = admin::committed_pairs(&shop.0, "spend");
        pairs.sort();
        pairs
    };
    let before = spend();
    let expected = [COMPACTED, "2 rows of `spend`", LOST, "counts 2 replaced rows as new", "would replace", "--yes"];
    binary::assert_contains(&run("replay summary").expect_code(2).stderr, &expected);
    assert_eq!(spend(), before);
    binary::assert_contains(&run("processors reset summary --dry-run").stderr, &["lookups in table `prices`"]);
    let report = run("replay summary --yes --format json").expect_code(0).json();
    assert!(report["losses"][1].is_string() && report["replaced"].is_u64(), "{report}");

    project::edit(&folder.join("topology.yaml"), "emit: final", "emit: eager");
    binary::assert_contains(
        &run("replay summary").expect_code(2).stderr,
        &["held back would never reach topic `sums`"],
    );
}
