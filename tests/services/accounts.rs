//! Event-sourced aggregates under load and random kills: accounts that transfer money, and a caller that waits for each
//! reply.
//!
//! Whatever crashes, the total balance stays constant. Each transfer is credited once, and no account is overdrawn. A
//! command takes effect once, whether it was acknowledged at once or retried after a missing reply.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::thread;
use std::time::Duration;

use broker::{Fault, FaultEffect, RequestFault};
use fastrand::Rng;
use runtime::format::{Nothing, Utf8};
use runtime::stream::{Aggregates, Decider, Rejection, State, Store, SubTopology};
use runtime::{CommandError, Context, HandlerError, Output, Processor, Producer, ProducerService, ServiceInfo, Topic};
use topology_tests::poll;

use crate::admin;
use crate::clusters::{self, Embedded, Killable};
use crate::fleet::{Fleet, SHORT_SESSION};
use crate::kills::number;
use crate::load::Load;
use crate::process::Service;

const ORDERS: Topic<Nothing, Utf8> = Topic::new("orders");
const COMMANDS: Topic<Utf8, Utf8> = Topic::new("account-commands");
const EVENTS: Topic<Utf8, Utf8> = Topic::new("account-events");
const CHANGELOG: &str = "accounts-state-changelog";

const PARTITIONS: i32 = 6;
/// One key for each partition, under the murmur2 partitioner.
pub(crate) const KEY_OF_EACH_PARTITION: [&str; 6] = ["a0", "a14", "a9", "a2", "a4", "a1"];
const ACCOUNTS: i64 = 40;
const OPENING_BALANCE: i64 = 500;
/// The account that the caller deposits into.
const TILL: &str = "till";

/// An account. Its commands are `send ORDER TO AMOUNT`, `credit ORDER AMOUNT`, `deposit NUMBER` and `withdraw`.
struct Account;

impl Decider for Account {
    type Id = str;
    type State = i64;
    type Command = str;
    type Event = String;

    fn decide(_: &str, balance: Option<&i64>, command: &str) -> Result<Vec<String>, Rejection> {
        let words: Vec<&str> = command.split(' ').collect();
        match words[..] {
            ["deposit", number] => Ok(vec![format!("deposited {number}")]),
            ["credit", order, amount] => Ok(vec![format!("credited {order} {amount}")]),
            ["withdraw"] if balance.is_some() => Ok(vec!["withdrew".to_owned()]),
            ["withdraw"] => Err("nothing was deposited".into()),
            ["send", _, _, "0"] => Err("there is nothing to send".into()),
            ["send", order, to, amount] => {
                let covered =
                    amount.parse::<i64>().map_err(|error| error.to_string())? <= *balance.unwrap_or(&OPENING_BALANCE);
                Ok(vec![if covered { format!("sent {order} {to} {amount}") } else { format!("refused {order}") }])
            }
            _ => Err(format!("`{command}` is no command").into()),
        }
    }

    fn evolve(balance: Option<i64>, event: &String) -> i64 {
        balance.unwrap_or(OPENING_BALANCE) + balance_change(event)
    }
}

fn balance_change(event: &str) -> i64 {
    let amount = || event.rsplit(' ').next().and_then(|amount| amount.parse::<i64>().ok()).unwrap_or_default();
    match event.split(' ').next() {
        Some("sent") => -amount(),
        Some("credited") => amount(),
        Some("deposited") => 1,
        _ => 0,
    }
}

#[derive(Debug)]
struct Accounts {
    accounts: Aggregates<Utf8, i64>,
}

impl State for Accounts {
    fn new() -> Self {
        Self { accounts: Aggregates::new(1) }
    }

    fn is_on_disk() -> bool {
        std::env::var(crate::process::ROLE).is_ok_and(|role| role == "account on disk")
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOG, &mut self.accounts);
    }

    fn show(&self, query: &mut runtime::stream::Query) {
        query.stage("accounts", &self.accounts).gives::<runtime::format::Long>(|_, (), account| *account.state());
    }
}

