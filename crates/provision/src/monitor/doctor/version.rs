//! Infers the Kafka version of a cluster, which no request returns.

use krafka::__private::protocol::ApiKey;
use krafka::admin::DescribeFeaturesOptions;

use crate::client::cluster::Cluster;

/// The first level of the feature `metadata.version` in each release, newest first.
const METADATA_VERSIONS: [(i16, &str); 10] = [
    (28, "4.2"),
    (26, "4.1"),
    (22, "4.0"),
    (21, "3.9"),
    (20, "3.8"),
    (15, "3.7"),
    (12, "3.6"),
    (9, "3.5"),
    (8, "3.4"),
    (4, "3.3"),
];

impl Cluster {
    /// A release that the cluster is at least compatible with; `None` if that is older than 3.0.
    pub(super) async fn minimum_version(&self) -> Option<&'static str> {
        let features = self.admin.describe_features(DescribeFeaturesOptions::default()).await.ok();
        let metadata =
            features.and_then(|all| all.finalized.into_iter().find(|feature| feature.name == "metadata.version"));
        let level = metadata.map_or(0, |feature| feature.max_version_level);
        match METADATA_VERSIONS.iter().find(|(first, _)| level >= *first) {
            Some((_, release)) => Some(release),
            None => self
                .any_broker()
                .await
                .ok()?
                .negotiate_api_version(ApiKey::ListTransactions, i16::MAX, 0)
                .map(|_| "3.0"),
        }
    }
}
