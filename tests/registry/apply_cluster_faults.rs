//! Injects a fault into each Kafka request of an apply in turn, and checks that reapplying reaches the same state.
//!
//! The applies run in this process, so that each takes only milliseconds. `apply_registry_faults` covers the registry.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use provision::claims::{Claim, ClaimLog, Claimant, Claimed, Deletion};
use provision::desired::DesiredTopic;
use provision::observed::{ObservedAccess, ObservedAcl, ObservedClients, ObservedTopic};
use provision::plan::Notice;
use provision::{Connection, Desired, Invocation, Observed, Parallelism, Passwords, Plan, Purpose, Timeouts};
use rdkafka::config::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::{Value, json};

/// The topics, ACLs, users and quotas of a cluster, and their ownership records.
type State = (BTreeMap<String, ObservedTopic>, BTreeSet<ObservedAcl>, ObservedClients, BTreeMap<Claimed, Claim>);

/// The timeouts of an apply with a fault. On a busy machine, they can also end it before it reaches the fault.
pub(crate) const SHORT_TIMEOUTS: Timeouts =
    Timeouts { request: Duration::from_millis(500), call: Duration::from_secs(10) };

fn topic(partitions: u32, retention: &str) -> DesiredTopic {
    let config = BTreeMap::from([("retention.ms".to_owned(), retention.to_owned())]);
    DesiredTopic { partitions, keeps_partitions: false, replication_factor: 1, config }
}

/// The desired state of the manifest `shop`. Undeclared resources are deleted, except topics with records.
pub(crate) fn desired(topics: &[(&str, DesiredTopic)]) -> Desired {
    let deletion = Some(Deletion { accepted: BTreeSet::new(), everything: false });
    let topics = topics.iter().map(|(name, topic)| (name.parse().expect("a valid name"), topic.clone()));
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
    let invocation =
        Invocation { manifest: "shop".into(), purpose: Purpose::Apply, undoes: None, by: "ana@laptop".into() };
    provision::apply_as(&invocation, connection, plan, Parallelism::default(), |_| {}).await
}

/// Plans and applies until the plan is empty, and returns the observed state.
pub(crate) async fn finish(connection: &Connection, desired: &Desired) -> Observed {
    let start = Instant::now();
    loop {
        // A request that timed out may still take effect, so a plan that is made in the meantime may fail.
        let last = match plan(connection, desired).await {
            Ok((observed, plan))
                if plan.steps.is_empty() && plan.mended.is_empty() && plan.notices.iter().all(is_about_others) =>
            {
                return observed;
            }
            Ok((_, plan)) => format!("{plan:?}: {:?}", apply(connection, &plan).await),
            Err(error) => error.to_string(),
        };
        assert!(
            !topology_tests::poll::is_overdue(start, Duration::from_mins(1)),
            "the plan never becomes empty: {last}"
        );
    }
}

fn is_about_others(notice: &Notice) -> bool {
    matches!(notice, Notice::TopicsNotInManifest { .. })
}

/// The desired state of `shop`: numbered topics, ACLs of two principals, quotas, and optionally a user.
fn system(topics: Range<u32>, partitions: u32, acls: Range<u32>, quotas: Range<u32>, users: &Value) -> Desired {
    let acl = |number: u32| {
        let (principal, name) = (format!("User:{}", number / 40), format!("topic-{number:02}"));
        json!({ "principal": principal, "resource": "topic", "name": name, "pattern": "literal", "operation": "read" })
    };
    let quota = |number| json!({ "clients": { "user": format!("{number}") }, "limits": { "request_percentage": 10 * partitions } });
    let access = json!({
        "rights": acls.map(acl).collect::<Vec<_>>(), "quotas": quotas.map(quota).collect::<Vec<_>>(), "users": users,
    });
    let declared = topic(partitions, &format!("{partitions}000000"));
    let topics = topics.map(|number| (format!("topic-{number}").parse().expect("a valid name"), declared.clone()));
    let access = Some(serde_json::from_value(access).expect("valid access rules"));
    Desired { topics: topics.collect(), access, ..desired(&[]) }.revoking()
}

/// Observes the cluster and its ownership records. Topic ids are random, so they are only checked against the ownership
/// records, and then removed.
async fn state(connection: &Connection, desired: &Desired) -> State {
    let (mut observed, claims) =
        provision::observe_with_claims(connection, desired).await.expect("the cluster responds");
    let ClaimLog::Told(mut claims) = claims.log else { panic!("the ownership records are readable") };
    observed.topics.retain(|name, _| !name.starts_with("__"));
    for (name, topic) in &mut observed.topics {
        let claimed = claims.get_mut(&Claimed::Topic(name.clone())).map(|claim| claim.topic_id.take());
        assert_eq!(claimed, (name != "foreign").then_some(topic.id.take()), "the id of {name}");
    }
    let Some(ObservedAccess::Told(acls)) = observed.access else { panic!("the ACLs are readable") };
    (observed.topics, acls.into_iter().collect(), observed.clients, claims)
}

