//! Decides whether a topic that declares a key can take a record without one.
//!
//! Only generated services are known to fail on such a record. Other programs and connectors may accept it.

use provision::ClusterPoller;
use topology::internal::ir::{Payload, Service, TopicId};

use crate::interrupt;
use crate::operations::context::ClusterContext;

/// Why a declared topic needs a key in every record; `None` if it does not.
pub(super) fn refusal(context: &ClusterContext, name: &str) -> Option<String> {
    let topology = context.manifest()?;
    let (id, topic) = topology.topics().find(|(_, topic)| topic.name.as_str() == name)?;
    if topic.tombstones {
        return Some(format!("`{name}` is compacted"));
    }
    let fails = |service: &&Service| decodes_keys(service, id) && topology.null_key_encoding(service, id).is_none();
    if let Some(reader) = topology.services.iter().filter(|service| service.has_generated_code()).find(fails) {
        return Some(format!("{} `{}` would treat it as a poison record", reader.noun(), reader.name));
    }
    match interrupt::block_on(async { Ok(Box::pin(is_compacted(context, name)).await) }) {
        Ok(is_compacted) => is_compacted.then(|| format!("`{name}` is compacted on the cluster")),
        Err(failure) => Some(format!("the check whether `{name}` is compacted did not finish: {}", failure.problem())),
    }
}

/// Whether a service's generated code decodes the keys of a topic.
fn decodes_keys(service: &Service, topic: TopicId) -> bool {
    let Some(processor) = service.processor() else { return service.reads().any(|input| input.value == topic) };
    // An aggregate reads its own events when it is rebuilt.
    let is_event_log = service.is_aggregate() && service.writes().next().is_some_and(|events| events.value == topic);
    let flow = processor.without_unused_keys().flow;
    let mut sources = flow.iter().filter(|stage| stage.operation.source().is_some_and(|input| input.value == topic));
    is_event_log || sources.any(|stage| stage.key != Payload::Nothing)
}

/// A producer may lack the ACL to read the configuration. The brokers then reject the record themselves.
async fn is_compacted(context: &ClusterContext, topic: &str) -> bool {
    let settings = ClusterPoller::new(&context.connection).topic_settings(topic).await.unwrap_or_default();
    let policy = settings.into_iter().find(|setting| setting.name == "cleanup.policy");
    policy.and_then(|policy| policy.value).is_some_and(|policy| policy.contains("compact"))
}
