//! Looks up the ids of a service's schemas in the registry at startup.

use std::time::{Duration, Instant};

use super::backoff::Backoff;
use super::readiness::Need;
use super::{Service, ServiceError};
use crate::record::error::Chain;
use crate::schema::registry::RegistryError;
use crate::schema::topic_schemas::{Registered, SideSchemas, TopicSchemas};

/// How long to retry the lookup of a missing writer schema. A newly registered schema reaches the followers of a
/// registry later than its leader.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl Service {
    /// Looks up the ids of all writer schemas, retrying while the registry is unavailable.
    ///
    /// # Errors
    ///
    /// Fails if a schema is not registered, because its records could not be produced.
    pub(crate) async fn look_up(&self, topics: &[TopicSchemas]) -> Result<(), ServiceError> {
        for (side, number) in all_contracts(topics) {
            self.look_up_one(side, number, REGISTRATION_TIMEOUT).await?;
        }
        for topic in topics {
            for number in 0..topic.key.registered().len() {
                self.look_up_pin(topic, number).await?;
            }
        }
        self.readiness.mark_met(Need::Schemas);
        Ok(())
    }

    /// Looks up the ids of all reader schemas. These need not be registered, because each record carries the id of its
    /// writer schema.
    pub(crate) async fn look_up_optional(&self, topics: &[TopicSchemas]) -> Result<(), ServiceError> {
        for (side, number) in all_contracts(topics) {
            match self.look_up_one(side, number, Duration::ZERO).await {
                Err(ServiceError::Unregistered { subject, .. }) => {
                    tracing::warn!(subject, "the service's reader schema is not registered");
                }
                outcome => outcome?,
            }
        }
        self.readiness.mark_met(Need::Schemas);
        Ok(())
    }

    /// Looks up the pinned id, if any, with which the keys of one schema are partitioned.
    async fn look_up_pin(&self, topic: &TopicSchemas, number: usize) -> Result<(), ServiceError> {
        let Some(subject) = topic.partitioning.subject(number) else { return Ok(()) };
        let mut backoff = Backoff::startup();
        while !self.shutdown.is_set() {
            match topic.partitioning.look_up(&topic.key, number, &self.registry).await {
                Ok(()) => break,
                Err(cause) if cause.is_permanent() => {
                    return Err(ServiceError::Registry { subject: subject.to_owned(), cause });
                }
                Err(cause) => self.await_registry(&cause, &mut backoff).await,
            }
        }
        Ok(())
    }

    async fn await_registry(&self, cause: &RegistryError, backoff: &mut Backoff) {
        self.set_waiting(Need::Schemas, &format!("waiting for the schema registry: {}", Chain(cause)));
        self.pause(backoff.pause()).await;
    }

    async fn look_up_one(&self, side: &SideSchemas, number: usize, timeout: Duration) -> Result<(), ServiceError> {
        let Registered { subject, contract, key_version, .. } = &side.registered()[number];
        let started_at = Instant::now();
        let mut backoff = Backoff::startup();
        while !self.shutdown.is_set() {
            match self.registry.writer_id(subject, contract, key_version.as_ref()).await {
                Ok(id) => {
                    side.set_id(number, id);
                    tracing::debug!(subject, id, "schema id");
                    return Ok(());
                }
                Err(RegistryError::NotFound { .. }) if started_at.elapsed() < timeout => {
                    let reason = format!("schema `{}` is not registered under subject `{subject}` yet", contract.name);
                    self.set_waiting(Need::Schemas, &reason);
                    self.pause(POLL_INTERVAL).await;
                }
                Err(RegistryError::NotFound { .. }) => {
                    return Err(ServiceError::Unregistered { schema: contract.name, subject: subject.clone() });
                }
                Err(cause) if cause.is_permanent() => {
                    return Err(ServiceError::Registry { subject: subject.clone(), cause });
                }
                Err(cause) => self.await_registry(&cause, &mut backoff).await,
            }
        }
        Ok(())
    }
}

/// Every schema of these topics, as its side (key or value) and its index in that side.
fn all_contracts(topics: &[TopicSchemas]) -> impl Iterator<Item = (&SideSchemas, usize)> {
    let sides = topics.iter().flat_map(TopicSchemas::sides);
    sides.flat_map(|side| (0..side.registered().len()).map(|number| (&**side, number)))
}