fn write_record(cluster: &Cluster, topic: &str) {
    let mut config = ClientConfig::new();
    let writer: BaseProducer =
        config.set("bootstrap.servers", cluster.bootstrap_servers()).create().expect("a valid client config");
    writer
        .send(BaseRecord::<(), _>::to(topic).payload("kept"))
        .map_err(|(error, _)| error)
        .expect("the queue has room");
    writer.flush(Duration::from_secs(30)).expect("the record is delivered");
}

/// Applies a hundred steps of every kind, with a fault in the request with this number. Returns the final state, and
/// whether the apply had that many requests.
async fn with_fault(call: u32, effect: &FaultEffect, timeouts: Timeouts) -> (State, bool) {
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let builder = Cluster::builder().brokers(1).config("authorizer.class.name", authorizer);
    let cluster = builder.config("super.users", "User:ANONYMOUS").start().expect("a cluster starts");
    // Only the apply with the fault needs short timeouts. On a busy machine they would fail the setup.
    let direct = Connection::local(vec![cluster.bootstrap_servers()], None);
    let others = Desired { claimant: None, ..desired(&[("foreign", topic(1, "1000"))]) };
    let before = system(0..6, 1, 0..15, 0..4, &json!({}));
    for desired in [&others, &before] {
        let (_, setup) = plan(&direct, desired).await.expect("the cluster responds");
        provision::apply(&direct, &setup, Parallelism::default(), |_| {}).await.expect("the cluster responds");
    }
    let user = json!({ "ana": { "credentials": { "scram-sha-256": 4096 }, "password": { "variable": "ANA" }, "revision": 1 } });
    let mut goal = system(3..16, 2, 10..75, 2..10, &user);
    let (_, plan) = plan(&direct, &goal).await.expect("the cluster responds");
    assert_eq!(plan.steps.len(), 100, "{plan:?}");
    let passwords = Passwords::of(&plan, |_| Ok("of ana".to_owned())).expect("a valid password");
    let connection = direct.clone().with_passwords(passwords);
    // The plan deletes this topic as empty. The loss of this later record was not accepted, so the topic must survive.
    write_record(&cluster, "topic-0");
    goal.topics.extend(before.topics.into_iter().take(1));

    let inject = |effect: FaultEffect, times| {
        let fault = RequestFault { client_id: Some("topology-provision".into()), ..RequestFault::any(effect) };
        cluster.inject(Fault::Requests(fault.times(times))).expect("a valid fault");
    };
    // Only the first matching fault applies, so this delay of zero lets the earlier requests pass.
    if call > 1 {
        inject(FaultEffect::Delay { millis: 0 }, call - 1);
    }
    inject(effect.clone(), 1);
    // The result does not matter: the next run finds the remaining steps.
    drop(apply(&connection.clone().with_timeouts(timeouts), &plan).await);
    let was_injected = cluster.faults().is_empty();
    cluster.lift_all().expect("faults can be cleared");
    finish(&connection, &goal).await;
    let logs = provision::logs(&direct, &["topic-0"].into()).await.expect("the cluster responds");
    assert_eq!(logs["topic-0"].kept, 1, "{effect:?} at call {call}");
    (state(&direct, &goal).await, was_injected)
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    runtime.expect("a runtime starts").block_on(future)
}

/// Injects the fault into request `from`, `from + step` and so on, one per apply, until there is no such request.
fn try_fault(from: u32, step: usize, effect: &FaultEffect, expected: &State) {
    for call in (from..).step_by(step) {
        let reaches_fault = |timeouts| {
            let (state, was_injected) = block_on(with_fault(call, effect, timeouts));
            assert_eq!(&state, expected, "{effect:?} at call {call}");
            was_injected
        };
        if !reaches_fault(SHORT_TIMEOUTS) {
            if call > 30 {
                return;
            }
            assert!(reaches_fault(Timeouts::default()), "an apply has more than {call} calls");
        }
    }
}

#[test]
fn a_fault_at_every_fourth_call_leads_to_the_same_final_state() {
    try_faults(4);
}

/// Injects each kind of fault into one of every `stride` requests. Each kind starts at another request, so that every
/// request gets a fault.
fn try_faults(stride: u32) {
    let (expected, _) = &block_on(with_fault(u32::MAX, &FaultEffect::Disconnect, Timeouts::default()));
    let (topics, acls, _, claims) = expected;
    assert_eq!((topics.len(), acls.len(), claims.len()), (15, 65, 14 + 65 + 8 + 1));
    let timeout = FaultEffect::Fail { error: "REQUEST_TIMED_OUT".into() };
    let effects = [FaultEffect::Disconnect, FaultEffect::LoseAnswer, timeout, FaultEffect::Delay { millis: 600 }];
    std::thread::scope(|scope| {
        for (index, effect) in (0..).zip(&effects) {
            // Runs with a delay mostly wait, so they get more threads.
            let threads = if matches!(effect, FaultEffect::Delay { .. }) { 4_u32 } else { 2 }.div_ceil(stride);
            for thread in 0..threads {
                scope.spawn(move || {
                    try_fault(1 + index % stride + thread * stride, (threads * stride) as usize, effect, expected);
                });
            }
        }
    });
}

#[cfg(test)]
mod every_call {
    use super::*;

    #[test]
    fn a_fault_at_any_call_leads_to_the_same_final_state() {
        try_faults(1);
    }
}
