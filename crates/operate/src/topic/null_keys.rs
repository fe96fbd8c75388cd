//! Decides whether a topic that declares a key can take a record without one.
//!
//! Only generated services are known to fail on such a record. Other programs and connectors may accept it.

use provision::ClusterPoller;
use topology::internal::ir::{Payload, Service, TopicId, Topology};

use crate::interrupt;
use crate::operations::context::ClusterContext;

/// Why a declared topic needs a key in every record; `None` if it does not.
pub(super) fn refusal(context: &ClusterContext, name: &str) -> Option<String> {
    let topology = context.manifest()?;
    let (id, topic) = topology.topics().find(|(_, topic)| topic.name.as_str() == name)?;
    if topic.tombstones {
        return Some(format!("`{name}` is compacted"));
    }
    let fails =
        |service: &&Service| requires_keys(topology, service, id) && topology.null_key_encoding(service, id).is_none();
    if let Some(reader) = topology.services.iter().filter(|service| service.has_generated_code()).find(fails) {
        let unless = if reader.processor().is_none() { ", because the topic lacks `null_keys: true`" } else { "" };
        return Some(format!("{} `{}` would treat it as a poison record{unless}", reader.noun(), reader.name));
    }
    match interrupt::block_on(async { Ok(Box::pin(is_compacted(context, name)).await) }) {
        Ok(is_compacted) => is_compacted.then(|| format!("`{name}` is compacted on the cluster")),
        Err(failure) => Some(format!("the check whether `{name}` is compacted did not finish: {}", failure.problem())),
    }
}

/// Whether a service's generated code needs a key in each record of a topic.
fn requires_keys(topology: &Topology, service: &Service, topic: TopicId) -> bool {
    let Some(processor) = service.processor() else {
        return !topology[topic].has_null_keys() && service.reads().any(|input| input.value == topic);
    };
    // An aggregate reads its own events when it is rebuilt.
    let is_event_log = service.is_aggregate() && service.writes().next().is_some_and(|events| events.value == topic);
    let processor = processor.without_unused_keys();
    let flow = processor.without_keys(&topology.optional_keys(&processor)).flow;
    let mut sources = flow.iter().filter(|stage| stage.operation.source().is_some_and(|input| input.value == topic));
    is_event_log || sources.any(|stage| stage.key != Payload::Nothing)
}

/// A producer may lack the ACL to read the configuration. The brokers then reject the record themselves.
async fn is_compacted(context: &ClusterContext, topic: &str) -> bool {
    let settings = ClusterPoller::new(&context.connection).topic_settings(topic).await.unwrap_or_default();
    let policy = settings.into_iter().find(|setting| setting.name == "cleanup.policy");
    policy.and_then(|policy| policy.value).is_some_and(|policy| policy.contains("compact"))
}
