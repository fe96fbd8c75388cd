//! Reports the stores of removed stages that have returned.

use codec::internal::migration::{Effect, Migration, Returning};
use codec::offset_metadata::{RetiredChangelogs, changelog_id};
use provision::internal::{Observed, store_changed};
use provision::plan::Notice;
use topology::internal::compatibility::StoreChange;
use topology::internal::ir::{FlowRole, Service};

use crate::operations::plan::PlanRequest;

/// A notice for each such store. Leaves `offsets` as they are after the migration, for the other checks.
pub(super) fn reinstate(
    request: &PlanRequest<'_>,
    service: &Service,
    observed: &Observed,
    offsets: &mut [(String, String)],
) -> Vec<Notice> {
    if offsets.iter().all(|(_, metadata)| RetiredChangelogs::of(metadata) == RetiredChangelogs::default()) {
        return Vec::new();
    }
    let identities = request.topology.state_identities(service, Some(request.environment));
    let notices = request.topology.flow_topics(service).into_iter().filter_map(|topic| {
        let FlowRole::Changelog(stage) = topic.role else { return None };
        let own = identities.get(&stage)?;
        let name = topic.name.as_str();
        let id =
            changelog_id(name, u128::from_str_radix(observed.topics.get(name)?.id.as_deref()?, 16).ok()?.to_be_bytes());
        let returning = Returning::of(own, id, offsets)?;
        for (_, metadata) in &mut *offsets {
            *metadata = Returning::reinstate(metadata, id);
        }
        let (migration, line) = match returning {
            Returning::Kept => (Migration::keeping(own), Returning::missed_deletions(own)),
            Returning::Discarded => (Migration::discarding(own, own), Effect::DiscardsEarlierState.to_string()),
            Returning::Refused => {
                let edit = Returning::refusal(own, name);
                return Some(Notice::RebuildRequired {
                    processor: service.name.to_string(),
                    stage: edit.stage,
                    reason: edit.reason,
                });
            }
        };
        let mut change = StoreChange::of(migration);
        change.verbs.push(line);
        Some(store_changed(service.name.as_str(), &own.stage, change))
    });
    notices.collect()
}

/// Whether these notices say that the earlier state of a stage is not used, so that its format does not matter.
pub(super) fn is_discarded(notices: &[Notice], service: &str, name: &str) -> bool {
    notices.iter().any(|notice| {
        matches!(notice, Notice::StoreChanged { processor, stage, verbs, .. }
            if processor == service && stage == name && verbs.iter().any(|line| Effect::of(line) == Effect::DiscardsEarlierState))
    })
}
