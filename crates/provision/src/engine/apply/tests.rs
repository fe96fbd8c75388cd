//! Tests batching, reports, and the checks that need no cluster.

use super::apply;
use crate::client::cluster::batch::{RECORDS_PER_REQUEST, batches};
use crate::client::connection::Connection;
use crate::engine::plan::{Plan, plan};
use crate::model::error::Error;
use crate::model::problem::Problem;
use crate::model::run::Outcome;
use crate::resource::journal::{Report, StepReport};
use crate::resource::state::{Desired, Observed};
use crate::resource::subject::apply::Parallelism;

#[test]
fn batches_stay_below_the_limit_and_keep_every_item_in_order() {
    let costs: Vec<usize> = (0..5_000).map(|index| index % 97).collect();
    let cut = batches(costs.clone(), |cost| *cost);
    assert!(cut.iter().all(|batch| batch.iter().sum::<usize>() <= RECORDS_PER_REQUEST));
    assert!(cut.len() > 1);
    assert_eq!(cut.concat(), costs);
}

#[test]
fn an_oversized_item_gets_its_own_batch() {
    assert_eq!(batches(vec![1, 20_000, 2, 3], |cost| *cost), [vec![1], vec![20_000], vec![2, 3]]);
    assert!(batches(Vec::<usize>::new(), |cost| *cost).is_empty());
}

fn empty_plan() -> Plan {
    let observed = Observed { cluster_id: "c1".into(), brokers: 1, ..Observed::default() };
    plan(&Desired::default(), &observed)
}

fn apply_offline(connection: &Connection, plan: &Plan) -> Error {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(apply(connection, plan, Parallelism::default(), |_| {})).unwrap_err()
}

#[test]
fn refuses_a_plan_with_problems_before_it_connects() {
    let [about, what, why, help] = ["topic/a", "b", "c", "d"].map(str::to_owned);
    let plan = Plan { problems: vec![Problem { about, what, why, help, details: Vec::new() }], ..empty_plan() };
    let error = apply_offline(&Connection::local(vec!["127.0.0.1:1".into()], None), &plan);
    assert!(matches!(error, Error::Blocked { count: 1 }));
}

#[test]
fn refuses_a_plan_for_another_registry_before_it_connects() {
    let plan = Plan { registry: Some("http://a".into()), ..empty_plan() };
    let connection = Connection::local(vec!["127.0.0.1:1".into()], Some("http://b/".into()));
    let error = apply_offline(&connection, &plan);
    assert_eq!(
        error.to_string(),
        "the plan was created for the schema registry at http://a, but the configured registry is http://b"
    );
}

#[test]
fn a_report_shows_failures_with_help() {
    let [done, noted, failed, skipped] =
        ["topic/a/create", "subject/a/schema", "topic/b/create", "subject/b/schema"].map(str::to_owned);
    let report = Report {
        steps: vec![
            StepReport { step: done, outcome: Outcome::Done { note: None } },
            StepReport { step: noted, outcome: Outcome::Done { note: Some("schema id 7".into()) } },
            StepReport { step: failed, outcome: Outcome::Failed { why: "no".into(), help: "ask for it".into() } },
            StepReport { step: skipped, outcome: Outcome::NotAttempted { why: "too late".into() } },
        ],
        not_claimed: None,
        not_recorded: None,
    };
    assert!(!report.is_complete());
    insta::assert_snapshot!(report.to_text(false), @"
    done subject/a/schema: schema id 7
    failed topic/b/create: no
      help: ask for it
    not attempted subject/b/schema: too late
    Applied: 2 done, 1 failed, 1 not attempted. Apply again to finish: completed steps are not repeated.
    ");
    let json = serde_json::to_string(&report).unwrap();
    assert_eq!(serde_json::from_str::<Report>(&json).unwrap(), report);
}
