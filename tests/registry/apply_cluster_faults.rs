//! A fault at every call of an apply, one after the other: whatever is lost, applying again ends in the same state.
//!
//! The calls are made in this process, so that each apply costs milliseconds. Those to the registry are in `apply_registry_faults`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use broker::{Cluster, Fault, Mishap, RequestFault};
use provision::claims::{Claim, ClaimLog, Claimant, Claimed, Deletion};
use provision::desired::DesiredTopic;
use provision::observed::{ObservedAccess, ObservedClients, ObservedRight, ObservedTopic};
use provision::plan::Notice;
use provision::{Connection, Desired, Invocation, Observed, Parallelism, Passwords, Plan, Purpose, Timeouts};
use rdkafka::config::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::{Value, json};

/// What a cluster has, and whose that is.
type State = (BTreeMap<String, ObservedTopic>, BTreeSet<ObservedRight>, ObservedClients, BTreeMap<Claimed, Claim>);

pub(crate) fn connection(cluster: &Cluster) -> Connection {
    let timeouts = Timeouts { request: Duration::from_millis(500), call: Duration::from_secs(10) };
    Connection::local(vec![cluster.bootstrap_servers()], None).with_timeouts(timeouts)
}

fn topic(partitions: u32, retention: &str) -> DesiredTopic {
    let config = BTreeMap::from([("retention.ms".to_owned(), retention.to_owned())]);
    DesiredTopic { partitions, keeps_partitions: false, replication_factor: 1, config }
}

/// What the manifest `shop` declares. What left it goes, but not with records.
pub(crate) fn desired(topics: &[(&str, DesiredTopic)]) -> Desired {
    let deletion = Some(Deletion { accepted: BTreeSet::new(), everything: false });
    let topics = topics.iter().map(|(name, topic)| (name.parse().expect("it is a name"), topic.clone()));
    Desired {
        topics: topics.collect(),
        claimant: Some(Claimant { manifest: "shop".into(), protected: BTreeSet::new(), deletion }),
        ..Desired::default()
    }
}

pub(crate) async fn plan(connection: &Connection, desired: &Desired) -> Result<(Observed, Plan), provision::Error> {
    let (observed, claims) = provision::observe_with_claims(connection, desired).await?;
    let plan = provision::plan_with_claims(desired, &observed, &claims);
    Ok((observed, plan))
}

pub(crate) async fn apply(connection: &Connection, plan: &Plan) -> Result<provision::Report, provision::Error> {
    let errand = Invocation { manifest: "shop".into(), purpose: Purpose::Apply, undoes: None, by: "ana@laptop".into() };
    provision::apply_as(&errand, connection, plan, Parallelism::default(), |_| {}).await
}

/// Applies until nothing is left to do, and returns what there is then.
pub(crate) async fn finish(connection: &Connection, desired: &Desired) -> Observed {
    let deadline = Instant::now() + Duration::from_mins(1);
    loop {
        // A request that was given up may still be carried out, and what is planned meanwhile may fail.
        let last = match plan(connection, desired).await {
            Ok((observed, plan))
                if plan.steps.is_empty() && plan.mended.is_empty() && plan.notices.iter().all(is_about_others) =>
            {
                return observed;
            }
            Ok((_, plan)) => format!("{plan:?}: {:?}", apply(connection, &plan).await),
            Err(error) => error.to_string(),
        };
        assert!(Instant::now() < deadline, "it is never finished: {last}");
    }
}

fn is_about_others(notice: &Notice) -> bool {
    matches!(notice, Notice::TopicsNotInManifest { .. })
}

/// What `shop` declares: numbered topics, rights of two principals and quotas, and maybe a user.
fn system(topics: Range<u32>, partitions: u32, rights: Range<u32>, quotas: Range<u32>, users: &Value) -> Desired {
    let right = |number: u32| {
        let (principal, name) = (format!("User:{}", number / 40), format!("topic-{number:02}"));
        json!({ "principal": principal, "resource": "topic", "name": name, "pattern": "literal", "operation": "read" })
    };
    let quota = |number| json!({ "clients": { "user": format!("{number}") }, "limits": { "request_percentage": 10 * partitions } });
    let access = json!({
        "rights": rights.map(right).collect::<Vec<_>>(), "quotas": quotas.map(quota).collect::<Vec<_>>(), "users": users,
    });
    let declared = topic(partitions, &format!("{partitions}000000"));
    let topics = topics.map(|number| (format!("topic-{number}").parse().expect("it is a name"), declared.clone()));
    let access = Some(serde_json::from_value(access).expect("it is access"));
    Desired { topics: topics.collect(), access, ..desired(&[]) }.revoking()
}

/// All that a cluster has and remembers, but for ids: of these only that claims have the right ones.
async fn state(connection: &Connection, desired: &Desired) -> State {
    let (mut observed, claims) =
        provision::observe_with_claims(connection, desired).await.expect("the cluster answers");
    let ClaimLog::Told(mut claims) = claims.log else { panic!("claims are told") };
    observed.topics.retain(|name, _| !name.starts_with("__"));
    for (name, topic) in &mut observed.topics {
        let claimed = claims.get_mut(&Claimed::Topic(name.clone())).map(|claim| claim.topic_id.take());
        assert_eq!(claimed, (name != "foreign").then_some(topic.id.take()), "the id of {name}");
    }
    let Some(ObservedAccess::Told(rights)) = observed.access else { panic!("rights are told") };
    (observed.topics, rights.into_iter().collect(), observed.clients, claims)
}

