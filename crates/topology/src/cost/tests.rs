//! Tests that estimates match published examples, and that no manifest value breaks the arithmetic.

use super::load::{Assumption, Kept};
use super::*;
use crate::testing::{load_section, load_shop, render};

fn load_of(section: &str) -> Load {
    let loaded = load_section(section);
    assert_eq!(render(&loaded.sources, &loaded.diagnostics), "");
    loaded.topology.unwrap().cost_load()
}

/// The load of one topic with the given MiB/s. Each record has 100 KiB, so that the per-record overhead is negligible.
fn example(mib: u32, topic: &str, traffic: &str) -> Load {
    let rate = mib * 1024 * 60 / 100;
    load_of(&format!(
        "topics: {{ a: {{ value: bytes, {topic}, traffic: {{ rate: {rate}/m, size: 100KiB, {traffic} }} }} }}\n"
    ))
}

/// The load of the worked examples: a peak of twice the average, two consumer groups and three replicas.
fn worked(mib: u32, partitions: u32, retention: &str) -> Load {
    example(mib, &format!("partitions: {partitions}, retention: {retention}"), "peak: 2, readers: 2")
}

fn total(provider: Provider, load: &Load) -> Amount {
    estimate(provider, load, &Prices::published(), None).unwrap().total()
}

#[track_caller]
fn assert_within(share: f64, found: f64, expected: f64) {
    let error = (found / expected - 1.0).abs();
    assert!(error <= share, "{found} is {:.1} % from {expected}", error * 100.0);
}

#[test]
fn one_mib_per_second_matches_the_worked_example() {
    let load = worked(1, 100, "7d");
    assert_within(0.01, total(Provider::AwsMsk, &load).least, 835.35);
    assert_within(0.01, total(Provider::AwsMskExpress, &load).least, 1012.47);
    assert_within(0.01, total(Provider::AwsMskServerless, &load).least, 1229.0);
    assert_within(0.01, total(Provider::AwsSelfManaged, &load).least, 631.0);
}

#[test]
fn ten_mib_per_second_match_the_worked_example() {
    let load = worked(10, 300, "7d");
    assert_within(0.01, total(Provider::AwsMsk, &load).least, 4779.46);
    assert_within(0.01, total(Provider::AwsMskExpress, &load).least, 2082.97);
    assert_within(0.01, total(Provider::AwsMskServerless, &load).least, 6599.0);
    assert_within(0.01, total(Provider::AwsSelfManaged, &load).least, 4624.0);
    assert_within(0.01, total(Provider::Confluent, &load).least, 4322.0 + 9.0 * 0.14 * 730.0);
}

#[test]
fn confluent_cloud_is_sized_by_the_capacity_of_an_ecku() {
    let compute = |load: &Load| {
        let estimate = estimate(Provider::Confluent, load, &Prices::published(), None).unwrap();
        let units = estimate.lines.iter().filter(|line| line.what == "eCKUs");
        (units.map(|line| line.amount().least).sum::<f64>().round().to_string(), estimate.runs_on.clone())
    };
    assert_eq!(compute(&worked(1, 85, "7d")), ("204".to_owned(), "Basic, 3 eCKU".to_owned()));
    assert_eq!(compute(&worked(6, 10, "7d")), ("102".to_owned(), "Basic, 2 eCKU".to_owned()));
    assert_eq!(compute(&worked(1, 500, "7d")), ("1095".to_owned(), "Standard, 2 eCKU".to_owned()));
}

#[test]
fn a_hundred_mib_per_second_match_the_worked_example() {
    let load = worked(100, 1000, "72h");
    assert_within(0.01, total(Provider::AwsMsk, &load).least, 23970.49);
    assert_within(0.01, total(Provider::AwsMskExpress, &load).least, 13880.65);
    assert_within(0.01, total(Provider::AwsMskServerless, &load).least, 55502.0);
}

