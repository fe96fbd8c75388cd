//! The restrictions of managed Kafka platforms, as data.
//!
//! Each restriction has a date and the URL of the vendor's page that documents it. Undocumented restrictions are not
//! listed. `lint` checks a manifest against this data.

use crate::kafka::SaslMechanism;

/// A Kafka platform, as named by `profile` in the manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    /// Amazon MSK with provisioned brokers.
    Msk,
    /// Amazon MSK Serverless.
    MskServerless,
    /// Confluent Cloud.
    ConfluentCloud,
    /// Aiven for Apache Kafka.
    Aiven,
    /// Redpanda, self-managed or hosted.
    Redpanda,
    /// Apache Kafka that Strimzi runs in Kubernetes.
    Strimzi,
}

impl Platform {
    /// The vendor's name for the platform.
    pub fn name(self) -> &'static str {
        match self {
            Self::Msk => "Amazon MSK",
            Self::MskServerless => "MSK Serverless",
            Self::ConfluentCloud => "Confluent Cloud",
            Self::Aiven => "Aiven",
            Self::Redpanda => "Redpanda",
            Self::Strimzi => "Strimzi",
        }
    }
}

/// A restriction of a platform.
#[derive(Debug)]
pub(crate) struct Restriction {
    pub(crate) platform: Platform,
    pub(crate) limitation: Limitation,
    /// The page that documents it.
    pub(crate) source: &'static str,
    /// The date of the page or, if it has none, the date on which it was read.
    pub(crate) read: &'static str,
}

#[derive(Debug)]
pub(crate) enum Limitation {
    /// Only these topic settings are supported. A name that ends in `.` is a prefix.
    Settings(&'static [&'static str]),
    /// The maximum value of a setting.
    Max(&'static str, i64),
    /// A setting has a lower maximum on the cluster types that `smaller` names, and a higher maximum on all others.
    MaxByType { setting: &'static str, smaller: (&'static str, i64), larger: i64 },
    /// The only allowed replication factor.
    Replicas(u32),
    /// The minimum replication factor.
    MinReplicas(u32),
    /// The replication factor must be odd.
    OddReplicas,
    /// The supported SASL mechanisms, and the explanation for a manifest that uses another.
    Mechanisms(&'static [SaslMechanism], &'static str),
    /// Kafka ACLs are ignored. The string names the alternative.
    NoAcls(&'static str),
    /// Users cannot be created through Kafka's API. The string names the alternative.
    NoUsers(&'static str),
    /// A user can have only one SCRAM mechanism.
    OneMechanism,
    /// Principals are IDs that the platform assigns: `User:` and one of these prefixes, or a number.
    PrincipalIds(&'static [&'static str]),
}

const fn restriction(
    platform: Platform,
    limitation: Limitation,
    source: &'static str,
    read: &'static str,
) -> Restriction {
    Restriction { platform, limitation, source, read }
}

