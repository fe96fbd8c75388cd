//! Edits the flow `ledger` between two runs. Either the results stay correct, or `plan` and the service refuse the edit
//! until the state is rebuilt.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::time::Duration;

use fastrand::Rng;
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::{poll, project};

use super::{Version, cluster, versions};
use crate::admin::{self, Servers};
use crate::fleet::{Fleet, SHORT_SESSION};
use crate::process::Service;

/// The edits in the new version's manifest. Only the second changes the fingerprint of its store.
pub(super) const REORDERED: [(&str, &str); 2] = [
    (
        "total: sum(event), distinct: count_distinct(event), hundreds: count_distinct(event / 100), digits: sum(event % 10)",
        "digits: sum(event % 10), hundreds: count_distinct(event / 100), distinct: count_distinct(event), total: sum(event)",
    ),
    ("{ rows: count(), largest: max(event) }", "{ largest: max(event), rows: count() }"),
];

/// The rows of the table.
struct Amounts(BTreeMap<u32, i64>, Rng);

impl Amounts {
    /// Updates and deletes rows.
    fn write(&mut self, cluster: &dyn Servers) {
        let producer: BaseProducer =
            admin::client(cluster, &[("partitioner", "murmur2"), ("enable.idempotence", "true")]);
        for _ in 0..600 {
            let (key, amount) = (self.1.u32(..500), self.1.i64(0..9000));
            let amount = (self.1.u8(..5) > 0).then_some(amount);
            let (name, bytes) = (key.to_string(), amount.map(i64::to_be_bytes));
            let record = BaseRecord { payload: bytes.as_ref(), ..BaseRecord::to("amounts").key(&name) };
            producer.send(record).expect("the queue has room");
            self.0.remove(&key);
            self.0.extend(amount.map(|amount| (key, amount)));
        }
        producer.flush(Duration::from_mins(1)).expect("the records are written");
    }

    #[track_caller]
    fn expect_results(&self, cluster: &dyn Servers, minimum: i64, log: impl Fn() -> String) {
        let row = |group: i64| {
            let all = self.0.values().filter(|amount| **amount > minimum && *amount % 3 == group);
            let sum = |of: fn(&i64) -> i64| all.clone().map(of).sum::<i64>();
            let distinct = |unit: i64| all.clone().map(|amount| amount / unit).collect::<BTreeSet<_>>().len();
            let (total, digits, largest) =
                (sum(|amount| *amount), sum(|amount| amount % 10), all.clone().max().unwrap_or(&0));
            (group.to_string(), format!("{total} {digits} {} {} {} {largest}", distinct(1), distinct(100), sum(|_| 1)))
        };
        let expected: BTreeMap<String, String> = (0..3).map(row).collect();
        poll::until("`summaries` has the results of the batch computation", 90, || {
            let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("the bytes are UTF-8");
            let rows = admin::committed_pairs(cluster, "summaries").into_iter();
            let found: BTreeMap<_, _> = rows.map(|(key, value)| (text(key), text(value))).collect();
            if found == expected { Ok(()) } else { Err(format!("{found:?} instead of {expected:?}\n{}", log())) }
        });
    }
}

pub(crate) fn an_edited_flow_stays_correct_or_is_refused_until_a_replay() {
    let ([old, new], [earlier, cluster]) = (versions(), [cluster(), cluster()]);
    let mut amounts = Amounts(BTreeMap::new(), Rng::with_seed(7));
    old.apply(&earlier);
    old.apply(&cluster);
    let fleet = Fleet::start_program(&old.program("ledger"), 1, &earlier);
    amounts.write(&earlier);
    amounts.expect_results(&earlier, 1000, || fleet.output_tails());
    fleet.stop();

    // Simulate state without an identity, as an earlier release leaves it. The input is copied too, for the replay.
    let changelogs = ["amounts", "sums", "spans"].map(|stage| format!("site-ledger-{stage}-changelog"));
    for topic in changelogs.iter().map(String::as_str).chain(["amounts"]) {
        let mut records = admin::committed_messages(&earlier, topic);
        let is_checkpoint =
            |key: &[u8]| key.starts_with(b"\xff\xfftopology-offsets") || key == b"\xff\xfftopology-checkpoint";
        records.retain(|record| !record.key().is_some_and(is_checkpoint));
        admin::copy(&cluster, &records, topic);
    }
    old.run(&["offsets", "reset", "ledger", "--to", "latest", "--bootstrap-servers", &cluster.servers()])
        .expect_code(0);
    let plan = old.plan(&cluster);
    assert!(plan.contains("no identity was found") && plan.contains("existing groups of stage sums"), "{plan}");
    let mut fleet = Fleet::start_program(&old.program("ledger"), 2, &cluster);
    amounts.write(&cluster);
    amounts.expect_results(&cluster, 1000, || fleet.output_tails());
    let plan = new.plan(&cluster);
    assert!(!plan.contains("will not start") && !plan.contains("no identity was found"), "{plan}");
    for (instance, version) in [(0, new), (1, new), (0, old)] {
        fleet.deploy(&version.program("ledger"));
        fleet.restart(instance);
        fleet.instance(instance).wait_ready();
        amounts.write(&cluster);
        amounts.expect_results(&cluster, 1000, || fleet.output_tails());
    }
    let log = fleet.stop();
    assert!(log.contains("has no identity and cannot be checked") && log.contains("`topology replay ledger`"), "{log}");
    assert!(log.contains("adopting the state") && !log.contains("stopped standby replicas"), "{log}");
    assert!(!log.contains("cannot read the values of another schema"), "{log}");

    for (file, before, after, cause) in [
        ("topology.yaml", "event > settings", "event < settings", "stage `large` or its input has changed"),
        ("topology.yaml", "minimum: 1000", "minimum: 50", "the setting `minimum` has changed"),
        ("ledger.rs", "% 3", "% 4", "`group` in `functions` has changed"),
    ] {
        let edited = Version::of("edited", "[");
        project::edit(&edited.0.join(file), before, after);
        let plan = edited.run(&["plan", "--bootstrap-servers", &cluster.servers()]).expect_code(1).stdout;
        assert!(plan.contains(cause) && plan.contains("cannot migrate stage `sums`"), "{plan}");
    }

    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let state = ("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"));
    let start = |arguments: &[&str]| {
        let variables = [SHORT_SESSION[0], SHORT_SESSION[1], state, ("TOPOLOGY_SETTING_MINIMUM", "50")];
        Service::start_command(Command::new(new.program("ledger")).args(arguments), &cluster, &variables)
    };
    let mut refused = start(&[]);
    let (code, log) = (refused.wait_exit(), refused.final_output());
    assert!(
        code == 1 && log.contains("the setting `minimum` has changed") && log.contains("`topology replay ledger`"),
        "{log}"
    );
    let mut dry_run = start(&["admin", "replay", "--dry-run"]);
    let (code, log) = (dry_run.wait_exit(), dry_run.final_output());
    assert!(code == 0 && log.contains("will not start without a replay: stage `sums` has to be rebuilt"), "{log}");
    let mut replay = start(&["admin", "replay"]);
    assert_eq!(replay.wait_exit(), 0, "{}", replay.final_output());
    let rebuilt = start(&[]);
    amounts.write(&cluster);
    amounts.expect_results(&cluster, 50, || rebuilt.output());
    rebuilt.stop();
}
