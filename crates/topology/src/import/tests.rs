//! Tests of the project that is generated for an existing cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use schema::Format;

use crate::internal::access::{Acl, Operation, Pattern, Resource, Right, declared};
use crate::internal::ir::{Clients, Limit, Quota, ScramMechanism, Trait, Usage};

use super::internal::{Catalog, Survey, import_surveyed};
use super::{Details, Found, FoundAccess, FoundSubject, FoundTopic, Place, import, import_detailed};

fn topic(partitions: u32, config: &[(&str, &str)]) -> FoundTopic {
    let config = config.iter().map(|(key, value)| [*key, *value].map(str::to_owned).into()).collect();
    FoundTopic { partitions, replication_factor: 3, config, ..FoundTopic::default() }
}

fn subject(schema: &str) -> FoundSubject {
    FoundSubject { format: Format::Avro, schema: schema.to_owned(), references: Vec::new(), settings: Vec::new() }
}

fn record(name: &str) -> FoundSubject {
    subject(&format!(
        r#"{{"type":"record","name":"{name}","namespace":"shop","fields":[{{"name":"id","type":"double","default":1e2}}]}}"#
    ))
}

fn access() -> FoundAccess {
    let right = |resource, name: &str, operation| Right::of(resource, name, operation);
    let (read, describe) = (Operation::Read, Operation::Describe);
    let beginning = Right { pattern: Pattern::Prefixed, ..right(Resource::Topic, "ev", Operation::Write) };
    let analytics = vec![right(Resource::Topic, "orders", read), beginning, right(Resource::Group, "board", read)];
    let users = [("analytics", ScramMechanism::Sha512, 4096), ("shop.billing", ScramMechanism::Sha256, 8192)];
    let limits = [(Usage::ConsumerByteRate, 10_485_760.0), (Usage::RequestPercentage, 12.5)];
    let limits = limits.map(|(usage, limit)| (usage, Limit::try_from(limit).expect("the limit is valid")));
    let clients = Clients([(Trait::User, Some("analytics".to_owned())), (Trait::ClientId, None)].into());
    FoundAccess {
        rights: [
            ("User:analytics".to_owned(), analytics),
            ("User:admin".to_owned(), vec![right(Resource::Cluster, "kafka-cluster", describe)]),
        ]
        .into(),
        users: users.map(|(name, mechanism, iterations)| (name.to_owned(), [(mechanism, iterations)].into())).into(),
        quotas: vec![Quota { clients, limits: limits.into() }],
    }
}

