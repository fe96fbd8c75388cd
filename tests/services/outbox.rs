//! Producers with a transactional outbox: whatever is killed, Kafka receives each committed row once and in order.
//!
//! The customers of a bank pay at random, in database transactions that overlap, wait and are often rolled back. Each
//! payment increments a counter of its account, and writes the new value to a record. The committed records of an
//! account must therefore be 1, 2, 3 and so on.

use std::collections::BTreeMap;
use std::env;
use std::process::ExitCode;
use std::time::Duration;
use std::{slice, thread};

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use fastrand::Rng;
use runtime::codec::{Contract, Cursor, Decode as _, Encode as _, Event, ReadError};
use runtime::format::{Avro, Utf8};
use runtime::producer::outbox::{Outbox, OutboxService, Storage};
use runtime::sqlx::{self, Connection as _, PgConnection, Postgres, Sqlite, SqliteConnection};
use runtime::{Context, ServiceInfo, Topic};
use rustix::process::Signal;
use tokio::task::JoinSet;
use topology_tests::admin::block_on;
use topology_tests::late_requests::{Proxy, Symptom};
use topology_tests::poll;

use crate::admin;
use crate::kills::number;
use crate::mock_registry::{self, MockRegistry};
use crate::postgres;
use crate::process::Service;

const PAYMENTS: Topic<Utf8, Avro<Payment>> = Topic::new("payments");
const ACCOUNTS: &str = "CREATE TABLE IF NOT EXISTS accounts (name text PRIMARY KEY, payments bigint NOT NULL)";
/// The row lock of this update serializes the transactions that pay from the same account.
const PAY: &str = "UPDATE accounts SET payments = payments + 1 WHERE name = $1 RETURNING payments";
pub(crate) const DATABASE: &str = "DATABASE";
/// A variable that selects the version of the bank that declares another topic first.
const REFUNDS_FIRST: &str = "REFUNDS_FIRST";
const REFUNDS: Topic<Utf8, Utf8> = Topic::new("refunds");

/// The sequence number of a payment in its account.
struct Payment(i64);

impl Event for Payment {
    const CONTRACTS: &'static [Contract] = &[Contract::avro(
        "Payment",
        r#"{"type":"record","name":"Payment","fields":[{"name":"number","type":"long"}]}"#,
    )];

    fn write(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }

    fn read(_: usize, bytes: &[u8]) -> Result<Self, ReadError> {
        i64::decode(&mut Cursor::new(bytes)).map(Self).map_err(ReadError::Avro)
    }
}

/// A database on which the bank can run.
trait Bank {
    /// Creates any missing tables, and returns the number of payments of each account.
    async fn payments(url: &str) -> sqlx::Result<BTreeMap<String, i64>>;

    fn run(url: &str) -> ExitCode;
}

/// Implements [`Bank`] for a database. Only the `sqlx` types differ between databases.
macro_rules! bank {
    ($database:ty, $connection:ty, $begin:literal, $customers:literal) => {
        impl Bank for $database {
            async fn payments(url: &str) -> sqlx::Result<BTreeMap<String, i64>> {
                let mut connection = <$connection>::connect(url).await?;
                <$database>::create_tables(&mut connection).await?;
                sqlx::raw_sql(ACCOUNTS).execute(&mut connection).await?;
                for number in 0..10 {
                    let open = sqlx::query("INSERT INTO accounts VALUES ($1, 0) ON CONFLICT DO NOTHING");
                    open.bind(format!("account-{number}")).execute(&mut connection).await?;
                }
                let all = sqlx::query_as("SELECT name, payments FROM accounts").fetch_all(&mut connection).await?;
                Ok(all.into_iter().collect())
            }

            fn run(url: &str) -> ExitCode {
                /// Makes payments until the service stops, and continues after database errors.
                async fn pay(outbox: Outbox<$database>, context: Context) {
                    while !context.is_stopping() {
                        if let Err(error) = try_pay(&outbox).await {
                            println!("not paid: {error}");
                            tokio::time::sleep(Duration::from_millis(100)).await;
                        }
                        tokio::time::sleep(Duration::from_millis(fastrand::u64(..16))).await;
                    }
                }

                async fn try_pay(outbox: &Outbox<$database>) -> sqlx::Result<()> {
                    let mut transaction = outbox.database().begin_with($begin).await?;
                    for account in two_accounts() {
                        let pay = sqlx::query_scalar(PAY).bind(&account);
                        let number: i64 = pay.fetch_one(&mut *transaction).await?;
                        let payment = outbox.insert(&mut transaction, &PAYMENTS, &account, &Payment(number));
                        payment.header("bank", "north").await?;
                    }
                    tokio::time::sleep(Duration::from_millis(fastrand::u64(..8))).await;
                    if fastrand::u8(..4) == 0 { transaction.rollback().await } else { transaction.commit().await }
                }

                let info = ServiceInfo { topology: "tests", name: "bank" };
                let bank = OutboxService::<$database>::new(info, "tests-bank.outbox");
                let bank = if env::var_os(REFUNDS_FIRST).is_some() { bank.topic(REFUNDS) } else { bank };
                bank.topic(PAYMENTS).run(url, async |outbox, context| {
                    let mut customers = JoinSet::new();
                    for _ in 0..$customers {
                        customers.spawn(pay(outbox.clone(), context.clone()));
                    }
                    context.stopping().await;
                    while let Some(customer) = customers.join_next().await {
                        customer?;
                    }
                    Ok(())
                })
            }
        }
    };
}

