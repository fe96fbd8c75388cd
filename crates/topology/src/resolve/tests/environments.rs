//! Tests of environments: clusters, registries and variables.

use super::{snapshot, topology};
use crate::internal::ir::{Cluster, Coordination, Registry, RuntimeSource, SaslMechanism};
use crate::testing::{codes, load_section};

#[test]
fn the_smallest_manifest_runs_on_three_embedded_brokers() {
    let topology = topology("");
    assert_eq!(topology.name.value.as_str(), "shop");
    assert_eq!(topology.runtime, RuntimeSource::Vendored);
    let [environment] = &topology.environments[..] else { panic!("one environment") };
    let Cluster::Embedded(cluster) = &environment.cluster else { panic!("an embedded cluster") };
    assert_eq!((environment.name.as_str(), cluster.brokers.value.get(), cluster.ephemeral), ("local", 3, false));
    assert!(matches!(environment.registry, Registry::Local));
}

#[test]
fn a_cluster_without_a_provider_is_embedded_unless_a_key_says_otherwise() {
    let topology = topology("environments: { local: { cluster: { brokers: 5, ephemeral: true } } }\n");
    let Cluster::Embedded(cluster) = &topology.environments[0].cluster else { panic!("an embedded cluster") };
    assert_eq!((cluster.brokers.value.get(), cluster.ephemeral), (5, true));
    for other in ["version: 4.3.1", "coordination: kraft", "bootstrap_servers: [b:1]", "security: {}"] {
        assert_eq!(environment_codes(&format!("cluster: {{ {other} }}")), ["manifest::missing-key"], "{other}");
    }
}

#[test]
fn local_kafka_defaults_to_the_latest_version_with_kraft() {
    let topology = topology("environments: { local: { cluster: { provider: kafka } } }\n");
    let Cluster::Kafka(cluster) = &topology.environments[0].cluster else { panic!("a local cluster") };
    assert_eq!((cluster.version.value.as_str(), cluster.brokers.value.get()), ("4.3.1", 3));
    assert_eq!(cluster.coordination.value, Coordination::Kraft);
}

#[test]
fn an_external_cluster_keeps_its_secrets_as_variables() {
    let topology = topology(
        "environments:\n  prod:\n    cluster:\n      provider: external\n      bootstrap_servers: [\"a.example.com:9093\", \"b:9093\"]\n      brokers: 6\n      security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: u, password: \"${PASSWORD}\", ca_file: ca.pem }\n    registry: { url: \"https://registry.example.com/\", username: \"${U}\", password: \"${P}\" }\n  bare: { cluster: { provider: external, bootstrap_servers: \"a:1, b:2\" }, registry: none }\n",
    );
    let Cluster::External(cluster) = &topology.environments[0].cluster else { panic!("an external cluster") };
    let sasl = cluster.security.sasl.as_ref().expect("the protocol is a SASL one");
    assert_eq!(sasl.mechanism, SaslMechanism::ScramSha512);
    assert_eq!(sasl.password.variables().collect::<Vec<_>>(), ["PASSWORD"]);
    assert_eq!(cluster.brokers.as_ref().map(|brokers| brokers.value.get()), Some(6));
    let Registry::External { url, credentials } = &topology.environments[0].registry else { panic!("a registry") };
    assert_eq!(url.value, "https://registry.example.com");
    assert!(credentials.is_some());
    let Cluster::External(bare) = &topology.environments[1].cluster else { panic!("an external cluster") };
    assert_eq!(bare.bootstrap_servers.value, ["a:1", "b:2"]);
}

/// The findings of one environment, by code.
fn environment_codes(environment: &str) -> Vec<&'static str> {
    codes(&load_section(&format!("environments: {{ e: {{ {environment} }} }}\n"))).into_keys().collect()
}

#[test]
fn only_local_kafka_is_limited_to_nine_brokers() {
    let local = |brokers| environment_codes(&format!("cluster: {{ provider: kafka, brokers: {brokers} }}"));
    assert_eq!(local(9), [""; 0]);
    assert_eq!(local(12), ["manifest::out-of-range"]);
    let embedded = |brokers| environment_codes(&format!("cluster: {{ provider: embedded, brokers: {brokers} }}"));
    assert_eq!(embedded(100), [""; 0]);
    assert_eq!(embedded(200), ["manifest::out-of-range"]);
    let external = "cluster: { provider: external, bootstrap_servers: [b:1], brokers: 12 }";
    assert_eq!(environment_codes(external), [""; 0]);
}