fn write_record(cluster: &Cluster, topic: &str) {
    let mut config = ClientConfig::new();
    let writer: BaseProducer =
        config.set("bootstrap.servers", cluster.bootstrap_servers()).create().expect("it can be made");
    writer.send(BaseRecord::<(), _>::to(topic).payload("kept")).map_err(|(error, _)| error).expect("there is room");
    writer.flush(Duration::from_secs(30)).expect("the cluster takes it");
}

/// Applies a hundred steps of every kind while the call of this number meets with a mishap. What there is in the end, and
/// whether there was such a call.
async fn with_fault(call: u32, mishap: &Mishap) -> (State, bool) {
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let builder = Cluster::builder().brokers(1).config("authorizer.class.name", authorizer);
    let cluster = builder.config("super.users", "User:ANONYMOUS").start().expect("a cluster starts");
    // Only the apply that meets the fault needs short timeouts. On a busy machine they would fail the preparation.
    let direct = Connection::local(vec![cluster.bootstrap_servers()], None);
    let others = Desired { claimant: None, ..desired(&[("foreign", topic(1, "1000"))]) };
    let before = system(0..6, 1, 0..15, 0..4, &json!({}));
    for desired in [&others, &before] {
        let (_, made) = plan(&direct, desired).await.expect("the cluster answers");
        provision::apply(&direct, &made, Parallelism::default(), |_| {}).await.expect("the cluster answers");
    }
    let user = json!({ "ana": { "credentials": { "scram-sha-256": 4096 }, "password": { "variable": "ANA" }, "revision": 1 } });
    let mut goal = system(3..16, 2, 10..75, 2..10, &user);
    let (_, plan) = plan(&direct, &goal).await.expect("the cluster answers");
    assert_eq!(plan.steps.len(), 100, "{plan:?}");
    let passwords = Passwords::of(&plan, |_| Ok("of ana".to_owned())).expect("it is a password");
    let connection = connection(&cluster).with_passwords(passwords);
    // It is planned to go as an empty one, and nobody has accepted the loss of this.
    write_record(&cluster, "topic-0");
    goal.topics.extend(before.topics.into_iter().take(1));

    let meets = |mishap: Mishap, times| {
        let fault = RequestFault { client_id: Some("topology-provision".into()), ..RequestFault::any(mishap) };
        cluster.inject(Fault::Requests(fault.times(times))).expect("it is a fault");
    };
    // The first fault that matches is the one that counts: this one lets the calls before pass.
    if call > 1 {
        meets(Mishap::Delay { millis: 0 }, call - 1);
    }
    meets(mishap.clone(), 1);
    // Whatever it says: the next run finds what is left.
    drop(apply(&connection, &plan).await);
    let is_met = cluster.faults().is_empty();
    cluster.lift_all().expect("faults can be lifted");
    finish(&connection, &goal).await;
    let logs = provision::logs(&direct, &["topic-0"].into()).await.expect("the cluster answers");
    assert_eq!(logs["topic-0"].kept, 1, "{mishap:?} at call {call}");
    (state(&direct, &goal).await, is_met)
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    runtime.expect("a runtime can be made").block_on(future)
}

/// Every call of this many, from this one on, until there are no more.
fn calls(from: u32, of: usize, mishap: &Mishap, expected: &State) {
    for call in (from..).step_by(of) {
        let (state, is_met) = block_on(with_fault(call, mishap));
        assert_eq!(&state, expected, "{mishap:?} at call {call}");
        if !is_met {
            assert!(call > 30, "an apply has more than {call} calls");
            return;
        }
    }
}

#[test]
fn a_fault_at_any_call_changes_nothing_in_the_end() {
    try_faults(1);
}

#[test]
fn a_fault_at_every_fourth_call_changes_nothing_in_the_end() {
    try_faults(4);
}

/// Tries each kind of fault at one of every `stride` calls. Each kind starts at another call, so that every call meets one.
fn try_faults(stride: u32) {
    let (expected, _) = &block_on(with_fault(u32::MAX, &Mishap::Disconnect));
    let (topics, rights, _, claims) = expected;
    assert_eq!((topics.len(), rights.len(), claims.len()), (15, 65, 14 + 65 + 8 + 1));
    let refused = Mishap::Fail { error: "REQUEST_TIMED_OUT".into() };
    let mishaps = [Mishap::Disconnect, Mishap::LoseAnswer, refused, Mishap::Delay { millis: 600 }];
    std::thread::scope(|scope| {
        for (index, mishap) in (0..).zip(&mishaps) {
            // Those that are delayed mostly wait.
            let threads = if matches!(mishap, Mishap::Delay { .. }) { 4_u32 } else { 2 }.div_ceil(stride);
            for thread in 0..threads {
                scope.spawn(move || {
                    calls(1 + index % stride + thread * stride, (threads * stride) as usize, mishap, expected);
                });
            }
        }
    });
}