bank!(Postgres, PgConnection, "BEGIN", 6);
// SQLite runs one transaction at a time, and its lock is not fair, so more customers would wait too long.
bank!(Sqlite, SqliteConnection, "BEGIN IMMEDIATE", 2);

/// The role `bank`: runs the service on the database that [`DATABASE`] names.
pub(crate) fn run() -> ExitCode {
    let url = env::var(DATABASE).expect("the test sets the variable");
    if url.starts_with("postgres") { Postgres::run(&url) } else { Sqlite::run(&url) }
}

/// Two random accounts, in the order in which every transaction locks them.
fn two_accounts() -> [String; 2] {
    let (first, second) = (fastrand::u8(..9), fastrand::u8(1..10));
    [first.min(second), first.max(second).max(first.min(second) + 1)].map(|number| format!("account-{number}"))
}

pub(crate) fn rows_committed_in_postgres_are_relayed_once_and_in_order() {
    let postgres = postgres::Postgres::start();
    kill_loop::<Postgres>(postgres.url(), 12);
}

pub(crate) fn rows_committed_in_sqlite_are_relayed_once_and_in_order() {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    kill_loop::<Sqlite>(format!("sqlite://{}/bank.db?mode=rwc", folder.path().display()), 4);
}

pub(crate) fn an_outbox_relay_fences_its_late_commits() {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let fixture = BankFixture::new::<Sqlite>(format!("sqlite://{}/bank.db?mode=rwc", folder.path().display()));
    payments::<Sqlite>(&fixture.url);
    fixture.registry.set_up(true);
    let proxy = Proxy::start(&fixture.cluster.bootstrap_servers());
    proxy.delay(3, Symptom::Disconnect);
    let environment = [(DATABASE, fixture.url.as_str()), ("TOPOLOGY_SCHEMA_REGISTRY_URL", fixture.registry.url())];
    let bank = Service::start("bank", &proxy.servers(), &environment);
    proxy.expect_refused(3, || bank.output());
    fixture.stop_and_audit::<Sqlite>([bank]);
}

/// A bank with its cluster and its registry.
struct BankFixture {
    cluster: Cluster,
    registry: MockRegistry,
    url: String,
}

impl BankFixture {
    fn new<D: Bank>(url: String) -> Self {
        let fixture = Self { cluster: admin::cluster(), registry: MockRegistry::start(), url };
        admin::create(&fixture.cluster, "payments", 3, &[]);
        fixture
    }

    fn start(&self, instance: usize) -> Service {
        let (url, registry) = (self.url.as_str(), self.registry.url());
        let environment = [(DATABASE, url), ("TOPOLOGY_SCHEMA_REGISTRY_URL", registry)];
        let instance = instance.to_string();
        Service::start("bank", &self.cluster, &[environment[0], environment[1], ("TOPOLOGY_INSTANCE", &instance)])
    }

