//! Consumes retry topics, and passes each original record to the route of its source topic.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use super::dead_letter::restored;
use crate::client::producer::AckTracker;
use crate::engine::task::SimpleTask;
use crate::engine::{Failure, RawRecord, Route, Task};
use crate::record::error::HandlerError;
use crate::schema::format::Bytes;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::Context;

type Routes = HashMap<&'static str, Arc<dyn Route>>;

/// Processes the records of one retry topic.
struct RetryTask {
    schemas: TopicSchemas,
    delay: Duration,
    routes: Arc<Routes>,
}

pub(super) fn routes(topics: &'static [(&'static str, Duration)], routes: &[Arc<dyn Route>]) -> Vec<Arc<dyn Route>> {
    let by_topic: Routes = routes.iter().map(|route| (route.schemas().topic, Arc::clone(route))).collect();
    let by_topic = Arc::new(by_topic);
    let retry_routes = topics.iter().map(|(name, delay)| {
        let schemas = TopicSchemas::of(Topic::<Bytes, Bytes>::on_cluster(name));
        Arc::new(RetryTask { schemas, delay: *delay, routes: Arc::clone(&by_topic) }) as Arc<dyn Route>
    });
    retry_routes.collect()
}

impl SimpleTask for RetryTask {}

impl Task for RetryTask {
    type State = ();

    fn new_state(&self) {}

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn delay(&self) -> Duration {
        self.delay
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        (): &mut (),
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        let Some((origin, original)) = restored(raw) else {
            return Err(unknown(
                "it lacks valid `topology-*` failure headers; only services and `topology dlq replay` may write to a \
                 retry topic",
            ));
        };
        match self.routes.get(origin.topic) {
            Some(route) => route.handle_once(&original, context, acks).await,
            None => Err(unknown(&format!("it is from topic `{}`, which this service does not read", origin.topic))),
        }
    }
}

fn unknown(what: &str) -> Failure {
    Failure::Handler(HandlerError::reject(what))
}