/// The aggregate service.
pub(crate) fn account(info: ServiceInfo) -> ExitCode {
    let on_command = |id: &str, command: &str, state: &mut Accounts, output: &mut Output| {
        let events = state.accounts.decide::<Account>(id, command, output).into_iter();
        events
            .into_iter()
            .try_for_each(|(version, event)| output.of_version(version, |output| output.send(&EVENTS, id, &event)))
    };
    let on_event = |id: &str, event: &str, state: &mut Accounts, output: &mut Output| {
        state.accounts.happen::<Account>(id, &event.to_owned(), output)
    };
    Processor::new(info, "accounts")
        .part(SubTopology::<Accounts>::new().input(COMMANDS, on_command).past(EVENTS, on_event))
        .commands(COMMANDS)
        .sink(EVENTS)
        .run()
}

/// The processor that turns each order into a `send` command, and each `sent` event into a `credit` command.
pub(crate) fn transfers(info: ServiceInfo) -> ExitCode {
    Processor::new(info, "transfers").exactly_once().flow(ORDERS, order).flow(EVENTS, sent).sink(COMMANDS).run()
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "flows take keys by reference")]
fn order((): &(), order: &str, output: &mut Output) -> Result<(), HandlerError> {
    let number: i64 = order.parse().map_err(HandlerError::reject)?;
    let (from, to, amount) = (number % ACCOUNTS, (number / ACCOUNTS + 1) % ACCOUNTS, number % 7 * 40);
    output.send(&COMMANDS, &format!("account-{from}"), &format!("send {order} account-{to} {amount}"))
}

fn sent(_: &str, event: &str, output: &mut Output) -> Result<(), HandlerError> {
    let words: Vec<&str> = event.split(' ').collect();
    let ["sent", order, to, amount] = words[..] else { return Ok(()) };
    output.send(&COMMANDS, to, &format!("credit {order} {amount}"))
}

/// The service that sends deposits in a loop, and waits for each reply. It prints every acknowledged deposit.
pub(crate) fn caller(info: ServiceInfo) -> ExitCode {
    ProducerService::new(info).topic(COMMANDS).asks(COMMANDS, "accounts").run(deposit)
}

async fn deposit(producer: Producer, context: Context) -> Result<(), HandlerError> {
    for number in 1_u64.. {
        let command = format!("deposit {number}");
        while let Err(error) = producer.ask(&COMMANDS, TILL, &command).id(number.to_string()).await {
            println!("failed: {error}");
            if matches!(error, CommandError::Refused { .. } | CommandError::Outdated { .. }) {
                return Err(error.into());
            }
        }
        println!("deposited {number}");
        if context.is_stopping() {
            break;
        }
    }
    Ok(())
}

pub(crate) fn accounts_survive_kills_on_the_embedded_cluster() {
    kill_loop("the embedded cluster", Embedded::start(), "account on disk", 5);
}

pub(crate) fn accounts_survive_kills_on_apache_kafka() {
    kill_loop("Apache Kafka", clusters::apache(), "account", 4);
}

/// With empty state, the aggregates would reuse versions that their events already have.
pub(crate) fn accounts_are_not_reset_when_their_changelog_is_lost() {
    let cluster = admin::cluster();
    create_topics(&cluster);
    let account = Service::start("account", &cluster, &[]);
    account.wait_ready();
    assert_eq!(account.post("/commands?key=ada", &"deposit 1".into()).0, 200);
    account.stop();
    admin::delete(&cluster, CHANGELOG);
    admin::create(&cluster, CHANGELOG, PARTITIONS, &[("cleanup.policy", "compact")]);
    let mut account = Service::start("account", &cluster, &[]);
    assert_eq!(account.wait_exit(), 1);
    let log = account.output();
    assert!(log.contains("would reset these aggregates") && log.contains("`topology aggregates rebuild`"), "{log}");
}

/// Only the broker knows the size limit, so the first rejection arrives when the command can no longer be rolled back.
pub(crate) fn a_command_whose_state_the_changelog_refuses_is_rejected() {
    let cluster = admin::cluster();
    create_topics(&cluster);
    admin::set_max_message_bytes(&cluster, CHANGELOG, "2000");
    let long_key: String = std::iter::repeat_with(fastrand::alphanumeric).take(5000).collect();
    for key in [long_key.as_str(), "ada"] {
        admin::write_keyed(&cluster, COMMANDS.name(), 0, key, "deposit 1");
    }
    let account = Service::start("account", &cluster, &[]);
    admin::wait_caught_up(&cluster, "accounts", COMMANDS.name());
    let log = account.stop();
    assert_eq!(events(&cluster), [("ada".to_owned(), "deposited 1".to_owned())], "{log}");
}

