//! The concepts of Kafka that do not depend on a manifest: ACL bindings, SASL mechanisms and topic configs.

pub(crate) mod acl;
pub(crate) mod topic_config;

/// Kafka's `sasl.mechanism`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SaslMechanism {
    /// `PLAIN`
    Plain,
    /// `SCRAM-SHA-256`
    ScramSha256,
    /// `SCRAM-SHA-512`
    ScramSha512,
}
