//! Updates the paths in the flow records of the old flows.
//!
//! Everything else stays as it was recorded, so that the other checks still see the other parts of the edit.

use codec::flow_record::FlowRecord;

use super::{PathChange, PathEdit, has};

impl PathEdit {
    /// The records of the changed groups once their offsets have been moved.
    pub fn records_after(&self, change: &PathChange) -> Vec<FlowRecord> {
        let records = change.changed.iter().filter_map(|group| self.record_with_new_links(group));
        let updated = records.map(|mut record| {
            let old = change.old.iter().filter(|(input, old)| input.group == record.group && old.successor.is_some());
            for (input, _) in old {
                record.former_sources.extend(record.sources.take(&input.topic));
            }
            for input in change.new.keys().filter(|input| input.group == record.group) {
                record.former_sources.remove(&input.topic);
                record.sources.insert(input.topic.clone());
            }
            if let Some(released) = change.released.get(&record.group) {
                record.holders.retain(|holder| !released.contains(holder));
                record.sinks.retain(|sink| released.iter().all(|(topic, _)| topic != sink));
            }
            if let Some(declared) = self.declared.get(&record.group) {
                replace_stage_sources(&mut record, declared);
            }
            record
        });
        updated.collect()
    }

    /// The record of a group, with the links of the manifest.
    fn record_with_new_links(&self, group: &str) -> Option<FlowRecord> {
        let mut record = self.recorded.get(group)?.clone();
        record.started = record.started.saturating_add(1);
        if let Some(declared) = self.declared.get(group) {
            record.former_links.extend(std::mem::replace(&mut record.links, declared.links.clone()));
            record.former_links.retain(|link| !has(&declared.links, link));
            record
                .repeating_links
                .retain(|link, _| has(&declared.links, link) && !self.repeating.contains(&link.group));
        }
        Some(record)
    }
}

/// Gives the stages that both flows have their declared sources.
fn replace_stage_sources(record: &mut FlowRecord, declared: &FlowRecord) {
    let has_stage = |flow: &FlowRecord, stage: &str| flow.stage_sources.iter().any(|(own, _)| own == stage);
    let new: Vec<_> = declared.stage_sources.iter().filter(|(stage, _)| has_stage(record, stage)).cloned().collect();
    let old: Vec<_> = record.stage_sources.iter().filter(|(stage, _)| has_stage(declared, stage)).cloned().collect();
    record.stage_sources.retain(|pair| !old.contains(pair));
    record.former_stage_sources.extend(old);
    record.former_stage_sources.retain(|pair| !new.contains(pair));
    record.stage_sources.extend(new);
}
