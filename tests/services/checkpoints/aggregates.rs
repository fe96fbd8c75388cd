//! The checkpoints of event-sourced aggregates, and their rebuild.

use std::time::Duration;

use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::json;

use super::{COMPACT, delete_group, expect_stop, run_admin};
use crate::admin;
use crate::process::Service;

const ACCOUNTS: &str = "accounts-state-changelog";

pub(crate) fn an_aggregate_survives_a_deleted_group_and_stops_on_a_lost_changelog() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["account-commands", "account-events"], 1, &[]);
    admin::create(&cluster, ACCOUNTS, 1, COMPACT);
    let deposit = |keys: &[&str], version: i64| {
        let account = Service::start("account", &cluster, &[]);
        account.wait_ready();
        for key in keys {
            let (status, response) = account.post(&format!("/commands?key={key}"), &"deposit 1".into());
            assert_eq!((status, &response["version"]), (200, &version.into()), "{response}\n{}", account.output());
        }
        account
    };
    admin::write_keyed(&cluster, "account-commands", 0, "ada", "deposit 1");
    admin::write_keyed(&cluster, "account-commands", 0, "bob", "deposit 1");
    deposit(&["ada", "bob"], 2).stop();
    delete_group(&cluster, "accounts");
    deposit(&["ada", "bob"], 3).stop();

    // Simulate a changelog recreated under a running instance, which then wrote one account and its checkpoint.
    let records = admin::committed_messages(&cluster, ACCOUNTS);
    admin::delete(&cluster, ACCOUNTS);
    admin::create(&cluster, ACCOUNTS, 1, COMPACT);
    let remaining: Vec<_> =
        records.into_iter().filter(|record| !record.key().is_some_and(|key| key.ends_with(b"bob"))).collect();
    admin::copy(&cluster, &remaining, ACCOUNTS);
    let stopping = Service::start("account", &cluster, &[]);
    expect_stop(stopping, "was deleted and recreated", "`topology aggregates rebuild account`");

    run_admin(&cluster, "account", ("TOPOLOGY_HISTORY", &json!({ "rebuild": true })));
    delete_group(&cluster, "accounts");
    deposit(&["ada", "bob"], 4).stop();
    let verified = run_admin(&cluster, "account", ("TOPOLOGY_HISTORY", &json!({ "verify": true })));
    assert!(verified.contains(r#""differ":0"#), "{verified}");
}

pub(crate) fn a_rebuild_includes_events_that_follow_an_open_transaction() {
    let cluster = admin::cluster_with(&[("transaction.abort.timed.out.transaction.cleanup.interval.ms", "200")]);
    admin::create_all(&cluster, &["account-commands", "account-events"], 1, &[]);
    admin::create(&cluster, ACCOUNTS, 1, COMPACT);
    let account = Service::start("account", &cluster, &[]);
    account.wait_ready();
    let deposit = || assert_eq!(account.post("/commands?key=ada", &"deposit 1".into()).0, 200, "{}", account.output());
    deposit();

    // The transaction of a dead producer, which stays open until the broker aborts it.
    let timeout = Duration::from_secs(10);
    let dead: BaseProducer = admin::client(
        &cluster,
        &[("transactional.id", "dead"), ("transaction.timeout.ms", &timeout.as_millis().to_string())],
    );
    dead.init_transactions(timeout).and_then(|()| dead.begin_transaction()).expect("a transaction begins");
    dead.send(BaseRecord::to("account-events").key("eve").payload("aborted")).expect("the queue has room");
    dead.flush(timeout).expect("the record is written");
    deposit();
    account.stop();

    let totals = run_admin(&cluster, "account", ("TOPOLOGY_HISTORY", &json!({ "rebuild": true })));
    assert!(totals.contains(r#""events":2,"aggregates":1"#), "{totals}");
}
