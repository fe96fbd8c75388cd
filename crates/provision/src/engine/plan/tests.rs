//! Tests the rules of planning.

mod ownership;
mod clients;
mod model;
mod replicas;

use std::collections::{BTreeMap, BTreeSet};

use schema::Format;
use schema::compatibility::{Level, Policy};
use topology::internal::ir::Mode;

use super::{Counts, Plan, plan};
use crate::client::registry::wire::Verdict;
use crate::model::config::{KEPT_CONFIG, Override};
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::replica::model::{PlacedBroker, Placement};
use crate::resource::state::{Desired, Observed};
use crate::resource::subject::diff::allows_all_of;
use crate::resource::subject::model::{
    DesiredSubject, Earlier, ObservedRegistry, ObservedSubject, Registered, Subject,
};
use crate::resource::topic::model::{AlterConfig, DesiredReader, DesiredTopic, ObservedGroup, ObservedTopic};

fn topic(partitions: u32, replication_factor: u32, config: &[(&str, &str)]) -> DesiredTopic {
    DesiredTopic { partitions, keeps_partitions: false, replication_factor, config: texts(config) }
}

fn texts(entries: &[(&str, &str)]) -> BTreeMap<String, String> {
    entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

fn existing(partitions: u32, replication_factor: u32, config: &[(&str, &str)]) -> ObservedTopic {
    ObservedTopic { partitions, replication_factor, config: texts(config), ..ObservedTopic::default() }
}

fn subject(name: &str) -> Subject {
    Subject::try_from(name.to_owned()).unwrap()
}

fn desired(topics: &[(&str, DesiredTopic)]) -> Desired {
    let topics = topics.iter().map(|(name, topic)| (name.parse().unwrap(), topic.clone())).collect();
    Desired { topics, ..Desired::default() }
}

fn observed(topics: &[(&str, ObservedTopic)]) -> Observed {
    let topics = topics.iter().map(|(name, topic)| ((*name).to_owned(), topic.clone())).collect();
    let placement =
        Placement { brokers: (1..=3).map(|id| (id, PlacedBroker::default())).collect(), ..Placement::default() };
    Observed { cluster_id: "c1".into(), brokers: 3, topics, placement, ..Observed::default() }
}

fn registered(version: u32, schema: &str) -> Registered {
    Registered { id: version + 100, version, schema: schema.into(), metadata: None, rules: None }
}

fn registry(subjects: BTreeMap<Subject, ObservedSubject>) -> ObservedRegistry {
    let url = "http://127.0.0.1:8081".into();
    ObservedRegistry { url, compatibility: Level::Backward, policy: Policy::Strict, subjects }
}

/// A plan for one subject in the state `seen`.
fn subject_plan(compatibility: Option<Level>, seen: Option<ObservedSubject>) -> Plan {
    let name = subject("orders-value");
    let wanted = DesiredSubject { compatibility, ..DesiredSubject::new(Format::Avro, "\"long\"") };
    let registry = registry(seen.map(|seen| (name.clone(), seen)).into_iter().collect());
    let desired = Desired { subjects: BTreeMap::from([(name, wanted)]), ..Desired::default() };
    plan(&desired, &Observed { registry: Some(registry), ..observed(&[]) })
}

fn ids(plan: &Plan) -> Vec<&str> {
    plan.steps.iter().map(|step| step.id.as_str()).collect()
}

#[test]
fn a_subject_with_other_settings_gets_the_registrys_level_as_its_own() {
    let name = subject("orders-value");
    let wanted = DesiredSubject { normalize: Some(true), ..DesiredSubject::new(Format::Avro, "\"long\"") };
    let seen = ObservedSubject {
        latest: Some(registered(1, "\"long\"")),
        declared_version: Some(1),
        normalize: Some(true),
        ..ObservedSubject::default()
    };
    let registry = |level: Option<Level>| ObservedRegistry {
        url: "http://127.0.0.1:8081".into(),
        compatibility: Level::Full,
        policy: Policy::Strict,
        subjects: BTreeMap::from([(name.clone(), ObservedSubject { compatibility: level, ..seen.clone() })]),
    };
    let desired = Desired { subjects: BTreeMap::from([(name.clone(), wanted)]), ..Desired::default() };
    // Confluent's registry reports the server's default level if none was set.
    for before in [None, Some(Level::Backward)] {
        let plan = plan(&desired, &Observed { registry: Some(registry(before)), ..observed(&[]) });
        let Change::SetCompatibility(change) = &plan.steps[0].change else { panic!("{:?}", plan.steps) };
        assert_eq!((plan.steps.len(), change.after), (1, Some(Level::Full)));
    }
    assert!(plan(&desired, &Observed { registry: Some(registry(Some(Level::Full))), ..observed(&[]) }).is_empty());
}

#[test]
fn creates_a_topic_that_does_not_exist() {
    let plan = plan(&desired(&[("orders", topic(6, 3, &[("retention.ms", "1000")]))]), &observed(&[]));
    assert_eq!(ids(&plan), ["topic/orders/create"]);
    assert_eq!(plan.counts(), Counts { add: 1, change: 0, destroy: 0 });
}

#[test]
fn normalized_config_values_are_not_a_change() {
    let config = [("cleanup.policy", "compact, delete"), ("preallocate", "TRUE"), ("min.cleanable.dirty.ratio", ".5")];
    let reported =
        [("cleanup.policy", "compact,delete"), ("preallocate", "true"), ("min.cleanable.dirty.ratio", "0.5")];
    let plan = plan(&desired(&[("orders", topic(1, 1, &config))]), &observed(&[("orders", existing(1, 1, &reported))]));
    assert!(plan.is_empty());
    assert_eq!(plan.unchanged, 1);
}

#[test]
fn adds_partitions_and_warns_about_keys() {
    let plan = plan(&desired(&[("orders", topic(6, 3, &[]))]), &observed(&[("orders", existing(4, 3, &[]))]));
    assert_eq!(ids(&plan), ["topic/orders/partitions"]);
    assert!(plan.steps[0].irreversible);
    assert!(plan.steps[0].risks[0].contains("key"));
}

#[test]
fn an_aggregate_keeps_the_partitions_of_its_topics() {
    let mut desired = desired(&[("commands", topic(6, 3, &[]))]);
    desired.aggregates.insert("commands".parse().unwrap(), "account".to_owned());
    let plan = plan(&desired, &observed(&[("commands", existing(4, 3, &[]))]));
    assert!(plan.is_blocked() && plan.steps.is_empty());
    assert!(plan.problems[0].help.contains("`partitions: 4`"), "{plan:?}");
}

#[test]
fn a_topic_with_keeps_partitions_is_not_resized() {
    let fixed = DesiredTopic { keeps_partitions: true, ..topic(6, 3, &[]) };
    let plan = plan(&desired(&[("by-word", fixed)]), &observed(&[("by-word", existing(4, 3, &[]))]));
    assert!(plan.is_empty());
}

#[test]
fn refuses_fewer_partitions() {
    let plan = plan(&desired(&[("orders", topic(2, 3, &[]))]), &observed(&[("orders", existing(4, 3, &[]))]));
    assert!(plan.steps.is_empty());
    assert_eq!(plan.problems.len(), 1);
    assert!(plan.is_blocked());
}

#[test]
fn refuses_more_replicas_than_brokers() {
    let plan = plan(&desired(&[("orders", topic(1, 5, &[]))]), &observed(&[]));
    assert_eq!(plan.problems[0].about, "topic/orders");
}

#[test]
fn shows_the_rest_of_a_plan_that_is_blocked() {
    let declared = desired(&[("orders", topic(1, 5, &[])), ("payments", topic(1, 1, &[]))]);
    let plan = plan(&declared, &observed(&[]));
    assert_eq!(ids(&plan), ["topic/payments/create"]);
    assert!(plan.is_blocked());
}

#[test]
fn resets_undeclared_overrides_but_no_throttle_of_a_reassignment() {
    let config = [("retention.ms", "5"), (KEPT_CONFIG[0], "0:1"), (KEPT_CONFIG[1], "0:2")];
    let mut seen = observed(&[("orders", existing(1, 1, &config))]);
    seen.placement.is_reassigning = true;
    let plan = plan(&desired(&[("orders", topic(1, 1, &[]))]), &seen);
    let Change::AlterConfig(AlterConfig { config, .. }) = &plan.steps[0].change else { panic!("{plan:?}") };
    assert_eq!(config.keys().collect::<Vec<_>>(), ["retention.ms"]);
    assert_eq!(config["retention.ms"], Override { before: Some("5".into()), after: None, default: None });
}

#[test]
fn warns_when_retention_shrinks_and_not_when_it_grows() {
    let risks = |before: &str, after: &str| {
        let declared = desired(&[("orders", topic(1, 1, &[("retention.ms", after)]))]);
        plan(&declared, &observed(&[("orders", existing(1, 1, &[("retention.ms", before)]))])).steps[0].risks.len()
    };
    assert_eq!((risks("2000", "1000"), risks("-1", "1000")), (1, 1));
    assert_eq!((risks("1000", "2000"), risks("1000", "-1")), (0, 0));
}

#[test]
fn reports_topics_that_the_manifest_does_not_name_except_internal_ones() {
    let mut coordinator = existing(50, 3, &[]);
    coordinator.internal = true;
    let seen = [
        ("old", existing(1, 1, &[])),
        ("_schemas", existing(1, 1, &[])),
        ("__consumer_offsets", existing(50, 3, &[])),
        ("coordinator", coordinator),
    ];
    let plan = plan(&desired(&[]), &observed(&seen));
    assert!(plan.is_empty());
    assert_eq!(plan.notices, [Notice::TopicsNotInManifest { topics: vec!["old".into()] }]);
}

#[test]
fn registers_the_first_schema_and_leaves_the_level_to_the_registry() {
    let plan = subject_plan(None, None);
    assert_eq!(ids(&plan), ["subject/orders-value/schema"]);
    assert_eq!(plan.counts(), Counts { add: 1, change: 0, destroy: 0 });
}

#[test]
fn loosens_before_a_schema_and_tightens_after_it() {
    let seen = ObservedSubject { latest: Some(registered(1, "\"int\"")), ..Default::default() };
    let (schema, level) = ("subject/orders-value/schema", "subject/orders-value/compatibility");
    assert_eq!(ids(&subject_plan(Some(Level::None), Some(seen.clone()))), [level, schema]);
    assert_eq!(ids(&subject_plan(Some(Level::FullTransitive), Some(seen.clone()))), [schema, level]);
    assert_eq!(ids(&subject_plan(Some(Level::Forward), Some(seen.clone()))), [level, schema]);
    // The subject's own level is removed, and the registry's default is looser.
    let strict = ObservedSubject { compatibility: Some(Level::Full), ..seen };
    assert_eq!(ids(&subject_plan(None, Some(strict))), [level, schema]);
}

#[test]
fn has_nothing_to_do_for_a_registered_schema() {
    let latest = Some(registered(2, "\"long\""));
    let seen = ObservedSubject { latest: latest.clone(), declared_version: Some(2), ..Default::default() };
    assert!(subject_plan(None, Some(seen)).is_empty());

    let older = ObservedSubject { latest, declared_version: Some(1), ..Default::default() };
    let plan = subject_plan(None, Some(older));
    assert!(plan.is_empty());
    assert!(matches!(plan.notices[..], [Notice::NewerVersion { declared: 1, latest: 2, .. }]));
}

#[test]
fn refuses_a_subject_of_another_format_and_subjects_without_a_registry() {
    let seen = ObservedSubject { other_format: Some("Protobuf".into()), ..Default::default() };
    assert!(subject_plan(None, Some(seen.clone())).is_blocked());
    // Level NONE performs no check.
    assert!(!subject_plan(Some(Level::None), Some(seen)).is_blocked());

    let wanted = DesiredSubject::new(Format::Avro, "\"long\"");
    let subjects = BTreeMap::from([(subject("orders-value"), wanted)]);
    assert!(plan(&Desired { subjects, ..Desired::default() }, &observed(&[])).is_blocked());
}

#[test]
fn a_mode_that_forbids_registration_blocks_the_plan() {
    for mode in ["READONLY", "IMPORT"] {
        let seen = ObservedSubject { effective_mode: Some(mode.into()), ..Default::default() };
        assert!(subject_plan(None, Some(seen.clone())).is_blocked(), "{mode}");
        let registered = ObservedSubject { declared_version: Some(1), ..seen };
        assert!(subject_plan(None, Some(registered)).is_empty(), "{mode}");
    }
    let open = ObservedSubject { effective_mode: Some("READWRITE".into()), ..Default::default() };
    assert!(!subject_plan(None, Some(open)).is_blocked());
}

#[test]
fn a_plan_survives_being_saved() {
    let declared = desired(&[("orders", topic(6, 3, &[("retention.ms", "1000")])), ("new", topic(1, 1, &[]))]);
    let plan = plan(&declared, &observed(&[("orders", existing(4, 3, &[]))]));
    assert_eq!(Plan::from_json(&plan.to_json()).unwrap(), plan);
}

#[test]
fn refuses_a_saved_plan_of_another_format_or_with_an_invalid_name() {
    let newer = Plan::from_json(r#"{"format_version": 2, "anything": true}"#).unwrap_err();
    assert_eq!(newer.to_string(), "the saved plan cannot be read: it has format 2 and this version reads format 1");
    let plan = plan(&desired(&[("orders", topic(1, 1, &[]))]), &observed(&[]));
    assert!(Plan::from_json(&plan.to_json().replace("\"orders\"", "\"or ders\"")).is_err());
    assert!(Plan::from_json("no plan").is_err());
}

#[test]
fn the_json_form_is_stable() {
    let declared = desired(&[("orders", topic(6, 3, &[("retention.ms", "1000")])), ("new", topic(1, 1, &[]))]);
    let mut plan = plan(&declared, &observed(&[("orders", existing(4, 3, &[])), ("old", existing(1, 1, &[]))]));
    plan.desired_sha256 = "(a digest)".into();
    insta::assert_snapshot!(plan.to_json());
}

#[test]
fn compatibility_levels_are_ordered_by_strictness() {
    assert!(allows_all_of(Level::None, Level::Full));
    assert!(allows_all_of(Level::Backward, Level::BackwardTransitive));
    assert!(allows_all_of(Level::Backward, Level::Full));
    assert!(!allows_all_of(Level::Backward, Level::Forward));
    assert!(!allows_all_of(Level::FullTransitive, Level::Full));
}

const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;

const ORDER_WITHOUT_DEFAULT: &str =
    r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"},{"name":"note","type":"string"}]}"#;

/// A plan for a subject whose schema gains a field without a default.
fn breaking_plan(level: Level, verdict: Option<Verdict>) -> Plan {
    let name = subject("orders-value");
    let wanted =
        DesiredSubject { compatibility: Some(level), ..DesiredSubject::new(Format::Avro, ORDER_WITHOUT_DEFAULT) };
    let earlier = Earlier {
        version: 4,
        format: Format::Avro,
        schema: ORDER.to_owned(),
        references: Vec::new(),
        properties: BTreeMap::new(),
    };
    let seen = ObservedSubject {
        latest: Some(registered(4, ORDER)),
        compatibility: Some(level),
        earlier: vec![earlier],
        verdict,
        ..ObservedSubject::default()
    };
    let registry = registry(BTreeMap::from([(name.clone(), seen)]));
    let desired = Desired { subjects: BTreeMap::from([(name, wanted)]), ..Desired::default() };
    plan(&desired, &Observed { registry: Some(registry), ..observed(&[]) })
}

#[test]
fn an_incompatible_schema_blocks_the_plan() {
    let plan = breaking_plan(Level::Backward, None);
    assert!(plan.is_blocked());
    assert!(plan.problems[0].what.contains("version 4"), "{:?}", plan.problems);
    assert!(plan.problems[0].details[0].contains("READER_FIELD_MISSING_DEFAULT_VALUE"), "{:?}", plan.problems);
    assert!(!breaking_plan(Level::Forward, None).is_blocked());
}

#[test]
fn a_schema_that_cannot_read_the_records_of_a_renamed_topic_blocks_the_plan() {
    let name = subject("web-sales-value");
    let (schema, references, properties) = (ORDER.to_owned(), Vec::new(), BTreeMap::new());
    let earlier = vec![Earlier { version: 4, format: Format::Avro, schema, references, properties }];
    let registry = registry(BTreeMap::from([(name.clone(), ObservedSubject { earlier, ..Default::default() })]));
    let desired = Desired {
        subjects: BTreeMap::from([(name, DesiredSubject::new(Format::Avro, ORDER_WITHOUT_DEFAULT))]),
        renamed: BTreeMap::from([("web-sales".parse().unwrap(), "orders".parse().unwrap())]),
        ..Desired::default()
    };
    assert_eq!(desired.predecessor(&subject("web-sales-eu-value")), None);
    let plan = plan(&desired, &Observed { registry: Some(registry), ..observed(&[]) });
    assert!(plan.problems[0].details.iter().any(|line| line.contains("`orders-value`")), "{:?}", plan.problems);
}

#[test]
fn a_registry_rejection_blocks_the_plan_with_its_message() {
    let verdict = Verdict { is_compatible: false, messages: vec!["{errorType:'HOUSE_RULE'}".to_owned()] };
    let plan = breaking_plan(Level::Forward, Some(verdict));
    assert_eq!(plan.problems[0].details, ["the registry: {errorType:'HOUSE_RULE'}"]);
}

#[test]
fn settings_change_before_the_schema_and_readonly_mode_comes_last() {
    let name = subject("orders-value");
    let wanted = DesiredSubject {
        normalize: Some(true),
        mode: Some(Mode::ReadOnly),
        ..DesiredSubject::new(Format::Avro, ORDER)
    };
    let registry = registry(BTreeMap::new());
    let desired = Desired { subjects: BTreeMap::from([(name, wanted)]), ..Desired::default() };
    let plan = plan(&desired, &Observed { registry: Some(registry), ..observed(&[]) });
    assert_eq!(
        ids(&plan),
        [
            "subject/orders-value/compatibility",
            "subject/orders-value/config",
            "subject/orders-value/schema",
            "subject/orders-value/mode"
        ]
    );
}

#[test]
fn empty_state_for_already_consumed_input_is_a_risk() {
    let changelog: topology::name::TopicName = "shop-report-minutes-changelog".parse().unwrap();
    let reader = DesiredReader {
        service: "report".into(),
        group: "shop-report".into(),
        prefix: "shop-".into(),
        topics: BTreeSet::from(["orders".parse().unwrap()]),
        changelogs: BTreeSet::from([changelog.clone()]),
        sums_of_rows: BTreeSet::from([changelog.clone()]),
    };
    let topics = BTreeMap::from([(changelog, topic(3, 1, &[]))]);
    let desired = Desired { topics: topics.into(), readers: vec![reader], ..Desired::default() };
    let risks = |read: &[&str]| {
        let topics = read.iter().map(|topic| (*topic).to_owned()).collect();
        let groups = vec![ObservedGroup { name: "shop-report".into(), topics }];
        plan(&desired, &Observed { groups, ..observed(&[]) }).steps[0].risks.clone()
    };
    assert_eq!(risks(&[]), [""; 0]);
    let risk = &risks(&["orders"])[0];
    assert!(
        risk.contains("starts with empty state") && risk.contains("stops at the first update of an existing row"),
        "{risk}"
    );
}

#[test]
fn abandoned_offsets_are_reported_unless_the_group_is_still_declared() {
    let reader = |service: &str| DesiredReader {
        service: service.into(),
        group: format!("shop-{service}"),
        prefix: "shop-".into(),
        topics: BTreeSet::from(["orders".parse().unwrap()]),
        changelogs: BTreeSet::new(),
        sums_of_rows: BTreeSet::new(),
    };
    let group = |name: &str, topic: &str| ObservedGroup { name: name.into(), topics: BTreeSet::from([topic.into()]) };
    let notices = |services: &[&str], groups: &[ObservedGroup]| {
        let desired =
            Desired { readers: services.iter().map(|service| reader(service)).collect(), ..Desired::default() };
        plan(&desired, &Observed { groups: groups.to_vec(), ..observed(&[]) }).notices
    };
    let billing = group("shop-billing", "orders");
    let found = notices(&["sms"], std::slice::from_ref(&billing));
    let [Notice::ProgressLeftBehind { service, left, .. }] = found.as_slice() else { panic!("{found:?}") };
    assert_eq!((service.as_str(), left.as_str()), ("sms", "shop-billing"));
    assert_eq!(notices(&["sms"], &[billing.clone(), group("shop-sms", "orders")]), []);
    assert_eq!(notices(&["sms", "billing"], &[billing]), []);
    assert_eq!(notices(&["sms"], &[group("shop-billing", "payments")]), []);
}
