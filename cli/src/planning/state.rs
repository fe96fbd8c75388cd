//! Checks that stages can decode their changelogs. No topic config or subject reveals a change of state format.

use codegen::services::Store;
use provision::plan::Notice;
use provision::{Connection, Observed};
use topology::Topology;

use super::latest;

/// A notice for each stage whose state must be rebuilt.
pub(super) async fn outdated(topology: &Topology, observed: &Observed, connection: &Connection) -> Vec<Notice> {
    let stores = codegen::services::stores(topology);
    let (latest, denied) =
        latest::records(stores.iter().map(|store| store.changelog.as_str()), observed, connection).await;
    let check = |store: &Store<'_>| {
        let partitions = latest.get(store.changelog.as_str()).into_iter().flat_map(|partitions| partitions.values());
        let mut last = partitions.filter_map(|records| records.iter().rev().find_map(|record| record.value.as_ref()));
        if last.clone().any(|value| !store.can_read(value)) {
            return Some(notice(store));
        }
        let (processor, stage) = (store.service.name.to_string(), store.stage.name.to_string());
        last.any(|value| store.lacks_retractions(value)).then_some(Notice::RetractionsMissing { processor, stage })
    };
    stores.iter().filter_map(check).chain(denied).collect()
}

fn notice(Store { service, stage, .. }: &Store<'_>) -> Notice {
    if service.is_aggregate() {
        return Notice::StateOutdated { aggregate: service.name.to_string() };
    }
    Notice::StageOutdated { processor: service.name.to_string(), stage: stage.name.to_string() }
}
