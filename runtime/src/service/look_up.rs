//! Asks the registry for the ids of a service's own schemas, at its start.

use std::time::{Duration, Instant};

use super::backoff::Backoff;
use super::readiness::Need;
use super::{Service, ServiceError};
use crate::record::error::Chain;
use crate::schema::registry::RegistryError;
use crate::schema::topic_schemas::{Registered, SideSchemas, TopicSchemas};

/// For how long a schema that is written is asked for when it is not there: one that was just registered reaches the
/// followers of a registry after its leader.
const PATIENCE: Duration = Duration::from_secs(5);
/// A pause between such questions.
const SOON: Duration = Duration::from_millis(500);

impl Service {
    /// Looks up the ids of all schemas that are written, waiting while the registry does not answer.
    ///
    /// # Errors
    ///
    /// When one is not registered: nothing could be written.
    pub(crate) async fn look_up(&self, topics: &[TopicSchemas]) -> Result<(), ServiceError> {
        for (side, number) in written_or_read(topics) {
            self.look_up_one(side, number, PATIENCE).await?;
        }
        for topic in topics {
            for number in 0..topic.key.registered().len() {
                self.look_up_pin(topic, number).await?;
            }
        }
        self.readiness.met(Need::Schemas);
        Ok(())
    }

    /// Looks up the ids of all schemas that are read. One that is not registered is no obstacle: the ids in the
    /// records name their writers' schemas.
    pub(crate) async fn look_up_optional(&self, topics: &[TopicSchemas]) -> Result<(), ServiceError> {
        for (side, number) in written_or_read(topics) {
            match self.look_up_one(side, number, Duration::ZERO).await {
                Err(ServiceError::Unregistered { subject, .. }) => {
                    tracing::warn!(subject, "our own schema is not registered");
                }
                outcome => outcome?,
            }
        }
        self.readiness.met(Need::Schemas);
        Ok(())
    }

    /// Looks up the id with which the keys of one schema are partitioned.
    async fn look_up_pin(&self, topic: &TopicSchemas, number: usize) -> Result<(), ServiceError> {
        let Some(subject) = topic.partitioning.subject(number) else { return Ok(()) };
        let mut backoff = Backoff::startup();
        while !self.ending.is_set() {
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
        self.waits(Need::Schemas, &format!("waiting for the schema registry: {}", Chain(cause)));
        self.pause(backoff.pause()).await;
    }

    async fn look_up_one(&self, side: &SideSchemas, number: usize, patience: Duration) -> Result<(), ServiceError> {
        let Registered { subject, contract, .. } = &side.registered()[number];
        let began = Instant::now();
        let mut backoff = Backoff::startup();
        while !self.ending.is_set() {
            match self.registry.look_up(subject, contract).await {
                Ok(id) => {
                    side.set_id(number, id);
                    tracing::debug!(subject, id, "schema id");
                    return Ok(());
                }
                Err(RegistryError::NotFound { .. }) if began.elapsed() < patience => {
                    let reason = format!("schema `{}` is not registered under subject `{subject}` yet", contract.name);
                    self.waits(Need::Schemas, &reason);
                    self.pause(SOON).await;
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

/// Every schema of these topics: its side, and its number there.
fn written_or_read(topics: &[TopicSchemas]) -> impl Iterator<Item = (&SideSchemas, usize)> {
    let sides = topics.iter().flat_map(TopicSchemas::sides);
    sides.flat_map(|side| (0..side.registered().len()).map(|number| (&**side, number)))
}
