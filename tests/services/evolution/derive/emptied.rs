//! Restarts fields and stores, brings removed stages back, and forces the edits that no migration covers.

use std::collections::BTreeMap;

use fastrand::Rng;
use topology_tests::binary::assert_contains;
use topology_tests::{poll, project};

use super::{EDITS, Input, Rows, Version, cluster, differences, grouped, rows, version, versions};
use crate::admin::{self, Servers};
use crate::fleet::{Fleet, SHORT_SESSION};
use crate::process::Service;

/// Follows [`EDITS`]. The hashes of `distinct` change, but not their number.
const RESTARTS: [(&str, &str); 4] = [
    ("count_distinct(event)", "count_distinct(event + 1)"),
    ("other: sum(event % 7)", "never: 'sum(event, filter = event < 0)'"),
    ("total % 3 > 0", "total % 3 > 0 && never.is_none()"),
    ("event % 4", "event % 5"),
];

pub(super) fn restarted() -> Version {
    version("services-derive-restarted", &[&EDITS[..], &RESTARTS].concat())
}

#[track_caller]
fn expect(cluster: &dyn Servers, topic: &str, expected: &Rows, fleet: &Fleet) {
    poll::until(&format!("`{topic}` has the results of the batch computation"), 300, || {
        let wrong = differences(&rows(cluster, topic), expected);
        if wrong == 0 { Ok(()) } else { Err(format!("{wrong} rows differ\n{}", fleet.output_tails())) }
    });
}

pub(crate) fn a_branch_follows_converted_rows_and_discarded_updates() {
    let [old, new] = versions();
    let last = restarted();
    let cluster = cluster();
    let mut input = Input::default();
    let mut rng = Rng::with_seed(7);
    let mut fleet = Fleet::start_program(&new.program("depot"), 0, &cluster);
    new.apply(&cluster);
    input.process(&cluster, (&mut fleet, 1), &mut rng);
    old.admin(&cluster, "depot", &["migrate", "--yes"]);
    fleet.deploy(&old.program("depot"));
    input.process(&cluster, (&mut fleet, 0), &mut rng);

    let verbs = ["total: keep", "distinct: from now (starts empty)", "other: drop", "stage `digits`: derive"];
    let plan = last.plan(&cluster);
    assert_contains(&plan, &verbs);
    assert_eq!(plan.matches("stage `groups`: derive").count(), 1, "{plan}");
    assert_contains(&last.admin(&cluster, "depot", &["migrate", "--yes"]), &verbs);
    input.before_restart = input.sales.iter().map(|(key, all)| (key.clone(), all.len())).collect();
    for (topic, expected) in input.results(1) {
        expect(&cluster, topic, &expected, &fleet);
    }
    fleet.deploy(&last.program("depot"));
    input.process(&cluster, (&mut fleet, 1), &mut rng);

    // The flow stops at this record, with the updates of further sales behind it.
    admin::write_keyed(&cluster, "depot-depot-by-group-repartition", 0, "0", "?");
    input.write(&cluster, &mut rng);
    assert_eq!(Service::start_program(&last.program("depot"), &cluster, &SHORT_SESSION).wait_exit(), 1);
    let (code, output) = last.try_admin(&cluster, "depot", &["migrate", "--force"]);
    assert!(code == 3 && output.contains("`--yes`"), "{output}");
    let output = last.admin(&cluster, "depot", &["migrate", "--force", "--yes"]);
    assert_contains(&output, &["discarded from `depot-depot-by-group-repartition`: up to", "stage `groups`: derive"]);
    input.process(&cluster, (&mut fleet, 1), &mut rng);
}

/// The sales of each round of a test.
#[derive(Default)]
struct Rounds {
    input: Input,
    sales: Vec<BTreeMap<String, Vec<i64>>>,
}

impl Rounds {
    fn write(&mut self, cluster: &dyn Servers) {
        self.input.write(cluster, &mut Rng::with_seed(self.sales.len() as u64));
        self.sales.push(std::mem::take(&mut self.input.sales));
    }

    /// The result of each product, from its sorted sales since a round.
    fn since(&self, round: usize, result: fn(&[i64]) -> String) -> Rows {
        let products = self.sales[round..].iter().flatten();
        grouped(products.flat_map(|(key, values)| values.iter().map(move |value| (key, *value))), result)
    }
}

