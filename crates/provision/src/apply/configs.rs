//! Changes topic configs, and waits until the brokers have them.

use std::time::Duration;

use topology::name::TopicName;

use super::Outcome;
use super::journal::Journal;
use super::topics::{IsApplied, TopicChange};
use crate::cluster::{Cluster, ConfigChanges, ItemResponse};
use crate::plan::{AlterConfig, Step};

/// How long to wait until every broker has the altered configs. Until then, a new plan could see the old values.
const CONFIG_TIMEOUT: Duration = Duration::from_secs(30);

impl TopicChange for AlterConfig {
    fn topic(&self) -> &TopicName {
        &self.topic
    }

    fn records(&self) -> usize {
        self.config.len()
    }

    async fn send(cluster: &Cluster, changes: &[&Self]) -> Vec<ItemResponse> {
        let changes: Vec<_> = changes.iter().map(|change| (change.topic.as_str(), changed(change))).collect();
        cluster.alter_configs(&changes).await
    }

    /// Always `None`, because setting a config is idempotent.
    fn in_doubt(_: &ItemResponse) -> Option<IsApplied<Self>> {
        None
    }
}

fn changed(change: &AlterConfig) -> ConfigChanges<'_> {
    change.config.iter().map(|(key, value)| (key.as_str(), value.after.as_deref())).collect()
}

/// Completes the steps that alter configs, once every broker has the new values.
pub(super) async fn finish<'a>(
    cluster: &Cluster,
    altered: Vec<(&'a Step, &'a AlterConfig)>,
    journal: &mut Journal<'a>,
) {
    if let Some((_, last)) = altered.last() {
        cluster.wait_until_altered(last.topic.as_str(), &changed(last), CONFIG_TIMEOUT).await;
    }
    for (step, _) in altered {
        journal.finish(step, Outcome::Done { note: None });
    }
}