#[test]
fn a_version_is_three_numbers_without_leading_zeros() {
    let version = |text| environment_codes(&format!("cluster: {{ provider: kafka, version: \"{text}\" }}"));
    for right in ["4.3.1", "4.3.0", "4.3.65535"] {
        assert_eq!(version(right), [""; 0], "{right}");
    }
    for wrong in ["04.3.1", "4.03.1", "4.3.65536", "4.3.+1", "4.3.", "4.3", "4.3.1.0"] {
        assert_eq!(version(wrong), ["cluster::version"], "{wrong}");
    }
}

#[test]
fn a_local_registry_needs_a_cluster_without_security() {
    let registry = |security: &str, registry: &str| {
        let cluster = format!("{{ provider: external, bootstrap_servers: [b:1], security: {security} }}");
        environment_codes(&format!("cluster: {cluster}, registry: {registry}"))
    };
    let sasl = "{ protocol: sasl_ssl, mechanism: plain, username: u, password: \"${P}\" }";
    assert_eq!(registry("{ protocol: ssl }", "local"), ["registry::secured-cluster"]);
    assert_eq!(registry(sasl, "local"), ["registry::secured-cluster"]);
    assert_eq!(registry(sasl, "{ url: \"https://r\" }"), [""; 0]);
    assert_eq!(registry(sasl, "other"), ["manifest::wrong-type"]);
    assert_eq!(registry("{ protocol: plaintext }", "local"), [""; 0]);
}

#[test]
fn snapshots_of_environments() {
    let out = snapshot(&[
        ("no cluster", "environments: { local: {} }\n"),
        ("no provider", "environments: { local: { cluster: { version: 4.3.1, brokers: 3 } } }\n"),
        (
            "unknown provider",
            "environments: { local: { cluster: { provider: kafak } }, demo: { cluster: { provider: docker } } }\n",
        ),
        (
            "embedded",
            "environments: { a: { cluster: { provider: embedded, ephemeral: yes } }, b: { cluster: { provider: embedded, brokers: 0, version: 4.3.1 } } }\n",
        ),
        (
            "keys of the other provider",
            "environments: { local: { cluster: { provider: kafka, bootstrap_servers: [a:1] } } }\n",
        ),
        ("version", "environments: { local: { cluster: { provider: kafka, version: 4.3 } } }\n"),
        ("brokers", "environments: { local: { cluster: { provider: kafka, brokers: 0 } } }\n"),
        (
            "more brokers than one machine has",
            "environments: { local: { cluster: { provider: kafka, brokers: 12 } } }\n",
        ),
        (
            "misplaced variable",
            "environments: { prod: { cluster: { provider: external, bootstrap_servers: \"${BROKERS\" } } }\n",
        ),
        (
            "local registry over a cluster with security",
            "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b:1], security: { protocol: ssl } }, registry: local } }\n",
        ),
        (
            "no ZooKeeper",
            "environments: { local: { cluster: { provider: kafka, version: 4.3.1, coordination: zookeeper } } }\n",
        ),
        (
            "addresses",
            "environments: { prod: { cluster: { provider: external, bootstrap_servers: [broker, \"b:99999\"] } } }\n",
        ),
        (
            "no credentials",
            "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b:1], security: { protocol: sasl_ssl, username: u } } } }\n",
        ),
        (
            "unused credentials",
            "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b:1], security: { protocol: SSL, username: u } } } }\n",
        ),
        (
            "plaintext credentials",
            "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b:1], security: { password: p } } } }\n",
        ),
        (
            "open variable",
            "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b:1], security: { protocol: sasl_ssl, mechanism: plain, username: \"${U\", password: p } } } }\n",
        ),
        (
            "registry",
            "environments: { local: { cluster: { provider: kafka }, registry: { url: registry:8081, username: u } } }\n",
        ),
        (
            "registry of another kind",
            "environments: { local: { cluster: { provider: kafka }, registry: confluent } }\n",
        ),
    ]);
    insta::assert_snapshot!(out);
}