pub(crate) fn a_store_starts_empty_after_another_function_an_absence_or_a_forced_edit() {
    let [old, new] = versions();
    let last = restarted();
    let cluster = cluster();
    let mut rounds = Rounds::default();
    let mut recent = Rows::new();
    let mut fleet = Fleet::start_program(&new.program("tally"), 0, &cluster);
    new.apply(&cluster);
    for (round, version) in [&new, &old, &new, &last].into_iter().enumerate() {
        if round == 3 {
            force(version, &cluster, rounds.since(0, |_| String::new()).len());
        } else if round > 0 {
            assert_contains(&version.plan(&cluster), &["Stage `peaks`", "value: from now (starts empty)"]);
            let (code, output) = version.try_admin(&cluster, "tally", &["migrate"]);
            assert!(code == 3 && output.contains("`--yes`"), "{output}");
            let count = format!("entries that are deleted: {}", rounds.sales[round - 1].len());
            assert_contains(&version.admin(&cluster, "tally", &["migrate", "--yes"]), &[&count]);
        }
        let plan = version.plan(&cluster);
        assert!(!plan.contains("will not start") && !plan.contains("needs a"), "{plan}");
        rounds.write(&cluster);
        fleet.deploy(&version.program("tally"));
        fleet.resume(2);
        if round == 1 {
            expect(&cluster, "depot-peaks", &rounds.since(1, |all| all[all.len() - 1].to_string()), &fleet);
        } else {
            expect(&cluster, "depot-peaks", &rounds.since(round, |all| all[0].to_string()), &fleet);
            recent.extend(rounds.since(round.min(2), |all| all.len().to_string()));
            expect(&cluster, "depot-recent", &recent, &fleet);
            let stock = rounds.input.stock.iter().map(|(key, row)| (key.clone(), row.to_string()));
            expect(&cluster, "depot-copies", &stock.collect(), &fleet);
        }
        let classes = match round {
            3 => rounds.since(3, |all| (all.len() % 5).to_string()),
            _ => rounds.since(0, |all| (all.len() % 4).to_string()),
        };
        let spread = grouped(classes.values().map(|class| (class, ())), |all| all.len().to_string());
        expect(&cluster, "depot-spread", &spread, &fleet);
        fleet.stop_all();
    }

    // The rollback takes the other remedy of the refusal.
    new.run(&["plan", "--bootstrap-servers", &cluster.servers()]).expect_code(1);
    new.apply(&cluster);
    let _lock = project::build_lock();
    new.run(&["replay", "tally", "--yes", "--bootstrap-servers", &cluster.servers()]).expect_code(0);
    assert!(!new.plan(&cluster).contains("will not start"));
    expect(&cluster, "depot-peaks", &rounds.since(0, |all| all[0].to_string()), &fleet);
}

/// Checks the refusal, and runs its remedy with an unreadable record in flight, and an unreadable value in `peaks`.
fn force(version: &Version, cluster: &dyn Servers, products: usize) {
    let servers = cluster.servers();
    let refusal = ["cannot migrate stage `spread`", "topology migrate tally --force"];
    for command in ["plan", "migrate"] {
        let output = version.run(&[command, "--bootstrap-servers", &servers]).expect_code(1).stderr;
        assert_contains(&output.split_whitespace().collect::<Vec<_>>().join(" "), &refusal);
    }
    let mut early = Service::start_program(&version.program("tally"), cluster, &SHORT_SESSION);
    assert_eq!(early.wait_exit(), 1);
    assert_contains(&early.final_output(), &refusal);
    admin::write_keyed(cluster, "depot-tally-again-repartition", 0, "0", "?");
    admin::write_keyed(cluster, "depot-tally-peaks-changelog", 0, "stray", "unreadable");
    let _lock = project::build_lock();
    let forced = version.run(&["migrate", "tally", "--force", "--yes", "--bootstrap-servers", &servers]).expect_code(0);
    let deleted = format!("entries that are deleted: {products}");
    assert_contains(
        &forced.stderr,
        &[&deleted, "`spread-out`: its existing rows stay", "-again-repartition`: up to 1"],
    );
}