/// A producer with a partitioner other than murmur2 writes commands to the wrong partitions.
pub(crate) fn commands_in_any_partition_reach_the_aggregate_of_their_key() {
    let cluster = admin::cluster();
    create_topics(&cluster);
    for partition in 0..PARTITIONS {
        admin::write_keyed(&cluster, COMMANDS.name(), partition, "ada", "deposit 1");
    }
    let account = Service::start("account", &cluster, &[]);
    poll::until(
        "there are six events",
        60,
        || {
            if events(&cluster).len() == 6 { Ok(()) } else { Err(account.output()) }
        },
    );
    assert_eq!(account.post("/commands?key=ada", &"deposit 1".into()).1["version"], 7);
    account.stop();
}

/// An instance commits the offsets of newly assigned partitions, so that others find its address in the metadata. The
/// test delays that commit until another instance owns some of the partitions and has processed commands in them.
pub(crate) fn a_delayed_commit_does_not_rewind_revoked_partitions() {
    let cluster = admin::cluster();
    create_topics(&cluster);
    let refusal = RequestFault::api("TxnOffsetCommit", FaultEffect::Fail { error: "ILLEGAL_GENERATION".to_owned() });
    let refusal = Fault::Requests(RequestFault { client_id: Some("account-0".to_owned()), ..refusal });
    cluster.inject(refusal.clone()).expect("a fault can be injected");
    let first = Service::start("account", &cluster, &[SHORT_SESSION[1], ("TOPOLOGY_INSTANCE", "0")]);
    first.wait_for("a transaction was aborted", 1);
    let second = Service::start("account", &cluster, &[SHORT_SESSION[1], ("TOPOLOGY_INSTANCE", "1")]);
    second.wait_for("owns account-commands", 1);
    for (partition, key) in (0..).zip(KEY_OF_EACH_PARTITION) {
        admin::write_keyed(&cluster, COMMANDS.name(), partition, key, "deposit 1");
    }
    poll::until("the second instance has processed its partitions", 60, || {
        let progress = admin::group_progress(&cluster, "accounts", COMMANDS.name())?;
        if progress.lag == i64::from(PARTITIONS / 2) { Ok(()) } else { Err(format!("{progress:?}")) }
    });
    cluster.lift(&refusal).expect("the fault is active");
    admin::wait_caught_up(&cluster, "accounts", COMMANDS.name());
}

pub(crate) fn create_topics(cluster: &dyn admin::Servers) {
    admin::create(cluster, "orders", PARTITIONS, &[]);
    create_aggregate_topics(cluster);
}

pub(crate) fn create_aggregate_topics(cluster: &dyn admin::Servers) {
    admin::create_all(cluster, &[COMMANDS.name(), EVENTS.name()], PARTITIONS, &[]);
    admin::create(cluster, CHANGELOG, PARTITIONS, &[("cleanup.policy", "compact")]);
}

