//! Reports and checks the internal topics that only the old flow reads, and must therefore drain at its savepoint.

use provision::Plan;
use provision::plan::Notice;
use topology::internal::ir::Service;

use super::StoreReport;
use crate::failure::Failure;
use crate::interrupt;
use crate::log::backlog;
use crate::operations::context::{ClusterContext, Group};
use crate::operations::plan::abandoned::SUFFIXES;

/// A report for the stage of each such topic.
pub(super) fn reports(plan: &Plan, service: &Service) -> Vec<StoreReport> {
    let report = |notice: &Notice| {
        let Notice::AbandonedTopicInUse { processor, topic, .. } = notice else { return None };
        let (stage, _) = topic.strip_prefix(&format!("{}-", service.group()?))?.rsplit_once('-')?;
        (processor == service.name.as_str()).then(|| StoreReport {
            processor: processor.clone(),
            stage: stage.to_owned(),
            verbs: vec![format!("topic `{topic}` is drained, and then no longer used")],
            loses_values: false,
            drops_stage: false,
        })
    };
    plan.notices.iter().filter_map(report).collect()
}

/// Fails if such a topic has unread records.
pub(super) fn require_drained(context: &ClusterContext, group: &Group) -> Result<(), Failure> {
    let name = group.name();
    let kept = context.internal_topics(context.service_of(&group.owner));
    let is_internal = |topic: &String| topic.starts_with(group.id()) && SUFFIXES.iter().any(|end| topic.ends_with(end));
    let is_abandoned = |topic: &String| is_internal(topic) && !kept.contains(topic) && !group.reads(topic);
    let partitions: Vec<_> = group.positions.keys().filter(|(topic, _)| is_abandoned(topic)).cloned().collect();
    if partitions.is_empty() {
        return Ok(());
    }
    let search = backlog::unread(&group.owner.group, &partitions, &context.connection);
    match interrupt::block_on(async { Ok(search.await) })? {
        Ok(None) => Ok(()),
        Ok(Some(lag)) => Err(Failure::findings(format!(
            "cannot migrate `{name}`: an internal topic that its new flow does not read has unread records (lag {lag})"
        ))
        .help("start the previous flow, built with this release, and deploy the edit while it is running; `topology plan` \
               prints how to discard the records instead")),
        Err(why) => Err(Failure::environment(format!("cannot read the internal topics of `{name}`: {why}"))
            .help("check that this principal has Read on them, and run the command again")),
    }
}