fn found() -> Found {
    let all = ("min.insync.replicas", "2");
    let topics = [
        ("orders", topic(12, &[all, ("retention.ms", "604860000"), ("segment.bytes", "67108864")])),
        ("prices", topic(6, &[all, ("cleanup.policy", "compact,delete"), ("flush.ms", "9223372036854775807")])),
        ("events", topic(6, &[all, ("retention.ms", "-1")])),
        ("true", topic(6, &[all])),
    ];
    let level = vec![("compatibility".to_owned(), "full".to_owned())];
    let references = vec![("shop.Money".to_owned(), "shop.Money".to_owned())];
    let paid = r#"{"type":"record","name":"Payment","namespace":"shop","fields":[{"name":"sum","type":"shop.Money"}]}"#;
    let subjects = [
        ("orders-key", subject(r#""string""#)),
        ("orders-value", FoundSubject { settings: level, ..record("OrderPlaced") }),
        ("prices-value", FoundSubject { references, ..subject(paid) }),
        ("events-shop.Opened", record("Opened")),
        ("events-shop.Closed", record("Closed")),
        ("shop.Money", record("Money")),
        ("forgotten-value", record("Forgotten")),
    ];
    let owned = |(name, value): (&str, _)| (name.to_owned(), value);
    Found {
        topics: topics.into_iter().map(|(name, topic)| (name.to_owned(), topic)).collect(),
        subjects: subjects.into_iter().map(owned).collect(),
        access: access(),
        ..Found::default()
    }
}

#[test]
fn imports_a_cluster_as_a_readable_manifest() {
    let registry = Some(("https://registry.example.com".to_owned(), true));
    let place = Place::At { bootstrap_servers: vec!["b1.example.com:9092".to_owned()], brokers: 3, registry };
    let imported = import(&"shop".parse().expect("the name is valid"), &place, &found());
    let mut text = String::new();
    for (path, file) in &imported.files {
        writeln!(text, "=== {path}\n{file}").expect("writing to a string cannot fail");
    }
    for (subject, why) in &imported.left_out {
        writeln!(text, "left out: {subject}, because {why}").expect("writing to a string cannot fail");
    }
    insta::assert_snapshot!(text);

    let files: BTreeMap<String, String> = imported.files;
    let read =
        |path: &str| files.get(path).map(|text| text.clone().into_bytes()).ok_or(std::io::ErrorKind::NotFound.into());
    let loaded = crate::internal::load::load("topology.yaml", files["topology.yaml"].clone().into_bytes(), &read);
    assert_eq!(crate::check::check(&loaded), [], "the manifest has no findings");
}

#[test]
fn the_manifest_declares_exactly_the_acls_that_were_found() {
    let names = ["orders", "ord", "absent", "*", "a*", "a*b", "a?", "${a}", "NULL", "007", "a: \"b\" #\n"];
    let mut rights = Vec::new();
    for ((_, resource), pattern) in
        Resource::KEYS.iter().flat_map(|key| [(key, Pattern::Literal), (key, Pattern::Prefixed)])
    {
        let names = if *resource == Resource::Cluster { &[Resource::CLUSTER_NAME][..] } else { &names };
        for (_, operation) in Operation::KEYS {
            rights.extend(names.iter().map(|name| Right { pattern, ..Right::of(*resource, name, *operation) }));
        }
    }
    let holders =
        [("User:a", "*", false), ("User:a", "::1", false), ("User:*", "*", true), ("Group:CN=a, O=b", "*", false)];
    let mut acls = Vec::new();
    for (step, (principal, host, is_denial)) in (1..).zip(holders) {
        let acl = |right: &Right| Acl { host: host.to_owned(), is_denial, ..Acl::granted(principal, right.clone()) };
        acls.extend(rights.iter().step_by(step).map(acl));
    }
    let details = Details { acls: acls.clone(), ..Details::default() };
    let found = Found { topics: [("orders".to_owned(), topic(1, &[]))].into(), ..Found::default() };
    let imported =
        import_detailed(&"shop".parse().expect("the name is valid"), &Place::Here { brokers: 3 }, &found, &details);
    let loaded = crate::testing::load_manifest(imported.files["topology.yaml"].as_str());
    assert_eq!(loaded.diagnostics, []);
    let declared = declared(loaded.topology.as_ref().expect("the manifest resolves"));
    assert_eq!(declared.into_iter().map(|one| one.acl).collect::<BTreeSet<_>>(), BTreeSet::from_iter(acls));
}

#[test]
fn a_subject_with_a_deleted_reference_or_an_error_is_skipped_with_the_reason() {
    let mut found = found();
    let wrong_default =
        r#"{"type":"record","name":"Closed","namespace":"shop","fields":[{"name":"id","type":"int","default":"x"}]}"#;
    found.subjects.insert("events-shop.Closed".to_owned(), subject(wrong_default));
    let mut catalog = Catalog::of_latest(&found.subjects);
    for version in catalog.subjects.values_mut().flat_map(|subject| subject.versions.values_mut()) {
        version.is_deleted = version.schema.contains(r#""Money""#);
        version.references.iter_mut().for_each(|reference| reference.2 = Some(1));
    }
    let survey = Survey { catalog, ..Survey::default() };
    let name = "shop".parse().expect("the name is valid");
    let (imported, _) = import_surveyed(&name, &Place::Here { brokers: 3 }, (&found, &Details::default()), &survey);
    let skipped = BTreeMap::from_iter(imported.left_out);
    assert_eq!(skipped["prices-value"], "it references version 1 of `shop.Money`, which was deleted");
    assert!(skipped["events-shop.Closed"].starts_with("its schema has an error"), "{skipped:?}");
    let manifest = &imported.files["topology.yaml"];
    for text in
        ["prices: { key: bytes, value: bytes", "events: { key: bytes, value: bytes", "subject: events-shop.Opened"]
    {
        assert!(manifest.contains(text), "{manifest}");
    }
}
