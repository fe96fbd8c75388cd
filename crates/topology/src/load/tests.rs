//! Tests of loading the example, intact and corrupted.

use crate::internal::ir::{Mapping, Operation, Payload};
use crate::testing::{SHOP, load_manifest, load_shop, render};

#[test]
fn the_example_loads_without_errors() {
    let loaded = load_shop();
    assert_eq!(render(&loaded.sources, &loaded.diagnostics), "");
    assert!(loaded.is_whole());
    let topology = loaded.topology.expect("the example is a topology");
    assert_eq!(topology.environments.len(), 3);
    let orders = &topology.topics[0];
    assert_eq!((orders.partitions.value.get(), orders.replication_factor.value.estimate().get()), (12, 3));
    let config: Vec<_> = orders.config.iter().map(|(key, value)| format!("{key}={value}")).collect();
    assert_eq!(config, ["min.insync.replicas=2", "retention.ms=604800000"]);
    assert_eq!(orders.key.value, Payload::String);
    let flow = &topology.processors().next().expect("a processor").1.flow;
    let names: Vec<_> = flow.iter().map(|stage| stage.name.as_str()).collect();
    assert_eq!(names, ["orders", "paid", "payment", "out"]);
    assert_eq!(flow[3].value, topology.topics[1].value.value);
    let Operation::Filter { predicate } = &flow[1].operation else { panic!("`paid` is a filter") };
    assert_eq!(loaded.sources.slice(predicate.locate(0..6)), "status");
    let Operation::Map { mapping: Mapping::Fields(fields), .. } = &flow[2].operation else {
        panic!("`payment` is a map")
    };
    assert_eq!(fields.len(), 5);
    let billing = topology
        .services
        .iter()
        .find(|service| service.name.as_str() == "billing")
        .and_then(|service| service.reading())
        .expect("a consumer");
    assert_eq!(billing.group.as_str(), "shop-billing");
    assert_eq!(billing.on_error.backoff_min.as_millis(), 200);
}

#[test]
fn a_truncated_example_never_panics() {
    for end in (0..SHOP.len()).step_by(11) {
        let loaded = load_manifest(&SHOP.as_bytes()[..end]);
        render(&loaded.sources, &loaded.diagnostics);
    }
}

#[test]
fn a_garbled_example_never_panics() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..500 {
        let mut bytes = SHOP.as_bytes().to_vec();
        for _ in 0..=random.usize(..4) {
            let at = random.usize(..bytes.len());
            match random.usize(..3) {
                0 => bytes[at] ^= 1 << random.usize(..8),
                1 => bytes[at] = b"{}[]:,&*!|>'\"%@`#-? \n\t"[random.usize(..22)],
                _ => {
                    bytes.remove(at);
                }
            }
        }
        let loaded = load_manifest(bytes);
        render(&loaded.sources, &loaded.diagnostics);
    }
}