    /// Drops the response to one request of a Kafka transaction, so that the client cannot know its outcome.
    fn disrupt(&self, random: &mut Rng) {
        const APIS: [&str; 5] = ["Produce", "AddPartitionsToTxn", "TxnOffsetCommit", "EndTxn", "InitProducerId"];
        let api = random.choice(APIS).expect("the list is not empty");
        // This fails if the same fault is still active.
        drop(self.cluster.inject(Fault::Requests(RequestFault::api(api, FaultEffect::LoseAnswer).times(1))));
    }

    /// Waits until the topic has more than `seen` payments, and returns their number.
    #[track_caller]
    fn wait_for_payments(&self, seen: usize, banks: &[Service]) -> usize {
        poll::until("more payments are relayed", 60, || {
            let now = admin::committed_pairs(&self.cluster, "payments").len();
            if now > seen { Ok(now) } else { Err(banks.iter().map(Service::output).collect()) }
        })
    }

    /// Stops the instances, and asserts that the topic has each committed payment once, in order for each account.
    fn stop_and_audit<D: Bank>(self, banks: impl IntoIterator<Item = Service>) {
        banks.into_iter().for_each(|bank| drop(bank.stop()));
        let mut found: BTreeMap<String, Vec<i64>> = BTreeMap::new();
        for (account, value) in admin::committed_pairs(&self.cluster, "payments") {
            let (frame, payment) = value.split_at(5);
            assert_eq!(frame, [0, 0, 0, 0, mock_registry::ID]);
            let Payment(number) = Payment::read(0, payment).expect("the value is a payment");
            found.entry(String::from_utf8(account).expect("the bytes are UTF-8")).or_default().push(number);
        }
        for (account, payments) in payments::<D>(&self.url) {
            assert_eq!(found.remove(&account).unwrap_or_default(), (1..=payments).collect::<Vec<_>>(), "{account}");
        }
    }
}

/// Runs two instances, and replaces one of them `kills` times. The instance is either killed, or frozen while a
/// successor with the same instance id takes over. The registry is down when they start.
fn kill_loop<D: Bank>(url: String, kills: usize) {
    payments::<D>(&url);
    let fixture = BankFixture::new::<D>(url);
    let mut random = Rng::with_seed(number("TOPOLOGY_TEST_SEED", 11) as u64);
    let mut banks = [0, 1].map(|instance| fixture.start(instance));
    let mut seen = 0;
    for kill in 0..number("TOPOLOGY_TEST_KILLS", kills) {
        thread::sleep(Duration::from_millis(random.u64(..150)));
        fixture.registry.set_up(true);
        seen = fixture.wait_for_payments(seen, &banks);
        // The pause randomizes the moment of the kill.
        thread::sleep(Duration::from_millis(random.u64(..150)));
        let (instance, freezes) = (random.usize(..2), kill % 4 == 3);
        banks[instance].signal(if freezes { Signal::STOP } else { Signal::KILL });
        fixture.registry.set_up(freezes);
        fixture.disrupt(&mut random);
        let next = fixture.start(instance);
        if freezes {
            next.wait_ready();
            banks[instance].signal(Signal::CONT);
            thread::sleep(Duration::from_millis(random.u64(..150)));
        }
        std::mem::replace(&mut banks[instance], next).kill();
    }
    fixture.registry.set_up(true);
    // Only the active relay drains the outbox on shutdown, and the previous relay may have been killed with a commit in
    // flight. Wait until a relay makes progress.
    for _ in 0..2 {
        fixture.wait_for_payments(admin::committed_pairs(&fixture.cluster, "payments").len(), &banks);
    }
    fixture.stop_and_audit::<D>(banks);
}