pub(crate) static RESTRICTIONS: &[Restriction] = &[
    restriction(
        Platform::Msk,
        Limitation::Mechanisms(&[SaslMechanism::ScramSha512], "SCRAM-SHA-512 is the only password-based mechanism"),
        "https://docs.aws.amazon.com/msk/latest/developerguide/msk-password.html",
        "2023-06-15",
    ),
    restriction(
        Platform::Msk,
        Limitation::NoUsers(
            "store the credentials as a secret in AWS Secrets Manager, and associate the secret with the cluster",
        ),
        "https://docs.aws.amazon.com/msk/latest/developerguide/msk-password-limitations.html",
        "2026-12-25",
    ),
    restriction(
        Platform::MskServerless,
        Limitation::Settings(&[
            "cleanup.policy",
            "compression.type",
            "max.message.bytes",
            "message.timestamp.difference.max.ms",
            "message.timestamp.type",
            "retention.bytes",
            "retention.ms",
        ]),
        "https://docs.aws.amazon.com/msk/latest/developerguide/serverless-config.html",
        "2026-12-24",
    ),
    restriction(
        Platform::MskServerless,
        Limitation::Max("max.message.bytes", 8_388_608),
        "https://docs.aws.amazon.com/msk/latest/developerguide/serverless-config.html",
        "2026-12-24",
    ),
    restriction(
        Platform::MskServerless,
        Limitation::Mechanisms(&[], "clients can authenticate only with `mechanism: aws-msk-iam`"),
        "https://docs.aws.amazon.com/msk/latest/developerguide/serverless.html",
        "2026-12-24",
    ),
    restriction(
        Platform::MskServerless,
        Limitation::NoAcls("grant access with IAM policies"),
        "https://docs.aws.amazon.com/msk/latest/developerguide/serverless.html",
        "2026-12-24",
    ),
    restriction(
        Platform::ConfluentCloud,
        Limitation::Settings(&[
            "cleanup.policy",
            "confluent.key.schema.validation",
            "confluent.key.subject.name.strategy",
            "confluent.value.schema.validation",
            "confluent.value.subject.name.strategy",
            "delete.retention.ms",
            "max.compaction.lag.ms",
            "max.message.bytes",
            "message.timestamp.after.max.ms",
            "message.timestamp.before.max.ms",
            "message.timestamp.difference.max.ms",
            "message.timestamp.type",
            "min.compaction.lag.ms",
            "min.insync.replicas",
            "retention.bytes",
            "retention.ms",
            "segment.bytes",
            "segment.ms",
        ]),
        "https://registry.terraform.io/providers/confluentinc/confluent/latest/docs/resources/confluent_kafka_topic",
        "2026-08-20",
    ),
    restriction(
        Platform::ConfluentCloud,
        Limitation::Max("delete.retention.ms", 60_566_400_000),
        "https://docs.confluent.io/cloud/current/topics/manage.html",
        "2026-12-24",
    ),
    restriction(
        Platform::ConfluentCloud,
        Limitation::Replicas(3),
        "https://github.com/confluentinc/terraform-provider-confluent/blob/master/internal/provider/resource_kafka_mirror_topic.go",
        "2026-08-20",
    ),
    restriction(
        Platform::ConfluentCloud,
        Limitation::MaxByType {
            setting: "max.message.bytes",
            smaller: ("Basic and Standard clusters", 8_388_608),
            larger: 20_971_520,
        },
        "https://docs.confluent.io/cloud/current/clusters/cluster-types.html",
        "2026-12-26",
    ),
    restriction(
        Platform::ConfluentCloud,
        Limitation::Mechanisms(&[SaslMechanism::Plain], "use `mechanism: plain`, with an API key and its secret"),
        "https://docs.confluent.io/cloud/current/client-apps/config-client.html",
        "2026-12-26",
    ),
    restriction(
        Platform::ConfluentCloud,
        Limitation::NoUsers("create a service account with an API key instead: SCRAM is not supported"),
        "https://docs.confluent.io/cloud/current/client-apps/config-client.html",
        "2026-12-26",
    ),
    restriction(
        Platform::ConfluentCloud,
        Limitation::PrincipalIds(&["sa-", "u-", "pool-", "group-"]),
        "https://docs.confluent.io/cloud/current/security/access-control/acls/operations.html",
        "2026-12-26",
    ),
    restriction(
        Platform::Aiven,
        Limitation::MinReplicas(2),
        "https://aiven.io/docs/products/kafka/howto/best-practices",
        "2026-08-21",
    ),
    restriction(
        Platform::Redpanda,
        Limitation::Settings(&[
            "cleanup.policy",
            "compaction.strategy",
            "compression.type",
            "confluent.key.schema.validation",
            "confluent.key.subject.name.strategy",
            "confluent.value.schema.validation",
            "confluent.value.subject.name.strategy",
            "delete.retention.ms",
            "flush.bytes",
            "flush.ms",
            "initial.retention.local.target.bytes",
            "initial.retention.local.target.ms",
            "max.compaction.lag.ms",
            "max.message.bytes",
            "message.timestamp.after.max.ms",
            "message.timestamp.before.max.ms",
            "message.timestamp.type",
            "min.cleanable.dirty.ratio",
            "min.compaction.lag.ms",
            "redpanda.",
            "retention.bytes",
            "retention.local.target.bytes",
            "retention.local.target.ms",
            "retention.ms",
            "segment.bytes",
            "segment.ms",
            "write.caching",
        ]),
        "https://docs.redpanda.com/current/reference/properties/topic-properties/",
        "2026-08-07",
    ),
    restriction(
        Platform::Redpanda,
        Limitation::OddReplicas,
        "https://docs.redpanda.com/current/develop/manage-topics/config-topics/",
        "2026-08-07",
    ),
    restriction(
        Platform::Redpanda,
        Limitation::OneMechanism,
        "https://docs.redpanda.com/streaming/current/develop/kafka-clients/",
        "2026-12-25",
    ),
];
