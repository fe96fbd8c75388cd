//! Finds services with a new consumer group whose topics an abandoned group of the topology has consumed.
//!
//! Only the user knows whether a service is new or renamed, so this is a notice and not a problem.

use super::model::{DesiredReader, ObservedGroup};
use crate::resource::notice::Notice;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::Findings;

pub(crate) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
    let is_new = |reader: &&DesiredReader| observed.groups.iter().all(|group| group.name != reader.group);
    findings.notices.extend(
        desired.readers.iter().filter(is_new).filter_map(|reader| abandoned_offsets(reader, desired, observed)),
    );
}

fn abandoned_offsets(reader: &DesiredReader, desired: &Desired, observed: &Observed) -> Option<Notice> {
    let is_abandoned = |group: &&ObservedGroup| desired.readers.iter().all(|reader| reader.group != group.name);
    let common =
        |group: &ObservedGroup| reader.topics.iter().find(|topic| group.topics.contains(topic.as_str())).cloned();
    let (group, topic) = observed.groups.iter().filter(is_abandoned).find_map(|group| Some((group, common(group)?)))?;
    Some(Notice::ProgressLeftBehind {
        service: reader.service.clone(),
        group: reader.group.clone(),
        left: group.name.clone(),
        topic: topic.to_string(),
    })
}