pub(crate) fn an_outbox_in_postgres_reports_outages_and_recovers() {
    let mut postgres = postgres::Postgres::start();
    let fixture = BankFixture::new::<Postgres>(postgres.url());
    let bank = fixture.start(0);
    let waits_for = |what: &str| {
        bank.ready_until(what, |ready| ready["reasons"].to_string().contains(what));
    };
    waits_for("registry");
    fixture.registry.set_up(true);
    waits_for("topology_outbox");
    payments::<Postgres>(&fixture.url);
    let seen = fixture.wait_for_payments(0, slice::from_ref(&bank));
    postgres.stop();
    waits_for("cannot read the outbox");
    postgres.serve();
    let seen = fixture.wait_for_payments(seen, slice::from_ref(&bank));
    admin::set_max_message_bytes(&fixture.cluster, "payments", "90");
    waits_for("of `topology_outbox` cannot be produced");
    admin::set_max_message_bytes(&fixture.cluster, "payments", "1000000");
    bank.wait_ready();
    fixture.wait_for_payments(seen, slice::from_ref(&bank));
    fixture.stop_and_audit::<Postgres>([bank]);
}

pub(crate) fn a_relay_frozen_in_a_postgres_transaction_is_replaced() {
    const RELAY_NAME: &str = "SELECT name FROM topology_outbox_relay";
    const BLOCKED: &str = "SELECT query FROM pg_stat_activity \
                           WHERE wait_event_type = 'Lock' AND query LIKE 'UPDATE topology_outbox_relay%'";
    let postgres = postgres::Postgres::start();
    payments::<Postgres>(&postgres.url());
    let fixture = BankFixture::new::<Postgres>(postgres.url());
    fixture.registry.set_up(true);
    let frozen = fixture.start(0);
    fixture.wait_for_payments(0, slice::from_ref(&frozen));

    // A row lock blocks the relay at the last statement of a transaction, where it is frozen before it can commit.
    let (mut holder, mut watcher) = (postgres::Session::open(&postgres), postgres::Session::open(&postgres));
    holder.query("BEGIN");
    let relay_name = holder.query("SELECT name FROM topology_outbox_relay FOR UPDATE");
    poll::until("the relay waits", 60, || watcher.query(BLOCKED).pop().ok_or_else(|| frozen.output()));
    frozen.signal(Signal::STOP);
    holder.query("ROLLBACK");

    let next = fixture.start(0);
    poll::until("the relay changes", 60, || {
        if watcher.query(RELAY_NAME) == relay_name { Err(next.output()) } else { Ok(()) }
    });
    frozen.kill();
    fixture.stop_and_audit::<Postgres>([next]);
}

pub(crate) fn reordering_the_topics_of_an_outbox_in_postgres_duplicates_nothing() {
    let postgres = postgres::Postgres::start();
    payments::<Postgres>(&postgres.url());
    let fixture = BankFixture::new::<Postgres>(postgres.url());
    admin::create(&fixture.cluster, "refunds", 1, &[]);
    fixture.registry.set_up(true);

    // The relay commits its first records in Kafka, and cannot delete their rows.
    let mut session = postgres::Session::open(&postgres);
    session.query("CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END'");
    session.query("CREATE TRIGGER refuse BEFORE DELETE ON topology_outbox EXECUTE FUNCTION refuse()");
    let first = fixture.start(0);
    let seen = fixture.wait_for_payments(0, slice::from_ref(&first));
    first.kill();
    session.query("DROP TRIGGER refuse ON topology_outbox");

    let registry = ("TOPOLOGY_SCHEMA_REGISTRY_URL", fixture.registry.url());
    let next = Service::start("bank", &fixture.cluster, &[(DATABASE, &fixture.url), registry, (REFUNDS_FIRST, "1")]);
    fixture.wait_for_payments(seen, slice::from_ref(&next));
    fixture.stop_and_audit::<Postgres>([next]);
}

pub(crate) fn an_outbox_in_postgres_works_through_pgbouncer() {
    let mut postgres = postgres::Postgres::start();
    payments::<Postgres>(&postgres.url());
    let mut fixture = BankFixture::new::<Postgres>(postgres.start_pgbouncer());
    fixture.registry.set_up(true);
    let bank = fixture.start(0);
    fixture.wait_for_payments(0, slice::from_ref(&bank));
    fixture.url = postgres.url();
    fixture.stop_and_audit::<Postgres>([bank]);
}

/// Creates the tables of a bank in SQLite.
#[cfg(feature = "tls")]
pub(crate) fn prepare(url: &str) {
    payments::<Sqlite>(url);
}

fn payments<D: Bank>(url: &str) -> BTreeMap<String, i64> {
    block_on(D::payments(url)).expect("the database responds")
}
