//! Tests of topic settings that conflict with each other, and of `access` in environments that authenticate with IAM.

use super::{clicks, codes};

const NONE: [&str; 0] = [];

#[test]
fn settings_that_contradict_each_other_are_reported() {
    for properties in [
        "key: string, cleanup: [compact, delete], config: { remote.storage.enable: TRUE }",
        "retention: 1d, config: { remote.storage.enable: true, local.retention.ms: 2d }",
        "retention: 1d, config: { local.retention.ms: -1 }",
        "config: { retention.bytes: 1MiB, local.retention.bytes: 2MiB }",
        "key: string, cleanup: compact, config: { min.compaction.lag.ms: 2h, max.compaction.lag.ms: 1h }",
    ] {
        assert_eq!(codes(&clicks(properties)), ["topic::conflicting-config"], "{properties}");
    }
    for properties in [
        "key: string, cleanup: compact, config: { remote.storage.enable: false }",
        "retention: 1d, config: { remote.storage.enable: true, local.retention.ms: 1d }",
        "retention: 1d, config: { local.retention.ms: -2 }",
        "retention: forever, config: { local.retention.ms: 30d }",
    ] {
        assert_eq!(codes(&clicks(properties)), NONE, "{properties}");
    }
}

#[test]
fn access_is_reported_once_for_every_environment_that_uses_iam() {
    let manifest = |profile: &str, security: &str| {
        let cluster = format!("provider: external, bootstrap_servers: [\"b1:9098\"], security: {{ {security} }}");
        format!("{}access: {{}}\nenvironments: {{ prod: {{ {profile} cluster: {{ {cluster} }} }} }}\n", clicks(""))
    };
    let iam = "protocol: sasl_ssl, mechanism: aws-msk-iam, region: eu-west-1";
    for profile in ["", "profile: msk,", "profile: msk-serverless,"] {
        assert_eq!(codes(&manifest(profile, iam)), ["platform::access"], "{profile}");
    }
    for profile in ["profile: msk,", "profile: strimzi,"] {
        assert_eq!(codes(&manifest(profile, "protocol: ssl")), NONE, "{profile}");
    }
}