#[test]
fn broker_counts_and_bottlenecks_match_the_aws_calculator() {
    let brokers = |provider, load: &Load| {
        let brokers = estimate(provider, load, &Prices::published(), None).unwrap().brokers.unwrap();
        (brokers.count, brokers.machine, brokers.bottleneck.limit)
    };
    assert_eq!(brokers(Provider::AwsMsk, &worked(1, 100, "7d")), (3, "m7g.large", Limit::Zones));
    assert_eq!(brokers(Provider::AwsMsk, &worked(10, 300, "7d")), (6, "m7g.large", Limit::Written));
    assert_eq!(brokers(Provider::AwsMsk, &worked(100, 1000, "72h")), (36, "m7g.large", Limit::Written));
    assert_eq!(brokers(Provider::AwsMskExpress, &worked(100, 1000, "72h")), (18, "m7g.large", Limit::Written));
}

/// Google publishes two example totals without a breakdown. With assumed prices of 0.17 for disks, 0.10 for storage and
/// 0.01 for cross-zone traffic, the estimates are within 8 % of the first total and 21 % of the second.
#[test]
fn estimates_are_close_to_googles_published_totals() {
    let assumed = "version: 1\nprices:\n  us-central1:\n    google.kafka.disk: &a { price: 0.17, date: 2024, source: assumed }\n    google.kafka.storage: { <<: *a, price: 0.10 }\n    google.kafka.zones: { <<: *a, price: 0.01 }\n";
    let prices = Prices::published().with(Prices::read("assumed.yaml", assumed).unwrap());
    for (mib, published, band) in [(10, 1100.0, 0.08), (100, 11000.0, 0.21)] {
        let load = example(mib, "retention: 1d", "peak: 1, readers: 1");
        let total = estimate(Provider::Google, &load, &prices, None).unwrap().total();
        assert!(total.is_exact());
        assert_within(band, total.least, published);
    }
}

#[test]
fn an_unpublished_price_leaves_the_total_unbounded() {
    let estimate = estimate(Provider::Google, &worked(10, 300, "7d"), &Prices::published(), None).unwrap();
    assert!(estimate.total().least > 0.0);
    assert_eq!(estimate.total().most, None);
    assert_eq!(estimate.part(Part::Storage), Amount { least: 0.0, most: None });
}

#[test]
fn internet_egress_has_tiered_prices() {
    let network = |internet| {
        let load = Load { internet, ..worked(1, 100, "7d") };
        estimate(Provider::Aiven, &load, &Prices::published(), None).unwrap().part(Part::Network)
    };
    assert_within(1e-9, network(1000.0).least, 90.0);
    assert_within(1e-9, network(51_200.0).least, 921.60 + 3481.60);
    assert_eq!(network(200_000.0).most, None);
}

#[test]
fn topics_and_services_together_cost_the_total() {
    let load = load_shop().topology.unwrap().cost_load();
    for provider in Provider::ALL {
        let estimate = estimate(provider, &load, &Prices::published(), None).unwrap();
        let services = estimate.lines.iter().filter(|line| line.share == Share::Services);
        let services: f64 = services.map(|line| line.amount().least).sum();
        let topics: f64 = estimate.by_topic(&load).iter().sum();
        assert_within(1e-9, topics + services, estimate.total().least);
    }
}

#[test]
fn consumer_groups_include_services_and_declared_external_groups() {
    let load = load_of(
        "topics: { a: { value: string, traffic: { rate: 1/s, size: 1kB, readers: 3 } } }\nproducers: { web: { topics: [a] } }\n\
         consumers: { log: { topics: [a], instances: 4 }, audit: { topics: [a] } }\n",
    );
    assert_eq!(load.topics[0].groups, 5);
    assert_eq!(load.instances, 6);
}

#[test]
fn a_measured_load_lists_its_assumptions() {
    let load = load_of(
        "topics:\n  table: { key: string, value: string, cleanup: compact }\n  \
         absent: { value: string, traffic: { rate: 1/s, size: 1kB } }\n",
    );
    let measured = load.clone().measured(&[("table".to_owned(), 1000.0)].into());
    let assumptions: Vec<Vec<_>> = measured.topics.iter().map(|topic| topic.assumptions().collect()).collect();
    assert_eq!(assumptions, [[Assumption::Keys], [Assumption::Unmeasured]]);
    assert!((measured.topics[1].written - load.topics[1].written).abs() < f64::EPSILON);
}