/// Kills brokers and instances under load for `rounds` rounds, and then audits every balance. Events are never deleted,
/// so an error after any kill is still visible at the end.
fn kill_loop(name: &str, mut cluster: impl Killable, role: &'static str, rounds: usize) {
    let (rounds, seed) = (number("TOPOLOGY_TEST_KILLS", rounds), number("TOPOLOGY_TEST_SEED", 7));
    create_topics(&cluster);
    let load = Load::start(&cluster, "orders", |number| number.to_string());
    let mut fleets = [(role, 2), ("transfers", 2), ("caller", 1)];
    let mut fleets = fleets.each_mut().map(|(role, count)| Fleet::start(role, *count, &cluster));
    let mut random = Rng::with_seed(seed as u64);
    let mut crashes = 0;
    for round in 1..=rounds {
        let handled =
            || admin::group_progress(&cluster, "accounts", COMMANDS.name()).map(|progress| progress.committed);
        let before = poll::until("the cluster responds", 60, handled);
        poll::until("the accounts make progress", 120, || {
            crashes += fleets.iter_mut().map(Fleet::supervise).sum::<usize>();
            let now = handled()?;
            let log = || fleets.iter().map(Fleet::output_tails).collect::<String>();
            if now > before { Ok(()) } else { Err(format!("{now}: {}", log())) }
        });
        // The pause randomizes the moment of the kill.
        thread::sleep(Duration::from_millis(random.u64(..300)));
        match round % 5 {
            4 => cluster.kill(random.usize(..3)),
            3 => fleets[0].restart(random.usize(..2)),
            1 => fleets[1].kill(random.usize(..2)),
            _ => fleets[0].kill(random.usize(..2)),
        }
    }
    let orders = load.stop().len();
    let [accounts, transfers, caller] = fleets;
    let log = caller.stop();
    let acknowledged: Vec<&str> = log.lines().filter(|line| line.starts_with("deposited ")).collect();
    let mut fleets = [accounts, transfers];
    let events = poll::until("every transfer is credited", 180, || {
        crashes += fleets.iter_mut().map(Fleet::supervise).sum::<usize>();
        let events = events(&cluster);
        let count = |word| events.iter().filter(|(_, event)| event.starts_with(word)).count();
        let (sent, refused, credited) = (count("sent "), count("refused "), count("credited "));
        let duplicates = (sent + refused).saturating_sub(nonzero_orders(orders));
        assert_eq!(duplicates, 0, "orders were decided twice");
        if sent + refused == nonzero_orders(orders) && credited == sent {
            Ok(events)
        } else {
            let log: String = fleets.iter().map(Fleet::output_tails).collect();
            Err(format!("{sent} sent, {refused} refused and {credited} credited of {orders} orders: {log}"))
        }
    });
    for fleet in fleets {
        fleet.stop();
    }
    let balances = balances(&events);
    let gained: i64 = balances.values().map(|balance| balance - OPENING_BALANCE).sum();
    assert_eq!(gained, 0, "{balances:?}");
    let mut deposited: Vec<&str> =
        events.iter().map(|(_, event)| event.as_str()).filter(|event| event.starts_with("deposited ")).collect();
    // The caller may have stopped before its last reply, so some deposits can be unacknowledged.
    assert!(acknowledged.iter().all(|deposit| deposited.contains(deposit)), "every acknowledged deposit has an event");
    deposited.sort_unstable();
    assert!(deposited.windows(2).all(|pair| pair[0] != pair[1]), "each deposit has one event: {deposited:?}");
    let replies = acknowledged.len();
    println!("{name}, seed {seed}, {rounds} faults: {orders} orders, {replies} replies, {crashes} crashes");
}

/// The number of orders with a nonzero amount. The others are rejected without an event.
fn nonzero_orders(orders: usize) -> usize {
    (0..orders).filter(|order| order % 7 != 0).count()
}

/// All events as pairs of account and event, in order for each account.
fn events(cluster: &dyn admin::Servers) -> Vec<(String, String)> {
    let text = |bytes| String::from_utf8(bytes).expect("the bytes are UTF-8");
    admin::committed_pairs(cluster, EVENTS.name()).into_iter().map(|(id, event)| (text(id), text(event))).collect()
}

/// The final balances of all accounts except the caller's. Asserts that no balance was ever negative, and that each
/// order was decided once.
fn balances(events: &[(String, String)]) -> BTreeMap<&str, i64> {
    let (mut balances, mut decided) = (BTreeMap::new(), BTreeMap::new());
    for (account, event) in events.iter().filter(|(account, _)| account != TILL) {
        let balance = balances.entry(account.as_str()).or_insert(OPENING_BALANCE);
        *balance += balance_change(event);
        assert!(*balance >= 0, "`{account}` has {balance} after `{event}`");
        let words: Vec<&str> = event.split(' ').take(2).collect();
        let before = decided.insert(words.clone(), account);
        assert!(before.is_none(), "{words:?} of `{account}` duplicates an event of {before:?}");
    }
    balances
}