#[test]
fn undeclared_values_are_reported_as_assumptions() {
    let load = load_of(
        "topics:\n  idle: { value: string }\n  unsized: { value: string, traffic: { rate: 1/s } }\n  \
         endless: { value: string, retention: forever, traffic: { rate: 1/s, size: 1kB } }\n  \
         table: { key: string, value: string, cleanup: compact, traffic: { rate: 1/s, size: 1kB } }\n  \
         known: { key: string, value: string, cleanup: compact, traffic: { rate: 1/s, size: 1kB, keys: 10 } }\n",
    );
    let assumptions: Vec<_> = load.topics.iter().map(|topic| topic.assumptions().next()).collect();
    let expected = [Assumption::Idle, Assumption::Size, Assumption::Year, Assumption::Keys];
    assert_eq!(assumptions[..4], expected.map(Some));
    assert_eq!(assumptions[4], None);
    // Topics with unlimited retention and compacted topics are not affected.
    let longer = Change::KeepADayLonger.apply(&load);
    assert_eq!([longer.topics[2].kept, longer.topics[3].kept], [load.topics[2].kept, load.topics[3].kept]);
    assert!(matches!(load.topics[4].kept, Kept::Whole(size) if size < 0.001));
}

#[test]
fn each_variation_has_the_expected_cost() {
    let load = worked(10, 300, "7d");
    let change = |change: Change, provider| total(provider, &change.apply(&load)).least - total(provider, &load).least;
    // One day at 10 MiB/s is 843.75 GiB. Multiply by 3 replicas, by 2 for disk headroom, and by 0.10 dollars per GiB.
    assert_within(0.01, change(Change::KeepADayLonger, Provider::AwsMsk), 506.25);
    assert_within(0.01, change(Change::OneMoreGroup, Provider::AwsMskServerless), 1283.2);
    assert!(change(Change::TwoReplicas, Provider::AwsSelfManaged) < -1000.0);
    assert!(change(Change::ReadAcrossZones, Provider::AwsMsk) > 500.0);
}

#[test]
fn extreme_manifests_give_finite_estimates() {
    let extremes = [
        "rate: 1/d, size: 1B, compression: 1000",
        "rate: 4294967295/s, size: 2147483647B, peak: 1000, readers: 1000",
        "rate: 1/s, keys: 4294967295",
    ];
    for traffic in extremes {
        let load = load_of(&format!(
            "topics: {{ a: {{ value: string, key: string, partitions: 2147483647, replication_factor: 3, retention: 106751991167d, \
             allow: {{ topic::too-many-partitions: test }}, traffic: {{ {traffic} }} }} }}\n"
        ));
        for provider in Provider::ALL {
            let estimate = estimate(provider, &load, &Prices::published(), None).unwrap();
            assert!(estimate.total().least.is_finite(), "{provider:?} with {traffic}");
            assert!(estimate.by_topic(&load).iter().all(|cost| cost.is_finite()), "{provider:?} with {traffic}");
        }
    }
}

#[test]
fn errors_in_a_price_file_are_reported() {
    let files = [
        ("no prices", "version: 1\n"),
        ("misspelt", "version: 1\nprices: { us-east-1: { aws.mks.storage: { price: 1, date: 2026, source: us } } }\n"),
        ("incomplete", "version: 1\nprices: { us-east-1: { aws.zones: { prise: 0.1, date: 2026 } } }\n"),
        (
            "values",
            "version: 1\nprices:\n  any:\n    aws.zones: { price: inf, date: 2026, source: us }\n    aws.ebs.gp3: { price: 2..1, date: 2026-13, source: us }\n    aws.msk.storage: { price: -1, date: soon, source: us }\n",
        ),
        ("list", "- 1\n"),
    ];
    let text = files.map(|(title, text)| {
        let misread = Prices::read("prices.yaml", text).unwrap_err();
        (title, render(&misread.sources, &misread.diagnostics))
    });
    insta::assert_snapshot!(crate::testing::chapters(text));
}

#[test]
fn every_published_price_is_used() {
    let items = Prices::published();
    assert!(items.iter().all(|(_, item, _)| price::ITEMS.iter().any(|(known, _)| *known == item)));
    let machines = [brokers::STANDARD, brokers::EXPRESS, brokers::SELF_MANAGED].concat();
    assert!(machines.iter().all(|machine| items.find("us-east-1", machine.item).is_some()));
}
